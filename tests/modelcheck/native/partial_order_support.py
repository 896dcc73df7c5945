"""Specs and helpers that `test_partial_order.py` shares with other test modules."""

COUNTING = """
protocol counting

process node:
    count: int 0..3 = 0
    asked: bool = false
    durable told: bool = false

message ask()
message answer()

network: loss, duplication, reordering
faults: restart up to 1

action tick if count < 3:
    count := count + 1

action begin if count == 1 and not asked:
    asked := true
    broadcast ask()

action end if asked:
    asked := false

action again if count == 3:
    count := 0

on ask() from other if count == 2:
    send answer() to other

on answer() from other if count == 2:
    told := true

action check if told and asked and count == 3:
    assert false

define is_at(n: int 0..3) at node: count == n

reachable all_differ: exists a, b, c in node: a.count == 1 and b.count == 2 and c.count == 3
reachable by_a_definition: count == 2 and exists n in node: n != self and n.is_at(3)
reachable all_are: forall n in node: n.count == 3
safety no_pair: forall a, b in node: a == b or a.count + b.count < 6
safety not_before: (forall n in node: n.count > 1) implies exists n in node: n.count < 3
safety not_all: (forall n in node: n.count == 3) implies size(node) > 3
safety alone: not (told and count == 3)
step of_who_moves: not (told and count == 2 and next(count) == 3)
step of_who_rests: not (told and count == 1 and next(count) == 1 and next(told))
step of_both: not (count == 2 and next(count) == 3 and exists n in node: n.count == 1 and n.told)
step never: next(count) <= count + 1
"""
