"""The native check of `recovers` agrees with the reference semantics on random protocols."""

from dataclasses import replace
from itertools import combinations, islice
from unittest.mock import patch

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from oneleader.modelcheck.analysis.reductions import ALL, REBASED, Reductions, compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.liveness.counterexamples.replay import confirm_violation
from oneleader.modelcheck.liveness.graphs.arrays import read_recovery_flags
from oneleader.modelcheck.liveness.graphs.compilation import compile_with_goals
from oneleader.modelcheck.liveness.graphs.packed_graph import open_graph
from oneleader.modelcheck.liveness.models.model_preparation import LEADS_TO_REDUCTIONS, prepare_model
from oneleader.modelcheck.liveness.models.phases import Phase
from oneleader.modelcheck.liveness.models.unreachable_goals import UnreachabilityAnalysis
from oneleader.modelcheck.liveness.reference import leads_to as reference_leads_to
from oneleader.modelcheck.liveness.reference import recovers as reference
from oneleader.modelcheck.liveness.results import Reason
from oneleader.modelcheck.liveness.searches import leads_to
from oneleader.modelcheck.liveness.searches.recovers import check_recovers
from oneleader.modelcheck.native.generation.emit_context import goals_of
from oneleader.modelcheck.native.states.state_layout import UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.fairness import ActionClass, Fairness, FairnessAssumption, Strength
from oneleader.spec.protocol import Constant, Property, PropertyKind
from oneleader.spec.types import BOOL
from tests.compiler import needs_compiler
from tests.modelcheck.liveness import specs
from tests.properties.liveness_support import drawn
from tests.properties.protocols import Explored, lossy_models, models, timed_models

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
LIMIT = 4000
"""States of a future that the reference is asked about."""


def claims(found: Explored) -> list[Property]:
    """What the protocol says of single states, as goals."""
    kinds = (PropertyKind.SAFETY, PropertyKind.REACHABLE, PropertyKind.INVARIANT)
    return [
        replace(claim, kind=PropertyKind.RECOVERS) for claim in found.model.protocol.properties if claim.kind in kinds
    ]


def agree(model: Model, claim: Property, phase: Phase, gone: int, reductions: Reductions) -> str:
    """Holds both against each other; says what came out."""
    names = [name for names in model.names for name in names]
    groups = [some for some in combinations(names, gone) if len({n.kind for n in some}) <= 1]
    expected = reference.classify_recovery(model, claim, phase, groups)
    native = compile_with_goals(model, goals_of(claim), reductions)
    with open_graph(native, Limits()) as reached, open_graph(native, Limits()) as after:
        reached.add_reachable_states()
        canonical = {
            native.explorer.canonicalise(native.explorer.encode(s)) for s in reference.find_reachable_states(model)
        }
        assert {reached.words(number) for number in range(len(reached))} == canonical
        after.seed(reached, groups, phase)
        seeds = len(after)
        said = after.recover(phase)
        found: dict[int, set[tuple[int, ...]]] = {0: set(), 1: set(), 2: set()}
        for number, flags in enumerate(read_recovery_flags(after)[:seeds].tolist()):
            found[0 if flags & 1 else 2 if flags & 2 else 1].add(after.words(number))
        assert (said.recoverable, said.dead_ends, said.blocked) == tuple(len(found[i]) for i in range(3))
        for number, states in enumerate(expected):
            assert found[number] == {native.explorer.canonicalise(native.explorer.encode(state)) for state in states}
        for first, which in ((said.first_dead_end, 1), (said.first_blocked, 2)):
            assert (first is None) == (not found[which])
            assert first is None or after.words(first) in found[which]
    return f"{'some lost' if expected[1] else 'none lost'}, {'some cut' if expected[2] else 'none cut'}"


def is_small(model: Model, phase: Phase) -> bool:
    seen = set(reference.find_reachable_states(model))
    waiting = list(seen)
    while waiting and len(seen) < LIMIT:
        for successor in reference.iter_stable_steps(model, waiting.pop(), phase):
            after = successor.state
            if after is not None and successor.beyond is None and after not in seen:
                seen.add(after)
                waiting.append(after)
    return not waiting


@drawn
@given(models(limit=300), st.data())
def test_native_liveness_search_matches_reference(found: Explored, data: st.DataObject) -> None:
    candidates = claims(found)
    assume(candidates)
    claim = data.draw(st.sampled_from(candidates))
    gone = data.draw(st.sampled_from((0, 0, 1)))
    phase = Phase.CALM if not gone else data.draw(st.sampled_from((Phase.LEFT, Phase.CUT_OFF)))
    more = data.draw(st.sampled_from((0, 1)))
    model = prepare_model(found.model, claim, more, may_be_down=gone > 0)
    assume(is_small(model, phase))
    wanted = data.draw(st.sampled_from((ALL, frozenset[str]())))
    try:
        event(agree(model, claim, phase, gone, compute_reductions(model, wanted, covers=False)))
    except UnsupportedModelError:
        assume(False)


