"""When a search switches to partial-order reduction, and how it reports a violation."""

from dataclasses import replace

import pytest

from oneleader.modelcheck.analysis.reductions import ALL, PARTIAL_ORDER, SYMMETRY
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits, Progress, Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.bindings.engine import NativeSearch
from oneleader.modelcheck.search.options import EngineOptions
from oneleader.modelcheck.search.safety.adaptive_por import ABANDONED_REMARK
from oneleader.modelcheck.search.safety.searcher import Searcher
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.search.verdict import Result
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.compiler import needs_compiler
from tests.modelcheck.native import models
from tests.modelcheck.native.partial_order_support import COUNTING

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

WRONG = replace(models.model(COUNTING, (3,)), only=frozenset({"of_both"}))
RIGHT = replace(
    models.model(COUNTING.replace("assert false", "pass") + "reachable soon: count == 1\n", (3,)),
    only=frozenset({"never", "soon", "all_differ"}),
)
EARLY = Options(choice=EngineOptions(reduced_after=10))


def test_large_search_switches_to_por_and_keeps_known_lengths() -> None:
    plain, reduced = explore(RIGHT, Options()), explore(RIGHT, EARLY)
    assert PARTIAL_ORDER in reduced.reductions and PARTIAL_ORDER not in plain.reductions
    assert reduced.answer is plain.answer is Answer.HOLDS
    assert reduced.outcome.states < plain.outcome.states / 10
    witnessed = {one.name: one.length for one in reduced.properties if one.result is Result.WITNESSED}
    assert witnessed == {"soon": 1, "all_differ": None}


@pytest.mark.parametrize(
    "options",
    [
        replace(EARLY, limits=Limits(max_depth=100)),
        Options(choice=EngineOptions(reductions=ALL - {SYMMETRY}, reduced_after=10)),
    ],
    ids=["depth", "without"],
)
def test_por_stays_off_with_depth_limit_or_without_symmetry(options: Options) -> None:
    assert explore(RIGHT, options).outcome.reduced_after is None


def test_counterexample_matches_unreduced_search() -> None:
    plain, reduced = explore(WRONG, Options()), explore(WRONG, EARLY)
    assert (reduced.reason, reduced.trace, reduced.properties) == (plain.reason, plain.trace, plain.properties)
    assert reduced.outcome.levels == plain.outcome.levels


@pytest.mark.parametrize("status", [Status.MEMORY, Status.CANCELLED])
def test_por_trace_is_shown_if_shortest_search_is_cut_short(status: Status, monkeypatch: pytest.MonkeyPatch) -> None:
    searched, outcomes = Searcher.run, []

    def the_third_is_cut_short(*arguments):
        outcomes.append(searched(*arguments))
        return outcomes[-1] if len(outcomes) < 3 else outcomes[0].with_status(status)

    monkeypatch.setattr(Searcher, "run", the_third_is_cut_short)
    found = explore(WRONG, EARLY)
    assert found.answer is Answer.VIOLATED and is_behaviour(found.trace)
    assert found.reason.endswith(f"violated after {len(found.trace)} steps; a shorter counterexample may exist")
    assert [one.length for one in found.properties if one.result is Result.VIOLATED] == [None]
    assert found.outcome.status is status and not found.has_shortest_run


def test_progress_names_a_known_violation_during_the_search_for_a_shorter_run(monkeypatch) -> None:
    run_search, subjects = NativeSearch.run, []

    def report_once(self, watch):
        watch(Progress(1, 1, 1, 0))
        return run_search(self, None)

    monkeypatch.setattr(NativeSearch, "run", report_once)
    explore(WRONG, EARLY.with_run(RunContext(report=subjects.append)))
    assert ["violated" in subject for subject in subjects if "states" in subject] == [False, False, True]


def test_interrupted_trace_reconstruction_starts_no_new_search(monkeypatch: pytest.MonkeyPatch) -> None:
    asked = []
    monkeypatch.setattr(NativeSearch, "trace", lambda _, hit: asked.append(hit))
    found = explore(WRONG, EARLY)
    assert found.reason == "failure: violated; the counterexample could not be reconstructed within the limits"
    assert len(asked) == 1 and found.outcome.reduced_after is not None


COUNTERS = """
protocol counters

process node ordered:
    count: int 0..45 = 0

action tick if count < 45:
    count := count + 1

safety near: forall a, b in node: a.count - b.count <= 45
safety low: forall a, b, c in node: a.count + b.count + c.count <= 135
reachable apart: exists a, b, c in node: a.count + b.count + c.count == 100
"""


@pytest.mark.parametrize(("name", "states", "remarks"), [("near", 1, ()), ("low", 46**3, (ABANDONED_REMARK,))])
def test_por_is_abandoned_if_a_state_expands_too_far(name: str, states: int, remarks: tuple[str, ...]) -> None:
    found = explore(replace(models.model(COUNTERS, (3,)), only=frozenset({name})), EARLY)
    assert (found.answer, found.outcome.states, found.remarks) == (Answer.HOLDS, states, remarks)


def test_witnessed_property_is_not_rechecked() -> None:
    model = replace(models.model(COUNTERS.replace("== 100", "== 1"), (3,)), only=frozenset({"apart"}))
    found = explore(model, EARLY)
    assert (found.outcome.states, [hit.length for hit in found.outcome.witnesses]) == (1, [1])


def test_por_is_retried_without_properties_it_witnessed() -> None:
    """Two who count are not too much for the property; three are."""
    text = COUNTERS.replace("= 0\n", "= 0\n    counts: bool = false\n").replace(
        "if count < 45", "if counts and count < 45"
    )
    text += "action begin if not counts: counts := true\nleader if counts with token 0\n"
    model = replace(models.model(text.replace("== 100", "== 80"), (3,)), only=frozenset({"apart"}))
    found = explore(model, Options(choice=EngineOptions(reduced_after=1)))
    assert (found.outcome.states, len(found.outcome.witnesses), found.remarks) == (2**3, 1, ())


def test_no_resume_remark_for_checkpoint_of_same_run(tmp_path) -> None:
    assert explore(WRONG, replace(EARLY, checkpoint_directory=tmp_path)).remarks == ()
