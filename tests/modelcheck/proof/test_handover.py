"""`prove` announces results early, shows the state of a long proof, and lets the user continue from it.

No test waits for a clock. The schedule is set to zero, and a search that never ends only polls its run.
"""

import json
import math
import re
import shlex
import time
from contextlib import closing
from dataclasses import replace
from pathlib import Path
from types import SimpleNamespace

import pytest

from oneleader import api
from oneleader.cli.proving import prove as command
from oneleader.modelcheck.base import budgets, cpu_budget
from oneleader.modelcheck.base.jobs import Mailbox
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.decide import explanations, proof_plan, refutation
from oneleader.modelcheck.proof import diagnosis, handover, induction
from oneleader.modelcheck.proof import prove as driver
from oneleader.modelcheck.proof.diagnosis import find_inductive_subset
from oneleader.modelcheck.proof.explain.findings import Findings
from oneleader.modelcheck.proof.invariants.common.backward_search import BackwardSearch
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import FoundClauses, keep_well_typed, merge_clauses
from oneleader.modelcheck.proof.search import clause_fitting
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.solving import discharge
from tests.golden import assert_golden
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

STAGES = """protocol relay
process node:
    first: bool = false
    second: bool = false
    third: bool = false
action one: first := true
action two if first: second := true
action three if second: third := true
safety in_order: third implies first
"""
RELAY = STAGES + "action add if count < 3: count := count + 1\naction mirror: copy := count + 1\n"
RELAY = RELAY.replace("node:\n", "node:\n    count: nat = 0\n    copy: nat = 0\n") + "safety small: copy <= 6\n"
"""`in_order` needs the clause `ORDERED`, and `small` needs `BOUNDED`."""
ORDERED, BOUNDED = "invariant ordered: second implies first\n", "invariant bounded: count <= 3\n"
SOLO = """protocol solo
process node:
    leads: bool = false
    ready: bool = false
    count: nat = 0
action withdraw: ready := false
action lead if ready: leads := true
action add: count := count + 1
leader if leads with token 1
safety small: count != 6
"""


@pytest.fixture(autouse=True)
def _skip_slow_work(monkeypatch, tmp_path, without_learned_clauses):
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))
    monkeypatch.setattr(refutation, "seek_violation", lambda *_: None)
    monkeypatch.setattr(explanations, "EXPLANATIONS", explanations.EXPLANATIONS[-1:])
    monkeypatch.setattr(budgets, "EXPLANATION_SECONDS", 3600.0)
    monkeypatch.setattr(handover, "INLINE_TIME_SHARE", 10.0)
    for name in ("SHOW_AFTER", "SHOW_AFTER_FAILURE"):
        monkeypatch.setattr(handover, f"{name}_SECONDS", math.inf)
    monkeypatch.setattr(budgets, "QUICK_FAILURE_SECONDS", math.inf)


def run_prove(tmp_path, text, *options):
    (tmp_path / "my.elect").write_text(text)
    return run_cli("prove", "my.elect", *options, cwd=tmp_path)


def parse_clauses(protocol, text):
    return FoundClauses(clause_fitting.parse_clauses(protocol, text), protocol.network)


def replace_search(monkeypatch, text, work, *, pauses=False):
    """Make the only search for this spec find `ORDERED` if that fits, and then call `work`, perhaps after a pause."""
    plan_searches = induction.plan_searches

    def attempt(attempts, run):
        attempts.options.observer.on_search(lambda: parse_clauses(attempts.protocol, ORDERED))
        if pauses and attempts.paused is None:
            attempts.paused, attempts.blamed = iter(()), "small"
        else:
            work(run)
        return Reason.INCONCLUSIVE

    search = SimpleNamespace(is_slow=False, description="", attempt=attempt)
    monkeypatch.setattr(
        induction,
        "plan_searches",
        lambda spec, *rest: [search] if spec.source.text == text else plan_searches(spec, *rest),
    )


def interrupt(*_):
    raise KeyboardInterrupt


