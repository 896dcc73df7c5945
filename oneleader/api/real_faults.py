"""Rewrite a spec for what real nodes always meet: restarts, lost messages and messages of any delay.

The text itself is rewritten, because the prover and the source check read it. All other declarations keep their lines.
"""

from collections.abc import Collection, Mapping, Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.clauses import omit_properties
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec import syntax
from oneleader.spec.analysis.exclusion import PAUSES, find_exclusions
from oneleader.spec.builtin import PROVED_WITHOUT_TIME, is_correct_built_in
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import LIVENESS_KINDS, Check, Fault, FaultKind, PropertyKind, Protocol, Row
from oneleader.spec.typechecking.typecheck import check


def add_real_faults(protocol: Protocol, only: str | None = None) -> Protocol:
    """Return the spec with lost messages, and with unlimited restarts of every process type, or `only` of one."""
    declarations: dict[type, str] = {}
    if not protocol.network.loss:
        declarations[syntax.NetworkItem] = f"network: {', '.join(replace(protocol.network, loss=True).faults)}"
    if not all(_restarts_freely(protocol, kind.name) for kind in protocol.kinds if only in (None, kind.name)):
        kept = (fault for fault in protocol.faults if fault.kind is not FaultKind.RESTART)
        declarations[syntax.FaultsItem] = f"faults: {', '.join(map(str, (*kept, Fault(FaultKind.RESTART, of=only))))}"
    return _redeclare(protocol, declarations)


def include_real_faults(checks: Sequence[Check]) -> tuple[Check, ...]:
    """Return the checks without their exclusions of restarts and lost messages."""

    def include(row: Row) -> Row:
        return replace(row, without=row.without - {FaultKind.RESTART}, kept=row.kept - {"loss"})

    return tuple(replace(item, rows=tuple(dict.fromkeys(map(include, item.rows)))) for item in checks)


def list_services(protocol: Protocol) -> tuple[str, ...]:
    """Return the process types that may stand for outside services: all but the leader's, if none of them restarts."""
    others = tuple(kind.name for kind in protocol.kinds if protocol.leader and kind.name != protocol.leader.kind)
    faults = (fault for fault in protocol.faults if fault.kind in (FaultKind.RESTART, FaultKind.CRASH))
    return () if any(fault.happens_to(kind) for fault in faults for kind in others) else others


def has_restart(trace: Trace, kinds: Collection[str]) -> bool:
    steps = (successor.step for successor in trace.steps)
    return any(step.kind is StepKind.RESTART and step.process and step.process.kind in kinds for step in steps)


def remove_delay_limit(protocol: Protocol) -> Protocol:
    """Return the spec with messages of any delay. It has no liveness properties, which may well need the limit."""
    if protocol.timing is None or protocol.timing.delay is None:
        return protocol
    liveness = [claim.name for claim in protocol.properties if claim.kind in LIVENESS_KINDS]
    timing = replace(protocol.timing, delay=None)
    return _redeclare(omit_claims(protocol, liveness), {syntax.TimedItem: f"timed: {timing}"})


def ignore_time(protocol: Protocol) -> Protocol | None:
    """Return a timed spec in which a timer may fire at any time, or None if its properties or rows need the clocks."""
    if not protocol.timed or list_exclusions(protocol):
        return None
    kinds = (*LIVENESS_KINDS, PropertyKind.INVARIANT)
    reduced = omit_claims(protocol, [claim.name for claim in protocol.properties if claim.kind in kinds])
    try:
        return _redeclare(reduced, {syntax.TimedItem: ""})
    except SpecError:
        return None


def list_exclusions(protocol: Protocol) -> list[str]:
    """Return the properties of a timed spec that state one leader at a time, which `exclusive = false` gives up."""
    leader = protocol.leader
    return [] if leader is None or not protocol.timed else list(find_exclusions(protocol, leader, PAUSES))


def list_lease_claims(protocol: Protocol, original: Protocol) -> list[str]:
    """Return `list_exclusions` for a form of the `original` spec, with the other properties that describe its lease.

    Those are known only for the built-in models. A property of the user's is never given up.
    """
    exclusions = list_exclusions(protocol)
    if not exclusions or not is_lease_model(original):
        return exclusions
    safety = (claim for claim in protocol.properties if claim.kind in (PropertyKind.SAFETY, PropertyKind.STEP))
    return list(dict.fromkeys((*exclusions, *(claim.name for claim in safety if FaultKind.PAUSE in claim.without))))


def is_lease_model(protocol: Protocol) -> bool:
    return protocol.name in PROVED_WITHOUT_TIME and is_correct_built_in(protocol.name, protocol.source.text)


def omit_claims(protocol: Protocol, names: Collection[str]) -> Protocol:
    """Return the spec without some properties, under another file name.

    Counterexamples and invariants are stored by that name, and those of the user's file must not be mixed with these.
    """
    name = f"{protocol.source.name.removesuffix(' (reduced)')} (reduced)"
    return omit_properties(replace(protocol, source=replace(protocol.source, name=name)), names)


def _restarts_freely(protocol: Protocol, kind: str) -> bool:
    return any(
        fault.kind is FaultKind.RESTART and fault.up_to is None and fault.happens_to(kind) for fault in protocol.faults
    )


def _redeclare(protocol: Protocol, declarations: Mapping[type, str]) -> Protocol:
    """Replace the declaration of each given type, or append it."""
    if not declarations:
        return protocol
    source = protocol.source
    lines = list(source.lines)
    items = parse(source).items
    ends = [*(item.span.line for item in items[1:]), len(lines) + 1]
    missing = dict(declarations)
    for item, end in zip(items, ends, strict=True):
        if type(item) in missing:
            lines[item.span.line - 1 : end - 1] = [missing.pop(type(item)), *[""] * (end - item.span.line - 1)]
    return check(replace(source, text="\n".join((*lines, *missing.values(), ""))))[0]
