"""Samples of a model's steps: each is what the semantics takes, and together they leave no handler out."""

from pathlib import Path

import pytest

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.explore import explore_reachable
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.reference import (
    attempt_all_steps,
    get_leader_token,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.semantics.sampled_steps import Sample, sample_steps
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.lowering.clocks import without_time
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.modelcheck.semantics.sampled_steps_support import FAILS
from tests.paths import ROOT
from tests.support.sweeps import sample_specs

pytestmark = pytest.mark.slow

SPECS = sorted([*ROOT.glob("spec/protocols/*.elect"), *ROOT.glob("spec/broken/*.elect")])


def model_at(path: Path) -> Model:
    protocol = without_time(load(path)[0])
    models = build_models(protocol, protocol.checks[0], Options())
    if path.stem in ("priority", "production"):  # Their later row is for one and two nodes, which skip most branches.
        return models[0]
    return min(models, key=lambda model: sum(model.sizes))


def fails() -> Model:
    protocol, _ = check(Source("fails.elect", FAILS))
    return build_models(protocol, protocol.checks[0], Options())[0]


def list_reachable_points(model: Model) -> set[int]:
    return {number for number, point in enumerate(model.protocol.points) if not point.unreachable}


@pytest.mark.exhaustive_cases("members", "production_members")
@pytest.mark.parametrize("path", sample_specs(SPECS), ids=lambda path: path.stem)
def test_small_sample_covers_every_handler_and_branch(path: Path) -> None:
    """In the smallest model of a check; where members change, its rows take them together."""
    protocol = without_time(load(path)[0])
    models = (
        build_models(protocol, protocol.checks[0], Options()) if find_founder_variables(protocol) else [model_at(path)]
    )
    if path.stem == "viewstamped":  # its smallest row is for a second round, and leaves a branch to the first row
        models = build_models(protocol, protocol.checks[0], Options())[:1]
    if path.stem == "priority":  # It reaches a second term only with two nodes.
        models += build_models(protocol, protocol.checks[0], Options())[-1:]
    states = 200 if path.stem == "object_lease" else 175  # A write fails only in a race between two workers.
    found = [sample_steps(model, 1000, states) for model in models]
    assert {point for one in found for point in one.covered_points} >= list_reachable_points(models[0])
    assert all(one.states <= states for one in found)


@pytest.mark.exhaustive_cases("raft")
@pytest.mark.parametrize("name", ["raft", "lock_service", "ring"])
def test_samples_match_reference_semantics(name: str) -> None:
    model = model_at(ROOT / f"spec/protocols/{name}.elect")
    by_event = {(one.name, one.before, one.step): one for one in sample_steps(model, 5000, 300).samples}
    looked_at = 0
    for state in explore_reachable(model, 150).successors:
        for successor in attempt_all_steps(model, state):
            who = successor.step.process
            sample = None if who is None else by_event.get((who, process_state(model, state, who), successor.step))
            if sample is None or who is None:
                continue
            looked_at += 1
            assert successor.state is not None
            assert sample.after == process_state(model, successor.state, who)
            assert (sample.sent, sample.taken) == (successor.sent, successor.taken)
            assert sample.tokens == (get_leader_token(model, state, who), get_leader_token(model, successor.state, who))
    assert looked_at >= 20


def test_sampling_is_deterministic() -> None:
    model = model_at(ROOT / "spec/protocols/raft.elect")
    assert sample_steps(model, 200, 200) == sample_steps(model, 200, 200)


def test_small_model_is_sampled_exhaustively() -> None:
    model = model_at(ROOT / "spec/protocols/ring.elect")
    found = sample_steps(model, 1000, 1000)
    assert found.whole
    assert found.states == len(explore_reachable(model).successors)
    events = {
        (one.step.process, process_state(model, state, one.step.process), one.step)
        for state in explore_reachable(model).successors
        for one in attempt_all_steps(model, state)
        if one.step.process is not None
    }
    begun = {(one.name, one.before, one.step) for one in found.samples if one.step.kind is StepKind.DISK_LOSS}
    assert {(one.name, one.before, one.step) for one in found.samples} == events | begun
    assert len(begun) == 3


def test_smaller_sample_keeps_all_handler_paths() -> None:
    model = model_at(ROOT / "spec/protocols/raft.elect")
    few, many = sample_steps(model, 60, 300), sample_steps(model, 1000, 300)
    assert (len(few.samples), few.covered_points) == (60, many.covered_points)
    assert len(many.samples) > 200

    def ways(samples: tuple[Sample, ...]) -> set[object]:
        return {
            (one.step.kind, one.step.name, one.step.packet and one.step.packet.message, one.taken) for one in samples
        }

    assert ways(few.samples) == ways(many.samples)


def test_samples_record_resets_of_already_armed_timers() -> None:
    model = model_at(ROOT / "spec/protocols/raft.elect")
    heartbeats = [
        one
        for one in sample_steps(model, 1000, 300).samples
        if one.step.packet and one.step.packet.message == "heartbeat"
    ]
    taken = [one for one in heartbeats if one.taken]
    assert any(one.before.armed[0] for one in taken)
    assert {(one.reset, one.stopped) for one in taken} == {(("election",), ("heartbeat",))}
    assert {(one.reset, one.stopped) for one in heartbeats if not one.taken} == {((), ())}


def test_samples_include_errors_rejections_and_faults() -> None:
    model = fails()
    found = sample_steps(model, 5000, 2000)
    assert found.covered_points == list_reachable_points(model)
    samples = found.samples
    assert {one.step.kind for one in samples} == {
        *(StepKind.DELIVER, StepKind.TIMEOUT, StepKind.INPUT, StepKind.ACTION),
        *(StepKind.RESTART, StepKind.CRASH, StepKind.DISK_LOSS),
    }
    failed = [one for one in samples if one.failure is not None]
    assert failed
    assert {(one.after, one.sent, one.reset, one.stopped) for one in failed} == {(None, (), (), ())}
    assert any(not one.taken and one.after == one.before and one.step.kind is StepKind.INPUT for one in samples)
    ticks = [one for one in samples if one.step.name == "tick" and one.after is not None]
    # What is reset and then stopped is stopped; that the timer that fires is not armed any more goes without saying.
    assert {(one.reset, one.stopped) for one in ticks} == {((), ("tock",))}
    asked = [one for one in samples if one.step.name == "ask" and one.taken and one.after is not None]
    assert {(one.reset, one.stopped) for one in asked} == {(("tock",), ("tick",))}
    began = {one.before for one in samples if one.step.kind is StepKind.DISK_LOSS}
    assert began == {process_state(model, _make_unstarted_state(model), Name("node", 0))}


def _make_unstarted_state(model: Model) -> State:
    begun = take_initial_step(model).state
    assert begun is not None
    return begun._replace(
        processes=tuple(tuple(one._replace(armed=(False,) * len(one.armed)) for one in of) for of in begun.processes)
    )
