"""Describe what a command needs from the prover. All commands follow the same plan, and differ only in this."""

from collections.abc import Callable

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.recovery.extend import try_recovery
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.spec.immutable import immutable

type AddRecovery = Callable[[Proof, ProofOptions, RunContext], Proof]


@immutable
class Purpose:
    """The work around the safety proof. The defaults are those of `prove`.

    Attributes:
        is_standalone: Whether to run the spec's checks and to explain a failure. Any other caller checks the spec
            itself, so the only failure that it receives is a run that violates safety.
        seeks_violation: Whether such a caller wants searches for that run, beyond those of the proof itself.
        violation_sizes: The sizes at which that run matters, if they are fewer than the sizes to prove.
        may_search: Whether to search for an invariant, once no stored one has been sufficient.
        add_recovery: Adds the recovery goals to a safety proof.
    """

    is_standalone: bool = True
    seeks_violation: bool = True
    violation_sizes: tuple[int, ...] | None = None
    may_search: bool = True
    add_recovery: AddRecovery = try_recovery


ONLY_SAFETY = Purpose(is_standalone=False, seeks_violation=False, add_recovery=lambda proof, *_: proof)
