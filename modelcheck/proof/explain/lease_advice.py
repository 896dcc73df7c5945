"""Explain why the search has failed on a timed spec, and write the usual lease invariants with the spec's names."""

from collections.abc import Iterator

from oneleader.modelcheck.base.words import COLUMNS, format_section
from oneleader.modelcheck.proof.invariants.relational.data_flow import list_quorum_tests
from oneleader.modelcheck.proof.invariants.relational.derived_facts import (
    list_collecting_sets,
    list_matched_fields,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import (
    TimerPair,
    list_grants,
    list_timer_pairs,
    resets,
)
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrites.majorities import declare_majorities
from oneleader.modelcheck.proof.trusted.statements import format_fault_kinds
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.types import ProcessType, SetType

PLACEHOLDERS = (
    "Replace each <placeholder> with a condition, and delete the clauses that do not apply. <promised> states what the "
    "grantor g keeps from doing, such as `g.granted_to == h`."
)
WATCHED_LEASE = "object_lease"
"""The built-in spec in which nobody grants the lease, and a standby waits until a record has stopped changing."""


def lacks_invariant(proof: Proof) -> bool:
    """Return whether a proof has open goals at every size. Otherwise its invariant already describes the timers."""
    return bool(proof.was_out_of_time or proof.unproved) and not any(size.proved for size in proof.sizes)


def iter_clock_advice(proof: Proof) -> Iterator[str]:
    """Yield the next steps for an incomplete proof of a timed spec."""
    clocks = proof.setting(None).protocol.clocks
    assert clocks is not None
    pair = _choose_lease(proof)
    if format_lease_templates(proof):
        yield "If safety relies on the timers, start from the templates below."
    elif pair is not None:
        yield (
            f"If safety relies on `{pair.promise.timer}` outlasting `{pair.lease.timer}`, a clause must compare their "
            f"`elapsed` times. For a lease of that kind with all its clauses, run `oneleader prove {WATCHED_LEASE} -v`."
        )
    elif not clocks.pauses:
        yield "No timer is sure to outlast another by a whole tick, so none were compared. Try a shorter `tick`."
    elif any(ir.FaultKind.PAUSE in claim.without for claim in proof.original.properties):
        yield "Clocks cannot be compared if a process may pause, so only a property `without pause` can rely on timers."
    else:
        yield (
            "Clocks cannot be compared if a process may pause. If a property relies on timers, add `without pause`. "
            "It then no longer detects a violation that a pause causes."
        )
    if clocks.delay is not None:
        yield "The prover makes little use of `delay`. If safety relies on fast messages, use `oneleader check`."


def is_unproved_lease(proof: Proof) -> bool:
    """Return whether some group of properties is unproved, and has a pair of timers that may implement a lease."""
    return any(map(_choose_lease, _list_failed_parts(proof)))


def _list_failed_parts(proof: Proof) -> list[Proof]:
    return [part for part in proof.parts if not part.is_part_proved and lacks_invariant(part)]


def _choose_lease(proof: Proof) -> TimerPair | None:
    """Return the most likely lease. It is rather the longest timer, and usually follows the timer of its request."""
    protocol = declare_majorities(proof.setting(None).protocol)
    pairs = reversed(list_timer_pairs(protocol))
    return max(pairs, key=lambda item: (bool(list_grants(protocol, item.promise)), item.lease.longest), default=None)


def describe_lease_templates(proof: Proof, width: int = COLUMNS) -> Iterator[str]:
    """Yield the section with the templates for the first group of properties that is unproved and that they fit."""
    if templates := next(filter(None, map(format_lease_templates, _list_failed_parts(proof))), ""):
        yield from format_section("Templates", [PLACEHOLDERS], width)
        yield ""
        yield templates


def format_lease_templates(proof: Proof) -> str:
    """Return declarations with placeholders for the spec's most likely lease.

    They are about a grantor that starts a timer when it replies to the holder. The result is "" if there is none.
    """
    protocol, pair = declare_majorities(proof.setting(None).protocol), _choose_lease(proof)
    if pair is None or (grant := _choose_grant(protocol, pair)) is None:
        return ""
    header = f" without {format_fault_kinds(proof.without)}" if proof.without else ""
    return "\n".join(
        f"invariant {name}{header}:\n" + "".join(f"    {line}\n" for line in lines)
        for name, lines in _iter_templates(protocol, pair, grant)
    )


def _iter_templates(protocol: Protocol, pair: TimerPair, grant: str) -> Iterator[tuple[str, list[str]]]:
    promise, lease = pair.promise, pair.lease
    holders, grantors = f"forall h in {lease.kind}:", f"g in {promise.kind}"

    def cover(timer: str, offset: int = 0) -> str:
        promised = promise.timer if promise.index is None else f"{promise.timer}[h]"
        return f"<promised> and g.elapsed({promised}) <= h.elapsed({timer})" + f" + {offset}" * bool(offset)

    yield f"{lease.timer}_is_armed", [f"{holders} <holding> implies h.armed({lease.timer})"]
    timer = _choose_round_timer(protocol, pair, grant)
    fields = ", ".join(f"x{at + 1}" for at in range(len((protocol.written or protocol).message(grant).parameters)))
    current = [f"x{at + 1} == h.{variable}" for at, variable in list_matched_fields(protocol, grant)]
    yield (
        f"{grant}_is_covered",
        [
            f"forall {grant}({fields}) from g to h:",
            f"    {' and '.join([f'h.armed({timer})', *current])}",
            f"    implies {cover(timer)}",
        ],
    )
    for name in list_collecting_sets(protocol, grant):
        lines = [f"{holders} forall g in h.{name}:", f"    <collecting> and g != h implies {cover(timer)}"]
        yield f"{name}_are_covered", lines
    is_covered = cover(lease.timer, pair.offsets[-1])
    grantor_sets = SetType(ProcessType(promise.kind))
    tests = [test for test in list_quorum_tests(protocol, protocol.routines) if test.arguments[0].type == grantor_sets]
    backing = f"forall {grantors}: {is_covered}"
    if tests:
        backing = f"{tests[0].definition.partition(':')[0]}({{{grantors} if {is_covered}}})"
    yield f"{lease.timer}_is_backed", [f"{holders} <holding>", f"    implies {backing}"]


def _choose_grant(protocol: Protocol, pair: TimerPair) -> str | None:
    """Return the message that grants the lease. It is more likely one whose receiver matches many fields."""
    sent = [send.message for send in list_grants(protocol, pair.first)]
    grants = [name for name in sent if protocol.message(name).receiver == pair.lease.kind]
    return max(grants, key=lambda name: len(list_matched_fields(protocol, name)), default=None)


def _choose_round_timer(protocol: Protocol, pair: TimerPair, grant: str) -> str:
    """Return a timer of the holder that starts with the round that a grant answers, or else the lease timer."""
    identifiers = [variable for _, variable in list_matched_fields(protocol, grant)]
    starting = tuple(
        effect.handler
        for effect in list_effects(protocol)
        if isinstance(effect.statement, ir.Assign) and effect.statement.variable in identifiers
        if effect.handler.kind == pair.lease.kind
    )
    clocks = (other.lease for other in list_timer_pairs(protocol) if other.lease.kind == pair.lease.kind)
    return next((clock for clock in clocks if resets(protocol, starting, clock)), pair.lease).timer
