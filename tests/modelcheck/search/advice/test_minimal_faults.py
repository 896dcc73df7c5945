from itertools import combinations

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.advice.minimal_faults import find_minimal_faults, summarize_causes
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_network
from oneleader.spec.typechecking.typecheck import check

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

SPEC = """
protocol beacon

process node:
    lit: bool = false
    seen: int 0..2 = 0
    timer tick: 1 s

message on_now()

network: loss, duplication
faults: restart, crash up to 1

on start:
    reset tick

on timeout tick if not lit:
    lit := true
    broadcast on_now()

on on_now() from other if seen < 2:
    seen := seen + 1

safety TRUTH

check quick: 2 nodes, channel <= 2
"""


def protocol(claim: str) -> Protocol:
    return check(Source("beacon.elect", SPEC.replace("safety TRUTH", f"safety claim: {claim}")))[0]


@pytest.mark.exhaustive_cases(
    "forall n in node: n.seen < 2-smallest0",
    "forall n in node: n.seen <= 2-smallest3",
    "forall n in node: up(n)-smallest1",
)
@pytest.mark.parametrize(
    ("claim", "smallest"),
    [
        ("forall n in node: n.seen < 2", {("duplication",), ("restart",), ("crash up to 1",)}),
        ("forall n in node: up(n)", {("crash up to 1",)}),
        ("forall n in node: not n.lit", {()}),
        ("forall n in node: n.seen <= 2", set()),
    ],
)
def test_minimal_fault_sets_are_found(claim: str, smallest: set[tuple[str, ...]]) -> None:
    one = protocol(claim)
    found = find_minimal_faults(one, one.checks[0], Options(), "claim")
    assert set(found.smallest) == smallest
    assert found.undecided == ()


def test_minimal_fault_sets_match_brute_force() -> None:
    one = protocol("forall n in node: n.seen < 2")
    found = {frozenset(cause) for cause in find_minimal_faults(one, one.checks[0], Options(), "claim").smallest}
    possible = ("loss", "duplication", "restart", "crash up to 1")
    for size in range(len(possible) + 1):
        for some in map(frozenset, combinations(possible, size)):
            network = ", ".join(sorted(some & {"loss", "duplication"})) or "reliable"
            faults = ", ".join(sorted(some - {"loss", "duplication"})) or "none"
            options = Options(
                network=parse_network(network, one, "n"),
                faults=parse_faults(faults, one, "f"),
                only=frozenset({"claim"}),
            )
            violated = run_check(one, check_from("2 nodes, channel <= 2", one, "c"), options).answer is Answer.VIOLATED
            assert violated == any(cause <= some for cause in found), some


def test_summarize_causes_lists_fault_sets() -> None:
    one = protocol("forall n in node: n.seen < 2")
    said = summarize_causes(find_minimal_faults(one, one.checks[0], Options(), "claim"), "claim")
    assert said == "within the bounds, violating claim requires duplication, or restart, or crash up to 1"


def test_reached_channel_bound_is_reported() -> None:
    more = "    broadcast on_now()\n"
    one, _ = check(Source("beacon.elect", SPEC.replace("safety TRUTH", "safety claim: true").replace(more, 3 * more)))
    assert find_minimal_faults(one, one.checks[0], Options(), "claim").channel == 2


def test_unrelated_runtime_error_is_not_a_cause() -> None:
    text = SPEC.replace("safety TRUTH", "safety claim: forall n in node: up(n)").replace(
        "    lit := true\n", "    assert size(node) > 2\n    lit := true\n"
    )
    one, _ = check(Source("beacon.elect", text))
    found = find_minimal_faults(one, one.checks[0], Options(), "claim")
    assert set(found.smallest) == {("crash up to 1",)}


def test_excluded_faults_are_not_candidates() -> None:
    text = SPEC.replace("safety TRUTH", "safety claim: forall n in node: up(n)").replace(
        "<= 2\n", "<= 2, without crash\n"
    )
    one, _ = check(Source("beacon.elect", text))
    found = find_minimal_faults(one, one.checks[0], Options(), "claim")
    assert found.possible == ("loss", "duplication", "restart") and not found.smallest


def test_find_minimal_faults_rejects_liveness_property() -> None:
    one, _ = check(Source("beacon.elect", SPEC.replace("safety TRUTH", "recovers claim: exists n in node: n.lit")))
    with pytest.raises(ValueError, match="is a liveness property"):
        find_minimal_faults(one, one.checks[0], Options(), "claim")
