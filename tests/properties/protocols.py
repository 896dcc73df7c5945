"""Hypothesis strategies for whole protocols, as spec text.

What is drawn is well typed and covers the language: the text goes through the parser, the checker and the
formatter before any engine sees it. Shapes that do something are drawn more often than others: messages that are
sent and handled, guards over what a message carries, actions that move on to something new.
"""

import re
from dataclasses import dataclass, replace
from random import Random

from hypothesis import strategies as st
from hypothesis.vendor.pretty import RepresentationPrinter

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.semantics.explore import Graph, list_valid_targets, pause_garbage_collector
from oneleader.modelcheck.semantics.model import Model, State, Successor
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.lowering.clocks import with_clocks
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import (
    BOOL,
    NAT,
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    is_number,
)
from tests.properties.declarations import GROWING, INDENT, Called, Tape
from tests.properties.expressions import Sendable, Spot
from tests.properties.statements import Statements

PROBES = 10
"""The number of extra actions in a wide protocol. Ordinary handlers reach too few of their expressions."""


class Writer(Statements):
    """Writes one protocol."""

    has_real_input = False
    """Whether to add an input that takes a `nat` or a set."""
    input_bounds: tuple[str, ...] = ()

    # Handlers

    def _handler(self, head: str, spot: Spot, guard: str | None, first: list[str]) -> list[str]:
        suffix = "" if guard is None else f" if {guard}"
        more = self.body(spot, 2, least=0 if first else 1)
        lines = first + more if self.choose.chance(50) else more + first
        if len(lines) == 1 and self.choose.chance(30):
            return [f"{head}{suffix}: {lines[0]}", ""]
        return [f"{head}{suffix}:", *self.block(lines), ""]

    def _moving_on(self, spot: Spot, later: int = 35) -> tuple[str | None, list[str]]:
        """A guard over an enumeration or a flag, and an assignment after which it is false: something is done once.
        `later` is how often, in percent, that is not where things begin."""
        assert spot.kind is not None
        movable = [v for v in self.variables[spot.kind] if isinstance(v.type, EnumType | BoolType)]
        if not movable:
            return None, []
        variable = self.choose.pick(movable)
        if isinstance(variable.type, BoolType):
            lowered = (variable.initial == "true") != self.choose.chance(later)
            guard = variable.name if lowered else f"not {variable.name}"
            return guard, [f"{variable.name} := {'false' if lowered else 'true'}"]
        assert isinstance(variable.type, EnumType)
        values = variable.type.values
        position = values.index(variable.initial)
        if self.choose.chance(later):
            position = self.choose.number(0, len(values) - 1)
        after = values[(position + 1) % len(values)]
        return f"{variable.name} == {values[position]}", [f"{variable.name} := {after}"]

    def _guarded(self, head: str, spot: Spot, moving: int, guarded: int) -> list[str]:
        guard, first = self._moving_on(spot) if self.choose.chance(moving) else (None, [])
        if self.choose.chance(guarded):
            condition = self.expressions.condition(spot, 1).text
            guard = condition if guard is None else f"{guard} and ({condition})"
        return self._handler(head, spot, guard, first)

    def handlers(self) -> list[str]:
        lines: list[str] = []
        for kind in self.kinds:
            lines += self._procedure(kind)
        for kind in self.kinds:
            spot = Spot(self.around, kind)
            if self.timers[kind] or self.choose.chance(25):
                first = [f"reset {timer}" for timer in self.timers[kind] if self.choose.chance(75)]
                lines += self._handler(f"on start{self.at(kind)}", replace(spot, starting=True), None, first)
            for timer in self.timers[kind]:
                again = [f"reset {timer}"] if self.choose.chance(40) else []
                guard, moved = self._moving_on(spot) if self.choose.chance(50) else (None, [])
                lines += self._handler(f"on timeout {timer}{self.at(kind)}", spot, guard, moved + again)
                if guard is not None and self.choose.chance(30):
                    lines += self._handler(f"on timeout {timer}{self.at(kind)}", spot, None, [])
            for number in range(self.choose.number(1 if kind == "node" else 0, 2)):
                lines += self._spontaneous(kind, number)
        for position, message in enumerate(self.messages):
            if message.name not in self.sent or not self.choose.chance(60 if position else 20):
                lines += self._opening(message)
        for message in self.messages:
            lines += self._receiving(message)
        for number in range(PROBES if self.choose.wide else 0):
            lines += self._probe(f"probe{number}")
        return lines

    def _probe(self, name: str) -> list[str]:
        """Draw an action that does nothing but compute one value, possibly in a procedure, and store it."""
        variables = self.variables["node"]
        spot, at = Spot(self.around, "node"), self.at("node")
        lines, head = [], f"action {name}{at}"
        if self.choose.chance(30):
            parameter, of = self.around.fresh("p"), self.choose.pick([NAT, IntType(0, 3), IntType(-1, 1)])
            lines = [f"{head}: do_{name}({self.expressions.of_type(of, spot).text})"]
            head, spot = f"procedure do_{name}({parameter}: {of}){at}", spot.binding(parameter, of)
            spot = replace(spot, unreadable=frozenset(v.name for v in variables if is_number(v.type)))
        target = self.choose.pick([v for v in variables if v.type in (BOOL, NAT)] + variables[1:])
        spot = spot if not isinstance(target.type, MapType) else replace(spot, unreadable=frozenset())
        depth = self.choose.number(1, 2)
        if target.type == BOOL:
            value = self.expressions.condition(spot, depth - 1 + self.choose.chance(50))
        else:
            value = self.expressions.of_type(target.type, spot, depth)
        return [*lines, f"{head}: {target.name} := {value.text}", ""]

    def _procedure(self, kind: str) -> list[str]:
        if not self.choose.chance(30) and not self.choose.unusual("statements"):
            return []
        types = tuple(self._definition_parameter() for _ in range(self.choose.number(0, 2)))
        known = tuple((self.around.fresh("p"), of) for of in types)
        body = self.body(Spot(self.around, kind, known), 1)
        name = f"do_{kind}"
        self.procedures.append(Called(name, kind, types))
        parameters = ", ".join(f"{n}: {t}" for n, t in known)
        return [f"procedure {name}({parameters}){self.at(kind)}:", *self.block(body), ""]

    def _spontaneous(self, kind: str, number: int) -> list[str]:
        spot = Spot(self.around, kind)
        if self.choose.chance(75):
            return self._guarded(f"action act_{kind}{number}{self.at(kind)}", spot, 65, 35)
        process: Type = ProcessType(self.choose.pick(self.kinds))
        options: list[Type] = [BOOL, IntType(0, 1), process, OptionType(ProcessType(kind))]
        if self.named is not None:
            options.append(self.named)
        if self.choose.unusual("ranges", 60):
            options = [IntType(-1, 1), IntType(1, 3), OptionType(IntType(1, 2))]
        types = [self.choose.pick(options) for _ in range(self.choose.number(0, 2))]
        known = tuple((self.around.fresh("i"), of) for of in types)
        parameters = ", ".join(f"{n}: {t}" for n, t in known)
        head = f"input ask_{kind}{number}({parameters}){self.at(kind)}"
        return self._guarded(head, replace(spot, locals=known), 60, 50)

    def _real_input(self) -> list[str]:
        kind = self.choose.pick(self.kinds)
        options: list[Type] = [NAT, NAT, OptionType(NAT), SetType(ProcessType(self.choose.pick(self.kinds)))]
        known = tuple((self.around.fresh("i"), self.choose.pick(options)) for _ in range(self.choose.number(1, 2)))
        spot, stores = Spot(self.around, kind, locals=known), []
        for name, of in known:
            targets = [variable.name for variable in self.variables[kind] if variable.type == of]
            is_stored = bool(targets) and self.choose.chance(70)
            stores += [f"{self.choose.pick(targets)} := {name}"] if is_stored else []
            if _counts(of) and (not is_stored or self.choose.chance(30)):
                self.input_bounds += (f"report.{name} <= {self.choose.number(1, 2)}",)
        head = f"input report({', '.join(f'{name}: {of}' for name, of in known)}){self.at(kind)}"
        guard = self.expressions.condition(spot, 1).text if self.choose.chance(60) else None
        return self._handler(head, spot, guard, stores)

    def _receiving(self, message: Sendable) -> list[str]:
        if self.choose.chance(4):
            return []
        lines: list[str] = []
        names = [self.around.fresh("m") for _ in message.parameters]
        hiding = "within" if message.receiver == "node" else "leading"
        carried = {value for m in self.messages for of in m.parameters for value in getattr(of, "values", ())}
        if not self.single and hiding not in carried and self.choose.chance(20):
            sender = hiding  # A name of a handler's own may hide an enumeration's value.
        else:
            sender = self.around.fresh("s")
        known = (*zip(names, message.parameters, strict=True), (sender, ProcessType(message.sender)))
        spot = Spot(self.around, message.receiver, known)
        head = f"on {message.name}({', '.join(names)}) from {sender}"
        if self.choose.chance(30):
            lines += self._handler(head, spot, self.expressions.condition(spot, 1).text, self._noting(spot))
        guard = self.expressions.condition(spot, 1).text if not lines and self.choose.chance(45) else None
        lines += self._handler(head, spot, guard, self._noting(spot))
        return lines

    def _noting(self, spot: Spot) -> list[str]:
        """Most often, a message makes a difference to its receiver."""
        return [] if self.choose.chance(35) else self.assigning(spot)

    def _opening(self, message: Sendable) -> list[str]:
        """An action that sends what nothing else sends."""
        spot = Spot(self.around, message.sender)
        arguments = self.arguments_for(message, spot)
        if arguments is None:
            return []
        self.sent.add(message.name)
        guard, first = self._moving_on(spot, later=0)
        sending = f"broadcast {message.name}({arguments})"
        alone = self.sizes[self.kinds.index(message.receiver)] == 1
        if message.sender == message.receiver and (alone or self.choose.chance(20)):
            sending = f"send {message.name}({arguments}) to self"
        lines = [*first, sending]
        suffix = "" if guard is None else f" if {guard}"
        name = self.around.fresh(f"open_{message.name}")
        return [f"action {name}{self.at(message.sender)}{suffix}:", *self.block(lines), ""]

    # What is claimed

    def leader(self) -> list[str]:
        if not self.choose.chance(60):
            return []
        kind = self.kinds[0] if self.choose.chance(80) else self.choose.pick(self.kinds)
        self.around = replace(self.around, leading=kind)
        spot = Spot(self.around, kind)
        roles = [v for v in self.variables[kind] if isinstance(v.type, EnumType)]
        condition = self.expressions.condition(spot, 1).text
        if roles and self.choose.chance(75):
            role = self.choose.pick(roles)
            assert isinstance(role.type, EnumType)
            condition = f"{role.name} == {role.type.values[-1]}"
        tokens = [v.name for v in self.variables[kind] if isinstance(v.type, NatType)]
        token = self.choose.pick(["0", "1", "size(node)"])
        if tokens and self.choose.chance(85):
            token = self.choose.pick(tokens)
        if tokens and self.choose.chance(10):
            token = f"{token} + 1"
        if self.choose.unusual("calls", 40):
            token = f"unchecked({self.choose.pick([f'{token} - 1', self.expressions.of_type(NAT, spot).text])})"
        lines = [f"leader{self.at(kind)} if {condition} with token {token}"]
        if self.choose.chance(35):
            of = SetType(ProcessType(self.around.quorum_of or kind))
            durable = frozenset((k, v.name) for k in self.kinds for v in self.variables[k] if v.durable)
            electing = replace(spot, observes=True, durable=durable)
            members = self.expressions.of_type(of, electing, 2, expected=False).text
            lines[0] += ","
            lines.append(f"{INDENT}elected by {members}")
        confirming = [m for m in self.messages if m.receiver == kind]
        if confirming and self.timers[kind] and self.choose.chance(40):
            lines[-1] += ","
            message = self.choose.pick(confirming).name
            lines.append(f"{INDENT}confirmed by {message} from a quorum within {self.choose.pick(self.timers[kind])}")
        return [*lines, ""]

    def properties(self) -> list[str]:
        lines = []
        for number in range(self.choose.number(0, 3)):
            word = self.choose.pick(["safety", "safety", "reachable", "step", "invariant", "recovers"])
            kind = self.choose.pick(self.kinds) if self.single or self.choose.chance(60) else None
            own = kind is not None and self.choose.chance(60)
            looks = word in ("safety", "reachable", "invariant")
            spot = Spot(self.around, kind, observes=True, looks=looks, steps=word == "step", reads_self=own)
            if looks and self.choose.chance(40):
                body = self.expressions.looking("exists" if word == "reachable" else "forall", spot, 2).text
            elif own:
                body = self.expressions.condition(spot, 2).text
            else:
                quantified = [(self.around.fresh("n"), ProcessType(self.choose.pick(self.kinds)))]
                inner = spot.binding(*quantified[0])
                quantifier = "exists" if word in ("reachable", "recovers") else "forall"
                name, process = quantified[0]
                body = f"{quantifier} {name} in {process.kind}: {self.expressions.condition(inner, 2).text}"
            described = ' "what is claimed"' if self.choose.chance(25) else ""
            at = f" at {kind}" if kind is not None and not self.single else ""
            lines.append(f"{word} claim{number}{described}{at}:{self.folded(body)}")
        return [*lines, ""] if lines else []

    # All of it

    def text(self) -> str:
        lines = ["protocol drawn", ""]
        if self.choose.chance(30):
            lines += ['"A protocol generated at random."', ""]
        if self.named is not None:
            lines += [f"type {self.named.name} = {' | '.join(self.named.values)}", ""]
        for kind in self.kinds:
            lines += self._process(kind)
        for message in self.messages:
            lines.append(self._message(message))
        lines += ["", f"network: {self.network}", *([f"timed: {self.timing()}"] if self.timed else [])]
        if self.faults or self.choose.chance(20):
            lines.append(f"faults: {self.faults or 'none'}")
        lines += ["", *self.definitions, "", *self.handlers(), *self.leader(), *self.properties()]
        lines += self._real_input() if self.has_real_input else []
        return "\n".join(lines) + "\n"

    def _process(self, kind: str) -> list[str]:
        ordered = " ordered" if kind in self.ordered else ""
        members = []
        for v in self.variables[kind]:
            comment = "  # on disk" if v.durable and self.choose.chance(20) else ""
            members.append(f"{'durable ' if v.durable else ''}{v.name}: {v.type} = {v.initial}{comment}")
        times = ["100 ms", "1 s", "150 ms .. 300 ms"]
        if self.timed:
            times = ["1 s", "2 s", "1 s .. 2 s", "1 s .. 3 s"]
        members += [f"timer {timer}: {self.choose.pick(times)}" for timer in self.timers[kind]]
        return [f"process {kind}{ordered}:", *self.block(members), ""] if members else [f"process {kind}{ordered}", ""]

    def _message(self, message: Sendable) -> str:
        parameters = ", ".join(f"{self.around.fresh('a')}: {of}" for of in message.parameters)
        ends = "" if self.single else f" from {message.sender} to {message.receiver}"
        return f"message {message.name}({parameters}){ends}"

    def row(self) -> tuple[str, list[str]]:
        """The sizes and the channel of the check, and the bounds of all `nat` variables."""
        counts = [f"{size} {kind}s" for kind, size in zip(self.kinds, self.sizes, strict=True)]
        if self.network not in GROWING or self.choose.chance(10):
            counts.append(f"channel <= {2 if self.choose.chance(20) else 1}")
        limit = 1 if sum(self.sizes) > 2 else self.choose.number(1, 2)
        bounds = [f"{k}.{v.name} <= {limit}" for k in self.kinds for v in self.variables[k] if _counts(v.type)]
        if self.single:
            bounds = [bound.partition(".")[2] for bound in bounds]
        return ", ".join(counts), [*bounds, *self.input_bounds]


