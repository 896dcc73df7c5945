"""Encode every step of one process from an arbitrary state, with one formula per handler, argument and fault."""

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import replace
from functools import cached_property
from itertools import product
from typing import assert_never

import z3

from oneleader.addons.refines.formulas import FlatValue, Formula, TermTranslator
from oneleader.modelcheck.proof.trusted.encode.expressions import (
    encode_condition,
    encode_expression,
    encode_leadership,
    is_up,
)
from oneleader.modelcheck.proof.trusted.encode.logic import (
    FALSE,
    TRUE,
    Term,
    apply,
    conjunction,
    disjunction,
    equal,
    negation,
    truth,
)
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import HandlerState, begin_handler, execute
from oneleader.modelcheck.proof.trusted.encode.values import (
    Members,
    Symbolic,
    as_members,
    from_columns,
    from_constant,
    make_founders_set,
)
from oneleader.modelcheck.semantics.model import Name, Step, StepKind
from oneleader.modelcheck.semantics.reference import enumerate_values
from oneleader.spec.environment import RECOVERY, Flag, ProcessStep, StateLoss, may_be_down, steps_of_faults
from oneleader.spec.immutable import immutable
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
    kind_of,
)

type Own = Mapping[str, FlatValue]
"""The symbolic state of a process: its variables by name, its `UP` flag, and the armed flag of each timer.
"""
UP = "is up"
FIRST = Step(StepKind.ACTION, name="start")
"""The initialization step of a process."""

type LocalValues = Mapping[int, Symbolic]


def name_timer_flag(timer: str) -> str:
    return f"{timer} is armed"


@immutable
class SymbolicSend:
    """A message that is sent to one process if `when` holds."""

    message: str
    to: int
    when: Formula
    carries: FlatValue


@immutable
class Move:
    """A symbolic step whose process is left open.

    For a delivery, `step.name` is the message's name. `fault` is the declared fault that the step counts against.
    """

    step: Step
    enabled: Formula
    fails: Formula
    after: Own
    sent: tuple[SymbolicSend, ...]
    fault: Fault | None = None


