"""Collect what the attempts at one spec have found so far, and announce each result when it is proved."""

from collections.abc import Callable
from dataclasses import replace
from functools import cached_property

from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import (
    LEARNED_ROLE,
    FoundClauses,
    keep_well_typed,
    merge_clauses,
)
from oneleader.modelcheck.proof.search.attempts import (
    ProofOptions,
    count_proved_sizes,
    list_restricted_groups,
    list_unfinished_sizes,
    make_proof,
    rank_reduced_proof,
)
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.trusted.result import OpenStep, Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Network, Protocol


@immutable
class Diagnosis:
    """A proof, and the reason why it is incomplete, if that is known."""

    proof: Proof
    failure: ProofFailure | None


@immutable
class Announcement:
    """The news that `proof` covers the properties in `names` for some `sizes`."""

    proof: Proof
    sizes: tuple[int | None, ...]
    names: frozenset[str]


type Finding = Proof | Diagnosis | FoundClauses


class Findings:
    """The best intermediate results for a spec.

    Attributes:
        diagnosis: The latest explanation of an incomplete proof.
        reduced: The best proof of only some properties.
    """

    def __init__(self, protocol: Protocol, options: ProofOptions, announce: Callable[[Announcement], None]) -> None:
        self._protocol = protocol
        self._options = options
        self._announce = announce
        self._announced: dict[int | None, frozenset[str]] = {}
        self._best: Proof | None = None
        self._clauses: list[FoundClauses] = []
        self._read_search: Callable[[], FoundClauses] | None = None
        self.diagnosis: Diagnosis | None = None
        self.reduced: Proof | None = None
        self._open_step: OpenStep | None = None
        self._limits: dict[str, None] = {}
        """What the searches have reported as they went, including those on another core."""

    @property
    def observer(self) -> Observer:
        return Observer(self.add, self._follow_search)

    @property
    def proof(self) -> Proof:
        """The latest of the proofs that cover the most sizes. It lists all requested sizes and groups of properties."""
        return self._best or self._unfinished

    def add(self, finding: Finding) -> None:
        """Record a result, and announce whatever it proves for the first time."""
        if isinstance(finding, FoundClauses):
            self._clauses.append(finding)
        elif isinstance(finding, Diagnosis):
            self.diagnosis = replace(finding, proof=self.complete(finding.proof))
            self.add(finding.proof)
        else:
            self._add_proof(finding)

    def summarize(self) -> Diagnosis:
        """Return the most informative state of the proof."""
        latest = self.diagnosis
        if latest is None or _count_results(latest.proof) < _count_results(self.proof):
            latest = Diagnosis(self.proof, None)
        return replace(latest, proof=self.improve(latest.proof))

    def improve(self, proof: Proof) -> Proof:
        """Add to an incomplete proof what has been announced, so that the verdict does not take it back."""
        if _count_results(self.proof) > _count_results(proof):
            limits, is_searchable = proof.search_limits, proof.is_searchable
            proof = replace(
                self.proof, was_out_of_time=proof.was_out_of_time, search_limits=limits, is_searchable=is_searchable
            )
        proof = replace(proof, search_limits=tuple(self._limits | dict.fromkeys(proof.search_limits)))
        proof = replace(proof, open_step=None if _count_results(proof) else self._open_step)
        reduced = max(proof.reduced, self.reduced, key=rank_reduced_proof)
        if proof.proved or reduced is None:
            return proof
        open_sizes = {size.size for part in proof.parts for size in part.sizes if not size.proved}
        is_subsumed = bool(open_sizes) and open_sizes.isdisjoint(size.size for size in reduced.sizes)
        # A verdict names one network, which the reduced proof must cover.
        network = reduced.claimed_network
        is_covered = network.is_growing_set or proof.claimed_network in (self._unfinished.network, network)
        return replace(proof, reduced=reduced if is_covered and not is_subsumed else None)

    def list_clauses(self, proof: Proof | None = None) -> FoundClauses:
        """Return the clauses that are known to be inductive, at least at a small size, with those of `proof` first.

        They are for the network of `proof` if that has clauses, and otherwise for the network that has the most.
        """
        proofs = [proof, self.proof if count_proved_sizes(self.proof) else None, self.reduced]
        own, *others = (_extract_clauses(item or self._unfinished) for item in proofs)
        sources = [own, *others, *self._clauses, *([self._read_search()] if self._read_search else [])]

        def merge(network: Network) -> FoundClauses:
            clauses = (clause for item in sources if item.network == network for clause in item.declarations)
            return FoundClauses(merge_clauses(self._protocol, clauses), network)

        networks = [own.network] if own.declarations else dict.fromkeys(item.network for item in sources)
        found = max(map(merge, networks), key=lambda item: len(item.declarations))
        return replace(found, declarations=keep_well_typed(self._protocol, found.declarations))

    def complete(self, proof: Proof) -> Proof:
        """Make a proof list exactly the requested sizes and all groups, so that it claims no more than it covers."""
        given = {part.without: part for part in proof.parts}
        parts = []
        for unfinished in self._unfinished.parts:
            part = given.get(unfinished.without) or replace(unfinished, protocol=proof.protocol, network=proof.network)
            solved = {size.size: size for size in part.sizes}
            parts.append(replace(part, sizes=tuple(solved.get(size.size, size) for size in unfinished.sizes)))
        return replace(parts[0], restricted=tuple(parts[1:]))

    @cached_property
    def _unfinished(self) -> Proof:
        protocol, options = self._protocol, self._options
        assumptions = resolve_assumptions(protocol, options.network, options.faults)
        first, *others = (
            make_proof(protocol, (), list_unfinished_sizes(protocol, options, group), group, has_solver=False)
            for group in (assumptions, *list_restricted_groups(protocol, assumptions))
        )
        return replace(first, restricted=tuple(others))

    def _follow_search(self, read: Callable[[], FoundClauses]) -> None:
        if self._read_search is not None:  # This frees the solvers of the earlier search.
            self._clauses.append(self._read_search())
        self._read_search = read

    def _add_proof(self, proof: Proof) -> None:
        assert proof.original == self._protocol  # The proof of a derived spec must be converted first.
        self._open_step = proof.open_step or self._open_step
        self._limits |= dict.fromkeys(proof.search_limits)
        self.reduced = max(self.reduced, proof.reduced, key=rank_reduced_proof)
        proof = self.complete(replace(proof, reduced=None))
        if _count_results(proof) >= _count_results(self.proof) and any(size.answers for size in proof.sizes):
            self._best = proof
        if _count_results(self.proof) or self.reduced is not None:
            self._announce_news(self.improve(self.proof))

    def _announce_news(self, proof: Proof) -> None:
        news: dict[frozenset[str], list[int | None]] = {}
        for size, names in sorted(list_proved_names(proof).items(), key=lambda entry: entry[0] is not None):
            if not names <= self._announced.get(size, frozenset()) | self._announced.get(None, frozenset()):
                self._announced[size] = names
                news.setdefault(names, []).append(size)
        for names, sizes in news.items():
            self._announce(Announcement(proof, tuple(sizes), names))


def list_proved_names(proof: Proof) -> dict[int | None, frozenset[str]]:
    """Return the properties that are proved for each size, in any part of a proof or in its reduced proof."""
    proved: dict[int | None, frozenset[str]] = {size.size: frozenset() for size in proof.sizes}
    for part in filter(count_proved_sizes, (*proof.parts, *(() if proof.reduced is None else proof.reduced.parts))):
        names = extract_claim_names(describe_proof_claims(part))
        proved |= {size.size: proved[size.size].union(names) for size in part.sizes if size.proved}
    return proved


def _count_results(proof: Proof) -> int:
    return sum(map(count_proved_sizes, proof.parts))


def _extract_clauses(proof: Proof) -> FoundClauses:
    clauses = (clause for part in proof.parts for clause in part.inferred if clause.role != LEARNED_ROLE)
    return FoundClauses(tuple(clauses) if proof.counters is None else (), proof.network)
