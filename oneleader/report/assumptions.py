"""Describe the spec's assumptions about its environment, and the trusted computing base of each result."""

from collections.abc import Iterator

from oneleader.modelcheck.liveness.models.fair_actions import is_promised
from oneleader.modelcheck.render.claims import is_token_a_term
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.report.evidence import Evidence
from oneleader.report.model import Fact, Statement, state
from oneleader.report.phrases import NETWORK_FAULTS, quote_names
from oneleader.spec.analysis.time_assumptions import describe_timing
from oneleader.spec.environment import FAULTS, LOSSES, ProcessStep, is_covered
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import FaultKind, PropertyKind, Protocol


def define_terms(protocol: Protocol) -> tuple[Fact, ...]:
    """Return the definitions that a reader needs for the claims."""
    token, quorum = state("definition.token"), state("definition.quorum")
    if protocol.leader is not None:
        kind = "definition.token_is_term" if is_token_a_term(protocol) else "definition.own_token"
        token = state(kind, general=token, token=show(protocol.leader.token))
    for rule in _describe_quorums(protocol):
        quorum = state("definition.own_quorum", general=quorum, **rule.values)
    terms = {"term": state("definition.term"), "quorum": quorum, "token": token}
    return tuple(Fact(about=state(f"topic.{topic}"), text=text) for topic, text in terms.items())


def list_assumptions(protocol: Protocol) -> tuple[Fact, ...]:
    """Return the assumptions under which the results hold, which a reviewer has to accept."""
    return tuple(
        Fact(about=state(f"topic.{topic}"), text=text)
        for topic, texts in (
            ("members", _describe_members(protocol)),
            ("constants", _describe_constants(protocol)),
            ("leadership", _describe_leadership(protocol)),
            ("quorums", _describe_quorums(protocol)),
            ("messages", _describe_messages(protocol)),
            ("disks", _describe_disks(protocol)),
            ("faults", _describe_faults(protocol)),
            ("time", _describe_timing(protocol)),
            ("fairness", _describe_fairness(protocol)),
        )
        for text in texts
    )


def _describe_members(protocol: Protocol) -> Iterator[Statement]:
    kinds = (state("assumption.ring" if kind.ordered else "assumption.kind", kind=kind.name) for kind in protocol.kinds)
    yield state("assumption.members", kinds=tuple(kinds))


def _describe_constants(protocol: Protocol) -> Iterator[Statement]:
    for item in protocol.assumptions:
        label = item.description or item.name
        yield state("assumption.constants", label=label, condition=show(item.expression))


def _describe_leadership(protocol: Protocol) -> Iterator[Statement]:
    leader = protocol.leader
    if leader is not None:
        yield state(
            "assumption.leadership", kind=leader.kind, condition=show(leader.condition), token=show(leader.token)
        )


def _describe_quorums(protocol: Protocol) -> Iterator[Statement]:
    for definition in protocol.definitions:
        if definition.name == "quorum" or definition.name.startswith("quorum:"):
            yield state("assumption.quorum", set=definition.parameters[0].name, rule=show(definition.body))


def _describe_messages(protocol: Protocol) -> Iterator[Statement]:
    network = protocol.network
    possible = [flag for flag in NETWORK_FAULTS if getattr(network, flag) or network.is_growing_set]
    impossible = [flag for flag in (*NETWORK_FAULTS, "corruption", "forgery") if flag not in possible]
    is_delay_bounded = protocol.timing is not None and protocol.timing.delay is not None
    yield state(
        "assumption.unreliable_messages" if possible else "assumption.reliable_messages",
        may=tuple(state(f"message.may.{flag}") for flag in possible),
        delay=state("message.may.bounded_delay" if is_delay_bounded else "message.may.any_delay"),
        never=tuple(state(f"message.never.{flag}") for flag in impossible),
    )


def _describe_disks(protocol: Protocol) -> Iterator[Statement]:
    for kind in protocol.kinds:
        variables = (variable for variable in kind.variables if variable.given is None)
        if durable := quote_names(variable.name for variable in variables if variable.durable):
            yield state("assumption.disks", kind=kind.name, variables=durable)


def _describe_faults(protocol: Protocol) -> Iterator[Statement]:
    faults = [fault for fault in protocol.faults if fault.up_to != 0]
    if not faults:
        yield state("assumption.no_faults")
    for fault in faults:
        if is_covered(fault.kind, timed=protocol.timed):
            kind = "assumption.covered_by_loss" if fault.kind in LOSSES else "assumption.covered_by_slowness"
            yield state(kind, fault=str(fault))
        elif fault.kind is FaultKind.DRIFT:
            yield state("assumption.drift")
        else:
            name = fault.kind.name.lower() if isinstance(FAULTS[fault.kind], ProcessStep) else "partition"
            event = state(f"event.{name}", kind=fault.of or "process")
            if fault.up_to is None:
                yield state("assumption.fault", event=event)
            else:
                yield state("assumption.limited_fault", event=event, count=fault.up_to)


def _describe_timing(protocol: Protocol) -> Iterator[Statement]:
    if protocol.timing is None:
        yield state("assumption.untimed")
        return
    clocks = with_time(protocol, protocol.network, protocol.faults).clocks
    if clocks is not None:
        drifts = any(fault.kind is FaultKind.DRIFT for fault in protocol.faults)
        yield from map(state_timing, describe_timing(clocks, drifts=drifts))
    stays = (claim for claim in protocol.properties if claim.kind is PropertyKind.STAYS and claim.quorum_of)
    if protocol.timing.free and (names := quote_names(claim.name for claim in stays)):
        yield state("assumption.free_timers_in_stays", names=names, timers=quote_names(protocol.timing.free))


def state_timing(line: str) -> Statement:
    """Quote a timing assumption as the certificate lists it."""
    return state("assumption.timing", sentence=_capitalize(line))


def _capitalize(text: str) -> str:
    return f"{text[:1].upper()}{text[1:]}"


def _describe_fairness(protocol: Protocol) -> Iterator[Statement]:
    if protocol.fairness is None or not str(protocol.fairness):
        return
    affects_deadlines = protocol.timed and any(is_promised(protocol, handler.event) for handler in protocol.handlers)
    yield state(
        "assumption.timed_fairness" if affects_deadlines else "assumption.fairness",
        declared=str(protocol.fairness),
        described=_capitalize(protocol.fairness.describe()),
    )


def describe_trusted_base(evidence: Evidence) -> Iterator[Fact]:
    """Yield the trusted computing base of each kind of result."""
    results = {
        "proved": bool(evidence.believed),
        "guaranteed": bool(evidence.guarantees),
        "counters": evidence.has_rewritten_counters,
        "members": evidence.uses_membership_theorem,
        "sorted": evidence.has_sorted_runs,
        "checked": bool(evidence.explorations),
        "violated": any(result.run is not None for result in evidence.refuted),
    }
    return (Fact(about=state(f"topic.{kind}"), text=state(f"trusted.{kind}")) for kind in results if results[kind])