def promised(data: st.DataObject) -> Fairness:
    calm = data.draw(st.booleans())
    apart = calm and data.draw(st.booleans())
    strengths = st.sampled_from((None, Strength.WEAK, Strength.WEAK, Strength.STRONG))
    promises = [FairnessAssumption(s, what) for what in ActionClass if (s := data.draw(strengths)) is not None]
    return Fairness(calm, apart, tuple(promises))


@drawn
@given(models(limit=250), st.data())
def test_lasso_search_matches_reference(found: Explored, data: st.DataObject) -> None:
    lassos_agree(found, data)


@drawn
@given(timed_models(limit=250), st.data())
def test_timed_lasso_search_matches_reference(found: Explored, data: st.DataObject) -> None:
    lassos_agree(found, data)


def lassos_agree(found: Explored, data: st.DataObject) -> None:
    candidates = claims(found)
    assume(candidates)
    first, then = (data.draw(st.sampled_from(candidates)) for _ in range(2))
    assume(first.about == then.about)
    one = data.draw(st.sampled_from((Constant(True, BOOL), first.expression)))
    about = None if isinstance(one, Constant) and then.about is None else then.about
    claim = replace(first, kind=PropertyKind.LEADS_TO, expression=one, then=then.expression, about=about)
    fairness = promised(data)
    protocol = replace(found.model.protocol, properties=(claim,), fairness=fairness)
    model = replace(found.model, protocol=protocol)
    whole = prepare_model(model, claim, 1 if fairness.calm else 0)
    assume(is_small(whole, Phase.CALM))
    expected = reference_leads_to.check_leads_to(whole, claim, fairness)
    said = leads_to.check_leads_to(model, claim, Limits(), reductions=LEADS_TO_REDUCTIONS - {REBASED})
    assume(said.engine == "native")
    event(f"{said.holds} {said.reason}")
    if expected is Reason.BOUND_BEFORE_GOAL and said.holds is not None:
        event("decided where somebody stays down")
        assert not whole.network.is_growing_set
        roomy = replace(whole, channel=whole.channel + 1)
        assume(is_small(roomy, Phase.CALM))
        assert reference_leads_to.check_leads_to(roomy, claim, fairness).holds in (None, said.holds)
    else:
        assert said.reason is expected
    if said.trace is not None:
        assert is_behaviour(said.trace)
        assert confirm_violation(said.trace, claim) == said.trace.violation
    if expected is Reason.FAIR_COUNTEREXAMPLE:
        plain = leads_to.check_leads_to(model, claim, Limits(), native=False).trace
        assert plain is not None and is_behaviour(plain)
        assert confirm_violation(plain, claim) == plain.violation
    rebased = leads_to.check_leads_to(model, claim, Limits())
    if rebased.rebased:
        event("rebased")
    assert not (rebased.holds is True and said.trace is not None)
    if rebased.trace is not None:
        event("rebased and replayed" if rebased.rebased else "replayed")
        assert confirm_violation(rebased.trace, claim) == rebased.trace.violation


@drawn
@given(models(limit=300), st.data())
def test_dead_end_counterexample_is_confirmed_by_replay(found: Explored, data: st.DataObject) -> None:
    candidates = claims(found)
    assume(candidates)
    claim = data.draw(st.sampled_from(candidates))
    protocol = replace(found.model.protocol, properties=(claim,))
    model = replace(found.model, protocol=protocol)
    assume(is_small(prepare_model(model, claim, 2), Phase.CALM))
    native, plain = (check_recovers(model, claim, Limits(), native=native) for native in (True, False))
    assert native.holds == plain.holds
    # Behind a bound, only some states are tried.
    assert native.is_violated == plain.is_violated or native.bounds or plain.bounds
    event("lost" if native.failing_states else "cut" if native.blocked_states else "holds")
    for said in (native, plain):
        if said.trace is not None and said.failing_states:
            assert confirm_violation(said.trace, claim).property == claim.name


