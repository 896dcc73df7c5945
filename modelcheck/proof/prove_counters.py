"""Prove elections that count votes in an integer, as in `votes := votes + 1`.

A proof for any number of processes cannot count, so `trusted.rewrites` turns each counter into the set of the senders
that it has counted. The counter is the size of that set as long as no sender is counted twice. This module therefore
combines two ordinary proofs:

- The counting lemma states that no sender is counted twice. It is proved on the requested network, because it usually
  depends on messages not being duplicated. `search.counters` supplies its clauses.
- The spec with sets has the safety properties. This proof may assume a weaker network.

If the lemma is false for a counter, each test of that counter is given an arbitrary outcome instead. That only adds
behaviours, so it is enough for a counter on which safety does not depend.
"""

import re
import time
from collections.abc import Callable
from contextlib import suppress
from dataclasses import replace
from functools import partial
from itertools import combinations

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.explain import counterexamples
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import phrase_invariant
from oneleader.modelcheck.proof.invariants.common.search import InvariantSearch
from oneleader.modelcheck.proof.invariants.counters.candidates import CountingClauses
from oneleader.modelcheck.proof.invariants.counters.obstacles import (
    USE_A_SET,
    decides_leadership,
    find_obstacle,
    needs_rewriting,
)
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    ProofOptions,
    count_proved_sizes,
    make_setting,
    make_unattempted_proof,
)
from oneleader.modelcheck.proof.search.observer import Observer
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.networks import with_reordering
from oneleader.modelcheck.proof.trusted.result import CounterProof, Proof
from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter, find_counters, list_phased
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds, resolve_assumptions
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import PropertyKind, Protocol
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import IntType

MAX_COUNTERS = 4
"""The most counters in a spec. Every subset of them may be tried as the one that becomes sets."""
TIME_SHARE = 0.8
"""The fraction of the search time for rewritten specs. The rest is left for the spec as it is written."""
UNPROMISING_SHARE = 0.05
"""The fraction of the search time for a spec in which the counter that decides the election has not become a set."""

type Prover = Callable[[Protocol, ProofOptions, RunContext], Proof]


def prove_with_counters(
    protocol: Protocol, options: ProofOptions, run: RunContext, prove: Prover, report_limit: Callable[[str], None]
) -> Proof | None:
    """Return a proof for at least one size, or None if the spec has no counters or rewriting them does not help.

    `prove` proves a rewritten spec, and `report_limit` receives the reason why the counter that decides the election
    cannot become a set.
    """
    if obstacle := find_obstacle(protocol):
        run.report(obstacle)
        report_limit(obstacle)
    now = time.monotonic()
    options = replace(options, search_deadline=now + TIME_SHARE * (options.search_deadline - now)).start_budget(
        TIME_SHARE
    )
    network = resolve_assumptions(protocol, options.network, options.faults).network
    best: Proof | None = None
    for rewriting in _list_rewritings(protocol):
        rewritten = rewrite_counters(protocol, rewriting)
        if rewritten is None or (rewriting.approximated and _is_violated(rewritten, options, run)):
            continue
        lemma = _prove_lemma(protocol, rewriting, options, run) if rewriting.sets else None
        if rewriting.sets and lemma is None:
            if deciding := [counter.text for counter in rewriting.sets if decides_leadership(protocol, counter)]:
                report_limit(f"the prover could not show that no sender is counted twice in {deciding[0]}; {USE_A_SET}")
            continue
        # A count of rejections seems to decide too if one handler counts both answers.
        decides = partial(decides_leadership, protocol)
        is_promising = any(map(decides, rewriting.sets)) or not any(map(decides, rewriting.ignored))
        transfer = partial(_transfer_proof, protocol, CounterProof(rewriting, network, lemma))
        observed = replace(options, observer=options.observer.convert(transfer).without_clauses())
        proof = transfer(prove(rewritten, observed if is_promising else shorten_search(observed), run))
        if proof is None:
            continue
        if count_proved_sizes(proof) > (0 if best is None else count_proved_sizes(best)):
            best = proof
        # Ignoring a counter can remove an unsupported construct, but never makes the spec safer.
        if not any(size.is_unsupported for size in proof.sizes):
            break
        if best is not None and any(_may_overflow(protocol, counter) for counter in rewriting.sets):
            break
    return best


