"""Prepare the declarations of two specs for merging, by renaming those of the old spec that conflict."""

from __future__ import annotations

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import Any

from oneleader.modelcheck.upgrades.renaming import Renaming, apply_renaming
from oneleader.spec import syntax, unparse
from oneleader.spec.format import format_declaration
from oneleader.spec.immutable import immutable
from oneleader.spec.parser import parse
from oneleader.spec.pretty import lay_out
from oneleader.spec.process_inference import infer_process_types
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.syntax import Word
from oneleader.spec.traversal import transform_tree, walk_nodes
from oneleader.spec.upgrade import IncompatibleSpecsError

Item = syntax.Item
QUORUM = "quorum"


@immutable
class Sides:
    """The declarations of both specs, renamed so that they can appear in one spec."""

    old: tuple[Item, ...]
    new: tuple[Item, ...]
    renaming: Renaming
    """The renaming that was applied to the old spec."""


def rename_apart(old: Protocol, new: Protocol, taken: frozenset[str], prefix: str, *, talk: bool) -> Sides:
    """Rename the declarations of two specs so that they do not conflict.

    `taken` holds additional variable names to avoid, and `prefix` is added to the old spec's conflicting names.
    `talk` says whether messages with the same name are the same message. Raises IncompatibleSpecsError if the specs
    cannot be merged.
    """
    before, after = (infer_process_types(parse(spec.source)).items for spec in (old, new))
    apart = _rename_conflicts(before, after, prefix, timed=old.timed)
    if not talk:
        known = {message.name for entry in (old, new) for message in entry.messages}
        request_names = [
            item.name.text for item in before if isinstance(item, syntax.HandlerItem) and item.name and _has_name(item)
        ]
        apart = replace(
            apart,
            messages={entry.name: _make_fresh_name(prefix + entry.name, known) for entry in old.messages},
            requests={name: prefix + name for name in request_names},
        )
    before = _define_majority(before, after, old)
    if _defines_quorum(before) and not _defines_quorum(after):
        # In the new spec, `quorum` means the built-in majority.
        apart = replace(apart, called={QUORUM: prefix + QUORUM})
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
    variables = {entry.text for item in (*changed, *after) for entry in _iter_variables(item)} | taken
    local = {name: _make_fresh_name(f"{name}_", variables) for name in variables}
    changed = apply_renaming(before, replace(apart, local=local))
    after = apply_renaming(after, Renaming(local=local))
    changed, after = _merge_enumerations(changed, after)
    return Sides(changed, after, replace(apart, local=local))


def _make_fresh_name(name: str, taken: Iterable[str]) -> str:
    taken = set(taken)
    while name in taken:
        name += "_"
    return name


def _iter_variables(item: Item) -> Iterator[Word]:
    if isinstance(item, syntax.ProcessItem):
        yield from (member.name for member in item.members if not isinstance(member, syntax.TimerMember))


def _rename_conflicts(before: tuple[Item, ...], after: tuple[Item, ...], prefix: str, *, timed: bool) -> Renaming:
    """Rename the old spec's variables, values and timers that mean something else in the new one.

    Raises IncompatibleSpecsError.
    """
    members, others = _index_members(before), _index_members(after)
    values: set[str] = set()
    timers: set[str] = set()
    shared_durable: set[str] = set()
    for (kind, name), member in members.items():
        other = others.get((kind, name))
        if other is None:
            continue
        if isinstance(member, syntax.TimerMember):
            # Durations are irrelevant in an untimed spec.
            differ = timed and _render(unparse.unparse_member(member)) != _render(unparse.unparse_member(other))
            timers |= {name} if differ or not isinstance(other, syntax.TimerMember) else set()
        elif _is_shareable(member, other):
            shared_durable |= {name} if isinstance(member, syntax.VariableMember) and member.durable else set()
        else:
            values.add(name)
    old_variables, new_variables = (
        {word.text for item in items for word in _iter_variables(item)} for items in (before, after)
    )
    old_values, new_values = (_collect_enum_values(items) for items in (before, after))
    values |= old_variables & new_values | old_values & new_variables
    if conflicts := sorted(shared_durable & values):
        raise IncompatibleSpecsError(
            (f"`{conflicts[0]}` means different things in the two specs; rename it in one of them",)
        )
    known = old_variables | new_variables | old_values | new_values
    return Renaming(
        values={name: _make_fresh_name(prefix + name, known) for name in values},
        timers={name: _make_fresh_name(prefix + name, {name for _, name in (*members, *others)}) for name in timers},
    )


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


def _collect_enum_values(items: tuple[Item, ...]) -> set[str]:
    """Return the values of all enumerations."""
    enumerations = (part for part in walk_nodes(items) if isinstance(part, syntax.Enumeration | syntax.TypeItem))
    return {word.text for enumeration in enumerations for word in enumeration.values}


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
    return _widen_types(before, merged), _widen_types(after, merged)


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
