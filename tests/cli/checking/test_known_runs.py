"""A plain check fails for a violation that an earlier command has found with another size or other bounds."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.cli.checking import last_counterexample
from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError
from oneleader.modelcheck.decide.known_runs import RUNS, find_run, may_have_runs
from oneleader.modelcheck.decide.run_files import write_violation
from oneleader.modelcheck.liveness.counterexamples import replay
from oneleader.modelcheck.liveness.counterexamples.dead_end_check import DeadEndCheck
from oneleader.modelcheck.replay.run import replay as replay_saved
from oneleader.modelcheck.replay.trace_file import read_trace
from tests.cli.elections import TINY_BROKEN
from tests.support.commands import HOLDS, VIOLATED, run_cli
from tests.support.known_runs import find_unsafe_run

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("reused_results", "quickly_compiled")]

START = "protocol known\nprocess node:\n    done: bool = false\n    count: nat = 0\n"
FINISH = "action finish if size(node) != 4: done := true\n"
COUNT = "action add: count := count + 1\n"
QUICK = "check quick: 1 node, count <= 1\n"
LATE = START + COUNT + "safety low: count != 9\nsafety other: not done\n" + QUICK
DEEP = "1 node, count <= 9"
LARGE = "4 nodes, count <= 1"
FOUNDED = START + "    durable members: set of node = founders\n" + COUNT
FOUNDED += "safety low: size(members) != 2 or size(node) != 4\n" + QUICK
STAYS = """protocol known
process node:
    given id: distinct int 1..4
    durable has_run: bool = false
    leads: bool = true
message back()
faults: restart up to 1
on start:
    if has_run: broadcast back()
    has_run := true
on back() from peer:
    leads := size(node) != 4
stays keeps with a quorum within 10 ms: leads and forall n in node: id <= n.id
check quick: 3 nodes
"""
RESTARTED = """protocol known
process node:
    durable runs: int 0..2 = 0
    done: bool = false
faults: restart
fairness: weak action finish
on start: runs := min(runs + 1, 2)
action finish if runs < 2: done := true
PROPERTY
check quick: 1 node
"""
SPECS = {
    "safety": (LATE, DEEP),
    "runtime error": (LATE.replace("count + 1", "if count == 8 then count - 9 else count + 1"), DEEP),
    "constant": (LATE.replace("    done", "    given odd: bool\n    done").replace("!= 9", "!= 9 or not odd"), DEEP),
    "founders": (
        FOUNDED.replace("check quick: 1 node", "check quick: 3 nodes, 2 founders"),
        "4 nodes, 2 founders, count <= 1",
    ),
    "milder network": (LATE + "network: loss, duplication, reordering\n", f"{DEEP}, without duplication"),
    "stays": (STAYS, "4 nodes"),
    "excluded fault": (
        LATE.replace("safety low:", "faults: restart\nsafety low without restart:"),
        DEEP,
    ),
    "dead end": (START + FINISH + "recovers ends: exists n in node: n.done\n" + QUICK, LARGE),
    "cycle": (
        START + FINISH + "fairness: weak action finish\nleads_to ends: true ~> exists n in node: n.done\n" + QUICK,
        LARGE,
    ),
}


@pytest.mark.parametrize(("text", "within"), SPECS.values(), ids=SPECS)
def test_stored_violation_fails_a_check_and_names_a_line_that_covers_it(text, within):
    protocol = api.parse(text)
    assert api.check(protocol).exit_status == HOLDS
    found = api.check(protocol, within=within).counterexample.trace
    result = api.check(protocol)
    assert (result.exit_status, result.counterexample.trace.violation.property) == (VIOLATED, found.violation.property)
    assert not result.verdicts[-1].coverage.not_yet and not result.reason.endswith(": ")
    assert api.check(api.parse(f"{text}{result.walked.check_line}\n")).exit_status == VIOLATED


@pytest.mark.parametrize(
    ("options", "status"),
    [
        ((), VIOLATED),
        (("--json",), VIOLATED),
        (("--nodes", "1"), VIOLATED),
        (("--property", "low"), VIOLATED),
        (("--property", "other"), HOLDS),
        (("--nodes", "2"), HOLDS),
        (("--within", "1 node, count <= 2"), HOLDS),
        (("--no-strict",), HOLDS),
    ],
)
def test_stored_violation_counts_unless_the_options_exclude_it(options, status, tmp_path):
    assert api.check(api.parse(LATE), within=DEEP).exit_status == VIOLATED
    (tmp_path / "my.elect").write_text(LATE)
    assert run_cli("check", "my.elect", *options, cwd=tmp_path).returncode == status


@pytest.mark.usefixtures("default_walks")
def test_stored_stall_fails_a_check_only_with_the_same_round_trips():
    text = """protocol stall
process node:
    done: bool = false
    timer short: 10 ms
    timer long: 1 s
on start:
    reset short
    reset long
on timeout short:
    reset short
    if size(node) == 4 or done: reset long
