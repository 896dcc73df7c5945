"""The needs of a `recovers` agree with a search of the reference semantics for every subset of the aids."""

from dataclasses import replace
from itertools import combinations

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.models.model_preparation import prepare_model, remove_inputs
from oneleader.modelcheck.liveness.models.needs import (
    OLD_MESSAGES,
    Aids,
    Attempt,
    find_needs,
    list_inputs,
    may_lose_old_messages,
)
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.recovers_model import build_recovers_model
from oneleader.modelcheck.liveness.models.survivors import list_crash_groups
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property
from tests.compiler import needs_compiler
from tests.modelcheck.liveness import specs
from tests.properties.liveness_support import drawn
from tests.properties.protocols import Explored, lossy_models, models
from tests.properties.test_liveness import claims, is_small

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]
AIDS = frozenset("abcde")


def list_subsets(aids: Aids) -> list[Aids]:
    return [frozenset(some) for size in range(len(aids) + 1) for some in combinations(sorted(aids), size)]


def select_minimal(sets: list[Aids]) -> set[Aids]:
    return {some for some in sets if not any(other < some for other in sets)}


@given(st.lists(st.frozensets(st.sampled_from(sorted(AIDS)), min_size=1), max_size=5))
def test_find_needs_returns_the_minimal_failing_sets(failing: list[Aids]) -> None:
    needs = find_needs(AIDS, lambda withheld: Attempt(not any(some <= withheld for some in failing)))
    assert {need.aids for need in needs} == select_minimal(failing)


def compare_with_reference(model: Model, claim: Property) -> None:
    """Compare both engines with models from which the handlers of the withheld inputs are removed."""
    result = check_recovers(model, claim, Limits())
    assume(result.holds and result.raised_by <= 2 and not result.extra_capacity)
    prepared = build_recovers_model(model, claim, 2)
    groups, phase = list_crash_groups(model, claim)
    seeds = reference.classify_recovery(prepared, claim, phase, groups).recoverable

    def recovers_without(withheld: Aids) -> bool:
        unaided = remove_inputs(prepared, withheld)
        starts = {seed._replace(packets=frozenset()) for seed in seeds} if OLD_MESSAGES in withheld else seeds
        successors, _ = reference.explore_from(
            list(starts), lambda state: reference.iter_stable_steps(unaided, state, phase)
        )
        goals = {state for state in successors if reference.holds(prepared, claim, claim.expression, state)}
        return starts <= reference.find_ancestors(successors, goals)

    aids = list_inputs(model.protocol) | ({OLD_MESSAGES} if may_lose_old_messages(model) else set())
    expected = select_minimal([withheld for withheld in list_subsets(aids) if not recovers_without(withheld)])
    event(f"sizes of the needs: {sorted(map(len, expected))}")
    for needs in (result.needs, check_recovers(model, claim, Limits(), native=False).needs):
        assert {need.aids for need in needs} == expected
    # The search from local states has no old messages, so it may leave them out of a choice.
    reduced = check_recovers(model, claim, Limits(), may_reduce=True).needs
    assert select_minimal([need.aids - {OLD_MESSAGES} for need in reduced]) == select_minimal(
        [some - {OLD_MESSAGES} for some in expected]
    )


@st.composite
def switchboards(draw: st.DrawFn) -> str:
    """Draw a spec whose goal can need several inputs and old messages. The general generator rarely produces one."""
    guards = st.sampled_from(("", "", "", " if ready", " if not ready", " if not done"))
    effects = st.sampled_from(("ready := true", "done := true", "done := ready", "ready := false", "broadcast ping()"))
    heads = ("input first()", "input second(flag: bool)", "input third()", "action act", "on ping() from peer")
    handlers = "".join(f"{head}{draw(guards)}: {draw(effects)}\n" for head in heads)
    survivors = draw(st.sampled_from(("", " with one node")))
    goal = draw(st.sampled_from(("n.done", "n.done and n.ready", "n.done and not n.ready")))
    return f"""\
protocol switchboard
process node:
    durable ready: bool = false
    done: bool = false
message ping()
on start: broadcast ping()
{handlers}
recovers goal{survivors}: exists n in node: {goal}
"""


@needs_compiler
@drawn
@given(switchboards(), st.sampled_from(("none", "restart")))
def test_needs_of_switchboard_match_reference(text: str, faults: str) -> None:
    model = specs.model(text, "2 nodes", faults=faults)
    compare_with_reference(model, specs.claim_of(model, "goal"))


@needs_compiler
@drawn
@given(st.one_of(models(limit=200), lossy_models(limit=200)), st.data())
def test_needs_of_random_protocol_match_reference(found: Explored, data: st.DataObject) -> None:
    assume(claims(found))
    claim = data.draw(st.sampled_from(claims(found)))
    model = replace(found.model, protocol=replace(found.model.protocol, properties=(claim,)))
    assume(is_small(prepare_model(model, claim, 2), Phase.CALM))
    compare_with_reference(model, claim)
