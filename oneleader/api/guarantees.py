"""Claim the guarantees of the runtime only for specs from which a node can be generated.

The prover checks a spec's obligations for them, but only a generated node runs the protocols that give them.
"""

from collections.abc import Sequence
from dataclasses import replace
from enum import Enum
from typing import TYPE_CHECKING

from oneleader.api.generability import find_generation_obstacle
from oneleader.modelcheck.analysis.shiftable_numbers import can_shift, can_skip
from oneleader.modelcheck.proof.search.guarantees.prove import prove_guarantees
from oneleader.modelcheck.proof.trusted.runtime_models.basis import find_roles
from oneleader.modelcheck.proof.trusted.runtime_models.claims import describe_confirmations, describe_unmet
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee, GuaranteeResult
from oneleader.modelcheck.proof.trusted.runtime_models.membership_roles import find_membership_roles
from oneleader.modelcheck.proof.trusted.runtime_models.roles import find_token_variable
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import changes_members
from oneleader.modelcheck.proof.trusted.runtime_models.term_skipping import list_skipped_variables
from oneleader.runtime.protocol.register.layout import BUILT_IN_IDENTITY, match_layout
from oneleader.spec.analysis.identity import identity
from oneleader.spec.protocol import OnInput, Protocol

if TYPE_CHECKING:
    from oneleader.codegen.python.template_values import RuntimeSupport

UPGRADE_UNMET = "the invariant of the durable variables holds for those that an upgrade takes over"
UPGRADE_REMEDY = "keep the term in a single durable variable, or copy it to the others in `on start`"


class Standing(Enum):
    """How far the nodes of a spec have a guarantee, from the best to the worst. The API returns the values."""

    KEPT = "kept"
    AFTER_CONFIRMATION = "after confirmation"
    LOST = "lost"


def rate_guarantees(results: Sequence[GuaranteeResult]) -> dict[Guarantee, Standing]:
    """Return the standing of every guarantee. One that has no result does not apply to the spec, and so is lost."""
    standings = dict.fromkeys(Guarantee, Standing.LOST)
    for result in (result for result in results if not result.unmet):
        must_confirm = result.guarantee is Guarantee.REJOIN and result.basis.restored
        standings[result.guarantee] = Standing.AFTER_CONFIRMATION if must_confirm else Standing.KEPT
    return standings


def name_standings(results: Sequence[GuaranteeResult]) -> dict[str, str]:
    return {guarantee.value: standing.value for guarantee, standing in rate_guarantees(results).items()}


def describe_losses(protocol: Protocol, results: Sequence[GuaranteeResult]) -> tuple[str, ...]:
    """Explain each guarantee that the nodes of such a spec would be expected to keep, but do not."""
    optional = _find_optional_variables(protocol) if any(result.loss for result in results) else ()
    entry = _find_restorable_entry(protocol, results)
    return (*describe_unmet(protocol, results), *describe_confirmations(results, optional, entry))


def describe_node_losses(protocol: Protocol, results: Sequence[GuaranteeResult]) -> tuple[str, ...]:
    """Explain the losses that remain in a generated node. One of the built-in register needs no confirmation."""
    if identity(protocol) == BUILT_IN_IDENTITY:
        return tuple(describe_unmet(protocol, results))
    return describe_losses(protocol, results)


def describe_peer_restoring(protocol: Protocol, results: Sequence[GuaranteeResult]) -> tuple[str, ...]:
    """Say how the node of a register gets its entry back after a lost disk. Any other spec has no such line."""
    if (entry := _find_restorable_entry(protocol, results)) is None:
        return ()
    if identity(protocol) == BUILT_IN_IDENTITY:
        return (f"such a node needs no confirmation: it takes `{entry}` from its peers (model-checked, not proved)",)
    return (f"`confirm-restored --from-peers` lets such a node take `{entry}` from its peers (not proved)",)


