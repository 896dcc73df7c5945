"""Define which process types fit a declaration that names none.

A declaration applies to a type that has the variables and timers that it uses. It has the same type as the procedures
and definitions that it calls, and as the sender of each message that it sends. A message's handlers have the type of
its receiver.
"""

from collections import defaultdict
from collections.abc import Iterator

from oneleader.modelcheck.source_check.text.declarations import Declarations, iter_nodes
from oneleader.spec import syntax

Declaration = (
    syntax.HandlerItem
    | syntax.ProcedureItem
    | syntax.DefinitionItem
    | syntax.PropertyItem
    | syntax.LeaderItem
    | syntax.WritesItem
    | syntax.MappingPart
)
type Place = int | tuple[str, str]
"""Something that has a process type: a declaration by its `id`, or "sender" or "receiver" with a message's name."""


def find_fitting_kinds(spec: Declarations) -> dict[Place, set[str]]:
    """Return the process types that fit each declaration and each end of a message. A valid spec leaves no choice."""
    fitting: dict[Place, set[str]] = defaultdict(lambda: set(spec.kinds))
    links: list[tuple[Place, Place]] = []
    local_definitions = _find_local_definitions(spec)
    for name, message in spec.messages.items():
        for end, written in (("sender", message.sender), ("receiver", message.receiver)):
            fitting[end, name] &= {written.text} if written else spec.kinds.keys()
    for item in (node for node in spec.nodes if isinstance(node, Declaration)):
        owners = [{item.kind.text}] if item.kind else _list_owners(item, spec)
        fitting[id(item)] = set(spec.kinds).intersection(*owners)
        links += [(id(item), other) for other in _iter_linked_places(item, spec, local_definitions)]
    while unequal := [(one, other) for one, other in links if fitting[one] != fitting[other]]:
        for one, other in unequal:
            fitting[one] = fitting[other] = fitting[one] & fitting[other]
    return fitting


def _find_local_definitions(spec: Declarations) -> set[str]:
    """Return the definitions that are about one process. Any process type can call the others."""
    callees: dict[str, set[str]] = {}
    local: set[str] = set()
    for name, item in spec.definitions.items():
        nodes = list(iter_nodes(item))
        callees[name] = {node.function.text for node in nodes if isinstance(node, syntax.CallOf)}
        if _list_owners(item, spec) or any(isinstance(node, syntax.SelfLiteral) for node in nodes):
            local.add(name)
    while callers := {name for name, called in callees.items() if called & local} - local:
        local |= callers
    return local


def _iter_linked_places(item: Declaration, spec: Declarations, local_definitions: set[str]) -> Iterator[Place]:
    for node in iter_nodes(item):
        match node:
            case syntax.HandlerItem("message", name):
                yield "receiver", str(name)
            case syntax.SendStatement(name) | syntax.BroadcastStatement(name):
                yield "sender", name.text
            case syntax.CallStatement(name):
                yield id(spec.procedures[name.text])
            case syntax.CallOf(name) if name.text in local_definitions:
                yield id(spec.definitions[name.text])


def _list_owners(item: Declaration, spec: Declarations) -> list[set[str]]:
    """Return the process types that have it, for each variable and timer that a declaration uses as its own."""
    nodes = list(iter_nodes(item))
    bound = {str(word) for node in nodes for word in list_bound_words(node)}
    queries = (node for node in nodes if isinstance(node, syntax.FieldOf) and node.name.text in ("armed", "elapsed"))
    asked = (timer for query in queries for timer in query.arguments or ())
    timers_of_others = {id(timer.object if isinstance(timer, syntax.IndexOf) else timer) for timer in asked}
    used: set[str] = set()
    for node in nodes:
        match node:
            case syntax.NameOf(word) if word.text not in bound and id(node) not in timers_of_others:
                used.add(word.text)
            case syntax.AssignStatement(word) | syntax.WritesItem(variable=word) | syntax.MappingPart(word):
                used.add(word.text)
            case syntax.TimerStatement(timer=timer) | syntax.HandlerItem("timeout", timer):
                used.add(str(timer))
    owners = ({kind for kind in spec.kinds if name in spec.variables[kind] | spec.timers[kind]} for name in used)
    return [kinds for kinds in owners if kinds]


def list_bound_words(node: object) -> tuple[object, ...]:
    """Return the local names that a node introduces. Another process type may have a variable of such a name."""
    match node:
        case syntax.Parameter(word) | syntax.LetStatement(word) | syntax.ChooseStatement(word):
            return (word,)
        case syntax.ForStatement(word) | syntax.SetFilter(word):
            return (word,)
        case syntax.QuantifiedOver():
            return node.variables
        case syntax.LeadersOver():
            return node.process, node.token
        case syntax.MessagesOver():
            return node.sender, node.receiver, *node.names, *(node.later[2] if node.later else ())
        case syntax.HandlerItem("message" | "timeout"):
            return node.sender, *node.parameters
    return ()
