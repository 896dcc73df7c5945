"""Rename identifiers in a spec's syntax tree, so that it can be merged with another spec."""

from __future__ import annotations

from collections.abc import Iterable, Mapping
from dataclasses import field, replace
from typing import Any, TypeVar

from oneleader.spec import syntax
from oneleader.spec.immutable import immutable
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.traversal import field_names

Part = TypeVar("Part")
Names = Mapping[str, str]


@immutable
class Renaming:
    """Maps from old names to new ones, by namespace. Process types are never renamed.

    `values` covers variables and enumeration values, `called` definitions and procedures, and `requests` actions and
    inputs.
    """

    values: Names = field(default_factory=dict)
    timers: Names = field(default_factory=dict)
    called: Names = field(default_factory=dict)
    types: Names = field(default_factory=dict)
    requests: Names = field(default_factory=dict)
    messages: Names = field(default_factory=dict)
    local: Names = field(default_factory=dict)


def apply_renaming(part: Part, by: Renaming) -> Part:
    """Apply a renaming to a syntax node or a tuple of nodes."""
    result: Part = _Renamer(by).rename(part, frozenset(), frozenset())
    return result


def _rename(word: Word, names: Names) -> Word:
    return Word(names.get(word.text, word.text), word.span)


def _collect_names(words: Iterable[Word | syntax.Parameter]) -> frozenset[str]:
    return frozenset(element.text if isinstance(element, Word) else element.name.text for element in words)


@immutable
class _Renamer:
    by: Renaming

    def rename(self, part: Any, bound: frozenset[str], processes: frozenset[str]) -> Any:
        """Rename a subtree. `bound` holds the local names in scope, and `processes` those that range over processes."""
        if isinstance(part, tuple):
            children = []
            for element in part:
                children.append(self.rename(element, bound, processes))
                if isinstance(element, syntax.LetStatement | syntax.ChooseStatement):
                    bound |= {element.name.text}
            return tuple(children)
        names = field_names(type(part))
        if names is None or isinstance(part, Span | Word):
            return part
        here, over = _find_bindings(part)
        bound, processes = bound | here | over, (processes - here) | over
        parts = {name: self.rename(getattr(part, name), bound, processes) for name in names}
        return self._rename_node(replace(part, **parts), bound, processes)

    def _rename_node(self, part: Any, bound: frozenset[str], processes: frozenset[str]) -> Any:
        by = self.by
        match part:
            case syntax.NameOf(word):
                return replace(part, word=_rename(word, by.local if word.text in bound else by.values))
            case syntax.CallOf(function):
                return replace(part, function=_rename(function, by.called))
            case syntax.FieldOf(_, name, None):
                return replace(part, name=_rename(name, by.values)) if _is_process(part, by, processes) else part
            case syntax.FieldOf(_, name):
                return replace(part, name=_rename(name, by.called))
            case syntax.SetFilter(variable) | syntax.ForStatement(variable):
                return replace(part, variable=_rename(variable, by.local))
            case syntax.QuantifiedOver(_, variables):
                return replace(part, variables=tuple(_rename(word, by.local) for word in variables))
            case syntax.MessagesOver():
                return self._rename_underway(part)
            case syntax.LeadersOver(_, process, token):
                return replace(part, process=_rename(process, by.local), token=_rename(token, by.local))
            case syntax.LetStatement(name) | syntax.ChooseStatement(name):
                return replace(part, name=_rename(name, by.local))
            case syntax.NamedType(word):
                return replace(part, word=_rename(word, by.types))
            case syntax.Enumeration(values):
                return replace(part, values=tuple(_rename(word, by.values) for word in values))
            case syntax.AssignStatement(target):
                return replace(part, target=_rename(target, by.values))
            case syntax.TimerStatement(timer=timer, since=since):
                return replace(part, timer=_rename(timer, by.timers), since=since and _rename(since, by.timers))
            case syntax.SendStatement(message) | syntax.BroadcastStatement(message):
                return replace(part, message=_rename(message, by.messages))
            case syntax.MessageItem(name):
                return replace(part, name=_rename(name, by.messages))
            case syntax.CallStatement(procedure):
                return replace(part, procedure=_rename(procedure, by.called))
            case syntax.VariableMember(name) | syntax.GivenMember(name):
                return replace(part, name=_rename(name, by.values))
            case syntax.TimerMember(name):
                return replace(part, name=_rename(name, by.timers))
            case syntax.TypeItem(name, values):
                return replace(
                    part, name=_rename(name, by.types), values=tuple(_rename(word, by.values) for word in values)
                )
            case syntax.RecordItem(name):
                return replace(part, name=_rename(name, by.types))
            case syntax.HandlerItem():
                return self._rename_handler(part)
            case syntax.ProcedureItem(name) | syntax.DefinitionItem(name):
                return replace(part, name=_rename(name, by.called), parameters=self._rename_parameters(part.parameters))
            case syntax.WritesItem(variable=variable):
                return replace(part, variable=_rename(variable, by.values))
            case _:
                return part

    def _rename_underway(self, part: syntax.MessagesOver) -> syntax.MessagesOver:
        messages, local = self.by.messages, self.by.local
        later = part.later
        return replace(
            part,
            message=_rename(part.message, messages),
            names=self._rename_parameters(part.names),
            sender=_rename(part.sender, local),
            receiver=_rename(part.receiver, local),
            later=later and (later[0], _rename(later[1], messages), self._rename_parameters(later[2])),
        )

    def _rename_handler(self, item: syntax.HandlerItem) -> syntax.HandlerItem:
        by = self.by
        names = {"timeout": by.timers, "message": by.messages, "action": by.requests, "input": by.requests}.get(
            item.event, {}
        )
        return replace(
            item,
            name=item.name and _rename(item.name, names),
            parameters=self._rename_parameters(item.parameters),
            sender=item.sender and _rename(item.sender, self.by.local),
        )

    def _rename_parameters(self, parameters: Any) -> Any:
        return tuple(
            _rename(element, self.by.local)
            if isinstance(element, Word)
            else replace(element, name=_rename(element.name, self.by.local))
            for element in parameters
        )


def _find_bindings(part: Any) -> tuple[frozenset[str], frozenset[str]]:
    """Return the local names that a node binds: ordinary ones, and those for processes whose variables can be read."""
    nothing: frozenset[str] = frozenset()
    match part:
        case syntax.SetFilter(variable):
            return nothing, frozenset({variable.text})
        case syntax.QuantifiedOver(_, variables):
            return nothing, _collect_names(variables)
        case syntax.MessagesOver(_, _, names, sender, receiver, later):
            return _collect_names((*names, *(later[2] if later is not None else ()))), _collect_names(
                (sender, receiver)
            )
        case syntax.LeadersOver(_, process, token):
            return _collect_names((token,)), _collect_names((process,))
        case syntax.ForStatement(variable):
            return frozenset({variable.text}), nothing
        case syntax.HandlerItem(parameters=parameters, sender=sender):
            return _collect_names((*parameters, *((sender,) if sender is not None else ()))), nothing
        case syntax.ProcedureItem(_, parameters) | syntax.DefinitionItem(_, parameters):
            return _collect_names(parameters), nothing
        case _:
            return nothing, nothing


def _is_process(part: syntax.FieldOf, by: Renaming, processes: frozenset[str]) -> bool:
    """Return whether a field access reads a process's variable, not a record's field. Its object is already renamed."""
    if isinstance(part.object, syntax.SelfLiteral):
        return True
    return isinstance(part.object, syntax.NameOf) and part.object.word.text in {
        by.local.get(element, element) for element in processes
    }
