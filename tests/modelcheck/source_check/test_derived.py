"""The source check notices a fault in what the front end derives, although every expression keeps its value."""

from dataclasses import fields, is_dataclass, replace

import pytest

from bench.soundness.source_check import Edit, Fault, is_mismatch, mutate_front_end
from oneleader.spec import protocol as ir
from oneleader.spec.source import Source
from oneleader.spec.traversal import transform_tree, walk_nodes
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = """protocol derived
process node ordered:
    given zone: int 0..1
    durable members: set of node = founders
    count: int 0..2 = 0
    timer lease: 2 s
    timer pace: 1 s
process voter:
    voted: bool = false
message note(a: bool, b: bool) from node to node
network: loss
timed: tick 1 s, delay 1 s, pause 2 s, free pace
faults: restart, pause
define quorum(s: set of node) at node: exists n in s & members: n.zone == zone
define is_low(k: int 0..1) at node: k == 0
input go(raises: bool) at node:
    reset lease since pace
    if raises:
        count := 1
    else:
        unreachable
on note(a, b) from sender if is_low(count): count := 2
safety paired at node: forall note(a, b) from p to q beside note(c, d): true
reachable low at node: is_low(count)
recovers own with a quorum of node: exists n in node: n.count == 1
recovers shared with a quorum of voter without input go: exists v in voter: v.voted
"""
FAULTS = {
    "typechecking/claims": {
        "quorum is never own": ("one_is_enough, is_own,", "one_is_enough, False,"),
        "every input may help": ("is_own, inputs)", "is_own)"),
        "every property is local": ("about = kind if uses_self else None", "about = kind"),
        "majority is not declared": ("declare_majority(ProcessType(kind), names)", "pass"),
        "errors need only be avoidable": ("PropertyKind.SAFETY, name +", "PropertyKind.REACHABLE, name +"),
        "errors ignore faults": ("span=span, without=without", "span=span, without=frozenset(ir.FaultKind)"),
    },
    "typechecking/definitions": {"every definition is local": ("Definition(name, about,", "Definition(name, kind,")},
    "typechecking/handlers": {
        "handler need not run": ("(item.head, is_unreachable)", "(item.head, True)"),
        "failing guard counts as a run": ("to_assertions(), point=point)", "to_assertions())"),
    },
    "typechecking/statements": {
        "branch need not run": ("(arm.span, is_unreachable)", "(arm.span, True)"),
        "branches share a point": ("body.statements, point, arm.span", "body.statements, 0, arm.span"),
    },
    "lowering/clocks": {
        "clock survives a restart": ("NOT_ARMED, False, timer.span", "NOT_ARMED, True, timer.span"),
        "pause starts late": ("pause.longest), 0, False", "pause.longest), 1, False"),
        "age has no room": ("(AGE, IntType(0, clocks.delay))", "(AGE, IntType(0, 0))"),
        "clocks drop the faults": ("written=protocol,", "written=protocol, faults=(),"),
        "fallback counts as a run": ("cleared, len(self.protocol.points)", "cleared, 0"),
    },
    "lowering/clock_limits": {"free timer has a deadline": ("(0, top + 1)", "(0, top)")},
    "lowering/pairs": {
        "all fields must differ": ("ir.Not(reduce(_and, same))", "reduce(_and, map(ir.Not, same))"),
        "pair spans two links": ("_equal(sender, pair.sender), ", ""),
        "message pairs with itself": ("if message == pair.message:", "if False:"),
    },
    "analysis/founders": {
        "count is ignored": ("processes[:some]", "processes"),
        "order is ignored": ("for subset in subsets]", "for subset in subsets][:1]"),
    },
    "analysis/constants": {"quorum reads no constants": ("definition.name == QUORUM and", "False and")},
    "analysis/own_quorum": {"quorum is shared": ("definition.kind is not None", "False")},
}


def translate():
    return check(Source("derived.elect", TEXT))[0]


def test_correct_front_end_raises_no_alarm():
    assert not is_mismatch(translate())


@pytest.mark.parametrize(("module", "name"), [(module, name) for module in FAULTS for name in FAULTS[module]])
def test_planted_fault_is_caught(module, name):
    with mutate_front_end(Fault(name, (Edit(module, *FAULTS[module][name]),))):
        assert is_mismatch(translate())


def test_every_flag_of_a_declaration_is_compared():
    """A new flag fails this test until the source check knows it."""
    protocol = translate()
    nodes = [node for node in walk_nodes(protocol) if is_dataclass(node) and not isinstance(node, ir.Expression)]
    flags = {
        (type(node), field.name): node
        for node in nodes
        for field in fields(node)
        if isinstance(getattr(node, field.name), bool) and node is not protocol.source  # The source is the input.
    }

    def flip(target, name):
        flipped = replace(target, **{name: not getattr(target, name)})
        return transform_tree(protocol, lambda node: flipped if node is target else node)

    assert (ir.Property, "quorum_is_own") in flags
    assert [(cls, name) for (cls, name), node in flags.items() if not is_mismatch(flip(node, name))] == []
