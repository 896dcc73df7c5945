"""List what a result of `prove` assumes, and what it does not cover."""

from collections.abc import Iterator
from contextlib import suppress
from dataclasses import replace
from typing import assert_never

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network
from oneleader.modelcheck.proof.trusted.networks import covers_unlisted_partitions, includes_own_network
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS, find_unsupported, split_goal
from oneleader.modelcheck.proof.trusted.result import Proof, RecoveryGap
from oneleader.modelcheck.proof.trusted.runtime_models import claims
from oneleader.modelcheck.render.caveats import STOPS_AT_VIOLATION
from oneleader.modelcheck.render.environment import (
    describe_time,
    list_omitted_faults,
    state_faults,
    state_timing,
    summarize_faults,
)
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.render.labels import describe_property, list_property_names, summarize_properties
from oneleader.modelcheck.render.overlap import OverlapWarning, find_unguarded_leader, warn_of_overlap
from oneleader.modelcheck.render.proof.wording import (
    NEEDS_CHECK,
    PARTITIONS,
    describe_restriction,
    join_sizes,
    list_claim_names,
    name_counters,
)
from oneleader.modelcheck.replay.event_models import DEFAULT_BOUND, list_initial_numbers
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.spec.analysis.constants import describe_assumptions
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Bound, Check, Fault, FaultKind, OnInput, PropertyKind, Protocol, Row


def list_assumptions(proof: Proof, failure: ProofFailure | None) -> Iterator[Fact]:
    """Yield the assumptions of the proof, or those of the counterexample if nothing is proved."""
    faults, clocks = proof.faults, proof.setting(None).protocol.clocks
    if failure is not None and failure.is_real and failure.trace is not None and not proof.proved:
        # The violated property may be stated with fewer faults.
        faults, clocks = failure.trace.model.faults, failure.trace.model.protocol.clocks
    own = proof.original.network
    is_worse = includes_own_network(proof.original, replace(proof.assumptions, network=proof.claimed_network))
    includes_own = f", which includes the spec's network ({describe_network(own)})" if is_worse else ""
    is_limited = is_worse and proof.recovery and not own.reordering  # A schedule may overtake older messages.
    if is_limited:
        includes_own += " for safety, but not for recovery"
    network = f"network: {describe_network(proof.claimed_network)}{includes_own}"
    yield Fact(network, beside_claims=None if is_limited else "")
    if proof.counters is not None and proof.counters.lemma is not None and not proof.claimed_network.duplication:
        counters = name_counters(proof.counters.rewriting.sets)
        yield Fact(f"no message is duplicated, which the proof for {counters} needs", "no message is duplicated")
    yield state_faults(faults, timed=proof.original.timed)
    yield from map(Fact, describe_assumptions(proof.original))
    if _covers_partitions(proof):
        yield Fact(PARTITIONS, "safety also covers partitions", beside_claims="")
    common = describe_time(clocks, faults)
    yield from map(state_timing, common)
    if failure is None or not failure.is_real or proof.proved:
        for part in proof.restricted:
            timing = describe_time(part.setting(None).protocol.clocks, part.assumptions.left)
            scope = describe_restriction(part).strip(" ()")
            yield from (state_timing(sentence, scope) for sentence in timing if sentence not in common)


def summarize_proof_faults(proof: Proof) -> str:
    """Name the faults under which the properties are proved, or were tried."""
    return summarize_faults(_list_covered_faults(proof), proof.claimed_network.faults)


def list_unassumed_faults(proof: Proof) -> list[str]:
    """Return the faults that the spec declares, but that the options have removed."""
    return list_omitted_faults(proof.original, _list_covered_faults(proof), proof.claimed_network.faults)


def _list_covered_faults(proof: Proof) -> list[Fault]:
    return [*proof.faults, *([Fault(FaultKind.PARTITION, None)] if _covers_partitions(proof) else [])]


def _covers_partitions(proof: Proof) -> bool:
    excluded = {kind for part in proof.parts for kind in part.without}
    return proof.proved and covers_unlisted_partitions(proof.original, proof.claimed_network, proof.faults, excluded)


