"""Draw the states in which a declaration is evaluated. They are well-typed, but need not be reachable."""

from collections.abc import Collection, Sequence
from dataclasses import replace
from itertools import chain, cycle
from random import Random
from typing import NamedTuple, assert_never

from oneleader.modelcheck.source_check.text import settings
from oneleader.modelcheck.source_check.text.declarations import Cluster, Type, iter_nodes
from oneleader.modelcheck.source_check.text.values import (
    List,
    Map,
    Message,
    Process,
    ProcessState,
    Record,
    SpecRuntimeError,
    Value,
    World,
    format_value,
)
from oneleader.spec import syntax
from oneleader.spec.source import NOWHERE

NAT = syntax.NamedType(syntax.Word("nat", NOWHERE), NOWHERE)
POOL_STATES = 12
"""The number of states of a process type from which clusters are put together. Translating one is the main cost."""


class Sample(NamedTuple):
    """A state, with the process that a declaration is evaluated for, an event's arguments, and a next state."""

    cluster: Cluster
    world: World
    me: Process | None
    arguments: tuple[Value, ...] = ()
    after: World | None = None

    def describe(self, argument_names: Sequence[str]) -> list[str]:
        """Return lines that show everything that a declaration can read."""
        lines = [", ".join(f"{len(processes)} of {kind}" for kind, processes in self.cluster.processes.items())]
        named = [*([("self", self.me)] if self.me else []), *zip(argument_names, self.arguments, strict=True)]
        lines += [", ".join(f"{name} = {format_value(value)}" for name, value in named)] if named else []
        for prefix, world in (("", self.world), ("next ", self.after or World({}))):
            lines += [f"{prefix}{format_value(name)}: {_describe(state)}" for name, state in world.processes.items()]
        lines += [f"in flight: {format_message(message)}" for message in self.world.messages]
        return lines + [f"{format_value(process)} has led with {token}" for process, token in self.world.past_leaders]


def format_message(message: Message) -> str:
    fields = ", ".join(map(format_value, message.fields))
    return f"{message.name}({fields}) from {format_value(message.sender)} to {format_value(message.receiver)}"


def _describe(state: ProcessState) -> str:
    facts = [f"{name} = {format_value(value)}" for name, value in state.variables.items()]
    facts += [f"{name} armed" + (f" for {age} ticks" if age else "") for name, age in state.timers.items()]
    return ", ".join(facts + ([] if state.is_up else ["down"]) + (["paused"] if state.is_paused else []))


def _wrap(process: Process, cluster: Cluster) -> Process:
    """Return the process of a cluster that has the same number, modulo the cluster's size."""
    names = cluster.processes[process.kind]
    return names[process.number % len(names)]


def _clamp(number: int, type_: Type) -> int:
    """Return the closest number of a range or of `nat`."""
    return min(max(number, type_.low), type_.high) if isinstance(type_, syntax.RangeType) else max(number, 0)


