"""A check is vacuous if no check of the spec reaches some code, and its verdict names the bound that blocks it."""

import pytest

from oneleader import api
from oneleader.modelcheck.search.advice import coverage_gaps
from oneleader.modelcheck.search.advice.coverage_gaps import judge_coverage
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

TEXT = """protocol p
process node:
    n: nat = 0
    got: int 0..2 = 0
    both: bool = false
message one()
message two()
network: reliable
action begin if n == 0:
    n := 1
    broadcast one()
    broadcast two()
action rise if n > 0: n := n + 1
on one() from other: got := 1
on two() from other if got == 1: both := true
action late if n == 3: got := 2
action never if n > 3 and n < 3: got := 0
reachable done: exists m in node: m.both
check small: 2 nodes, n <= 2, channel <= 1
"""


def test_coverage_names_bounds_that_block_handlers(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(coverage_gaps, "BLOCKING_BOUNDS_SECONDS", 10_000)  # however slow the machine is
    protocol = check(Source("p", TEXT))[0]
    options = Options()
    verdict = judge_coverage(protocol, protocol.checks[0], run_check(protocol, protocol.checks[0], options), options)
    assert dict(verdict.coverage.stopped_by) == {
        ("action begin if n == 0", 9): "channel <= 2",
        ("action rise if n > 0", 13): "channel <= 2",
        ("on one() from other", 14): "channel <= 2",
        ("on two() from other if got == 1", 15): "channel <= 2",
        ("done", 0): "channel <= 2",
        ("action late if n == 3", 16): "channel <= 2, n <= 3",
    }


def test_bound_that_cannot_be_raised_is_not_blamed() -> None:
    """There is no third name, and so no third node."""
    text = "protocol p\nprocess node:\n    given id: distinct int 1..2\n    n: int 0..1 = 0\n"
    protocol = check(Source("p", text + "action never if id > 2: n := 1\ncheck small: 2 nodes\n"))[0]
    options = Options(choice=EngineOptions(engine=EngineKind.PYTHON))
    verdict = run_check(protocol, protocol.checks[0], options)
    assert judge_coverage(protocol, protocol.checks[0], verdict, options).coverage.stopped_by == ()


CROWD = """protocol crowd
process node:
    n: nat = 0
action rise: n := n + 1
action gather if size(node) > 2 and n == 1: n := 0
action wrap if n == 2: n := 0
check pair: 2 nodes, n <= 2
"""
TRIO = "check trio: 3 nodes, n <= 1\n"


@pytest.mark.parametrize(
    ("text", "selection", "status"),
    [
        (CROWD + TRIO, {}, 0),
        (CROWD + TRIO, {"checks": ["trio"]}, 0),
        (CROWD + TRIO, {"within": "1 node, n <= 1"}, 0),
        (CROWD, {}, 1),
        (CROWD, {"within": "3 nodes, n <= 2"}, 0),
        (CROWD.replace("n == 1", "n < 0") + TRIO, {"within": "3 nodes, n <= 2"}, 1),
    ],
    ids=["whole", "one-check", "narrowed", "no-check-reaches", "widened", "dead"],
)
def test_only_code_that_no_check_reaches_is_vacuous(text, selection, status):
    assert api.check(api.parse(text), **selection).exit_status == status


def test_higher_bound_excuses_only_a_narrowed_check(monkeypatch):
    monkeypatch.setattr(coverage_gaps, "BLOCKING_BOUNDS_SECONDS", 10_000)
    protocol = api.parse(CROWD.replace("pair: 2 nodes, n <= 2", "trio: 3 nodes, n <= 1"))
    narrowed = api.check(protocol, within="3 nodes, n <= 1")
    assert (api.check(protocol).exit_status, narrowed.exit_status) == (1, 0)
    assert narrowed.to_json()["coverage"]["reached_elsewhere"] == [
        {"what": "action wrap if n == 2", "where": "with n <= 2"}
    ]


@pytest.mark.parametrize(("text", "answer"), [(CROWD, "violated"), (CROWD + TRIO, "proved")])
def test_proof_has_the_same_rule(text, answer):
    assert api.prove(api.parse(text), sizes=[2]).answer == answer


SERVERS = """protocol servers
process node:
    given eager: bool
    busy: bool = false
    done: bool = false
action begin if not done and not busy: busy := true
action finish if busy:
    busy := false
    done := true
fairness: weak action
leads_to finishes: PREMISE and busy ~> done
check one: 1 node
"""


@pytest.mark.parametrize(
    ("premise", "more", "status"),
    [("eager", "", 0), ("size(node) > 1", "check two: 2 nodes\n", 0), ("size(node) > 1", "", 1)],
    ids=["one-value", "other-check", "never"],
)
def test_left_side_of_leads_to_is_judged_across_the_checks(premise, more, status):
    result = api.check(api.parse(SERVERS.replace("PREMISE", premise) + more))
    assert (result.exit_status, {cell.name for cell in result.table.violations}) == (
        status,
        {"finishes"} if status else set(),
    )
