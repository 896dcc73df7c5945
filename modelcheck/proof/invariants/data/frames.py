"""Combine the facts of a spec into frames, and give each frame its atoms."""

from collections.abc import Iterator
from dataclasses import replace
from functools import cache
from itertools import combinations, combinations_with_replacement

from oneleader.modelcheck.proof.invariants.data.atoms import iter_own_atoms, iter_relations
from oneleader.modelcheck.proof.invariants.data.clause import DataAtom, DataFrame, Group, Member, Subject
from oneleader.modelcheck.proof.invariants.data.facts import PAST_LEADER, Facts
from oneleader.modelcheck.proof.invariants.data.quorum_atoms import QuorumAtoms
from oneleader.modelcheck.proof.invariants.relational.fact import Form
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.spec.traversal import substitute_locals
from oneleader.spec.types import kind_of

MAX_FRAMES = 256
MAX_ATOMS = 8000
"""The limits of `clause_search.c`, the second for one frame."""
PROCESS_COSTS = {1: 1, 2: 2, 3: 4}
"""The cost of a frame with that many processes and no other fact."""
LONE_FACT_COST = 2
FACT_AND_PROCESS_COST = 3
TWO_MESSAGES_COST = 5


def build_frames(facts: Facts) -> list[DataFrame]:
    """Return the frames, cheapest first. They share their groups of atoms. Raises UnprovableError."""
    relate = cache(lambda first, second: list(iter_relations(facts, first, second)))
    quorums = QuorumAtoms(facts, relate)

    @cache
    def list_own(subject: Subject) -> list[DataAtom]:
        return [*iter_own_atoms(facts, subject), *quorums.iter_own(subject)]

    @cache
    def list_shared(first: Subject, second: Subject) -> list[DataAtom]:
        if not second.is_process or not (first.is_process or first.name in facts.broadcasts):
            return relate(first, second)
        handovers = list(quorums.iter_handovers(first, second))
        if first == second:
            one, other = (facts.get(first, place).bound[0] for place in (0, 1))
            swap = {one: other, other: one}
            handovers += [replace(atom, expression=substitute_locals(atom.expression, swap)) for atom in handovers]
        return [*relate(first, second), *handovers]

    frames = []
    for subjects, cost in sorted(_iter_shapes(facts), key=lambda shape: shape[1]):
        members = _list_members(facts, subjects)
        groups = [Group(list_own(member.subject), (at,)) for at, member in enumerate(members)]
        pairs = combinations(range(len(members)), 2)
        groups += (Group(list_shared(members[a].subject, members[b].subject), (a, b)) for a, b in pairs)
        frames.append(DataFrame(subjects, cost, members, tuple(groups)))
        if len(frames) > MAX_FRAMES or len(frames[-1].atoms) > MAX_ATOMS:
            raise UnprovableError("this many variables and message fields")
    return frames


def _iter_shapes(facts: Facts) -> Iterator[tuple[tuple[Subject, ...], int]]:
    """Yield the facts of each frame with its cost."""
    single = find_singleton_kinds(facts.protocol)
    for length in PROCESS_COSTS:
        for subjects in combinations_with_replacement(facts.processes, length):
            # The only process of its type adds no instances, and a second variable for it would repeat the first.
            only = [subject for subject in subjects if subject.name in single]
            if len(set(only)) == len(only) or subjects == (Subject(Form.PROCESS, facts.flow.leader.kind),) * 2:
                yield subjects, PROCESS_COSTS[max(length - len(only), 1)]
    for subject in (*facts.messages, PAST_LEADER):
        yield (subject,), LONE_FACT_COST
        surcharge = 3 if subject is PAST_LEADER else subject.name not in facts.broadcasts
        yield from (((subject, process), FACT_AND_PROCESS_COST + surcharge) for process in facts.processes)
    carrying = {
        subject
        for subject in facts.messages
        if len(facts.protocol.message(subject.name).parameters) > (subject.name in facts.sorting.closed)
    }
    for pair in combinations_with_replacement(facts.messages, 2):
        if pair[0] == pair[1] or carrying.issuperset(pair):
            yield pair, TWO_MESSAGES_COST


def _list_members(facts: Facts, subjects: tuple[Subject, ...]) -> tuple[Member, ...]:
    """Return the facts, and the processes of the first one unless both are messages."""
    members = [Member(at, None, subject) for at, subject in enumerate(subjects)]
    first = subjects[0]
    if not first.is_process and all(subject.is_process for subject in subjects[1:]):
        has_receiver = first.form is Form.MESSAGE and first.name not in facts.broadcasts
        ends = facts.get(first, 0).bound[: 1 + has_receiver]
        members += (Member(0, at, Subject(Form.PROCESS, kind_of(end.type))) for at, end in enumerate(ends))
    return tuple(members)
