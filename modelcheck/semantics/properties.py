"""Evaluate safety and reachability properties: the spec's own, and the standard ones for leader election."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations
from typing import NamedTuple

from oneleader.modelcheck.semantics.evaluate import Scope, build_property_scope, evaluate, make_reader
from oneleader.modelcheck.semantics.initial_states import make_constant_reader
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.reference import get_leader_token
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.analysis.own_quorum import is_own_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import CHECKED_BY_EXPLORATION, LIVENESS_KINDS, Definition, Property, PropertyKind, Protocol
from oneleader.spec.types import SetType

FAILURE = "failure"
NO_RUNTIME_ERRORS = "no_runtime_errors"
"""The name of `FAILURE` in the terminal, where "failure holds" would mislead. `--property` accepts both."""
ONE_LEADER_PER_TOKEN = "one_leader_per_token"
TOKEN_NEVER_GOES_BACKWARDS = "token_never_goes_backwards"
LEADER_HOLDS_QUORUM = "leader_holds_quorum"
QUORUMS_INTERSECT = "quorums_intersect"

STANDARD_TEXTS = {
    FAILURE: "no runtime errors: no value is out of range, no assertion fails, and no `unreachable` is reached",
    ONE_LEADER_PER_TOKEN: "no two processes ever lead with the same fencing token",
    TOKEN_NEVER_GOES_BACKWARDS: "a process never leads with a lower fencing token than it did before",
    LEADER_HOLDS_QUORUM: "every leader was elected by a quorum of durable votes",
    QUORUMS_INTERSECT: "any two quorums have a process in common",
}


@immutable
class CheckedProperty:
    """A property that a search checks.

    `declared` is None for standard properties, including the absence of runtime errors. `is_violation` is false for a
    `reachable` property, whose match is a witness. `in_step` is true if the property is about steps, not states.
    """

    name: str
    is_violation: bool
    in_step: bool
    declared: Property | None = None

    @property
    def text(self) -> str:
        """The description of the property."""
        if self.declared is None:
            return STANDARD_TEXTS[self.name]
        return self.declared.description


def list_checked_properties(model: Model) -> tuple[CheckedProperty, ...]:
    """Return the properties that a search checks, in the order that breaks ties between violations of equal length.

    Runtime errors are checked even if `model.only` omits them, because a failing step has no successor.
    """
    items = [CheckedProperty(FAILURE, True, True)]
    for declared in model.protocol.properties:
        if declared.kind in CHECKED_BY_EXPLORATION:
            is_step = declared.kind is PropertyKind.STEP
            items.append(CheckedProperty(declared.name, declared.kind is not PropertyKind.REACHABLE, is_step, declared))
    leader = model.protocol.leader
    if leader is not None:
        items.append(CheckedProperty(ONE_LEADER_PER_TOKEN, True, False))
        items.append(CheckedProperty(TOKEN_NEVER_GOES_BACKWARDS, True, False))
        if leader.elected_by is not None:
            items.append(CheckedProperty(LEADER_HOLDS_QUORUM, True, False))
    return tuple(item for item in items if model.only is None or item.name in model.only or item.name == FAILURE)


def is_hit_in_state(model: Model, item: CheckedProperty, state: State) -> bool:
    """Return whether a state violates a property, or is a witness of a `reachable` property."""
    if item.declared is not None:
        return _holds(model, item.declared, state, None) != item.is_violation
    if item.name == ONE_LEADER_PER_TOKEN:
        tokens = [token for _, token in state.led]
        return len(set(tokens)) < len(tokens)
    if item.name == TOKEN_NEVER_GOES_BACKWARDS:
        return any(
            any(number == name.number and before > token for number, before in state.led)
            for name, token in iter_leaders(model, state)
        )
    if item.name == LEADER_HOLDS_QUORUM:
        return any(not holds_quorum(model, state, name) for name, _ in iter_leaders(model, state))
    return False


def is_hit_in_step(model: Model, item: CheckedProperty, before: State, after: State) -> bool:
    """Return whether a successful step violates a step property.

    A step that changes nothing in the property's read set never violates it. See `spec.analysis.step_properties`.
    """
    if item.declared is None or not item.in_step:
        return False
    read_set = model.reads_of_steps[item.name]
    if all(_read_all(model, before, place) == _read_all(model, after, place) for place in read_set):
        return False
    return not _holds(model, item.declared, before, after)


def _read_all(model: Model, state: State, place: tuple[str, str]) -> tuple[object, ...]:
    """Return the value of a variable, a timer's armed flag, or the up flag, for every process of one type."""
    processes = state.processes[model.kind_index[place[0]]]
    if place in model.variable_index:
        return tuple(process.values[model.variable_index[place]] for process in processes)
    if place in model.timer_index:
        return tuple(process.armed[model.timer_index[place]] for process in processes)
    return tuple(process.up for process in processes)


def iter_leaders(model: Model, state: State) -> Iterator[tuple[Name, int]]:
    """Yield each current leader with its fencing token."""
    leader = model.protocol.leader
    if leader is not None:
        for name in model.names[model.kind_index[leader.kind]]:
            token = get_leader_token(model, state, name)
            if token is not None:
                yield name, token


