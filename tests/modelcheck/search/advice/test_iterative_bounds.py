import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.advice.iterative_bounds import DeepeningResult, format_raised_bounds, raise_bounds
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

SPEC = """
protocol counter

process node:
    count: nat = 0

network: loss
faults: crash up to 1

action grow if size(node) < 5:
    count := count + 1

safety claim: CLAIM

check quick: 2 nodes, count <= 1
"""


def run_deepening(claim: str, seconds: float = 600.0, text: str = SPEC) -> DeepeningResult:
    protocol, _ = check(Source("counter.elect", text.replace("CLAIM", claim)))
    one, options = protocol.checks[0], Options(choice=EngineOptions(engine=EngineKind.PYTHON))
    verdict = run_check(protocol, one, options)
    assert verdict.answer is Answer.HOLDS
    return raise_bounds(protocol, verdict, one, options, seconds)


@pytest.mark.parametrize(
    ("claim", "at"),
    [
        ("forall n in node: n.count < 3", "count <= 3"),
        ("exists n in node: up(n)", "crash up to 2"),
        ("size(node) < 3", "3 nodes"),
    ],
)
def test_violation_beyond_bound_is_found_by_raising_it(claim: str, at: str) -> None:
    beyond = run_deepening(claim)
    assert beyond.at == at and beyond.violated is not None and beyond.violated.answer is Answer.VIOLATED
    assert list(format_raised_bounds(beyond)) == [f"  violated at {at}, beyond the bounds of check quick"]


def test_bounds_of_given_constants_are_raised() -> None:
    text = SPEC.replace("count: nat = 0", "given id: nat\n    count: int 0..1 = 0").replace(
        "count := count + 1", "count := 1"
    )
    beyond = run_deepening("forall n in node: n.id < 4", text=text.replace("count <= 1\n", "id <= 1\n"))
    assert beyond.at == "id <= 4"


def test_no_bound_is_raised_without_time_budget() -> None:
    beyond = run_deepening("true", seconds=0.0)
    assert beyond.violated is None
    assert all(one.reached == one.name for one in beyond.dimensions)
    lines = list(format_raised_bounds(beyond))
    assert "    no further than count <= 1, with 2 nodes: the next search would take too long" in lines


def test_excluded_faults_stay_excluded() -> None:
    text = SPEC.replace("CLAIM", "forall n in node: up(n)").replace("count <= 1\n", "count <= 1, without crash\n")
    protocol, _ = check(Source("counter.elect", text))
    options = Options(choice=EngineOptions(engine=EngineKind.PYTHON))
    base = run_check(protocol, protocol.checks[0], options)
    beyond = raise_bounds(protocol, base, protocol.checks[0], options, 1.0)
    assert beyond.violated is None
    assert not any("crash" in one.name for one in beyond.dimensions)


def test_liveness_only_check_raises_bounds_for_runtime_errors() -> None:
    text = SPEC.replace("CLAIM", "true") + "recovers calm: true\n"
    text = text.replace("    count := count + 1", "    count := count + 1\n    assert count < 3")
    protocol, _ = check(Source("counter.elect", text))
    options = Options(choice=EngineOptions(engine=EngineKind.PYTHON), only=frozenset({"calm"}))
    base = run_check(protocol, protocol.checks[0], options)
    assert raise_bounds(protocol, base, protocol.checks[0], options, 600.0).at == "count <= 2"


def test_unreached_bound_is_not_raised_further() -> None:
    beyond = run_deepening("size(node) <= 5 and size(node) > 0")
    assert {one.name: one.ended for one in beyond.dimensions}["channel <= 2"] == "no run exceeds this bound"


def test_reason_is_given_if_node_count_cannot_grow() -> None:
    text = SPEC.replace("    count:", "    given id: distinct int 1..2\n    count:")
    beyond = run_deepening("forall n in node: n.count < 4", text=text)
    assert beyond.at == "count <= 4"
    assert beyond.dimensions[-1].ended.startswith("3 nodes cannot be searched: `int 1..2` has too few values")
