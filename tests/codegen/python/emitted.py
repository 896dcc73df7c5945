"""Load generated packages from their text, and compare them with the reference semantics."""

from collections.abc import Mapping
from dataclasses import dataclass, field
from pathlib import Path
from types import ModuleType
from typing import Any

from oneleader.codegen.python.module import map_python_names
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, State, Step, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    attempt_all_steps,
    get_leader_token,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.semantics.timers import find_fired_timer, list_timers
from oneleader.modelcheck.translation_validation.validate import Difference, find_differences
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.steps import Impossible, Reset, Send, Stop
from oneleader.runtime.protocol.steps import Step as Taken
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.paths import ROOT

SHIPPED = sorted(ROOT.glob("spec/protocols/*.elect"))
BROKEN = sorted(ROOT.glob("spec/broken/*.elect"))


def protocol_of(text: str, name: str = "drawn.elect") -> Protocol:
    return check(Source(name, text))[0]


def protocol_at(path: Path) -> Protocol:
    return protocol_of(path.read_text(encoding="utf-8"), path.name)


def texts_of(protocol: Protocol) -> dict[str, str]:
    """The emitted files, by name."""
    return {one.name: one.text for one in generate_package(protocol)}


def found_in(
    protocol: Protocol, texts: Mapping[str, str], sizes: tuple[int, ...] = (3,), *, may_time_out: bool = False
) -> tuple[Difference, ...]:
    """Return the differences between generated code and its spec. A query that timed out is no difference."""
    names = {kind: Names(**given) for kind, given in map_python_names(protocol).items()}
    differences = find_differences(
        protocol, texts, names, {size: make_untimed_setting(protocol, size, protocol.network, ()) for size in sizes}
    )
    undecided = [item for item in differences if "could not be proved" in item.what]
    assert may_time_out or not undecided or len(undecided) < len(differences), f"not refuted: {undecided}"
    return differences


