"""Prove the fixed sizes with the search without templates, on top of whatever the templates can prove.

The templates first prove the spec without the properties that defeat them. The clauses of that proof are the start of
each size's invariant. It also covers any number of processes, which a stored invariant does only after the fixed sizes.
"""

from collections.abc import Callable, Mapping
from contextlib import suppress
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.budgets import TEMPLATE_SECONDS
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant
from oneleader.modelcheck.proof.invariants.ic3.search import AbstractViolationError, LemmaSearch, NoProgressError
from oneleader.modelcheck.proof.other_properties import PROVABLE_KINDS, keep_proved_sizes
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    ProofOptions,
    count_proved_sizes,
    make_blank_proof,
    make_setting,
)
from oneleader.modelcheck.proof.search.data_properties import relates_processes
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.search.own_clauses import prove_from_stored
from oneleader.modelcheck.proof.search.searches import plan_searches
from oneleader.modelcheck.proof.trusted.clauses import append_clauses, omit_properties
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import Uses
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK, holds_on_any_network, with_reordering
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import describe_sizes
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import SpecError

NAME = "the search without templates"
SEED_SIZE = 3
"""Larger sizes are much easier after the sizes from this one upward, even if those are not requested."""

type News = Proof | Trace | str
"""A proof that covers more than the last one, a run that violates a property, or the reason for giving up."""


def find_relating_properties(protocol: ir.Protocol) -> set[str]:
    claims = (claim for claim in protocol.properties if claim.kind in PROVABLE_KINDS)
    return {claim.name for claim in claims if relates_processes(protocol, claim)}