def _find_restorable_entry(protocol: Protocol, results: Sequence[GuaranteeResult]) -> str | None:
    """Return the durable record of a register, if a node has to restore it before it rejoins."""
    restored = {name for result in results if not result.unmet for name in result.basis.restored}
    for kind in protocol.kinds:
        events = (handler.event for handler in protocol.handlers if handler.kind == kind.name)
        layout = match_layout(
            [variable.name for variable in kind.variables if variable.durable],
            [variable.name for variable in kind.variables if variable.output],
            {event.name: [item.name for item in event.parameters] for event in events if isinstance(event, OnInput)},
        )
        if layout is not None and layout.stored in restored:
            return layout.stored
    return None


def _find_optional_variables(protocol: Protocol) -> set[str]:
    """Return the declared variables of which `confirm-restored` requires no part."""
    from oneleader.codegen.python.history_variables import find_history_variables

    optional: set[str] = set()
    required: set[str] = set()
    for kind in protocol.kinds:
        history = find_history_variables(protocol, kind)
        for variable in kind.variables:
            (optional if variable.name in history else required).add(variable.whole or variable.name)
    return optional - required


def prove_node_guarantees(protocol: Protocol, jobs: int | None = None) -> tuple[GuaranteeResult, ...]:
    """Prove the guarantees of the nodes that are generated from a spec. Raises MissingSolverError."""
    results = prove_guarantees(protocol, jobs=jobs)
    if all(result.unmet for result in results) or (obstacle := find_generation_obstacle(protocol)) is None:
        return results
    unmet = f"a node can be generated from the spec ({obstacle})"
    return tuple(replace(result, unmet=unmet, obstacle=obstacle, line=0, remedy="") for result in results)


def check_spec_obligations(
    protocol: Protocol, *, is_upgrade: bool = False, jobs: int | None = None
) -> tuple[GuaranteeResult, ...]:
    """Return whether a spec meets the obligations of each guarantee. Raises MissingSolverError.

    In an upgrade, a node starts from the durable variables of another spec, which need not satisfy an invariant.
    """
    return tuple(
        replace(result, unmet=UPGRADE_UNMET, remedy=UPGRADE_REMEDY)
        if is_upgrade and result.basis.needs_disk
        else result
        for result in prove_guarantees(protocol, with_models=False, jobs=jobs)
    )


def check_runtime_support(protocol: Protocol, *, is_upgrade: bool = False, jobs: int | None = None) -> RuntimeSupport:
    """Return what a generated node must know about the proofs of its guarantees. Raises MissingSolverError."""
    from oneleader.codegen.python.template_values import RuntimeSupport

    results = {
        result.guarantee: result for result in check_spec_obligations(protocol, is_upgrade=is_upgrade, jobs=jobs)
    }
    support = RuntimeSupport("")
    if (lease := results.get(Guarantee.EXCLUSIVE)) is not None:
        term = (lease.basis.term or find_token_variable(protocol)) if lease.basis.has_refusals else ""
        support = RuntimeSupport(lease.unmet, term=term, largest_leased=None if lease.unmet else lease.largest)
        if not lease.unmet and changes_members(protocol):
            # Skipping terms is a restart, followed by the step `raise_term` of the model that this proof uses.
            election = find_membership_roles(protocol).election
            support = replace(support, skipping=None if election.vote is None else (election.term, election.vote))
    if (rejoin := results.get(Guarantee.REJOIN)) is not None and not rejoin.unmet:
        roles = find_roles(protocol, rejoin.basis)
        assert roles.vote is not None
        support = replace(
            support,
            rejoining=(roles.term, roles.vote),
            largest_rejoining=rejoin.largest,
            restored=rejoin.basis.restored,
        )
    elif not changes_members(protocol) or lease is None or lease.unmet:
        basis = lease.basis if lease is not None and lease.unmet in ("", UPGRADE_UNMET) else None
        support = replace(support, raised=list_skipped_variables(protocol, basis))
    terms = (support.rejoining or support.skipping or ())[:1] or support.raised
    if terms and can_shift(protocol, terms):
        return replace(support, shifts_terms=True)
    return replace(support, orders_terms=bool(terms) and can_skip(protocol, terms[0]))
