"""Try to prove the `recovers` properties of a large model, before their state graphs are searched."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from contextlib import ExitStack
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.liveness.results import RecoversResult
from oneleader.modelcheck.liveness.searches.recovers import RecoveryProver, try_proof
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property


def try_proofs(model: Model, claims: Sequence[Property], prover: RecoveryProver) -> dict[str, RecoversResult]:
    """Return the results of the properties that the prover decides, by name."""
    attempts = (try_proof(model, claim, prover) for claim in claims)
    return {result.claim.name: result for result in attempts if result is not None}


def try_proofs_in_background(
    model: Model, claims: Sequence[Property], prover: RecoveryProver, meanwhile: Callable[[], None], run: RunContext
) -> dict[str, RecoversResult]:
    """Run `try_proofs` in another process, and call `meanwhile` in this one.

    If that process dies, nothing is proved, so the search decides the properties. If it cannot be started, the proofs
    run in this process, and `meanwhile` is not called.
    """
    # These modules are imported late because most checks start no process.
    from concurrent.futures import BrokenExecutor
    from multiprocessing import current_process

    from oneleader.modelcheck.base.executor import process_pool

    if current_process().daemon:  # A worker of `multiprocessing.Pool` may not have children.
        return try_proofs(model, claims, prover)
    with ExitStack() as cleanup:
        try:
            proofs = cleanup.enter_context(process_pool(1)).submit(try_proofs, model, claims, prover)
        except (OSError, NotImplementedError):  # The system refuses to fork, or has no semaphores.
            return try_proofs(model, claims, prover)
        meanwhile()
        try:
            results = run.wait(proofs)
        except BrokenExecutor:
            return {}
    # The results refer to copies of the properties.
    return {claim.name: replace(results[claim.name], claim=claim) for claim in claims if claim.name in results}
