"""Decide which properties of the abstract spec (the core) a refining spec inherits.

Refinement shows that the core's safety properties hold of the mapped state. A property is inherited only if all that it
observes means the same in both specs, so that it also holds as the full spec reads it:

- Runtime errors, leaders, tokens, past leaders and timers always do, because the refinement proof compares them.
- Messages in flight never do, because the core's network keeps every message and the core may send more.
- `up` does unless only the full spec can crash.
- A variable does if it is mapped to itself, or if the full spec has no variable of that name. Otherwise, a comparison
  that reads it still does if the mapping cannot change the result.
- A definition does if it expands to the same expression, or if the full spec has no definition of that name.

If the full spec has a property of the same name, the two properties must say the same under the mapping.
"""

from collections.abc import Hashable, Iterator
from dataclasses import replace
from functools import cached_property
from typing import Any, assert_never

from oneleader.addons.refines.equivalence import allows_stuttering, are_always_equal, canonicalize
from oneleader.addons.refines.pair import Pair
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.own_quorum import QUORUM, is_own_quorum
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.environment import may_be_down
from oneleader.spec.immutable import immutable
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import (
    inline_definitions,
    iter_subexpressions,
    map_children,
    substitute_self,
    transform_tree,
    walk_with_callees,
)


def find_inherited_properties(pair: Pair) -> tuple[tuple[str, ...], dict[str, str]]:
    """Return the core's properties that carry over to the full spec, and the reason for each one that does not."""
    core, inherited, left = pair.core, [FAILURE], {}
    claims = list(core.properties)
    namesakes = {claim.name: claim for claim in pair.full.properties}
    if core.leader is not None:
        inherited += [ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS]
        if core.leader.elected_by is not None:
            assert pair.full.leader is not None
            claims.append(_build_quorum_claim(core, core.leader.elected_by))
            # Without an `elected by` of its own, the full spec must still agree on what a quorum is.
            voters = pair.full.leader.elected_by or inline_definitions(core.leader.elected_by, core)
            namesakes[LEADER_HOLDS_QUORUM] = _build_quorum_claim(pair.full, voters)
    meanings = _Meanings(pair)
    for claim in claims:
        if reason := next(meanings.iter_obstacles(claim, namesakes.get(claim.name)), None):
            left[claim.name] = reason
        else:
            inherited.append(claim.name)
    return tuple(inherited), left


def list_shared_invariants(pair: Pair) -> list[ir.Property]:
    """Return the full spec's state properties that say the same as an inherited one, under any name."""
    inherited, meanings = find_inherited_properties(pair)[0], _Meanings(pair)
    claims = [claim for claim in pair.core.properties if claim.name in inherited and claim.kind in ir.IN_EVERY_STATE]
    return [own for own in pair.full.properties if any(meanings.say_the_same(claim, own) for claim in claims)]


def _build_quorum_claim(protocol: ir.Protocol, voters: ir.Expression) -> ir.Property:
    """Return the condition that `leader_holds_quorum` puts on each leader."""
    assert protocol.leader is not None and isinstance(voters.type, types.SetType)
    declared = (
        ir.Apply(definition.name, None, (voters,), types.BOOL)
        for definition in protocol.definitions
        if definition.name == QUORUM and definition.span != NOWHERE and definition.parameters[0].type == voters.type
    )
    number = types.NumberType()
    twice = ir.Arithmetic(ir.Operator.TIMES, ir.Constant(2, number), ir.Size(voters, number), number)
    majority = ir.Compare(ir.Comparison.GREATER, twice, ir.Size(ir.Everyone(voters.type), number))
    condition = is_own_quorum(protocol, voters) or next(declared, majority)
    return ir.Property(ir.PropertyKind.SAFETY, LEADER_HOLDS_QUORUM, "", protocol.leader.kind, condition)


def _locate(read: ir.Read) -> tuple[str, str]:
    return types.kind_of(read.process.type), read.variable


