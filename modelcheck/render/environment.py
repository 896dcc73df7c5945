"""State the network, the faults and the timing that `check`, `prove` and `upgrade` assume."""

import re
from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_faults, describe_network, time_to_json
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.constants import describe_assumptions
from oneleader.spec.protocol import Clocks, Fault, FaultKind, Protocol

TIMING_ABBREVIATIONS = (
    (r"time advances in ticks", "ticks"),
    (r"clocks do not drift", "no clock drift"),
    (r"clocks drift by at most", "clock drift up to"),
    (r"a message takes at most", "delays up to"),
    (r"a message takes arbitrarily long", "unbounded delays"),
    (r"a message takes no time", "no delays"),
    (r"a pause lasts at most", "pauses up to"),
    (r"a pause lasts arbitrarily long", "unbounded pauses"),
    (r"^in real time, the timer (`[^`]+`) expires", r"timer \1"),
    (r"(?<=`) after(?= \d)", ""),
    (r"(\d+) (\w+) to (\d+) \2\b", r"\1..\3 \2"),
    (r"^\s*\(the spec sets no `delay`, so (.*)\)$", r"\1"),
)
"""Results store their timing assumptions as the sentences of the JSON output. Any other text is kept as it is."""
FAULT_NOUNS = {
    FaultKind.RESTART: "restarts",
    FaultKind.CRASH: "crashes",
    FaultKind.DISK_LOSS: "lost disks",
    FaultKind.PARTITION: "partitions",
    FaultKind.PAUSE: "pauses",
    FaultKind.DRIFT: "clock drift",
    FaultKind.CUT: "cut links",
}
MESSAGE_FAULTS = {"loss": "lost", "duplication": "duplicated", "reordering": "reordered"}


def state_model(model: Model) -> Iterator[Fact]:
    """State the assumptions of a single model."""
    yield Fact(f"network: {describe_network(model.network)}")
    yield state_faults(model.faults, timed=model.protocol.clocks is not None)
    yield from map(Fact, describe_assumptions(model.protocol))
    yield from map(state_timing, describe_time(model.protocol.clocks, model.faults))


def state_faults(faults: Sequence[Fault], *, timed: bool) -> Fact:
    """State the faults. The summary has their limits, but does not explain how they are modelled."""
    names = ", ".join(_limit_fault(fault.kind.value, fault) for fault in faults)
    long = f"faults: {describe_faults(tuple(faults), timed=timed)}"
    return Fact(long, f"faults: {names or 'none'}", beside_claims="")


def summarize_faults(faults: Iterable[Fault], network_faults: Iterable[str]) -> str:
    """Name the faults of the processes and of the network in one phrase."""
    possible = _select_possible(faults)
    names = ", ".join(dict.fromkeys(_limit_fault(FAULT_NOUNS[fault.kind], fault) for fault in possible))
    if messages := join_words(dict.fromkeys(MESSAGE_FAULTS[name] for name in network_faults), "or"):
        return f"{names}, and {messages} messages" if names else f"only {messages} messages"
    return f"{names or 'none'}; every message arrives, and in order on each link"


def list_omitted_faults(protocol: Protocol, faults: Iterable[Fault], network_faults: Iterable[str]) -> list[str]:
    """Return the faults of processes or of the network that the spec declares, but that cannot occur with these."""
    included = {*network_faults, *(fault.kind.value for fault in _select_possible(faults))}
    declared = (*protocol.network.faults, *(fault.kind.value for fault in _select_possible(protocol.faults)))
    return [name for name in dict.fromkeys(declared) if name not in included]


def describe_time(clocks: Clocks | None, faults: Iterable[Fault]) -> list[str]:
    """Return the timing assumptions as sentences, without the limit of a fault that cannot occur."""
    possible = _select_possible(faults)
    if clocks is not None and all(fault.kind is not FaultKind.PAUSE for fault in possible):
        clocks = replace(clocks, pauses=())
    return time_to_json(clocks, possible)


def _select_possible(faults: Iterable[Fault]) -> list[Fault]:
    return [fault for fault in faults if fault.up_to != 0]


def _limit_fault(noun: str, fault: Fault) -> str:
    subject = "" if fault.of is None else f" of any {fault.of}"
    return noun + subject + ("" if fault.up_to is None else f" (up to {fault.up_to})")


def state_timing(sentence: str, scope: str = "") -> Fact:
    """State a timing assumption. The summary has every figure of the sentence."""
    fact = Fact(sentence, sentence, scope)
    for pattern, replacement in TIMING_ABBREVIATIONS:
        fact = replace(fact, short=re.sub(pattern, replacement, fact.short))
    # The durations of the timers only repeat the spec, with the drift applied.
    return replace(fact, beside_claims="") if fact.short.startswith("timer `") else fact
