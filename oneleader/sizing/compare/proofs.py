"""Prove safety, and that every quorum can elect a leader, for the sizes of a comparison."""

from collections.abc import Iterable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.budgets import (
    ANY_NUMBER_SECONDS,
    COMPARISON_PROOF_SECONDS,
    OWN_GOAL_SECONDS,
    REQUESTED_PROOF_SECONDS,
)
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.decide.inquiry import Plan
from oneleader.modelcheck.decide.known_proofs import recall_attempts
from oneleader.modelcheck.decide.known_runs import RunFilter, find_run
from oneleader.modelcheck.decide.proof_plan import KNOWN_INVARIANTS, NEW_INVARIANT, enter_proof, open_proof
from oneleader.modelcheck.evidence.facts import (
    Fact,
    Method,
    Open,
    Proved,
    Refuted,
    Scope,
    Size,
    identify_question,
    state_run,
)
from oneleader.modelcheck.evidence.scopes import covers, proves_size
from oneleader.modelcheck.proof.explain.facts import Induction
from oneleader.modelcheck.proof.explain.findings import list_proved_names
from oneleader.modelcheck.proof.purpose import Purpose
from oneleader.modelcheck.proof.search.attempts import ProofOptions
from oneleader.modelcheck.proof.search.data_properties import has_data_property
from oneleader.modelcheck.proof.search.recovery.extend import add_recovery
from oneleader.modelcheck.proof.task import ProofTask
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, list_recovers
from oneleader.modelcheck.proof.trusted.result import Proof, RecoveryGap
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import LIVENESS_KINDS, Protocol

DATA_PROOF_FACTOR = 6
"""How many times longer the search for an invariant about application data may take. It usually succeeds."""


class Prover:
    """Proves what it can for some sizes and for any number of nodes, in two steps.

    Attributes:
        facts: The results so far.
        is_finished: Whether a search could add nothing.
        is_about_data: Whether the spec is an election with a property about application data.
    """

    def __init__(self, protocol: Protocol, nodes: tuple[int, ...], run: RunContext, *, is_required: bool) -> None:
        self.is_about_data = has_data_property(protocol)
        seconds = COMPARISON_PROOF_SECONDS * (DATA_PROOF_FACTOR if self.is_about_data else 1)
        purpose = Purpose(
            is_standalone=False,
            seeks_violation=is_required,
            violation_sizes=nodes,
            add_recovery=partial(_add_recovery, is_required=is_required),
        )
        options = ProofOptions.within_cpu(REQUESTED_PROOF_SECONDS if is_required else seconds, (*nodes, None))
        options = replace(options, is_any_optional=not is_required)
        self._protocol = protocol
        self._nodes = nodes
        self._is_required = is_required
        self._inquiry = open_proof(ProofTask(protocol, protocol, options, use_stored=True, purpose=purpose), run)
        self._recoveries: list[Proved] = []
        self.facts: tuple[Fact, ...] = ()
        self.is_finished = False

    @property
    def has_own_invariant(self) -> bool:
        """Whether a size is proved with an invariant that a search has found, possibly in an earlier command."""
        details = (fact.detail for fact in self.facts if isinstance(fact, Proved))
        return any(isinstance(detail, Induction) and not detail.is_built_in for detail in details)

    def proves_liveness(self, sizes: Size) -> bool:
        """Return whether every liveness property has a proof without conditions."""
        scope = Scope.of_spec(self._protocol, sizes)
        names = (claim.name for claim in self._protocol.properties if claim.kind in LIVENESS_KINDS)
        return all(any(covers(proof, name, scope) for proof in self._recoveries) for name in names)

    def try_stored(self, run: RunContext) -> None:
        """Take the results of earlier commands, and try the stored invariants for what those have left open."""
        protocol = self._protocol
        self._add(recall_attempts(protocol, run))
        sizes = [expand_size(protocol, size) for size in self._nodes]
        is_settled = not self._is_required and all(map(self._is_settled, sizes))
        if is_settled and self._is_settled(expand_size(protocol, None)):
            self._finish((), find_run(protocol, run, RunFilter(sizes, asks_liveness=False)))
        else:
            self._follow(KNOWN_INVARIANTS, run)
            self.is_finished |= is_settled  # Any number of nodes only adds a note, which is not worth a search.

    def search(self, run: RunContext, *, may_infer: bool) -> None:
        """Make the remaining attempts, which include the slow search for an invariant if it `may_infer` one."""
        task = self._inquiry.task
        task.purpose = replace(task.purpose, may_search=may_infer)
        self._follow(NEW_INVARIANT, run)
        self.is_finished = True

    def withdraw(self) -> None:
        """Forget the proofs."""
        violation = find_violation(self.facts)
        self.facts = ()
        self._recoveries.clear()
        self._finish((), violation)

    def _is_settled(self, sizes: Size) -> bool:
        """Return whether an earlier command has gone as far with a size as a comparison would."""
        own = [fact for fact in self.facts if fact.scope.sizes == sizes]
        if not proves_size(self._protocol, [fact for fact in self.facts if isinstance(fact, Proved)], sizes):
            return any(isinstance(fact, Open) and fact.method is Method.INDUCTION for fact in own)
        elections = (fact for fact in own if fact.method is Method.ELECTION_PROOF)
        return any(not (isinstance(fact, Proved) and fact.conditions) for fact in elections)

    def _follow(self, plan: Plan, run: RunContext) -> None:
        inquiry = self._inquiry
        try:
            inquiry.follow(plan, run)
            task, is_cut_short = inquiry.task, run.is_expired
            if inquiry.conclusion is None and not is_cut_short:
                return
            proof, failure = inquiry.conclusion or (task.best_proof or task.summarize()[0], None)
            if failure is None and (task.best_proof is not None or any(list_proved_names(proof).values())):
                enter_proof(inquiry, proof, is_finished=not is_cut_short)
        except UnprovableError as problem:
            self._give_up(f"the prover does not support {problem.reason}")
        except MissingSolverError as problem:
            self._give_up(str(problem))
        else:
            attempts = (fact for fact in inquiry.ledger.facts if not isinstance(fact, Refuted))
            self._finish(attempts, None if failure is None else failure.trace)

    def _add(self, facts: Iterable[Fact], violation: Trace | None = None) -> None:
        known = (*self.facts, *facts)
        proofs = (fact for fact in known if isinstance(fact, Proved) and not fact.conditions)
        self._recoveries += (proof for proof in proofs if proof.method is Method.RECOVERY_PROOF)
        self.facts = select_proofs(self._protocol, self._nodes, known, violation)

    def _finish(self, facts: Iterable[Fact], violation: Trace | None) -> None:
        self._add(facts, violation)
        self.is_finished = True

    def _give_up(self, reason: str) -> None:
        self.facts = ()
        self._finish(_state_obstacle(self._protocol, self._nodes, reason), None)


