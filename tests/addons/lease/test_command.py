"""`oneleader lease` from the command line: precedence of settings, exit statuses and JSON."""

import json
from pathlib import Path
from typing import Any

import msgspec
import pytest

from oneleader.addons.lease.as_json import LeaseFile
from oneleader.addons.lease.client_go import KUBERNETES, RENEWAL_SPEC
from oneleader.addons.lease.electors import ELECTORS
from tests.compiler import needs_compiler
from tests.support.commands import Result, run_cli

pytestmark = pytest.mark.slow

RELEASED_KEYS = {
    *("elector", "library", "settings", "exit_status", "two_at_work", "two_at_work_for", "long_enough"),
    *("pause_for_two", "again_within", "outage_survived", "trace"),
}
SAFE, UNSAFE, UNCLEAR, REJECTED = (f"--leader-elect-lease-duration={value}" for value in ("30s", "15s", "15", "5s"))


def run_lease(*arguments: str, stdin: str | bytes = "") -> Result:
    return run_cli("lease", *arguments, stdin=stdin)


def run_json(*arguments: str, stdin: str | bytes = "") -> dict[str, Any]:
    result = run_lease("kubernetes", "--json", *arguments, stdin=stdin)
    document: dict[str, Any] = json.loads(result.stdout)
    msgspec.convert(document, LeaseFile)
    assert document["exit_status"] == result.returncode
    assert document.keys() >= RELEASED_KEYS
    return document


def make_manifest(*flags: str) -> str:
    return "---\n".join(
        f"kind: Pod\nmetadata: {{name: p{index}}}\nspec: {{containers: [{{name: c, args: ['{flag}']}}]}}\n"
        for index, flag in enumerate(flags)
    )


@needs_compiler
def test_options_override_file_and_file_overrides_defaults(tmp_path: Path) -> None:
    file = tmp_path / "deployment.yaml"
    file.write_bytes(b"\xef\xbb\xbfargs:\r\n- --lease-duration={{ .lease }}\r\n- --renew-deadline=8s\r\n")
    rejected = run_lease("kubernetes", "--from", str(file))
    assert rejected.returncode == 2
    assert f"{file}:2:" in rejected.stderr
    assert "--duration" in rejected.stderr

    document = run_json("--from", str(file), "--duration", "30s", "--drain", "3s")
    assert [document["settings"][name] for name in ("duration", "renew", "retry", "drain")] == [30000, 8000, 2000, 3000]
    sources = document["programs"][0]["sources"]
    assert [sources[name]["kind"] for name in ("duration", "renew", "retry")] == ["option", "file", "default"]
    assert sources["renew"]["line"] == 3


@needs_compiler
@pytest.mark.parametrize(
    ("flags", "statuses", "status"),
    [
        ((SAFE, SAFE), [0, 0], 0),
        ((SAFE, UNSAFE), [0, 1], 1),
        ((UNSAFE, SAFE), [1, 0], 1),
        ((SAFE, UNCLEAR), [0, 2], 2),
        ((REJECTED, UNSAFE), [2, 1], 2),
    ],
)
def test_exit_status_is_the_worst_over_programs(flags: tuple[str, ...], statuses: list[int], status: int) -> None:
    document = run_json("--from", "-", "--renew", "10s", "--retry", "2s", stdin=make_manifest(*flags))
    assert [program["exit_status"] for program in document["programs"]] == statuses
    assert (document["exit_status"], document["two_at_work"]) == (status, 1 in statuses)


@needs_compiler
def test_text_names_each_program_and_the_line_of_each_value() -> None:
    output = run_lease("kubernetes", "--from", "-", stdin=make_manifest(SAFE, UNSAFE)).stdout
    expected = ["Pod p0", "standard input:3", "no split brain", "Pod p1", "standard input:7", "SPLIT BRAIN", "25s"]
    positions = [output.index(part) for part in expected]
    assert positions == sorted(positions)


@needs_compiler
@pytest.mark.parametrize(
    ("flag", "options", "status"),
    [(SAFE, [], 3), (SAFE, ["--renew", "10s"], 3), (SAFE, ["--renew", "10s", "--retry", "2s"], 0), (UNSAFE, [], 1)],
)
def test_verdict_is_conditional_on_unread_sources(flag: str, options: list[str], status: int) -> None:
    script = f"#!/bin/sh\nmanager {flag} $EXTRA_ARGS\n"
    document = run_json("--from", "-", *options, stdin=script)
    assert (document["exit_status"], document["conditional"]) == (status, True)
    assert document["programs"][0]["unread_sources"] == [{"description": "`$EXTRA_ARGS`", "line": 2}]

    output = run_lease("kubernetes", "--from", "-", *options, stdin=script).stdout
    assert "not read: `$EXTRA_ARGS`, standard input:2" in output
    assert "PROVIDED THAT" in output
    assert ("UNKNOWN" in output) is (status == 3)
    assert ("--retry TIME" in output) is (status != 0)


