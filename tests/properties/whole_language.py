"""Draw random specs that combine all constructs of the language.

`protocols.Writer` draws the core that every engine supports. This module adds what some commands refuse or treat
specially, such as constants, founders and quorums that read them. `test_constructs.py` checks that nothing is missing.
"""

import re
from contextlib import suppress
from dataclasses import replace
from random import Random

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.fairness import ActionClass, Strength
from oneleader.spec.protocol import FaultKind, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import BOOL, NAT, EnumType, IntType, MapType, OptionType, ProcessType, SetType
from tests.properties.declarations import GROWING, Declared, Tape
from tests.properties.expressions import COMPARISONS, Sendable, Spot
from tests.properties.protocols import Writer

NODE = ProcessType("node")
NODES = SetType(NODE)
MAX_MODELS = 24
"""The most initial states that a spec's check may have. Each costs a search."""
FIRST_REAL_INPUT_SEED = 1000
"""From here on, even seeds add outputs and an input of a `nat` or a set, and most seeds add an indexed timer.

Lower seeds have recorded results."""
CONSTANTS = {
    "is_witness": (BOOL, "true"),
    "zone": (EnumType(("east", "west")), "east"),
    "weight": (IntType(1, 2), "2"),
    "rank": (NAT, "1"),
}
"""The type of each constant, and one of its values."""
COMPOUNDS = {
    "ballot: stamp = (0, none)": (
        {"ballot_round": IntType(0, 2), "ballot_owner": OptionType(NODE)},
        ("ballot := (min(ballot.round + 1, 2), self)", "if ballot != (1, self): ballot := (<number>, ballot.owner)"),
    ),
    "log: list 0..2 of int 0..2 = {}": (
        {"log_size": IntType(0, 2), "log_1": IntType(0, 2)},
        ("if size(log) < 2: log := append(log, <number>)", "if last(log) >= log[1]: log := first(log, 1)"),
    ),
    "slots: map from 0..1 to int 0..2 = 0": (
        {"slots_0": IntType(0, 2), "slots_1": IntType(0, 2)},
        ("slots[1] := <number>", "slots := min(slots[0] + 1, 2)"),
    ),
}
"""The declaration of each compound variable, the parts that expressions can read, and statements that change it."""
SETS = ("{self}", "node", "node - {self}", "node - {self}")
MARKS = ("mark0", "mark1")
"""Each is set by one action under one condition. An engine that misreads the condition may prove that it never is."""


