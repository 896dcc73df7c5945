"""All that one process can do in a step, from any state: a formula for each handler, argument and fault."""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, replace
from functools import cached_property
from itertools import product
from typing import assert_never

import z3

from oneleader.modelcheck.proof.encode.expressions import condition, is_up, leads, value_of
from oneleader.modelcheck.proof.encode.handler_paths import Run, begin, execute
from oneleader.modelcheck.proof.encode.logic import FALSE, TRUE, Term, apply, conjunction, negation, truth
from oneleader.modelcheck.proof.encode.setting import base_view, process_sort
from oneleader.modelcheck.proof.encode.values import Symbolic, founders, from_columns, from_constant, members
from oneleader.modelcheck.refinement.formulas import Formula, Held, Words
from oneleader.modelcheck.semantics.evaluate import kind_of as kind_in
from oneleader.modelcheck.semantics.model import Name, Step, StepKind
from oneleader.modelcheck.semantics.reference import values_of
from oneleader.spec.environment import RECOVERY, Flag, Forgets, ProcessStep, may_be_down, steps_of_faults
from oneleader.spec.founders import kind_of
from oneleader.spec.protocol import Expression, Fault, Handler, Local, Message, OnInput, OnMessage, OnStart, OnTimeout
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
)

Own = Mapping[str, Held]
"""The state of a process: its variables by name, whether it is `UP`, and whether each timer is `armed`."""
UP = "is up"
FIRST = Step(StepKind.ACTION, name="start")
"""The very first step of a process."""

Known = Mapping[int, Symbolic]


def armed(timer: str) -> str:
    return f"{timer} is armed"


@dataclass(frozen=True)
class Sent:
    """A message to one process, which is sent where `when` holds."""

    message: str
    to: int
    when: Formula
    carries: Held


@dataclass(frozen=True)
class Move:
    """A step, but for who takes it; of a delivery, the name is the message's. `fault` is what it counts as."""

    step: Step
    enabled: Formula
    fails: Formula
    after: Own
    sent: tuple[Sent, ...]
    fault: Fault | None = None