@dataclass
class Beside:
    """Emitted modules beside a model: what both make of the same events. What was looked at once is not looked at
    again: a step depends on the process and the event alone.

    By default all sends must be in the spec's order, which `validate-trace` and generated tests expect of the code
    generator. With `order_per_receiver`, only the order on each link is compared, which is all a process can observe.
    """

    model: Model
    modules: Mapping[str, ModuleType]
    order_per_receiver: bool = False
    seen: set[object] = field(default_factory=set)
    failed: int = 0
    refused: int = 0

    def __post_init__(self) -> None:
        named = map_python_names(self.model.protocol)
        self.python = {
            kind: {spec: python for python, spec in given["variables"].items()} for kind, given in named.items()
        }
        self.parameters = {kind: given["parameters"] for kind, given in named.items()}
        self.everyone = {
            kind.name: frozenset(range(size))
            for kind, size in zip(self.model.protocol.kinds, self.model.sizes, strict=True)
        }

    def process(self, kind: str) -> Process[Any, Any]:
        found: Process[Any, Any] = self.modules[kind].PROCESS
        return found

    def emitted(self, name: Name, state: ProcessState) -> Any:
        """A process's state as emitted code has it."""
        kind = self.model.kinds[name.kind]
        values = zip(kind.variables, state.values, strict=True)
        given = {self.python[name.kind][variable.name]: value for variable, value in values}
        armed = frozenset(timer.node_name for timer in list_timers(self.model, kind.name) if timer.is_armed(state))
        return self.process(name.kind).state_type(**given, armed=armed)

    def message(self, kind: str, name: str, arguments: tuple[Any, ...]) -> Any:
        declared = self.model.messages[name].parameters
        given = {self.parameters[kind][p]: value for (p, _), value in zip(declared, arguments, strict=True)}
        return self.process(kind).message_types[name](**given)

    def begins(self) -> None:
        """That processes that were never there before begin as those of the model do."""
        begun = take_initial_step(self.model).state
        for name in (name for names in self.model.names for name in names):
            process = self.process(name.kind)
            if begun is not None:
                taken = process.start(name.number, self.everyone, process.initial(self.everyone))
                assert taken.state == self.emitted(name, process_state(self.model, begun, name))

    def look(self, state: State) -> None:
        """All that may happen in a state, in both."""
        for names in self.model.names:
            for name in names:
                own = process_state(self.model, state, name)
                if own.up and (name, own) not in self.seen:
                    self.seen.add((name, own))
                    token = self.process(name.kind).leader(name.number, self.everyone, self.emitted(name, own))
                    assert token == get_leader_token(self.model, state, name), (name, own)
        for successor in attempt_all_steps(self.model, state):
            acting = successor.step.process
            if acting is None:
                continue
            own = process_state(self.model, state, acting)
            key = (own, successor.step)
            if key not in self.seen:
                self.seen.add(key)
                self.compare(acting, own, successor)

    def compare(self, name: Name, own: ProcessState, successor: Successor) -> None:
        """One step in both."""
        step = successor.step
        before = self.emitted(name, own)
        try:
            taken = self.take(name, before, step)
        except Impossible:
            self.failed += 1
            assert successor.failure is not None, (own, step)
            return
        assert successor.failure is None, (own, step, taken)
        assert successor.state is not None
        after = process_state(self.model, successor.state, name)
        if step.kind is StepKind.CRASH:
            assert taken is not None and taken.state == self.emitted(name, after), (own, step)
            return
        if taken is None:
            self.refused += 1
            assert (after, successor.sent) == (own, ()), (own, step)
            return
        assert taken.state == self.emitted(name, after), (own, step, taken)
        assert type(taken.state) is type(before)
        sent = [(one.kind, one.to, one.message) for one in taken.effects if isinstance(one, Send)]
        wanted = [
            (p.receiver.kind, p.receiver.number, self.message(name.kind, p.message, p.arguments))
            for p in successor.sent
        ]
        if self.order_per_receiver:
            # The sort is stable, so the messages to one receiver keep their order.
            sent, wanted = (sorted(sends, key=lambda send: send[:2]) for sends in (sent, wanted))
        assert sent == wanted, (own, step)
        assert armed_by(taken, self.armed_before(before, step)) == taken.state.armed, (own, step)

    def armed_before(self, before: Any, step: Step) -> frozenset[str]:
        match step.kind:
            case StepKind.TIMEOUT:
                armed: frozenset[str] = before.armed - {find_fired_timer(self.model, step).node_name}
                return armed
            case StepKind.RESTART | StepKind.DISK_LOSS | StepKind.RECOVER:
                return frozenset()
            case _:
                unchanged: frozenset[str] = before.armed
                return unchanged

    def take(self, name: Name, before: Any, step: Step) -> Taken[Any, Any] | None:
        """A step in emitted code."""
        process, me, everyone = self.process(name.kind), name.number, self.everyone
        match step.kind:
            case StepKind.DELIVER | StepKind.DELIVER_AND_KEEP:
                assert step.packet is not None
                message = self.message(name.kind, step.packet.message, step.packet.arguments)
                assert step.packet.message in process.receives
                return process.receive(me, everyone, before, step.packet.sender.number, message)
            case StepKind.TIMEOUT:
                return process.timeout(me, everyone, before, find_fired_timer(self.model, step).node_name)
            case StepKind.INPUT:
                return process.inputs[step.name](me, everyone, before, *step.arguments)
            case StepKind.ACTION:
                return process.actions[step.name](me, everyone, before)
            case StepKind.RESTART:
                return process.start(me, everyone, process.restarted(everyone, before))
            case StepKind.DISK_LOSS:
                return process.start(me, everyone, process.initial(everyone))
            case StepKind.CRASH:
                return Taken(process.restarted(everyone, before), ())
            case StepKind.RECOVER:
                return process.start(me, everyone, before)
            case _:
                raise TypeError(f"a process takes no part in {step.kind}")


def armed_by(taken: Taken[Any, Any], armed: frozenset[str]) -> frozenset[str]:
    """The timers that run after what a step says is to be done with them."""
    for one in taken.effects:
        match one:
            case Reset(timer):
                armed |= {timer}
            case Stop(timer):
                armed -= {timer}
    return armed