class WholeWriter(Writer):
    """Writes one spec, in which each optional construct has a chance of `density` percent."""

    has_indexed_timer = False

    def __init__(self, choose: Tape, density: int, *, timed: bool) -> None:
        self.choose, self.density = choose, density
        self.constants = list(dict.fromkeys(choose.pick(list(CONSTANTS)) for _ in range(1 + choose.chance(20))))
        if not choose.chance(density + 10):
            self.constants = []
        self.has_founders = choose.chance(45)
        self.compounds = [declaration for declaration in COMPOUNDS if self.rarely()]
        self.waits, self.chooses = (self.rarely() and choose.chance(60) for _ in range(2))
        super().__init__(choose, timed=timed)

    def maybe(self) -> bool:
        return self.choose.chance(self.density)

    def rarely(self) -> bool:
        """Decide on a construct that makes some commands refuse the spec, or that multiplies its states."""
        return self.maybe() and self.maybe()

    # Declarations

    def _faults(self) -> str:
        faults = []
        for kind in FaultKind:
            if kind is FaultKind.DISK_LOSS and self.has_founders:
                continue
            if kind is FaultKind.CUT and "loss" not in self.network and self.network not in GROWING:
                continue
            if self.choose.chance(self.density * 2 // 3):
                is_local = kind not in (FaultKind.PARTITION, FaultKind.CUT, FaultKind.DRIFT)
                is_counted = kind not in (FaultKind.DRIFT, FaultKind.CUT)
                of = f" of {self.choose.pick(self.kinds)}" if is_local and self.choose.chance(30) else ""
                faults.append(kind.value + of + (" up to 1" if is_counted and self.choose.chance(50) else ""))
        return ", ".join(faults)

    def _variables(self, kind: str) -> list[Declared]:
        variables = super()._variables(kind)
        if kind == "node":
            variables.append(Declared("peers", NODES, "founders" if self.has_founders else "{}", True))
            variables += [Declared("epoch", NAT, "0", True)] if self.maybe() else []
            variables += [Declared("heard", MapType(NODE, BOOL), "false", False)] if self.rarely() else []
            self.ordered |= {kind} if self.rarely() else set()
        return variables

    def timing(self) -> str:
        settings = {
            "drift 1 in 4": "drift" in self.faults,
            "offset 500 ms": "drift" in self.faults and self.maybe(),
            "delay 1 s": self.network not in GROWING and not self.waits and self.maybe(),
            "pause 1 s": "pause" in self.faults and self.maybe(),
            f"free {self.free}": self.free is not None,
        }
        return ", ".join(["tick 1 s", *filter(settings.get, settings)])

    def _definitions(self) -> list[str]:
        if self.timed and "alarm" in self.timers["node"] and self.choose.chance(50):
            self.free = "alarm"
            self.around = replace(self.around, free=self.free)
        # Statements assign only `self.variables`, so these names are read-only.
        readable = self.around.kinds["node"]
        readable |= {name: CONSTANTS[name][0] for name in self.constants}
        for declaration in self.compounds:
            readable |= COMPOUNDS[declaration][0]
        record = ["type stamp = (round: int 0..2, owner: node?)"] if "ballot_round" in readable else []
        return [*record, *super()._definitions(), *self._assumptions()]

    def _pick_constant(self) -> tuple[str, str]:
        name = self.choose.pick(self.constants)
        return name, CONSTANTS[name][1]

    def _quorum(self) -> list[str]:
        """Combine a majority with tests of the node's variables, its constants, and the constants of the voters."""
        pick = self.choose.pick
        tests = []
        if self.choose.chance(40):
            tests.append(pick(["2 * size(s & peers) > size(peers)", "2 * size(s) > size(peers)", "peers <= s"]))
        if self.constants and self.choose.chance(85):
            name, value = self._pick_constant()
            own = [f"{name} == {value} and self in s", f"{name} != {value}"]
            others = [
                f"exists a, b in s: a.{name} != b.{name}",
                f"exists a in s: a.{name} == {value}",
                f"2 * size({{a in s if a.{name} == {value}}}) > size({{b in node if b.{name} == {value}}})",
            ]
            both = [f"exists a in s: a.{name} != {name}", f"forall a in s: a.{name} == {name}"]
            tests.append(pick(pick([own, others, both])))
        if not tests:
            return super()._quorum()
        self.around = replace(self.around, quorum_of="node")
        helpers = []
        if self.choose.chance(35):
            helpers, tests[-1] = [f"define suffices(s: set of node): {tests[-1]}"], "suffices(s)"
        tests += ["2 * size(s) > size(node)"] if self.choose.chance(65) else []
        body = pick([" and ", " or "]).join(f"({test})" for test in tests)
        return [*helpers, f"define quorum(s: set of node): {body}"]

    def _assumptions(self) -> list[str]:
        if not self.constants:
            return ["assume few: size(node) <= 9"] if self.choose.chance(5) else []
        name, value = self._pick_constant()
        conditions = [
            f"size({{n in node if n.{name} == {value}}}) <= 1",
            f"exists n in node: n.{name} == {value}",
            f"exists a, b in node: a.{name} != b.{name}",
            f"forall a, b in node: a.{name} == b.{name}",
        ]
        return [f"assume placed: {self.choose.pick(conditions)}"] if self.choose.chance(50) else []

    def _process(self, kind: str) -> list[str]:
        head, *members = super()._process(kind)
        if kind != "node":
            return [head, *members]
        added = [f"{mark}: bool = false" for mark in MARKS]
        added += [self.choose.pick(["", "durable "]) + declaration for declaration in self.compounds]
        for name in self.constants:
            is_distinct = self.sizes[0] <= 2 and self.choose.chance(35)
            added.append(f"given {name}: {'distinct ' if is_distinct else ''}{CONSTANTS[name][0]}")
        if self.has_indexed_timer:
            added.append(f"timer watch: map from {self.kinds[-1]} to {self.choose.pick(['1 s', '1 s .. 2 s', '2 s'])}")
        return [head, *self.block(added), *members]

    # Handlers

    def _handler(self, head: str, spot: Spot, guard: str | None, first: list[str]) -> list[str]:
        if spot.starting or not self.chooses or self.choose.chance(50):
            return super()._handler(head, spot, guard, first)
        name = self.around.fresh("picked")
        domain = "node" if self.timed else self.expressions.of_type(NODES, spot, expected=False).text
        body = [f"choose {name} in {domain}", *first, *self.body(spot.binding(name, NODE), 1)]
        return [f"{head}{'' if guard is None else f' if {guard}'}:", *self.block(body), ""]

    def _receiving(self, message: Sendable) -> list[str]:
        lines = []
        for body, is_drawn in (("wait", self.waits), ("unreachable", self.rarely())):
            if is_drawn:
                names = ", ".join(self.around.fresh("m") for _ in message.parameters)
                guard = self._condition(Spot(self.around, message.receiver))
                lines.append(f"on {message.name}({names}) from sender if {guard}: {body}")
        return lines + super()._receiving(message)

    def _condition(self, spot: Spot, depth: int = 1) -> str:
        return f"({self.expressions.condition(spot, depth).text})"

    def handlers(self) -> list[str]:
        pick, spot, at = self.choose.pick, Spot(self.around, "node"), self.at("node")
        lines = super().handlers()
        bodies = [
            [statement.replace("<number>", self._stored(IntType(0, 2), spot))]
            for declaration in self.compounds
            for statement in COMPOUNDS[declaration][1]
        ]
        # The core draws these statements too rarely for them to meet every other construct.
        bodies += [[f"assert {self._condition(spot)}", "pass"]] if self.rarely() else []
        bodies += [draw(spot) for draw in (self._for, self._call, self._timer, self._timer) if self.maybe()]
        for body in filter(None, bodies):
            lines += [f"action {self.around.fresh('extra')}{at} if {self._condition(spot, 0)}:", *self.block(body)]
        conditions = [self._condition(spot), self._condition(spot, 2)]
        if self.around.quorum_of != "client":
            conditions[0] = f"{pick(['', 'not '])}quorum({pick([*SETS, 'peers'])})"
        if self.maybe():
            size = f"max(size(peers {pick('&+-')} ({pick(SETS)})) - 1, 0)"
            conditions[1] += f" {pick(['and', 'or'])} {size} {pick(COMPARISONS)} {pick('01')}"
        for mark, condition in zip(MARKS, conditions, strict=True):
            form = pick([f" if {condition}: {mark} := true", f": {mark} := {condition}"])
            lines.append(f"action set_{mark}{at}{form}")
        return lines + self._probe_cluster() + (self._use_indexed_timer() if self.has_indexed_timer else [])

    def _use_indexed_timer(self) -> list[str]:
        """Draw code that arms and stops the elements of `watch`, and up to two handlers for them."""
        pick, kind, at = self.choose.pick, self.kinds[-1], self.at("node")
        spot = Spot(self.around, "node")
        inside = spot.binding("key", ProcessType(kind))
        lines = [
            pick(
                [
                    f"input arm(key: {kind}){at}: reset watch[key]",
                    f"action arm{at}:\n    for key in {kind}: reset watch[key]",
                ]
            )
        ]
        if self.choose.chance(50):
            lines.append(f"input disarm(key: {kind}){at} if {self._condition(inside, 0)}: stop watch[key]")
        for guard in pick([[""], [f" if {self._condition(inside)}"], [f" if {self._condition(inside)}", ""]]):
            first = pick([[], [], ["reset watch[key]"], [f"for other in {kind} - {{key}}: stop watch[other]"]])
            lines += [f"on timeout watch[key]{guard}:", *self.block([*first, *self.body(inside, 1)])]
        return lines

    def _probe_cluster(self) -> list[str]:
        """Draw actions that fail if a fact about the cluster is true, and others that fail if it is false.

        They add no states, and an engine that takes such a fact for a constant overlooks one of each pair.
        """
        pick = self.choose.pick
        facts = [pick(["self in peers", "peers == node", "size(peers) == 1"])] if self.has_founders else []
        facts += ["{} == {}".format(*self._pick_constant())] if self.constants and self.choose.chance(30) else []
        if self.around.quorum_of == "node":
            facts += ["quorum(node - {self})", f"quorum({pick(['node', 'node', '{self}'])})"]
        return [
            f"action {self.around.fresh('probe')}{self.at('node')}: assert {sign}({fact})"
            for fact in facts
            for sign in ("", "not ")
        ]

    # Claims

    def leader(self) -> list[str]:
        if not self.maybe():
            return super().leader()
        self.around = replace(self.around, leading="node")
        pick, timers = self.choose.pick, self.timers["node"]
        token = pick(["1", *(name for name, of in self.around.kinds["node"].items() if of == NAT)])
        if "node" in self.ordered and self.maybe():
            token = f"({token}, self)"
        clauses = [f"leader{self.at('node')} if {pick(MARKS)} with token {token}"]
        clauses += [f"until {pick(timers)}"] if timers and self.maybe() else []
        clauses += [f"elected by {pick(['node', 'peers', '{n in node if self in n.peers}'])}"] if self.maybe() else []
        replies = [message.name for message in self.messages if message.sender == message.receiver == "node"]
        if timers and replies and self.maybe():
            clauses.append(f"confirmed by {pick(replies)} from a quorum within {pick(timers)}")
        return [", ".join(clauses)]

    def _without(self) -> str:
        declared = [kind.value for kind in FaultKind if kind.value in self.faults]
        return f" without {self.choose.pick(declared)}" if declared and self.choose.chance(15) else ""

    def properties(self) -> list[str]:
        pick, at = self.choose.pick, self.at("node")
        spot = Spot(self.around, "node", observes=True)
        lines = [*super().properties(), *(f"safety never_{mark}{self._without()}: not {mark}" for mark in MARKS)]
        timers = [timer for timer in self.timers["node"] if timer != self.free]
        observations = ["up(self)", *(f"armed({timer})" for timer in timers)]
        observations += ["paused(self)", *(f"elapsed({timer}) <= 1" for timer in timers)] if self.timed else []
        observations += ["successor(self) in peers"] if "node" in self.ordered else []
        observed = " or ".join([*(item for item in observations if self.maybe()), self._condition(spot)])
        survivors = pick(["", " with a quorum of node", " with a quorum of node", " with one node"])
        deadline = " within 3 s" if self.timed and self.network not in GROWING and self.maybe() else ""
        optional = [
            f"safety observed{at}{self._without()}: {observed}",
            *(f"invariant seen{number}{at}: {self.expressions.looking('forall', spot, 1).text}" for number in range(3)),
            f"step moves{at}{self._without()}: next(peers) == peers or {self._condition(replace(spot, steps=True))}",
            f"reachable marked{self._without()}: {pick(MARKS)}",
            f"recovers returns{survivors}{deadline}{self._without()}: exists n in node: n.{pick(MARKS)}",
            f"leads_to follows{at}: {self._condition(spot)} ~> {pick(MARKS)}",
            f"stays lasts{at}{pick(['', ' with a quorum of node within 1 s'])}: {pick(MARKS)}",
            self._fairness(),
        ]
        if self.has_indexed_timer:
            query = "elapsed(watch[key]) <= 1" if self.timed and self.maybe() else "not armed(watch[key])"
            optional.append(f"safety watched{at}: {pick(MARKS)} or exists key in {self.kinds[-1]}: {query}")
        optional += [f"writes{at} with token epoch"] if "epoch" in self.around.kinds["node"] else []
        lines += [f"refines drawn, mark0{at} = mark0"] if not self.timed and self.maybe() else []
        return lines + [line for line in optional if self.maybe()]

    def _fairness(self) -> str:
        parts = self.choose.pick([[], ["eventually calm"], ["eventually calm", "timers apart"]])
        for what in ActionClass:
            name = " set_mark0" if what is ActionClass.ACTION and self.choose.chance(50) else ""
            parts += [f"{self.choose.pick(list(Strength)).value} {what.value}{name}"] if self.maybe() else []
        return f"fairness: {', '.join(parts) or 'none'}"

    def write(self) -> str:
        """Return the spec with one check of one size."""
        text = self.text()
        sizes, parts = self.row()
        parts += ["rank <= 1"] if "rank" in self.constants else []
        if self.has_founders and self.choose.chance(80):
            parts.append(f"{self.choose.number(1, max(1, self.sizes[0] - 1))} founders")
        faults = [kind.value for kind in FaultKind if kind.value in self.faults]
        for words in (faults, re.findall("loss|duplication|reordering", self.network)):
            parts += [f"without {self.choose.pick(words)}"] if words and self.rarely() else []
        return f"{text}\ncheck all: {', '.join([sizes, *parts])}\n"


def exclude_last_input(text: str) -> str:
    """Forbid the `recovers` property to rely on the last input, if the spec has both."""
    inputs = re.findall(r"^input (\w+)", text, re.MULTILINE)
    if not inputs or not (head := re.search(r"^recovers returns[^:]*", text, re.MULTILINE)):
        return text
    return text.replace(head[0], f"{head[0]}{',' if ' without ' in head[0] else ' without'} input {inputs[-1]}")


def draw_protocol(seed: int) -> Protocol:
    """Return a valid spec with one check of one size. Its text is `source.text`."""
    rng = Random(seed)
    density = rng.choice([15, 35, 80])
    timed = rng.randrange(150) < density
    for _ in range(100):
        writer = WholeWriter(Tape(rng.randbytes(4 * Tape.LENGTH)), density, timed=timed)
        writer.has_real_input = seed >= FIRST_REAL_INPUT_SEED and seed % 2 == 0
        writer.has_indexed_timer = seed >= FIRST_REAL_INPUT_SEED and seed % 3 != 0
        text = writer.write()
        if writer.has_real_input:
            text = text.replace("\n    durable ", "\n    durable output ")
        if seed >= FIRST_REAL_INPUT_SEED and seed % 3:
            text = exclude_last_input(text)
        with suppress(SpecError):
            protocol = check(Source("drawn.elect", text))[0]
            if len(build_models(protocol, protocol.checks[0], Options())) <= MAX_MODELS:
                return protocol
    raise AssertionError(f"the writer draws only invalid specs, such as:\n{text}")
