"""Prove only the safety properties, as an alternative to searching some sizes."""

from collections.abc import Callable, Collection, Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.budgets import PROOF_BESIDE_SEARCH_SECONDS
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import Inquiry
from oneleader.modelcheck.decide.known_proofs import recall_proofs
from oneleader.modelcheck.decide.proof_plan import enter_proof, open_proof, prove_or_refute
from oneleader.modelcheck.evidence.facts import Method, Proved
from oneleader.modelcheck.evidence.scopes import list_safety_questions, proves_model
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.purpose import ONLY_SAFETY
from oneleader.modelcheck.proof.search.attempts import ProofOptions, count_proved_sizes
from oneleader.modelcheck.proof.search.default_sizes import choose_proof_sizes
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.scope import MAX_SIZE, expand_size
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.search.schedule.evidence import SafetyProof
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol


def prove_models(
    protocol: Protocol,
    models: Sequence[Model],
    run: RunContext,
    may_search: bool,
    on_solved: Callable[[], None] = lambda: None,
) -> list[SafetyProof | Trace]:
    """Return what is proved now or was proved before, or a violation, as a `SafetyProver`. Raises like `run.check`."""
    provable = [model for model in models if max(model.sizes) <= MAX_SIZE and _could_be_proved(protocol, model)]
    if not provable:
        return []
    proofs = recall_proofs(protocol, run)
    if not all(proves_model(protocol, proofs, model) for model in provable):
        with suppress(UnprovableError, MissingSolverError, SourceMismatchError):  # A search needs nothing of them.
            sizes = _choose_sizes(protocol, provable, may_search=may_search)
            ledger = prove_safety(protocol, sizes, PROOF_BESIDE_SEARCH_SECONDS, run, may_search, on_solved).ledger
            if (trace := next((fact.run for fact in ledger.violations if fact.run is not None), None)) is not None:
                return [trace]
            proofs += ledger.proofs
    is_useful = any(proves_model(protocol, proofs, model) for model in provable)
    # A process that receives the details would have to import the prover.
    return [SafetyProof(protocol, tuple(replace(fact, detail=None) for fact in proofs))] if is_useful else []


def _choose_sizes(protocol: Protocol, models: Sequence[Model], *, may_search: bool) -> list[int | None]:
    """Return the sizes to prove. A stored invariant takes less time for any number than for a fixed size."""
    if not may_search and None in choose_proof_sizes(protocol):
        return [None]
    # A small size tells the solver which hypotheses the large ones need.
    return [*sorted({FIRST_SIZE, *(max(model.sizes) for model in models)})]


def _could_be_proved(protocol: Protocol, model: Model) -> bool:
    questions = list_safety_questions(protocol, expand_size(protocol, max(model.sizes)))
    return proves_model(protocol, [Proved(name, scope, Method.INDUCTION) for name, scope in questions], model)


def prove_safety(
    protocol: Protocol,
    sizes: Collection[int | None],
    cpu_seconds: float,
    run: RunContext,
    may_search: bool,
    on_solved: Callable[[], None] = lambda: None,
) -> Inquiry:
    """Try the known invariants, and search for another one if that is allowed. Raises like `prove_or_refute`.

    `on_solved` is called if the solver has proved every size, before the proof is checked against the spec's text.
    """
    options = replace(ProofOptions.within_cpu(cpu_seconds, tuple(sizes)), proves_parts=False)
    purpose = replace(ONLY_SAFETY, may_search=may_search)
    inquiry = open_proof(ProofTask(protocol, protocol, options, use_stored=True, purpose=purpose), run)
    proof, violation = prove_or_refute(inquiry, run)
    if violation is None and any(map(count_proved_sizes, proof.parts)):
        if proof.proved:
            on_solved()
        enter_proof(inquiry, proof, is_finished=False)
    return inquiry
