"""Abstract the quorums of a small instance, so that only the intersections that hold for every size are known.

With three processes, a three-quarters quorum contains all of them, and many clauses hold for that reason alone.
"""

from collections.abc import Iterator, Mapping
from dataclasses import dataclass, field, fields, replace
from functools import cached_property
from itertools import combinations, product

from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, TRUE, Term, apply, conjunction, negation
from oneleader.modelcheck.proof.trusted.encode.quorum_systems import QuorumSystem
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.proof.trusted.set_sizes import match_majority_of
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.traversal import find_nodes
from oneleader.spec.typechecking.definitions import build_majority
from oneleader.spec.types import BOOL as BOOL_TYPE
from oneleader.spec.types import SetType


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
    values["protocol"] = _abstract_founders(setting.protocol)
    return AbstractQuorumSetting(**values, several=frozenset(setting.kinds) - singletons)


def _abstract_founders(protocol: ir.Protocol) -> ir.Protocol:
    """Turn a majority of a set that never changes into a quorum system, provided that all processes agree on the set.

    A proof for any number of processes knows only that such majorities intersect, so the search must not count them.
    """
    own = find_local_quorum(protocol)
    if own is None or not isinstance(own.body, ir.Compare):
        return protocol
    majority = match_majority_of(protocol, own.body)
    if majority is None or majority.is_negated or not isinstance(members := majority.electorate, ir.Read):
        return protocol
    assert isinstance(members.type, SetType)
    is_assigned = any(item.variable == members.variable for item in find_nodes(protocol.routines, ir.Assign))
    if is_assigned or members.process.type != members.type.of:
        return protocol
    other = make_variable(Purpose.AGREEING_PROCESS, "o", members.type.of)
    agrees = ir.Compare(ir.Comparison.EQUAL, replace(members, process=other), members)
    is_shared = ir.Quantification(ir.Quantifier.FORALL, other, ir.Everyone(members.type), agrees)
    parameter = make_variable(Purpose.QUORUM_PARAMETER, "s", members.type)
    system = build_majority(f"majority of {members.variable}", parameter)
    body = ir.Conditional(is_shared, ir.Apply(system.name, None, (majority.counted,), BOOL_TYPE), own.body, BOOL_TYPE)
    definitions = (replace(own, body=body) if item == own else item for item in protocol.definitions)
    return replace(protocol, definitions=(system, *definitions))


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
