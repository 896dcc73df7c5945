"""Work out what carries over when a running cluster is upgraded from one spec to another.

A node switches specs when it restarts. Durable variables are matched by name: new ones take their initial value, and
removed ones are dropped. So are the fields of a record that has only gained or only lost some. Messages are also
matched by name, and a node ignores those that it does not know.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import NamedTuple

from oneleader.spec import syntax
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.identity import identity, type_form
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Broadcast, Protocol, Send
from oneleader.spec.source import Source, Span
from oneleader.spec.traversal import find_nodes, walk_nodes
from oneleader.spec.types import Type

type Place = tuple[str, str]
"""A process type and the name of one of its variables."""


@immutable
class Initializer:
    """An initializer for a durable variable that only one spec has, computed from the other spec's durable state."""

    name: str
    text: str
    value: syntax.Expression


@immutable
class SpecChange:
    """The differences between an old spec and the new one that replaces it.

    Attributes:
        kept: The durable variables that both specs have.
        begun: The durable variables, and the fields of kept ones, that only the new spec has, apart from constants.
        forgotten: The same for the old spec.
        of_old: The messages that only the old spec has.
        of_new: The messages that only the new spec has.
        values: Initializers for variables that are added by the upgrade or by a rollback. Other added variables take
            their declared initial value.
    """

    old: Protocol
    new: Protocol
    kept: tuple[Place, ...]
    begun: tuple[Place, ...]
    forgotten: tuple[Place, ...]
    of_old: tuple[str, ...]
    of_new: tuple[str, ...]
    values: tuple[Initializer, ...] = ()


class IncompatibleSpecsError(Exception):
    """The two specs are incompatible, so one cannot replace the other.

    `reasons` lists the incompatibilities with suggested fixes. `stop_may_do` is true if a full-cluster restart would
    avoid all of them.
    """

    def __init__(self, reasons: tuple[str, ...], *, stop_may_do: bool = False) -> None:
        super().__init__("; ".join(reasons))
        self.reasons, self.stop_may_do = reasons, stop_may_do


def compare_for_upgrade(
    old: Protocol, new: Protocol, values: tuple[Initializer, ...] = (), *, talk: bool = True
) -> SpecChange:
    """Compare two specs for an upgrade from `old` to `new`.

    Args:
        old: The spec that the cluster runs now.
        new: The spec that replaces it.
        values: Initializers for the durable variables that only one of them has.
        talk: Whether old and new nodes run at the same time, so that their messages must be compatible.

    Raises:
        IncompatibleSpecsError: The specs are incompatible.
    """
    state_problems = tuple(_find_state_incompatibilities(old, new))
    if reasons := (*state_problems, *(_find_wire_incompatibilities(old, new) if talk else ())):
        raise IncompatibleSpecsError(reasons, stop_may_do=not state_problems and len(new.kinds) == 1)
    before, after = map_durable_parts(old), map_durable_parts(new)
    old_messages, new_messages = ({message.name for message in spec.messages} for spec in (old, new))
    return SpecChange(
        old,
        new,
        tuple(variable for variable in after if variable in before),
        tuple(_find_exclusive(new, old)),
        tuple(_find_exclusive(old, new)),
        tuple(message.name for message in old.messages if message.name not in new_messages),
        tuple(message.name for message in new.messages if message.name not in old_messages),
        values,
    )


def _find_exclusive(spec: Protocol, other: Protocol) -> Iterator[Place]:
    """Yield the durable variables, and the fields of shared ones, that `other` lacks."""
    others = map_durable_parts(other)
    for place, parts in map_durable_parts(spec).items():
        if place in others:
            yield from ((place[0], part) for part in parts if part not in others[place])
        elif place not in find_constants(spec):
            yield place


def find_reshaped(old: Protocol, new: Protocol) -> dict[Place, tuple[str, ...]]:
    """Map each durable record whose fields differ between the specs to the parts that both have."""
    before = map_durable_parts(old)
    return {
        place: tuple(part for part in parts if part in before[place])
        for place, parts in map_durable_parts(new).items()
        if before.get(place, parts) != parts
    }


