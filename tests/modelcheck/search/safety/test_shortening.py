"""The budget of the search for a shorter counterexample, the editing of a run, and Ctrl-C during both."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.bindings import engine, random_walk
from oneleader.modelcheck.search.options import EngineOptions, Sampling
from oneleader.modelcheck.search.safety import engines
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.search.verdict import Result
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.modelcheck.traces.shrink import Shrinker, shrink_trace
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.modelcheck.traces.trace import Trace, is_behaviour
from oneleader.sizing.compare import safety
from oneleader.sizing.compare.check_results import SafetyScope
from oneleader.spec.protocol import Row
from tests.compiler import needs_compiler
from tests.modelcheck.native import models

pytestmark = [needs_compiler, pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

COUNTER = models.model(
    """
protocol counter
process node:
    count: int 0..6 = 0
action tick if count < 6: count := count + 1
safety low: count < 6
""",
    (1,),
)
GREETINGS = """
protocol greetings
process node:
    awake: bool = false
    heard: int 0..2 = 0
message hello()
action wake if not awake: awake := true
action greet if awake: broadcast hello()
on hello() from peer if heard < 2: heard := heard + 1
safety quiet: heard < 2
"""


def limit_shortening(words):
    return Options(choice=EngineOptions(reduced_after=1, shortening_words=words))


def interrupt(*_):
    raise KeyboardInterrupt


@pytest.mark.parametrize(("words", "length"), [(1, None), (4, None), (5, 6), (6, 6), (0, 6)])
def test_run_is_called_shortest_only_if_all_shorter_ones_were_searched(words, length):
    result = explore(COUNTER, limit_shortening(words))
    assert is_behaviour(result.trace) and len(result.trace) == 6
    assert [entry.length for entry in result.properties if entry.result is Result.VIOLATED] == [length]
    assert result.has_shortest_run is (length is not None)
    assert result.outcome.status is Status.VIOLATION and result.has_final_run


@pytest.mark.parametrize(
    ("owner", "name", "has_run"),
    [(engines, "expand_trace", False), (engines, "reconstruct_trace", True), (Shrinker, "_edit", True)],
)
def test_ctrl_c_keeps_a_known_violation(monkeypatch, owner, name, has_run):
    monkeypatch.setattr(owner, name, interrupt)
    result = explore(COUNTER, limit_shortening(1 if owner is Shrinker else 0))
    assert result.answer is Answer.VIOLATED and result.is_interrupted and not result.has_final_run
    assert (result.trace is not None and is_behaviour(result.trace)) is has_run


@pytest.mark.parametrize(("module", "sampling"), [(engine, None), (random_walk, Sampling(walks=1))])
def test_ctrl_c_at_the_end_of_a_search_keeps_its_run(monkeypatch, module, sampling):
    original = module.run_cancellable

    def interrupt_once(*arguments):
        monkeypatch.setattr(module, "run_cancellable", original)
        interrupt(original(*arguments))

    monkeypatch.setattr(module, "run_cancellable", interrupt_once)
    result = explore(COUNTER, Options(sampling=sampling))
    assert result.answer is Answer.VIOLATED and result.is_interrupted and is_behaviour(result.trace)


@pytest.mark.parametrize(("network", "length"), [("loss, duplication, reordering", 4), ("loss", 5)])
def test_shrinking_redirects_steps_that_cannot_be_deleted(network, length):
    model = models.model(f"{GREETINGS}network: {network}\n", (3,), channel=2)
    trace = Trace(model, take_initial_step(model).state, ())
    for sender in ("node2", "node3"):
        for text in (f"{sender}: action wake", f"{sender}: action greet", f"node1 receives hello() from {sender}"):
            steps = {describe_step(model, item.step): item for item in list_successors(model, trace.states[-1])}
            trace = replace(trace, steps=(*trace.steps, steps[text]))
    quiet = list_checked_properties(model)[-1]
    shorter = shrink_trace(trace, quiet)
    assert is_behaviour(shorter) and len(shorter) == length
    assert shrink_trace(trace, quiet) == shorter


def test_comparison_states_the_shortest_run_as_released_reports_do(monkeypatch):
    monkeypatch.setattr(safety, "EngineOptions", lambda **_: limit_shortening(1).choice)
    (violation,) = safety.add_safety((), COUNTER.protocol, Row(((1,),), (), None), (1,), Options(), SafetyScope())
    assert violation.reason == explore(COUNTER, limit_shortening(0)).reason