def test_uncertain_variable_error_names_lines_and_option() -> None:
    script = 'L=60s\nif [ "$FAST" ]; then L=12s; fi\nmanager --leader-elect-lease-duration=$L\n'
    result = run_lease("kubernetes", "--from", "-", stdin=script)
    assert result.returncode == 2
    assert "lines 1 and 2" in result.stderr
    assert "pass --duration TIME" in result.stderr


def test_error_names_every_option_that_is_needed() -> None:
    result = run_lease("kubernetes", "--from", "-", stdin="leaseDuration: 5\nrenewDeadline: 3\nretryPeriod: 1\n")
    assert result.returncode == 2
    assert all(part in result.stderr for part in ("--duration", "--renew", "--retry", ":1:", ":2:", ":3:"))


def test_control_characters_from_the_file_are_escaped() -> None:
    result = run_lease("kubernetes", "--from", "-", stdin='leaseDuration: "$\\e[2J"')
    assert result.returncode == 2
    assert "\\x1b" in result.stderr


@needs_compiler
@pytest.mark.parametrize(
    ("arguments", "stdin"),
    [(["--release-on-cancel"], ""), (["--from", "-"], "leader.election.release-on-cancel=true\n")],
)
def test_release_on_cancel_from_option_or_file(arguments: list[str], stdin: str) -> None:
    document = run_json(*arguments, "--duration", "30s", stdin=stdin)
    assert document["settings"]["release_on_cancel"] is True
    assert document["exit_status"] == 1


@needs_compiler
def test_lease_without_margin_is_not_reported_as_an_overlap() -> None:
    result = run_lease("kubernetes", "--duration", "24s")
    assert result.returncode == 1
    assert "the lease leaves no margin" in result.stdout
    assert "for up to 0 ms" not in result.stdout


@pytest.mark.exhaustive_cases(
    "etcd --ttl 2s-both can stay active for up to 3 s after the network stops losing messages"
)
@needs_compiler
@pytest.mark.parametrize(
    ("arguments", "line"),
    [
        ("kubernetes", "both can be active for up to 9 s"),
        ("etcd --ttl 2s", "both can stay active for up to 3 s after the network stops losing messages"),
    ],
)
def test_overlap_says_what_it_measures(arguments: str, line: str) -> None:
    assert f"  {line}" in run_lease(*arguments.split()).stdout.splitlines()


@needs_compiler
def test_drain_may_be_zero() -> None:
    document = run_json("--duration", "24s", "--drain", "0s")
    assert (document["settings"]["drain"], document["exit_status"]) == (0, 0)


@needs_compiler
def test_counterexample_replays(tmp_path: Path) -> None:
    trace = tmp_path / "trace.json"
    trace.write_text(json.dumps(run_json("--duration", "20s")["trace"]))
    result = run_cli("replay", str(RENEWAL_SPEC), str(trace))
    assert result.returncode == 0, result.output


@pytest.mark.parametrize(
    "arguments",
    [
        "kubernetes --drain -1s",
        "kubernetes --api-delay 0s",
        "kubernetes --renew 0s",
        "kubernetes --duration 10s",
        "kubernetes --duration 999999h",
        "kubernetes --exact-ttl",
        "kubernetes --from /nonexistent",
        "etcd --ttl 1500ms",
        "etcd --renew 1s",
        "etcd --drain 0s",
        "zookeeper --ttl 0s",
        "consul --release-on-cancel",
        "consul --from -",
        "redis --exact-ttl",
    ],
)
def test_invalid_options_exit_with_status_2(arguments: str) -> None:
    assert run_lease(*arguments.split()).returncode == 2


def test_help_lists_the_default_of_each_elector() -> None:
    text = " ".join(run_lease("--help").output.split())
    electors = (KUBERNETES, *ELECTORS.values())
    assert ", ".join(f"{elector.name} {elector.defaults.duration // 1000}s" for elector in electors) in text


@needs_compiler
def test_safe_verdict_assumes_that_release_on_cancel_is_off() -> None:
    arguments = ("kubernetes", "--duration", "30s")
    safe, unsafe = (
        json.loads(run_lease(*arguments, *more, "--json").stdout) for more in ((), ("--release-on-cancel",))
    )
    assert (safe["exit_status"], unsafe["exit_status"]) == (0, 1)
    (assumption,) = set(safe["assumptions"]) - set(unsafe["assumptions"])
    assert "--release-on-cancel" in assumption
    assert assumption in run_lease(*arguments).stdout
