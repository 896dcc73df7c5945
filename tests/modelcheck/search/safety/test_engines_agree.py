"""Small specs on which an engine, or a reduction, once said something else than the reference semantics."""

import pytest

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

CheckSummary = tuple[str, str, dict[str, tuple[str, int | None]], frozenset[str]]


def summarize_check(text: str, choice: EngineOptions) -> CheckSummary:
    """The answer and its reason, the properties' results with the lengths of their runs, and the bounds reached."""
    protocol, _ = check(Source("small.elect", text))
    verdict = run_check(protocol, protocol.checks[0], Options(Limits(threads=1), choice))
    (one,) = verdict.explorations
    assert one.outcome is not None
    results = {of.name: (of.result.value, of.length) for of in one.properties}
    return verdict.answer.value, verdict.reason, results, one.outcome.reached


def agreed(text: str) -> CheckSummary:
    """What all engines find, which has to be the same, with all reductions and with each alone."""
    expected = summarize_check(text, EngineOptions(EngineKind.PYTHON))
    for reductions in (frozenset[str](), ALL, *(frozenset((one,)) for one in ALL)):
        assert summarize_check(text, EngineOptions(EngineKind.NATIVE, reductions)) == expected
    return expected


@pytest.mark.parametrize(
    "action",
    ["action store: term := level", "action ask: broadcast ask(level)", "action call if level < 0: forget(level)"],
)
def test_negative_value_for_nat_is_a_runtime_error(action: str) -> None:
    answer, reason, _, _ = agreed(f"""protocol below
process node:
    level: int -1..0 = 0
    term: nat = 0
message ask(term: nat)
action sink if level == 0: level := level - 1
{action}
on ask(t) from asker: term := t
procedure forget(t: nat):
    if t == 0: term := 0
check small: 2 nodes, term <= 1
""")
    assert (answer, reason) == ("violated", "2 nodes: failure: violated after 2 steps")


@pytest.mark.parametrize("engine", [EngineKind.PYTHON, EngineKind.NATIVE])
def test_search_starts_no_level_above_its_limit_on_states(engine: EngineKind) -> None:
    text = """protocol counting
process node:
    count: int 0..20 = 0
action rise if count < 20: count := count + 1
safety is_small: count <= 20
check small: 1 nodes
"""
    protocol, _ = check(Source("small.elect", text))
    options = Options(Limits(max_states=5), EngineOptions(engine, reduced_after=None))
    (one,) = run_check(protocol, protocol.checks[0], options).explorations
    assert (one.outcome.status, one.outcome.states) == (Status.DEPTH, 6)


def test_a_bound_below_the_initial_value_is_refused() -> None:
    """It would be taken for that value, and the verdict would be of another bound than the one asked for."""
    protocol, _ = check(
        Source(
            "small.elect",
            """protocol late
process node:
    term: nat = 2
action count: term := term + 1
check small: 1 node, term <= 1
""",
        )
    )
    with pytest.raises(SpecError, match="`term` starts at 2, but this check bounds it by 1"):
        compute_caps(protocol, (1,), protocol.checks[0].rows[0].bounds)


def test_value_over_64_bits_is_not_truncated() -> None:
    text = """protocol growth
process node:
    x: int 0..2 = 2
define squared(n: nat): n * n
action grow: x := squared(squared(squared(squared(squared(squared(x))))))
safety small: x <= 2
check small: 1 node
"""
    assert summarize_check(text, EngineOptions(EngineKind.PYTHON))[1] == "1 node: failure: violated after 1 step"
    with pytest.raises(EngineUnavailableError, match="overflows 64 bits"):
        summarize_check(text, EngineOptions(EngineKind.NATIVE))


@pytest.mark.parametrize(
    "statements",
    [
        [f"assert {' + '.join(['999999999 * 999999999'] * 10)} < 0"],
        ["let n0 = x", *(f"let n{index + 1} = n{index} + n{index}" for index in range(64)), "assert n64 == 0"],
    ],
    ids=["literals", "doubling"],
)
def test_sum_over_64_bits_is_not_truncated(statements: list[str]) -> None:
    body = "".join(f"    {statement}\n" for statement in statements)
    text = f"protocol sums\nprocess node:\n    x: int 0..2 = 2\naction add:\n{body}check small: 1 node\n"
    assert summarize_check(text, EngineOptions(EngineKind.PYTHON))[1] == "1 node: failure: violated after 1 step"
    with pytest.raises(EngineUnavailableError, match="overflows 64 bits"):
        summarize_check(text, EngineOptions(EngineKind.NATIVE))


def test_map_is_one_of_the_maps_with_the_same_entries() -> None:
    answer, reason, _, _ = agreed("""protocol maps
process node:
    seen: map from node to bool = false
    acked: map from node to bool = true
    is_settled: bool = false
action see: seen[self] := true
action settle if seen in {acked}: is_settled := true
safety never: not is_settled
check small: 1 node
""")
    assert (answer, reason) == ("violated", "1 node: never: violated after 2 steps")


def test_change_in_upper_32_bits_triggers_property_check() -> None:
    """Whether a property may tell two states apart was once cut off to 32 bits, and what it was false in passed by."""
    answer, reason, _, _ = agreed("""protocol wide
process node:
    one: int 0..1000000 = 0
    other: int 0..1000000 = 0
    flag: bool = false
action raise_it if one == other: flag := true
safety never: not flag
check small: 1 node
""")
    assert (answer, reason) == ("violated", "1 node: never: violated after 1 step")
