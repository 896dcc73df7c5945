"""Evaluate a property on numbered states, and tell whether a run still makes progress."""

from collections.abc import Callable, Hashable, Sequence

from oneleader.modelcheck.liveness.models.model_preparation import list_subjects
from oneleader.modelcheck.liveness.timely.cluster import EVALUATION_COST, Cluster
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.model import Name, ProcessState
from oneleader.modelcheck.semantics.reference import get_leader_token
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_nodes, find_reads, walk_with_callees
from oneleader.spec.types import Value


class _Projection(dict[int, int]):
    """A map from local states to numbers that are equal if a function of those states is."""

    def __init__(self, cluster: Cluster, project: Callable[[Name, ProcessState], Hashable]) -> None:
        self._cluster, self._project = cluster, project
        self._numbers: dict[Hashable, int] = {}

    def __missing__(self, local: int) -> int:
        name = self._cluster.owners[local]
        key = name, self._project(name, self._cluster.states[local])
        self[local] = self._numbers.setdefault(key, len(self._numbers))
        return self[local]


class Condition:
    """The expression of a property. It is evaluated once for all states that agree in what it reads.

    Attributes:
        everyone: The result of `evaluate` if the condition is true for all processes that it is about.
    """

    def __init__(self, cluster: Cluster, claim: ir.Property) -> None:
        model = cluster.model
        self._cluster, self._claim = cluster, claim
        self.subjects = list_subjects(model, claim)
        self.everyone = (1 << len(self.subjects)) - 1
        reads = find_reads(model.protocol, claim.expression)
        clocks = () if model.protocol.clocks is None else model.protocol.clocks.timers
        self.reads_clocks = any((clock.kind, clock.variable) in reads for clock in clocks)

        def project(name: Name, state: ProcessState) -> Hashable:
            kind = model.kinds[name.kind]
            labels = [item.name for item in kind.variables] + [item.name for item in kind.timers]
            parts = zip(labels, (*state.values, *state.armed), strict=True)
            return state.up, tuple(value for label, value in parts if (name.kind, label) in reads)

        self._project = _Projection(cluster, project).__getitem__
        self._values: dict[tuple[int, ...], int] = {}

    def evaluate(self, locals_: Sequence[int]) -> int:
        """Return a bit for each of the `subjects` for which the condition is true."""
        key = tuple(map(self._project, locals_))
        if (value := self._values.get(key)) is None:
            cluster, state = self._cluster, self._cluster.build_state(locals_)
            cluster.cost += EVALUATION_COST
            scopes = (build_property_scope(cluster.model, state, subject) for subject in self.subjects)
            bits = (bool(evaluate(self._claim.expression, scope)) << bit for bit, scope in enumerate(scopes))
            value = self._values[key] = sum(bits)
        return value


class Leaders:
    """The leaders in numbered states. Whether a process leads depends only on its own state."""

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._tokens: dict[int, int | None] = {}

    def find(self, locals_: Sequence[int]) -> set[tuple[Name, int]]:
        """Return each leader with its token."""
        cluster, tokens = self._cluster, self._tokens
        for local in locals_:
            if local not in tokens:
                tokens[local] = get_leader_token(cluster.model, cluster.build_state(locals_), cluster.owners[local])
        return {(cluster.owners[local], token) for local in locals_ if (token := tokens[local]) is not None}

    def list_processes(self, locals_: Sequence[int]) -> list[int]:
        """Return the numbers of the leaders."""
        try:
            return [process for process, local in enumerate(locals_) if self._tokens[local] is not None]
        except KeyError:
            return sorted(self._cluster.numbers[name] for name, _ in self.find(locals_))


def abstract_states(cluster: Cluster) -> Callable[[int], int]:
    """Return a function with the same result for local states that differ only in clocks and in large numbers.

    A number is large once it exceeds every fixed number that it meets. A count of retries is therefore progress until
    it reaches its limit, whereas ever higher terms are not.
    """
    protocol = cluster.model.protocol
    # Nearly every number meets 1, as its increment.
    limits = {place: max(own) + 1 for place, own in cluster.related_numbers.items() if max(own, default=0) > 1}
    roots = protocol.routines, protocol.definitions, protocol.properties
    for comparison in (*find_nodes(roots, ir.Compare), *find_nodes(roots, ir.Apply)):
        constants = (node.value for node in walk_with_callees(protocol, comparison) if isinstance(node, ir.Constant))
        if largest := max((value for value in constants if type(value) is int), default=0):
            for place in find_reads(protocol, comparison):
                limits[place] = max(limits.get(place, 0), largest + 1)
    clocks = {(clock.kind, clock.variable) for clock in protocol.clocks.timers} if protocol.clocks else set()

    def limit(value: Value, largest: int) -> Value:
        if isinstance(value, tuple):
            return tuple(limit(entry, largest) for entry in value)
        return min(value, largest) if type(value) is int else value

    def project(name: Name, state: ProcessState) -> Hashable:
        values = tuple(
            limit(value, limits.get(place, 0)) if place in cluster.model.caps.variables else value
            for variable, value in zip(cluster.model.kinds[name.kind].variables, state.values, strict=True)
            if (place := (name.kind, variable.name)) not in clocks
        )
        return values, state.armed

    return _Projection(cluster, project).__getitem__
