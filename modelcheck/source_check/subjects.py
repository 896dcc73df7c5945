"""Evaluate one declaration in both ways: by its text, and by a typed form with the reference semantics."""

import sys
from abc import ABC, abstractmethod
from collections import abc
from collections.abc import Iterator, Sequence
from contextlib import suppress
from dataclasses import dataclass, field, replace
from itertools import count

from oneleader.modelcheck.semantics import model as typed
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.handlers import Candidate, match_handlers, match_receivers, run_handlers
from oneleader.modelcheck.semantics.properties import holds_quorum
from oneleader.modelcheck.semantics.reference import get_leader_token, resolve_choices
from oneleader.modelcheck.source_check.forms import Form, encode
from oneleader.modelcheck.source_check.sampling import Sample, Sampler
from oneleader.modelcheck.source_check.text.declarations import Cluster, Type
from oneleader.modelcheck.source_check.text.expressions import Evaluator, Scope
from oneleader.modelcheck.source_check.text.statements import NoEffect, Reaction, list_bound_names, list_reactions
from oneleader.modelcheck.source_check.text.values import (
    Message,
    Process,
    ProcessState,
    SpecRuntimeError,
    Value,
    World,
    name_timer,
)
from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.formatting.show import show_value

FAILS = NoEffect.FAILS.value
WRITES_FOLLOW_TOKENS = "writes_follow_tokens"
FORM_ERRORS = (AssertionError, LookupError, TypeError, ValueError, StopIteration)
"""What the reference semantics may raise for a malformed typed form."""


class Subject(ABC):
    """Something with code that is compared as a whole: an event, a property, or the clauses of `leader`.

    Attributes:
        line: The line of its declaration.
        arguments: The name and the type of each argument of an event.
    """

    line: int
    arguments: Sequence[tuple[str, Type]] = ()

    @abstractmethod
    def draw(self, sampler: Sampler) -> Sample:
        """Return a random state in which the declaration can be evaluated."""

    @abstractmethod
    def run_text(self, evaluator: Evaluator, sample: Sample) -> Value:
        """Return what the text means. Raises MeaninglessError."""

    @abstractmethod
    def run_form(self, form: Form, sample: Sample) -> Value:
        """Return what a typed form means."""

    def encode(self, meaning: Value, form: Form, sample: Sample) -> Value:
        """Return a result of `run_text` as `run_form` must return it."""
        return meaning

    def describe(self, result: Value, other: Value, form: Form, sample: Sample) -> str:
        """Describe a result of `run_form` or `encode`, or the part of it that differs from the `other` one."""
        return str(result).lower() if isinstance(result, bool) else str(result)

    def find_line(self, meaning: Value, form: Form, sample: Sample) -> int:
        return self.line

    def is_on(self, lines: frozenset[int]) -> bool:
        """Return whether a selection of handlers and properties concerns this subject."""
        return True

    def find_arguments(self, name: str) -> list[int]:
        """Return the position of each argument that the code may call `name`."""
        return [index for index, (declared, _) in enumerate(self.arguments) if declared == name]


# Events --------------------------------------------------------------------------------------------------------------

type Effect = NoEffect | tuple[typed.ProcessState, list[typed.Packet]]
type Effects = dict[tuple[typed.Name, ...] | None, Effect]
"""The effect of each choice of processes. All choices that fail share the key None."""


