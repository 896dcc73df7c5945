"""Generate the spec declarations by which a process switches from one spec to the other."""

from collections.abc import Iterator, Mapping
from enum import Enum
from typing import assert_never

from oneleader.modelcheck.upgrades.merge_specs import Sides
from oneleader.spec import syntax
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError
from oneleader.spec.formatting.format import format_declaration
from oneleader.spec.immutable import immutable
from oneleader.spec.source import NOWHERE
from oneleader.spec.syntax import Word

type Lines = list[str]


class UpgradeMode(Enum):
    """How processes switch between specs.

    Attributes:
        NEVER: No process switches.
        ONCE: Each process switches once, at a restart after the new spec was installed.
        FREELY: Each process switches in either direction at any time. A switch is also a restart.
        STOPPED: All processes stop, and start with the new spec once none is running.
    """

    NEVER = "never"
    ONCE = "once"
    FREELY = "freely"
    STOPPED = "stopped"


@immutable
class Names:
    """The names of the variables, values and declarations that the mixed cluster adds."""

    runs: str
    installed: str
    old: str
    new: str
    leads: str
    stopped: str
    absent: str
    """The variable that holds the processes known to have stopped."""


@immutable
class ExclusiveVariables:
    """The durable variables of one process type that only one spec has, with their values as spec text.

    `old` and `new` give the value on switching to that spec. `old_at_first` and `new_at_first` give the declared
    initial value.
    """

    old: Mapping[str, str]
    new: Mapping[str, str]
    old_at_first: Mapping[str, str]
    new_at_first: Mapping[str, str]


def declare_version_variables(names: Names, mode: UpgradeMode, kind: str) -> Lines:
    """Return the declarations of the variables that track which spec a process runs."""
    values = f"{names.old} | {names.new}"
    match mode:
        case UpgradeMode.NEVER | UpgradeMode.FREELY:
            return [f"durable {names.runs}: {values} = {names.old}"]
        case UpgradeMode.ONCE:
            return [f"durable {name}: {values} = {names.old}" for name in (names.installed, names.runs)]
        case UpgradeMode.STOPPED:
            return [
                f"durable {names.runs}: {values} | {names.stopped} = {names.old}",
                f"durable {names.absent}: set of {kind} = {{}}",
            ]
        case _:
            assert_never(mode)


def name_switch_action(kind: str, *, several: bool) -> str:
    """Return the name of the action that switches specs. It includes the process type if there are `several`."""
    return f"change_{kind}" if several else "change"


def build_switch_handlers(
    names: Names, sides: Sides, mode: UpgradeMode, kind: str, at: str, kept: ExclusiveVariables
) -> Iterator[str]:
    """Yield the handlers that start a process of type `kind` and switch its spec.

    Raises IncompatibleSpecsError.
    """
    suffix = f"_{kind}" if at else ""
    # An action can be declared only once, so the added ones must not have the name of a spec's action or input.
    handlers = (item for item in (*sides.old, *sides.new) if isinstance(item, syntax.HandlerItem))
    requests = {str(handler.name) for handler in handlers if handler.event in ("action", "input")}
    while any(f"{verb}{suffix}" in requests for verb in ("install", "stop_all", "start_all")):
        suffix += "_"
    starts = [_format_start(items, kind) for items in (sides.old, sides.new)]
    resets = [f"{name} := {value}" for name, value in _iter_volatile(sides, kind)]
    resets += _format_stops(sides, kind, f"{names.runs}_key")
    to_new = [*_format_assignments(kept.new), *_format_assignments(kept.old_at_first)]
    to_old = [*_format_assignments(kept.old), *_format_assignments(kept.new_at_first)]
    match mode:
        case UpgradeMode.NEVER:
            yield _format_block(f"on start{at}:", starts[1])  # Its other handlers also come from the new spec.
        case UpgradeMode.ONCE:
            yield (
                f"action install{suffix}{at} if {names.installed} == {names.old}:\n    {names.installed} := {names.new}"
            )
            body = _format_if([(f"{names.runs} != {names.installed}", to_new)]) if to_new else []
            yield _format_block(
                f"on start{at}:", [*body, f"{names.runs} := {names.installed}", *_branch_on_spec(names, starts)]
            )
        case UpgradeMode.FREELY:
            if (action := name_switch_action(kind, several=bool(at))) in requests:
                raise IncompatibleSpecsError(
                    (f"`{action}` is the name of the action that switches specs; rename yours",)
                )
            switches = [
                [*to_new, f"{names.runs} := {names.new}", *resets, *starts[1]],
                [*to_old, f"{names.runs} := {names.old}", *resets, *starts[0]],
            ]
            yield _format_block(f"action {action}{at}:", _branch_on_spec(names, switches))
            yield _format_block(f"on start{at}:", _branch_on_spec(names, starts))
        case UpgradeMode.STOPPED:
            yield (
                f"action stop_all{suffix}{at} if {names.runs} == {names.old}:\n"
                + "\n".join(f"    {line}" for line in (f"{names.runs} := {names.stopped}", *resets))
                + f"\n    broadcast {names.absent}()"
            )
            yield (
                f"on {names.absent}() from who if {names.runs} != {names.new}:\n"
                f"    {names.absent} := {names.absent} + {{who}}"
            )
            all_stopped = f"{names.runs} == {names.stopped} and {names.absent} + {{self}} == {kind}"
            on_scenario = [*to_new, f"{names.absent} := {{}}", f"{names.runs} := {names.new}", *starts[1]]
            yield _format_block(f"action start_all{suffix}{at} if {all_stopped}:", on_scenario)
            yield _format_block(f"on start{at}:", _branch_on_spec(names, starts, all_else=["pass"]))
        case _:
            assert_never(mode)


