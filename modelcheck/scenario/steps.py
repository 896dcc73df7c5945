"""Parse a step in the words of a chart, and find it among the steps of a state."""

import re
from collections import defaultdict
from collections.abc import Iterator
from difflib import get_close_matches
from fractions import Fraction
from functools import partial
from itertools import chain, product
from typing import assert_never

from oneleader.modelcheck.semantics.likely_arguments import combine_arguments
from oneleader.modelcheck.semantics.model import Model, Packet, State, Step, StepKind, Successor, packet_order
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    enumerate_values,
    iter_candidate_steps,
    iter_deliveries,
)
from oneleader.modelcheck.semantics.timers import list_timers
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec import types
from oneleader.spec.environment import ProcessStep, find_step
from oneleader.spec.formatting.show import show_duration, show_value
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import OnAction

MAX_TICKS = 10_000
MILLISECONDS = {"ms": 1, "s": 1_000, "min": 60_000}
STEP_START = re.compile(r"\w+ ?:|\w+\(.*\) from |(?!(not|exists|forall|if) )[\w.]+ (?!(in|not|and|or|implies)\b)[a-z]")
"""No expression starts with a word and a colon, or with two words of which neither is a keyword."""
ORIGIN = re.compile(r" \((sent (in|at) [^()]*|lines? [\d, ]+|\d+ steps)\)$")
"""The remark that a chart prints after a step."""
TIME = re.compile(r"([0-9]{1,9}(?:\.[0-9]{1,9})?) ?(ms|s|min) pass(?:es)?")
ARGUMENTS = re.compile(r"\((.*)\)")
POSITIVE = "[1-9][0-9]*"
CHOICE = ", choosing "
PACKET_STEPS = (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE)

type Examples = dict[str, tuple[str, Step]]
"""For the text of each step without its arguments, an example and its whole text."""


class StepTextError(Exception):
    """A line is no step of the spec in any state."""

    def __init__(self, message: str, hint: str = "") -> None:
        super().__init__(message)
        self.hint = hint


@immutable
class WrittenStep:
    """A step as `describe_step` words it. Only the passing of time is repeated."""

    text: str
    repeats: int = 1


def is_step(line: str) -> bool:
    """Return whether a line is meant as a step and not as a condition, even if it is mistyped."""
    return STEP_START.match(line) is not None


def index_examples(model: Model) -> Examples:
    descriptions = ((describe_step(model, step), step) for step in _list_examples(model))
    return {ARGUMENTS.sub("()", description): (description, step) for description, step in descriptions}


def parse_step(model: Model, examples: Examples, line: str) -> WrittenStep:
    """Check the words of a step against a model and its examples. Raises StepTextError."""
    text = ORIGIN.sub("", line)
    if time := TIME.fullmatch(text):
        return _parse_time(model, Fraction(time[1]) * MILLISECONDS[time[2]])
    if text.startswith("partition:"):
        return _parse_partition(model, text.removeprefix("partition:"))
    action, _, chosen = text.partition(CHOICE)
    if (outline := ARGUMENTS.sub("()", action)) not in examples:
        similar = [examples[match][0] for match in get_close_matches(outline, examples, n=1)]
        raise StepTextError("the spec has no such step", f"a similar step is `{similar[0]}`" if similar else "")
    example, step = examples[outline]
    if _reduce_to_shape(action) != _reduce_to_shape(example):
        raise StepTextError("the arguments do not match the declaration", f"write them as in `{example}`")
    values = "|".join(_list_value_patterns(model, step))
    names = "|".join(map(str, chain(*model.names)))
    for words, pattern in ((ARGUMENTS.findall(action), values), (chosen.split(" and "), names)):
        for word in re.findall(r"-?\w+", " ".join(words)):
            if not re.fullmatch(pattern, word):
                raise StepTextError(f"invalid value `{word}`", f"write the values as in `{example}`")
            if re.fullmatch(f"-?{POSITIVE}", word) and not _can_carry(word):
                raise StepTextError(f"the number `{word}` is too large", f"the limit is {types.MAX_NUMBER}")
    return WrittenStep(text)


def _can_carry(number: str) -> bool:
    digits = number.removeprefix("-")
    return len(digits) <= len(str(types.MAX_NUMBER)) and int(digits) <= types.MAX_NUMBER


def _parse_time(model: Model, milliseconds: Fraction) -> WrittenStep:
    if model.protocol.clocks is None:
        raise StepTextError("the spec is not `timed`", "delete this line, because a timer can fire at any time")
    tick = model.protocol.clocks.timing.tick
    ticks, remainder = divmod(milliseconds, tick)
    if remainder or not 0 < ticks <= MAX_TICKS:
        raise StepTextError("invalid duration", f"expected 1 to {MAX_TICKS:,} whole ticks of {show_duration(tick)}")
    return WrittenStep(describe_step(model, Step(StepKind.TICK)), ticks)


def _parse_partition(model: Model, text: str) -> WrittenStep:
    everyone = set(map(str, chain(*model.names)))
    parts = [part.strip() for part in text.split("|")]
    first, *others = [set(re.findall(r"\w+", part)) for part in parts if part != "the others"] or [set()]
    if len(parts) != 2 or not set() < first < everyone or others not in ([], [everyone - first]):
        raise StepTextError("invalid partition", f"write it as in `partition: {{{model.names[0][0]}}} | the others`")
    cut_off = everyone - first if str(model.names[0][0]) in first else first
    sides = tuple(tuple(str(name) in cut_off for name in names) for names in model.names)
    return WrittenStep(describe_step(model, Step(StepKind.PARTITION, sides=sides)))