@dataclass
class Event(Subject):
    """All handlers of one event, such as a message or a timeout, at one process type."""

    kind: str
    sort: str
    name: str
    handlers: Sequence[syntax.HandlerItem]
    line: int
    arguments: Sequence[tuple[str, Type]] = ()

    def draw(self, sampler: Sampler) -> Sample:
        me = sampler.rng.choice(sampler.cluster.processes[self.kind])
        state = sampler.draw_state(self.kind) if sampler.rng.random() < 0.5 else sampler.pick_state(self.kind)
        others = sampler.draw_world(()).processes if sampler.cluster.spec.may_read_peers else {}
        return Sample(
            sampler.cluster, World({**others, me: state}), me, tuple(sampler.draw(of) for _, of in self.arguments)
        )

    def name_fired_timer(self, sample: Sample) -> str | None:
        return name_timer(self.name, next(iter(sample.arguments), None)) if self.sort == "timeout" else None

    def _get_index(self, sample: Sample) -> tuple[typed.Name, ...]:
        """Return the index of a timeout, which is a choice in the typed form."""
        return tuple(typed.Name(*process) for process in sample.arguments) if self.sort == "timeout" else ()

    def _get_state(self, sample: Sample) -> ProcessState:
        """Return the state of a process that can take a step. A timer is disarmed before its handler runs."""
        assert sample.me is not None
        state = sample.world.processes[sample.me]
        fired = self.name_fired_timer(sample)
        timers = {name: age for name, age in state.timers.items() if name != fired}
        is_ready = state.is_up and not state.is_paused and timers == state.timers
        return state if is_ready else ProcessState(state.variables, timers)

    def run_text(self, evaluator: Evaluator, sample: Sample) -> list[Reaction]:
        assert sample.me is not None
        state = self._get_state(sample)
        return list_reactions(evaluator, self.handlers, sample.me, state, sample.arguments, _get_peers(sample))

    def encode(self, meaning: list[Reaction], form: Form, sample: Sample) -> Effects:
        effects: Effects = {}
        for _, chosen, result, sent in meaning:
            choices = (*self._get_index(sample), *(typed.Name(*process) for process in chosen))
            key = None if result is NoEffect.FAILS else choices
            packets = _sort_by_link([form.encode_message(message) for message in sent])
            effects[key] = result if isinstance(result, NoEffect) else (form.encode_state(self.kind, result), packets)
        return effects

    def _match(self, form: Form, sample: Sample) -> tuple[typed.Name, typed.ProcessState, list[Candidate]]:
        """Return the process, its state and the handlers of the event in a typed form."""
        assert sample.me is not None
        model, me = form.model, typed.Name(*sample.me)
        state = form.encode_state(self.kind, self._get_state(sample))
        if self.sort == "timeout":  # The step disarms the timer, but leaves it to a handler to clear the counter.
            before = sample.world.processes[sample.me]
            if self._get_index(sample):  # `Expiry` compares which elements can fire.
                before = replace(before, timers={**before.timers, str(self.name_fired_timer(sample)): sys.maxsize})
            state = state._replace(values=form.encode_state(self.kind, replace(before, is_paused=False)).values)
        if self.sort in ("start", "timeout"):  # These handlers must arm an indexed timer as a whole.
            flags = zip(model.kinds[self.kind].timers, state.armed, strict=True)
            armed = (is_armed and not (timer.index and self.name in ("", timer.name)) for timer, is_armed in flags)
            state = state._replace(armed=tuple(armed))
        if self.sort == "message":
            *fields, sender = sample.arguments
            candidates = match_receivers(model, form.encode_message(Message(self.name, sender, sample.me, (*fields,))))
        else:
            events = (event for kind, event in model.handlers if kind == self.kind)
            event = next((event for event in events if name_event(event) == (self.sort, self.name)), None)
            arguments = tuple(form.encode_all(sample.arguments)) if self.sort == "input" else ()
            candidates = [] if event is None else match_handlers(model, me, event, arguments)
        return me, state, candidates

    def run_form(self, form: Form, sample: Sample) -> Effects:
        me, state, candidates = self._match(form, sample)
        effects: Effects = {}
        cluster = _encode_peers(form, sample)
        for chosen, bound in resolve_choices(form.model, me, state, candidates, cluster):
            if self._get_index(sample) not in ((), chosen):
                continue
            after, sent, *_ = run_handlers(form.model, me, state, bound, cluster)
            if after is None:
                effects[None] = NoEffect.FAILS
            else:
                waits = bound is not candidates and bound[0][0].waits
                effects[chosen] = NoEffect.WAITS if waits else (after, _sort_by_link(sent))
        return effects

    def describe(self, result: Effects, other: Value, form: Form, sample: Sample) -> str:
        descriptions = []
        for chosen, effect in result.items():
            counterpart = other.get(chosen) if isinstance(other, dict) else None
            if effect != counterpart or result.keys() != other.keys():
                if not isinstance(counterpart, tuple):
                    counterpart = form.encode_state(self.kind, self._get_state(sample)), []
                text = ", ".join(self._list_differences(effect, counterpart, form)) or "no change"
                descriptions.append(f"{text} after choosing {', '.join(map(str, chosen))}" if chosen else text)
        return "; ".join(descriptions) or "nothing to choose"

    def _list_differences(
        self, effect: Effect, other: tuple[typed.ProcessState, list[typed.Packet]], form: Form
    ) -> Iterator[str]:
        if isinstance(effect, NoEffect):
            yield effect.value
            return
        (state, sent), (other_state, other_sent), kind = effect, other, form.model.kinds[self.kind]
        for variable, value, other_value in zip(kind.variables, state.values, other_state.values, strict=True):
            if value != other_value:
                yield f"{variable.name} = {show_value(value, variable.type)}"
        for timer, is_armed, is_other_armed in zip(kind.timers, state.armed, other_state.armed, strict=True):
            if is_armed != is_other_armed:
                yield f"{timer.name} is {'armed' if is_armed else 'not armed'}"
        if sent != other_sent:
            yield f"sends {' and '.join(_format_packet(packet, form) for packet in sent) or 'nothing'}"

    def find_line(self, meaning: Value, form: Form, sample: Sample) -> int:
        """If the text and the typed form run different handlers, the guard of the earlier one differs."""
        handler = meaning[0].handler if isinstance(meaning, list) and meaning else None
        lines: set[int] = set() if handler is None else {handler.head.line}
        with suppress(*FORM_ERRORS):
            me, state, candidates = self._match(form, sample)
            choices = resolve_choices(form.model, me, state, candidates, _encode_peers(form, sample))
            lines |= {bound[0][0].span.line for _, bound in choices if bound is not candidates}
        return min(lines & {item.head.line for item in self.handlers}, default=self.line)

    def is_on(self, lines: frozenset[int]) -> bool:
        return any(handler.head.line in lines for handler in self.handlers)

    def find_arguments(self, name: str) -> list[int]:
        bound = (enumerate(list_bound_names(handler)) for handler in self.handlers)
        return [index for names in bound for index, other in names if other == name]