def _counts(of: Type) -> bool:
    match of:
        case OptionType(inner) | MapType(_, inner):
            return _counts(inner)
        case _:
            return isinstance(of, NatType)


def texts() -> st.SearchStrategy[str]:
    """The texts of well-typed protocols with one check of one row."""
    tapes = st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH)
    return tapes.map(lambda tape: text_of(tape, has_real_input=tape[-1] % 4 == 3))


def text_of(
    tape: bytes, *, timed: bool = False, crowded: bool = False, wide: bool = False, has_real_input: bool = False
) -> str:
    choose = Tape(tape, wide=wide)
    writer = Writer(choose, timed=timed, crowded=crowded)
    writer.has_real_input = has_real_input
    text = writer.text()
    sizes, bounds = writer.row()
    if bounds and choose.chance(30):
        # A bound that can be inferred may be left out.
        without = f"{text}\ncheck all: {sizes}\n"
        if bounded(without) is not None:
            return without
    return renamed(f"{text}\ncheck all: {', '.join([sizes, *bounds])}\n", choose)


AWKWARD_NAMES = (
    *("_up", "_side", "_start", "_armed_beat", "__up", "node_", "set_node", "node__role", "v", "me", "row", "code"),
    *("sent", "end", "chosen", "owner", "ballot", "value", "some", "number", "actor", "member", "order", "side"),
    *("NONE", "Int", "Bool", "ite", "distinct_", "static", "link", "all", "m", "s", "p", "x1", "l0", "key"),
    *("sender", "receiver", "position", "k", "a", "held_node", "s_", "state", "FULL", "age"),
)
"""Names that the back ends use for their own purposes, or from which they build such names."""
DRAWN_NAME = re.compile(r"node|client|role|term|level|choice|votes|seen|flag|alarm|ask|busy|[a-z]\d+")


