"""Define atoms, and the sampled states on which they are evaluated.

An atom is a predicate over a few process variables and at most two number variables.
"""

from collections import Counter
from collections.abc import Callable, Sequence
from dataclasses import field
from functools import cached_property, partial, reduce

from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.semantics.evaluate import Scope, build_property_scope
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.reference import get_leader_token
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import substitute_locals, walk_nodes

MAX_NARROW_RANGE = 4


@immutable
class Sample:
    """A reachable state, indexed for fast evaluation of atoms.

    It holds the variables of each process by kind (`values`), the in-flight messages by name (`sent`), their order on
    each link (`ahead`), the past leaders (`led`) and the current leaders (`leading`).
    """

    values: dict[str, tuple[tuple[types.Value, ...], ...]]
    sent: dict[str, frozenset[tuple[types.Value, ...]]]
    ahead: dict[tuple[str, str], frozenset[tuple[types.Value, ...]]]
    twice: dict[str, frozenset[tuple[types.Value, ...]]]
    """By message name, the links that hold two such messages, and each (link, argument index, value) that two share."""
    led: frozenset[tuple[int, int]]
    leading: tuple[bool, ...]
    numbers: tuple[int, ...]
    scope: Scope = field(compare=False)
    """The full state, for evaluating the spec's definitions."""
    seen: dict[tuple[object, ...], set[tuple[types.Value, ...]]] = field(default_factory=dict, compare=False)
    """A cache of the in-flight messages, projected onto some of their fields."""


type Test = Callable[[Sample, tuple[types.Value, ...]], bool]


type Filling = ir.Local | ir.Constant | None
"""The pattern for a message argument: a variable, a constant, or None as a wildcard."""


@immutable
class MessagePattern:
    """The pattern of the in-flight message that an atom describes.

    Either the sender or the receiver may be None, which matches any process. `later` is a second message on the same
    link. It is behind the first, or at any other position if `is_beside` is set.
    """

    message: str
    sender: ir.Local | None
    receiver: ir.Local | None
    pattern: tuple[Filling, ...]
    later: tuple[str, tuple[Filling, ...]] | None = None
    is_beside: bool = False


@immutable
class Atom:
    """An atomic predicate of candidate clauses.

    Attributes:
        expression: The predicate in the spec language.
        variables: Its free variables.
        test: Evaluates it on a sample, given the values of `variables` in order.
        binds: Whether a message, the leader history or an equation binds its number, so that a clause may quantify over
            that number.
        carried: For an atom about a message, the pattern that is equivalent to `expression`.
    """

    expression: ir.Expression
    variables: tuple[ir.Local, ...]
    test: Test
    binds: bool = False
    carried: MessagePattern | None = None

    @cached_property
    def mentioned(self) -> tuple[ir.Local, ...]:
        """Its distinct free variables, in the order of their occurrence."""
        return tuple(dict.fromkeys(part for part in walk_nodes(self.expression) if part in self.variables))

    @cached_property
    def key(self) -> str:
        """A key that is equal for atoms that differ only in the names of the `mentioned` variables."""
        names = {
            local: make_variable(Purpose.ATOM_PLACEHOLDER, "_", local.type, at)
            for at, local in enumerate(self.mentioned)
        }
        return repr(substitute_locals(self.expression, names))


# Samples -------------------------------------------------------------------------------------------------------------


def make_sample(model: Model, state: State) -> Sample:
    """Convert a state of the reference semantics to a sample."""
    values = {
        kind.name: tuple(process.values for process in processes)
        for kind, processes in zip(model.protocol.kinds, state.processes, strict=True)
    }
    sent: dict[str, set[tuple[types.Value, ...]]] = {message.name: set() for message in model.protocol.messages}
    ahead: dict[tuple[str, str], set[tuple[types.Value, ...]]] = {}
    numbers = {token for _, token in state.led}
    for packet in (*state.packets, *(packet for link in state.links for packet in link.queue)):
        sent[packet.message].add((packet.sender.number, packet.receiver.number, *packet.arguments))
        numbers |= _collect_numbers(packet.arguments)
    links: Counter[tuple[str, tuple[types.Value, ...]]] = Counter()
    for packet in (packet for link in state.links for packet in link.queue):
        ends = (packet.sender.number, packet.receiver.number)
        links[packet.message, ends] += 1
        links.update((packet.message, (*ends, at, value)) for at, value in enumerate(packet.arguments))
    if not model.network.reordering:
        for link in state.links:
            for index, first in enumerate(link.queue):
                for second in link.queue[index + 1 :]:
                    pair = (first.sender.number, first.receiver.number, *first.arguments, *second.arguments)
                    ahead.setdefault((first.message, second.message), set()).add(pair)
    for processes in values.values():
        for variables in processes:
            numbers |= _collect_numbers(variables)
    leader = model.protocol.leader
    names = model.names[model.kind_index[leader.kind]] if leader is not None else ()
    return Sample(
        values,
        {name: frozenset(entries) for name, entries in sent.items()},
        {pair: frozenset(entries) for pair, entries in ahead.items()},
        {name: frozenset(value for (of, value), count in links.items() if count > 1 and of == name) for name in sent},
        state.led,
        tuple(get_leader_token(model, state, Name(*name)) is not None for name in names),
        tuple(sorted(numbers)),
        build_property_scope(model, state),
    )


def _collect_numbers(values: tuple[types.Value, ...]) -> set[int]:
    """Collect all integers in `values`. This includes process indices, which is harmless."""
    numbers: set[int] = set()
    for value in values:
        if isinstance(value, tuple):
            numbers |= _collect_numbers(value)
        elif isinstance(value, int) and not isinstance(value, bool):
            numbers.add(value)
    return numbers


# Atoms ---------------------------------------------------------------------------------------------------------------


def equality(left: ir.Expression, right: ir.Expression) -> ir.Expression:
    return ir.Compare(ir.Comparison.EQUAL, left, right)


def between(first: ir.Expression, middle: ir.Expression, last: ir.Expression) -> ir.Expression:
    """Build the condition that, going around a ring from `first`, `middle` comes before `last`."""
    rotations = ((first, middle, last), (middle, last, first), (last, first, middle))
    cases = [
        conjoin_expressions([ir.Compare(ir.Comparison.LESS, a, b), ir.Compare(ir.Comparison.LESS, b, c)])
        for a, b, c in rotations
    ]
    return disjoin_expressions(cases)


def conjoin_expressions(parts: Sequence[ir.Expression]) -> ir.Expression:
    """Build the conjunction of `parts`, which is `true` if there are none."""
    return reduce(partial(ir.Logical, ir.Connective.AND), parts) if parts else ir.Constant(True, types.BOOL)


def disjoin_expressions(parts: Sequence[ir.Expression]) -> ir.Expression:
    return reduce(lambda left, right: ir.Logical(ir.Connective.OR, left, right), parts)


def is_narrow(type_: types.Type) -> bool:
    """Return whether a type has so few values that it is a rank or round. These are never compared with terms."""
    return isinstance(type_, types.IntType) and type_.high - type_.low <= MAX_NARROW_RANGE
