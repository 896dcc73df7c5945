"""Account for a proof of the safety properties."""

from collections.abc import Collection, Iterator, Mapping, Sequence
from itertools import dropwhile

from oneleader.modelcheck.proof.trusted.accounting import rules
from oneleader.modelcheck.proof.trusted.accounting.axioms import find_unproved_axioms
from oneleader.modelcheck.proof.trusted.accounting.outline import Environment, Outline, Script
from oneleader.modelcheck.proof.trusted.accounting.steps import collect_goals, find_induction_gaps, find_missing_steps
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import kind_of

PROVED_KINDS = (ir.PropertyKind.SAFETY, ir.PropertyKind.INVARIANT, ir.PropertyKind.STEP)


@immutable
class SafetyClaim:
    """The claim that the properties which exclude exactly the faults `without` hold for one size."""

    size: int | None
    network: ir.Network
    faults: tuple[ir.Fault, ...]
    without: frozenset[ir.FaultKind]


def list_properties(spec: ir.Protocol, faults: Sequence[ir.Fault]) -> dict[str, frozenset[ir.FaultKind]]:
    """Return the properties that a complete proof covers, each with those of the faults that it excludes."""
    possible = {fault.kind for fault in faults if fault.up_to != 0}
    standard = [] if spec.leader is None else [ONE_LEADER_PER_TOKEN, TOKEN_NEVER_GOES_BACKWARDS]
    if spec.leader is not None and spec.leader.elected_by is not None:
        is_shared = all(definition.kind is None for definition in list_quorums(spec))
        standard += [LEADER_HOLDS_QUORUM, "minority_cannot_elect"] if is_shared else [LEADER_HOLDS_QUORUM]
    own = {claim.name: claim.without & possible for claim in spec.properties if claim.kind in PROVED_KINDS}
    return own | {name: frozenset() for name in standard}


def list_quorums(spec: ir.Protocol) -> list[ir.Definition]:
    return [definition for definition in spec.definitions if definition.name.partition(":")[0] == "quorum"]


def find_safety_gaps(
    spec: ir.Protocol, extended: ir.Protocol, claim: SafetyClaim, clauses: Sequence[str], scripts: Sequence[Script]
) -> Iterator[str]:
    """Yield what the scripts leave out of a claim about `spec`. They encode `extended` and its `clauses`."""
    outlines = {script.name: script.outline for script in scripts if script.outline is not None}
    names = {script.name for script in scripts}
    if (initial := outlines.pop("initial", None)) is None:
        yield "the initial state"
        return
    faults = tuple(fault for fault in claim.faults if fault.kind not in claim.without)
    environment = Environment(_list_sizes(spec, claim.size), claim.network, faults)
    yield from find_missing_steps(extended, environment, initial, is_timed=spec.timed)
    required = {name for name, without in list_properties(spec, claim.faults).items() if without == claim.without}
    known = list_properties(extended, claim.faults)
    required |= {name for name in clauses if known.get(name) == claim.without}
    if any(name.startswith("membership-spec-") for name in names):
        required.discard(ONE_LEADER_PER_TOKEN)
        yield from rules.find_unproved_models(["membership"], names)
        yield from _find_refinement_gaps([initial, *outlines.values()])
    if any(name.startswith("sorted-") for name in names):
        yield from _find_sorting_gaps(extended, [initial, *outlines.values()], names)
        yield from _find_misplaced_claims(outlines, clauses)
    yield from find_induction_gaps(extended, initial, list(outlines.values()), sorted(required))
    yield from find_unproved_axioms(scripts)
    for kind in (kind_of(quorum.parameters[0].type) for quorum in list_quorums(spec) if quorum.kind is None):
        if f"quorums-of-{kind}-intersect" not in names:
            yield f"that the quorums of {kind}s intersect"
        is_enumerated = any(f"\n; a quorum of {claim.size} {kind}s," in script.text for script in scripts)
        if is_enumerated and f"quorum-of-{kind}-is-as-defined" not in names:
            yield f"that the enumerated quorums of {kind}s match their definition"


def _list_sizes(spec: ir.Protocol, size: int | None) -> tuple[int | None, ...]:
    """Return the size of each process type. One that is single in all checks stays so, unless all are."""
    checked = [sizes for check in spec.checks for row in check.rows for sizes in row.sizes]
    are_single = [{sizes[index] for sizes in checked} == {1} for index in range(len(spec.kinds))]
    return tuple(1 if is_single and not all(are_single) else size for is_single in are_single)


def _find_refinement_gaps(outlines: Sequence[Outline]) -> Iterator[str]:
    """Yield the missing rules of membership change. A step is exempt if it only removes or ages messages."""
    yield from (f"the rule `{rule}`" for rule in rules.FOUNDING if all(rule not in item.goals for item in outlines))
    for step in outlines[0].steps:
        if step.sends or any(symbol.startswith((f"{step.actor}.", f"{step.actor}/")) for symbol in step.changes):
            goals = collect_goals(outlines, step)
            yield from (
                f"the rule `{rule}` in the step `{step.title}`" for rule in rules.MEMBERSHIP if rule not in goals
            )


def _find_sorting_gaps(spec: ir.Protocol, outlines: Sequence[Outline], names: Collection[str]) -> Iterator[str]:
    """Yield the missing conditions of a proof over sorted runs."""
    if "sorting-clocks-start-equal" not in collect_goals(outlines, None):
        yield "that all clocks start equal"
    for step in outlines[0].steps:
        required = ["sorting-clock-does-not-fall", *(["sorting-sends-are-in-order"] if step.sends else [])]
        has_actor = step.kind not in (StepKind.PARTITION, StepKind.HEAL)
        if has_actor and not set(required) <= collect_goals(outlines, step).keys():
            yield f"that runs can be sorted with the step `{step.title}`"
    for claim in (claim for claim in spec.properties if claim.kind is ir.PropertyKind.STEP):
        is_sorted = any(name.rpartition("-")[0] == f"sorted-step-property-{claim.name}" for name in names)
        if is_sorted and f"{claim.name}-if-nothing-changes" not in collect_goals(outlines, None):
            yield f"`{claim.name}` at a process that takes no step"


def _find_misplaced_claims(outlines: Mapping[str, Outline], invariant: Sequence[str]) -> Iterator[str]:
    """Yield what a sorted step proves or assumes, although that is only right for an original step."""
    later = set(dropwhile(lambda name: not name.startswith("sorted-runs "), invariant))
    for outline in (outline for name, outline in outlines.items() if name.startswith("sorted-")):
        for name in (*outline.goals, *outline.hypotheses):
            if name == FAILURE or name.startswith("sorting-") or name.partition("/")[0] in later:
                yield f"`{name}` for the steps that are out of order"


def find_network_gaps(spec: ir.Protocol, claimed: ir.Network, used: ir.Network) -> Iterator[str]:
    """Yield why a proof for the network `used` says nothing about the claimed one."""
    if used == claimed or (used.is_growing_set and claimed.is_growing_set):
        return
    has_delay = spec.timing is not None and spec.timing.delay is not None
    if has_delay or not (used.is_growing_set or set(used.faults) >= set(claimed.faults)):
        yield "the claimed network"
    for claim in (claim for claim in spec.properties if claim.kind in PROVED_KINDS):
        if any(isinstance(node, ir.MessageQuantification) for node in walk_with_callees(spec, claim)):
            yield f"`{claim.name}` on the claimed network"
