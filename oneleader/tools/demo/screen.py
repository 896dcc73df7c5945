"""Render the demo's terminal display."""

from collections.abc import Iterable, Sequence
from typing import Any, assert_never

from rich.console import Group, RenderableType
from rich.table import Table
from rich.text import Text

from oneleader.codegen.python.names import attribute_name
from oneleader.spec.protocol import ProcessKind, Variable
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
)
from oneleader.tools.demo.cluster import Cluster, Member
from oneleader.tools.demo.events import LeadershipHistory

KEYS = "k kill  p pause  r resume  s restart  c cut  h heal (then a number, or a for all)   q quit"
STYLES = {"runs": "green", "paused": "yellow", "dead": "red"}


def render_screen(
    kinds: Sequence[ProcessKind],
    cluster: Cluster,
    story: LeadershipHistory,
    told: Sequence[str],
    asked: str,
    now: float,
) -> Group:
    """Render the whole screen. `told` holds the latest events, and `asked` is the prompt for a pending key."""
    current = story.get_current_leader()
    if current is None:
        head = Text("no leader", "bold red")
        if story.vacant is not None:
            head.append(f" for {now - story.vacant:.1f} s", "default")
    elif len(story.leading) > 1:
        head = Text(story.describe_rivals(), "bold red")
    else:
        name, token, since = current
        head = Text(f"{name} is the leader (token {token})", "bold green")
        head.append(f" for {now - since:.1f} s", "default")
    parts: list[RenderableType] = [head]
    for kind in kinds:
        of_kind = [member for member in cluster.members.values() if member.name.rstrip("0123456789") == kind.name]
        parts.append(render_table(kind, of_kind, len(kinds) > 1))
    parts += [Text(line, "dim") for line in told]
    return Group(*parts, Text(asked or KEYS, "bold" if asked else "dim"))


def render_table(kind: ProcessKind, members: Iterable[Member], numbered: bool) -> Table:
    """Render one row per node. If `numbered` is true, each name is prefixed with the node's number."""
    variables = [variable for variable in kind.variables if not isinstance(variable.type, SetType | MapType)]
    grid = Table(box=None, padding=(0, 2, 0, 0))
    for title in (
        "",
        "process",
        "leader",
        *(variable.name for variable in variables),
        "sent",
        "received",
        "connected to",
    ):
        grid.add_column(title, justify="right" if title in ("sent", "received") else "left")
    for member in members:
        condition = Text("running" if member.condition == "runs" else member.condition, STYLES[member.condition])
        if member.cut:
            condition.append(", cut off", "yellow")
        leads = Text("" if member.token is None else f"token {member.token}", "bold green")
        values = [_format_variable(member, variable) for variable in variables]
        name = f"{member.number} {member.name}" if numbered else member.name
        grid.add_row(name, condition, leads, *values, str(member.sent), str(member.received), _format_peers(member))
    return grid


def _format_variable(member: Member, variable: Variable) -> str:
    if member.status is None:
        return ""
    return format_value(member.status["state"].get(attribute_name(variable.name)), variable.type)


def format_value(value: Any, of: Type) -> str:
    """Format a value in the syntax of the spec. Process names arrive already formatted by the node."""
    match of:
        case OptionType():
            return "none" if value is None else format_value(value, of.of)
        case BoolType() | EnumType() | NatType() | IntType() | NumberType() | ProcessType() | SetType() | MapType():
            return str(value).lower() if isinstance(value, bool) else str(value)
        case _:
            assert_never(of)


def _format_peers(member: Member) -> str:
    if member.status is None:
        return ""
    return " ".join(name for name, is_connected in member.status["connected"].items() if is_connected) or "nobody"
