"""Prove the safety properties of the models of a check, as an alternative to searching them."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.modelcheck.base.budgets import PROOF_BESIDE_SEARCH_SECONDS
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.established import choose_stronger, load_records, summarize_sizes
from oneleader.modelcheck.proof.prove import ProofOptions, prove_or_refute
from oneleader.modelcheck.proof.purpose import ONLY_SAFETY
from oneleader.modelcheck.proof.search.inference.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.completeness import check_request
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.trusted.scope import MAX_SIZE, expand_size, resolve_assumptions
from oneleader.modelcheck.proof.trusted.statements import describe_claims_under, extract_claim_names
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import FAILURE, list_checked_properties
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.protocol import Protocol


def prove_models(protocol: Protocol, models: Sequence[Model], run: RunContext) -> list[Model]:
    """Return the models that a proof of the spec covers. Raises like `prove_or_refute`.

    A violation may be beyond the bounds, so it only leaves the models to their searches. The next `prove` shows it.
    """
    covered = [model for model in models if _is_covered(protocol, model)]
    sizes = {max(model.sizes) for model in covered}
    records = load_records(protocol, run)
    if any(size not in records or records[size].obstacle for size in sizes):
        # A small size tells the solver which hypotheses the large ones need.
        options = ProofOptions.within_cpu(PROOF_BESIDE_SEARCH_SECONDS, tuple(sorted({FIRST_SIZE, *sizes})))
        task = ProofTask(protocol, protocol, options, use_stored=True, purpose=ONLY_SAFETY)
        proof, violation = prove_or_refute(task, run)
        if violation is not None:
            return []
        check_proof_against_text(proof)
        check_request(proof, options.sizes, options.network, options.faults)
        records = choose_stronger(records, summarize_sizes(proof, is_built_in=task.is_built_in))
    return [model for model in covered if not records[max(model.sizes)].obstacle]


def _is_covered(protocol: Protocol, model: Model) -> bool:
    """Return whether a proof for the size of a model is about all of its runs and all of its safety properties."""
    size = max(model.sizes)
    if protocol.timed or any(find_founder_variables(protocol)) or size > MAX_SIZE:
        return False
    claims = {FAILURE, *extract_claim_names(describe_claims_under(protocol, resolve_assumptions(protocol)))}
    return (
        model.sizes == expand_size(protocol, size)
        and model.network == protocol.network
        and all(fault in protocol.faults or fault.up_to == 0 for fault in model.faults)
        and all(item.name in claims for item in list_checked_properties(model) if item.is_violation)
    )
