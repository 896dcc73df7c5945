"""Describe a counterexample to induction without the values that do not matter."""

from collections.abc import Iterator, Mapping, Sequence

from oneleader.modelcheck.proof.invariants.data.search import Obstacle
from oneleader.modelcheck.proof.invariants.data.world.domain import ARMED, UP, strip
from oneleader.modelcheck.proof.invariants.data.world.gates import Bits, Number, list_bits
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec import protocol as ir
from oneleader.spec import types


def describe_obstacle(obstacle: Obstacle) -> tuple[str, ...]:
    """Return a line for each process and each message, and then the step with its effect."""
    reader = _Reader(obstacle)
    return (*reader.iter_processes(), *reader.iter_messages(), reader.describe_step())


class _Reader:
    def __init__(self, obstacle: Obstacle) -> None:
        self._obstacle = obstacle
        self._cluster = obstacle.world.cluster
        self._domain = obstacle.world.cluster.domain

    def iter_processes(self) -> Iterator[str]:
        cluster = self._cluster
        for kind, rows in cluster.before.cells.items():
            constants = {item.name for item in cluster.protocol.kind(kind).variables if item.given}
            for number, row in enumerate(rows):
                values = self._format_cells(kind, row)
                initial = self._format_cells(kind, cluster.initial.cells[kind][number])
                parts = [
                    _state_cell(name, text, " ")
                    for name, text in values.items()
                    if text != initial[name] or name in constants
                ]
                has_led = self._read(cluster.before.led[number]) if kind == self._domain.leader.kind else []
                parts += (f"has led with token {token}" for token, bit in enumerate(has_led) if bit)
                yield f"{kind}{number + 1}: {', '.join(parts) or 'as at the start'}"

    def iter_messages(self) -> Iterator[str]:
        for name, slots in self._cluster.before.slots.items():
            message = self._cluster.protocol.message(name)
            for payload, links in slots:
                for (source, target), is_present in zip(links, self._read(list(links.values())), strict=True):
                    if is_present:
                        call = self._format_call(name, payload, [type_ for _, type_ in message.parameters])
                        receiver = "all" if target is None else f"{message.receiver}{target + 1}"
                        yield f"in flight: {call} from {message.sender}{source + 1} to {receiver}"

    def describe_step(self) -> str:
        cluster = self._cluster
        step = cluster.steps[self._obstacle.step]
        event = step.name.removesuffix(f" at a {step.kind}").removeprefix(f"a {step.kind} ")
        if step.sender:
            message = cluster.protocol.message(step.name)
            call = self._format_call(step.name, step.arguments, [type_ for _, type_ in message.parameters])
            event = f"receives {call} from {self._format(step.sender, types.ProcessType(message.sender))}"
        elif step.handlers and isinstance(request := step.handlers[0].event, ir.OnInput | ir.OnAction):
            parameters = request.parameters if isinstance(request, ir.OnInput) else ()
            event = f"runs {self._format_call(step.name, step.arguments, [item.type for item in parameters])}"
        elif event.endswith(" fires"):
            event = f"handles the timeout of {event.removesuffix(' fires')}"
        if self._obstacle.goal == FAILURE:
            return f"{step.kind}1 then {event}, which causes a runtime error"
        old = self._format_cells(step.kind, cluster.before.cells[step.kind][0])
        new = self._format_cells(step.kind, step.own)
        changes = (
            _state_cell(name, text, " := ") for name, text in new.items() if text != old[name] and name[0] != "/"
        )
        effect = ", ".join(changes)
        return f"{step.kind}1 then {event}{f' ({effect})' if effect else ''}, which violates {self._obstacle.goal}"

    def _format_cells(self, kind: str, row: Mapping[str, Bits]) -> dict[str, str]:
        return {name: self._format(row[name], type_) for name, type_ in self._domain.cells[kind].items()}

    def _format_call(self, name: str, arguments: Sequence[Bits], parameters: Sequence[types.Type]) -> str:
        return f"{name}({', '.join(map(self._format, arguments, parameters))})"

    def _format(self, value: Bits, type_: types.Type) -> str:
        if isinstance(type_, types.MapType):
            entries = (f"{type_.key}{at + 1}: {self._format(entry, type_.value)}" for at, entry in enumerate(value))
            return f"[{', '.join(entries)}]"
        bits = self._read(list_bits(value))
        if isinstance(value, Number):
            number = value.low + sum(bits)
            return "none" if isinstance(type_, types.OptionType) and number < 0 else str(number)
        inner = strip(type_)
        names: Sequence[str] = inner.values if isinstance(inner, types.EnumType) else ("true", "false")
        if isinstance(inner, types.ProcessType):
            names = [f"{inner}{at + 1}" for at in range(len(bits))]
        chosen = ", ".join(name for name, bit in zip(names, bits, strict=False) if bit)
        return (
            f"{{{chosen}}}"
            if isinstance(type_, types.SetType)
            else chosen or ("false" if type_ == types.BOOL else "none")
        )

    def _read(self, literals: Sequence[int]) -> list[int]:
        bits: list[int] = self._obstacle.world.engine.read(
            self._cluster.circuit, literals, self._obstacle.leaves
        ).tolist()
        return bits


def _state_cell(name: str, text: str, separator: str) -> str:
    if name == UP:
        return "up" if text == "true" else "down"
    if name.startswith(ARMED):
        return f"{name.removeprefix(ARMED)} {'armed' if text == 'true' else 'stopped'}"
    return f"{name}{separator}{text}"
