"""Describe a state of the reference semantics in the report of a difference."""

from collections.abc import Iterator

from oneleader.modelcheck.semantics.model import Model, State, link_order, packet_order
from oneleader.spec.formatting.show import show_value


def describe_state(model: Model, state: State) -> list[str]:
    """Return a line for each process and for each other part of a state."""
    facts: dict[str, list[str]] = {}
    for subject, fact in iter_facts(model, state):
        facts.setdefault(subject, []).append(fact)
    return [f"{subject}: {', '.join(items)}" for subject, items in facts.items()]


def iter_facts(model: Model, state: State) -> Iterator[tuple[str, str]]:
    """Yield each fact about a state, after its subject."""
    for index, (kind, group) in enumerate(zip(model.protocol.kinds, state.processes, strict=True)):
        for name, process in zip(model.names[index], group, strict=True):
            for variable, value in zip(kind.variables, process.values, strict=True):
                yield str(name), f"{variable.name} = {show_value(value, variable.type)}"
            for timer, is_armed in zip(kind.timers, process.armed, strict=True):
                yield str(name), f"{timer.name} {'armed' if is_armed else 'not armed'}"
            is_cut_off = bool(state.sides) and state.sides[index][name.number]
            yield str(name), ("up" if process.up else "down") + " and cut off" * is_cut_off
    messages = []
    queued = (packet for link in sorted(state.links, key=link_order) for packet in link.queue)
    for message, sender, receiver, arguments in (*sorted(state.packets, key=packet_order), *queued):
        fields = map(show_value, arguments, (type_ for _, type_ in model.messages[message].parameters))
        messages.append(f"{message}({', '.join(fields)}) from {sender} to {receiver}")
    yield "in flight", " and ".join(messages) or "nothing"
    for fault, count in zip(model.bounded_faults, state.spent, strict=True):
        yield "faults so far", f"{count} of {fault.kind.value}"
    if (leader := model.protocol.leader) is not None:
        past = (f"{leader.kind}{process + 1} with {token}" for process, token in sorted(state.led))
        yield "has led", " and ".join(past) or "nobody"