def select_proofs(
    protocol: Protocol, nodes: Sequence[int], facts: Iterable[Fact], violation: Trace | None
) -> tuple[Fact, ...]:
    """Return the latest facts about the compared sizes and about any number, with a run that the prover has found."""
    sizes = {expand_size(protocol, size) for size in (*nodes, None)}
    if violation is not None:
        refuted = state_run(violation, Method.REPLAY)
        facts = (*facts, *_state_obstacle(protocol, nodes, refuted.reason), refuted)
    latest = {identify_question(fact): fact for fact in facts if fact.scope.sizes in sizes or isinstance(fact, Refuted)}
    elects = any(isinstance(fact, Proved) and fact.method is Method.ELECTION_PROOF for fact in latest.values())
    own_goals = [] if elects else _list_quorum_goals(protocol)

    def is_wanted(fact: Fact) -> bool:
        is_unaided = isinstance(fact, Proved) and not fact.conditions
        return fact.method is not Method.RECOVERY_PROOF or (is_unaided and fact.name in own_goals)

    return tuple(filter(is_wanted, latest.values()))


def find_violation(facts: Iterable[Fact]) -> Trace | None:
    return next((fact.run for fact in facts if isinstance(fact, Refuted)), None)


def _state_obstacle(protocol: Protocol, nodes: Sequence[int], reason: str) -> list[Open]:
    scopes = (Scope.of_spec(protocol, expand_size(protocol, size)) for size in nodes)
    return [Open("", scope, Method.INDUCTION, reason, detail=Induction("", obstacle=reason)) for scope in scopes]


def _add_recovery(proof: Proof, options: ProofOptions, run: RunContext, *, is_required: bool) -> Proof:
    proof = add_recovery(proof, options, run, [CAN_ELECT]) if is_required else _prove_election(proof, options, run)
    if not proof.recovery and (goals := _list_quorum_goals(proof.original)):
        with suppress(OutOfTimeError):
            proof = add_recovery(proof, options, run.within_cpu(OWN_GOAL_SECONDS), goals=goals)
    return replace(proof, recovery_gap=RecoveryGap.NO_SCHEDULE)  # This is the reason for any goal that is still open.


def _prove_election(proof: Proof, options: ProofOptions, run: RunContext) -> Proof:
    """Prove that quorums can elect for the compared sizes, and then try briefly for any number of nodes."""
    sizes = tuple(filter(None, options.sizes))
    fixed = add_recovery(proof, replace(options, sizes=sizes), run, [CAN_ELECT])
    goals = list({found.goal for found in fixed.recovery})
    if len(fixed.recovery) == len(sizes) and len(goals) == 1:
        with suppress(OutOfTimeError):
            again = replace(options, search=fixed.clauses == proof.clauses)
            return add_recovery(fixed, again, run.within_cpu(ANY_NUMBER_SECONDS), goals)
    return fixed


def _list_quorum_goals(protocol: Protocol) -> list[str]:
    return [claim.name for claim in list_recovers(protocol) if claim.quorum_of is not None and not claim.one_is_enough]