class Sampler:
    """A source of random values and states for one cluster, under some faults."""

    def __init__(
        self, cluster: Cluster, faults: Collection[settings.Fault], leader_kind: str | None, rng: Random
    ) -> None:
        self.cluster = cluster
        self.rng = rng
        self._leader_kind = leader_kind
        spec = cluster.spec
        literals = {node.value for node in spec.nodes if isinstance(node, syntax.Number)}
        self._numbers = sorted({number + step for number in literals | {3} for step in (-1, 0, 1)})
        self._timing = settings.read_timing(spec)
        self._can_pause = {kind for kind in spec.kinds if self._timing and settings.can_happen("pause", kind, faults)}
        self._oldest = {
            (kind, element): self._find_oldest(kind, name, faults)
            for kind in spec.kinds
            for element, name in cluster.list_timers(kind).items()
        }
        self._binders: dict[int, list[object]] = {}
        self._pools: dict[tuple[str, int], ProcessState] = {}

    def _find_oldest(self, kind: str, timer: str, faults: Collection[settings.Fault]) -> int | None:
        """Return the most ticks for which a timer can stay armed, or None if there is no limit."""
        spec, timing = self.cluster.spec, self._timing
        if timing is None:
            return 0
        resets = [node for node in spec.nodes if isinstance(node, syntax.TimerStatement) and node.since is not None]
        sources = {str(reset.since) for reset in resets if reset.timer.text == timer} & spec.timers[kind].keys()
        if kind in self._can_pause or {timer, *sources} & timing.free or sources & {str(item.timer) for item in resets}:
            return None
        drifts = settings.can_happen("drift", kind, faults)
        return max(settings.count_ticks(spec.timers[kind][name], timing, drifts)[1] for name in (timer, *sources))

    # Values

    def draw(self, type_: Type) -> Value:
        """Return a value of a type. Numbers are mostly small, so that they are often equal."""
        rng, spec = self.rng, self.cluster.spec
        match type_:
            case syntax.NamedType(syntax.Word("bool")):
                return rng.random() < 0.5
            case syntax.NamedType(syntax.Word("nat")):
                return rng.randrange(3) if rng.random() < 0.8 else max(rng.choice(self._numbers), 0)
            case syntax.NamedType(syntax.Word(name)):
                if name in spec.kinds:
                    return rng.choice(self.cluster.processes[name])
                if name in spec.enumerations:
                    return rng.choice(spec.enumerations[name]).text
                return Record([self.draw(field.type) for field in spec.records[name]], type_)
            case syntax.RangeType(low, high):
                number = rng.choice((low, high, rng.randint(low, high), rng.randint(low, high), self.draw(NAT)))
                return min(max(number, low), high)
            case syntax.Enumeration(values):
                return rng.choice(values).text
            case syntax.OptionOf(inner):
                return None if rng.random() < 0.35 else self.draw(inner)
            case syntax.SetOfType(inner):
                assert isinstance(inner, syntax.NamedType)
                processes = self.cluster.processes[inner.word.text]
                return frozenset(rng.sample(processes, rng.randint(0, len(processes))))
            case syntax.ListOf(_, capacity, entry):
                length = rng.choice((0, capacity, rng.randint(0, capacity), rng.randint(0, capacity)))
                return List([self.draw(entry) for _ in range(length)], type_)
            case syntax.MapFrom() | syntax.TableOf():
                common = self.draw(type_.value) if rng.random() < 0.3 else None
                keys = self.cluster.list_keys(type_)
                return Map([(key, self.draw(type_.value) if common is None else common) for key in keys], type_)
            case _:
                assert_never(type_)

    def change(self, value: Value, type_: Type, step: int, models: Sequence[Value] = ()) -> Value:
        """Return a value of a type that differs from `value` in one place, if possible by `step` in a number.

        If one of `models` is another set, record or list of this type, return that or a value that is close to it.
        """
        rng = self.rng
        if others := [model for model in models if model != value and self._has_type(model, type_)]:
            if isinstance(value := rng.choice(others), frozenset):
                return value
            value = type(value)(value, type_)
            if rng.random() < 0.3:
                return value
        if isinstance(value, Map):
            key = rng.choice(list(value))
            return Map({**value, key: self.change(value[key], value.type.value, step, models)}.items(), value.type)
        if isinstance(value, List) and rng.random() < 0.5:
            # An unused entry reads as 0, so a list that ends in 0 differs from a shorter one only in its size.
            grows = len(value) < value.type.high and (not value or rng.random() < 0.6)
            return List((*value, _clamp(0, value.type.of)) if grows else value[:-1], type_)
        if isinstance(value, Record | List) and value and rng.random() < 0.7:
            position = rng.randrange(len(value))
            is_list = isinstance(value, List)
            part_type = value.type.of if is_list else self.cluster.spec.list_parts(type_)[position][1]
            part = self.change(value[position], part_type, step)
            return type(value)((*value[:position], part, *value[position + 1 :]), type_)
        if isinstance(type_, syntax.SetOfType) and rng.random() < 0.5:
            return value ^ {self.draw(type_.of)}
        if type(value) is int and step:
            return _clamp(value + step, type_.of if isinstance(type_, syntax.OptionOf) else type_)
        return not value if isinstance(value, bool) else self.draw(type_)

    def _has_type(self, value: Value, type_: Type) -> bool:
        """Return whether a value is a set, record or list of this type. A computed one can be out of range."""
        if isinstance(value, frozenset) and isinstance(type_, syntax.SetOfType):
            assert isinstance(type_.of, syntax.NamedType)
            return value <= set(self.cluster.processes[type_.of.word.text])
        name = type_.word.text if isinstance(type_, syntax.NamedType) else None
        is_record = isinstance(value, Record) and value.type.word.text == name
        if not (is_record or (isinstance(value, List) and isinstance(type_, syntax.ListOf))):
            return False
        try:
            self.cluster.fit(value, type_)
        except SpecRuntimeError:
            return False
        return True

    # States

    def draw_age(self, kind: str, timer: str) -> int:
        oldest = self._oldest[kind, timer]
        age = int(self.rng.choice((0, self.draw(NAT), max(self.rng.choice(self._numbers), 0), oldest or 0)))
        return age if oldest is None else min(age, oldest)

    def draw_state(self, kind: str) -> ProcessState:
        rng, spec = self.rng, self.cluster.spec
        return ProcessState(
            variables={name: self.draw(member.type) for name, member in spec.variables[kind].items()},
            timers={name: self.draw_age(kind, name) for name in self.cluster.list_timers(kind) if rng.random() < 0.6},
            is_up=rng.random() < 0.8,
            is_paused=kind in self._can_pause and rng.random() < 0.3,
        )

    def change_state(
        self, kind: str, state: ProcessState, name: str, step: int, models: Sequence[Value]
    ) -> ProcessState:
        """Return a state in which the variable or timer `name` has changed, or else whether it is up or paused."""
        changed = ProcessState(dict(state.variables), dict(state.timers), state.is_up, state.is_paused)
        spec = self.cluster.spec
        if name in state.variables:
            changed.variables[name] = self.change(state.variables[name], spec.variables[kind][name].type, step, models)
        elif (kind, name) in self._oldest:
            age, oldest = changed.timers.pop(name, None), self._oldest[kind, name]
            if age is not None and step and 0 <= age + step <= (age + step if oldest is None else oldest):
                changed.timers[name] = age + step
            elif age is None or self.rng.random() < 0.6:
                changed.timers[name] = self.draw_age(kind, name)
        elif kind in self._can_pause and self.rng.random() < 0.5:
            changed.is_paused = not state.is_paused
        else:
            changed.is_up = not state.is_up
        return changed

    def adopt(self, sample: Sample, *, is_whole: bool) -> Sample:
        """Return the counterpart of a state in this cluster. Surplus processes merge, and new ones copy old ones.

        Unless `is_whole`, the state has only the process that it is evaluated for.
        """

        def find_original(key: Value) -> Value:
            return _wrap(key, sample.cluster) if isinstance(key, Process) else key

        def move(value: Value) -> Value:
            if isinstance(value, Process):
                return _wrap(value, self.cluster)
            if isinstance(value, Map):
                keys = self.cluster.list_keys(value.type)
                return Map(((key, move(value[find_original(key)])) for key in keys), value.type)
            if isinstance(value, Record):
                return Record(map(move, value), value.type)
            return frozenset(map(move, value)) if isinstance(value, frozenset) else value

        def move_timers(kind: str, ages: dict[str, int]) -> dict[str, int]:
            originals: dict[str, str] = {}
            for timer in self.cluster.spec.timers[kind]:
                earlier = cycle(sample.cluster.list_elements(kind, timer))
                originals |= zip(self.cluster.list_elements(kind, timer), earlier, strict=False)
            return {element: ages[original] for element, original in originals.items() if original in ages}

        def move_world(world: World) -> World:
            states = {move(name): state for name, state in world.processes.items()}
            if is_whole:
                states = {
                    name: world.processes[find_original(name)] for name in chain(*self.cluster.processes.values())
                }
            for name, state in states.items():
                variables = {key: move(value) for key, value in state.variables.items()}
                states[name] = replace(state, variables=variables, timers=move_timers(name.kind, state.timers))
            messages = (
                Message(name, move(sender), move(receiver), tuple(map(move, fields)))
                for name, sender, receiver, fields in world.messages
            )
            leaders = {(move(process), token) for process, token in world.past_leaders}
            return World(states, tuple(messages), tuple(sorted(leaders)))

        after = None if sample.after is None else move_world(sample.after)
        return Sample(self.cluster, move_world(sample.world), move(sample.me), (*map(move, sample.arguments),), after)

    def pick_state(self, kind: str) -> ProcessState:
        key = kind, self.rng.randrange(POOL_STATES)
        return self._pools.get(key) or self._pools.setdefault(key, self.draw_state(kind))

    def draw_world(self, code: object) -> World:
        """Return the state of a whole cluster, with the messages and past leaders that `code` quantifies over."""
        processes: dict[Process, ProcessState] = {}
        for kind, names in self.cluster.processes.items():
            # A quantifier over unrelated states almost always has the same value, so they are sometimes alike.
            common = self.pick_state(kind) if self.rng.random() < 0.25 else None
            processes |= {
                name: common if common and self.rng.random() < 0.8 else self.pick_state(kind) for name in names
            }
        return self.redraw_history(World(processes), code)

    def change_history(self, world: World, step: int, models: Sequence[Value]) -> World:
        """Return a state in which one past leader or one message, of which there must be some, has changed."""
        rng, messages, leaders = self.rng, list(world.messages), list(world.past_leaders)
        index = rng.randrange(len(messages) + len(leaders))
        if index >= len(messages):
            process, token = leaders.pop(index - len(messages))
            if rng.random() < 0.3:
                process = rng.choice(self.cluster.processes[process.kind])
            leaders += [(process, self.change(token, NAT, step))] if rng.random() < 0.85 else []
        elif rng.random() < 0.15:
            del messages[index]
        elif (message := messages[index]).fields and rng.random() < 0.7:
            fields, position = list(message.fields), rng.randrange(len(message.fields))
            type_ = self.cluster.spec.messages[message.name].parameters[position].type
            fields[position] = self.change(fields[position], type_, step, models)
            messages[index] = message._replace(fields=tuple(fields))
        else:
            sender, receiver = (
                rng.choice(self.cluster.processes[kind]) for kind in self.cluster.endpoints[message.name]
            )
            messages[index] = message._replace(sender=sender, receiver=receiver)
        return World(world.processes, tuple(messages), tuple(sorted(set(leaders))))

    def redraw_history(self, world: World, code: object) -> World:
        rng, processes = self.rng, self.cluster.processes
        messages: list[Message] = []
        leaders: set[tuple[Process, int]] = set()
        if id(code) not in self._binders:
            binder = syntax.MessagesOver | syntax.LeadersOver
            self._binders[id(code)] = [node for node in iter_nodes(code) if isinstance(node, binder)]
        for node in self._binders[id(code)]:
            if isinstance(node, syntax.MessagesOver):
                names = [node.message.text, *([node.later[1].text] if node.later else [])]
                for _ in range(rng.randrange(3)):
                    sender, receiver = (rng.choice(processes[kind]) for kind in self.cluster.endpoints[names[0]])
                    for name in rng.choices(names, k=rng.randint(1, 2 * len(names) - 1)):
                        fields = tuple(self.draw(field.type) for field in self.cluster.spec.messages[name].parameters)
                        messages.append(Message(name, sender, receiver, fields))
            elif isinstance(node, syntax.LeadersOver) and self._leader_kind is not None:
                candidates = processes[self._leader_kind]
                highest = 3 * (len(processes[self.cluster.token_kind]) if self.cluster.token_kind else 1)
                leaders |= {(rng.choice(candidates), rng.randrange(highest)) for _ in range(rng.randrange(3))}
        return World(world.processes, tuple(messages), tuple(sorted(leaders)))
