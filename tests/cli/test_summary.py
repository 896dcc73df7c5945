"""The output of `check`, `prove` and `recheck`: the results, what is not covered, and the verdict last."""

import io
import re
import sys
from pathlib import Path

import pytest

from oneleader.cli.output.console import print_verdict
from tests.compiler import needs_compiler
from tests.support.commands import HOLDS, UNKNOWN, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, needs_compiler]

COUNTER = """protocol counter

process node:
    count: nat = 0

action step: count := count + 1

safety small: count <= 5
recovers counts: count >= 1
reachable counted: count == 1

check quick:
    1 node, count <= 2
    2 nodes, count <= 1
"""
TIMED = """protocol alarm

process node:
    rung: bool = false
    timer bell: 2 s

timed: tick 1 s
network: reliable

on start: reset bell
on timeout bell: rung := true

recovers rings within 5 s: rung

check quick: 1 node
"""
ESCAPE = "\x1b["


@pytest.fixture
def counter(tmp_path: Path) -> Path:
    path = tmp_path / "counter.elect"
    path.write_text(COUNTER, encoding="utf-8")
    return path


def unwrap(output: str) -> str:
    return " ".join(output.split())


def test_check_prints_one_column_per_model_and_the_verdict_last(counter: Path) -> None:
    result = run_cli("check", counter, "--verbose")
    assert result.returncode == HOLDS
    lines = result.stdout.partition("\ncounter (spec ")[2].splitlines()
    assert [re.split(" {2,}", line.strip()) for line in lines[1:10]] == [
        ["1 node", "2 nodes"],
        ["count <= 2", "count <= 1"],
        ["safety"],
        ["small", "checked", "checked"],
        ["liveness"],
        ["counts", "checked", "checked"],
        ["sanity"],
        ["no_runtime_errors", "checked", "checked"],
        ["counted", "checked", "checked"],
    ]
    assert "Assumptions:  network: " in result.stdout
    assert unwrap(result.stdout).endswith(
        "Not covered: other cluster sizes runs that exceed the bounds counter: holds within bounds for 1 and 2 nodes"
    )


def test_check_shows_a_description_below_the_name(counter: Path) -> None:
    counter.write_text(COUNTER.replace("safety small", 'safety small "the count stays low"'), encoding="utf-8")
    for options, result in (((), "checked checked"), (("--within", "1 node, count <= 6"), "violated")):
        assert f'small {result} "the count stays low"' in unwrap(run_cli("check", counter, "-v", *options).stdout)


def test_check_explains_a_sanity_check_that_only_some_models_reach(counter: Path) -> None:
    note = "A `reachable` property does not have to be satisfied in every column."
    assert note not in run_cli("check", counter, "-v").stdout
    counter.write_text(COUNTER + "reachable has_peers: size(node) > 1\n", encoding="utf-8")
    result = run_cli("check", counter, "-v", "--within", "1, 2 nodes, count <= 2")
    assert (result.returncode, note in result.stdout) == (HOLDS, True)


def test_check_discloses_a_property_that_only_some_models_check(tmp_path: Path) -> None:
    spec = tmp_path / "alarm.elect"
    spec.write_text(TIMED.replace("recovers rings within 5 s", "stays rings"), encoding="utf-8")
    gap = 'properties marked "-"'
    assert gap not in run_cli("check", spec, "-v", "--within", "2, 3 nodes").stdout
    result = run_cli("check", spec, "-v", "--within", "3, 4 nodes")
    assert result.returncode == HOLDS
    assert "rings checked -" in unwrap(result.stdout)
    assert gap in result.stdout.partition("Not covered:")[2]


def test_check_explains_timers_with_their_comments(tmp_path: Path) -> None:
    spec = tmp_path / "alarm.elect"
    spec.write_text(re.sub(r"timer (\w+):.*", r"\g<0>  # time until it rings", TIMED), encoding="utf-8")
    assert re.search(r"Timers: \w+: time until it rings", unwrap(run_cli("check", spec, "-v").stdout))


def test_check_prints_engine_statistics_only_with_verbose(counter: Path) -> None:
    brief, verbose = run_cli("check", counter).stdout, run_cli("check", counter, "--verbose").stdout
    assert "engine:" not in brief
    assert "engine:" in verbose
    assert verbose.splitlines()[-1] == brief.splitlines()[-1]


@pytest.mark.exhaustive_cases("sample")
@pytest.mark.parametrize(
    ("options", "status", "disclosure"),
    [
        (("--property", "small"), HOLDS, "counts, counted (not checked)"),
        (("--sample", "--walks", "3"), UNKNOWN, "every state that 6 random walks did not visit"),
        (("--depth", "1"), UNKNOWN, "Next step: Raise or remove --depth."),
        (("--within", "1 node, count <= 6"), VIOLATED, "everything else, because the search stops"),
        (("--within", "1, 2 nodes, count <= 6", "-v"), VIOLATED, "models that were not explored: 2 nodes"),
    ],
    ids=["property", "sample", "depth", "violation", "skipped model"],
)
def test_check_discloses_what_was_not_covered(
    counter: Path, options: tuple[str, ...], status: int, disclosure: str
) -> None:
    result = run_cli("check", counter, *options)
    assert result.returncode == status
    assert disclosure in unwrap(result.stdout)


