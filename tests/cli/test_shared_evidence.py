"""The commands share their evidence, and give the same answers in any order while reuse is on."""

import csv
import json
from pathlib import Path
from unittest.mock import Mock

import msgspec
import pytest
from click.exceptions import Exit

from oneleader import api
from oneleader.api.generating import GeneratedPackage
from oneleader.cli.nodes import run_node
from oneleader.modelcheck.base import jobs
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.decide import refutation
from oneleader.modelcheck.decide.known_runs import find_run, keep_run
from oneleader.modelcheck.decide.run_files import InvalidViolationError, replay_violation, write_violation
from oneleader.modelcheck.evidence.facts import Open
from oneleader.modelcheck.proof import prove
from oneleader.modelcheck.proof.search.guarantees import prove as guarantees
from oneleader.modelcheck.proof.trusted.certificate.manifest import read_manifest
from oneleader.modelcheck.search.schedule.stages import safety
from oneleader.report import certificates
from oneleader.report.certificates import state_sizes
from oneleader.report.html import render_page
from oneleader.report.verify import parse_report
from oneleader.sizing.compare import trial_job
from tests.compiler import needs_compiler
from tests.modelcheck.proof.trusted.runtime_models.guarantees_support import decide_guarantees
from tests.support.budgets import set_budgets
from tests.support.commands import run_cli
from tests.support.known_runs import find_unsafe_run
from tests.support.shipped_plan import enable_shipped_plan

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

CORRECT = """protocol votes
process node:
    durable term: nat = 0
    role: follower | candidate | leader = follower
    votes: set of node = {}
    timer election: 300 ms .. 500 ms
message request(term: nat)
message vote(term: nat)
network: loss, duplication, reordering
on start:
    reset election
on timeout election:
    term := term + 1
    role := candidate
    votes := {self}
    broadcast request(term)
    reset election
on request(t) from sender if t > term:
    term := t
    role := follower
    votes := {}
    send vote(t) to sender
on vote(t) from voter if role == candidate and t == term:
    votes := votes + {voter}
    if quorum(votes):
        role := leader
leader if role == leader with token term
check quick: 3 nodes, term <= 1
"""
LATE_BUG = CORRECT.replace("if t > term:", "if t > term or t == term and t > 1:")
"""Two nodes can lead in the second term, which the check does not reach."""
ONE_ELECTION = CORRECT.replace("on timeout election:", "on timeout election if term == 0:")
"""It is safe, but cannot recover from a split vote."""
STUCK_PAIR = CORRECT.replace("on timeout election:", "on timeout election if term == 0 or size(node) != 2:")
STUCK_PAIR += "recovers elects: exists n in node: n.role == leader\n"
"""Only a cluster of two nodes, which no check has, cannot recover from a split vote."""
ONLY_FIXED_SIZES = CORRECT + "safety counted: size(votes) * size(votes) <= size(node) * size(node)\n"
SMALL_COMPARISON = ("--nodes", "3", "--trials", "5", "--samples", "10")
COMMANDS = {"check": (), "prove": (), "compare": (*SMALL_COMPARISON, "--json"), "report": ("--out", "report.html")}


@pytest.fixture(autouse=True)
def _enable_reuse(reused_results, monkeypatch, tmp_path):
    monkeypatch.setattr("oneleader.sizing.compare.proofs.COMPARISON_PROOF_SECONDS", 3600.0)
    monkeypatch.chdir(tmp_path)


@pytest.fixture
def without_walks(monkeypatch):
    """The walks would find `LATE_BUG` in every command, which would then fail without a stored run or the prover."""
    set_budgets(monkeypatch, tests_randomly=False)


def run_on(text, command, *options):
    Path("my.elect").write_text(text)
    return run_cli(command, "my.elect", *options)


def rare(*values, name):
    return pytest.param(*values, id=name, marks=pytest.mark.exhaustive)


