"""Prepare the declarations of two specs for merging, by renaming those of the old spec that conflict."""

from collections.abc import Iterator
from dataclasses import replace
from typing import Any

from oneleader.modelcheck.upgrades.renaming import Renaming, apply_renaming
from oneleader.modelcheck.upgrades.shapes import collect_enum_values, collect_spellings, find_local_parts, find_shapes
from oneleader.spec import syntax
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError, Place, find_reshaped
from oneleader.spec.formatting import unparse
from oneleader.spec.formatting.format import format_declaration
from oneleader.spec.formatting.pretty import lay_out
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Protocol, Variable
from oneleader.spec.source import NOWHERE
from oneleader.spec.syntax import Word
from oneleader.spec.traversal import find_nodes, transform_tree, walk_nodes
from oneleader.spec.typechecking.flatten import APPEND, FIRST, LAST
from oneleader.spec.typechecking.process_inference import infer_process_types

Item = syntax.Item
QUORUM = "quorum"


@immutable
class Sides:
    """The declarations of both specs, renamed so that they can appear in one spec."""

    old: tuple[Item, ...]
    new: tuple[Item, ...]
    renaming: Renaming
    """The renaming that was applied to the old spec."""
    new_renaming: Renaming
    """The renaming that was applied to the new spec, which affects only locals."""


def rename_apart(old: Protocol, new: Protocol, taken: frozenset[str], prefix: str, *, talk: bool) -> Sides:
    """Rename the declarations of two specs so that they do not conflict.

    `taken` holds additional names to avoid. `prefix` is added to the old spec's conflicting names, with as many
    further underscores as make the results new. `talk` says whether messages with the same name are the same message.
    Raises IncompatibleSpecsError if the specs cannot be merged.
    """
    before, after = (infer_process_types(parse(spec.source)).items for spec in (old, new))
    # With one prefix for all names, the parts of a renamed variable are spelled like its renamed parts.
    old_names = collect_spellings(before, old) | {QUORUM}
    known = old_names | collect_spellings(after, new) | taken
    while any(prefix + name in known for name in old_names):
        prefix += "_"
    values, timers = _find_conflicts(before, after, old, new)
    apart = Renaming(
        values={name: prefix + name for name in values},
        timers={name: prefix + name for name in timers},
        called={name: prefix + name for name in _find_hidden_list_functions(before, after)},
        shapes=find_shapes(before, old),
    )
    if talk:
        _require_same_message_fields(old, new)
    else:
        request_names = [
            item.name.text for item in before if isinstance(item, syntax.HandlerItem) and item.name and _has_name(item)
        ]
        apart = replace(
            apart,
            messages={entry.name: prefix + entry.name for entry in old.messages},
            requests={name: prefix + name for name in request_names},
        )
    before = _define_majority(before, after, old)
    if _defines_quorum(before) and not _defines_quorum(after):
        # In the new spec, `quorum` means the built-in majority.
        apart = replace(apart, called={**apart.called, QUORUM: prefix + QUORUM})
    while True:
        changed = apply_renaming(before, apart)
        new_texts = {_key(item): format_declaration(item) for item in after if _has_name(item)}
        clashes = [
            item
            for item in changed
            if _has_name(item) and new_texts.get(_key(item), format_declaration(item)) != format_declaration(item)
        ]
        if not clashes:
            break
        apart = _extend_renaming(apart, clashes, prefix)
    if QUORUM in apart.called and find_constant_quorum(old) is not None:
        # Only the definition that is called `quorum` may read the constants of other processes.
        problem = f"a switch from a `quorum` that reads constants, as in {old.source.name}, to another one"
        raise IncompatibleSpecsError((f"{problem} cannot be checked; if that is the rollback, pass --no-back",))
    new_shapes = find_shapes(after, new)
    # A local cannot have the name of a variable, and a variable or a value would hide a part of a local.
    hiding = apart.shapes.globals | new_shapes.globals | taken
    locals = {entry.text for item in (*changed, *after) for entry in _iter_variables(item)}
    locals |= {whole for spec in (old, new) for whole, part in find_local_parts(spec) if part in hiding}
    local = _invent_local_names(locals, known | {prefix + name for name in old_names})
    apart, own = replace(apart, local=local), Renaming(local=local, shapes=new_shapes)
    changed, after = _merge_enumerations(apply_renaming(before, apart), apply_renaming(after, own))
    return Sides(changed, after, apart, own)


