"""Checks cover the constants that satisfy the assumptions, and every engine reads them alike in `quorum`."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.dead_variables import find_dead_variables
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.safety.python_engine import PythonSearch
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.initial_states import enumerate_given_values, sample_given_values
from oneleader.modelcheck.semantics.properties import find_disjoint_quorums
from oneleader.modelcheck.source_check.compare import compare_with_text
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.modelcheck.upgrades.mixed_cluster import build_unchecked_cluster
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.instance import Caps
from oneleader.spec.source import Source
from tests.compiler import needs_compiler
from tests.constants_support import ASSUMPTION, CHIEF, MANY_CHIEFS, WEIGHTS, parse
from tests.properties.partial_order_support import hold_against

pytestmark = pytest.mark.slow


def list_models(text, **options):
    protocol = parse(text)
    return build_models(protocol, protocol.checks[0], Options(**options))


def test_only_satisfying_assignments_are_checked():
    assert [dict(model.given)["node", "chief"] for model in list_models(CHIEF)] == [(False, False, True)]
    assert all(sum(values) == 1 for ((_, values),) in sample_given_values(parse(CHIEF), (5,), 10))


def test_limit_counts_only_satisfying_assignments():
    text = WEIGHTS.replace("1..3", "1..20")
    with pytest.raises(SpecError):
        list_models(text)
    assert len(list_models(text + "assume light: forall n in node: n.weight <= 2\n")) == 4


def test_fixed_constant_breaks_symmetry_of_the_others():
    text = CHIEF.replace("    given chief", "    given rack: bool\n    given chief")
    models = list_models(text, given=((("node", "rack"), (True, False, True)),))
    assert {dict(model.given)["node", "chief"] for model in models} == {(False, True, False), (False, False, True)}


def test_unsatisfiable_assumption_is_an_error_at_its_line():
    text = CHIEF + "assume two: size({n in node if n.chief}) == 2\n"
    with pytest.raises(SpecError) as raised:
        list_models(text)
    assert [(item.code, item.span.line) for item in raised.value.diagnostics] == [("E0319", text.count("\n"))]


def test_disjoint_quorums_depend_on_the_constants():
    found = [find_disjoint_quorums(model) is not None for model in list_models(MANY_CHIEFS)]
    assert found == [False, True, True]


def test_constant_of_another_process_makes_no_variable_dead():
    """A small node reads `is_armed` if its successor is big."""
    text = """protocol p
process node ordered:
    given big: bool
    is_armed: bool = false
    has_fired: bool = false
define is_big(): big
define quorum(s: set of node): successor(self).is_big() and s == node
action arm: is_armed := true
action fire if quorum(node) and is_armed: has_fired := true
safety small_never_fires: big or not has_fired
check c: 2 nodes
"""
    assert find_dead_variables(list_models(text)[0]) == ()


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
def test_reduced_native_search_agrees_with_reference():
    """A light node wins only with the heavy one, and the heavy one wins alone."""
    claims = """safety needs_heavy: leads implies exists n in votes: n.weight == 3
reachable alone: leads and votes == {self}
reachable light: leads and weight == 1
"""
    (model,) = list_models(WEIGHTS + claims, given=((("node", "weight"), (1, 3, 1)),))
    expected = PythonSearch(model, Limits(stop_at_violation=False)).run()
    assert {hit.checked.name for hit in expected.hits} == {"alone", "light"}
    hold_against(model, expected, ALL)


@needs_compiler
@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize("chief", [(True, False, False), (False, False, True)])
def test_survivors_are_a_quorum_after_symmetry_reduction(chief):
    text = CHIEF + "recovers chief_is_left with a quorum: exists n in node: up(n) and n.chief\n"
    (model,) = list_models(text, given=((("node", "chief"), chief),))
    assert check_recovers(model, model.protocol.properties[0], Limits()).holds


@pytest.mark.parametrize("text", [CHIEF, WEIGHTS], ids=["chief", "weights"])
def test_source_check_accepts_the_typed_form(text):
    assert compare_with_text(parse(text)).states


@pytest.mark.parametrize(
    ("text", "old", "new"),
    [(CHIEF, "}) == 1", "}) <= 1"), (CHIEF, ASSUMPTION, ""), (WEIGHTS, "n.weight >= 2", "n.weight > 2")],
    ids=["assumption", "missing", "quorum"],
)
def test_source_check_finds_a_mistranslation(text, old, new):
    with pytest.raises(SourceMismatchError):
        compare_with_text(replace(parse(text.replace(old, new)), source=Source("p.elect", text)))


def test_mixed_cluster_keeps_the_assumptions_of_both_specs():
    old = parse(MANY_CHIEFS)
    new = parse(
        MANY_CHIEFS.replace("protocol p", "protocol q").replace(">= 1", "<= 1").replace(":= true", ":= not leads")
    )
    mixed = build_unchecked_cluster(old, new).protocol
    assert [values for ((_, values),) in enumerate_given_values(mixed, (3,), Caps({}, {}, 0))] == [(False, False, True)]
