"""Emitted modules beside the reference semantics, in every reachable state of shipped protocols."""

import pytest

from oneleader.codegen.python.in_memory import load_modules
from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.semantics.explore import list_valid_targets, pause_garbage_collector
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.semantics.renaming import canonicalize
from tests.codegen.python.emitted import Beside, protocol_of, texts_of
from tests.codegen.python.every_state_support import model_at
from tests.paths import ROOT

pytestmark = pytest.mark.slow


def beside(model: Model, limit: int | None = None) -> tuple[Beside, int]:
    """Goes through the reachable states, one of each orbit, and compares all steps of each."""
    with load_modules(model.protocol, texts_of(model.protocol)) as modules, pause_garbage_collector():
        both = Beside(model, modules)
        both.begins()
        begun = take_initial_step(model).state
        assert begun is not None
        known: set[State] = {canonicalize(model, begun)}
        waiting = [begun]
        for state in waiting:
            both.look(state)
            for after in list_valid_targets(tuple(list_successors(model, state))):
                least = canonicalize(model, after)
                if least not in known and (limit is None or len(known) < limit):
                    known.add(least)
                    waiting.append(after)
        return both, len(known)


@pytest.mark.exhaustive_cases("prevote", "raft")
@pytest.mark.parametrize("name", ["raft", "prevote", "ring", "lock_service"])
def test_generated_steps_match_model_in_first_400_states(name: str) -> None:
    both, states = beside(model_at(ROOT / f"spec/protocols/{name}.elect"), 400)
    assert states == 400 or name != "raft"
    assert len(both.seen) >= 30


@pytest.mark.exhaustive_cases("lock_service", "raft")
@pytest.mark.parametrize("name", ["raft", "ring", "lock_service"])
def test_generated_steps_match_model_in_every_state(name: str) -> None:
    both, states = beside(model_at(ROOT / f"spec/protocols/{name}.elect"))
    assert states > 400 or name == "ring"
    assert both.failed == 0


def test_generated_failures_and_rejections_match_model() -> None:
    text = """protocol fails
process node:
    count: int 0..2 = 0
    seen: map from node to int 0..2 = 0
    best: int 0..2? = none
    timer tick: 1 s
message more(by: int 0..2)
network: loss
faults: crash, disk loss
on start:
    reset tick
on timeout tick:
    count := count + 1
    broadcast more(count + 1)
    reset tick
on more(by) from other if by != 1:
    seen[other] := seen[other] + by
    best := seen[other] + 1
input ask(by: int 0..2) if by > count:
    assert by != 2 or count == 0
    stop tick
action nothing if best == none and count == 2:
    unreachable
check small: 2 nodes, channel <= 1
"""
    protocol = protocol_of(text)
    row = protocol.checks[0].rows[0]
    limits = compute_caps(protocol, row.sizes[0], row.bounds)
    both, _ = beside(Model(protocol, row.sizes[0], limits, protocol.network, protocol.faults, 1), 400)
    assert both.failed >= 10
    assert both.refused >= 10
