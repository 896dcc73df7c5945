"""Infer the process types that declarations leave out, in a spec that has several.

A declaration belongs to a process type that has all the variables and timers that it uses. If that leaves a choice, it
follows the declarations that it is linked to: a caller and its callee belong to the same process type, and so do a
message's sender and the code that sends it, or its receiver and the code that handles it.
"""

from collections import defaultdict
from collections.abc import Iterator
from dataclasses import replace

from oneleader.spec import syntax
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import contains_node, walk_nodes

Declaration = (
    syntax.HandlerItem
    | syntax.ProcedureItem
    | syntax.DefinitionItem
    | syntax.PropertyItem
    | syntax.LeaderItem
    | syntax.WritesItem
    | syntax.MappingPart
)
type Slot = tuple[str, str | int]
"""A place for a process type: a procedure, a definition, one end of a message, or another declaration by its `id`."""

_TIMER_QUERIES = frozenset({"armed", "elapsed"})


def infer_process_types(file: syntax.File) -> syntax.File:
    """Return the file with every omitted process type that is unambiguous. An inferred name has the span `NOWHERE`."""
    if sum(isinstance(item, syntax.ProcessItem) for item in file.items) < 2:
        return file
    inference = _Inference(file)
    return replace(file, items=tuple(map(inference.complete, file.items)))


class _Inference:
    def __init__(self, file: syntax.File) -> None:
        self._owners: dict[str, set[str]] = defaultdict(set)
        self._links: dict[Slot, list[Slot]] = defaultdict(list)
        self._candidates: dict[Slot, set[str]] = {}
        declarations: list[Declaration] = []
        for item in file.items:
            if isinstance(item, syntax.ProcessItem):
                for member in item.members:
                    self._owners[member.name.text].add(item.name.text)
            elif isinstance(item, syntax.RefinesItem):
                declarations += item.seen
            elif isinstance(item, Declaration):
                declarations.append(item)
        self._with_process = self._find_slots_with_process(declarations)
        for declaration in declarations:
            self._constrain(declaration)
        for item in file.items:
            if isinstance(item, syntax.MessageItem) and item.sender is not None and item.receiver is not None:
                self._candidates["sender", item.name.text] = {item.sender.text}
                self._candidates["receiver", item.name.text] = {item.receiver.text}
        self._propagate()

    def complete(self, item: syntax.Item) -> syntax.Item:
        """Return a declaration with its inferred process types."""
        if isinstance(item, syntax.MessageItem):
            sender, receiver = (self._get_kind((end, item.name.text)) for end in ("sender", "receiver"))
            return replace(item, sender=item.sender or sender, receiver=item.receiver or receiver)
        if isinstance(item, syntax.RefinesItem):
            entries = (replace(entry, kind=entry.kind or self._get_kind(_get_slot(entry))) for entry in item.seen)
            return replace(item, seen=tuple(entries))
        if not isinstance(item, Declaration) or item.kind is not None:
            return item
        slot = _get_slot(item)
        if slot[0] == "receiver" or slot not in self._with_process:
            return item
        return replace(item, kind=self._get_kind(slot))

    def _get_kind(self, slot: Slot) -> syntax.Word | None:
        candidates = self._candidates.get(slot, set())
        return syntax.Word(min(candidates), NOWHERE) if len(candidates) == 1 else None

    def _find_slots_with_process(self, declarations: list[Declaration]) -> set[Slot]:
        """Return the slots that need a process type. A definition or a property may be about the whole cluster."""
        callers: dict[Slot, list[Slot]] = defaultdict(list)
        pending = []
        for declaration in declarations:
            for callee in _iter_links(declaration):
                callers[callee].append(_get_slot(declaration))
            if (
                not isinstance(declaration, syntax.DefinitionItem | syntax.PropertyItem)
                or self._find_members(declaration)
                or contains_node(declaration, syntax.SelfLiteral)
            ):
                pending.append(_get_slot(declaration))
        slots: set[Slot] = set()
        while pending:
            if (slot := pending.pop()) not in slots:
                slots.add(slot)
                pending += callers[slot]
        return slots

    def _find_members(self, declaration: Declaration) -> set[str]:
        """Return the variables and timers that a declaration uses without naming a process."""
        used: set[str] = set()
        others: set[int] = set()
        for node in walk_nodes(declaration):
            if isinstance(node, syntax.FieldOf) and node.name.text in _TIMER_QUERIES:
                timers = (item.object if isinstance(item, syntax.IndexOf) else item for item in node.arguments or ())
                others.update(map(id, timers))
            elif id(node) not in others and (word := _get_used_name(node)) is not None:
                used.add(word.text)
        bound = {word.text for node in walk_nodes(declaration) for word in _list_bound_names(node)}
        return (used - bound) & self._owners.keys()

    def _constrain(self, declaration: Declaration) -> None:
        slot = _get_slot(declaration)
        if slot not in self._with_process:
            return
        if declaration.kind is not None:
            self._candidates[slot] = {declaration.kind.text}
        else:
            for name in self._find_members(declaration):
                self._candidates[slot] = self._candidates.get(slot, self._owners[name]) & self._owners[name]
        for other in _iter_links(declaration):
            if other[0] != "definition" or other in self._with_process:
                self._links[slot].append(other)
                self._links[other].append(slot)

    def _propagate(self) -> None:
        """Narrow each slot to the candidates of its links. The type checker reports contradictions."""
        pending = list(self._candidates)
        while pending:
            slot = pending.pop()
            for other in self._links[slot]:
                before = self._candidates.get(other)
                after = self._candidates[slot] if before is None else before & self._candidates[slot]
                if after and after != before:
                    self._candidates[other] = after
                    pending.append(other)


def _get_slot(declaration: Declaration) -> Slot:
    match declaration:
        case syntax.HandlerItem(event="message", name=syntax.Word(text)):
            return "receiver", text
        case syntax.ProcedureItem(name):
            return "procedure", name.text
        case syntax.DefinitionItem(name):
            return "definition", name.text
        case _:
            return "declaration", id(declaration)


def _iter_links(declaration: Declaration) -> Iterator[Slot]:
    for node in walk_nodes(declaration):
        if isinstance(node, syntax.SendStatement | syntax.BroadcastStatement):
            yield "sender", node.message.text
        elif isinstance(node, syntax.CallStatement):
            yield "procedure", node.procedure.text
        elif isinstance(node, syntax.CallOf):
            yield "definition", node.function.text


def _get_used_name(node: object) -> syntax.Word | None:
    match node:
        case syntax.NameOf(word) | syntax.AssignStatement(word) | syntax.TimerStatement(timer=word):
            return word
        case syntax.WritesItem(variable=word) | syntax.MappingPart(word):
            return word
        case syntax.HandlerItem(event="timeout"):
            return node.name
        case _:
            return None


def _list_bound_names(node: object) -> tuple[syntax.Word, ...]:
    """Return the locals that a node introduces. They may have the name of another process type's variable."""
    match node:
        case syntax.Parameter(word) | syntax.LetStatement(word) | syntax.ChooseStatement(word):
            return (word,)
        case syntax.ForStatement(word) | syntax.SetFilter(word):
            return (word,)
        case syntax.QuantifiedOver(variables=words):
            return words
        case syntax.LeadersOver(process=process, token=token):
            return process, token
        case syntax.MessagesOver(names=words, sender=sender, receiver=receiver, later=later):
            return (*words, sender, receiver, *(later[2] if later else ()))
        case syntax.HandlerItem(parameters=parameters, sender=sender):
            return tuple(word for word in (*parameters, sender) if isinstance(word, syntax.Word))
        case _:
            return ()
