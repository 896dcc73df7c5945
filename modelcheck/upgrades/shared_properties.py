"""State the safety properties that both specs declare for a cluster that runs both.

Properties match by name. Where their conditions differ, each process is judged by the spec that it runs, so `n.lsn`
and `n.position` become `if n.runs == new then n.position else n.lsn`. A condition that relates several processes
may differ only in such names, because its parts need not correspond otherwise. If it differs in more, each version is
required only while all processes run its spec.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import pairwise
from typing import Any, NamedTuple

from oneleader.modelcheck.upgrades.merge_specs import Sides
from oneleader.modelcheck.upgrades.shapes import collect_enum_values
from oneleader.modelcheck.upgrades.transitions import Names, UpgradeMode, format_expression
from oneleader.spec import syntax
from oneleader.spec.formatting.format import format_declaration
from oneleader.spec.protocol import FaultKind, PropertyKind, Protocol
from oneleader.spec.source import NOWHERE, Span
from oneleader.spec.traversal import field_names, find_nodes, find_reads, walk_nodes

SELF = "self"
SEVERAL = frozenset((SELF, "another process"))
"""The subjects of an expression that does not belong to one process in one state."""
QUANTIFIERS = syntax.QuantifiedOver | syntax.SetFilter | syntax.MessagesOver | syntax.LeadersOver


class SharedProperty(NamedTuple):
    """A declaration for the mixed cluster. If it `is_partial`, it says nothing while both specs are running."""

    name: str
    text: str
    is_partial: bool
    is_weakened: bool
    """Whether it excludes a fault that only one of the specs excludes."""


def list_shared_names(old: Protocol, new: Protocol) -> frozenset[str]:
    """Return the `safety` properties of both specs, and their `step` properties that read only durable state.

    An upgrade consists of restarts, so a property that excludes them does not apply.
    """

    def select(spec: Protocol) -> set[tuple[str, PropertyKind]]:
        durable = {(kind.name, variable.name) for kind in spec.kinds for variable in kind.variables if variable.durable}
        return {
            (claim.name, claim.kind)
            for claim in spec.properties
            if claim.without.isdisjoint((FaultKind.RESTART, FaultKind.CRASH))
            if claim.kind is PropertyKind.SAFETY
            or (claim.kind is PropertyKind.STEP and find_reads(spec, claim) <= durable)
        }

    return frozenset(name for name, _ in select(old) & select(new))


def iter_forms(
    name: str, sides: Sides, names: Names, mode: UpgradeMode, switching: Sequence[str]
) -> Iterator[SharedProperty]:
    """Yield the forms of a property, the most exact first. `switching` are the process types that switch specs."""
    items = [item for item in find_nodes((sides.old, sides.new), syntax.PropertyItem) if item.name.text == name]
    if len(items) != 2 or str(items[0].kind) != str(items[1].kind):
        return
    old, new = items
    without = tuple({word.text: word for word in (*old.without, *new.without)}.values())
    head = format_declaration(replace(new, body=syntax.Boolean(True, NOWHERE), without=without)).rpartition(":")[0]
    local = f"{names.runs}_of"
    is_weakened = set(map(str, old.without)) != set(map(str, new.without))

    def declare(text: str, *, is_partial: bool = False) -> SharedProperty:
        return SharedProperty(name, f"{head}: {text}", is_partial, is_weakened)

    def require_of_all(test: str) -> str:
        return " and ".join(f"(forall {local} in {kind}: {local}.{names.runs} {test})" for kind in switching) or "true"

    is_step = new.keyword == PropertyKind.STEP.value
    if (merged := _Merger(sides, names).merge(old.body, new.body, is_whole=True)) is not _CONFLICT:
        text = format_expression(merged)
        if mode is UpgradeMode.STOPPED and not is_step:
            text = f"{require_of_all(f'!= {names.stopped}')} implies ({text})"
        if is_step and merged is not new.body:
            # Every switch triggers the merged condition, which matters if it is false when nothing changes.
            no_switch = require_of_all(f"== next({local}.{names.runs})")
            yield declare(f"({text}) or not ({' or '.join([no_switch, *_iter_changes(merged)])})")
        yield declare(text)
    if not is_step:
        cases = ((require_of_all(f"== {value}"), item) for value, item in ((names.old, old), (names.new, new)))
        text = " and ".join(f"({test} implies ({format_expression(item.body)}))" for test, item in cases)
        yield declare(text, is_partial=mode is not UpgradeMode.STOPPED)


def _iter_changes(node: object) -> Iterator[str]:
    """Yield, for each `next(e)` in a part of a syntax tree, the condition that a step changes `e`."""
    if isinstance(node, syntax.CallOf) and node.function.text == "next":
        yield f"{format_expression(node)} != ({format_expression(node.arguments[0])})"
    elif isinstance(node, syntax.QuantifiedOver):
        yield from _iter_changes(node.domain)
        head = f"exists {', '.join(map(str, node.variables))} in {format_expression(node.domain)}"
        yield from (f"({head}: {change})" for change in _iter_changes(node.body))
    elif isinstance(node, syntax.SetFilter):
        yield from _iter_changes(
            syntax.QuantifiedOver("exists", (node.variable,), node.domain, node.condition, NOWHERE)
        )
    else:
        for part in (
            node if isinstance(node, tuple) else (getattr(node, name) for name in field_names(type(node)) or ())
        ):
            yield from _iter_changes(part)


def _list_declared(items: tuple[syntax.Item, ...]) -> list[str]:
    """Return the names of the members, definitions and enumeration values of a spec, in order of appearance."""
    members = (member for item in items if isinstance(item, syntax.ProcessItem) for member in item.members)
    definitions = (item.name.text for item in items if isinstance(item, syntax.DefinitionItem))
    declared = {*(member.name.text for member in members), *definitions, *collect_enum_values(items)}
    return list(dict.fromkeys(word.text for word in find_nodes(items, syntax.Word) if word.text in declared))


def _list_required_parts(node: object) -> tuple[str, ...]:
    """Return the fields of a condition that are true whenever it is."""
    if isinstance(node, syntax.QuantifiedOver) and node.quantifier == "forall":
        return ("body",)
    if isinstance(node, syntax.Binary) and node.operator == "and":
        return ("left", "right")
    return ("inner",) if isinstance(node, syntax.Group) else ()


_CONFLICT = object()


class _Merger:
    def __init__(self, sides: Sides, names: Names) -> None:
        self._runs, self._new = (syntax.Word(name, NOWHERE) for name in (names.runs, names.new))
        items = (*sides.old, *sides.new)
        self._definitions = {item.name.text: item for item in items if isinstance(item, syntax.DefinitionItem)}
        kinds = (item for item in items if isinstance(item, syntax.ProcessItem))
        self._members = {member.name.text for kind in kinds for member in kind.members}
        renamings = sides.renaming.values, sides.renaming.timers, sides.renaming.called
        self._originals = {renamed: name for renaming in renamings for name, renamed in renaming.items()}
        old = [self._originals.get(name, name) for name in _list_declared(sides.old)]
        new = _list_declared(sides.new)
        self._dropped = {name: position for position, name in enumerate(old) if name not in new}
        self._added = {name: position for position, name in enumerate(new) if name not in old}
        self._pairs: set[tuple[int, int]] = set()

    def merge(self, old: Any, new: Any, *, is_whole: bool = False) -> Any:
        """Return the merged form of two corresponding parts of a syntax tree, or `_CONFLICT`.

        `is_whole` tells that the parts must be true on their own, like the body of an outermost `forall`.
        """
        if isinstance(old, syntax.Expression) and isinstance(new, syntax.Expression):
            if format_expression(old) == format_expression(new):
                return new
            if len(subjects := self._find_subjects((old, new))) == 1 and (is_whole or self._is_renamed(old, new)):
                return self._choose_by_spec(min(subjects), old, new)
        if type(old) is not type(new):
            return _CONFLICT
        if isinstance(new, Span):
            return new
        if isinstance(new, tuple):
            parts = tuple(map(self.merge, old, new))
            return parts if len(old) == len(new) and _CONFLICT not in parts else _CONFLICT
        if (names := field_names(type(new))) is None:
            return new if old == new else _CONFLICT
        wholes = _list_required_parts(new) if is_whole else ()
        fields = {name: self.merge(getattr(old, name), getattr(new, name), is_whole=name in wholes) for name in names}
        return _CONFLICT if _CONFLICT in fields.values() else replace(new, **fields)

    def _is_renamed(self, old: syntax.Expression, new: syntax.Expression) -> bool:
        """Return whether two expressions differ only in names that one spec lacks.

        All such names in a property must pair up in the order of their declarations, or the pairing is only a guess.
        """
        before, after = (re.findall(r"\w+|\S", format_expression(part)) for part in (old, new))
        pairs = ((self._originals.get(first, first), second) for first, second in zip(before, after, strict=False))
        renamed = [(first, second) for first, second in pairs if first != second]
        if len(before) != len(after) or not all(a in self._dropped and b in self._added for a, b in renamed):
            return False
        self._pairs.update((self._dropped[first], self._added[second]) for first, second in renamed)
        return all(earlier[0] < later[0] and earlier[1] < later[1] for earlier, later in pairwise(sorted(self._pairs)))

    def _choose_by_spec(self, subject: str, old: syntax.Expression, new: syntax.Expression) -> syntax.Expression:
        process = syntax.NameOf(syntax.Word(subject, NOWHERE), NOWHERE)
        own, other = syntax.NameOf(self._runs, NOWHERE), syntax.FieldOf(process, self._runs, None, NOWHERE)
        runs_new = syntax.Binary("==", own if subject == SELF else other, syntax.NameOf(self._new, NOWHERE), NOWHERE)
        yes, no = (syntax.Group(part, NOWHERE) for part in (new, old))
        return syntax.Group(syntax.IfThenElse(runs_new, yes, no, NOWHERE), NOWHERE)

    def _find_subjects(self, root: object) -> frozenset[str]:
        """Return the names of the processes whose state some expressions read."""
        subjects = set[str]()
        for node in walk_nodes(root):
            if isinstance(node, syntax.NameOf) and node.word.text in self._members:
                subjects.add(SELF)
            elif isinstance(node, syntax.FieldOf):
                is_local = isinstance(node.object, syntax.NameOf) and node.object.word.text not in self._members
                if is_local:
                    subjects.add(format_expression(node.object))
                elif node.name.text in self._members or node.arguments is not None:
                    return SEVERAL
                if node.arguments is not None and self._find_callee_subjects(node.name.text) == SEVERAL:
                    return SEVERAL
            elif isinstance(node, syntax.CallOf):
                subjects |= SEVERAL if node.function.text == "next" else self._find_callee_subjects(node.function.text)
        # The subject could be bound inside the expression.
        has_quantifier = any(isinstance(node, QUANTIFIERS) for node in walk_nodes(root))
        return SEVERAL if has_quantifier and subjects - {SELF} else frozenset(subjects)

    def _find_callee_subjects(self, name: str) -> frozenset[str]:
        subjects = self._find_subjects(self._definitions[name].body if name in self._definitions else ())
        return SEVERAL if subjects - {SELF} else subjects