class FixedSizeProver:
    """One run of the search without templates. It passes each result to `emit`, and does not change `attempts`."""

    def __init__(self, attempts: Attempts, emit: Callable[[News], None]) -> None:
        self._protocol, self._assumptions, self._blamed = attempts.protocol, attempts.assumptions, attempts.blamed
        self._options = replace(attempts.options, observer=Observer())
        self._has_templates, self._report = attempts.is_searchable, emit
        self._blank = make_blank_proof(attempts)
        self._latest: Proof | None = None
        self._is_stored = False

    def run(self, run: RunContext) -> None:
        """Prove one size after another, until one fails. Raises like `run.check`."""
        blank = self._blank
        fixed = tuple(filter(None, self._options.sizes))
        blank = replace(blank, reduced=self._prove_fewer_properties(fixed, run) if self._has_templates else None)
        if blank.reduced is not None:
            self._emit(blank)
        elif self._has_templates:  # This takes seconds, whereas giving up on the whole spec can take minutes.
            smallest = replace(self._options, sizes=(min(filter(None, self._options.sizes)),))
            self._prove_without(find_relating_properties(self._protocol), smallest, blank, run)
        try:
            self._try_networks(blank, run)
        except AbstractViolationError as violation:
            reason = f"{NAME} cannot prove {violation.name}, which is false or depends on more than it keeps of a state"
            self._emit(reason if violation.trace is None else violation.trace)
            if violation.trace is None:
                self._prove_without({violation.name}, self._options, blank, run)
        except NoProgressError as error:
            self._emit(f"{NAME} gave up on {error}")
            self._prove_without({str(error)}, self._options, blank, run)
        except UnprovableError as error:
            self._emit(f"{NAME} does not support {error.reason}")
        except SpecError:
            self._emit(f"{NAME} has found clauses that the language cannot express")
        if self._is_stored and None in self._options.sizes:
            self._extend_to_any_number(run)

    def prove_election(self, run: RunContext, *, may_search: bool) -> Proof | None:
        """Prove the properties that a stored invariant covers. If it `may_search`, try templates too."""
        return self._prove_fewer_properties(self._options.sizes, run, may_search=may_search)

    def _emit(self, news: News) -> None:
        if isinstance(news, Proof):
            self._latest = news
        elif isinstance(news, Trace):
            self._latest = None
        self._report(news)

    def _extend_to_any_number(self, run: RunContext) -> None:
        """Prove the properties of the reduced proof for all requested sizes."""
        if self._latest is None or self._latest.reduced is None:
            return
        with suppress(OutOfTimeError):
            limited = run.quiet().within_cpu(TEMPLATE_SECONDS)
            if (proof := prove_from_stored(self._latest.reduced.original, self._options, limited)) is not None:
                self._emit(replace(self._latest, reduced=keep_proved_sizes(proof)))
        run.check()

    def _prove_without(self, names: set[str], options: ProofOptions, blank: Proof, run: RunContext) -> None:
        """Prove the spec without some of its own properties, unless the templates have already done so."""
        own = [claim for claim in self._protocol.properties if claim.kind in PROVABLE_KINDS]
        omitted = {claim.name for claim in own if claim.name in names or claim.without}
        has_others = self._protocol.leader is not None or len(omitted) < len(own)
        if blank.reduced is not None or names.isdisjoint(omitted) or not has_others:
            return

        def emit(news: News) -> None:
            if isinstance(news, str):
                self._emit(news)
            elif isinstance(news, Trace):
                self._emit(replace(news, model=replace(news.model, protocol=self._protocol)))
            elif reduced := keep_proved_sizes(news) if count_proved_sizes(news) else news.reduced:
                self._emit(replace(blank, reduced=reduced))

        run.report(f"proving the properties other than {', '.join(sorted(omitted))}")
        with suppress(SpecError):
            smaller = omit_properties(self._protocol, omitted)
            FixedSizeProver(Attempts(smaller, options, self._assumptions, is_searchable=False), emit).run(run)

    def _prove_fewer_properties(
        self, stored_sizes: tuple[int | None, ...], run: RunContext, *, may_search: bool = True
    ) -> Proof | None:
        """Leave out the properties on which the most promising search fails, until it proves the others."""
        own = [claim for claim in self._protocol.properties if claim.kind in PROVABLE_KINDS]
        omitted, blamed = {claim.name for claim in own if claim.without}, self._blamed
        while suspects := self._choose_suspects([claim for claim in own if claim.name not in omitted], blamed):
            omitted |= suspects
            run.report(f"proving the properties other than {', '.join(sorted(omitted))}")
            try:
                inner = Attempts(omit_properties(self._protocol, omitted), self._options, self._assumptions)
            except SpecError:
                break
            with suppress(OutOfTimeError):
                limited = run.quiet().within_cpu(TEMPLATE_SECONDS)
                if self._options.reuses_invariant:
                    inner.best = prove_from_stored(inner.protocol, replace(self._options, sizes=stored_sizes), limited)
                    self._is_stored = inner.best is not None
                if inner.best is None and may_search:
                    plan_searches(inner.protocol, inner.assumptions)[0].attempt(inner, limited)
            run.check()
            if (best := inner.best or inner.unfinished) is not None and (proved := keep_proved_sizes(best)).sizes:
                return proved
            blamed = inner.blamed
        return None

    def _choose_suspects(self, claims: list[ir.Property], blamed: str | None) -> set[str]:
        """Return the property on which a search has failed, or else those that are the most likely to stall it."""
        if blamed is not None:
            return {claim.name for claim in claims if claim.name == blamed.removesuffix(ir.NO_ERRORS_SUFFIX)}
        names = {claim.name for claim in claims}
        return names & find_relating_properties(self._protocol) or names

    def _try_networks(self, blank: Proof, run: RunContext) -> None:
        """Rely on the absence of duplicates only if that is necessary, because it makes the clauses harder."""
        network, may_weaken = self._assumptions.network, holds_on_any_network(self._protocol, self._assumptions)
        # The reduced proof may be for a weaker network only because it omits a property about messages.
        weaker = WEAKEST_NETWORK if blank.reduced is None else blank.reduced.network
        first = weaker if may_weaken else network
        try:
            self._prove_sizes(replace(blank, network=first), LemmaSearch(counts_copies=False), run)
        except AbstractViolationError as violation:
            if violation.trace is not None or network.duplication:
                raise
            second = with_reordering(network) if may_weaken and first != network else network
            self._prove_sizes(replace(blank, network=second), LemmaSearch(counts_copies=True), run)

    def _prove_sizes(self, proof: Proof, search: LemmaSearch, run: RunContext) -> None:
        wanted = sorted(filter(None, self._options.sizes))
        names, base = set(extract_claim_names(describe_proof_claims(proof))), proof.reduced
        uses = {} if base is None or base.network != proof.network else {item.size: item.uses for item in base.sizes}
        if base is not None and uses.keys() >= set(wanted):
            extended = append_clauses(self._protocol, base.inferred)
            proof = replace(proof, protocol=extended, clauses=base.clauses, inferred=base.inferred)
            names -= set(extract_claim_names(describe_proof_claims(base)))
        else:
            uses = {}
        known = proof
        for size in sorted({*wanted, *range(SEED_SIZE, wanted[-1])}):
            setting = known.setting(size)
            if refusal := SizeProblem(size, setting, ()).refusal():
                sizes = (replace(item, refused=refusal) if item.size == size else item for item in proof.sizes)
                self._emit(proof := replace(proof, sizes=tuple(sizes)))
                continue
            run.report(f"{describe_sizes(setting)}: learning clauses")
            model = make_setting(self._protocol, size, self._assumptions).model
            try:
                invariant = search.find_invariant(setting, names, known.clauses, model, run)
            except AbstractViolationError:
                if size in wanted:
                    raise
                continue
            if size in wanted:
                proof = self._add_size(proof, size, invariant, uses.get(size, {}), run)
                if not all(item.proved for item in proof.sizes if item.size == size):
                    self._emit(f"the solver has not confirmed the learned clauses for {describe_sizes(setting)}")
                    return
                self._emit(proof)

    def _add_size(
        self, proof: Proof, size: int, invariant: ProposedInvariant, uses: Mapping[str, Uses], run: RunContext
    ) -> Proof:
        """Add the clauses for one size, and have them proved. The other sizes get them too, as trivial goals."""
        inferred, clauses = (*proof.inferred, *invariant.declarations), (*proof.clauses, *invariant.clauses)
        proof = replace(proof, protocol=append_clauses(self._protocol, inferred), clauses=clauses, inferred=inferred)
        solve = partial(discharge, clauses=clauses, seconds=self._options.seconds, earlier=proof.sizes)
        solved = solve({size: proof.setting(size)}, run=run, needs=invariant.needs, known_uses=uses)
        others = {item.size: proof.setting(item.size) for item in proof.sizes if item.proved}
        results = {item.size: item for item in (*solved, *solve(others, run=run.quiet(), needs={}))}
        return replace(proof, sizes=tuple(results.get(item.size, item) for item in proof.sizes))