on timeout long: done := true
recovers ends: exists n in node: n.done
check quick: 1 node
"""
    protocol = api.parse(text)
    assert api.check(protocol).exit_status == HOLDS
    assert api.check(protocol, within="4 nodes").stalls
    assert api.check(protocol).exit_status == VIOLATED
    assert api.check(protocol, round_trips="5 ms").exit_status == HOLDS


@pytest.mark.parametrize(
    ("claim", "old", "new"),
    [
        ("safety low: runs < 2", "quick: 1 node", "quick: 1 node, without restart"),
        ("leads_to ends: true ~> exists n in node: n.done", "quick: 1 node", "quick: 1 node, without restart"),
        ("recovers ends: exists n in node: n.done", "ends:", "ends without restart:"),
    ],
)
def test_edit_that_excludes_the_last_counterexample_passes(claim, old, new, tmp_path, monkeypatch):
    monkeypatch.setattr(last_counterexample, "REPLAY_SECONDS", 600.0)
    text = RESTARTED.replace("PROPERTY", claim)
    for edited, status in ((text, VIOLATED), (text.replace(old, new), HOLDS)):
        (tmp_path / "my.elect").write_text(edited)
        result = run_cli("check", "my.elect", cwd=tmp_path)
        assert result.returncode == status
    assert ("still fails" in result.stderr) == old.startswith("quick")
    # A row that excludes a fault does not make the spec safe under it, so the run stays for the other commands.
    assert may_have_runs(api.parse(edited), DEFAULT_RUN) == claim.startswith("safety")


def test_run_with_founders_that_no_check_has_is_left_to_the_other_commands():
    protocol = api.parse(FOUNDED)
    assert api.check(protocol, within="4 nodes, 2 founders, count <= 1").exit_status == VIOLATED
    assert api.check(protocol).exit_status == HOLDS


def test_run_whose_bounds_are_too_high_for_a_search_fails_a_check():
    protocol = api.parse("""protocol known
process node:
    a: nat = 0
    b: nat = 0
input put(x: nat, y: nat):
    a := x
    b := y
