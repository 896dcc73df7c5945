"""`report` says what is established when a limit or Ctrl-C ends its proof."""

from dataclasses import replace
from pathlib import Path
from unittest.mock import Mock

import pytest

from oneleader import api
from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.search.options import CHECK_ENGINE
from oneleader.modelcheck.search.safety import exploration
from oneleader.modelcheck.search.schedule.stages import liveness
from oneleader.report import certificates, checker
from oneleader.report.model import ClaimStatus
from oneleader.report.verify import parse_report
from tests.compiler import needs_compiler
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

SPEC = """protocol counters
process node:
    count: nat = 0
    spare: nat = 0
    copy: nat = 0
network: reliable
action add: count := count + 1
action save: spare := count
action move: copy := spare
safety behind: copy <= count
check quick: 3 nodes, count <= 1
"""


@pytest.fixture(autouse=True)
def _enter_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_report(*options, text=SPEC):
    Path("spec.elect").write_text(text)
    return run_cli("report", "spec.elect", "--out", "out.html", "--jobs", "1", "--no-progress", *options)


@pytest.mark.parametrize(
    ("options", "standing", "gap"),
    [
        (("--nodes", "3"), ClaimStatus.PROVED, "not_claimed.property_sizes"),
        (("--search-time", "1e-9"), ClaimStatus.CHECKED, "not_claimed.beyond_bounds"),
    ],
    ids=["nodes", "search time"],
)
def test_limited_report_names_its_gap_and_verifies(options, standing, gap):
    result = write_report(*options)
    assert (result.returncode, "oneleader prove spec.elect" in result.stdout) == (0, standing is ClaimStatus.CHECKED)
    report = parse_report(Path("out.html").read_text()).report
    assert report.standing is standing and gap in [statement.kind for statement in report.not_claimed]
    assert run_cli("report", "--check", "out.html").returncode == 0
    assert run_cli("report", "--check", "out.html", *options).returncode == 2


@pytest.mark.parametrize(("options", "checks"), [((), ["quick"]), (("--with", "checks"), ["quick", "full"])])
def test_time_limit_leaves_out_the_later_checks(options, checks):
    text = SPEC + "check full: 4 nodes, count <= 1\n"
    assert write_report("--search-time", "1e-9", *options, text=text).returncode == 0
    report = parse_report(Path("out.html").read_text()).report
    assert [check.name for check in report.checks] == checks
    assert ("checks" in [section.part for section in report.left_out]) == (not options)
    assert run_cli("report", "--check", "out.html").returncode == 0


@pytest.mark.parametrize("options", [("--nodes", "0"), ("--search-time", "0")], ids=" ".join)
def test_invalid_limit_is_named(options):
    result = write_report(*options)
    assert (result.returncode, options[0] in result.stderr, Path("out.html").exists()) == (2, True, False)


def test_ctrl_c_prints_the_results_and_keeps_the_old_report(monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    assert write_report("--search-time", "1e-9").returncode == 0
    earlier = Path("out.html").read_text()
    monkeypatch.setattr(prove, "prove", interrupt)
    result = write_report()
    assert (result.returncode, Path("out.html").read_text()) == (130, earlier)
    assert_golden(ROOT / "tests/cli/golden/report_interrupted.txt", result.stderr)


@pytest.mark.usefixtures("reused_results", "default_walks")
def test_report_takes_the_liveness_of_a_proved_size_from_check_and_a_reader_searches_it(monkeypatch):
    for module in ("api.checking", "modelcheck.search.options"):
        monkeypatch.setattr(f"oneleader.{module}.CHECK_ENGINE", replace(CHECK_ENGINE, reduced_after=5))
    monkeypatch.setattr(exploration, "WITNESS_SEARCH_STATES", 5)
    set_budgets(monkeypatch, walk_steps=1_000, timely_steps=500)
    text = SPEC + "leads_to follows: (exists n in node: n.copy > 0) ~> (exists n in node: n.count > 0)\n"
    protocol = api.parse(text, "spec.elect")
    assert api.prove(protocol, jobs=1) and api.check(protocol, jobs=1).table.proved_sizes
    monkeypatch.setattr(liveness, "check_liveness", searched := Mock(wraps=liveness.check_liveness))
    assert (write_report(text=text).returncode, searched.call_count) == (0, 0)
    assert (run_cli("report", "--check", "out.html", "--jobs", "1").returncode, searched.called) == (0, True)


def test_checks_of_a_timed_spec_do_not_wait_for_its_proof(monkeypatch):
    checked = Mock(wraps=checker.plan_repeatable_check)
    finished = []
    monkeypatch.setattr(checker, "plan_repeatable_check", checked)
    monkeypatch.setattr(certificates, "build_certificate", lambda *_: finished.append(checked.call_count))
    text = SPEC.replace("network: reliable\n", "    timer idle: 1 s\ntimed: tick 1 s\non start: reset idle\n")
    text += "on timeout idle: reset idle\ncheck pair: 2 nodes, count <= 1\n"
    assert (write_report(text=text).returncode, finished) == (0, [2])
    assert run_cli("report", "--check", "out.html").returncode == 0


def test_report_with_a_sampled_dead_end_verifies(monkeypatch, default_walks):
    monkeypatch.setattr(checker, "CHECK_ENGINE", replace(CHECK_ENGINE, reduced_after=1, over_approximates=False))
    text = SPEC.replace("network: reliable\n", "").replace("add:", "add if count < 1:") + "recovers unused: copy == 0\n"
    assert write_report("--search-time", "1e-9", text=text).returncode == 1
    answers = {row.name: row.answer for row in parse_report(Path("out.html").read_text()).report.properties}
    assert (answers["unused"], answers["behind"]) == ("violated", "not decided")
    assert run_cli("report", "--check", "out.html").returncode == 0
