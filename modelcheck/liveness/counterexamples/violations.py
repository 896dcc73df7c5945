"""Describe the counterexamples to liveness properties. A search and the replay of its trace give the same text."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.analysis.shiftable_numbers import Epoch
from oneleader.modelcheck.liveness.models.crashed_counters import find_unread_processes, normalize_crashed_counters
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.step_text import describe_packet
from oneleader.modelcheck.traces.trace import LastingFaults, Violation
from oneleader.spec.fairness import Fairness
from oneleader.spec.formatting.quote import quote
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Property, Protocol


def read_epoch_counter(model: Model, state: State, epoch: Epoch) -> int:
    """Return a representative counter of an epoch. The same variable of the same process is used in every state."""
    kind, variable = epoch.variables[0]
    process = state.processes[model.kind_index[kind]][0]
    return int(process.values[model.variable_index[kind, variable]])


def measure_epoch_increases(
    model: Model, epochs: Sequence[Epoch], taken: Sequence[Successor], loop: int
) -> dict[str, int]:
    """Return how much the steps after `loop` raise each epoch, keyed by variable name. Unchanged epochs are omitted."""
    first = taken[loop - 1].state if loop else take_initial_step(model).state
    states = [state for state in (first, *(successor.state for successor in taken[loop:])) if state is not None]
    down = find_unread_processes(model, epochs, states)
    before, after = (normalize_crashed_counters(model, state, epochs, down) for state in (states[0], states[-1]))
    increases = {
        e.variables[0][1]: read_epoch_counter(model, after, e) - read_epoch_counter(model, before, e) for e in epochs
    }
    return {name: amount for name, amount in increases.items() if amount}


def describe_lasso(
    model: Model, taken: Sequence[Successor], loop: int, rises: dict[str, int], fairness: Fairness, subject: int
) -> Violation:
    """Describe a run that repeats the steps after `loop` forever, or stops if there are none.

    `model` is prepared for the property. `subject` is the index of the process that it is about, if any.
    """
    (claim,) = model.protocol.properties
    text = quote_claim(model.protocol, claim)
    return Violation(claim.name, text, tuple(_describe_lasso(model, taken, loop, rises, fairness, subject)))


def _describe_lasso(
    model: Model, taken: Sequence[Successor], loop: int, rises: dict[str, int], fairness: Fairness, subject: int
) -> Iterator[str]:
    (claim,) = model.protocol.properties
    assert claim.then is not None
    process = f" of {model.names[model.kind_index[claim.about]][subject]}" if claim.about is not None else ""
    if loop == len(taken):
        yield "the run can stop in this state"
    else:
        which = f"step {loop + 1}" if loop + 1 == len(taken) else f"steps {loop + 1} to {len(taken)}"
        risen = " and ".join(f"`{name}` {amount} higher" for name, amount in rises.items())
        yield f"{which} can repeat forever{f', each time with {risen}' if risen else ''}"
        if copied := _list_endless_copies(model, taken[loop:]):
            yield (
                f"the cycle needs endless duplicates of {' and '.join(copied)}, which nobody sends in it; the end of "
                "the faults does not end `duplication`, so check with a network without it if your system has none"
            )
    premise, goal = quote(model.protocol, claim.expression), f"the goal `{quote(model.protocol, claim.then)}`{process}"
    if premise == "true":
        yield f"from some step on, {goal} is never true"
    else:
        yield f"`{premise}` becomes true, but {goal} is never true from then on"
    yield (
        f"the run satisfies the fairness assumptions: {fairness.describe()}"
        if str(fairness)
        else "the spec has no fairness assumption, so no step is ever required to happen"
    )


def _list_endless_copies(model: Model, cycle: Sequence[Successor]) -> list[str]:
    """Describe the messages that a cycle receives, although it sends none of that type on their link."""
    sent = {(packet.message, packet.sender, packet.receiver) for item in cycle for packet in item.sent}
    received = (item.step.packet for item in cycle if item.step.kind is StepKind.DELIVER and item.taken)
    copies = (
        packet for packet in filter(None, received) if (packet.message, packet.sender, packet.receiver) not in sent
    )
    return list(dict.fromkeys(f"{describe_packet(model, packet)} from {packet.sender}" for packet in copies))


def describe_late_run(
    model: Model, claim: Property, latest: int | None, gone: Sequence[Name], *, only_time_passes: bool = False
) -> Violation:
    """Describe a run that reaches the goal after `latest` milliseconds, or never if that is None.

    `only_time_passes` means that only time can pass in the last state.
    """
    took = "may never reach its goal" if latest is None else f"takes {show_duration(latest)}"
    clauses = tuple(_describe_late_run(claim, latest, gone, only_time_passes))
    return Violation(claim.name, quote_claim(model.protocol, claim), clauses, f"{claim.name} {took}")


def quote_claim(protocol: Protocol, claim: Property) -> str:
    """Return the condition of a property, or both sides of a `leads_to`."""
    return " ~> ".join(quote(protocol, side) for side in (claim.expression, claim.then) if side is not None)


def _describe_late_run(
    claim: Property, latest: int | None, gone: Sequence[Name], only_time_passes: bool
) -> Iterator[str]:
    assert claim.within is not None
    if claim.then is not None:
        yield "no fault occurs, and the left side is true when the time limit starts"
    if gone:
        who = " and ".join(map(str, gone))
        yield f"{who} {'is' if len(gone) == 1 else 'are'} permanently down, and no other fault occurs"
    if only_time_passes:
        yield "in the last state the goal is false, and only time can pass"
    elif latest is None:
        yield "the goal is false throughout the cycle, in which time passes"
    else:
        yield f"the goal is false until the last step; the limit is {show_duration(claim.within)}"


def describe_network_assumption(spared: tuple[Name, ...], claim: Property) -> str:
    if not spared:
        return "no process is connected"
    subject, *others = map(str, spared)
    if not others:
        return f"{subject} is up"
    peers = others[0] if len(others) == 1 else f"each of {', '.join(others[:-1])} and {others[-1]}"
    return f"messages between {subject} and {peers} arrive within {claim.within} ms"


def describe_flapping(model: Model, claim: Property, process: Name | None, loop: int, length: int) -> Violation:
    """Describe a run in which the steps after `loop` repeat forever and the condition flaps."""
    of = "" if process is None else f" for {process}"
    clauses = (
        f"steps {loop + 1} to {length} can repeat forever, and the condition alternates between true and false{of}",
        "the cycle contains no fault, and every continuation leads back to it",
    )
    return Violation(claim.name, quote(model.protocol, claim.expression), clauses, f"{claim.name} can flap forever")


def describe_lost_condition(model: Model, claim: Property, rest: int) -> Violation:
    """Describe a trace that reaches a steady state after `rest` steps and then falsifies the condition."""
    subject = model.spared[0]
    clauses = (
        f"after step {rest} the state is steady: without faults or delays, the condition stays true for {subject}",
        f"the condition becomes false here, although {describe_network_assumption(model.spared, claim)}",
    )
    return Violation(claim.name, quote(model.protocol, claim.expression), clauses)


def describe_dead_end(
    model: Model,
    claim: Property,
    gone: Sequence[Name],
    state_count: int,
    is_dead_end: bool,
    bounds: Sequence[str],
    *,
    loses_messages: bool = False,
) -> Violation:
    """Describe why the goal was not reached from the last state of a trace."""
    loss = ["the network now loses every message that is still on its way"] if loses_messages else []
    return Violation(
        claim.name,
        quote(model.protocol, claim.expression),
        (*loss, *_describe_dead_end(claim, gone, state_count, is_dead_end, bounds)),
        lasting=LastingFaults(tuple(gone)),
    )


def _describe_dead_end(
    claim: Property, gone: Sequence[Name], state_count: int, is_dead_end: bool, bounds: Sequence[str]
) -> Iterator[str]:
    who = " and ".join(map(str, gone))
    without = "".join(f" or calls of `{name}`" for name in sorted(claim.without_inputs))
    without += f" and with {who} permanently down and disconnected" if gone else ""
    if not state_count and not is_dead_end:
        yield f"with no further faults{without}, the goal is unreachable within {', '.join(bounds)}"
        return
    if not state_count:
        yield f"with no further faults{without}, the goal is false in every state that can follow, so it is unreachable"
        return
    states = "1 state can" if state_count == 1 else f"{state_count:,} states can"
    yield f"with no further faults{without}, {states} be reached from here (including this one)"
    if is_dead_end and bounds:
        behind = f"beyond {', '.join(bounds)}"
        yield f"the goal is false in all of them, and in every state {behind}, so it is unreachable"
    elif is_dead_end:
        yield "the goal is false in all of them, and no bound was reached, so it is unreachable"
    else:
        yield f"the goal is false in all of them, but states beyond {', '.join(bounds)} were not explored"