@drawn
@given(models(limit=200), st.data())
def test_unreachability_analysis_is_sound(found: Explored, data: st.DataObject) -> None:
    candidates = claims(found)
    assume(candidates)
    claim = data.draw(st.sampled_from(candidates))
    model = prepare_model(found.model, claim, 1, may_be_down=True)
    gone = data.draw(st.sampled_from(((), *((name,) for names in model.names for name in names))))
    phase = Phase.CUT_OFF if gone else Phase.CALM
    assume(is_small(model, phase))
    good, lost, _ = reference.classify_recovery(model, claim, phase, (gone,))
    goal = UnreachabilityAnalysis(model, claim)
    for state in sorted(good, key=repr)[:: len(good) // 8 + 1]:
        assert not goal.is_unreachable(state, gone)
    if lost:
        event("shown" if goal.is_unreachable(min(lost, key=repr), gone) else "not shown")


@drawn
@given(models(limit=200), st.data())
def test_dead_end_is_not_shown_if_higher_bounds_reach_the_goal(found: Explored, data: st.DataObject) -> None:
    candidates = claims(found)
    assume(candidates)
    claim = data.draw(st.sampled_from(candidates))
    tight = prepare_model(found.model, claim, 0)
    roomy = replace(prepare_model(found.model, claim, 2), channel=tight.channel + 1, lower_channel=tight.channel)
    assume(is_small(roomy, Phase.CALM))
    good, lost, cut = reference.classify_recovery(roomy, claim)
    goal = UnreachabilityAnalysis(tight, claim)
    for state in sorted(good, key=repr)[:: len(good) // 30 + 1]:
        assert not goal.is_unreachable(state)
    if lost or cut:
        event("shown" if goal.is_unreachable(min(lost | cut, key=repr)) else "not shown")


@drawn
@given(lossy_models(limit=300), st.data())
def test_dependence_on_old_messages_matches_reference(found: Explored, data: st.DataObject) -> None:
    candidates = claims(found)
    assume(candidates)
    claim = data.draw(st.sampled_from(candidates))
    model = replace(found.model, protocol=replace(found.model.protocol, properties=(claim,)))
    whole = prepare_model(model, claim, 2)
    assume(is_small(whole, Phase.CALM))
    emptied = {state._replace(packets=frozenset()) for state in reference.find_reachable_states(whole)}
    successors, _ = reference.explore_from(
        list(emptied), lambda state: reference.iter_stable_steps(whole, state, Phase.CALM)
    )
    goals = {state for state in successors if reference.holds(whole, claim, claim.expression, state)}
    recovers_without = emptied <= reference.find_ancestors(successors, goals)
    for native in (True, False):
        result = check_recovers(model, claim, Limits(), native=native)
        if result.holds and result.raised_by <= 2:
            event(f"needs old messages: {result.needs_old_messages}")
            assert (result.needs_old_messages is False) == recovers_without


@st.composite
def elections(draw: st.DrawFn) -> str:
    """Draw a small election with unbounded terms. Most are faulty. The general generator rarely produces terms."""

    def pick(*options: str) -> str:
        return draw(st.sampled_from(options))

    return f"""\
protocol election
process node:
    durable term: nat = 0
    voted: bool = false
    leads: bool = false
    timer election: 1 s
message request(t: nat)
message vote(t: nat)
on start: reset election
on timeout election{pick("", " if not leads", " if not voted")}:
    term := term + 1
    voted := true
    broadcast request(term)
    reset election
action ask_again if voted and {pick("false", "not leads")}: broadcast request(term)
on request(t) from c if {pick("t > term or not voted", "t > term", "t >= term and not voted", "t + 1 < term")}:
    term := {pick("max(term, t)", "term")}
    voted := {pick("true", "false")}
    send vote({pick("term", "t")}) to c
on vote(t) from v if {pick("t == term", "t > term", "t < term")}: leads := true
action resign if leads:
    leads := false
    voted := {pick("false", "true")}
leads_to elected: true ~> exists n in node: n.leads
recovers electable: exists n in node: n.leads
"""


@drawn
@given(elections(), st.sampled_from(("", ", timers apart")), st.sampled_from(("", "partition")))
def test_lasso_without_stale_messages_is_not_refuted_by_reference(text: str, apart: str, faults: str) -> None:
    fairness = f"eventually calm, weak delivery, weak timeout{apart}"
    model = specs.model(text, "2 nodes, term <= 1", fairness, faults=faults)
    claim = specs.claim_of(model, "elected")
    result = leads_to.check_leads_to(model, claim, Limits())
    with patch.object(leads_to, "MAX_REPLAYED_LASSOS", 0):
        exact = leads_to.check_leads_to(model, claim, Limits())
    event(f"exact search: {exact.holds}, without stale messages: {result.holds}")
    assert result.holds == exact.holds or (exact.holds is None and result.is_violated)
    if result.trace is not None:
        assert is_behaviour(result.trace)
        assert confirm_violation(result.trace, claim) == result.trace.violation
        assert (
            reference_leads_to.check_leads_to(prepare_model(model, claim, 1), claim, result.fairness)
            != Reason.FAIR_RUNS_REACH_GOAL
        )


@drawn
@given(elections(), st.sampled_from(("loss", "reliable", "loss, duplication, reordering")))
def test_dead_end_of_election_remains_with_higher_bounds(text: str, network: str) -> None:
    model = specs.model(text, "2 nodes, term <= 2, channel <= 1", network=network)
    claim = specs.claim_of(model, "electable")
    result = check_recovers(model, claim, Limits())
    event(f"violated: {result.is_violated}, at a bound: {bool(result.bounds)}, old: {result.needs_old_messages}")
    if not result.is_violated:
        return
    assert result.trace is not None and confirm_violation(result.trace, claim).property == claim.name
    roomy = replace(prepare_model(model, claim, 4), channel=3)
    seen, queue = {result.trace.states[-1]}, [result.trace.states[-1]]
    for state in islice(queue, LIMIT):
        assert not reference.holds(roomy, claim, claim.expression, state)
        for successor in reference.iter_stable_steps(roomy, state, Phase.CALM):
            if successor.state is not None and successor.beyond is None and successor.state not in seen:
                seen.add(successor.state)
                queue.append(successor.state)
