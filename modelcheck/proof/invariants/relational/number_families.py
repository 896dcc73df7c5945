"""Group the numbers of a protocol by data flow, so that clauses do not compare a term with a round number."""

from collections.abc import Callable, Iterable, Iterator, Mapping
from functools import lru_cache
from itertools import starmap

from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_request_joins
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, walk_with_callees
from oneleader.spec.types import find_numeric_type, kind_of

type Place = tuple[str, str | int]
"""A process type and a variable, a message and the index of a field, or the qualified parameter of an input and 0."""
TOKEN: Place = ("", 0)


def are_related(protocol: Protocol, first: tuple[Fact, ir.Expression], second: tuple[Fact, ir.Expression]) -> bool:
    """Return whether the spec copies or compares the numbers in two columns, directly or through other places."""
    one, other = list_families(protocol, (first, second))
    return one == other


def list_families(protocol: Protocol, columns: Iterable[tuple[Fact, ir.Expression]]) -> list[frozenset[Place]]:
    """Return the family of the number in each column."""
    return [find_family(protocol, place) for place in starmap(_locate_column, columns)]


def find_family(protocol: Protocol, place: Place) -> frozenset[Place]:
    """Return the places whose numbers the spec copies to a place or compares with it, and the place itself."""
    return _find_families(protocol).get(place, frozenset((place,)))


def may_equal(protocol: Protocol, first: tuple[Fact, ir.Expression], second: tuple[Fact, ir.Expression]) -> bool:
    """Return whether a lemma may equate two numbers.

    The sampled states cannot decide this, because a request identifier and a term often have the same value in them.
    """
    return not list_request_joins(protocol) or are_related(protocol, first, second)


def _locate_column(fact: Fact, column: ir.Expression) -> Place:
    if not isinstance(column, ir.Local):
        read = next(find_nodes(column, ir.Read))
        return kind_of(read.process.type), read.variable
    if column not in fact.bound and fact.request is not None:
        return _locate_column(fact.request, column)
    return TOKEN if fact.form is Form.LED else (fact.declared_name, fact.bound.index(column) - 2)


@lru_cache(maxsize=4)
def _find_families(protocol: Protocol) -> Mapping[Place, frozenset[Place]]:
    families: dict[Place, frozenset[Place]] = {}
    for linked in _iter_linked_places(protocol):
        family = frozenset(linked).union(*(families.get(place, ()) for place in linked))
        families |= dict.fromkeys(family, family)
    return families


def make_locator(protocol: Protocol) -> Callable[[ir.Expression], set[Place]]:
    """Return a function that lists the places whose numbers an expression of the spec uses."""
    receipts: tuple[ir.OnMessage | ir.MessageQuantification, ...] = (
        *find_nodes(protocol.handlers, ir.OnMessage),
        *find_nodes(protocol.properties, ir.MessageQuantification),
    )
    fields: dict[object, Place] = {
        field: (receipt.message, at) for receipt in receipts for at, field in enumerate(receipt.parameters)
    }
    inputs = find_nodes(protocol.handlers, ir.OnInput)
    fields |= {item: (event.qualify(item), 0) for event in inputs for item in event.parameters}
    fields |= {led.token: TOKEN for led in find_nodes(protocol.properties, ir.LeaderQuantification)}

    def locate(expression: ir.Expression) -> set[Place]:
        if isinstance(expression, ir.Conditional):  # The length of a log selects its last entry, but is not a term.
            return locate(expression.yes) | locate(expression.no)
        parts = (part for part in walk_with_callees(protocol, expression) if isinstance(part, ir.Read | ir.Local))
        numbers = [part for part in parts if find_numeric_type(part.type)]
        variables = {(kind_of(part.process.type), part.variable) for part in numbers if isinstance(part, ir.Read)}
        return {*variables, *(fields[part] for part in numbers if part in fields)}

    return locate


def _iter_linked_places(protocol: Protocol) -> Iterator[set[Place]]:
    """Yield the places that each assignment, message argument and comparison involves."""
    locate, effects = make_locator(protocol), list_effects(protocol)
    if protocol.leader is not None:
        yield {TOKEN, *locate(protocol.leader.token)}
    for node in walk_with_callees(
        protocol, (protocol.properties, *(part for item in effects for part in (item.tests, item.statement)))
    ):
        if isinstance(node, ir.Compare) and find_numeric_type(node.left.type):
            yield locate(node.left) | locate(node.right)
    for effect in effects:
        statement = effect.statement
        if isinstance(statement, ir.Assign) and find_numeric_type(statement.value.type):
            yield {(effect.handler.kind, statement.variable), *locate(statement.value)}
        elif isinstance(statement, ir.Send | ir.Broadcast):
            for at, argument in enumerate(statement.arguments):
                if find_numeric_type(argument.type):
                    yield {(statement.message, at), *locate(argument)}
