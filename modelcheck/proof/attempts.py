"""Prove the invariants that the searches propose, and keep the best result."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.proof.discharge import Needs, discharge
from oneleader.modelcheck.proof.encode.setting import Setting
from oneleader.modelcheck.proof.inference.deadline import Deadline, deadline_after
from oneleader.modelcheck.proof.inferred_clauses import ProposedInvariant, append_clauses
from oneleader.modelcheck.proof.open_obligations import select_lemmas
from oneleader.modelcheck.proof.result import Proof
from oneleader.modelcheck.proof.scope import Assumptions, describe_sizes, expand_size, make_proof_setting
from oneleader.modelcheck.proof.size_problem import SizeProof
from oneleader.modelcheck.proof.solvers import z3_version
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Network, Protocol

Tell = Callable[[str], None]
OVERTIME_SHARE = 0.1
TRIAL_SECONDS = 2.0
"""The time limit of each query in the first trial of an invariant that was inferred at small sizes. Most of these
queries hold and are proved quickly.
"""


@immutable
class ProofOptions:
    """The options of a proof.

    `search` enables invariant inference, for at most `search_seconds`. `seconds` is the time limit of each query.
    `is_wrong` is called before the longest phase of inference, and returns whether a counterexample makes it pointless.
    """

    sizes: tuple[int | None, ...] = (3, 4, 5, None)
    network: Network | None = None
    faults: tuple[Fault, ...] | None = None
    search: bool = True
    seconds: float = 10.0
    processes: int = 2
    search_seconds: float = 600.0
    is_wrong: Callable[[], bool] = lambda: False
    search_deadline: Deadline | None = None
    """The end of all searches together. By default, it is `search_seconds` after `prove` is called."""

    @property
    def until(self) -> Deadline:
        return self.search_deadline or deadline_after(self.search_seconds)

    @property
    def overtime_seconds(self) -> float:
        """The time after `until` in which a failed proof may still be explained."""
        return OVERTIME_SHARE * self.search_seconds


@dataclass
class Attempts:
    """The attempts to prove one group of properties under `assumptions`.

    Attributes:
        best: The latest of the proofs that cover the most sizes.
        unfinished: The best intermediate result, which is reported if the time runs out during a proof.
        explain_failure: Returns an invariant that does not imply all properties. It is called if no search succeeds.
        limits: A description of each limit that kept a search from considering the whole spec.
    """

    protocol: Protocol
    wanted: ProofOptions
    assumptions: Assumptions
    notify: Tell
    best: Proof | None = None
    unfinished: Proof | None = None
    explain_failure: Callable[[], ProposedInvariant] | None = None
    limits: list[str] = field(default_factory=list)

    @property
    def is_finished(self) -> bool:
        """Whether no other invariant could do better."""
        return self.best is not None and all(size.proved or size.refused for size in self.best.sizes)

    def prove(self, invariant: ProposedInvariant, assumptions: Assumptions, seconds: float) -> Proof:
        """Append an invariant to the spec and discharge its obligations, with `seconds` for each query.

        The `assumptions` may have a weaker network than the requested one.

        Raises:
            SpecError: The language cannot express a clause.
        """
        extended = append_clauses(self.protocol, invariant.declarations)
        clauses = invariant.clauses
        limited = replace(self.wanted, seconds=seconds)
        solved = {size.size: size for size in list_unfinished_sizes(extended, self.wanted, assumptions)}

        def make_proof(sizes: tuple[SizeProof, ...]) -> Proof:
            network, faults, without = assumptions.network, assumptions.faults, assumptions.without
            found = invariant.declarations
            unproved = list_open_goals(sizes)
            return Proof(
                self.protocol, extended, clauses, found, sizes, z3_version(), network, faults, unproved, without
            )

        def record(size: SizeProof) -> None:
            solved[size.size] = size
            self.unfinished = self._choose_better(self.unfinished, make_proof(tuple(solved.values())))

        sizes = discharge_sizes(extended, clauses, limited, assumptions, self.notify, invariant.needs, record)
        # A search that knows what each goal needs has already added these lemmas.
        if invariant.needs is None and (lemmas := select_lemmas(sizes)):
            self.notify(f"adding {', '.join(lemmas)} to the invariant")
            clauses = (*clauses, *lemmas)
            sizes = discharge_sizes(extended, clauses, limited, assumptions, self.notify)
        proof = make_proof(sizes)
        self.best = self._choose_better(self.best, proof)
        return proof

    def _choose_better(self, earlier: Proof | None, latest: Proof) -> Proof | None:
        # A complete failure on a weaker network says nothing about the requested one.
        if latest.assumptions != self.assumptions and not count_proved_sizes(latest):
            return earlier
        return latest if earlier is None else max(latest, earlier, key=count_proved_sizes)

    def report_limit(self, description: str) -> None:
        """Record that a search leaves out part of the spec."""
        if description not in self.limits:
            self.limits.append(description)
            self.notify(description)


def count_proved_sizes(proof: Proof) -> int:
    return sum(size.proved for size in proof.sizes)


def is_best_possible(proof: Proof) -> bool:
    """Return whether some size is proved and all others are unsupported, so that no other invariant could do better."""
    return count_proved_sizes(proof) > 0 and all(size.proved or size.refused for size in proof.sizes)


def make_setting(protocol: Protocol, size: int | None, assumptions: Assumptions) -> Setting:
    return make_proof_setting(protocol, expand_size(protocol, size), assumptions)


def discharge_sizes(
    protocol: Protocol,
    clauses: Sequence[str],
    wanted: ProofOptions,
    assumptions: Assumptions,
    notify: Tell,
    needs: Needs | None = None,
    on_solved: Callable[[SizeProof], None] = lambda _: None,
) -> tuple[SizeProof, ...]:
    """Solve the obligations of the named clauses for each requested size."""
    settings = {size: make_setting(protocol, size, assumptions) for size in wanted.sizes}
    return discharge(settings, tuple(clauses), wanted.seconds, wanted.processes, notify, needs, (), on_solved)


def list_unfinished_sizes(protocol: Protocol, wanted: ProofOptions, assumptions: Assumptions) -> tuple[SizeProof, ...]:
    """Return the result that each requested size has if the time runs out before it is solved."""
    settings = {size: make_setting(protocol, size, assumptions) for size in wanted.sizes}
    reason = "not finished: the search for an invariant ran out of time"
    return tuple(SizeProof(size, describe_sizes(setting), (), reason) for size, setting in settings.items())


def list_open_goals(sizes: Sequence[SizeProof]) -> tuple[str, ...]:
    """Return the names of the goals that are unproved at some size."""
    return tuple(dict.fromkeys(goal for size in sizes for result in size.answers for goal in result.open))