def find_supporters(model: Model, state: State, name: Name) -> frozenset[int]:
    """Return the processes whose durable state supports a leader, according to the spec's `elected by`."""
    leader = model.protocol.leader
    assert leader is not None and leader.elected_by is not None
    voters: frozenset[int] = evaluate(leader.elected_by, build_property_scope(model, state, name))
    return voters


def holds_quorum(model: Model, state: State, name: Name) -> bool:
    leader = model.protocol.leader
    assert leader is not None and leader.elected_by is not None
    assert isinstance(leader.elected_by.type, SetType)
    own_quorum = is_own_quorum(model.protocol, leader.elected_by)
    if own_quorum is not None:
        return bool(evaluate(own_quorum, build_property_scope(model, state, name)))
    return is_quorum(model, leader.elected_by.type.of.kind, find_supporters(model, state, name), state)


def _holds(model: Model, declared: Property, before: State, after: State | None) -> bool:
    if declared.about is None:
        return bool(evaluate(declared.expression, build_property_scope(model, before, None, after)))
    names = model.names[model.kind_index[declared.about]]
    results = (bool(evaluate(declared.expression, build_property_scope(model, before, name, after))) for name in names)
    return any(results) if declared.kind is PropertyKind.REACHABLE else all(results)


# Quorums -------------------------------------------------------------------------------------------------------------


def property_names(protocol: Protocol) -> list[str]:
    """Return the names of all properties of a spec: the declared ones, then the standard ones that apply to it."""
    names = [declared.name for declared in protocol.properties]
    if protocol.leader is not None:
        names += [ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS]
        names += [LEADER_HOLDS_QUORUM] if protocol.leader.elected_by is not None else []
    if any(
        definition.kind is None and definition.name.partition(":")[0] == "quorum" for definition in protocol.definitions
    ):
        names.append(QUORUMS_INTERSECT)
    return [*names, FAILURE]


def quorum_definitions(model: Model) -> Iterator[tuple[str, Definition]]:
    """Yield (process type, definition) for each global quorum definition. Per-process definitions are skipped."""
    for definition in model.protocol.definitions:
        if definition.kind is None and definition.name.partition(":")[0] == "quorum":
            of = definition.parameters[0].type
            assert isinstance(of, SetType)
            yield of.of.kind, definition


def is_quorum(model: Model, kind: str, members: frozenset[int], state: State | None = None) -> bool:
    """Return whether `members` is a quorum by the spec's definition, or a majority if there is no definition.

    The constants are those of `state`, or else those of the model.
    """
    for of, definition in quorum_definitions(model):
        if of == kind:
            return meets_definition(model, definition, members, state)
    return 2 * len(members) > model.size(kind)


def meets_definition(model: Model, definition: Definition, members: frozenset[int], state: State | None = None) -> bool:
    """Return whether `members` satisfies a definition that reads nothing but its set argument and constants."""
    read = make_constant_reader(model.given) if state is None else make_reader(model, state)
    scope = Scope(model, read, None, {definition.parameters[0].identity: members})
    return bool(evaluate(definition.body, scope))


class DisjointQuorums(NamedTuple):
    """Two quorums of a process type that have no common member."""

    kind: str
    first: frozenset[int]
    second: frozenset[int]


def find_disjoint_quorums(model: Model) -> DisjointQuorums | None:
    """Return a process type and two disjoint quorums of it, or None if all quorums intersect.

    One subset of each size is enough if quorums depend only on their size. Otherwise every subset is tried.
    """
    for kind, _ in quorum_definitions(model):
        everyone = range(model.size(kind))
        if not are_quorums_counted(model.protocol, kind):
            subsets = [
                frozenset(subset) for size in range(len(everyone) + 1) for subset in combinations(everyone, size)
            ]
            quorums = {subset for subset in subsets if is_quorum(model, kind, subset)}
            quorum_within: dict[frozenset[int], frozenset[int]] = {}
            for subset in subsets:  # Smaller sets come first. Record a quorum contained in each set, if there is one.
                smaller = (quorum_within[subset - {first}] for first in subset if subset - {first} in quorum_within)
                inside = subset if subset in quorums else next(smaller, None)
                if inside is not None:
                    quorum_within[subset] = inside
            pairs = ((first, quorum_within.get(frozenset(everyone) - first)) for first in sorted(quorums, key=sorted))
        else:
            sizes = [n for n in range(len(everyone) + 1) if is_quorum(model, kind, frozenset(everyone[:n]))]
            pairs = (
                (frozenset(everyone[:first]), frozenset(everyone[first : first + second]))
                for first in sizes
                for second in sizes
                if first <= second and first + second <= len(everyone)
            )
        for first, second in pairs:
            if second is not None:
                return DisjointQuorums(kind, first, second)
    return None


def are_quorums_counted(protocol: Protocol, kind: str) -> bool:
    """Return whether it depends only on its size whether a set of a process type is a quorum."""
    return not protocol.kind(kind).ordered and find_constant_quorum(protocol) is None


def drop_liveness(protocol: Protocol) -> Protocol:
    return replace(protocol, properties=tuple(p for p in protocol.properties if p.kind not in LIVENESS_KINDS))
