"""A report states the figures of `compare` for the author's deployment, and a reader recomputes them."""

import json
from dataclasses import fields
from functools import partial
from pathlib import Path

import pytest
from msgspec.structs import replace

from oneleader.api import comparing
from oneleader.cli.options.reporting import ReportOptions
from oneleader.cli.options.sizing import EnvironmentOptions
from oneleader.cli.reporting import inputs
from oneleader.report.environment import derive_pace
from oneleader.report.html import render_page
from oneleader.report.markdown import render_markdown
from oneleader.report.model import Environment
from oneleader.report.subject import Subject
from oneleader.report.verify import parse_report
from oneleader.sizing.compare.number_format import format_rough_time
from tests.compiler import needs_compiler
from tests.modelcheck.fault_tolerance.test_excuses import LED, SPEC
from tests.modelcheck.liveness.timely.test_pace import HANDSHAKE
from tests.released.proofs_support import check_report
from tests.report.made import configure, load_built_in
from tests.report.page_support import read_fixture
from tests.support.commands import run_cli

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

QUICK = ("--search-time", "1e-9", "--jobs", "1", "--no-progress")
PING = "".join(f"64 bytes from secret.example: icmp_seq={n} ttl=64 time={10 + n % 5} ms\n" for n in range(1, 21))


@pytest.fixture(autouse=True)
def _enter_directory(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)


def write_report(spec, *options):
    result = run_cli("report", spec, "--out", "out.html", *QUICK, *options)
    assert result.returncode != 2, result.stderr
    return result, parse_report(Path("out.html").read_text(encoding="utf-8"))


def test_stored_environment_has_the_options_and_their_defaults():
    assert {field.name for field in fields(EnvironmentOptions)} < set(Environment.__struct_fields__)
    assert inputs._read_environment(ReportOptions()) == Environment()


@pytest.fixture
def few_trials(monkeypatch):
    monkeypatch.setattr(comparing, "Question", partial(comparing.Question, trials=50))


@pytest.mark.usefixtures("few_trials")
def test_report_has_the_figures_of_compare_and_a_reader_recomputes_them(tmp_path):
    Path("ping.txt").write_text(PING)
    options = ("--zones", "1,1,1", "--round-trips", "ping.txt", "--timer", "election=500 ms .. 900 ms")
    _, received = write_report("raft", "--nodes", "3", *options)
    (placement,) = json.loads(run_cli("compare", "raft", *options, "--trials", "50", "--json").stdout)["placements"]
    median, report = format_rough_time(placement["election"]["median"]["value"]), received.report
    cells = {row.title: row.cells for row in report.environment.rows}
    assert (cells["failover time, p50"], cells["failures tolerated"]) == ((median,), ("1",))
    assert median in render_markdown(report, ())
    assert "secret" not in received.text
    assert check_report(received.text, tmp_path)[0] == 0
    slower = replace(report.environment, stated=replace(report.environment.stated, measured_ms=(40.0,)))
    forged = render_page(replace(report, environment=slower), received.certificate, received.measured)
    status, output = check_report(forged, tmp_path)
    assert (status, "environment.rows" in output) == (1, True)


@pytest.mark.parametrize(
    ("options", "status"),
    [((), 0), (("--round-trips", "120ms"), 1), (("--timer", "silence=600 ms"), 1)],
    ids=["default", "round trips", "timers"],
)
def test_deadline_is_tested_in_the_deployment(options, status, tmp_path):
    Path("spec.elect").write_text(HANDSHAKE)
    result, received = write_report("spec.elect", *options)
    assert result.returncode == status
    assert not status or check_report(received.text, tmp_path)[0] == 0


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_report_expects_no_failover_if_the_lease_always_lapses():
    report = write_report("production", "--nodes", "3", "--round-trips", "320ms")[1].report
    assert report.lease_terms[-1].text.kind == "lease.lapses"


def test_runs_have_the_timers_and_the_lease_of_the_configuration():
    protocol = load_built_in("production")
    deployment = configure(protocol, timers={"election": "1 s .. 2 s", "heartbeat": "60 ms"}, exclusive=False)
    pace = derive_pace(Subject(protocol, deployment, None, Environment(zones=((1, 1, 1),), round_trips="12ms")))
    assert (pace.timers, pace.round_trip) == ((("election", 1000, 2000),), 14)


@pytest.mark.parametrize(
    "options",
    [
        ("--zones", "3"),
        ("--pauses", "soon"),
        ("--availability", "99"),
        ("--timer", "nap=1s"),
        ("--round-trips", "missing.txt"),
        ("--check", "out.html", "--pauses", "1s"),
    ],
)
def test_bad_environment_is_refused_before_any_check(options, monkeypatch):
    monkeypatch.delattr("oneleader.cli.reporting.build.collect_inputs")
    result = run_cli("report", "ring", *(() if "--check" in options else QUICK), *options)
    assert (result.returncode, options[-2] in result.stderr) == (2, True), result.stderr


def test_report_leaves_out_the_states_that_compare_does():
    Path("spec.elect").write_text(SPEC.format(goal=f"(exists n in node: n.drained) or {LED}", more="", nodes=2))
    tolerance = write_report("spec.elect")[1].report.tolerance
    crashes = next(row for row in tolerance.rows if row.title.kind == "tolerance.crashes")
    assert crashes.cells[0] == "0"
    assert "tolerance.excused" in [remark.kind for remark in tolerance.remarks]


@pytest.mark.exhaustive_cases("first-leader-from the start")
@pytest.mark.parametrize(("name", "words"), [("full-link", "`channel <= 15`"), ("first-leader", "from the start")])
def test_report_of_an_earlier_release_holds_and_names_the_corrected_result(name, words, tmp_path):
    status, output = check_report(read_fixture(f"report-v7-{name}"), tmp_path)
    assert status == 0, output
    assert words in " ".join(output.split()).partition("Corrected since")[2]