def interrupt_after_examination(monkeypatch, text):
    """Let the search go on until the examination has ended and its result has been shown, and then press Ctrl-C."""
    stop_examining = handover.Handover.stop_examining
    ended = []

    def show_at_once(self):
        stop_examining(self)
        self._show_at = 0.0

    def work(run):
        while not ended:
            run.check()
            time.sleep(0.01)
        interrupt()

    monkeypatch.setattr(budgets, "SECOND_TURN_SECONDS", 0.0)
    monkeypatch.setattr(handover.Handover, "stop_examining", show_at_once)
    show = command.print_interim
    monkeypatch.setattr(command, "print_interim", lambda *arguments: ended.append(show(*arguments)))
    replace_search(monkeypatch, text, work, pauses=True)


def record_announcements(monkeypatch):
    announced = []
    monkeypatch.setattr(command, "describe_announcement", lambda news: announced.append(news) or "announced")
    return announced


def read_advised_command(stderr):
    return shlex.split(stderr.strip().splitlines()[-1].partition(": oneleader ")[2])


def test_fixed_sizes_are_announced_and_kept_while_any_number_stalls(monkeypatch, tmp_path):
    def prove_size(queue, size, *arguments, prove_size=discharge.prove_size):
        if size.size is None and len(announced) == 2:
            interrupt()
        while size.size is None:
            queue.pool.run.check()
        return prove_size(queue, size, *arguments)

    announced = record_announcements(monkeypatch)
    monkeypatch.setattr(discharge, "ANY_SIZE_HEAD_START_SECONDS", 0.0)
    monkeypatch.setattr(discharge, "prove_size", prove_size)
    result = run_prove(tmp_path, STAGES + ORDERED, "--sizes", "2,3,any", "--no-search", "--json")
    verdict = json.loads(result.stdout)
    assert [news.sizes for news in announced] == [(2,), (3,)]
    assert (result.returncode, verdict["answer"], verdict["not_decided"][0]) == (130, "unknown", "in_order")
    assert [size["proved"] for size in verdict["sizes"]] == [True, True, False]


@pytest.mark.parametrize(("option", "count"), [("--json", 1), ("--quiet", 0), ("--no-progress", 0)])
def test_announcements_can_be_turned_off(option, count, monkeypatch, tmp_path):
    announced = record_announcements(monkeypatch)
    result = run_prove(tmp_path, STAGES + ORDERED, "--sizes", "2,any", "--no-search", option)
    assert (result.returncode, len(announced), result.stderr.count("\n")) == (0, count, count)


def test_nothing_is_announced_before_the_rewrites_have_been_checked(monkeypatch, tmp_path):
    def reject(_):
        raise api.InputError("the rewritten spec differs")

    announced = record_announcements(monkeypatch)
    monkeypatch.setattr(proof_plan, "check_proof_against_text", reject)
    assert run_prove(tmp_path, STAGES + ORDERED, "--sizes", "2,3", "--no-search").returncode == 2
    assert announced == []


@pytest.mark.parametrize("jobs", ["1", "2"])
def test_long_search_shows_its_state_and_ctrl_c_keeps_it(jobs, monkeypatch, tmp_path):
    interrupt_after_examination(monkeypatch, RELAY)
    result = run_prove(tmp_path, RELAY, "--sizes", "1,2", "--jobs", jobs, "--json")
    verdict = json.loads(result.stdout)
    assert (result.returncode, verdict["answer"], verdict["not_decided"]) == (130, "unknown", ["small"])
    assert (verdict["not_shown"], verdict["trace"] is None) == (["small"], False)
    shown = re.sub(r"after \d+ s", "after 50 s", result.stderr)
    assert_golden(Path(__file__).parent / "golden" / "interim.txt", re.sub(r"\S+\.invariant", "FILE", shown))


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
def test_standard_properties_do_not_wait_for_an_own_one(monkeypatch, tmp_path):
    # The standard properties need a search for the clause that no node is ready.
    announced = record_announcements(monkeypatch)
    interrupt_after_examination(monkeypatch, SOLO)
    result = run_prove(tmp_path, SOLO, "--sizes", "2", "--jobs", "1", "--json")
    assert "one_leader_per_token" in announced[0].names
    assert not any("small" in news.names for news in announced)
    assert (result.returncode, json.loads(result.stdout)["not_decided"]) == (130, ["small"])


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_advised_command_continues_from_the_saved_clauses(monkeypatch, tmp_path):
    replace_search(monkeypatch, RELAY, interrupt)
    interrupted = run_prove(tmp_path, RELAY, "--sizes", "1,2")
    arguments = read_advised_command(interrupted.stderr)
    file = Path(arguments[arguments.index("--clauses") + 1])
    assert interrupted.returncode == 130
    assert json.loads(run_cli(*arguments, "--json", cwd=tmp_path).stdout)["not_shown"] == ["small"]
    file.write_text(file.read_text() + BOUNDED)
    assert run_cli(*arguments, cwd=tmp_path).returncode == 0


