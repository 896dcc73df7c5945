"""Report a difference between the formulas and the reference semantics."""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import list_packets
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.source_check.result import SourceMismatchError, report_mismatch
from oneleader.spec.formatting.show import show_value

ENCODED_FORM = "the prover's encoding"


def report_difference(
    cluster: Interpretation, line: int, expected: str, encoded: str, state: State
) -> SourceMismatchError:
    """Return the error for a declaration on `line`, or for one that is built in if that is 0."""
    model = cluster.model
    facts: dict[str, list[str]] = {}
    for subject, fact in _iter_facts(model, state):
        facts.setdefault(subject, []).append(fact)
    sizes = describe_cluster(model.protocol, model.sizes)
    lines = [sizes + ", in the formulas for any number" * cluster.setting.any_number]
    lines += [f"{subject}: {', '.join(items)}" for subject, items in facts.items()]
    line = line or model.protocol.kinds[0].span.line
    return report_mismatch(model.protocol.source, line, expected, encoded, lines, ENCODED_FORM)


def describe_change(model: Model, before: State, after: State | None) -> str:
    if after is None:
        return "a runtime error"
    old = set(_iter_facts(model, before))
    return ", ".join(": ".join(fact) for fact in _iter_facts(model, after) if fact not in old) or "no change"


def _iter_facts(model: Model, state: State) -> Iterator[tuple[str, str]]:
    for index, (kind, group) in enumerate(zip(model.protocol.kinds, state.processes, strict=True)):
        for name, process in zip(model.names[index], group, strict=True):
            for variable, value in zip(kind.variables, process.values, strict=True):
                yield str(name), f"{variable.name} = {show_value(value, variable.type)}"
            for timer, is_armed in zip(kind.timers, process.armed, strict=True):
                yield str(name), f"{timer.name} {'armed' if is_armed else 'not armed'}"
            is_cut_off = bool(state.sides) and state.sides[index][name.number]
            yield str(name), ("up" if process.up else "down") + " and cut off" * is_cut_off
    messages = []
    for message, sender, receiver, arguments in list_packets(state):
        fields = map(show_value, arguments, (type_ for _, type_ in model.messages[message].parameters))
        messages.append(f"{message}({', '.join(fields)}) from {sender} to {receiver}")
    yield "in flight", " and ".join(messages) or "nothing"
    for fault, count in zip(model.bounded_faults, state.spent, strict=True):
        yield "faults so far", f"{count} of {fault.kind.value}"
    if (leader := model.protocol.leader) is not None:
        past = (f"{leader.kind}{process + 1} with {token}" for process, token in sorted(state.led))
        yield "has led", " and ".join(past) or "nobody"
