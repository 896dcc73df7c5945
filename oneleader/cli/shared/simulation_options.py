"""Parse the options that the simulating commands share: the cluster size, timer durations and constants."""

from pathlib import Path
from typing import Any

from oneleader.api.comparing import parse_given, parse_timers
from oneleader.cli.output.console import exit_on_error, fail, print_note
from oneleader.cli.shared.given_option import split_given
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.spec.configuration import format_restrictions
from oneleader.spec.protocol import Protocol, Row
from oneleader.spec.typechecking.overrides import check_from


def parse_cluster_sizes(spec: Path, protocol: Protocol, within: str | None) -> tuple[int, ...]:
    """Return the number of processes of each type, from `--within` or by default from the spec's first check."""
    row = parse_cluster_row(spec, protocol, within)
    if within is not None:
        for part in format_restrictions(protocol, row):
            print_note(f"warning: `{part}` is ignored, because this command takes only the sizes from --within")
    return row.sizes[0]


def parse_cluster_row(spec: Path, protocol: Protocol, within: str | None) -> Row:
    """Return the cluster configuration, including its initial members, from `--within` or the spec's first check."""
    if within is None:
        if not protocol.checks:
            fail(f"{spec} has no `check` to take the cluster size from; pass --within '3 nodes'")
        check = protocol.checks[0]
    else:
        with exit_on_error():
            check = check_from(within, protocol, "--within")
        for row in check.rows:
            if row.bounds or row.channel is not None:
                fail("--within: a simulation has no bounds; pass only sizes, such as '3 nodes'")
            if len(row.sizes) > 1:
                fail("--within: expected one size for each process type")
    return check.rows[0]


def split_list(text: str) -> tuple[str, ...]:
    return tuple(map(str.strip, text.split(",")))


def split_numbers(text: str) -> tuple[Any, ...]:
    """Split a comma-separated list. Words that are not numbers are left for the API to reject."""
    return tuple(int(word) if word.isdecimal() else word for word in split_list(text))


def split_timers(texts: tuple[str, ...]) -> dict[str, str]:
    """Split each `--timer NAME=TIMES` into its name and its durations."""
    for text in texts:
        if "=" not in text:
            fail(f"--timer: invalid value {text!r}; expected NAME=DURATION, such as 'election=150 ms .. 300 ms'")
    return {name: times for name, _, times in (text.partition("=") for text in texts)}


def parse_timer_durations(protocol: Protocol, texts: tuple[str, ...]) -> dict[str, tuple[float, float]]:
    """Return the shortest and the longest duration of each `--timer`, in seconds."""
    with exit_on_error():
        return parse_timers(protocol, split_timers(texts))


def parse_given_values(protocol: Protocol, sizes: tuple[int, ...], texts: tuple[str, ...]) -> Beginning:
    """Return the values of the spec's constants, from `--given` or by default consecutive ones."""
    with exit_on_error():
        return parse_given(protocol, sizes, split_given(texts))