def _transfer_proof(original: Protocol, counters: CounterProof, proof: Proof) -> Proof | None:
    """Turn the proof of a rewritten spec into one of the original, or return None if the lemma misses a proved size."""
    proved = {size.size for part in proof.parts for size in part.sizes if size.proved}
    if counters.lemma is not None and not all(_covers(counters.lemma, size) for size in proved):
        return None
    restricted = tuple(replace(part, original=original) for part in proof.restricted)
    proof = replace(_omit_line_numbers(proof), reduced=None)  # The lemma may not cover all of its sizes.
    return replace(proof, original=original, restricted=restricted, counters=counters)


def _may_overflow(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether a counter that decides the election has a range, which some number of processes exceeds."""
    declared = protocol.kind(counter.kind).variable(counter.variable)
    return isinstance(declared.type, IntType) and decides_leadership(protocol, counter)


def shorten_search(options: ProofOptions) -> ProofOptions:
    """Leave little time for a search that is unlikely to cover any number of processes, if that is requested."""
    if None not in options.sizes:
        return options
    options = options.start_budget(UNPROMISING_SHARE)
    return replace(options, search_seconds=UNPROMISING_SHARE * options.search_seconds).start_clock()


def _omit_line_numbers(proof: Proof) -> Proof:
    """Remove the locations of unsupported constructs, which are those of a text that the user does not have."""
    sizes = (replace(size, refused=re.sub(r" \(line \d+\)$", "", size.refused)) for size in proof.sizes)
    return replace(proof, sizes=tuple(sizes))


def _list_rewritings(protocol: Protocol) -> list[Rewriting]:
    """Return the ways to rewrite the counters, most exact first. A spec whose invariants mention them keeps them."""
    counters = [counter for counter in find_counters(protocol) if needs_rewriting(protocol, counter)]
    invariants = tuple(claim for claim in protocol.properties if claim.kind is PropertyKind.INVARIANT)
    explained = walk_with_callees(protocol, invariants)
    if not 0 < len(counters) <= MAX_COUNTERS or any(item.is_read_by(node) for node in explained for item in counters):
        return []
    rewritings = [
        Rewriting(sets, tuple(counter for counter in counters if counter not in sets))
        for number in reversed(range(len(counters) + 1))
        for sets in combinations(counters, number)
    ]
    deciding = [counter for counter in counters if decides_leadership(protocol, counter)]
    for counter in deciding:
        others = tuple(other for other in counters if other != counter)
        rewritings += [Rewriting((phased, *others), ()) for phased in list_phased(protocol, counter)]
    # Ignoring such a counter is rarely safe, but the violation may need more processes than a short search has.
    return sorted(rewritings, key=lambda rewriting: sum(counter in deciding for counter in rewriting.ignored))


def _is_violated(protocol: Protocol, options: ProofOptions, run: RunContext) -> bool:
    """Return whether a short search finds a violation of safety, which spares a futile search for an invariant."""
    proof = make_unattempted_proof(protocol, options)
    seconds, states = budgets.PREFLIGHT_CHECK_SECONDS, budgets.SHALLOW_SEARCH_STATES
    return counterexamples.explore_checks(proof, seconds, run, protocol.checks[:1], max_states=states) is not None


def _covers(lemma: Proof, size: int | None) -> bool:
    return any(proved.proved and proved.size in (None, size) for proved in lemma.sizes)


def _prove_lemma(original: Protocol, rewriting: Rewriting, options: ProofOptions, run: RunContext) -> Proof | None:
    """Prove that no sender is counted twice, for any number of processes or else for the requested sizes."""
    protocol = rewrite_counters(original, rewriting, is_lemma=True)
    if protocol is None or _is_violated(protocol, options, run):
        return None
    run.report(f"proving that no sender is counted twice in {', '.join(item.text for item in rewriting.sets)}")
    requested = resolve_assumptions(original, options.network, options.faults)
    assumptions = replace(requested, network=with_reordering(requested.network))
    source = partial(CountingClauses, original, rewriting.sets)
    limited = options.limit_search(run).quiet()
    with suppress(UnprovableError, SpecError, OutOfTimeError):
        # A spec with a message `delay` is invalid on a network that both duplicates and reorders.
        settings = {FIRST_SIZE: make_setting(protocol, FIRST_SIZE, assumptions)}
        search = InvariantSearch(" for the counters", source, settings, find_singleton_kinds(protocol), limited)
        if (invariant := search.find_invariant()) is None:
            return None
        proposed = phrase_invariant(protocol, invariant, frozenset())
        fixed = tuple(size for size in options.sizes if size is not None)
        for sizes in filter(None, ((None,), fixed)):
            attempts = Attempts(protocol, replace(options, sizes=sizes, observer=Observer()), assumptions)
            proof = attempts.prove(proposed, assumptions, limited)
            if count_proved_sizes(proof):
                return proof
    run.check()
    return None