@dataclass
class Expiry(Subject):
    """Which elements of an indexed timer can fire: those that are armed, and have run for its shortest duration."""

    kind: str
    timer: str
    line: int

    def draw(self, sampler: Sampler) -> Sample:
        me = sampler.rng.choice(sampler.cluster.processes[self.kind])
        return Sample(sampler.cluster, sampler.draw_world(()), me, ())

    def run_text(self, evaluator: Evaluator, sample: Sample) -> list[int]:
        scope = Scope(sample.world, sample.me, {})
        elements = sample.cluster.list_elements(self.kind, self.timer)
        return [evaluator.read_timer(sample.me, element, scope) for element in elements]

    def encode(self, meaning: list[int], form: Form, sample: Sample) -> list[int]:
        clocks = form.protocol.clocks
        clock = None if clocks is None else clocks.timer(self.kind, self.timer)
        return [number for number, age in enumerate(meaning) if age >= (0 if clock is None else clock.shortest)]

    def run_form(self, form: Form, sample: Sample) -> list[int]:
        assert sample.me is not None
        me, state = typed.Name(*sample.me), form.encode_state(self.kind, sample.world.processes[sample.me])
        candidates = match_handlers(form.model, me, ir.OnTimeout(self.timer))
        return [key.number for (key,), _ in resolve_choices(form.model, me, state, candidates)]


def name_event(event: ir.Event) -> tuple[str, str]:
    """Return the sort and the name of a typed event, as the syntax tree has them."""
    if isinstance(event, ir.OnTimeout | ir.OnMessage):
        return ("timeout", event.timer) if isinstance(event, ir.OnTimeout) else ("message", event.message)
    if isinstance(event, ir.OnStart):
        return "start", ""
    return "input" if isinstance(event, ir.OnInput) else "action", event.name


def _sort_by_link(packets: Sequence[typed.Packet]) -> list[typed.Packet]:
    """Sort messages by their receiver. Only the order on one link is observable."""
    return sorted(packets, key=lambda packet: packet.receiver)


