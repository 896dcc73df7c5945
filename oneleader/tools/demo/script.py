"""Parse demo scripts such as `kill leader; wait; restart all`."""

import re
from collections.abc import Sequence
from typing import Literal, assert_never, get_args

from oneleader.runtime.configuration.durations import DurationError, parse_duration
from oneleader.spec.immutable import immutable

Verb = Literal["kill", "pause", "resume", "restart", "cut", "heal"]
type Whom = int | Literal["leader", "all"]
"""The target of an action. Nodes are numbered from 1."""

EXPECTED = (
    "expected `wait`, or one of `kill`, `pause`, `resume`, `restart`, `cut` and `heal` followed by a target "
    "(a node's name or number, `leader` or `all`)"
)


class ScriptError(Exception):
    """The script is invalid. The message names the step and the expected syntax."""


@immutable
class Action:
    """An action on nodes. Cutting a node cuts all links between it and the others."""

    verb: Verb
    whom: Whom


@immutable
class Wait:
    """Wait for `seconds` or, if that is None, for a leader with a higher token than any before the last action."""

    seconds: float | None = None


Step = Action | Wait


def parse_script(text: str, names: Sequence[str]) -> tuple[Step, ...]:
    """Parse a script for the nodes `names`. Raise `ScriptError` if it is invalid."""
    return tuple(_parse_step(part.strip(), names) for part in text.split(";") if part.strip())


def format_step(step: Step) -> str:
    """Format a step in the script syntax."""
    match step:
        case Action(verb, whom):
            return f"{verb} {whom}"
        case Wait(seconds):
            return "wait" if seconds is None else f"wait {seconds:g} s"
        case _:
            assert_never(step)


def _parse_step(part: str, names: Sequence[str]) -> Step:
    verb, _, rest = part.partition(" ")
    rest = rest.strip()
    if verb == "wait":
        try:
            return Wait(parse_duration(f"{rest} s" if re.fullmatch(r"[0-9.]+", rest) else rest) if rest else None)
        except DurationError:
            raise ScriptError(f"`{part}`: expected `wait` or `wait 2 s`") from None
    for known in get_args(Verb):
        if verb == known:
            return Action(known, _parse_target(part, rest, names))
    raise ScriptError(f"`{part}`: {EXPECTED}")


def _parse_target(part: str, text: str, names: Sequence[str]) -> Whom:
    if text == "leader":
        return "leader"
    if text == "all":
        return "all"
    if text in names:
        return names.index(text) + 1
    if text.isdecimal() and 1 <= int(text) <= len(names):
        return int(text)
    raise ScriptError(
        f"`{part}`: invalid target; expected one of {', '.join(names)}, a number up to {len(names)}, `leader` or `all`"
    )