@dataclass(frozen=True)
class Process:
    """Any process of a kind, in any state."""

    words: Words

    @cached_property
    def _begun(self) -> Run:
        setting = self.words.setting
        return begin(setting, base_view(setting), self.words.kind, self.words.me)

    @cached_property
    def _up(self) -> Term:
        run = self._begun
        return is_up(run.setting, run.view, run.kind, run.me) if self.may_be_down else TRUE

    @cached_property
    def may_be_down(self) -> bool:
        return may_be_down(self.words.setting.happening, self.words.kind)

    @cached_property
    def types(self) -> dict[str, Type]:
        return {one.name: one.type for one in self.words.setting.kinds[self.words.kind].variables}

    @cached_property
    def unknown(self) -> Own:
        """The constants of which its state is made."""
        run = self._begun
        flag = is_up(run.setting, run.view, run.kind, run.me)
        return self._own(run, flag, as_it_is=True)

    @cached_property
    def before(self) -> Own:
        return self._own(self._begun, self._up)

    def _own(self, run: Run, up: Term, *, as_it_is: bool = False) -> Own:
        words = self.words
        own = {name: words.held(run.values[name], of, as_it_is=as_it_is) for name, of in self.types.items()}
        return own | {armed(timer): (words.of(it),) for timer, it in run.armed.items()} | {UP: (words.of(up),)}

    def at(self, formula: Formula, state: Own) -> Formula:
        """What a formula says of another state."""
        pairs = [pair for name, held in self.unknown.items() for pair in zip(held, state[name], strict=True)]
        return z3.substitute(formula, *((one, other) for one, other in pairs if not z3.is_true(one)))

    def is_state(self, state: Own) -> Formula:
        """Whether each variable has a value of its type."""
        return z3.And([self.words.is_of(iter(state[name]), of) for name, of in self.types.items()])

    def read(self, expression: Expression, of: Type) -> Held:
        """An expression over its state. Raises OfOthers."""
        return self.words.held(value_of(expression, replace(self._begun.scope(), own=None)), of)

    @cached_property
    def token(self) -> Formula:
        """With which it leads; -1 where it does not."""
        run, leader = self._begun, self.words.setting.protocol.leader
        if leader is None or leader.kind != run.kind:
            return z3.IntVal(-1)
        holds, token = leads(run.setting, run.view, run.me)
        return z3.If(self.words.of(holds), self.words.of(token), -1)

    def carried(self, message: Message) -> list[Symbolic]:
        """Whatever a message carries, under the same names in any spec."""
        setting, found = self.words.setting, []
        for position, (_, of) in enumerate(message.parameters):
            names = (f"{message.name} {position} {part}" for part in range(len(setting.columns(of))))
            found.append(from_columns(setting, tuple(map(apply, names, setting.columns(of))), of))
        return found

    def sender(self, message: Message) -> Term:
        return apply(f"sender of {message.name}", process_sort(message.sender))

    # Steps

    @cached_property
    def first(self) -> Move:
        return self._move(FIRST, TRUE, self._started(self._forgetting(Forgets.DISK)))

    @cached_property
    def moves(self) -> tuple[Move, ...]:
        """All but the first, and those in which no handler takes a message."""
        return (*self._deliveries(), *self._timeouts(), *self._requests(), *self._faults())

    def _move(self, step: Step, enabled: Term, run: Run, up: Term = TRUE) -> Move:
        words, setting = self.words, self.words.setting
        sent = []
        for one in run.sent:
            message = setting.messages[one.message]
            for number, process in enumerate(setting.processes[message.receiver]):
                columns, carries = iter(one.carries(process)), list[Formula]()
                for _, of in message.parameters:
                    carries += words.held(
                        from_columns(setting, tuple(next(columns) for _ in setting.columns(of)), of), of
                    )
                sent.append(Sent(one.message, number, words.of(one.to(process)), tuple(carries)))
        return Move(step, words.of(enabled), words.of(run.fails), self._own(run, up), tuple(sent))

    def _handlers(self) -> Iterator[Handler]:
        return (one for one in self.words.setting.protocol.handlers if one.kind == self.words.kind)

    def _handled(
        self, step: Step, enabled: Term, run: Run, handlers: Iterable[tuple[Handler, Known]]
    ) -> Iterator[Move]:
        """The first handler whose guard holds runs, with any choice. A timer fires also where none does."""
        for handler, known in handlers:
            begun = replace(run, locals=known)
            guard = TRUE if handler.guard is None else condition(handler.guard, begun.scope())
            for chosen, may, ready in () if handler.waits else self._choices(handler, begun):
                with_them = step._replace(arguments=(*step.arguments, *chosen))
                yield self._move(with_them, conjunction((enabled, guard, may)), execute(handler.body, ready))
            enabled = conjunction((enabled, negation(guard)))
        if step.kind is StepKind.TIMEOUT:
            yield self._move(step, enabled, run)

    def _choices(self, handler: Handler, run: Run) -> Iterator[tuple[tuple[Name, ...], Term, Run]]:
        setting = self.words.setting
        kinds = [kind_in(one.local.type) for one in handler.choices]
        for numbers in product(*(range(len(setting.processes[kind])) for kind in kinds)):
            chosen, may, ready = tuple(map(Name, kinds, numbers)), TRUE, run
            for choice, name in zip(handler.choices, chosen, strict=True):
                process = setting.processes[name.kind][name.number]
                may = conjunction((may, members(value_of(choice.domain, ready.scope())).has(process)))
                ready = replace(ready, locals={**ready.locals, choice.local.identity: process})
            yield chosen, may, ready

    def _deliveries(self) -> Iterator[Move]:
        setting = self.words.setting
        for message in (one for one in setting.protocol.messages if one.receiver == self.words.kind):
            given = [*self.carried(message), self.sender(message)]
            handlers = [
                (one, {local.identity: value for local, value in zip(_bound(event), given, strict=True)})
                for one, event in setting.model.receivers[message.name]
            ]
            yield from self._handled(Step(StepKind.DELIVER, name=message.name), self._up, self._begun, handlers)

    def _timeouts(self) -> Iterator[Move]:
        run = self._begun
        for timer, is_armed in run.armed.items():
            fired = replace(run, armed={**run.armed, timer: FALSE})
            handlers = [(one, dict[int, Symbolic]()) for one in self._handlers() if one.event == OnTimeout(timer)]
            step = Step(StepKind.TIMEOUT, name=timer)
            yield from self._handled(step, conjunction((self._up, is_armed)), fired, handlers)

    def _requests(self) -> Iterator[Move]:
        model = self.words.setting.model
        for event in model.spontaneous[self.words.kind]:
            kind, parameters = (
                (StepKind.INPUT, event.parameters) if isinstance(event, OnInput) else (StepKind.ACTION, ())
            )
            for arguments in product(*(values_of(model, one.type) for one in parameters)):
                known = {one.identity: self._known(it, one.type) for one, it in zip(parameters, arguments, strict=True)}
                handlers = [(one, known) for one in model.handlers[self.words.kind, event]]
                yield from self._handled(Step(kind, None, event.name, arguments), self._up, self._begun, handlers)

    def _known(self, value: Value, of: Type) -> Symbolic:
        match of:
            case ProcessType(kind):
                return self.words.setting.processes[kind][value]
            case OptionType(ProcessType(kind)) if value is not None:
                return members(self.words.setting.processes[kind][value])
            case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | SetType() | MapType():
                return from_constant(value, of)
            case _:
                assert_never(of)

    def _faults(self) -> Iterator[Move]:
        """What happens to the network changes no process."""
        happening = (one for one in self.words.setting.happening if one.happens_to(self.words.kind))
        rows = [*steps_of_faults(happening, timed=False), *([(None, RECOVERY)] if self.may_be_down else [])]
        for fault, row in rows:
            if isinstance(row, ProcessStep):
                enabled = self._up if dict(row.needs)[Flag.UP] else negation(self._up)
                run = self._forgetting(row.forgets)
                up = truth(dict(row.sets).get(Flag.UP, True))
                move = self._move(Step(StepKind(row.name)), enabled, self._started(run) if row.starts else run, up)
                yield replace(move, fault=fault)

    def _forgetting(self, forgets: Forgets) -> Run:
        run = self._begun
        if forgets is Forgets.NOTHING:
            return run
        fresh = {
            one.name: founders(kind_of(one)) if one.founders else from_constant(one.initial, one.type)
            for one in run.setting.kinds[run.kind].variables
            if not one.survives(forgets is Forgets.DISK)
        }
        return replace(run, values={**run.values, **fresh}, armed=dict.fromkeys(run.armed, FALSE))

    def _started(self, run: Run) -> Run:
        return execute(next((one.body for one in self._handlers() if isinstance(one.event, OnStart)), ()), run)


def _bound(event: OnMessage) -> tuple[Local, ...]:
    return *event.parameters, event.sender