@pytest.mark.parametrize(
    "order", [pytest.param(list(COMMANDS), id="forward"), rare([*reversed(COMMANDS)], name="back")]
)
@pytest.mark.parametrize(
    ("text", "statuses", "safety"),
    [
        pytest.param(LATE_BUG, (1, 1, 1, 1), "not proved", id="late bug"),
        rare(CORRECT, (0, 0, 0, 0), "proved", name="correct"),
        rare(ONLY_FIXED_SIZES, (0, 3, 0, 0), "proved", name="partly provable"),
    ],
)
def test_commands_agree_in_any_order(text, statuses, safety, order, monkeypatch, tmp_path):
    enable_shipped_plan(monkeypatch, tmp_path / "results")  # The exhaustive cases need the walks too.
    results = {command: run_on(text, command, *COMMANDS[command]) for command in order}
    assert tuple(results[command].returncode for command in COMMANDS) == statuses
    assert json.loads(results["compare"].stdout)["sizes"][0]["proof"]["status"] == safety
    assert run_cli("report", "--check", "report.html").returncode == 0


@pytest.mark.parametrize("text", [pytest.param(LATE_BUG, id="late bug"), rare(CORRECT, name="proved")])
@pytest.mark.usefixtures("without_walks")
def test_report_comes_first_and_is_verified_without_the_prover(text, monkeypatch):
    parts = () if text == LATE_BUG else ("--with", "comparison")
    assert run_on(text, "report", *COMMANDS["report"], *parts).returncode == (text == LATE_BUG)
    monkeypatch.delattr(prove, "open_task")
    assert run_cli("report", "--check", "report.html").returncode == 0
    received = parse_report(Path("report.html").read_text())
    if text == LATE_BUG:
        shortened = json.loads(received.report.violation)
        shortened["steps"].pop()
        for violation in (json.dumps(shortened), msgspec.UNSET):
            edited = msgspec.structs.replace(received.report, violation=violation)
            Path("edited.html").write_text(render_page(edited, b"", received.measured))
            assert run_cli("report", "--check", "edited.html").returncode == 1


@pytest.mark.usefixtures("without_walks")
def test_violation_that_the_prover_found_reaches_the_commands_that_do_not_prove():
    assert run_on(LATE_BUG, "prove", "--nodes", "3").returncode == 1
    assert run_on(LATE_BUG, "generate", "--out", "elector", "--refuse-unsafe").returncode == 1
    assert not Path("elector").exists()
    assert run_on(LATE_BUG, "compare", *SMALL_COMPARISON, "--no-prove").returncode == 1
    assert run_on(LATE_BUG, "check").returncode == 1


@pytest.mark.usefixtures("without_walks")
def test_violation_that_check_found_with_other_bounds_reaches_the_commands_that_search_less():
    assert run_on(LATE_BUG, "check", "--faults", "disk loss").returncode == 1
    assert find_unsafe_run(api.parse(LATE_BUG)) is None
    assert run_on(LATE_BUG, "check", "--within", "3 nodes, term <= 2").returncode == 1
    assert find_unsafe_run(api.parse(LATE_BUG)) is not None
    assert run_on(LATE_BUG, "generate", "--out", "elector").returncode == 1
    assert not Path("elector").exists()


def test_dead_end_that_check_found_with_another_size_reaches_the_other_commands():
    assert run_on(STUCK_PAIR, "check", "--within", "2 nodes, term <= 1").returncode == 1
    assert find_unsafe_run(api.parse(STUCK_PAIR)) is None
    assert run_on(STUCK_PAIR, "generate", "--out", "elector").returncode == 1
    assert run_on(STUCK_PAIR, "prove", "--nodes", "2", "--no-search").returncode == 1
    assert run_on(STUCK_PAIR, "prove", "--nodes", "3", "--no-search").returncode != 1


def test_comparison_and_report_fail_for_a_stored_dead_end_beyond_their_bounds():
    text = STUCK_PAIR.replace("term == 0 or", "term < 9 or")
    compare = ("compare", "--nodes", "2", "--trials", "2", "--no-prove", "--json")
    assert run_on(text, *compare).returncode == 0
    assert run_on(text, "check", "--within", "2 nodes, term <= 9").returncode == 1
    assert run_on(text, *compare, "--timer", "election=1s..2s").returncode == 1
    assert run_on(text, "report", "--nodes", "2", "--out", "report.html").returncode == 1
    assert run_cli("report", "--check", "report.html").returncode == 0


