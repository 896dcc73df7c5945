"""Encode the instances of frames and clauses in the circuit of one cluster."""

from collections.abc import Iterator, Sequence
from functools import cache
from itertools import product
from typing import NamedTuple

from oneleader.modelcheck.proof.invariants.data.clause import DataClause, DataFrame, Part, Subject
from oneleader.modelcheck.proof.invariants.data.facts import Facts
from oneleader.modelcheck.proof.invariants.data.world.claims import encode_properties
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.gates import FALSE, TRUE, Bits
from oneleader.modelcheck.proof.invariants.data.world.state import Locals, Row, State
from oneleader.modelcheck.proof.invariants.relational.fact import Form
from oneleader.spec.protocol import PropertyKind

type Values = tuple[Bits, ...]
"""The values of the variables of one member of a frame."""


class Choice(NamedTuple):
    """Facts for a frame. A new clause is sought only about those that are distinct, but applies to all."""

    is_present: int
    is_distinct: bool
    members: tuple[Values, ...]


class Instances:
    """The instances in one cluster.

    Attributes:
        holds: The literal of each property about states, before the step.
        origins: The clauses that read a noticed variable. They are assumed only for each other, and for the `implied`.
        implied: The safety properties that read one.
        hypotheses: The other properties about states.
    """

    def __init__(self, facts: Facts, cluster: Cluster) -> None:
        self.facts = facts
        self.cluster = cluster
        self.holds = encode_properties(cluster.before)
        self.origins = cluster.sorting.list_late(cluster.protocol, PropertyKind.INVARIANT)
        self.implied = cluster.sorting.list_late(cluster.protocol, PropertyKind.SAFETY)
        self.hypotheses = [name for name in self.holds if name not in (*self.origins, *self.implied)]
        self.origins_hold = cluster.circuit.all(self.holds[name] for name in self.origins)
        self.list_choices = cache(self._list_choices)
        self.list_violations = cache(self._list_violations)
        self.negate = cache(self._negate)

    def bind(self, frame: DataFrame, group: Sequence[int], choice: Choice) -> Locals:
        """Return the variables of the atoms about some members."""
        bound: dict[int | str, Bits] = {}
        for place, member in enumerate(group):
            variables = self.facts.get(frame.members[member].subject, place).bound
            bound |= zip((local.identity for local in variables), choice.members[member], strict=True)
        return bound

    def _list_choices(self, frame: DataFrame, state: State) -> list[Choice]:
        choices = []
        for rows in product(*(list(self._iter_rows(subject, state)) for subject in frame.facts)):
            members = tuple(
                rows[fact][0] if end is None else rows[fact][0][end : end + 1] for fact, end, _ in frame.members
            )
            pairs = list(zip(frame.members, members, strict=True))
            # Two types may have equal processes, so the comparison uses identity.
            own = [id(values[0]) for member, values in pairs if member.subject.is_process and member.end is None]
            ends = {id(values[0]) for member, values in pairs if member.end is not None}
            is_repeated = len(set(own) - ends) < len(own) or (len(rows) == 2 and rows[0] == rows[1])
            is_present = self.cluster.circuit.all(bit for _, bit in rows)
            choices.append(Choice(is_present, len(own) == 2 or not is_repeated, members))  # A node votes for itself.
        return choices

    def _iter_rows(self, subject: Subject, state: State) -> Iterator[Row]:
        if subject.is_process:
            return (((process,), TRUE) for process in self.cluster.domain.processes[subject.name])
        return (
            state.iter_leaders()
            if subject.form is Form.LED
            else state.iter_messages(subject.name, names_receivers=False)
        )

    def _list_violations(self, part: Part, state: State) -> list[tuple[int, ...]]:
        """Return the cubes that violate a part. That of a clause has the presence of its facts, then its literals."""
        if isinstance(part, str) and part in self.implied:
            return [(self.origins_hold, self.holds[part] ^ 1)]
        if not isinstance(part, DataClause):
            return [((self.holds if state is self.cluster.before else encode_properties(state))[part] ^ 1,)]
        known: dict[tuple[object, ...], int] = {}
        merged: dict[tuple[int, ...], int] = {}
        for choice in self.list_choices(part.frame, state):
            literals = []
            for at, (atom, group, is_true) in enumerate(part.conditions):
                key = (at, *(choice.members[member] for member in group))
                if key not in known:
                    known[key] = state.evaluate(atom.expression, self.bind(part.frame, group, choice)) ^ (not is_true)
                literals.append(known[key])
            if FALSE not in literals:
                cube = tuple(literals)
                merged[cube] = self.cluster.circuit.either(merged.get(cube, FALSE), choice.is_present)
        return [(is_present, *cube) for cube, is_present in merged.items()]

    def _negate(self, part: Part, omitted: int | None = None) -> int:
        """Return the literal that a part is violated before the step, except perhaps for one position of its cubes."""
        circuit = self.cluster.circuit
        cubes = self.list_violations(part, self.cluster.before)
        return circuit.any(circuit.all(literal for at, literal in enumerate(cube) if at != omitted) for cube in cubes)
