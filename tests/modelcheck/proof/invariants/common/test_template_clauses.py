"""Clauses of templates mean the same in a small world as in a sampled state, on every network."""

from functools import cache

import pytest

from oneleader import api
from oneleader.modelcheck.proof.invariants.common.any_quorums import abstract_quorums
from oneleader.modelcheck.proof.invariants.common.queries import WorldQueries
from oneleader.modelcheck.proof.invariants.common.small_world import SmallWorld
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate, build_shapes
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds, make_untimed_setting
from oneleader.spec.formatting.show import show
from tests.modelcheck.proof.invariants.common.backward_search_support import SHORT_TEMPLATES, make_search

pytestmark = pytest.mark.slow

GRANTED = "exists granted(token) from sender to receiver: sender == p2 and receiver == p1 and token == t"
AHEAD = (
    "exists granted(token) from sender to receiver before granted(token_later): "
    "sender == p2 and receiver == p1 and token == t and token_later == u"
)
COUNTER = """protocol counter
process node:
    count: int {low}..{high} = {low}
    is_full: bool = false
    is_done: bool = false
action increment if count < {high}: count := count + 1
action fill if count == {high}: is_full := true
action finish if is_full: is_done := true
safety done_at_the_top: is_done implies count == {high}
"""


def make_clause(shape, *literals):
    texts = [show(atom.expression) for atom in shape.atoms]
    return Candidate(shape, tuple(sorted(2 * texts.index(text) + (not sign) for text, sign in literals)))


@cache
def make_lock_service_world():
    protocol = api.load("lock_service")
    setting, singletons = make_untimed_setting(protocol, 3), find_singleton_kinds(protocol)
    source = SHORT_TEMPLATES({3: setting}, singletons, True)
    world = WorldQueries(SmallWorld(abstract_quorums(setting, singletons), source.list_numbers(3)), source)
    return world, source, next(shape for shape in source.templates if len(shape.numbers) == 2)


def is_inductive(world, clause, hypotheses):
    return all(world.core(violation, hypotheses) is not None for _, _, violation in world.iter_violations(clause))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_clause_atoms_can_refer_to_different_messages():
    """Two grants may follow each other, and an atom about one of them must not fix which one another atom means."""
    world, _, shape = make_lock_service_world()
    clause = make_clause(shape, (GRANTED, False), (AHEAD, False))
    assert not is_inductive(world, clause, [clause])


def test_grants_stay_in_order_only_if_none_exceeds_the_last_token():
    world, source, shape = make_lock_service_world()
    ordered = make_clause(shape, (AHEAD, False), ("t < u", True))
    pair = next(item for item in source.templates if len(item.processes) == 4 and item.numbers)
    bounded = make_clause(pair, (GRANTED.replace("p2", "p3"), False), ("p3.last_token < t", False))
    assert not is_inductive(world, ordered, [ordered])
    assert is_inductive(world, ordered, [ordered, bounded])


def test_sampled_states_refute_only_the_wrong_order_of_grants():
    _, source, shape = make_lock_service_world()
    assert source.holds(make_clause(shape, (AHEAD, False), ("t < u", True)))
    assert not source.holds(make_clause(shape, (GRANTED, False)))


def test_clauses_are_equal_up_to_renaming():
    shape = next(item for item in build_shapes(api.load("raft"), frozenset()) if len(item.processes) == 2)
    clause = make_clause(shape, ("p1.role == leader", False), ("p1.term < p2.term", True))
    assert clause == make_clause(shape, ("p2.role == leader", False), ("p2.term < p1.term", True))
    assert clause != make_clause(shape, ("p2.role == leader", False), ("p1.term < p2.term", True))


@pytest.mark.exhaustive_cases("-9-0")
@pytest.mark.parametrize(("low", "high"), [(0, 1000), (-9, 0)])
def test_small_world_has_the_large_and_negative_constants_of_the_spec(low, high):
    invariant = make_search(api.parse(COUNTER.format(low=low, high=high)), SHORT_TEMPLATES).find_invariant()
    assert any(isinstance(part, Candidate) for part in invariant.parts)
