"""Account for the proof of a guarantee of the runtime."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.proof.trusted.accounting import rules
from oneleader.modelcheck.proof.trusted.accounting.axioms import find_unproved_axioms
from oneleader.modelcheck.proof.trusted.accounting.outline import Environment, Outline, Script
from oneleader.modelcheck.proof.trusted.accounting.safety import PROVED_KINDS, list_quorums
from oneleader.modelcheck.proof.trusted.accounting.steps import (
    collect_goals,
    find_induction_gaps,
    find_missing_steps,
    name_facts,
)
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.types import NatType, count_of

NETWORK = ir.Network(loss=True, duplication=True, reordering=True)
FAULTS = (ir.Fault(ir.FaultKind.RESTART),)
"""What happens to a generated node, whatever its spec assumes."""


@immutable
class GuaranteeClaim:
    """Safe rejoining or else one leader at a time, for up to `largest` nodes, from an invariant about one node."""

    is_rejoin: bool
    largest: int | None
    invariant: tuple[str, ...]
    needs_disk: bool
    is_restored: bool = False
    """Whether a node rejoins only with confirmed values, so that no variable is claimed to be safe to lose."""


def find_model_gaps(spec: ir.Protocol, names: Sequence[str], *, is_rejoin: bool) -> Iterator[str]:
    """Yield the models and lemmas of a guarantee that the named scripts do not prove."""
    models, lemmas = (["rejoin"], []) if is_rejoin else (["lease"], ["drift"])
    if _changes_members(spec) and not is_rejoin:
        models, lemmas = ["lease-timing", "reconfiguration"], ["drift", "near-majorities"]
    yield from rules.find_unproved_models(models, names)
    yield from (f"the lemma `{lemma}`" for lemma in lemmas if lemma not in names)


def find_guarantee_gaps(spec: ir.Protocol, claim: GuaranteeClaim, scripts: Sequence[Script]) -> Iterator[str]:
    """Yield what the obligations on the spec leave out."""
    assert spec.leader is not None
    kind = spec.kind(spec.leader.kind)
    if any(fault.kind is ir.FaultKind.DISK_LOSS and fault.of in (None, kind.name) for fault in spec.faults):
        yield "the spec's own fault `disk loss`"
    if claim.is_rejoin and (claim.needs_disk or _changes_members(spec)):
        yield "a node that rejoins"
    if claim.largest is not None and len(spec.kinds) > 1:
        yield "different numbers of processes of each type"
    # Rejoining rebuilds only the term and the vote.
    loses_more = claim.is_rejoin and sum(item.durable and not item.given for item in kind.variables) > 2
    for size in _list_sizes(spec, claim.largest):
        prefix = f"spec-{size or 'any'}-"
        own = [item._replace(name=item.name.removeprefix(prefix)) for item in scripts if item.name.startswith(prefix)]
        outlines = {item.name: item.outline for item in own if item.outline is not None}
        steps = [outline for name, outline in outlines.items() if name.startswith("step-")]
        if not steps:
            yield f"the steps of {size or 'any number of'} nodes"
            continue
        environment = Environment((size,) * len(spec.kinds), NETWORK, FAULTS)
        yield from find_missing_steps(spec, environment, steps[0], is_timed=False)
        yield from _find_step_gaps(spec, kind.name, claim, steps)
        yield from find_unproved_axioms(own, ["near-majorities"] if _changes_members(spec) else [])
        proved = {*(item.name for item in own), *collect_goals(list(outlines.values()), None)}
        yield from (f"the rule `{rule}`" for rule in _list_quorum_rules(spec, claim) if rule not in proved)
        yield from _find_loss_gaps(spec, environment, outlines) if loses_more and not claim.is_restored else ()


def _changes_members(spec: ir.Protocol) -> bool:
    has_founders = any(variable.founders for kind in spec.kinds for variable in kind.variables)
    return has_founders or any(quorum.kind is not None for quorum in list_quorums(spec))


def _list_sizes(spec: ir.Protocol, largest: int | None) -> Sequence[int | None]:
    """Return the sizes of a claim. No cluster has more nodes than a `distinct` constant has values."""
    if largest is None:
        return [None]
    types = (item.type for kind in spec.kinds for item in kind.variables if item.given is ir.GivenConstraint.DISTINCT)
    counts = [count_of(type_, lambda _: 1) for type_ in types if not isinstance(type_, NatType)]
    return range(1, min([largest, *counts]) + 1)


def _list_quorum_rules(spec: ir.Protocol, claim: GuaranteeClaim) -> list[str]:
    assert spec.leader is not None
    if _changes_members(spec):
        return ["majority"]
    # Without `confirmed by`, a node that rejoins waits for half of the nodes instead of testing for a quorum.
    laws = ["intersect", "grow", *(["are-majorities"] if claim.is_rejoin and not spec.leader.confirmed_by else [])]
    return [f"quorums-of-{spec.leader.kind}-{law}" for law in laws]


def _find_step_gaps(spec: ir.Protocol, kind: str, claim: GuaranteeClaim, outlines: Sequence[Outline]) -> Iterator[str]:
    """Yield the missing rules. Other process types are exempt, because their steps cannot change a node."""
    for step in (step for step in outlines[0].steps if step.actor == kind):
        required = [*claim.invariant, *(rules.ELECTION if claim.is_rejoin else rules.list_lease_rules(spec, step))]
        allowed = {"type", *name_facts(spec, with_types=True)}
        if _changes_members(spec):
            required += rules.LEASED_MEMBERSHIP
            allowed.add("stamp")
        if claim.invariant and (claim.needs_disk or step.kind is not StepKind.RESTART):
            allowed.add("invariant")
        goals = collect_goals(outlines, step)
        yield from (f"the rule `{rule}` in the step `{step.title}`" for rule in required if rule not in goals)
        assumed = {name for item in outlines if item.step == step for name in item.hypotheses}
        yield from (f"the hypothesis `{name}` of the step `{step.title}`" for name in sorted(assumed - allowed))


def _find_loss_gaps(spec: ir.Protocol, environment: Environment, outlines: dict[str, Outline]) -> Iterator[str]:
    """Yield what is missing from the induction that the spec's properties survive the loss of further variables."""
    if not outlines.keys() >= {"loss", "loss-initial"}:
        yield "the loss of the durable variables other than the term and the vote"
        return
    loss, initial = outlines["loss"], outlines["loss-initial"]
    claims = (claim for claim in spec.properties if claim.kind in PROVED_KINDS)
    names = [claim.name for claim in claims if ir.FaultKind.RESTART not in claim.without]
    facts = {"the-backup", *name_facts(spec, with_types=True)}
    if initial.environment.network == spec.network:
        environment = environment._replace(network=spec.network)
    yield from find_missing_steps(spec, environment, initial, is_timed=False)
    steps = [outline for name, outline in outlines.items() if name.startswith("loss-step-")]
    yield from find_induction_gaps(spec, initial, steps, names, facts)
    for name in sorted({FAILURE, *names, *loss.hypotheses} - facts - loss.goals.keys()):
        yield f"`{name}` after the loss of durable variables"
