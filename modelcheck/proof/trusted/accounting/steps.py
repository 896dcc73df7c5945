"""Account for the kinds of step of a spec, and for an induction over them."""

from collections.abc import Collection, Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.proof.trusted.accounting.outline import Environment, Formulas, Outline, StepOutline
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import find_reads

type RequiredStep = tuple[StepKind, str | None, int | str | None]
"""A kind of step, its process type, and its handler or else its message or timer. None matches anything."""


def find_missing_steps(spec: ir.Protocol, claimed: Environment, outline: Outline, *, is_timed: bool) -> Iterator[str]:
    """Yield what a claim allows to happen, but the steps of an outline do not."""
    sizes, network, faults = outline.environment
    if sizes != claimed.sizes:
        yield "the claimed number of processes"
    if network != claimed.network and not (network.is_growing_set and claimed.network.is_growing_set):
        yield "the claimed network"
    yield from (f"the fault `{fault}`" for fault in claimed.faults if fault not in faults and fault.up_to != 0)
    for kind, actor, subject in (*_list_events(spec, network), *_list_faults(spec, claimed.faults, is_timed)):
        if not any(
            step.kind is kind
            and actor in (None, step.actor)
            and subject in (None, step.title.split()[0] if step.point is None else step.point)
            for step in outline.steps
        ):
            label = spec.points[subject].label if isinstance(subject, int) else subject or actor or "all processes"
            yield f"the step `{kind.value}` ({label})"


def _list_events(spec: ir.Protocol, network: ir.Network) -> Iterator[RequiredStep]:
    for handler in (handler for handler in spec.handlers if not handler.waits):
        match handler.event:
            case ir.OnMessage():
                yield StepKind.DELIVER, handler.kind, handler.point
                if network.duplication and not network.reordering:
                    yield StepKind.DELIVER_AND_KEEP, handler.kind, handler.point
            case ir.OnTimeout():
                yield StepKind.TIMEOUT, handler.kind, handler.point
            case ir.OnAction():
                yield StepKind.ACTION, handler.kind, handler.point
            case ir.OnInput():
                yield StepKind.INPUT, handler.kind, handler.point
            case ir.OnStart():
                pass  # It is a part of the initial state, and of the faults.
            case _:
                assert_never(handler.event)
    yield from ((StepKind.TIMEOUT, kind.name, timer.name) for kind in spec.kinds for timer in kind.timers)
    for message in () if network.is_growing_set else spec.messages:
        yield StepKind.DELIVER, message.receiver, message.name
        if network.loss:
            yield StepKind.LOSE, message.receiver, message.name


def _list_faults(spec: ir.Protocol, faults: Sequence[ir.Fault], is_timed: bool) -> Iterator[RequiredStep]:
    if is_timed:
        yield StepKind.TICK, None, None
    for fault in (fault for fault in faults if fault.up_to != 0):
        actors: list[str | None] = [kind.name for kind in spec.kinds if fault.of in (None, kind.name)]
        match fault.kind:
            case ir.FaultKind.RESTART:
                steps = [StepKind.RESTART]
            case ir.FaultKind.DISK_LOSS:
                steps = [StepKind.DISK_LOSS]
            case ir.FaultKind.CRASH:
                steps = [StepKind.CRASH, StepKind.RECOVER]
            case ir.FaultKind.PARTITION:
                steps, actors = [StepKind.PARTITION, StepKind.HEAL], [None]
            case ir.FaultKind.PAUSE:
                steps = [StepKind.PAUSE, StepKind.RESUME] if is_timed else []  # Without time, any process may be slow.
            case ir.FaultKind.DRIFT | ir.FaultKind.CUT:
                steps = []  # These widen the limits of clocks, and lose messages.
            case _:
                assert_never(fault.kind)
        yield from ((step, actor, None) for step in steps for actor in actors)


def collect_goals(outlines: Sequence[Outline], step: StepOutline | None) -> Formulas:
    """Return the goals of all obligations about a step, or about no step."""
    return {name: symbols for item in outlines if item.step == step for name, symbols in item.goals.items()}


def name_facts(spec: ir.Protocol, *, with_types: bool) -> set[str]:
    """Return the hypotheses that need no proof: those about the constants, and possibly the types of variables."""
    names = {f"assumed_{assumption.name}" for assumption in spec.assumptions}
    for kind in spec.kinds:
        for variable in kind.variables:
            if variable.given or with_types:
                names.add(f"type_of_{kind.name}_{variable.name}")
            if variable.given is ir.GivenConstraint.DISTINCT:
                names.add(f"distinct_{kind.name}_{variable.name}")
    return names


def find_induction_gaps(
    spec: ir.Protocol,
    initial: Outline,
    others: Sequence[Outline],
    properties: Collection[str],
    facts: Collection[str] = (),
) -> Iterator[str]:
    """Yield what is missing from an induction that proves `properties`, and every hypothesis other than `facts`.

    A step needs no goal for a formula if it changes none of its symbols, and none for runtime errors if it cannot fail.
    """
    invariant = {name: symbols for item in others for name, symbols in item.hypotheses.items() if name not in facts}
    unfounded = initial.hypotheses.keys() - name_facts(spec, with_types=False)
    for name in sorted(unfounded | ({FAILURE, *invariant} - initial.goals.keys())):
        yield f"`{name}` in the initial state"
    watched = {
        claim.name: _list_watched_symbols(spec, claim)
        for claim in spec.properties
        if claim.kind is ir.PropertyKind.STEP and claim.name in properties
    }
    # Without any other obligation, the initial one is the only record of the invariant.
    stated = {*(invariant if others else initial.goals), *watched, *collect_goals(others, None)}
    yield from (f"the property `{name}`" for name in properties if name not in stated)
    for step in initial.steps:
        goals = collect_goals(others, step)
        if step.may_fail and FAILURE not in goals:
            yield f"runtime errors in the step `{step.title}`"
        for name, symbols in invariant.items():
            if any(f"next/{symbol}" not in goals.get(name, ()) for symbol in symbols & step.changes):
                yield f"`{name}` in the step `{step.title}`"
        for name, symbols in watched.items():
            if symbols & step.changes and name not in goals:
                yield f"`{name}` in the step `{step.title}`"


def _list_watched_symbols(spec: ir.Protocol, claim: ir.Property) -> frozenset[str]:
    """Return the symbols whose change makes a step property apply. A record counts as one variable."""
    symbols = set[str]()
    for kind, place in find_reads(spec, claim):
        wholes = {variable.name: variable.whole or variable.name for variable in spec.kind(kind).variables}
        parts = [name for name in wholes if wholes[name] == wholes.get(place)]
        symbols |= {f"{kind}.{name}{suffix}" for name in parts for suffix in ("", ".given")}
        symbols |= set() if parts else {f"{kind}/armed/{place}", f"{kind}/{place}"}
    return frozenset(symbols)