def test_size_of_a_counterexample_is_not_called_unexplored(tmp_path: Path) -> None:
    spec = tmp_path / "overflow.elect"
    spec.write_text(
        "protocol overflow\n"
        "process node:\n    count: nat = 0\n"
        "action add:\n    count := count + 1\n"
        "safety small: forall n in node: n.count < 2\n"
        "check quick:\n    1 node, count <= 3\n    1 node, count <= 4\n"
    )
    result = run_cli("check", spec, "-v")
    assert result.returncode == VIOLATED
    assert "not explored: 1 node with other faults or bounds" in unwrap(result.stdout)


def test_check_discloses_the_risk_of_hash_compaction() -> None:
    options = ("--within", "5 nodes, term <= 2", "--property", "one_leader_per_token", "--hash-compaction")
    result = run_cli("check", "raft", *options)
    assert result.returncode == HOLDS
    assert "states that hash compaction may have missed: the probability is at most 1 in" in unwrap(result.stdout)


def test_check_discloses_that_a_deadline_excludes_message_latency(tmp_path: Path) -> None:
    (tmp_path / "alarm.elect").write_text(TIMED, encoding="utf-8")
    output = unwrap(run_cli("check", tmp_path / "alarm.elect").stdout)
    assert "rings (the goal is reached within 2 s" in output
    assert "add your message latency to this time" in output.partition("checked rings ")[2]


def test_check_suggests_fairness_if_the_spec_has_none(counter: Path) -> None:
    counter.write_text(COUNTER + "leads_to grows: true ~> count >= 1\n", encoding="utf-8")
    result = run_cli("check", counter)
    assert result.returncode == VIOLATED
    assert "Add one, such as `fairness: eventually calm, weak delivery, weak timeout`." in unwrap(result.stdout)
    assert result.stdout.endswith("1 node: a run never reaches the goal, and the spec has no fairness assumption)\n")


def test_check_states_the_condition_of_fair_delivery(tmp_path: Path) -> None:
    spec = tmp_path / "lossy.elect"
    spec.write_text(
        "protocol lossy\nprocess node:\n    heard: bool = false\nmessage hello()\nnetwork: loss\n"
        "fairness: weak delivery\non start: broadcast hello()\non hello() from sender: heard := true\n"
        "leads_to arrives: true ~> exists n in node: n.heard\ncheck quick: 2 nodes\n",
        encoding="utf-8",
    )
    result = run_cli("check", spec)
    assert result.returncode == VIOLATED  # The counterexample loses every message.
    assert "assumptions: messages that stay deliverable eventually arrive" in unwrap(result.stdout)


def test_check_names_every_violated_property(counter: Path) -> None:
    properties = 'safety first "it is zero": count == 0\nsafety second "it is below one": count < 1\n'
    counter.write_text(COUNTER + properties, encoding="utf-8")
    assert re.findall("first|second", run_cli("check", counter).stdout.splitlines()[-1]) == ["first", "second"]
    assert re.findall(r"(?m)^  (\w+) +violated$", run_cli("check", counter, "-v").stdout) == ["first", "second"]


def test_check_names_properties_that_share_a_description(counter: Path) -> None:
    properties = 'safety first "it is small": count <= 3\nsafety second "it is small": count <= 4\n'
    counter.write_text(COUNTER + properties, encoding="utf-8")
    assert re.findall(r"(first|second) +checked  ", run_cli("check", counter, "-v").stdout) == ["first", "second"]


def test_check_describes_limited_faults_in_words(counter: Path) -> None:
    output = unwrap(run_cli("check", counter, "-v", "--faults", "crash of node up to 1, restart up to 2").stdout)
    assert "crash of any node (at most once in a run)" in output
    assert "restart (crash and restart in one step; at most 2 times in a run)" in output


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_recheck_lists_properties_with_their_descriptions(counter: Path, tmp_path: Path) -> None:
    described = 'safety natural "the count is not negative": count >= 0\nreachable two "the count is 2": count == 2\n'
    counter.write_text(COUNTER.replace("count <= 5", "count >= 0") + described, encoding="utf-8")
    run_cli("prove", counter, "--sizes", "1", "--no-search", "--out", tmp_path / "certificate")
    claimed, _, unclaimed = unwrap(run_cli("recheck", tmp_path / "certificate").stdout).partition("Not claimed:")
    assert 'natural ("the count is not negative")' in claimed
    assert 'two ("the count is 2")' in unclaimed


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_prove_and_recheck_end_with_the_verdict(counter: Path, tmp_path: Path) -> None:
    counter.write_text(COUNTER.replace("count <= 5", "count >= 0"), encoding="utf-8")
    proved = run_cli("prove", counter, "--sizes", "2", "--no-search", "--out", tmp_path / "certificate").stdout
    assert "counted (use `oneleader check`)" in unwrap(proved)
    assert "counts (always possible with 2 nodes; no deadline)" in proved
    assert proved.endswith("counter: proved the safety properties for 2 nodes\n")
    rechecked = run_cli("recheck", tmp_path / "certificate").stdout
    assert "which need `oneleader check`: counted" in unwrap(rechecked).partition("Not claimed:")[2]
    assert rechecked.endswith("counter: the certificate holds\n")


