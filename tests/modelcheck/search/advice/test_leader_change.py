"""The searches behind a verdict contain a change of leader, or the verdict says why they do not."""

from dataclasses import replace
from itertools import islice

import pytest

from oneleader import api
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.search.advice import leader_change
from oneleader.modelcheck.search.models import describe_bounds
from oneleader.report.collect import collect_inputs
from oneleader.report.limits import list_exclusions
from oneleader.report.optional_sections import Extras
from oneleader.report.scope import Scope
from oneleader.sizing.compare import leader_change as compared_leader_change
from oneleader.sizing.compare import safety, sizes
from oneleader.sizing.compare.check_results import Figures, state_unknown
from tests.compiler import needs_compiler
from tests.paths import ROOT

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled", "default_walks")]

# Each grant takes four epochs, so the random walks, which add two to a bound, see no second leader either.
SPEC = """protocol grants
process db:
    epoch: nat = 0
process worker:
    active: bool = false
    epoch: nat = 0
    timer poll: 1 s
message claim() from worker to db
message granted(epoch: nat) from db to worker
network: loss
on start at worker: reset poll
on timeout poll: broadcast claim()
on claim() from w:
    epoch := epoch + 4
    send granted(epoch) to w
on granted(e) from d:
    active := true
    epoch := e
leader at worker if active with token epoch
check small: 2 workers, 1 db, db.epoch <= 4, channel <= 1
"""
ALONE = "safety alone: forall a, b in worker: a.active and b.active implies a == b\n"
ONCE = SPEC.replace("from w:", "from w if epoch == 0:") + ALONE
WIDE_LEASE = (ROOT / "bench/specs/liveness_bugs/fixes/lost_renewal_fix.elect").read_text()
LEASE = WIDE_LEASE.replace("epoch <= 2", "epoch <= 1")


def check(text, **options):
    result = api.check(api.parse(text), jobs=1, **options)
    searches = result.findings.explorations
    bounds = [describe_bounds(search.model).partition(",")[0] for search in searches]
    return result, bounds, [remark for search in searches for remark in search.remarks]


def test_split_brain_beyond_the_first_leader_is_a_violation():
    result, bounds, _ = check(SPEC + ALONE)
    assert (result.exit_status, bounds) == (1, ["epoch <= 4", "epoch <= 8"])
    assert result.counterexample.trace.violation.property == "alone"


def test_raised_bounds_are_stated_in_the_same_check():
    result, bounds, remarks = check(SPEC)
    assert (result.exit_status, bounds, len(remarks)) == (0, ["epoch <= 4", "epoch <= 8"], 1)
    assert result.to_json()["answer"] == "holds within bounds"


@pytest.mark.parametrize("python_steps", [0, budgets.LEADER_CHANGE_STEPS])
def test_bounds_with_a_second_leader_stay(monkeypatch, python_steps):
    monkeypatch.setattr(budgets, "LEADER_CHANGE_STEPS", python_steps)
    assert check(SPEC.replace("<= 4", "<= 8"))[1:] == (["epoch <= 8"], [])


def test_unfinished_search_is_unknown_and_names_the_bound(monkeypatch):
    search = leader_change.search_safety

    def search_briefly(protocol, row, options, model_seconds):
        return search(protocol, row, options.with_limits(max_depth=1), model_seconds)

    monkeypatch.setattr(leader_change, "search_safety", search_briefly)
    result, _, _ = check(SPEC)
    assert result.exit_status == 3
    assert "epoch <= 8" in result.reason


@pytest.mark.parametrize(("proved", "status"), [({3}, 1), ({2, 3}, 0)])
def test_proof_excuses_only_the_bounds_of_its_own_size(monkeypatch, proved, status):
    cover = leader_change.cover_leader_change

    def cover_with_proofs(verdicts, *arguments, **options):
        (verdict,) = verdicts
        searches = tuple(replace(item, is_proved=max(item.model.sizes) in proved) for item in verdict.explorations)
        return cover([replace(verdict, explorations=searches)], *arguments, **options)

    monkeypatch.setattr(leader_change, "cover_leader_change", cover_with_proofs)
    text = SPEC.replace("check small:", "check small:\n    3 workers, 1 db, db.epoch <= 4, channel <= 1\n   ") + ALONE
    assert check(text)[0].exit_status == status