safety low: a != 700 or b != 900
check quick: 1 node, a <= 1, b <= 1
""")
    assert [api.check(protocol).exit_status, api.prove(protocol).exit_status] == [HOLDS, VIOLATED]
    assert api.check(protocol).exit_status == VIOLATED


def test_each_property_keeps_its_run():
    protocol = api.parse(LATE.replace("other: not done", "other: count != 12"))
    for name in ("low", "other"):
        assert api.check(protocol, within="1 node, count <= 12", properties=[name]).exit_status == VIOLATED
    assert api.check(protocol, properties=["low"]).exit_status == VIOLATED


def test_stored_violation_of_stays_stops_generation(tmp_path):
    (tmp_path / "my.elect").write_text(STAYS + "leader if leads and id == 1 with token 1\n")
    assert run_cli("generate", "my.elect", "--out", "elector", cwd=tmp_path).returncode == HOLDS
    assert run_cli("check", "my.elect", "--nodes", "4", cwd=tmp_path).returncode == VIOLATED
    assert run_cli("generate", "my.elect", "--out", "elector", cwd=tmp_path).returncode == VIOLATED


@pytest.mark.parametrize(
    "command",
    [
        ("generate", "--out", "elector"),
        ("check",),
        pytest.param(("compare", "--no-prove", "--trials", "2"), marks=pytest.mark.exhaustive),
        pytest.param(("report", "--nodes", "2"), marks=pytest.mark.exhaustive),
    ],
)
def test_uncovered_run_survives_edits_until_it_is_fixed(command, tmp_path):
    def run(text, name, *options):
        (tmp_path / "my.elect").write_text(text)
        return run_cli(name, "my.elect", *options, cwd=tmp_path).returncode

    late = TINY_BROKEN["beyond-the-bounds"].replace("round < 3", "round < 8")
    assert run(late, "check", "--within", "2 nodes, round <= 8") == VIOLATED
    assert run(late.replace(" if forall n in node: n <= self", ""), "check") == VIOLATED  # This is another bug.
    assert run(late.replace("300 ms", "200 ms"), *command) == VIOLATED
    assert run(late.replace("safety few", "safety renamed"), *command) == VIOLATED
    assert run(late.replace("round + 1", "min(round + 1, 2)"), "check") == HOLDS
    assert not may_have_runs(api.load(tmp_path / "my.elect"), DEFAULT_RUN)


FOURTH = (
    START + COUNT + "safety low: count != 2 or size(node) != 4\nnetwork: loss, duplication\nfaults: restart\n" + QUICK
)
SECOND_RUN = RESTARTED.replace("fairness: weak action finish\n", "").replace(
    "PROPERTY", "safety low: runs < 2 or size(node) != 2"
)
TIMED = FOURTH.replace("network: loss, duplication", "timed: tick 1 s, delay 1 s\nnetwork: loss")
UNRELATED = ("check quick", "safety unrelated: true\ncheck quick")
STARTS = "assume three: size(node) == 3\non start:\n    assert size(node) == 3\n"
EDITS = {
    "fewer faults": (FOURTH, "4 nodes, count <= 2", ("restart", "restart up to 1"), True),
    "other network": (SPECS["dead end"][0], LARGE, ("check quick", "network: loss\ncheck quick"), True),
    "other timing": (TIMED, "4 nodes, count <= 2", ("delay 1 s", "delay 2 s"), True),
    "size checked without the fault": (
        SECOND_RUN + "check two: 2 nodes, without restart\n",
        "2 nodes",
        UNRELATED,
        True,
    ),
    "fault in no check": (SECOND_RUN.replace("1 node", "1 node, without restart"), "2 nodes", UNRELATED, True),
    "renamed recovers": (SPECS["dead end"][0], LARGE, ("recovers ends", "recovers finishes"), True),
    "renamed stays": (STAYS, "4 nodes", ("stays keeps", "stays holds"), True),
    "removed fault": (SECOND_RUN, "2 nodes", ("faults: restart\n", ""), False),
    "size that cannot start": (STAYS, "4 nodes", ("on start:\n", STARTS), False),
}


def load_edit(path, text):
    path.write_text(text)
    return api.load(path)


@pytest.mark.parametrize(("text", "within", "change", "still_fails"), EDITS.values(), ids=EDITS)
def test_edited_file_inherits_a_run_if_and_only_if_it_still_fails(text, within, change, still_fails, tmp_path):
    assert api.check(load_edit(tmp_path / "my.elect", text), within=within).exit_status == VIOLATED
    assert change[0] in text
    edited = load_edit(tmp_path / "my.elect", text.replace(*change))
    assert (find_run(edited, DEFAULT_RUN) is not None) == still_fails


def test_run_outlasts_another_file_of_that_name_a_renamed_step_and_a_time_limit(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    path = Path("my.elect")
    assert api.check(load_edit(path, LATE), within=DEEP).exit_status == VIOLATED
    fixed = LATE.replace("!= 9", "!= 99")
    assert find_unsafe_run(api.parse(fixed, name="my.elect")) is None
    assert find_unsafe_run(load_edit(path, LATE.replace("action add", "action bump"))) is None
    assert find_unsafe_run(load_edit(path, fixed), run=DEFAULT_RUN.until(0.0)) is None
    assert find_unsafe_run(load_edit(path, LATE.replace(*UNRELATED))) is not None


@pytest.mark.parametrize("claim", ["recovers ends:", "recovers ends with a quorum:"])
def test_fixed_dead_end_is_forgotten_without_a_search(claim, tmp_path, monkeypatch, caplog):
    text = SPECS["dead end"][0].replace("recovers ends:", claim)
    assert api.check(load_edit(tmp_path / "my.elect", text), within=LARGE).exit_status == VIOLATED
    monkeypatch.setattr(replay, "_explore_suffix", lambda *_: pytest.fail("the states were searched"))
    fixed = load_edit(tmp_path / "my.elect", text.replace("!= 4", "!= 9"))
    assert find_run(fixed, DEFAULT_RUN) is None
    assert not may_have_runs(fixed, DEFAULT_RUN)
    assert not caplog.records


@pytest.mark.parametrize("name", ["safety", "dead end"])
def test_undecided_run_is_kept_and_named_until_a_check_covers_it(name, tmp_path, monkeypatch, caplog):
    text, within = SPECS[name]
    assert api.check(load_edit(tmp_path / "my.elect", text), within=within).exit_status == VIOLATED
    monkeypatch.setattr(budgets, "REPLAY_SECONDS", 0.0)
    edited = load_edit(tmp_path / "my.elect", text.replace(*UNRELATED))
    for _ in range(2):
        assert find_run(edited, DEFAULT_RUN) is None
    assert may_have_runs(edited, DEFAULT_RUN)
    (warning,) = caplog.messages
    covered = load_edit(tmp_path / "my.elect", f"{edited.source.text}check more: {warning.rpartition(': ')[2]}\n")
    assert find_run(covered, DEFAULT_RUN) is None
    assert not may_have_runs(covered, DEFAULT_RUN)
    assert api.check(covered).exit_status == VIOLATED


def test_search_of_a_replay_obeys_its_limit():
    text, within = SPECS["dead end"]
    protocol = api.parse(text)
    saved = read_trace(write_violation(api.check(protocol, within=within).counterexample.trace), protocol)
    with pytest.raises(OutOfTimeError):
        replay_saved(saved, DEFAULT_RUN.until(0.0).check)


@pytest.mark.parametrize(("module", "limit"), [(budgets, "REPLAY_SECONDS"), (replay, "MAX_STATES")])
def test_dead_end_of_the_same_spec_counts_if_its_replay_is_undecided(module, limit, monkeypatch):
    text, within = SPECS["dead end"]
    protocol = api.parse(text)
    assert api.check(protocol, within=within).exit_status == VIOLATED
    monkeypatch.setattr(module, limit, 0)
    monkeypatch.setattr(DeadEndCheck, "is_unreachable", lambda *_: False)
    assert find_run(protocol, DEFAULT_RUN).violation.property == "ends"


def test_no_run_is_too_long_to_store():
    RUNS.save("key", text := "step" * 5_000_000)
    assert RUNS.load("key") == text