def test_long_run_with_another_fairness_is_stored_and_a_reader_accepts_it():
    text = "protocol counter\nprocess node:\n    count: nat = 0\naction add: count := count + 1\n"
    text += "safety small: count != 400\ncheck quick: 1 node, count <= 1\n"
    assert run_on(text, "check", "--within", "1 node, count <= 401", "--fairness", "weak delivery").returncode == 1
    assert run_on(text, "report", "--nodes", "1", "--out", "report.html").returncode == 1
    assert run_cli("report", "--check", "report.html").returncode == 0


@pytest.mark.parametrize("options", [("--timer", "election=5s..6s"), ("--round-trips", "4s")])
def test_comparison_fails_for_a_deadline_that_the_stated_environment_misses(options):
    text = CORRECT + "recovers soon within 3 s: exists n in node: n.role == leader\n"
    text = text.replace("    timer election", "    timer other: 1 s\n    timer election")
    text += "on timeout other: reset other\n"
    text = text.replace("on start:", "on start:\n    reset other")
    done = run_on(text, "compare", *SMALL_COMPARISON, "--no-prove", *options)
    assert done.returncode == 1
    assert "oneleader check my.elect --round-trips" in " ".join(done.stdout.split())
    assert "soon is only tested" not in done.stdout


def test_csv_has_no_figure_for_an_unknown_availability():
    assert run_on(ONE_ELECTION, "compare", *SMALL_COMPARISON, "--no-prove", "--csv", "sizes.csv").returncode == 1
    (row,) = csv.DictReader(Path("sizes.csv").read_text().splitlines())
    assert [row[f"availability_{name}"] for name in ("least", "most", "without_inputs")] == ["0.0", "1.0", ""]


def test_missed_deadline_with_the_users_network_is_not_stored():
    text = CORRECT + "recovers soon within 3 s: exists n in node: n.role == leader\n"
    assert api.check(api.parse(text), round_trips="5 s").exit_status == 1
    assert find_run(api.parse(text), DEFAULT_RUN) is None


def test_cached_node_is_refused_once_a_violation_is_known(monkeypatch, tmp_path):
    monkeypatch.setattr(run_node, "writable_cache", lambda: tmp_path)
    monkeypatch.setattr(run_node, "emit", lambda *_, **__: GeneratedPackage({"__init__.py": ""}, "", "", 0.0))
    protocol = api.parse(STUCK_PAIR)
    assert run_node.get_cached_package(protocol, "my.elect").is_dir()
    assert api.check(protocol, within="2 nodes, term <= 1").exit_status == 1
    with pytest.raises(Exit):
        run_node.get_cached_package(protocol, "my.elect")
    assert run_node.get_cached_package(protocol, "my.elect", refuse_unsafe=False).is_dir()


def test_interrupt_while_a_violation_is_stored_keeps_the_verdict(monkeypatch):
    def interrupt(*_):
        raise KeyboardInterrupt

    monkeypatch.setattr("oneleader.modelcheck.decide.known_runs.keep_run", interrupt)
    assert run_on(LATE_BUG, "check", "--within", "3 nodes, term <= 2").returncode == 1


def test_run_with_other_faults_does_not_replace_a_stored_violation():
    protocol = api.parse(LATE_BUG)
    for options in ({"within": "3 nodes, term <= 2"}, {"faults": "disk loss"}):
        keep_run(protocol, api.check(protocol, **options).counterexample.trace, DEFAULT_RUN)
        assert find_unsafe_run(protocol, 3) is not None
    assert find_unsafe_run(protocol, 4) is None


def test_certificate_that_omits_a_group_of_properties_proves_no_size():
    protocol = api.parse("""protocol counter
process node:
    durable count: nat = 0
faults: restart
action add: count := count + 1
safety small without restart: count < 1000
check quick: 3 nodes, count <= 1
""")
    api.prove(protocol, sizes=[3], search=False, search_seconds=2, jobs=1).write_certificate("certificate")
    facts = state_sizes(read_manifest(Path("certificate")), protocol, [3])
    assert facts and all(isinstance(fact, Open) for fact in facts)