@pytest.mark.parametrize(
    ("declaration", "verdict"),
    [
        ("", "proved free of runtime errors for 2 nodes (the spec has no safety property)"),
        (
            "faults: restart\nsafety natural without restart: count >= 0",
            "proved the safety properties for 2 nodes (some of them without restart)",
        ),
    ],
)
def test_prove_qualifies_its_verdict(counter: Path, declaration: str, verdict: str) -> None:
    counter.write_text(COUNTER.replace("safety small: count <= 5", declaration), encoding="utf-8")
    result = run_cli("prove", counter, "--sizes", "2", "--no-search")
    assert result.returncode == HOLDS
    assert result.stdout.splitlines()[-1].startswith(f"counter: {verdict}")


def test_prove_names_the_sizes_that_are_unknown(tmp_path: Path) -> None:
    spec = tmp_path / "even.elect"
    spec.write_text(
        "protocol even\nprocess node:\n    count: nat = 0\naction add: count := count + 2\n"
        "safety skips_three: forall a, b in node: a == b or a.count != 3\n",
        encoding="utf-8",
    )
    result = run_cli("prove", spec, "--sizes", "1,2", "--no-search")
    assert result.returncode == UNKNOWN
    assert result.stdout.endswith("even: unknown for 2 nodes (proved for 1 node)\n")


class Terminal(io.StringIO):
    def isatty(self) -> bool:
        return True


def print_to_terminal(monkeypatch: pytest.MonkeyPatch, *lines: str, **environment: str) -> str:
    for name in ("NO_COLOR", "FORCE_COLOR", "TTY_COMPATIBLE"):
        monkeypatch.delenv(name, raising=False)
    for name, value in {"TERM": "xterm", **environment}.items():
        monkeypatch.setenv(name, value)
    terminal = Terminal()
    monkeypatch.setattr(sys, "stdout", terminal)
    print_verdict(lines)
    return terminal.getvalue()


def test_results_are_coloured_on_a_terminal(monkeypatch: pytest.MonkeyPatch) -> None:
    output = print_to_terminal(monkeypatch, "safety  holds_quorum  checked  unknown", "raft: violated (3 nodes)")
    assert output.splitlines() == [
        f"safety  holds_quorum  {ESCAPE}32mchecked{ESCAPE}0m  {ESCAPE}33munknown{ESCAPE}0m",
        f"{ESCAPE}1;31mraft: violated (3 nodes){ESCAPE}0m",
    ]


def test_no_color_turns_colour_off(monkeypatch: pytest.MonkeyPatch) -> None:
    lines = ("safety  small  holds  unknown", "raft: violated (3 nodes)")
    output = print_to_terminal(monkeypatch, *lines, NO_COLOR="1")
    assert re.sub(r"\x1b\[[01]m", "", output).splitlines() == list(lines)  # bold is not a colour


def test_heading_names_the_file_of_a_copied_spec(counter: Path) -> None:
    copy = counter.with_name("edited.elect")
    copy.write_text(COUNTER, encoding="utf-8")
    assert run_cli("check", counter).stdout.startswith("counter (spec ")
    assert run_cli("check", copy).stdout.startswith("counter (edited.elect, spec ")


FORGETFUL = """protocol forgetful
process node:
    durable has_voted: bool = false
    remembers: bool = false
faults: restart
action vote:
    has_voted := true
    remembers := true
safety never_forgets: has_voted implies remembers
check quick: 1 node
"""


@pytest.mark.parametrize("command", [("check",), ("prove", "--nodes", "1")], ids=["check", "prove"])
@pytest.mark.parametrize("faults", ["none", "restart up to 0"])
def test_declared_fault_that_an_option_removes_is_not_covered(command, faults, tmp_path):
    (tmp_path / "spec.elect").write_text(FORGETFUL)
    result = run_cli(*command, "spec.elect", "--faults", faults, cwd=tmp_path)
    assert result.returncode == HOLDS
    assert "restart" in result.stdout.partition("Not covered:")[2]
    assert "oneleader report" not in result.stdout


@pytest.mark.parametrize(("faults", "has_pauses"), [("pause", True), ("pause up to 0", False)])
def test_pauses_are_stated_only_if_they_can_occur(faults, has_pauses, tmp_path):
    (tmp_path / "spec.elect").write_text(TIMED)
    result = run_cli("check", "spec.elect", "--faults", faults, cwd=tmp_path)
    assert ("unbounded pauses" in " ".join(result.stdout.split())) == has_pauses