def test_saving_to_the_file_of_given_clauses_keeps_them(tmp_path):
    file = tmp_path / "my.invariant"
    file.write_text("# Mine.\n" + BOUNDED)
    assert run_prove(tmp_path, RELAY, "--sizes", "1", "--clauses", file, "--invariant", file).returncode == 0
    assert file.read_text().startswith("# Mine.\n" + BOUNDED)
    assert run_prove(tmp_path, RELAY, "--sizes", "1", "--clauses", file, "--no-search").returncode == 0


def test_file_that_is_edited_during_the_search_is_not_replaced(monkeypatch, tmp_path):
    def edit_and_interrupt(attempts, _):
        attempts.options.observer.on_search(lambda: parse_clauses(attempts.protocol, ORDERED))
        file.write_text("# Edited.\n")
        interrupt()

    file = tmp_path / "my.invariant"
    file.write_text(BOUNDED)
    search = SimpleNamespace(is_slow=False, description="", attempt=edit_and_interrupt)
    monkeypatch.setattr(induction, "plan_searches", lambda *_: [search])
    result = run_prove(tmp_path, RELAY, "--sizes", "1", "--clauses", file, "--invariant", file)
    assert file.read_text() == "# Edited.\n"
    assert run_cli(*read_advised_command(result.stderr), cwd=tmp_path).returncode == 0


def test_search_that_is_out_of_time_shows_where_its_clauses_fall_short(monkeypatch):
    def use_up_time(_):
        for module in (driver, induction):
            monkeypatch.setattr(module, "time", SimpleNamespace(monotonic=lambda: math.inf))

    replace_search(monkeypatch, RELAY, use_up_time)
    monkeypatch.setattr(driver, "prove_other_properties", lambda proof, *_: proof)
    result = api.prove(api.parse(RELAY), sizes=[1])
    assert (result.proof.was_out_of_time, result.proof.has_unused_time) == (True, False)
    assert (result.to_json()["not_shown"], result.found.declarations[0].name) == (["small"], "ordered")


def test_more_time_is_not_advised_after_a_shortened_search(monkeypatch):
    def report_limit(_protocol, _options, _run, _prove, report):
        report("the counter is not supported")

    monkeypatch.setattr(induction, "prove_with_counters", report_limit)
    monkeypatch.setattr("oneleader.modelcheck.proof.prove_counters.UNPROMISING_SHARE", -1.0)
    result = api.prove(api.parse(STAGES), sizes=["any"])
    assert (result.answer, result.proof.was_out_of_time) == ("unknown", True)
    assert "--search-time" not in result.to_text()


def test_inductive_subset_drops_whatever_depends_on_a_false_clause():
    protocol = api.parse(RELAY)
    found = parse_clauses(protocol, ORDERED + "invariant low: count <= 2\ninvariant low_copy: copy <= 3\n")
    kept, dropped = find_inductive_subset(protocol, found, ProofOptions((1,)), DEFAULT_RUN)
    assert ([clause.name for clause in kept.declarations], dropped) == (["ordered"], {"small"})


def test_search_offers_no_clause_that_rests_on_an_unproved_one():
    used = {"a": {0: ("a", "b")}, "b": {0: ("a",)}, "c": {0: ("d",)}, "d": {0: ("e",)}}
    search = BackwardSearch(None, dict.fromkeys("abcde", 0), [], DEFAULT_RUN, used=used, proved=set("abcd"))
    assert search.list_inductive_parts() == ["a", "b"]


def test_proof_of_one_size_or_group_does_not_pass_for_a_complete_one():
    protocol = api.parse(STAGES + ORDERED + "faults: restart\nsafety kept without restart: second implies first\n")
    announced = []
    findings = Findings(protocol, ProofOptions((1, 2)), announced.append)
    proof = driver.prove(protocol, ProofOptions((1,), search=False))
    findings.add(replace(proof, restricted=()))
    assert [[size.proved for size in part.sizes] for part in findings.proof.parts] == [[True, False], [False, False]]
    assert [(news.sizes, "kept" in news.names) for news in announced] == [((1,), False)]