@immutable
class _Meanings:
    """A comparison of what expressions mean in the two specs."""

    pair: Pair

    @cached_property
    def _remapped(self) -> dict[tuple[str, str], ir.Expression]:
        """The core's variables that are not mapped to themselves, with their values."""

        def set_apart(node: Any) -> Any:
            # Both specs number their locals from 0, so a quantifier in the mapping could capture a local of the core.
            return replace(node, identity=-1 - node.identity) if isinstance(node, ir.Local) else node

        return {
            (kind, name): transform_tree(inline_definitions(value, self.pair.full), set_apart)
            for (kind, name), value in self.pair.mapping.items()
            if not (isinstance(value, ir.Read) and isinstance(value.process, ir.Self) and value.variable == name)
        }

    @cached_property
    def _ambiguous(self) -> set[tuple[str, str]]:
        """The remapped variables whose names the full spec uses for variables of its own."""
        own = {(kind.name, variable.name) for kind in self.pair.full.kinds for variable in kind.variables}
        return own & self._remapped.keys()

    def iter_obstacles(self, claim: ir.Property, namesake: ir.Property | None) -> Iterator[str]:
        """Yield the reasons why a property of the core is not inherited, given the full spec's one of that name."""
        match claim.kind:
            case (
                ir.PropertyKind.REACHABLE | ir.PropertyKind.RECOVERS | ir.PropertyKind.LEADS_TO | ir.PropertyKind.STAYS
            ):
                yield "refinement does not preserve liveness or reachability"
            case ir.PropertyKind.SAFETY | ir.PropertyKind.INVARIANT | ir.PropertyKind.STEP:
                if claim.without:
                    yield "it assumes that some faults do not occur"
                yield from self._iter_environment_obstacles(claim)
                if namesake is None or not self.say_the_same(claim, namesake):
                    yield from self._iter_name_obstacles(claim)
                    if claim.name == LEADER_HOLDS_QUORUM:
                        yield "the specs define `elected by` or `quorum` differently"
                    elif namesake is not None:
                        yield f"{self.pair.full.name} has a different property of that name"
                if claim.kind is ir.PropertyKind.STEP and not self._covers_every_step(claim, namesake):
                    yield f"it may not hold in a step that leaves the state of {self.pair.core.name} unchanged"
            case _:
                assert_never(claim.kind)

    def say_the_same(self, claim: ir.Property, own: ir.Property) -> bool:
        """Return whether a property of the core, under the mapping, has the condition of one of the full spec."""
        kinds = {claim.kind, own.kind}
        if len(kinds) > 1 and not kinds <= set(ir.IN_EVERY_STATE):
            return False
        translated = self._translate(inline_definitions(claim.expression, self.pair.core))
        return canonicalize(translated) == canonicalize(inline_definitions(own.expression, self.pair.full))

    def _iter_environment_obstacles(self, claim: ir.Property) -> Iterator[str]:
        full, core = self.pair.full, self.pair.core
        for node in walk_with_callees(core, claim.expression):
            if isinstance(node, ir.MessageQuantification):
                yield "it refers to messages in flight"
            elif isinstance(node, ir.IsUp):
                kind = types.kind_of(node.process.type)
                if _can_crash(full, kind) and not _can_crash(core, kind):
                    yield f"it reads `up`, and a {kind} can crash only in {full.name}"

    def _iter_name_obstacles(self, claim: ir.Property) -> Iterator[str]:
        full, core = self.pair.full, self.pair.core
        for name in self._iter_changed_variables(inline_definitions(claim.expression, core)):
            yield f"the mapping changes what `{name}` means"
        own = {definition.name: definition for definition in full.definitions}
        for node in walk_with_callees(core, claim.expression):
            if isinstance(node, ir.Apply) and node.definition in own:
                theirs, ours = core.definition(node.definition), own[node.definition]
                translated = _canonicalize_body(theirs, self._translate(inline_definitions(theirs.body, core)))
                if translated != _canonicalize_body(ours, inline_definitions(ours.body, full)):
                    yield f"the specs define `{node.definition}` differently"

    def _covers_every_step(self, claim: ir.Property, namesake: ir.Property | None) -> bool:
        """Return whether a step property of the core says enough about the steps that it applies to in the full spec.

        A step property is exempt from the steps that change nothing it reads. The core may not see a change that the
        full spec sees, because the mapping hides it or because it is in a record field that only the full spec has.
        """
        full, core = self.pair.full, self.pair.core
        reads, condition = reads_of_step(core, claim), inline_definitions(claim.expression, core)
        if namesake is None:
            only_in_core = self._remapped.keys() - self._ambiguous
            watched = (reads | reads_of_step(full, replace(claim, expression=condition))) - only_in_core
        else:
            watched = reads_of_step(full, namesake)
        return watched <= reads - self._remapped.keys() or allows_stuttering(condition)

    def _substitute(self, node: Any) -> Any:
        """Replace every remapped variable with its value."""
        changed = map_children(node, self._substitute)
        if isinstance(node, ir.Read) and _locate(node) in self._remapped:
            return substitute_self(self._remapped[_locate(node)], changed.process)
        return changed

    def _is_unaffected(self, node: Any) -> bool:
        """Return whether `node` is a comparison that has the same result with and without the mapping."""
        if not isinstance(node, ir.Compare | ir.OneOf):
            return False
        mapped = self._substitute(node)
        return mapped == node or are_always_equal(node, mapped)

    def _translate(self, node: Any) -> Any:
        """Express a part of a property in the variables of the full spec, applying the mapping where it matters."""
        if self._is_unaffected(node):
            return node
        return self._substitute(node) if isinstance(node, ir.Read) else map_children(node, self._translate)

    def _iter_changed_variables(self, node: ir.Expression) -> Iterator[str]:
        if not self._is_unaffected(node):
            if isinstance(node, ir.Read) and _locate(node) in self._ambiguous:
                yield node.variable
            for child in iter_subexpressions(node):
                yield from self._iter_changed_variables(child)


def _canonicalize_body(definition: ir.Definition, body: ir.Expression) -> Hashable:
    """Return the form of a definition's body, in which each parameter is known by its position."""
    positions = {parameter.identity: position for position, parameter in enumerate(definition.parameters)}
    return canonicalize(body, positions, len(positions))


def _can_crash(protocol: ir.Protocol, kind: str) -> bool:
    return may_be_down((fault for fault in protocol.faults if fault.up_to != 0), kind)