def test_run_with_other_faults_does_not_refute_a_spec():
    protocol = api.parse(CORRECT)
    text = write_violation(api.check(protocol, faults="disk loss").counterexample.trace)
    assert replay_violation(text, api.parse(CORRECT + "faults: disk loss\n")).violation is not None
    with pytest.raises(InvalidViolationError):
        replay_violation(text, protocol)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_comment_repeats_no_search_and_moves_the_lines(monkeypatch):
    text = ONE_ELECTION + "action never if term > 5 and term < 5: term := 0\n"

    def answer(text):
        (verdict,) = api.check(api.parse(text)).verdicts
        sizes = json.loads(run_on(text, "compare", *COMMANDS["compare"]).stdout)["sizes"]
        return [line for _, line in verdict.coverage.missing], sizes

    monkeypatch.setattr(
        "oneleader.modelcheck.decide.search_plans.judge_coverage", lambda _spec, _check, verdict, _: verdict
    )
    # The dead code, whose line this test follows, would end the proof.
    monkeypatch.setattr(refutation, "judge_finished_check", lambda verdict, *_: (verdict, None))
    assert run_on(text, "prove", "--nodes", "3,any").returncode == 0
    (line,), sizes = answer(text)
    assert sizes[0]["proof"]["status"] == "proved"
    for module, name in ((safety, "choose_engine"), (prove, "open_task"), (trial_job, "start_workers")):
        monkeypatch.delattr(module, name)
    assert answer("# A comment.\n\n" + text) == ([line + 2], sizes)


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_report_limits_its_recovery_proofs(monkeypatch):
    monkeypatch.setattr(certificates, "enter_proof", shared := Mock())
    assert run_on(CORRECT, "report", *COMMANDS["report"], "--recovery-time", "0").returncode == 2
    assert run_on(CORRECT, "report", *COMMANDS["report"], "--recovery-time", "1e-9").returncode == 0
    proof = shared.call_args.args[1]
    assert (proof.proved, proof.recovery, proof.recovery_gap.name) == (True, (), "OUT_OF_TIME")


@pytest.mark.parametrize(
    ("faults", "is_violated"), [("faults: restart\n", True), ("", False)], ids=["allowed", "beyond the spec"]
)
def test_two_leaders_in_a_trial_are_a_violation_if_the_spec_allows_the_trial(faults, is_violated):
    text = CORRECT.replace("with token term", "with token min(term, 6)") + faults
    for _ in range(2):  # The second run takes the trials from the cache.
        result = run_on(text, "compare", *SMALL_COMPARISON, "--no-prove", "--json")
        (size,) = json.loads(result.stdout)["sizes"]
        assert size["not_measured"]
        assert (size["check"]["answer"] == "violated") == (result.returncode == 1) == is_violated
    table = run_on(text, "compare", *SMALL_COMPARISON, "--no-prove").stdout
    assert ("safety in trials" in table) == is_violated


def test_report_refutes_the_property_that_a_trial_violates(monkeypatch):
    monkeypatch.setattr(certificates, "build_certificate", lambda *_: None)
    text = CORRECT.replace("with token term", "with token min(term, 6)") + "faults: restart\n"
    assert run_on(text, "report", *COMMANDS["report"], "--with", "comparison").returncode == 1
    assert "one_leader_per_token" in str(parse_report(Path("report.html").read_text()).report.claims[0])
    assert run_cli("report", "--check", "report.html").returncode == 0


def test_guarantees_are_reused_after_a_comment_but_not_after_an_edit(monkeypatch):
    def prove_anew(text):
        guarantees._check_spec.cache_clear()
        return guarantees.prove_guarantees(api.parse(text), with_models=False)

    text = api.load("raft").source.text
    monkeypatch.setattr(guarantees, "confirm_guarantees", confirmed := Mock(wraps=guarantees.confirm_guarantees))
    assert prove_anew(text) == prove_anew(f"# A comment.\n{text}")
    assert confirmed.call_count == 1
    forgetful = api.parse(text.replace("durable voted_for", "voted_for"))
    assert any(result.unmet for result in decide_guarantees(forgetful).values())


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_report_after_a_proof_builds_the_same_certificate_in_a_job(monkeypatch):
    def write():
        assert run_on(ONE_ELECTION, "report", *COMMANDS["report"]).returncode == 0
        return parse_report(Path("report.html").read_text()).report.claims

    first = write()
    monkeypatch.setattr(jobs, "has_free_core", lambda _: True)
    monkeypatch.setattr(certificates, "build_certificate", built := Mock(wraps=certificates.build_certificate))
    assert write() == first
    assert not built.called
    assert run_cli("report", "--check", "report.html").returncode == 0