def renamed(text: str, choose: Tape) -> str:
    """Give awkward names to some process types, variables, timers, messages, fields and locals."""
    words = dict.fromkeys(re.findall(r"\w+", text))
    unused = [name for name in AWKWARD_NAMES if name not in words]
    for word in words:
        if unused and DRAWN_NAME.fullmatch(word) and choose.unusual("names", 30 if word[-1].isdigit() else 70):
            plural = "s?" if word in ("node", "client") else ""
            text = re.sub(rf"\b{word}(?={plural}\b)", unused.pop(choose.number(0, len(unused) - 1)), text)
    return text


def waiting(text: str) -> str:
    """The protocol in which messages wait until the first of their handlers takes them, where that has a condition."""
    seen: set[str] = set()

    def waits(found: re.Match[str]) -> str:
        if found["message"] in seen or found["message"] == "timeout":
            return found[0]
        seen.add(found["message"])
        return f"{found['head']} if not ({found['guard']}): wait\n\n{found[0]}"

    head = r"^(?P<head>on (?P<message>\w+)\([^()\n]*\) from \w+) if (?P<guard>.+):"
    return re.sub(head + r"(?=$| [^:]*$)", waits, text, flags=re.MULTILINE)


def choosing(text: str) -> str:
    """The protocol in which handlers choose a process and do with it what they did with their own, where all are of one
    kind."""
    if text.count("\nprocess ") > 1:
        return text
    items = re.split(r"\n(?=\S)", text)
    for number, item in enumerate(items):
        head, _, body = item.partition(":\n")
        if head.startswith(("on ", "action ", "input ")) and not head.startswith("on start") and "self" in body:
            items[number] = f"{head}:\n    choose picked{number} in node\n" + re.sub(
                r"\bself\b", f"picked{number}", body
            )
    return "\n".join(items)