def list_gaps(proof: Proof, failure: ProofFailure | None) -> Iterator[Fact]:
    """Yield what the proof does not cover."""
    if failure is not None and failure.is_real:
        yield Fact(STOPS_AT_VIOLATION)
        return
    spec, names = proof.original, proof.not_decided
    if omitted := list_unassumed_faults(proof):
        yield Fact(f"{join_words(omitted)}, which the spec declares but this proof excludes")
    # Each of these is a paragraph with a remedy, which the scope keeps on its own line.
    for gap in claims.describe_unmet(spec, proof.guarantees):
        scope, _, text = gap.partition(": ")
        yield Fact(text, scope=scope) if text else Fact(gap)
    if proof.was_interrupted:
        guarantees = "" if proof.guarantees else "the guarantees of generated nodes and "
        yield Fact(f"{guarantees}any unfinished check, because the command was interrupted")
    provable = set(list_claim_names(proof))
    if unproved := [name for name in names if name in provable]:
        short = f"{summarize_properties(spec, unproved)} (not proved for all requested sizes)"
        yield Fact(f"not proved for all requested sizes: {list_property_names(unproved)}", short)
    partly_proved = {recovery.goal for recovery in proof.recovery}
    if incomplete := [name for name in names if name in partly_proved]:
        short = f"{summarize_properties(spec, incomplete)} for other cluster sizes"
        yield Fact(f"cluster sizes other than those listed above, for {list_property_names(incomplete)}", short)
    aided = {goal for goal, inputs in map(split_goal, partly_proved) if inputs}
    if conditional := [name for name in names if name in aided]:
        yield Fact(f"{list_property_names(conditional)} without inputs, or for other sizes than those listed above")
    electing = {recovery.size for recovery in proof.recovery if recovery.goal in ELECTION_GOALS}
    required = proof.required_sizes | proof.proved_sizes
    missing = [size.description for size in proof.sizes if size.size in required - electing]
    if missing and spec.leader is not None:
        text = "whether a surviving quorum can elect a leader" + (f", for {join_sizes(missing)}" if electing else "")
        text += "" if aided.isdisjoint(ELECTION_GOALS) else " without inputs"
        reason = "" if proof.recovery_gap is None else f", {_explain_recovery_gap(proof, proof.recovery_gap)}"
        is_late = proof.recovery_gap is RecoveryGap.OUT_OF_TIME
        yield Fact(text + reason, text + " (out of time; raise --recovery-time)" * is_late)
    if others := [name for name in names if name not in provable | partly_proved | aided]:
        short = f"{summarize_properties(spec, others)} (use `oneleader check`)"
        yield Fact(NEEDS_CHECK, short)
        yield from (Fact(f"  {describe_property(spec, name)}", short) for name in others)


def warn_of_unproved_exclusion(proof: Proof, failure: ProofFailure | None) -> OverlapWarning | None:
    """Return the warning about two leaders at once, from the first check that has two candidates."""
    spec = proof.original
    leader = find_unguarded_leader(spec)
    if leader is None or proof.was_interrupted or (failure is not None and failure.is_real):
        return None
    sizes = tuple(3 if kind.name == leader.kind else 1 for kind in spec.kinds)
    bounds = tuple(Bound(*place, initial + DEFAULT_BOUND) for place, initial in list_initial_numbers(spec).items())
    options = Options(network=proof.claimed_network, faults=proof.faults)
    for check in (*spec.checks, Check("default", (Row((sizes,), bounds, None),))):
        with suppress(SpecError):
            models = build_models(spec, check, options, merges_orders=True)
            if any(model.size(leader.kind) > 1 for model in models):
                return warn_of_overlap(spec, models)
    return None


def _explain_recovery_gap(proof: Proof, gap: RecoveryGap) -> str:
    match gap:
        case RecoveryGap.UNSUPPORTED:
            if proof.ignored_counters:
                return f"because the proof ignores the value of {name_counters(proof.ignored_counters)}"
            # The proof may assume a weaker network than the requested one.
            other = "properties that exclude faults" if proof.restricted else "a network that preserves message order"
            return f"because recovery proofs do not support {find_unsupported(proof.protocol, proof.network) or other}"
        case RecoveryGap.OUT_OF_TIME:
            return "because the recovery proof ran out of time; allow more with --recovery-time"
        case RecoveryGap.NO_SCHEDULE:
            handlers = proof.original.handlers
            has_unused_steps = any(isinstance(handler.event, OnInput) or handler.choices for handler in handlers)
            limit = " (a recovery proof cannot use an `input` or a `choose`)" if has_unused_steps else ""
            return (
                "because no schedule of timeouts, actions and deliveries was proved to elect one from every state"
                f"{limit}; to look for a dead end, {_suggest_recovery_check(proof.original)}, and raise the bounds "
                "if it holds, because a dead end may take several elections to reach"
            )
        case _:
            assert_never(gap)


def _suggest_recovery_check(protocol: Protocol) -> str:
    for claim in protocol.properties:
        if claim.kind is PropertyKind.RECOVERS and claim.quorum_of is not None and not claim.one_is_enough:
            return f"run `oneleader check` with `-p {claim.name}`"
    return "run `oneleader check` with a `recovers NAME with a quorum` property"