def test_property_about_messages_is_not_proved_from_clauses_for_a_worse_network():
    """A message stays in flight forever only on the weakest network."""
    protocol = api.parse(
        "protocol once\nprocess node:\n    sent: bool = false\nmessage ping()\nnetwork: reordering\n"
        "action go if not sent:\n    sent := true\n    send ping() to self\non ping() from peer: pass\n"
        "safety kept: forall n in node: n.sent implies exists ping() from a to b: a == n\n"
    )
    options, announced = ProofOptions((1,)), []
    assert driver.prove(protocol, replace(options, network=WEAKEST_NETWORK, search=False)).proved
    findings = Findings(protocol, options, announced.append)
    examination = diagnosis.Examination(protocol, options, driver.prove, findings.add)
    examination.run(findings.proof, FoundClauses((), WEAKEST_NETWORK), DEFAULT_RUN, use_stored=False)
    assert (announced, findings.diagnosis.proof.unproved) == ([], ("kept",))


def test_clause_that_does_not_fit_the_spec_is_not_saved():
    clauses = parse_clauses(api.parse(RELAY), BOUNDED + ORDERED).declarations
    assert keep_well_typed(api.parse(STAGES), clauses) == clauses[1:]


def test_merged_clauses_have_distinct_names_and_statements():
    protocol = api.parse(RELAY)
    texts = ORDERED, ORDERED, BOUNDED.replace("bounded", "ordered"), "invariant again: third implies first\n"
    clauses = [clause for text in texts for clause in parse_clauses(protocol, text).declarations]
    assert [clause.name for clause in merge_clauses(protocol, clauses)] == ["ordered", "ordered_2"]


def test_mailbox_withholds_a_result_that_is_partly_written():
    with closing(Mailbox()) as mailbox:
        mailbox.put("first")
        mailbox.put("second")
        mailbox._file.truncate(mailbox._file.tell() - 1)
        assert (list(mailbox.take()), list(mailbox.take())) == (["first"], [])


def test_polling_starts_no_examination(monkeypatch):
    monkeypatch.setattr(handover, "SHOW_AFTER_SECONDS", 0.0)
    events = []
    findings, run = Findings(api.parse(STAGES), ProofOptions((2,)), lambda _: None), RunContext(jobs=1)
    schedule = handover.Handover(findings, lambda *_: events.append("examined"), lambda: events.append("shown"), 1, run)
    schedule.watch(run).check()
    schedule.examine(run)
    assert events == ["shown", "examined"]


@pytest.mark.parametrize(("seconds", "expected"), [(0.0, ["examined"]), (math.inf, [])])
def test_only_a_slow_failure_is_examined(seconds, expected, monkeypatch, tmp_path):
    events = []
    monkeypatch.setattr(budgets, "QUICK_FAILURE_SECONDS", seconds)
    monkeypatch.setattr(driver, "_examine", lambda *_: events.append("examined"))
    replace_search(monkeypatch, RELAY, lambda _: None)
    assert (run_prove(tmp_path, RELAY, "--sizes", "1", "--jobs", "1").returncode, events) == (3, expected)


def test_explanations_share_one_allowance(monkeypatch):
    def spend(seconds):
        def explain(result, _options, run, *_):
            granted.append(run.cpu_seconds_left)
            clock[0] += seconds
            return None if seconds else result

        return explain

    granted, clock = [], [0.0]
    monkeypatch.setattr(budgets, "EXPLANATION_SECONDS", 16.0)
    monkeypatch.setattr(cpu_budget, "MEASURE_INTERVAL_SECONDS", 0.0)
    monkeypatch.setattr(cpu_budget, "time", SimpleNamespace(monotonic=lambda: 0.0, process_time=lambda: clock[0]))
    monkeypatch.setattr(driver, "suggest_clauses", spend(6))
    monkeypatch.setattr(driver, "prove_other_properties", spend(0))
    replace_search(monkeypatch, RELAY, lambda _: None)
    assert api.prove(api.parse(RELAY), sizes=[1]).answer == "unknown"
    assert granted == [8, 10]
