"""State the safety properties that both specs declare for a cluster that runs both.

Properties match by name. Where their conditions differ, each process is judged by the spec that it runs, so `n.lsn`
and `n.position` become `if n.runs == new then n.position else n.lsn`. If the difference cannot be assigned to single
processes, each condition is required only while all processes run its spec.
"""

from __future__ import annotations

from collections.abc import Iterator, Sequence
from dataclasses import replace
from typing import Any, NamedTuple

from oneleader.modelcheck.upgrades.merge_specs import Sides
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
    """Yield the forms of a property, the strongest first. `switching` are the process types that switch specs."""
    items = [item for item in find_nodes((sides.old, sides.new), syntax.PropertyItem) if item.name.text == name]
    if len(items) != 2 or str(items[0].kind) != str(items[1].kind):
        return
    old, new = items
    without = tuple({word.text: word for word in (*old.without, *new.without)}.values())
    head = format_declaration(replace(new, body=syntax.Boolean(True, NOWHERE), without=without)).rpartition(":")[0]

    def require_of_all(test: str) -> str:
        local = f"{names.runs}_of"
        return " and ".join(f"(forall {local} in {kind}: {local}.{names.runs} {test})" for kind in switching) or "true"

    is_step = new.keyword == PropertyKind.STEP.value
    if (merged := _Merger(sides, names).merge(old.body, new.body)) is not _CONFLICT:
        text = format_expression(merged)
        if mode is UpgradeMode.STOPPED and not is_step:
            text = f"{require_of_all(f'!= {names.stopped}')} implies ({text})"
        yield SharedProperty(name, f"{head}: {text}", is_partial=False)
    if not is_step:
        cases = ((require_of_all(f"== {value}"), item) for value, item in ((names.old, old), (names.new, new)))
        text = " and ".join(f"({test} implies ({format_expression(item.body)}))" for test, item in cases)
        yield SharedProperty(name, f"{head}: {text}", is_partial=mode is not UpgradeMode.STOPPED)


_CONFLICT = object()


class _Merger:
    def __init__(self, sides: Sides, names: Names) -> None:
        self._runs, self._new = (syntax.Word(name, NOWHERE) for name in (names.runs, names.new))
        items = (*sides.old, *sides.new)
        self._definitions = {item.name.text: item for item in items if isinstance(item, syntax.DefinitionItem)}
        kinds = (item for item in items if isinstance(item, syntax.ProcessItem))
        self._members = {member.name.text for kind in kinds for member in kind.members}

    def merge(self, old: Any, new: Any) -> Any:
        """Return the merged form of two corresponding parts of a syntax tree, or `_CONFLICT`."""
        if isinstance(old, syntax.Expression) and isinstance(new, syntax.Expression):
            if format_expression(old) == format_expression(new):
                return new
            if len(subjects := self._find_subjects((old, new))) == 1:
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
        fields = {name: self.merge(getattr(old, name), getattr(new, name)) for name in names}
        return _CONFLICT if _CONFLICT in fields.values() else replace(new, **fields)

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