def parse_initializers(texts: Iterable[str], old: Protocol, new: Protocol) -> tuple[Initializer, ...]:
    """Parse initializers such as `epoch = term + 1` for the durable variables that only one spec has.

    Raises:
        SpecError: An initializer is malformed, names another variable, or reads state that is not durable.
    """
    places = map_durable_parts(old).keys() ^ map_durable_parts(new).keys()
    unshared = {name for _, name in places - find_constants(old) - find_constants(new)}
    initializers = []
    for text in texts:
        name, _, value = (part.strip() for part in text.partition("="))
        source = Source("--begin", text)
        if name not in unshared or not value:
            known = ", ".join(f"`{candidate}`" for candidate in sorted(unshared)) or "none"
            message = "expected VARIABLE=VALUE, for a durable variable that only one of the two specs has"
            span = Span(1, 1, 1, len(text) + 1)
            raise SpecError(source, (Diagnostic("E0201", message, span, f"candidates: {known}"),))
        with_value = parse(Source("--begin", f"define begins(): {value}\n")).items[0]
        assert isinstance(with_value, syntax.DefinitionItem)
        source_spec = new if any(name == old_name for _, old_name in map_durable_parts(old)) else old
        words = (part.word.text for part in find_nodes(with_value.body, syntax.NameOf))
        if (lost := next((word for word in words if word in _find_volatile_names(source_spec)), None)) is not None:
            span = Span(1, 1, 1, len(text) + 1)
            message = f"`{lost}` is not durable, so it is lost when a {source_spec.name} node stops"
            raise SpecError(source, (Diagnostic("E0201", message, span, "expected only durable variables"),))
        initializers.append(Initializer(name, value, with_value.body))
    return tuple(initializers)


def _list_discarded(removed: tuple[Place, ...], added: tuple[Place, ...], change: SpecChange) -> list[str]:
    """Return the `removed` variables from which no initializer of the `added` ones reads."""
    values = {item.name: item.value for item in change.values}
    read = {(kind, part.word.text) for kind, name in added for part in find_nodes(values.get(name, ()), syntax.NameOf)}
    return list(dict.fromkeys(name for kind, name in removed if (kind, name) not in read))


def list_upgrade_losses(change: SpecChange) -> list[str]:
    """Return the durable variables whose stored values an upgraded node discards."""
    return _list_discarded(change.forgotten, change.begun, change)


def list_rollback_losses(change: SpecChange) -> list[str]:
    """Return the durable variables whose stored values a node discards when it returns to the old spec."""
    return _list_discarded(change.begun, change.forgotten, change)


def find_constants(protocol: Protocol) -> set[Place]:
    """Return the `given` constants of a spec."""
    return {(kind.name, variable.name) for kind in protocol.kinds for variable in kind.variables if variable.given}


def _find_volatile_names(protocol: Protocol) -> set[str]:
    """Return the declared names of the variables and timers that a restart loses."""
    variables = (
        variable
        for kind in protocol.kinds
        for variable in kind.variables
        if not variable.durable and variable.given is None
    )
    names = {variable.part.of if variable.part is not None else variable.name for variable in variables}
    names |= {timer.name for kind in protocol.kinds for timer in kind.timers}
    return names - {name for _, name in map_durable_parts(protocol)}


def is_founded_anew(change: SpecChange) -> bool:
    """Return whether the upgrade introduces membership change, so that the existing members become the founders."""
    return bool(find_founder_variables(change.new)) and not find_founder_variables(change.old)


def find_unchanged_kinds(old: Protocol, new: Protocol) -> frozenset[str]:
    """Return the process types that behave identically in both specs."""
    names = {kind.name for kind in old.kinds} & {kind.name for kind in new.kinds}
    return frozenset(
        name for name in names if identity(_restrict_to_kind(old, name)) == identity(_restrict_to_kind(new, name))
    )


def find_missing_confirmation(change: SpecChange, leading: Protocol) -> str | None:
    """Return the message that confirms a leader of `leading` if the other spec never sends it, or else None."""
    other = change.old if leading is change.new else change.new
    confirmation = None if leading.leader is None else leading.leader.confirmed_by
    sent = {
        part.message for part in walk_nodes((other.handlers, other.procedures)) if isinstance(part, Send | Broadcast)
    }
    return None if confirmation is None or confirmation.message in sent else confirmation.message


class ConfirmationChange(NamedTuple):
    """A change in the duration of the leader's confirmation timer."""

    timer: str
    old_duration: str
    new_duration: str


def find_confirmation_change(change: SpecChange) -> ConfirmationChange | None:
    """Return the name of the leader's confirmation timer and its old and new durations, if they differ.

    The timer bounds how long a leader considers itself leader. No other node may be elected before it expires, so all
    nodes of a cluster need the same duration. The result is None if the new spec is `timed`.
    """
    leader = change.new.leader
    if leader is None or leader.confirmed_by is None or change.new.timed:
        return None
    name = leader.confirmed_by.timer
    durations = [
        f"{show_duration(timer.low)} .. {show_duration(timer.high)}"
        for spec in (change.old, change.new)
        for timer in spec.kind(leader.kind).timers
        if timer.name == name
    ]
    return ConfirmationChange(name, durations[0], durations[1]) if len(set(durations)) == 2 else None