def _get_peers(sample: Sample) -> abc.Mapping[Process, ProcessState] | None:
    return sample.world.processes if sample.cluster.spec.may_read_peers else None


def _encode_peers(form: Form, sample: Sample) -> typed.State | None:
    return None if _get_peers(sample) is None else form.encode_world(sample.world)


def _format_packet(packet: typed.Packet, form: Form) -> str:
    fields = zip(packet.arguments, form.model.messages[packet.message].parameters, strict=False)
    return (
        f"{packet.message}({', '.join(show_value(value, type_) for value, (_, type_) in fields)}) to {packet.receiver}"
    )


# Conditions on a whole cluster ---------------------------------------------------------------------------------------


class _ClusterSubject(Subject):
    """A declaration that is evaluated for one process of `kind`, if that is not None, in the state of a cluster."""

    item: (
        syntax.PropertyItem
        | syntax.AssumeItem
        | syntax.WritesItem
        | syntax.LeaderItem
        | syntax.MappingPart
        | syntax.DefinitionItem
    )
    kind: str | None

    @property
    def line(self) -> int:  # type: ignore[override]
        return self.item.span.line

    def draw(self, sampler: Sampler) -> Sample:
        me = None if self.kind is None else sampler.rng.choice(sampler.cluster.processes[self.kind])
        world, after = sampler.draw_world(self.item), None
        if isinstance(self.item, syntax.WritesItem) or getattr(self.item, "keyword", "") == "step":
            changed = sampler.draw_world(()).processes
            after = World({name: sampler.rng.choice((changed[name], state)) for name, state in world.processes.items()})
        return Sample(sampler.cluster, world, me, tuple(sampler.draw(of) for _, of in self.arguments), after)


def _make_scope(sample: Sample, *, is_local: bool = False) -> Scope:
    if is_local and sample.me is not None:
        return Scope(World({sample.me: sample.world.processes[sample.me]}, peers=_get_peers(sample)), sample.me, {})
    return Scope(sample.world, sample.me, {}, sample.after)


def _evaluate(expression: ir.Expression, about: str | None, form: Form, sample: Sample) -> Value:
    me = None if about is None or sample.me is None else typed.Name(*sample.me)
    after = None if sample.after is None else form.encode_world(sample.after)
    return evaluate(expression, build_property_scope(form.model, form.encode_world(sample.world), me, after))


def _find_property(form: Form, name: str) -> ir.Property | None:
    return next((claim for claim in form.protocol.properties if claim.name == name), None)


def _has_error(name: str, form: Form, sample: Sample) -> bool:
    """Return whether the property that excludes runtime errors in the declaration `name`, if any, is violated."""
    claim = _find_property(form, name + ir.NO_ERRORS_SUFFIX)
    return claim is not None and not _evaluate(claim.expression, claim.about, form, sample)


@dataclass
class PropertySubject(_ClusterSubject):
    """A property. A condition with a runtime error is false, and must also violate some safety property."""

    item: syntax.PropertyItem
    kind: str | None

    def run_text(self, evaluator: Evaluator, sample: Sample) -> Value:
        values, fails = [], False
        for condition in (self.item.body, self.item.then) if self.item.then else (self.item.body,):
            try:
                values.append(evaluator.test(condition, _make_scope(sample)))
            except SpecRuntimeError:
                values.append(False)
                fails = self.item.keyword not in ("safety", "invariant", "step")
        return self._format(values, fails)

    def run_form(self, form: Form, sample: Sample) -> str:
        claim = _find_property(form, self.item.name.text)
        assert claim is not None
        conditions = (claim.expression, claim.then) if claim.then else (claim.expression,)
        values = [_evaluate(condition, claim.about, form, sample) for condition in conditions]
        return self._format(values, _has_error(claim.name, form, sample))

    def is_on(self, lines: frozenset[int]) -> bool:
        return self.item.name.span.line in lines

    def _format(self, values: Sequence[bool], fails: bool) -> str:
        return " ~> ".join(str(value).lower() for value in values) + (f", with {FAILS}" if fails else "")