def founding(text: str) -> str:
    """The protocol in which sets that begin empty begin with the founders, of whom there is one. Where disks
    are lost, they cannot."""
    if "disk loss" in text:
        return text
    begun = re.sub(r"^( +)(?:durable )?(\w+: set of \w+) = \{\}", r"\1durable \2 = founders", text, flags=re.MULTILINE)
    return begun if begun == text else re.sub(r"^(check .*)$", r"\1, 1 founders", begun, flags=re.MULTILINE)


def bounded(text: str) -> Model | None:
    """The model of the only row of the only check; None where a bound is missing."""
    protocol, _ = check(Source("drawn.elect", text))
    try:
        return model_of(protocol)
    except SpecError:
        return None


def model_of(protocol: Protocol) -> Model:
    """Raises SpecError where a bound is missing."""
    row = protocol.checks[0].rows[0]
    sizes = row.sizes[0]
    limits = compute_caps(protocol, sizes, row.bounds)
    protocol = assign_founders(protocol, sizes, row.founders)
    timed = with_clocks(protocol, protocol.faults, protocol.network)
    return Model(timed, sizes, limits, protocol.network, protocol.faults, row.channel or 1)


def explored(model: Model, limit: int) -> Graph | None:
    """The reachable graph; None where the initial step fails or where there are more than `limit` states."""
    start = take_initial_step(model)
    if start.state is None or start.beyond is not None:
        return None
    successors: dict[State, tuple[Successor, ...]] = {}
    levels: list[tuple[State, ...]] = []
    known: dict[State, None] = {start.state: None}
    frontier = [start.state]
    with pause_garbage_collector():
        while frontier:
            levels.append(tuple(frontier))
            following: list[State] = []
            for state in frontier:
                successors[state] = tuple(list_successors(model, state))
                for after in list_valid_targets(successors[state]):
                    if after not in known:
                        known[after] = None
                        following.append(after)
                if len(known) > limit:
                    return None
            frontier = following
    return Graph(tuple(levels), successors)


