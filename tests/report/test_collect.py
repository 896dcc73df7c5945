"""What is found out about a spec before anything is claimed of it."""

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.report import checker
from oneleader.report.build import report_of
from oneleader.report.collect import collect_inputs
from oneleader.report.model import ClaimStatus, Report
from oneleader.report.optional_sections import Extras
from oneleader.report.wording import load_wording
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.liveness.searches.test_bounded_response import PINGS

NOBODY = """protocol idle
process node:
    ticks: int 0..2 = 0

action tick if ticks < 2:
    ticks := ticks + 1

leader if ticks > 1 and ticks < 2 with token 1
check small: 1, 2 nodes
check large: 3 nodes
"""


def build_worded_report(text: str) -> Report:
    protocol = check(Source("idle.elect", text))[0]
    inputs = collect_inputs(protocol, lambda *_: None, lambda _: Extras(), DEFAULT_RUN)
    return load_wording().apply(report_of(inputs, frozenset(), {}, "1")[0])


@pytest.mark.parametrize(
    ("size", "crashes", "is_proved"),
    [(3, 1, True), (None, 2, True), (4, 1, False), (3, 3, False)],
)
def test_certified_recovery_covers_only_its_sizes_and_faults(size, crashes, is_proved, monkeypatch) -> None:
    def parse(limit: int):
        text = f"{NOBODY}faults: crash up to {limit}\nrecovers ticked with a quorum: exists n in node: n.ticks > 0\n"
        return check(Source("idle.elect", text))[0]

    monkeypatch.setattr(checker, "ScheduleProver", lambda: lambda *_: False)
    asked = parse(crashes)
    (model,) = plan_models(asked, asked.checks[1], Options())
    claim = next(claim for claim in asked.properties if claim.name == "ticked")
    assert checker._CertifiedProver(parse(2), (RecoveryProof("ticked", size, ()),))(model, claim) is is_proved


@pytest.mark.usefixtures("quickly_compiled")
def test_spec_that_never_elects_is_refuted() -> None:
    found = build_worded_report(NOBODY)
    assert found.standing is ClaimStatus.REFUTED
    assert "no leader is ever elected" in found.claims[0].text


@pytest.mark.usefixtures("quickly_compiled")
def test_violation_in_a_later_check_refutes_the_report() -> None:
    found = build_worded_report(NOBODY.replace("ticks > 1 and ticks < 2", "ticks > 1").replace("1, 2 nodes", "1 node"))
    assert found.standing is ClaimStatus.REFUTED
    assert "with 3 nodes" in found.claims[0].text


@pytest.mark.usefixtures("quickly_compiled")
def test_displayed_runs_omit_internal_election_property() -> None:
    (run,) = build_worded_report(NOBODY.replace("ticks > 1 and ticks < 2", "ticks > 1")).runs
    assert run.played.ending is not None
    assert {claim.name for claim in run.played.frames[0].claims} == {
        "one_leader_per_token",
        "token_never_goes_backwards",
    }


@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize(
    ("action", "expected"), [("action rush at source: broadcast ping()\n", [("`channel <= 16`",)]), ("", [])]
)
def test_deadline_that_was_checked_with_a_full_link_is_disclaimed(action: str, expected: list[tuple[str]]) -> None:
    text = PINGS.replace("delay 5 s", "delay 1 s") + action
    protocol = check(Source("pings.elect", text))[0]
    report, _ = report_of(
        collect_inputs(protocol, lambda *_: None, lambda _: Extras(), DEFAULT_RUN), frozenset(), {}, "1"
    )
    assert [gap.values["bounds"] for gap in report.not_claimed if gap.kind == "not_claimed.full_link"] == expected
