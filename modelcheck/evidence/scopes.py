"""Decide whether a fact answers a question. No other module accepts a proof for a size or for a model.

This is trusted code: if it accepts a fact about another system, a false property may hold.
"""

from collections.abc import Collection, Iterable
from dataclasses import replace

from oneleader.modelcheck.evidence.facts import Method, Proved, Refuted, Scope, Size
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties, property_names
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.protocol import LIVENESS_KINDS, Fault, PropertyKind, Protocol

MIN_RECOVERING_SIZE = 2
"""A recovery proof for any number of processes leaves out a single one."""


def includes_size(general: Size, fixed: Size, smallest: int = 1) -> bool:
    """Return whether one size includes another, if any number means at least the `smallest`."""
    pairs = zip(general, fixed, strict=True)
    return all(first == second or (first is None and (second or 0) >= smallest) for first, second in pairs)


def includes_faults(allowed: Collection[Fault], faults: Iterable[Fault]) -> bool:
    """Return whether each of the faults is allowed, as often and for as many process types."""
    return all(fault.up_to == 0 or any(_includes_fault(own, fault) for own in allowed) for fault in faults)


def _includes_fault(own: Fault, fault: Fault) -> bool:
    is_as_rare = own.up_to is None or (fault.up_to is not None and fault.up_to <= own.up_to)
    return fault.kind is own.kind and own.of in (None, fault.of) and is_as_rare


def covers(proof: Proved, name: str, scope: Scope) -> bool:
    """Return whether a proof is about a property in every system of a scope, whatever its bounds and constants."""
    smallest = 1 if proof.method is Method.INDUCTION else MIN_RECOVERING_SIZE
    return (
        proof.name == name
        and includes_size(proof.scope.sizes, scope.sizes, smallest)
        and set(scope.network.faults) <= set(proof.scope.network.faults)
        and includes_faults(proof.scope.faults, scope.faults)
    )


def contradicts(violation: Refuted, proof: Proved) -> bool:
    """Return whether the two cannot both be right, which reveals a bug in Oneleader."""
    is_about_timing = violation.method is Method.TIMELY_RUNS and proof.method is not Method.INDUCTION
    is_comparable = violation.method is not Method.COVERAGE and not is_about_timing
    return is_comparable and covers(proof, violation.name, violation.scope)


def list_safety_questions(protocol: Protocol, sizes: Size) -> list[tuple[str, Scope]]:
    """Return each safety property of a spec, with the scope in which the spec claims it for a size."""
    declared = {claim.name: claim for claim in protocol.properties}
    questions = []
    for name in property_names(protocol):
        claim = declared.get(name)
        if claim is None or claim.kind not in (*LIVENESS_KINDS, PropertyKind.REACHABLE):
            faults = tuple(fault for fault in protocol.faults if claim is None or fault.kind not in claim.without)
            questions.append((name, Scope(sizes, protocol.network, faults)))
    return questions


def proves_size(protocol: Protocol, proofs: Collection[Proved], sizes: Size) -> bool:
    """Return whether the proofs establish every safety property of a spec for one size."""
    questions = list_safety_questions(protocol, sizes)
    return all(any(covers(proof, name, scope) for proof in proofs) for name, scope in questions)


def may_replace_searches(protocol: Protocol) -> bool:
    """Return whether a proof can cover any model. The prover has its own models of clocks and of the founders."""
    return not protocol.timed and not any(find_founder_variables(protocol))


def proves_model(protocol: Protocol, proofs: Collection[Proved], model: Model) -> bool:
    """Return whether the proofs of a spec may take the place of a model's safety search."""
    if not may_replace_searches(protocol):
        return False
    is_same_system = (
        replace(model.protocol, properties=protocol.properties, fairness=protocol.fairness) == protocol
        and model.network == protocol.network
        and all(fault in protocol.faults or fault.up_to == 0 for fault in model.faults)
    )
    scope = Scope.of_model(model)
    return is_same_system and all(
        claim.declared in (None, *protocol.properties) and any(covers(proof, claim.name, scope) for proof in proofs)
        for claim in list_checked_properties(model)
        if claim.is_violation
    )