def _restrict_to_kind(protocol: Protocol, kind: str) -> Protocol:
    """Return the protocol without its messages and without anything that belongs to other process types."""
    leader = protocol.leader if protocol.leader is not None and protocol.leader.kind == kind else None
    handlers = tuple(handler for handler in protocol.handlers if handler.kind == kind)
    return replace(protocol, kinds=(protocol.kind(kind),), messages=(), handlers=handlers, leader=leader)


def _get_durable_types(protocol: Protocol) -> dict[Place, Type]:
    return {
        (kind.name, variable.name): variable.type
        for kind in protocol.kinds
        for variable in kind.variables
        if variable.durable
    }


def map_durable_parts(protocol: Protocol) -> dict[Place, tuple[str, ...]]:
    """Map each durable variable, as declared, to the names of its flattened parts."""
    parts: dict[Place, tuple[str, ...]] = {}
    for kind in protocol.kinds:
        for variable in kind.variables:
            if variable.durable:
                place = kind.name, variable.part.of if variable.part is not None else variable.name
                parts[place] = (*parts.get(place, ()), variable.name)
    return parts


def _find_wire_incompatibilities(old: Protocol, new: Protocol) -> Iterator[str]:
    """Yield the reasons why old and new nodes cannot communicate."""
    if find_founder_variables(new) and not find_founder_variables(old):
        yield "only the new spec has membership change, so its nodes would form a separate cluster"
    before = {message.name: message for message in old.messages}
    for message in new.messages:
        other = before.get(message.name)
        if other is None:
            continue
        hint = "rename the message in the new spec"
        if (other.sender, other.receiver) != (message.sender, message.receiver):
            yield f"`{message.name}` has a different sender or receiver in the new spec; {hint}"
        elif [type_form(type_) for _, type_ in other.parameters] != [
            type_form(type_) for _, type_ in message.parameters
        ]:
            carried = (
                ", ".join(str(type_) for _, type_ in version.parameters) or "nothing" for version in (other, message)
            )
            yield "`{}` carries {} in the old spec and {} in the new one; {}".format(message.name, *carried, hint)


def _find_state_incompatibilities(old: Protocol, new: Protocol) -> Iterator[str]:
    """Yield the reasons why a new node cannot resume from the state of an old one."""
    kinds = {kind.name: kind.ordered for kind in old.kinds}
    if kinds.keys() != {kind.name for kind in new.kinds}:
        names = (", ".join(f"`{kind.name}`" for kind in declared.kinds) for declared in (old, new))
        yield "the specs have different process types ({} versus {}); give corresponding types the same name".format(
            *names
        )
        return
    for kind in new.kinds:
        if kind.ordered != kinds[kind.name]:
            yield f"`{kind.name}` is `ordered` in only one spec; use `ordered` in both or in neither"
    if old.timed != new.timed:
        yield "only one spec models time; use `timed` in both or in neither"
    if find_founder_variables(old) and not find_founder_variables(new):
        yield "only the old spec has membership change, so new nodes would not know the current members"
    if old.leader is None or new.leader is None or old.leader.kind != new.leader.kind:
        yield "the leaders cannot be compared; both specs need a `leader` declaration for the same process type"
    parts = map_durable_parts(old)
    for _, name in sorted((find_constants(old) ^ find_constants(new)) & parts.keys() & map_durable_parts(new).keys()):
        yield f"`{name}` is a `given` constant in one spec and a durable variable in the other; rename one of them"
    for place, shared in find_reshaped(old, new).items():
        # If each spec has a field of its own, one was probably renamed, and its value would be lost.
        if len(shared) < min(len(parts[place]), len(map_durable_parts(new)[place])):
            yield (
                f"the durable variable `{place[1]}` has different fields in the new spec; rename it there, and "
                "carry its value over with --begin"
            )
            return
    if find_founder_variables(new):  # A joining node has never run the old spec.
        old_initial = {
            (kind.name, declared.name): declared.initial
            for kind in old.kinds
            for declared in kind.variables
            if declared.durable
        }
        for kind in new.kinds:
            for declared in kind.variables:
                if (
                    declared.durable
                    and old_initial.get((kind.name, declared.name), declared.initial) != declared.initial
                ):
                    yield (
                        f"joining nodes would start with a different `{declared.name}` in each spec; use the same "
                        "initial value in both"
                    )
    durable = _get_durable_types(old)
    for (kind_name, name), type_ in _get_durable_types(new).items():
        old_type = durable.get((kind_name, name))
        if old_type is not None and type_form(old_type) != type_form(type_):
            yield (
                f"the durable variable `{name}` is `{old_type}` in the old spec and `{type_}` in the new one; rename "
                "it in the new spec"
            )
