"""The warning about a limit in `timed` that lacks its fault, and about drift that lacks a limit."""

import re

import pytest

from oneleader import api
from oneleader.spec.analysis.time_assumptions import warn_of_unused_timing
from oneleader.spec.typechecking.overrides import parse_faults
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = """protocol alarm
process node:
    done: bool = false
    timer rest: 2 s
timed: tick 1 s{limits}
faults: {faults}
on start: reset rest
on timeout rest: done := true
safety in_time at node: done implies not armed(rest)
check small: 1 node
"""


def list_warnings(limits, declared, covered):
    protocol = api.parse(SPEC.format(limits=limits, faults=declared))
    return list(warn_of_unused_timing(protocol, protocol.timing, parse_faults(covered, protocol, "--faults")))


@pytest.mark.parametrize(
    ("limits", "declared", "covered", "named"),
    [
        (", drift 1 in 4", "none", "none", ["drift"]),
        (", offset 1 s, pause 2 s", "restart", "restart", ["offset", "pause"]),
        ("", "none", "drift", ["drift"]),
        (", drift 1 in 4", "none", "drift", []),
        (", offset 1 s", "none", "drift", []),
        (", drift 1 in 4, pause 2 s", "drift, pause", "none", []),
        ("", "none", "pause", []),
        ("", "drift", "drift", []),
    ],
)
def test_only_settings_without_effect_are_named(limits, declared, covered, named):
    assert [re.search("`(.*?)`", text)[1] for text in list_warnings(limits, declared, covered)] == named


@pytest.mark.parametrize(
    ("limits", "arguments"),
    [("", ("check", "--strict", "--timed", "drift 1 in 4")), (", drift 1 in 4", ("prove", "--nodes", "1"))],
    ids=["check", "prove"],
)
def test_commands_warn_and_keep_their_status(tmp_path, limits, arguments):
    (spec := tmp_path / "alarm.elect").write_text(SPEC.format(limits=limits, faults="none"))
    result = run_cli(*arguments, str(spec))
    (warning,) = list_warnings(", drift 1 in 4", "none", "none")
    assert result.returncode == 0
    assert warning in " ".join(result.stdout.split())
