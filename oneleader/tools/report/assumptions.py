"""Describe the spec's assumptions about its environment, and the trusted computing base of each result."""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.liveness.fair_actions import is_promised
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.spec.environment import FAULTS, LOSSES, ProcessStep, is_covered
from oneleader.spec.protocol import FaultKind, Protocol
from oneleader.spec.show import show
from oneleader.spec.time_assumptions import describe_timing
from oneleader.tools.report.evidence import Evidence
from oneleader.tools.report.model import Fact
from oneleader.tools.report.phrases import join_words, name_token


def define_terms(protocol: Protocol) -> tuple[Fact, ...]:
    """Return the definitions that a reader needs for the claims."""
    term = "A numbered election round, also called an epoch or a ballot. Each new election uses a higher number."
    token = (
        "A number that a leader sends with every write, so that storage can reject a deposed leader, "
        "whose number is lower."
    )
    if protocol.leader is not None:
        own = "the leader's term" if name_token(protocol) == "term" else f"`{show(protocol.leader.token)}`"
        token += f" In this spec it is {own}."
    quorum = "A set of nodes that is large enough to elect a leader, usually a majority: 2 of 2, 2 of 3, or 3 of 5."
    quorum += "".join(f" In this spec, a{rule.removeprefix('A')}" for rule in _describe_quorums(protocol))
    return Fact(about="Term", text=term), Fact(about="Quorum", text=quorum), Fact(about="Fencing token", text=token)


def list_assumptions(protocol: Protocol) -> tuple[Fact, ...]:
    """Return the assumptions under which the results hold, which a reviewer has to accept."""
    return tuple(
        Fact(about=about, text=text)
        for about, texts in (
            ("Membership", _describe_members(protocol)),
            ("Leadership", _describe_leadership(protocol)),
            ("Quorums", _describe_quorums(protocol)),
            ("Messages", _describe_messages(protocol)),
            ("Disks", _describe_disks(protocol)),
            ("Faults", _describe_faults(protocol)),
            ("Time", _describe_timing(protocol)),
            ("Fairness", _describe_fairness(protocol)),
        )
        for text in texts
    )


def _describe_members(protocol: Protocol) -> Iterator[str]:
    kinds = join_words(
        f"{kind.name}s{' in a ring, in a fixed order' if kind.ordered else ''}" for kind in protocol.kinds
    )
    yield f"The system consists of {kinds}. They are fixed during a run and follow the spec."


def _describe_leadership(protocol: Protocol) -> Iterator[str]:
    leader = protocol.leader
    if leader is not None:
        yield f"A {leader.kind} is leader while `{show(leader.condition)}`, with fencing token `{show(leader.token)}`."


def _describe_quorums(protocol: Protocol) -> Iterator[str]:
    for definition in protocol.definitions:
        if definition.name == "quorum" or definition.name.startswith("quorum:"):
            yield f"A set `{definition.parameters[0].name}` is a quorum if `{show(definition.body)}`."


def _describe_messages(protocol: Protocol) -> Iterator[str]:
    network = protocol.network
    can = [
        *(["be lost"] if network.loss or network.is_growing_set else []),
        *(["be duplicated"] if network.duplication else []),
        *(["be reordered"] if network.reordering else []),
    ]
    never = [
        *([] if network.loss or network.is_growing_set else ["lost"]),
        *([] if network.duplication else ["duplicated"]),
        *([] if network.reordering else ["reordered on a link"]),
        "corrupted",
        "forged",
    ]
    is_delay_bounded = protocol.timing is not None and protocol.timing.delay is not None
    can.append("be delayed up to the limit listed under Time" if is_delay_bounded else "be delayed indefinitely")
    may = f"Messages may {join_words(can, 'or')}."
    yield f"{may} They are never {join_words(never, 'or')}."


def _describe_disks(protocol: Protocol) -> Iterator[str]:
    for kind in protocol.kinds:
        durable = [f"`{variable.name}`" for variable in kind.variables if variable.durable]
        if durable:
            yield (
                f"A {kind.name} writes {join_words(durable)} to disk before it sends a message. A crash loses the rest."
            )


def _describe_faults(protocol: Protocol) -> Iterator[str]:
    faults = [fault for fault in protocol.faults if fault.up_to != 0]
    if not faults:
        yield "None: no process crashes or pauses, and the network is never partitioned."
    for fault in faults:
        subject = fault.of or "process"
        frequency = "any number of times" if fault.up_to is None else f"at most {fault.up_to} times in a run"
        if is_covered(fault.kind, timed=protocol.timed):
            why = "any message may be lost" if fault.kind in LOSSES else "any process may be arbitrarily slow"
            yield f"`{fault}` is already covered, because {why}."
        elif fault.kind is FaultKind.DRIFT:
            yield "Clocks drift, within the limits listed under Time."
        else:
            step = FAULTS[fault.kind]
            words = step.words if isinstance(step, ProcessStep) else ""
            yield f"At any moment, {frequency}: {f'a {subject} {words}' if words else 'the network is split in two'}."


def _describe_timing(protocol: Protocol) -> Iterator[str]:
    if protocol.timing is None:
        yield "No timing assumptions: an armed timer may fire at any moment, and any process may be arbitrarily slow."
        return
    clocks = with_time(protocol, protocol.network, protocol.faults).clocks
    if clocks is not None:
        drifts = any(fault.kind is FaultKind.DRIFT for fault in protocol.faults)
        yield from map(_to_sentence, describe_timing(clocks, drifts=drifts))


def _to_sentence(text: str) -> str:
    return f"{text[:1].upper()}{text[1:]}."


def _describe_fairness(protocol: Protocol) -> Iterator[str]:
    if protocol.fairness is None or not str(protocol.fairness):
        return
    words = protocol.fairness.describe()
    assumed = f"{words[0].upper()}{words[1:]} (`{protocol.fairness}`)."
    if protocol.timed and any(is_promised(protocol, handler.event) for handler in protocol.handlers):
        yield (
            f"{assumed} The `leads_to` properties depend on this. The assumptions about actions and "
            "inputs also apply to `recovers ... within` and to `stays` without a quorum."
        )
    else:
        yield f"{assumed} Only the `leads_to` properties depend on this."


# Trusted computing base -----------------------------------------------------------------------------------------------


def describe_trusted_base(evidence: Evidence) -> Iterator[Fact]:
    """Yield the trusted computing base of each kind of result."""
    if any(result.sizes for result in evidence.believed):
        trusted = "The spec parser, the encoding of steps as formulas, and Z3"
        yield Fact(about="proved", text=f"{trusted}. After `--check`, Z3 and cvc5 would both have to be wrong.")
    if any(True for _ in evidence.explorations):
        yield Fact(about="holds within bounds", text="The spec parser, and the model checker with its reductions.")
    if any(result.trace is not None for result in evidence.refuted):
        replay = "the reference interpreter, which replayed every step of the counterexample"
        yield Fact(about="violated", text=f"The spec parser, and {replay}.")