def _invent_local_names(names: set[str], known: set[str]) -> dict[str, str]:
    """Add underscores to each name until neither it nor any part of it can be one of the `known` names."""
    invented: dict[str, str] = {}
    for name in sorted(names):
        fresh = f"{name}_"
        while any(f"{other}_".startswith(f"{fresh}_") for other in (*known, *invented.values())):
            fresh += "_"
        invented[name] = fresh
    return invented


def _iter_variables(item: Item) -> Iterator[Word]:
    if isinstance(item, syntax.ProcessItem):
        yield from (member.name for member in item.members if not isinstance(member, syntax.TimerMember))


def _find_conflicts(
    before: tuple[Item, ...], after: tuple[Item, ...], old: Protocol, new: Protocol
) -> tuple[set[str], set[str]]:
    """Return the old spec's variables and values, and its timers, that mean something else in the new one.

    The variables include the flattened names of their parts. Raises IncompatibleSpecsError.
    """
    members, others = _index_members(before), _index_members(after)
    parts, other_parts = _index_parts(old), _index_parts(new)
    owners = {(kind, name): place for place in others for kind, name in _spell(place, other_parts)}
    values: set[str] = set()
    timers = _find_retimed_timers(old, new)
    shared_durable: set[str] = set()
    reshaped = find_reshaped(old, new)
    for place, member in members.items():
        name = member.name.text
        for other_place in {owners[spelling] for spelling in _spell(place, parts) if spelling in owners}:
            other = others[other_place]
            if isinstance(member, syntax.TimerMember):
                is_alike = isinstance(other, syntax.TimerMember) and str(other.index) == str(member.index)
                timers |= set() if is_alike else {name}
                continue
            is_kept = all(isinstance(one, syntax.VariableMember) and one.durable for one in (member, other))
            shared_durable |= {name} if is_kept and place not in reshaped else set()
            alike = other_place == place and _have_same_parts(parts.get(place, ()), other_parts.get(place, ()))
            values |= set() if alike and _is_shareable(member, other) else {name}
    old_variables, new_variables = (
        {
            name
            for place, member in declared.items()
            if not isinstance(member, syntax.TimerMember)
            for _, name in _spell(place, index)
        }
        for declared, index in ((members, parts), (others, other_parts))
    )
    values |= old_variables & collect_enum_values(after) | collect_enum_values(before) & new_variables
    # A variable and its parts are renamed together. Another process type may have a variable with one of these names.
    families = [{name for _, name in _spell(place, parts)} for place in parts]
    while related := [family for family in families if family & values and family - values]:
        values = values.union(*related)
    if conflicts := sorted(shared_durable & values):
        raise IncompatibleSpecsError(
            (f"`{conflicts[0]}` means different things in the two specs; rename it in one of them",)
        )
    return values, timers


def _find_retimed_timers(old: Protocol, new: Protocol) -> set[str]:
    """Return the timers of both specs that differ in their duration or are `free` in only one."""
    if old.timing is None or new.timing is None:  # Durations are irrelevant in an untimed spec.
        return set()
    before, after = (
        {(kind.name, timer.name): (timer.low, timer.high) for kind in spec.kinds for timer in kind.timers}
        for spec in (old, new)
    )
    # `free` applies to the timers of that name in all process types.
    common = {name for _, name in before} & {name for _, name in after}
    changed = {place[1] for place, duration in before.items() if after.get(place, duration) != duration}
    return changed | common & (set(old.timing.free) ^ set(new.timing.free))


def _index_parts(protocol: Protocol) -> dict[Place, tuple[Variable, ...]]:
    """Map each variable that has parts to these parts."""
    parts: dict[Place, tuple[Variable, ...]] = {}
    for kind in protocol.kinds:
        for variable in kind.variables:
            if variable.whole is not None:
                parts[kind.name, variable.whole] = (*parts.get((kind.name, variable.whole), ()), variable)
    return parts


def _spell(place: Place, parts: dict[Place, tuple[Variable, ...]]) -> list[Place]:
    """Return the names that a member of a process type occupies, which are its own and those of its parts."""
    return [place, *((place[0], part.name) for part in parts.get(place, ()))]


def _have_same_parts(parts: tuple[Variable, ...], others: tuple[Variable, ...]) -> bool:
    """Return whether two variables consist of the same parts, which the name of a record type does not tell."""
    # `compare_for_upgrade` has compared the types of durable variables.
    return [part.name for part in parts] == [other.name for other in others] and all(
        part.durable or part.type == other.type for part, other in zip(parts, others, strict=True)
    )


