"""Build the proof obligations for every event of a process type, over arbitrary states and arguments."""

from collections.abc import Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace

from oneleader.modelcheck.proof.trusted.encode.logic import TRUE, Term, apply
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import begin_handler
from oneleader.modelcheck.proof.trusted.encode.values import (
    Members,
    Symbolic,
    at_most_one,
    encode_in_range,
    from_columns,
)
from oneleader.modelcheck.translation_validation.effects import Effects
from oneleader.modelcheck.translation_validation.expressions import Module
from oneleader.modelcheck.translation_validation.obligations import (
    PreState,
    build_assumption_goals,
    build_leader_goals,
    build_quorum_goals,
    build_restart_goals,
    build_step_goals,
)
from oneleader.modelcheck.translation_validation.protocol_steps import (
    execute_event,
    handlers_of,
    make_message_event,
    strip_bindings,
)
from oneleader.modelcheck.translation_validation.source import Source
from oneleader.modelcheck.translation_validation.statements import call
from oneleader.modelcheck.translation_validation.values import (
    AllProcesses,
    MessageValue,
    ObjectValue,
    StringValue,
    TimerElement,
    TimerSet,
    Value,
    as_python,
)
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Event, Message, OnAction, OnInput, OnStart, OnTimeout, Protocol, Timer, Variable
from oneleader.spec.types import OptionType, ProcessType, SetType, Type


@immutable
class Case:
    """An event and its proof obligation."""

    event: str
    obligation: Obligation


@dataclass
class Unknowns:
    """The fresh constants of an obligation, and the hypotheses about them."""

    setting: Setting
    functions: dict[str, str] = field(default_factory=dict)
    hypotheses: list[Term] = field(default_factory=list)

    def process(self, name: str, kind: str) -> Term:
        return self._declare(name, process_sort(kind))

    def make_arbitrary(self, name: str, type_: Type) -> Symbolic:
        """Return an arbitrary value of a type."""
        sorts = self.setting.columns(type_)
        parts = tuple(self._declare(f"{name}.{index}", sort) for index, sort in enumerate(sorts))
        value = from_columns(self.setting, parts, type_)
        self.hypotheses += _in_range(self.setting, value, type_)
        return value

    def _declare(self, name: str, sort: str) -> Term:
        self.functions[name] = sort
        return apply(name, sort)


def _in_range(setting: Setting, value: Symbolic, type_: Type) -> Iterator[Term]:
    """Yield a value's type invariants: numbers are in range, and an optional process has at most one member."""
    yield encode_in_range(setting, value, type_)
    if isinstance(type_, OptionType) and isinstance(value, Members):
        yield at_most_one(setting, value)


def iter_cases(
    protocol: Protocol,
    setting: Setting,
    kind: str,
    source: Source,
    names: Names,
    constants: Mapping[tuple[str, str], Variable] | None = None,
) -> Iterator[Case]:
    """Yield a case for each event of a process type, and for leadership, quorums, assumptions and restarts.

    `constants` is as in `Module`. Raises UnsupportedSourceError.
    """
    both = _build_pre_state(setting, kind, source, names)
    both = replace(both, module=replace(both.module, constants=constants or {}))
    for message in protocol.messages:
        if message.receiver == kind:
            yield _delivery_case(both, message)
    for timer in setting.kinds[kind].timers:
        yield _timeout_case(both, timer)
    yield _build_case(both, OnStart(), "starts", "start")
    for event in dict.fromkeys(strip_bindings(handler.event) for handler in protocol.handlers if handler.kind == kind):
        if isinstance(event, OnAction | OnInput):
            yield _request_case(both, event)
    yield _case(both, "leads", build_leader_goals(both), Unknowns(setting))
    leader = protocol.leader
    if leader is not None and leader.kind == kind and leader.confirmed_by is not None:
        unknown = Unknowns(setting)
        some = unknown.make_arbitrary("some", SetType(ProcessType(kind)))
        yield _case(both, "confirmed", build_quorum_goals(both, some), unknown)
    for assumption in protocol.assumptions:
        yield _case(both, f"assume {assumption.name}", build_assumption_goals(both, assumption), Unknowns(setting))
    yield _case(both, "restarts", build_restart_goals(both), Unknowns(setting))