def protocols() -> st.SearchStrategy[Protocol]:
    """Well-typed protocols, checked."""
    return texts().map(lambda text: check(Source("drawn.elect", text))[0])


@dataclass(frozen=True)
class Explored:
    """A model and its reachable graph. Shown as the protocol's text."""

    model: Model
    graph: Graph

    def __repr__(self) -> str:
        return f"\n{self.model.protocol.source.text}"

    def _repr_pretty_(self, printer: RepresentationPrinter, cycle: bool) -> None:
        """How Hypothesis shows it: a dataclass's fields, were it not for this."""
        printer.text(repr(self))


def models(limit: int = 1500) -> st.SearchStrategy[Explored]:
    """Models with at most `limit` reachable states."""
    return texts().map(lambda text: in_full(text, limit)).filter(lambda found: found is not None).map(_certain)


def lossy_models(limit: int = 1500) -> st.SearchStrategy[Explored]:
    """Return models on the default network, which never removes a message, with at most `limit` reachable states."""
    changed = texts().map(lambda text: re.sub(r"(?m)^network:.*\n", "", text))
    return changed.map(lambda text: in_full(text, limit)).filter(lambda found: found is not None).map(_certain)


def waiting_models(limit: int = 1500) -> st.SearchStrategy[Explored]:
    """Models in which some messages wait, or handlers choose, with at most `limit` reachable states."""
    changed = texts().flatmap(lambda text: st.sampled_from([waiting(text), choosing(text)]))
    found = changed.filter(lambda text: ": wait" in text or " choose " in text).map(lambda text: in_full(text, limit))
    return found.filter(lambda found: found is not None).map(_certain)


