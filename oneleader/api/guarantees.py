"""Claim the guarantees of the runtime only for specs from which a node can be generated.

The prover checks a spec's obligations for them, but only a generated node runs the protocols that give them.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from oneleader.modelcheck.proof.search.guarantees.prove import prove_guarantees
from oneleader.modelcheck.proof.trusted.runtime_models.basis import find_roles
from oneleader.modelcheck.proof.trusted.runtime_models.claims import describe_missing_node
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.trusted.runtime_models.roles import find_token_variable
from oneleader.spec.protocol import Protocol

if TYPE_CHECKING:
    from oneleader.codegen.python.template_values import RuntimeSupport
    from oneleader.modelcheck.proof.trusted.certificate.recheck import CertificateVerdict

UPGRADE_UNMET = "the invariant of the durable variables holds for those that an upgrade takes over"
UPGRADE_REMEDY = "keep the term in a single durable variable, or copy it to the others in `on start`"


def find_generation_obstacle(protocol: Protocol) -> str | None:
    """Return why no node can be generated from a spec, or None if the generator accepts it."""
    # Most proofs never need the generator, which is slow to import.
    from oneleader.codegen.python.expressions import UnsupportedConstructError
    from oneleader.codegen.python.module import generate_modules

    try:
        generate_modules(protocol, ".runtime")
    except UnsupportedConstructError as problem:
        return f"code generation does not support {problem}"
    return None


def prove_node_guarantees(protocol: Protocol) -> tuple[GuaranteeResult, ...]:
    """Prove the guarantees of the nodes that are generated from a spec. Raises MissingSolverError."""
    results = prove_guarantees(protocol)
    if all(result.unmet for result in results) or (obstacle := find_generation_obstacle(protocol)) is None:
        return results
    unmet = f"a node can be generated from the spec ({obstacle})"
    return tuple(replace(result, unmet=unmet, obstacle=obstacle, line=0, remedy="") for result in results)


def check_spec_obligations(protocol: Protocol, *, is_upgrade: bool = False) -> tuple[GuaranteeResult, ...]:
    """Return whether a spec meets the obligations of each guarantee. Raises MissingSolverError.

    In an upgrade, a node starts from the durable variables of another spec, which need not satisfy an invariant.
    """
    return tuple(
        replace(result, unmet=UPGRADE_UNMET, remedy=UPGRADE_REMEDY)
        if is_upgrade and result.basis.needs_disk
        else result
        for result in prove_guarantees(protocol, with_models=False)
    )


def check_runtime_support(protocol: Protocol, *, is_upgrade: bool = False) -> RuntimeSupport:
    """Return what a generated node must know about the proofs of its guarantees. Raises MissingSolverError."""
    from oneleader.codegen.python.template_values import RuntimeSupport

    results = {result.guarantee: result for result in check_spec_obligations(protocol, is_upgrade=is_upgrade)}
    support = RuntimeSupport("")
    if (lease := results.get(Guarantee.EXCLUSIVE)) is not None:
        term = (lease.basis.term or find_token_variable(protocol)) if lease.basis.has_refusals else ""
        support = RuntimeSupport(lease.unmet, term=term, largest_leased=None if lease.unmet else lease.largest)
    if (rejoin := results.get(Guarantee.REJOIN)) is not None and not rejoin.unmet:
        roles = find_roles(protocol, rejoin.basis)
        assert roles.vote is not None
        support = replace(support, rejoining=(roles.term, roles.vote), largest_rejoining=rejoin.largest)
    return support


def withdraw_vacuous_guarantees(verdict: CertificateVerdict) -> CertificateVerdict:
    """Remove from a verdict the guarantees about generated nodes, if its spec cannot have such nodes.

    Release 0.3.0 wrote such certificates. Their claims about the spec itself are unaffected.
    """
    if not verdict.guarantees or verdict.spec is None or (obstacle := find_generation_obstacle(verdict.spec)) is None:
        return verdict
    withdrawn = tuple(describe_missing_node(result.guarantee, obstacle) for result in verdict.guarantees)
    nothing_left = (
        () if verdict.claims else ("the certificate claims only guarantees of nodes that cannot be generated",)
    )
    return replace(
        verdict, guarantees=(), left_open=(*verdict.left_open, *withdrawn), wrong=(*verdict.wrong, *nothing_left)
    )
