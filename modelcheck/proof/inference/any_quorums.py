"""Abstract the quorums of a small instance, so that only the intersections that hold for every size are known.

With three processes, a three-quarters quorum contains all of them, and many clauses hold for that reason alone.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields
from functools import cached_property
from itertools import combinations, product

from oneleader.modelcheck.proof.encode.logic import BOOL, TRUE, Term, apply, conjunction, negation
from oneleader.modelcheck.proof.encode.quorum_systems import QuorumSystem
from oneleader.modelcheck.proof.encode.setting import Setting


@dataclass(frozen=True, eq=False)
class AbstractQuorumSetting(Setting):
    """A fixed-size setting whose quorums are treated as if the kinds in `several` had any number of processes."""

    several: frozenset[str] = field(default=frozenset())

    @property
    def _unsized(self) -> Setting:
        sizes = tuple(None if kind in self.several else size for kind, size in self.size.items())
        return Setting(self.protocol, sizes, self.network, self.faults)

    @cached_property
    def quorum_systems(self) -> Mapping[str, QuorumSystem]:
        return self._unsized.quorum_systems

    @cached_property
    def meeting_quorums(self) -> tuple[tuple[QuorumSystem, QuorumSystem], ...]:
        return self._unsized.meeting_quorums


def abstract_quorums(setting: Setting, singletons: frozenset[str]) -> AbstractQuorumSetting:
    values = {attribute.name: getattr(setting, attribute.name) for attribute in fields(Setting)}
    return AbstractQuorumSetting(**values, several=frozenset(setting.kinds) - singletons)


def list_possible_quorums(setting: Setting, system: QuorumSystem) -> list[tuple[frozenset[int], Term]]:
    """Return each non-empty set of processes, with the condition that it is a quorum."""
    everyone = range(len(setting.processes[system.kind]))
    sets = [subset for count in everyone for subset in combinations(everyone, count + 1)]
    return [
        (frozenset(subset), TRUE if subset == sets[-1] else apply(f"is-{system.sort}/{subset}", BOOL))
        for subset in sets
    ]


def iter_intersection_axioms(setting: Setting) -> Iterator[Term]:
    """Yield the axioms that disjoint sets are not both quorums of intersecting systems."""
    for systems in setting.meeting_quorums:
        for (first, is_first), (other, is_other) in product(
            *(list_possible_quorums(setting, system) for system in systems)
        ):
            if not first & other:
                yield negation(conjunction((is_first, is_other)))
