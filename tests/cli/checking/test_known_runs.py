"""A plain check fails for a violation that an earlier command has found with another size or other bounds."""

import pytest

from oneleader import api
from oneleader.modelcheck.proof.explain.saved_violations import VIOLATIONS
from tests.support.commands import HOLDS, VIOLATED, run_cli

pytestmark = [pytest.mark.slow, pytest.mark.usefixtures("reused_results", "quickly_compiled")]

START = "protocol known\nprocess node:\n    done: bool = false\n    count: nat = 0\n"
FINISH = "action finish if size(node) != 4: done := true\n"
COUNT = "action add: count := count + 1\n"
QUICK = "check quick: 1 node, count <= 1\n"
LATE = START + COUNT + "safety low: count != 9\nsafety other: not done\n" + QUICK
DEEP = "1 node, count <= 9"
LARGE = "4 nodes, count <= 1"
SPECS = {
    "safety": (LATE, DEEP),
    "runtime error": (LATE.replace("count + 1", "if count == 8 then count - 9 else count + 1"), DEEP),
    "constant": (LATE.replace("    done", "    given odd: bool\n    done").replace("!= 9", "!= 9 or not odd"), DEEP),
    "founders": (
        START
        + "    durable members: set of node = founders\n"
        + COUNT
        + "safety low: size(members) != 2 or size(node) != 4\n"
        + QUICK,
        "4 nodes, 2 founders, count <= 1",
    ),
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


def test_no_run_is_too_long_to_store():
    VIOLATIONS.save("key", text := "step" * 5_000_000)
    assert VIOLATIONS.load("key") == text
