"""Prove the remaining properties of a spec if some of its own have kept the proof from succeeding."""

from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import count_learned
from oneleader.modelcheck.proof.search.attempts import (
    ProofOptions,
    count_proved_sizes,
    make_unattempted_proof,
    rank_reduced_proof,
)
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.trusted.clauses import omit_properties
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import PropertyKind, Protocol

PROVABLE_KINDS = (PropertyKind.SAFETY, PropertyKind.STEP, PropertyKind.INVARIANT)

type Prover = Callable[[Protocol, ProofOptions, RunContext], Proof]


def prove_other_properties(failed: Proof, options: ProofOptions, run: RunContext, prove: Prover) -> Proof:
    """Add to a proof that failed at every size a proof of the spec without its own open properties."""
    protocol = failed.original
    own = [claim for claim in protocol.properties if claim.kind in PROVABLE_KINDS]
    omitted = [claim for claim in own if claim.name in failed.unproved or claim.without]
    is_to_blame = any(claim.kind is not PropertyKind.INVARIANT and not claim.without for claim in omitted)
    has_others = protocol.leader is not None or len(omitted) < len(own)
    if not (options.search and is_to_blame and has_others) or count_proved_sizes(failed):
        return failed
    if failed.reduced is not None and not count_learned(failed.reduced.inferred):
        settled = {claim.name for claim in failed.reduced.original.properties}
        if failed.reduced.uses_membership_theorem or all(claim.name in settled or claim in omitted for claim in own):
            return failed
    limited = run.until(options.search_deadline + options.overtime_seconds)
    names = [claim.name for claim in omitted]
    run.report(f"proving the properties other than {', '.join(names)}")
    reduced = prove_without(protocol, names, options, limited, prove)
    return replace(failed, reduced=max(reduced, failed.reduced, key=rank_reduced_proof))


def prove_without(
    protocol: Protocol, names: Collection[str], options: ProofOptions, run: RunContext, prove: Prover
) -> Proof | None:
    """Return a proof of the spec without some properties, for the sizes that are proved by the deadline of `run`."""
    best: Proof | None = None

    def record(proof: Proof) -> None:
        nonlocal best
        proof = keep_proved_sizes(proof)
        if len(proof.sizes) > (0 if best is None else len(best.sizes)):
            best = proof
            whole = replace(make_unattempted_proof(protocol, options), reduced=proof) if names else proof
            options.observer.on_proof(whole)

    with suppress(SpecError, OutOfTimeError):
        smaller = omit_properties(protocol, names) if names else protocol
        brief = replace(options, search_deadline=run.deadline, observer=Observer(record), learns_clauses=False)
        record(prove(smaller, brief, run))
    return best


def keep_proved_sizes(proof: Proof) -> Proof:
    """Keep the sizes that are proved in every part of a proof."""
    proved = set.intersection(*({size.size for size in part.sizes if size.proved} for part in proof.parts))
    first, *others = (
        replace(part, sizes=tuple(size for size in part.sizes if size.size in proved), unproved=(), reduced=None)
        for part in proof.parts
    )
    return replace(first, restricted=tuple(others))