def _require_same_message_fields(old: Protocol, new: Protocol) -> None:
    """Raise IncompatibleSpecsError if the specs give different names to a field of a record in a message.

    Fields are sent by position, but the mixed cluster declares each message once and selects its fields by name.
    """
    before, after = (
        {
            (message.name, position): name.removeprefix(part.of)
            for message in spec.messages
            for position, ((name, _), part) in enumerate(zip(message.parameters, message.parts, strict=False))
            if part is not None
        }
        for spec in (old, new)
    )
    for place, name in before.items():
        if after.get(place, name) != name:
            problem = f"`{place[0]}` carries a record with different fields in the new spec; rename the message there"
            raise IncompatibleSpecsError((problem,), stop_may_do=len(new.kinds) == 1)


def _index_members(items: tuple[Item, ...]) -> dict[tuple[str, str], syntax.Member]:
    kinds = (item for item in items if isinstance(item, syntax.ProcessItem))
    return {(kind.name.text, member.name.text): member for kind in kinds for member in kind.members}


def _is_shareable(member: syntax.Member, other: syntax.Member) -> bool:
    """Return whether both specs can share a variable.

    A durable variable must be durable in both. A volatile one must have the same initial value and type, except that
    enumerations may have different values.
    """
    if isinstance(member, syntax.VariableMember) and isinstance(other, syntax.VariableMember):
        if member.durable != other.durable:
            return False
        if member.durable:
            return True  # `succession` has compared the types
        if _render(unparse.unparse_expression(member.initial)) != _render(unparse.unparse_expression(other.initial)):
            return False
        if isinstance(member.type, syntax.Enumeration) and isinstance(other.type, syntax.Enumeration):
            return True
        return _render(unparse.unparse_type(member.type)) == _render(unparse.unparse_type(other.type))
    return _render(unparse.unparse_member(member)) == _render(unparse.unparse_member(other))


def _render(document: Any) -> str:
    return "\n".join(line.code for line in lay_out(document, 0, {}))


# Named declarations --------------------------------------------------------------------------------------------------


def _has_name(item: Item) -> bool:
    """Return whether two declarations of this kind must be identical if they have the same name."""
    if isinstance(item, syntax.HandlerItem):
        return item.event in ("action", "input")
    return isinstance(item, syntax.ProcedureItem | syntax.DefinitionItem | syntax.RecordItem)


def _key(item: Any) -> tuple[str, str]:
    sort = {syntax.HandlerItem: "requests", syntax.RecordItem: "types"}.get(type(item), "called")
    return sort, item.name.text


def _extend_renaming(apart: Renaming, clashes: list[Item], prefix: str) -> Renaming:
    """Extend a renaming by adding `prefix` to the names of the clashing declarations."""
    more: dict[str, dict[str, str]] = {"requests": {}, "types": {}, "called": {}}
    for item in clashes:
        sort, name = _key(item)
        more[sort][name] = prefix + name
    return replace(
        apart,
        requests={**apart.requests, **more["requests"]},
        types={**apart.types, **more["types"]},
        called={**apart.called, **more["called"]},
    )


def _find_hidden_list_functions(before: tuple[Item, ...], after: tuple[Item, ...]) -> set[str]:
    """Return the built-in list functions that only the old spec replaces with definitions of its own.

    Raises IncompatibleSpecsError if the new spec replaces one that the old spec uses.
    """
    old, new = (
        {item.name.text for item in items if isinstance(item, syntax.DefinitionItem)} & {APPEND, FIRST, LAST}
        for items in (before, after)
    )
    if hidden := sorted((new - old) & {call.function.text for call in find_nodes(before, syntax.CallOf)}):
        raise IncompatibleSpecsError(
            (f"one spec defines `{hidden[0]}` and the other uses the built-in function; rename the definition",)
        )
    return old - new


def _define_majority(before: tuple[Item, ...], after: tuple[Item, ...], old: Protocol) -> tuple[Item, ...]:
    """Define the old spec's built-in majority explicitly if only the new spec defines `quorum`.

    Raises IncompatibleSpecsError.
    """
    built_in = [
        definition
        for definition in old.definitions
        if definition.name.partition(":")[0] == QUORUM and definition.span == NOWHERE
    ]
    if not _defines_quorum(after) or not built_in:
        return before
    if len(old.kinds) > 1:
        raise IncompatibleSpecsError(("only one of them defines `quorum`; define it in both",))
    (kind,) = old.kinds
    text = f"define {QUORUM}(s: set of {kind.name}): 2 * size(s) > size({kind.name})\n"
    return (*before, *parse(replace(old.source, text=text)).items)