@dataclass
class Step(PropertySubject):
    """A step property, which must also apply to every step that changes a variable that its condition reads."""

    def run_text(self, evaluator: Evaluator, sample: Sample) -> Value:
        value = super().run_text(evaluator, sample)  # This one limits the work, so it comes first.
        super().run_text(recorder := _ReadRecorder(sample.cluster), sample)
        return value, recorder.parts

    def encode(self, meaning: Value, form: Form, sample: Sample) -> Value:
        value, parts = meaning
        ignored = sorted(name for _, name in parts - form.model.reads_of_steps[self.item.name.text])
        return f"{value}, also for a step that changes only `{ignored[0]}`" if ignored else value


class _ReadRecorder(Evaluator):
    """An evaluator that collects the process type and the name of each part of the variables that it reads."""

    def __init__(self, cluster: Cluster) -> None:
        super().__init__(cluster)
        self.parts: set[tuple[str, str]] = set()

    def read(self, process: Process, name: str, scope: Scope) -> Value:
        value = super().read(process, name, scope)
        if (member := self.spec.variables[process.kind].get(name)) is not None:
            self.parts |= {(process.kind, name + suffix) for suffix, _ in self.spec.list_parts(member.type)}
        return value


@dataclass
class Assumption(_ClusterSubject):
    """An assumption. A condition with a runtime error is false."""

    item: syntax.AssumeItem
    kind: None = None

    def run_text(self, evaluator: Evaluator, sample: Sample) -> bool:
        try:
            return evaluator.test(self.item.body, _make_scope(sample))
        except SpecRuntimeError:
            return False

    def run_form(self, form: Form, sample: Sample) -> Value:
        (assumption,) = (item for item in form.protocol.assumptions if item.name == self.item.name.text)
        return _evaluate(assumption.expression, None, form, sample)


@dataclass
class Writes(_ClusterSubject):
    """The step property of `writes`: the variable with the newest token never falls."""

    item: syntax.WritesItem
    kind: str

    def run_text(self, evaluator: Evaluator, sample: Sample) -> bool:
        assert sample.after is not None
        before, after = (Scope(world, sample.me, {}) for world in (sample.world, sample.after))
        return bool(
            evaluator.look_up(self.item.variable.text, after) >= evaluator.look_up(self.item.variable.text, before)
        )

    def run_form(self, form: Form, sample: Sample) -> Value:
        claim = _find_property(form, WRITES_FOLLOW_TOKENS)
        assert claim is not None
        return _evaluate(claim.expression, claim.about, form, sample)


def _is_quorum(evaluator: Evaluator, members: Value, kind: str, sample: Sample) -> bool:
    """Judge a set of `kind` by the spec's definition for such sets, or else by the majority.

    A set for which the definition has a runtime error is no quorum.
    """
    definition = evaluator.spec.definitions.get("quorum")
    counted = None if definition is None else definition.parameters[0].type
    if definition is None or not isinstance(counted, syntax.SetOfType) or str(getattr(counted.of, "word", "")) != kind:
        return evaluator.is_majority(members)
    try:
        return bool(evaluator.apply(definition, [members], sample.me, _make_scope(sample, is_local=True)))
    except SpecRuntimeError:
        return False


@dataclass
class Leadership(_ClusterSubject):
    """The clauses of `leader`. The condition and the token may read only the process's own variables."""

    item: syntax.LeaderItem
    kind: str
    voter_kind: str

    def run_text(self, evaluator: Evaluator, sample: Sample) -> str:
        own = _make_scope(sample, is_local=True)
        try:
            if not own.get_state(sample.me).is_up or not evaluator.test(self.item.condition, own):
                return self._format(None)
            token = sample.cluster.encode_token(evaluator.evaluate(self.item.token, own))
            if self.item.elected_by is None:
                return self._format(token)
            voters = evaluator.evaluate(self.item.elected_by, _make_scope(sample))
            return self._format(token, encode(voters), _is_quorum(evaluator, voters, self.voter_kind, sample))
        except SpecRuntimeError:
            return FAILS

    def run_form(self, form: Form, sample: Sample) -> str:
        leader, state = form.protocol.leader, form.encode_world(sample.world)
        assert leader is not None and sample.me is not None
        if _has_error(ir.LEADER_CLAUSES, form, sample):
            return FAILS
        me = typed.Name(*sample.me)
        token = get_leader_token(form.model, state, me)
        if token is None or leader.elected_by is None:
            return self._format(token)
        voters = _evaluate(leader.elected_by, leader.kind, form, sample)
        return self._format(token, voters, holds_quorum(form.model, state, me))

    def _format(self, token: int | None, voters: frozenset[int] | None = None, is_enough: bool = False) -> str:
        if token is None or voters is None:
            return "no leader" if token is None else f"a leader with token {token}"
        names = ", ".join(str(typed.Name(self.voter_kind, number)) for number in sorted(voters))
        return f"a leader with token {token}, elected by {{{names}}}, which is {'a' if is_enough else 'no'} quorum"