def _list_examples(model: Model) -> Iterator[Step]:
    """Yield every step of a process or a message, with arbitrary arguments."""
    yield Step(StepKind.HEAL)
    for name in chain(*model.names):
        yield from (Step(kind, name) for kind in StepKind if isinstance(find_step(kind.value), ProcessStep))
        yield from (timer.make_timeout(name) for timer in list_timers(model, name.kind))
        for event in model.spontaneous[name.kind]:
            if isinstance(event, OnAction):
                yield Step(StepKind.ACTION, name, event.name)
            else:
                arguments = tuple(_pick_value(model, parameter.type) for parameter in event.parameters)
                yield Step(StepKind.INPUT, name, event.name, arguments)
    for message in model.protocol.messages:
        arguments = tuple(_pick_value(model, type_) for _, type_ in message.parameters)
        for sender, receiver in product(chain(*model.names), model.names[model.kind_index[message.receiver]]):
            packet = Packet(message.name, sender, receiver, arguments)
            for kind in PACKET_STEPS:
                yield Step(kind, receiver, packet=packet)


def _pick_value(model: Model, type_: types.Type) -> types.Value:
    if isinstance(type_, types.MapType):
        return (_pick_value(model, type_.value),) * model.size(type_.key.kind)
    return 1 if types.is_nat(type_) else enumerate_values(model, type_)[0]


def _list_value_patterns(model: Model, step: Step) -> Iterator[str]:
    """Yield regular expressions for the words that can occur in the arguments of a step."""
    declared: list[types.Type] = []
    if step.packet is not None:
        declared = [type_ for _, type_ in model.messages[step.packet.message].parameters]
    elif step.kind is StepKind.INPUT and step.process is not None:
        declared = [parameter.type for parameter in model.get_input(step.process.kind, step.name).parameters]
    return (_build_value_pattern(model, type_) for type_ in declared)


def _build_value_pattern(model: Model, type_: types.Type) -> str:
    match type_:
        case types.BoolType() | types.EnumType() | types.ProcessType():
            return "|".join(show_value(value, type_) for value in enumerate_values(model, type_))
        case types.NatType():
            return f"0|{POSITIVE}"
        case types.IntType() | types.NumberType():
            return f"0|-?{POSITIVE}"
        case types.OptionType(inner):
            return f"none|{_build_value_pattern(model, inner)}"
        case types.SetType(member):
            return _build_value_pattern(model, member)
        case types.MapType(key, value):
            return f"{_build_value_pattern(model, key)}|{_build_value_pattern(model, value)}"
        case _:
            assert_never(type_)


def _reduce_to_shape(text: str) -> str:
    """Return only the punctuation of a step's arguments, with a placeholder for each value, list or set."""
    arguments = re.sub(r"\[[^]]*\]", "[]", re.sub(r"\{[^}]*\}", "{}", "".join(ARGUMENTS.findall(text))))
    return re.sub(r"-?\w+", "_", arguments).replace(" ", "")


class StepMatcher:
    """Finds written steps in the states of one run. It describes each message once, because a long run has many."""

    def __init__(self, model: Model) -> None:
        self._model = model
        self._known: set[Packet] = set()
        self._by_text: defaultdict[str, set[Packet]] = defaultdict(set)

    def match(self, state: State, written: WrittenStep) -> Successor | None:
        """Return the result of a step, which may stutter or exceed a bound, or None if it cannot happen.

        If the text leaves it open, a handler makes its first choice, and a message is the oldest of its kind.
        """
        model = self._model
        numbers = sorted({int(number) for number in re.findall(r"\b[0-9]+\b", written.text)})
        wanted = _normalize(written.text)
        packets = self._find_packets(state, _normalize(written.text.partition(CHOICE)[0]))
        matches = []
        offers = iter_candidate_steps(model, state, partial(combine_arguments, model, numbers), packets)
        for offer in chain(offers, _iter_implicit_steps(model, state, packets)):
            text = describe_step(model, offer.step)
            if wanted in (_normalize(text), _normalize(text.partition(CHOICE)[0])):
                result = offer.taken()
                if result.taken or result.failure or offer.step.kind not in (StepKind.ACTION, StepKind.INPUT):
                    matches.append(result)
        return max(
            matches, key=lambda match: packet_order(match.step.packet) if match.step.packet else (), default=None
        )

    def _find_packets(self, state: State, text: str) -> set[Packet]:
        """Return the messages whose delivery or loss has a text. They need not be in flight any longer."""
        queued = {packet for link in state.links for packet in link.queue}
        for packet in chain(state.packets - self._known, queued - self._known):
            self._known.add(packet)
            for kind in PACKET_STEPS:
                self._by_text[_normalize(describe_step(self._model, Step(kind, packet.receiver, packet=packet)))].add(
                    packet
                )
        return self._by_text[text]


def _iter_implicit_steps(model: Model, state: State, packets: set[Packet]) -> Iterator[CandidateStep]:
    """Yield the duplicates and losses of a monotonic message set, which are deliveries and stuttering steps."""
    if not model.network.is_growing_set:
        return
    for offer in iter_deliveries(model, state, packets):
        yield offer._replace(step=offer.step._replace(kind=StepKind.DELIVER_AND_KEEP))
    for packet in state.packets & packets:
        loss = Step(StepKind.LOSE, packet=packet)
        yield CandidateStep(loss, partial(Successor, loss, state, None, None, frozenset(), ()))


def _normalize(text: str) -> str:
    """Remove the spaces, and sort the elements of each set."""
    return re.sub(r"(?<=\{)[^{}]*", lambda elements: ",".join(sorted(elements[0].split(","))), text.replace(" ", ""))
