"""Encode a majority of a set that may change, as in `2 * size(votes & members) > size(members)`.

For any number of processes, the sort of *majorities* holds every pair of an electorate and a set that is more than half
as large. A set is more than half as large as `members` exactly if it contains such a set for that electorate.
"""

from collections.abc import Callable, Iterable
from functools import reduce

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort, quorum_sort
from oneleader.modelcheck.proof.trusted.encode.values import Members

IN_ELECTORATE, IN_MAJORITY = "in-electorate/", "in-majority/"
"""The name prefixes of the two relations between a process and a majority."""

NEAR_LEMMA = """; majorities of two sets that differ by at most one node intersect
(set-logic ALL)
; The smaller set has n nodes, and the larger one has `extra` more. The majorities have a and b of the n nodes.
(declare-const n Int) (declare-const extra Int) (declare-const a Int) (declare-const b Int)
(assert (and (<= 0 extra) (<= extra 1) (> (* 2 a) n) (> (* 2 (+ b extra)) (+ n extra)) (<= (+ a b) n)))
(check-sat)
"""


def majority_sort(kind: str) -> str:
    return quorum_sort(f"{kind}/of-members")


def encode_majority(setting: Setting, counted: Members, electorate: Members) -> logic.Term:
    """Return the formula that `counted` is more than half as large as `electorate`."""
    kind = counted.kind
    if kind in setting.processes:
        return logic.less(_count(setting, electorate, 1), _count(setting, counted, 2))
    majority = fresh_variable("q", majority_sort(kind))

    def fits(process: logic.Term) -> logic.Term:
        may_vote, has_voted = _relate(kind, process, majority)
        is_counted = logic.implication(has_voted, counted.has(process))
        return logic.conjunction((logic.equal(may_vote, electorate.has(process)), is_counted))

    return logic.exists((majority,), setting.every(kind, fits, "m"))


def _count(setting: Setting, members: Members, weight: int) -> logic.Term:
    weights = (logic.number(weight), logic.number(0))
    terms = (logic.choice(members.has(process), *weights) for process in setting.processes[members.kind])
    return reduce(lambda left, right: logic.arithmetic("+", left, right), terms)


def _relate(kind: str, process: logic.Term, majority: logic.Term) -> tuple[logic.Term, logic.Term]:
    """Return whether a process is in the electorate of a majority, and whether it is in the majority itself."""
    return (
        logic.apply(IN_ELECTORATE + kind, logic.BOOL, process, majority),
        logic.apply(IN_MAJORITY + kind, logic.BOOL, process, majority),
    )


def list_kinds_with_majorities(terms: Iterable[logic.Term]) -> tuple[str, ...]:
    """Return the process types whose majorities are among `terms`. Subterms are not searched."""
    names = {term.name for term in terms if term.operator == "apply"}
    return tuple(sorted({name.partition("/")[2] for name in names if name.startswith((IN_ELECTORATE, IN_MAJORITY))}))


def build_near_axiom(kind: str) -> logic.Term:
    """Return `NEAR_LEMMA` as an axiom. It says nothing about a majority that reaches outside its electorate."""
    first, second = (fresh_variable(name, majority_sort(kind)) for name in "ab")
    process, other = (fresh_variable(name, process_sort(kind)) for name in "pr")

    def either(holds: Callable[[logic.Term], logic.Term]) -> logic.Term:
        return logic.disjunction(map(holds, (first, second)))

    def differs(at: logic.Term) -> logic.Term:
        return logic.negation(logic.equal(_relate(kind, at, first)[0], _relate(kind, at, second)[0]))

    is_common = logic.conjunction(_relate(kind, process, majority)[1] for majority in (first, second))
    is_outside = either(lambda majority: logic.negation(logic.implication(*_relate(kind, process, majority)[::-1])))
    are_far = logic.conjunction((differs(process), differs(other), logic.negation(logic.equal(process, other))))
    cases = logic.disjunction((is_common, is_outside, are_far))
    return logic.for_all((first, second), logic.exists((process, other), cases))