@dataclass
class Exclusion(_ClusterSubject):
    """The property `name`, which must be false exactly if two processes lead. One that `is_written` may demand more."""

    item: syntax.LeaderItem
    leading_kind: str
    name: str
    is_written: bool
    kind: None = None

    def run_text(self, evaluator: Evaluator, sample: Sample) -> Value:
        processes = sample.cluster.processes[self.leading_kind]
        scopes = (_make_scope(sample._replace(me=process), is_local=True) for process in processes)
        running = [own for own in scopes if own.get_state(own.me).is_up]
        try:
            return sum(evaluator.test(self.item.condition, own) for own in running) <= 1
        except SpecRuntimeError:
            return NoEffect.FAILS  # `Leadership` requires that another property is violated.

    def encode(self, meaning: Value, form: Form, sample: Sample) -> Value:
        is_free = meaning is NoEffect.FAILS or (meaning and self.is_written)
        return self.run_form(form, sample) if is_free else meaning

    def run_form(self, form: Form, sample: Sample) -> Value:
        claim = _find_property(form, self.name)
        assert claim is not None
        return _evaluate(claim.expression, None, form, sample)


@dataclass
class Mapping(_ClusterSubject):
    """One entry of `refines`. Any function may serve as a mapping, so a runtime error in it may have any value."""

    item: syntax.MappingPart
    kind: str

    def run_text(self, evaluator: Evaluator, sample: Sample) -> Value:
        try:
            return encode(evaluator.evaluate(self.item.value, _make_scope(sample, is_local=True)))
        except SpecRuntimeError:
            return NoEffect.FAILS

    def encode(self, meaning: Value, form: Form, sample: Sample) -> Value:
        return self.run_form(form, sample) if meaning is NoEffect.FAILS else meaning

    def run_form(self, form: Form, sample: Sample) -> Value:
        assert form.protocol.refines is not None
        place = self.kind, self.item.variable.text
        (entry,) = (entry for entry in form.protocol.refines.seen if (entry.kind, entry.variable) == place)
        return _evaluate(entry.value, self.kind, form, sample)


@dataclass
class Quorum(Subject):
    """Which sets of a process type are quorums, which `quorums_intersect` and `with a quorum` are about.

    `name` is a typed definition. Each one must agree with the text, because a back end may pick any of them.
    """

    name: str
    counted: str
    kind: str | None
    line: int
    arguments: Sequence[tuple[str, Type]] = ()
    _draws: Iterator[int] = field(default_factory=count)

    def draw(self, sampler: Sampler) -> Sample:
        """Draw a set of each size in turn, because a wrong threshold shows at only one of them."""
        me = None if self.kind is None else sampler.rng.choice(sampler.cluster.processes[self.kind])
        processes = sampler.cluster.processes[self.counted]
        members = frozenset(sampler.rng.sample(processes, next(self._draws) % (len(processes) + 1)))
        return Sample(sampler.cluster, sampler.draw_world(()), me, (members,))

    def run_text(self, evaluator: Evaluator, sample: Sample) -> Value:
        return _is_quorum(evaluator, sample.arguments[0], self.counted, sample)

    def run_form(self, form: Form, sample: Sample) -> Value:
        members = encode(sample.arguments[0])
        definition = form.protocol.definition(self.name)
        argument = ir.Constant(members, definition.parameters[0].type)
        return _evaluate(ir.Apply(self.name, None, (argument,), definition.body.type), self.kind, form, sample)
