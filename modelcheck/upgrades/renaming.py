"""Rename identifiers in a spec's syntax tree, so that it can be merged with another spec."""

from collections.abc import Mapping
from dataclasses import field, replace
from typing import Any

from oneleader.modelcheck.upgrades.shapes import Scope, Shapes, bind_parameters
from oneleader.spec import syntax
from oneleader.spec.immutable import immutable
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.traversal import field_names

type Names = Mapping[str, str]


@immutable
class Renaming:
    """Maps from old names to new ones, by namespace. Process types are never renamed.

    `values` covers variables, their flattened parts and enumeration values, `called` definitions and procedures, and
    `requests` actions and inputs. The parts of a local follow the local. `shapes` describes the spec to be renamed.
    """

    values: Names = field(default_factory=dict)
    timers: Names = field(default_factory=dict)
    called: Names = field(default_factory=dict)
    types: Names = field(default_factory=dict)
    requests: Names = field(default_factory=dict)
    messages: Names = field(default_factory=dict)
    local: Names = field(default_factory=dict)
    shapes: Shapes = field(default_factory=Shapes)


def apply_renaming[Part](part: Part, by: Renaming) -> Part:
    """Apply a renaming to a syntax node or a tuple of nodes."""
    result: Part = _Renamer(by).rename(part, {})
    return result


def _rename(word: Word, names: Names) -> Word:
    return Word(names.get(word.text, word.text), word.span)


@immutable
class _Renamer:
    by: Renaming

    def rename(self, part: Any, scope: Scope) -> Any:
        """Rename a subtree. `scope` holds the locals that are bound around it, under their original names."""
        shapes = self.by.shapes
        if isinstance(part, tuple):
            children = []
            for element in part:
                children.append(self.rename(element, scope))
                if isinstance(element, syntax.LetStatement):
                    scope = {**scope, element.name.text: shapes.infer(element.value, scope)}
                elif isinstance(element, syntax.ChooseStatement):
                    scope = {**scope, element.name.text: None}
            return tuple(children)
        names = field_names(type(part))
        if names is None or isinstance(part, Span | Word):
            return part
        inner = {**scope, **_find_bindings(part, shapes)}
        # The variable of a quantifier or a loop is not bound in its domain.
        parts = {name: self.rename(getattr(part, name), scope if name == "domain" else inner) for name in names}
        return self._rename_node(replace(part, **parts), part, scope)

    def _rename_node(self, part: Any, original: Any, scope: Scope) -> Any:
        """Rename the words of one node. The children of `part` are already renamed, and those of `original` are not."""
        by = self.by
        match part:
            case syntax.NameOf(word) if (whole := by.shapes.find_local_whole(word.text, scope)) is not None:
                return replace(part, word=Word(by.local.get(whole, whole) + word.text.removeprefix(whole), word.span))
            case syntax.NameOf(word):
                return replace(part, word=_rename(word, by.local if word.text in scope else by.values))
            case syntax.CallOf(Word("armed" | "elapsed")) | syntax.FieldOf(_, Word("armed" | "elapsed"), (_,)):
                (timer,) = original.arguments
                if isinstance(timer, syntax.IndexOf):
                    assert isinstance(timer.object, syntax.NameOf)
                    renamed = replace(timer.object, word=_rename(timer.object.word, by.timers))
                    return replace(part, arguments=(replace(timer, object=renamed, key=self.rename(timer.key, scope)),))
                return replace(part, arguments=(replace(timer, word=_rename(timer.word, by.timers)),))
            case syntax.CallOf(function):
                return replace(part, function=_rename(function, by.called))
            case syntax.FieldOf(_, name, None):
                is_record = by.shapes.has_parts(original.object, scope)
                return part if is_record else replace(part, name=_rename(name, by.values))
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


def _find_bindings(part: Any, shapes: Shapes) -> Scope:
    """Return the locals that a node binds."""
    match part:
        case syntax.SetFilter(variable) | syntax.ForStatement(variable):
            return {variable.text: None}
        case syntax.QuantifiedOver(_, variables):
            return {word.text: None for word in variables}
        case syntax.MessagesOver(_, message, names, sender, receiver, later):
            second = shapes.bind_arguments(later[1], later[2]) if later is not None else {}
            return {**shapes.bind_arguments(message, names), sender.text: None, receiver.text: None, **second}
        case syntax.LeadersOver(_, process, token):
            return {process.text: None, token.text: None}
        case syntax.HandlerItem(name=Word() as name, parameters=parameters, sender=sender):
            return {
                **shapes.bind_arguments(name, (one for one in parameters if isinstance(one, Word))),
                **bind_parameters(one for one in parameters if isinstance(one, syntax.Parameter)),
                **({sender.text: None} if sender is not None else {}),
            }
        case syntax.ProcedureItem(_, parameters) | syntax.DefinitionItem(_, parameters):
            return bind_parameters(parameters)
        case _:
            return {}