def test_row_with_the_most_faults_is_raised():
    text = SPEC.replace("network: loss", "network: loss\nfaults: restart of db")
    text = text.replace("check small: 2", "check calm: 2 workers, 1 db, db.epoch <= 4, without restart\ncheck small: 2")
    result, _, _ = check(text.replace("    epoch: nat = 0\nprocess w", "    durable epoch: nat = 0\nprocess w"))
    assert result.findings.explorations[-1].model.faults
    assert "epoch <= 8" in describe_bounds(result.findings.explorations[-1].model)


def test_bounds_that_the_user_has_chosen_only_get_a_remark():
    result, bounds, (remark,) = check(SPEC + ALONE, within="2 workers, 1 db, db.epoch <= 4, channel <= 1")
    assert (result.exit_status, bounds) == (0, ["epoch <= 4"])
    assert "epoch <= 8" in remark


def test_election_that_happens_once_is_no_violation():
    result, bounds, remarks = check(ONCE)
    assert (result.exit_status, bounds, remarks) == (0, ["epoch <= 4"], [leader_change.NO_SECOND_LEADER])


def compare(text, **options):
    return api.compare(api.parse(text), nodes=[2], prove=False, trials=5, samples=10, jobs=1, **options)


def test_comparison_fails_for_a_split_brain_beyond_the_first_leader(monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "0")  # The run of another test would fail the comparison too.
    comparison = compare(SPEC + ALONE).comparison
    assert [fact.name for fact in comparison.failed_check] == ["alone"]
    assert "--within '1 db, 2 workers, db.epoch <= 8, channel <= 1'" in comparison.check_problem


def test_comparison_states_the_raised_bounds():
    result = compare(LEASE)
    assert result.exit_status == 0
    assert "A second leader needs `epoch <= 2`" in result.to_text()


def test_comparison_is_unknown_if_the_raised_bounds_take_too_long(monkeypatch):
    def search_briefly(protocol, row, options, model_seconds):
        return leader_change.search_safety(protocol, row, options.with_limits(max_depth=1), model_seconds)

    monkeypatch.setattr(compared_leader_change, "search_safety", search_briefly)
    result = compare(LEASE)
    assert result.exit_status == 3
    assert "epoch <= 2" in result.to_text().splitlines()[-1]


def test_comparison_only_names_higher_bounds_than_the_user_has_chosen():
    comparison = compare(LEASE, bounds="db.epoch <= 1, channel <= 1").comparison
    assert comparison.leader_change.endswith("It needs `epoch <= 2`")


def test_comparison_examines_the_bounds_to_which_it_has_retreated(monkeypatch):
    def check_size(protocol, row, sizes, options):
        return (state_unknown(protocol, sizes, Figures(reason="too many states")),)

    rising_rows = safety._list_rising_rows
    monkeypatch.setattr(sizes, "check_size", check_size)
    monkeypatch.setattr(safety, "_list_rising_rows", lambda *arguments: islice(rising_rows(*arguments), 1))
    monkeypatch.setenv("ONELEADER_REUSE", "0")
    comparison = compare(WIDE_LEASE).comparison
    assert comparison.of_sizes[0].safety.lower_bounds == "epoch <= 1, channel <= 1"
    assert comparison.leader_change.startswith("A second leader needs `epoch <= 2`")


def collect(text, scope=Scope()):
    """Return the evidence of a report without a proof."""
    return collect_inputs(api.parse(text), lambda *_: None, lambda _: Extras(), make_plain_run(1), scope=scope).evidence


def test_report_fails_for_a_split_brain_beyond_the_first_leader(monkeypatch):
    monkeypatch.setenv("ONELEADER_REUSE", "0")
    evidence = collect(SPEC + ALONE)
    assert (evidence.table.exit_status, [fact.name for fact in evidence.refuted]) == (1, ["alone"])


def test_report_has_the_raised_bounds_unless_its_author_could_not_raise_them():
    class EarlierScope(Scope):
        def covers_leader_change(self):
            return False

    for scope, bounds in ((Scope(), ["epoch <= 4", "epoch <= 8"]), (EarlierScope(), ["epoch <= 4"])):
        evidence = collect(SPEC, scope)
        assert [describe_bounds(search.model).partition(",")[0] for search in evidence.explorations] == bounds
        assert evidence.table.exit_status == 0


def test_report_does_not_claim_a_change_of_leader_that_no_run_has():
    kinds = [statement.kind for statement in list_exclusions(collect(ONCE))]
    assert "not_claimed.leader_change" in kinds