def _format_block(head: str, body: Lines) -> str:
    return "\n".join([head, *(f"    {line}" for line in body or ["pass"])])


def _format_if(arms: list[tuple[str, Lines]]) -> Lines:
    lines: Lines = []
    for condition, body in arms:
        word = "elif" if lines else "if"
        lines += [f"{word} {condition}:", *(f"    {line}" for line in body or ["pass"])]
    return lines


def _branch_on_spec(names: Names, bodies: list[Lines], all_else: Lines | None = None) -> Lines:
    """Return code that runs the first body under the old spec and the second under the new one."""
    if bodies[0] == bodies[1] and all_else is None:
        return bodies[0]
    return _format_if(
        [(f"{names.runs} == {value}", body) for value, body in zip((names.old, names.new), bodies, strict=True)]
    )


def _format_assignments(values: Mapping[str, str]) -> Lines:
    return [f"{name} := {value}" for name, value in values.items()]


def _iter_members(items: tuple[syntax.Item, ...], kind: str) -> Iterator[syntax.Member]:
    for item in items:
        if isinstance(item, syntax.ProcessItem) and item.name.text == kind:
            yield from item.members


def _iter_volatile(sides: Sides, kind: str) -> Iterator[tuple[str, str]]:
    """Yield the volatile variables, which a restart resets, with their initial values."""
    initial_values: dict[str, str] = {}
    for member in (*_iter_members(sides.new, kind), *_iter_members(sides.old, kind)):
        if isinstance(member, syntax.VariableMember) and not member.durable:
            initial_values.setdefault(member.name.text, format_expression(member.initial))
    yield from initial_values.items()


def _format_stops(sides: Sides, kind: str, key: str) -> Lines:
    """Return the statements that stop all timers. `key` is an unused name."""
    members = (*_iter_members(sides.new, kind), *_iter_members(sides.old, kind))
    stops = (
        f"stop {item.name}" if item.index is None else f"for {key} in {item.index}: stop {item.name}[{key}]"
        for item in members
        if isinstance(item, syntax.TimerMember)
    )
    return list(dict.fromkeys(stops))


def find_initial_values(items: tuple[syntax.Item, ...], kind: str, names: set[str]) -> dict[str, str]:
    """Return the initial values of the named durable variables of a process type."""
    return {
        member.name.text: format_expression(member.initial)
        for member in _iter_members(items, kind)
        if isinstance(member, syntax.VariableMember) and member.durable and member.name.text in names
    }


def _format_start(items: tuple[syntax.Item, ...], kind: str) -> Lines:
    """Return the lines of a process type's `start` handler."""
    starts = (item for item in items if isinstance(item, syntax.HandlerItem) and item.event == "start")
    for item in starts:
        if item.kind is None or item.kind.text == kind:
            return [line[4:] for line in format_declaration(item).split("\n")[1:]]
    return []


def format_expression(expression: syntax.Expression) -> str:
    """Format an expression on one line."""
    item = syntax.DefinitionItem(Word("x", NOWHERE), (), None, expression, NOWHERE)
    return " ".join(format_declaration(item).partition(":")[2].split())