def _build_pre_state(setting: Setting, kind: str, source: Source, names: Names) -> PreState:
    """Build an arbitrary pre-state of a process, in both the spec's and Python's representation."""
    declared = setting.kinds[kind]
    messages = {
        python: (name, {names.parameters.get(p, p): type_ for p, type_ in setting.messages[name].parameters})
        for python, name in names.classes.items()
    }
    types = {python: declared.variable(name).type for python, name in names.variables.items()}
    begun = begin_handler(setting, base_view(setting), kind, apply("me", process_sort(kind)))
    attributes: dict[str, Value] = {
        python: as_python(begun.values[name], types[python]) for python, name in names.variables.items()
    }
    armed = {timer.name: begun.armed[timer.name] for timer in declared.timers if timer.index is None}
    state = ObjectValue("State", {**attributes, "armed": TimerSet(armed)})
    return PreState(Module(setting, kind, source, types, messages), names, begun, state)


def _delivery_case(both: PreState, message: Message) -> Case:
    unknown = Unknowns(both.module.setting)
    sender = unknown.process("sender", message.sender)
    carried = [unknown.make_arbitrary(f"with-{name}", type_) for name, type_ in message.parameters]
    given = {
        both.names.parameters.get(name, name): as_python(value, type_)
        for value, (name, type_) in zip(carried, message.parameters, strict=True)
    }
    python_message = MessageValue(message.name, given)
    return _build_case(
        both,
        make_message_event(message.name),
        f"receives {message.name}",
        function="receive",
        given=[sender, python_message],
        carried=[*carried, sender],
        unknown=unknown,
    )


def _timeout_case(both: PreState, timer: Timer) -> Case:
    event, text = OnTimeout(timer.name), f"{timer.name} fires"
    if timer.index is None:
        return _build_case(both, event, text, "timeout", [StringValue(timer.name)])
    unknown = Unknowns(both.module.setting)
    key = unknown.process("key", timer.index)
    return _build_case(both, event, text, "timeout", [TimerElement(timer.name, key)], [key], unknown)


def _request_case(both: PreState, event: OnAction | OnInput) -> Case:
    """Build the case for an action, or for an input with arbitrary arguments."""
    first = handlers_of(both.module.setting.protocol, both.module.kind, event)[0].event
    parameters = first.parameters if isinstance(first, OnInput) else ()
    unknown = Unknowns(both.module.setting)
    carried = [unknown.make_arbitrary(f"with-{parameter.name}", parameter.type) for parameter in parameters]
    given = [as_python(value, parameter.type) for value, parameter in zip(carried, parameters, strict=True)]
    function = {**both.names.inputs, **both.names.actions}[event.name]
    return _build_case(both, event, event.name, function, given, carried, unknown)


def _build_case(
    both: PreState,
    event: Event,
    text: str,
    function: str,
    given: Sequence[Value] = (),
    carried: Sequence[Symbolic] = (),
    unknown: Unknowns | None = None,
) -> Case:
    """Build the case that compares the spec's step for an event with a call of the generated `function`."""
    module, me = both.module, both.spec_state.me
    meaning = execute_event(module.setting, module.kind, event, me, dict(enumerate(carried)))
    indices = {timer.name: timer.index for timer in module.setting.kinds[module.kind].timers if timer.index}
    effects = Effects(indices=indices, fired=next((item for item in given if isinstance(item, TimerElement)), None))
    result = call(module, function, [me, AllProcesses(), both.state, *given], effects)
    goals = build_step_goals(both, meaning, result, effects, may_be_none=isinstance(event, OnAction | OnInput))
    return _case(both, text, goals, unknown or Unknowns(module.setting))


def _case(both: PreState, event: str, goals: Sequence[Goal], unknown: Unknowns) -> Case:
    setting, kind = both.module.setting, both.module.kind
    unknown.process("me", kind)
    variables = [(both.spec_state.values[variable.name], variable.type) for variable in setting.kinds[kind].variables]
    hypotheses = [
        *(known for value, type_ in variables for known in _in_range(setting, value, type_)),
        *unknown.hypotheses,
    ]
    functions = tuple((name, (), sort) for name, sort in unknown.functions.items())
    assumptions = tuple(
        Goal(f"known-{number}", "known", hypothesis)
        for number, hypothesis in enumerate(hypotheses)
        if hypothesis is not TRUE
    )
    return Case(
        event,
        Obligation(
            name="same",
            title=f"{kind}: {event}",
            hypotheses=assumptions,
            unit=None,
            goals=tuple(goals),
            functions=functions,
        ),
    )