@immutable
class Process:
    """An arbitrary process of one type in an arbitrary state."""

    words: TermTranslator

    @cached_property
    def _initial_run(self) -> HandlerState:
        setting = self.words.setting
        return begin_handler(setting, base_view(setting), self.words.kind, self.words.me)

    @cached_property
    def _up(self) -> Term:
        run = self._initial_run
        return is_up(run.setting, run.view, run.kind, run.me) if self.may_be_down else TRUE

    @cached_property
    def may_be_down(self) -> bool:
        return may_be_down(self.words.setting.happening, self.words.kind)

    @cached_property
    def types(self) -> dict[str, Type]:
        return {variable.name: variable.type for variable in self.words.setting.kinds[self.words.kind].variables}

    @cached_property
    def unknown(self) -> Own:
        """The Z3 constants that make up the process's state."""
        run = self._initial_run
        flag = is_up(run.setting, run.view, run.kind, run.me)
        return self._encode_state(run, flag, as_it_is=True)

    @cached_property
    def before(self) -> Own:
        return self._encode_state(self._initial_run, self._up)

    def _encode_state(self, run: HandlerState, up: Term, *, as_it_is: bool = False) -> Own:
        words = self.words
        own = {name: words.flatten(run.values[name], of, as_it_is=as_it_is) for name, of in self.types.items()}
        return (
            own
            | {name_timer_flag(timer): (words.translate(term),) for timer, term in run.armed.items()}
            | {UP: (words.translate(up),)}
        )

    def substitute_state(self, formula: Formula, state: Own) -> Formula:
        """Substitute `state` for the process's state in a formula."""
        pairs = [pair for name, held in self.unknown.items() for pair in zip(held, state[name], strict=True)]
        return z3.substitute(
            formula, *((constant, replacement) for constant, replacement in pairs if not z3.is_true(constant))
        )

    def is_state(self, state: Own) -> Formula:
        """Return a formula that says every variable in `state` has a value of its type."""
        return z3.And([self.words.is_of(iter(state[name]), of) for name, of in self.types.items()])

    def read(self, expression: Expression, of: Type) -> FlatValue:
        """Encode an expression over the process's state. Raises NonLocalFormulaError if it reads anything else."""
        return self.words.flatten(encode_expression(expression, replace(self._initial_run.scope(), own=None)), of)

    @cached_property
    def token(self) -> Formula:
        """The process's token if it leads, and -1 otherwise."""
        run, leader = self._initial_run, self.words.setting.protocol.leader
        if leader is None or leader.kind != run.kind:
            return z3.IntVal(-1)
        holds, token = encode_leadership(run.setting, run.view, run.me)
        return z3.If(self.words.translate(holds), self.words.translate(token), -1)

    def make_arguments(self, message: Message) -> list[Symbolic]:
        """Return symbolic arguments for a message. Their names are the same in both specs."""
        setting, arguments = self.words.setting, []
        for position, (_, of) in enumerate(message.parameters):
            names = (f"{message.name} {position} {part}" for part in range(len(setting.columns(of))))
            arguments.append(from_columns(setting, tuple(map(apply, names, setting.columns(of))), of))
        return arguments

    def sender(self, message: Message) -> Term:
        return apply(f"sender of {message.name}", process_sort(message.sender))

    # Steps

    @cached_property
    def first(self) -> Move:
        return self._build_move(FIRST, TRUE, self._run_start_handler(self._reset_state(StateLoss.DISK)))

    @cached_property
    def moves(self) -> tuple[Move, ...]:
        """All steps except initialization and deliveries that no handler accepts."""
        return (*self._encode_deliveries(), *self._encode_timeouts(), *self._encode_requests(), *self._encode_faults())

    def _build_move(self, step: Step, enabled: Term, run: HandlerState, up: Term = TRUE) -> Move:
        words, setting = self.words, self.words.setting
        sent = []
        for send in run.sent:
            message = setting.messages[send.message]
            for number, process in enumerate(setting.processes[message.receiver]):
                columns = iter(send.carries(process))
                carries = list[Formula]()
                for _, of in message.parameters:
                    carries += words.flatten(
                        from_columns(setting, tuple(next(columns) for _ in setting.columns(of)), of), of
                    )
                sent.append(SymbolicSend(send.message, number, words.translate(send.to(process)), tuple(carries)))
        return Move(
            step, words.translate(enabled), words.translate(run.fails), self._encode_state(run, up), tuple(sent)
        )

    def _iter_handlers(self) -> Iterator[Handler]:
        return (handler for handler in self.words.setting.protocol.handlers if handler.kind == self.words.kind)

    def _encode_handlers(
        self, step: Step, enabled: Term, run: HandlerState, handlers: Iterable[tuple[Handler, LocalValues]]
    ) -> Iterator[Move]:
        """Yield a move for each handler and choice. The first handler whose guard holds is the one that runs.

        A timer fires even if no guard holds.
        """
        for handler, bindings in handlers:
            begun = replace(run, locals=bindings)
            guard = TRUE if handler.guard is None else encode_condition(handler.guard, begun.scope())
            for chosen, is_allowed, ready in () if handler.waits else self._enumerate_choices(handler, begun):
                chosen_step = step._replace(arguments=(*step.arguments, *chosen))
                yield self._build_move(
                    chosen_step, conjunction((enabled, guard, is_allowed)), execute(handler.body, ready)
                )
            enabled = conjunction((enabled, negation(guard)))
        if step.kind is StepKind.TIMEOUT:
            yield self._build_move(step, enabled, run)

    def _enumerate_choices(
        self, handler: Handler, run: HandlerState
    ) -> Iterator[tuple[tuple[Name, ...], Term, HandlerState]]:
        setting = self.words.setting
        kinds = [kind_of(declared.local.type) for declared in handler.choices]
        for numbers in product(*(range(len(setting.processes[kind])) for kind in kinds)):
            chosen = tuple(map(Name, kinds, numbers))
            is_allowed = TRUE
            ready = run
            for choice, name in zip(handler.choices, chosen, strict=True):
                process = setting.processes[name.kind][name.number]
                is_allowed = conjunction(
                    (is_allowed, as_members(encode_expression(choice.domain, ready.scope())).has(process))
                )
                ready = replace(ready, locals={**ready.locals, choice.local.identity: process})
            yield chosen, is_allowed, ready

    def _encode_deliveries(self) -> Iterator[Move]:
        setting = self.words.setting
        for message in (item for item in setting.protocol.messages if item.receiver == self.words.kind):
            arguments = [*self.make_arguments(message), self.sender(message)]
            handlers = [
                (
                    item,
                    {local.identity: value for local, value in zip(_list_bound_locals(event), arguments, strict=True)},
                )
                for item, event in setting.model.receivers[message.name]
            ]
            yield from self._encode_handlers(
                Step(StepKind.DELIVER, name=message.name), self._up, self._initial_run, handlers
            )

    def _encode_timeouts(self) -> Iterator[Move]:
        run = self._initial_run
        for timer, is_armed in run.armed.items():
            fired = replace(run, armed={**run.armed, timer: FALSE})
            handlers = [
                (handler, dict[int, Symbolic]())
                for handler in self._iter_handlers()
                if handler.event == OnTimeout(timer)
            ]
            step = Step(StepKind.TIMEOUT, name=timer)
            yield from self._encode_handlers(step, conjunction((self._up, is_armed)), fired, handlers)

    def _encode_requests(self) -> Iterator[Move]:
        model = self.words.setting.model
        for event in model.spontaneous[self.words.kind]:
            kind, parameters = (
                (StepKind.INPUT, event.parameters) if isinstance(event, OnInput) else (StepKind.ACTION, ())
            )
            for arguments in product(*(enumerate_values(model, item.type) for item in parameters)):
                bindings = {
                    item.identity: self._encode_constant(argument, item.type)
                    for item, argument in zip(parameters, arguments, strict=True)
                }
                handlers = [(item, bindings) for item in model.handlers[self.words.kind, event]]
                yield from self._encode_handlers(
                    Step(kind, None, event.name, arguments), self._up, self._initial_run, handlers
                )

    def _encode_constant(self, value: Value, of: Type) -> Symbolic:
        match of:
            case ProcessType(kind):
                return self.words.setting.processes[kind][value]
            case OptionType(ProcessType(kind)) if value is not None:
                return as_members(self.words.setting.processes[kind][value])
            case SetType(ProcessType(kind)):
                members = [self.words.setting.processes[kind][number] for number in sorted(value)]
                return Members(kind, lambda process: disjunction(equal(process, member) for member in members))
            case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | MapType():
                return from_constant(value, of)
            case _:
                assert_never(of)

    def _encode_faults(self) -> Iterator[Move]:
        """Yield the process's fault and recovery steps. Network faults do not change any process."""
        happening = (declared for declared in self.words.setting.happening if declared.happens_to(self.words.kind))
        rows = [*steps_of_faults(happening, timed=False), *([(None, RECOVERY)] if self.may_be_down else [])]
        for fault, row in rows:
            if isinstance(row, ProcessStep):
                enabled = self._up if dict(row.needs)[Flag.UP] else negation(self._up)
                run = self._reset_state(row.forgets)
                up = truth(dict(row.sets).get(Flag.UP, True))
                move = self._build_move(
                    Step(StepKind(row.name)), enabled, self._run_start_handler(run) if row.starts else run, up
                )
                yield replace(move, fault=fault)

    def _reset_state(self, forgets: StateLoss) -> HandlerState:
        run = self._initial_run
        if forgets is StateLoss.NOTHING:
            return run
        fresh = {
            variable.name: make_founders_set(kind_of(variable.type))
            if variable.founders
            else from_constant(variable.initial, variable.type)
            for variable in run.setting.kinds[run.kind].variables
            if not variable.survives(forgets is StateLoss.DISK)
        }
        return replace(run, values={**run.values, **fresh}, armed=dict.fromkeys(run.armed, FALSE))

    def _run_start_handler(self, run: HandlerState) -> HandlerState:
        return execute(
            next((handler.body for handler in self._iter_handlers() if isinstance(handler.event, OnStart)), ()), run
        )


def _list_bound_locals(event: OnMessage) -> tuple[Local, ...]:
    return *event.parameters, event.sender