def _defines_quorum(items: tuple[Item, ...]) -> bool:
    return any(isinstance(item, syntax.DefinitionItem) and item.name.text == QUORUM for item in items)


# Enumerations --------------------------------------------------------------------------------------------------------


def _merge_enumerations(before: tuple[Item, ...], after: tuple[Item, ...]) -> tuple[tuple[Item, ...], tuple[Item, ...]]:
    """Merge enumerations that share a value, because each value must belong to exactly one.

    Inputs get a guard that restricts them to their original values.
    """
    groups: list[list[str]] = []
    for part in walk_nodes((after, before)):
        if isinstance(part, syntax.Enumeration | syntax.TypeItem):
            values = [word.text for word in part.values]
            overlapping = [group for group in groups if set(group) & set(values)]
            joined = list(dict.fromkeys([value for group in overlapping for value in group] + values))
            groups = [group for group in groups if group not in overlapping] + [joined]
    merged = {value: tuple(Word(member, NOWHERE) for member in group) for group in groups for value in group}
    return _name_optional_enumerations(_widen_types(before, merged), _widen_types(after, merged))


def _name_optional_enumerations(
    before: tuple[Item, ...], after: tuple[Item, ...]
) -> tuple[tuple[Item, ...], tuple[Item, ...]]:
    """Declare a name for each enumeration that occurs in an option, where the grammar needs one."""
    inner = (part.of for part in walk_nodes((before, after)) if isinstance(part, syntax.OptionOf))
    declarations = {
        part.values[0].text: syntax.TypeItem(
            Word(f"enumeration_with_{part.values[0].text}", NOWHERE), part.values, NOWHERE
        )
        for part in inner
        if isinstance(part, syntax.Enumeration)
    }

    def change(part: Any) -> Any:
        if isinstance(part, syntax.Enumeration) and (declaration := declarations.get(part.values[0].text)):
            return syntax.NamedType(declaration.name, NOWHERE)
        return part

    return (*transform_tree(before, change), *declarations.values()), (
        *transform_tree(after, change),
        *declarations.values(),
    )


def _widen_types(items: tuple[Item, ...], merged: dict[str, tuple[Word, ...]]) -> tuple[Item, ...]:
    types = {item.name.text: item.values for item in items if isinstance(item, syntax.TypeItem)}

    def own(of: syntax.TypeExpression) -> tuple[Word, ...]:
        match of:
            case syntax.Enumeration(values):
                return values
            case syntax.NamedType(word) if word.text in types:
                return types[word.text]
            case _:
                return ()

    def change(part: Any) -> Any:
        if isinstance(part, syntax.NamedType | syntax.Enumeration) and (values := own(part)):
            return syntax.Enumeration(merged[values[0].text], NOWHERE)
        return part

    result: list[Item] = []
    for item in items:
        if isinstance(item, syntax.TypeItem):
            continue
        if isinstance(item, syntax.HandlerItem) and item.event == "input":
            for parameter in item.parameters:
                assert isinstance(parameter, syntax.Parameter)
                optional = isinstance(parameter.type, syntax.OptionOf)
                values = own(parameter.type.of if isinstance(parameter.type, syntax.OptionOf) else parameter.type)
                if values and len(values) < len(merged[values[0].text]):
                    allowed: list[syntax.Expression] = [syntax.NameOf(word, NOWHERE) for word in values]
                    allowed += [syntax.NoneLiteral(NOWHERE)] if optional else []
                    among = syntax.SetLiteral(tuple(allowed), NOWHERE)
                    item = replace(
                        item,
                        guard=conjoin(
                            syntax.Binary("in", syntax.NameOf(parameter.name, NOWHERE), among, NOWHERE), item.guard
                        ),
                    )
        result.append(transform_tree(item, change))
    return tuple(result)


def conjoin(condition: syntax.Expression, other: syntax.Expression | None) -> syntax.Expression:
    """Return the expression `condition and other`, or just `condition` if `other` is None."""
    if other is None:
        return condition
    loose = isinstance(other, syntax.Binary) and other.operator in ("or", "implies")
    loose = loose or isinstance(other, syntax.QuantifiedOver | syntax.IfThenElse)
    right: syntax.Expression = syntax.Group(other, NOWHERE) if loose else other
    return syntax.Binary("and", condition, right, NOWHERE)