def founded_models(limit: int = 1500) -> st.SearchStrategy[Explored]:
    """Models in which some sets begin with the founders, with at most `limit` reachable states."""
    changed = texts().map(founding).filter(lambda text: "founders" in text)
    found = changed.map(lambda text: in_full(text, limit)).filter(lambda found: found is not None)
    return found.map(_certain)


def timed_models(limit: int = 1500) -> st.SearchStrategy[Explored]:
    """Models with time, with at most `limit` reachable states."""
    tapes = st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH)
    found = tapes.map(lambda tape: in_full(text_of(tape, timed=True), limit))
    return found.filter(lambda found: found is not None).map(_certain)


def crowded_models(length: int = 16) -> st.SearchStrategy[Explored]:
    """Models with more processes, whose messages carry sets of them, and the states of one run that sends much."""
    tapes = st.binary(min_size=Tape.LENGTH, max_size=Tape.LENGTH)
    found = tapes.map(lambda tape: in_part(text_of(tape, crowded=True), length))
    return found.filter(lambda found: found is not None).map(_certain)


def in_part(text: str, length: int) -> Explored | None:
    """Return the model of a spec and a bounded run, or None if a bound is missing or the initial step fails."""
    model = bounded(text)
    state = take_initial_step(model).state if model is not None else None
    if model is None or state is None:
        return None
    chance = Random(text)
    taken: dict[State, tuple[Successor, ...]] = {}
    for _ in range(length):
        taken[state] = tuple(list_successors(model, state))
        new = [after for after in list_valid_targets(taken[state]) if after not in taken]
        if not new:
            break
        most = max(len(after.packets) for after in new)
        state = chance.choice([after for after in new if len(after.packets) == most])
    return Explored(model, Graph(tuple((one,) for one in taken), taken))


def in_full(text: str, limit: int) -> Explored | None:
    """The model of a text, explored; None where a bound is missing, the initial step fails, or there is too much."""
    model = bounded(text)
    graph = explored(model, limit) if model is not None else None
    return None if model is None or graph is None else Explored(model, graph)


def _certain(found: Explored | None) -> Explored:
    assert found is not None
    return found
