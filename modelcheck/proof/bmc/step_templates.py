"""Build the SMT-LIB templates for one step of a fixed-size protocol, which are reused at every depth.

A step is one of finitely many *choices*: a unit and the processes that take part in it. A template is instantiated by
inserting the step number into its text.
"""

from collections.abc import Iterator
from dataclasses import dataclass
from itertools import product

from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate, StepClaim, encode_unchanged
from oneleader.modelcheck.proof.trusted.encode.expressions import encode_leadership
from oneleader.modelcheck.proof.trusted.encode.grounding.fixed_size import (
    BEFORE,
    LATER,
    Grounder,
    GroundTermWriter,
    cell_name,
)
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    FALSE,
    NUMBER,
    TRUE,
    Term,
    apply,
    choice,
    conjunction,
    disjunction,
    equal,
    implication,
    negation,
    rebuild,
)
from oneleader.modelcheck.proof.trusted.encode.setting import (
    Setting,
    View,
    base_view,
    is_link_end_symbol,
    is_message_symbol,
)
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX, Unit
from oneleader.modelcheck.semantics.model import Name, StepKind
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.immutable import immutable

PARTICIPANT_CONSTANTS = ("actor", "sender", "receiver")
"""The constants of a unit that a choice fixes."""


@dataclass(frozen=True, slots=True)
class GroundSend:
    """A message that a choice sends on a link if `present` holds."""

    message: str
    sender: int
    receiver: int
    number: int
    present: Term
    columns: tuple[Term, ...]


@dataclass(frozen=True, slots=True)
class GroundStep:
    """A unit with the indices of its participating processes.

    `takes` is the link from which its message is removed, or None if it has no message or the message stays in flight.
    """

    number: int
    unit: Unit
    processes: dict[str, int]
    enabled: Term
    fails: Term
    changes: dict[str, Term]
    sent: tuple[GroundSend, ...]
    takes: tuple[int, int] | None

    @property
    def message(self) -> Term | None:
        """The formula that the step's message is in flight, or None if the step has no message."""
        parts = self.enabled.arguments if self.enabled.operator == "and" else (self.enabled,)
        if self.unit.step not in (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE):
            return None
        return next(part for part in parts if part.operator == "apply" and is_message_symbol(part.name))

    @property
    def name(self) -> str:
        return f"choice/{self.number}{BEFORE}"

    @property
    def chosen(self) -> Term:
        return apply(self.name, BOOL)


def list_choices(setting: Setting, speller: Grounder) -> list[GroundStep]:
    """List every possible choice for a step. Raises UnprovableError."""
    result: list[GroundStep] = []
    for unit in encode_steps(setting, base_view(setting)):
        acting = [constant for constant in unit.constants if constant.name in PARTICIPANT_CONSTANTS]
        for processes in product(
            *(setting.processes[participant.sort.removeprefix("process/")] for participant in acting)
        ):
            values = dict(zip(acting, processes, strict=True))
            enabled = speller.ground(unit.enabled, values)
            if enabled is not FALSE:
                result.append(_make_choice(setting, speller, len(result), unit, values, enabled))
    return result


def _make_choice(
    setting: Setting, speller: Grounder, index: int, unit: Unit, values: dict[Term, Term], enabled: Term
) -> GroundStep:
    numbers = {
        term.name: setting.processes[term.sort.removeprefix("process/")].index(value) for term, value in values.items()
    }
    changes = {}
    for symbol, changed in unit.changes.items():
        if not _has_cells(symbol):
            continue
        ranges = [setting.processes[term.sort.removeprefix("process/")] for term in changed.parameters]
        for arguments in product(*ranges):
            after = speller.ground(changed.at(arguments), values)
            places = [speller.setting.processes[a.sort.removeprefix("process/")].index(a) for a in arguments]
            if after is not apply(cell_name(symbol, BEFORE, places), after.sort):
                changes[cell_name(symbol, LATER, places)] = after
    takes = None
    if setting.has_positions and unit.step in (StepKind.DELIVER, StepKind.LOSE):
        takes = numbers["sender"], numbers["receiver" if unit.step is StepKind.LOSE else "actor"]
    fails = speller.ground(unit.fails, values)
    sent = tuple(_iter_sends(setting, speller, unit, values, numbers))
    return GroundStep(index, unit, numbers, enabled, fails, changes, sent, takes)


def _iter_sends(
    setting: Setting, speller: Grounder, unit: Unit, values: dict[Term, Term], numbers: dict[str, int]
) -> Iterator[GroundSend]:
    for position, sending in enumerate(unit.sent):
        for receiver, process in enumerate(setting.processes[setting.messages[sending.message].receiver]):
            present = speller.ground(sending.to(process), values)
            if present is not FALSE:
                columns = tuple(speller.ground(column, values) for column in sending.carries(process))
                yield GroundSend(sending.message, numbers["actor"], receiver, position, present, columns)


# Templates -----------------------------------------------------------------------------------------------------------


@immutable
class Template:
    """Declarations and assertions with a placeholder for the step number.

    `open` holds the quantified subformulas, which depend on the messages in flight and are expanded at each depth. They
    are keyed by the names that the assertions use for them.
    """

    names: dict[str, tuple[str, ...]]
    open: dict[str, Term]
    lines: tuple[str, ...]


class _TemplateBuilder:
    def __init__(self, speller: Grounder, prefix: str) -> None:
        self.speller = speller
        self.prefix = prefix
        self.open: dict[str, Term] = {}
        self.lines: list[str] = []
        self.writer = GroundTermWriter(speller, f"{prefix}/part/")
        self._cache: dict[Term, Term] = {}

    def closed(self, term: Term) -> Term:
        """Replace each outermost quantifier in `term` with a name, and record it in `open`."""
        result = self._cache.get(term)
        if result is None:
            if term.operator in ("forall", "exists"):
                name = f"{self.prefix}/open/{len(self.open)}{BEFORE}"
                self.open[name] = term
                result = apply(name, BOOL)
            elif term.arguments:
                result = rebuild(term, tuple(map(self.closed, term.arguments)))
            else:
                result = term
            self._cache[term] = result
        return result

    def asserted(self, roots: list[Term]) -> Template:
        closed = [self.closed(root) for root in roots]
        self.writer.count(closed)
        assertions = [f"(assert {self.writer.text(root)})" for root in closed if root is not TRUE]
        return Template(self.writer.names, self.open, (*self.writer.definitions, *assertions, *self.lines))


def step_template(setting: Setting, speller: Grounder, all_choices: list[GroundStep], *, symmetric: bool) -> Template:
    """Build the template of the transition relation."""
    builder = _TemplateBuilder(speller, "step")
    roots: list[Term] = [implication(option.chosen, option.enabled) for option in all_choices]
    failing = disjunction(conjunction((option.chosen, option.fails)) for option in all_choices)
    roots.append(equal(apply(f"fails{BEFORE}", BOOL), failing))
    changed: dict[str, dict[Term, list[Term]]] = {}
    for option in all_choices:
        for name, after in option.changes.items():
            changed.setdefault(name, {}).setdefault(after, []).append(option.chosen)
    for name, sort in list_state_cells(setting).items():
        later = name.replace(BEFORE, LATER)
        after = apply(name, sort)
        for value, choosers in changed.get(later, {}).items():
            after = choice(disjunction(choosers), value, after)
        roots.append(equal(apply(later, sort), after))
    for (message, sender, receiver, index), senders in group_sends(all_choices).items():
        name = send_symbol(message, sender, receiver, index, BEFORE)
        roots.append(equal(apply(name, BOOL), disjunction(conjunction((c.chosen, s.present)) for c, s in senders)))
        for column, sort in enumerate(columns_sorts(setting, message)):
            place = apply(f"{name}.{column}", sort)
            roots += [
                implication(conjunction((c.chosen, s.present)), equal(place, s.columns[column])) for c, s in senders
            ]
    if setting.has_positions:
        taking = [(c, link_of(setting, c)) for c in all_choices if c.takes is not None]
        for link in iter_links(setting):
            took = disjunction(c.chosen for c, taken in taking if taken == link)
            roots.append(equal(apply(take_symbol(*link, BEFORE), BOOL), took))
    if symmetric:
        roots += _break_symmetry(setting, all_choices)
    builder.lines.append(_assert_exactly_one([option.name for option in all_choices]))
    builder.writer.names.update((option.name, (BOOL,)) for option in all_choices)
    return builder.asserted(roots)


def _assert_exactly_one(names: list[str]) -> str:
    if not names:
        return "(assert false)"
    each = " ".join(names)
    return f"(assert (or {each}))\n(assert ((_ at-most 1) {each}))" if len(names) > 1 else f"(assert {each})"


def group_sends(all_choices: list[GroundStep]) -> dict[tuple[str, int, int, int], list[tuple[GroundStep, GroundSend]]]:
    """Group the sends of all choices by message, sender, receiver and index within the handler."""
    result: dict[tuple[str, int, int, int], list[tuple[GroundStep, GroundSend]]] = {}
    for option in all_choices:
        for sent in option.sent:
            key = (sent.message, sent.sender, sent.receiver, sent.number)
            result.setdefault(key, []).append((option, sent))
    return result


def send_symbol(message: str, sender: int, receiver: int, index: int, moment: str) -> str:
    return f"put/{message}{moment}/{sender}/{receiver}/{index}"


def iter_links(setting: Setting) -> Iterator[tuple[Name, Name]]:
    for sender_kind, receiver_kind in setting.links:
        for sender in setting.model.names[setting.model.kind_index[sender_kind]]:
            for receiver in setting.model.names[setting.model.kind_index[receiver_kind]]:
                yield sender, receiver


def link_of(setting: Setting, taking: GroundStep) -> tuple[Name, Name]:
    assert taking.takes is not None
    sender = next(c for c in taking.unit.constants if c.name == "sender").sort.removeprefix("process/")
    return Name(sender, taking.takes[0]), Name(taking.unit.actor, taking.takes[1])


def take_symbol(sender: Name, receiver: Name, moment: str) -> str:
    return f"takes{moment}/{sender}/{receiver}"


def columns_sorts(setting: Setting, message: str) -> tuple[str, ...]:
    return tuple(sort for _, of in setting.messages[message].parameters for sort in setting.columns(of))


def _has_cells(symbol: str) -> bool:
    return not (is_message_symbol(symbol) or is_link_end_symbol(symbol) or symbol == "led")


def list_state_cells(setting: Setting) -> dict[str, str]:
    """Return the sort of each ground constant of a state, excluding the relations and the ends of links."""
    result = {}
    for symbol in setting.symbols.values():
        if not _has_cells(symbol.name):
            continue
        ranges = [range(len(setting.processes[of.removeprefix("process/")])) for of in symbol.arguments]
        for places in product(*ranges):
            result[cell_name(symbol.name, BEFORE, places)] = symbol.result
    return result


def _break_symmetry(setting: Setting, all_choices: list[GroundStep]) -> Iterator[Term]:
    """Require interchangeable processes to take their first steps in index order.

    This is symmetry breaking: every run equals such a run up to a renaming of the processes. A founder is not
    interchangeable with a process that is none.
    """
    for kind in setting.protocol.kinds:
        count = len(setting.processes[kind.name])
        if kind.ordered or count == 1:
            continue
        acting: dict[int, list[Term]] = {index: [] for index in range(count)}
        for option in all_choices:
            index = option.processes.get("actor")
            if index is not None and option.unit.actor == kind.name:
                acting[index].append(option.chosen)
        founders = founders_among(setting.model.protocol, kind.name) or frozenset()
        for index, now in acting.items():
            if index and (index in founders) == (index - 1 in founders):
                yield implication(disjunction(now), _has_acted(kind.name, index - 1, BEFORE))
            was = _has_acted(kind.name, index, BEFORE)
            yield equal(_has_acted(kind.name, index, LATER), disjunction((was, *now)))


def _has_acted(kind: str, index: int, moment: str) -> Term:
    return apply(f"acted/{kind}{moment}/{index}", BOOL)


def acted_names(setting: Setting) -> list[str]:
    return [
        f"acted/{kind.name}{BEFORE}/{index}"
        for kind in setting.protocol.kinds
        for index in range(len(setting.processes[kind.name]))
    ]


def order_template(setting: Setting, speller: Grounder, all_choices: list[GroundStep]) -> Template:
    """Build the partial-order reduction constraint on two consecutive steps.

    The process with the lower index acts first, unless the second step handles a message that only the first one sends.
    Any other two steps of different processes commute, because a process reads and writes only its own state and
    receives only its own messages.
    """
    builder = _TemplateBuilder(speller, "order")
    places = {(name.kind, name.number): place for place, name in enumerate(n for of in setting.model.names for n in of)}
    acting = [(places[c.unit.actor, c.processes["actor"]], c) for c in all_choices if "actor" in c.processes]
    later = {option.name: apply(option.name.replace(BEFORE, LATER), BOOL) for _, option in acting}
    roots = []
    for place in sorted(set(places.values())):
        above = disjunction(option.chosen for other, option in acting if other > place)
        second: dict[Term, list[Term]] = {}
        for other, option in acting:
            if other == place:
                second.setdefault(_was_in_flight_before(option), []).append(later[option.name])
        for was_in_flight, chosen in second.items():
            roots.append(implication(conjunction((above, disjunction(chosen))), negation(was_in_flight)))
    return builder.asserted(roots)


def _was_in_flight_before(option: GroundStep) -> Term:
    """Return the formula that the second step's message was already in flight before the first step."""
    sent = option.message
    if sent is None:
        return TRUE
    arguments = (apply(column.name.replace(BEFORE, LATER), column.sort) for column in sent.arguments)
    return apply(sent.name, BOOL, *arguments)


@immutable
class StateTemplate:
    """The templates for each state: the current leaders, and which claims hold (`holds/NAME@b`)."""

    leading: Template
    claims: Template


def state_template(setting: Setting, speller: Grounder, claims: tuple[StatePredicate, ...]) -> StateTemplate:
    leading = _TemplateBuilder(speller, "lead")
    roots = []
    leader = setting.protocol.leader
    if leader is not None:
        for index, process in enumerate(setting.processes[leader.kind]):
            now, token = encode_leadership(setting, base_view(setting), process)
            roots.append(equal(apply(f"leads{BEFORE}/{index}", BOOL), speller.ground(now)))
            roots.append(equal(apply(f"token{BEFORE}/{index}", NUMBER), speller.ground(token)))
    claim_builder = _TemplateBuilder(speller, "state")
    assertions = []
    for claim in claims:
        formula = speller.ground(claim.holds(base_view(setting)))
        assertions.append(equal(apply(f"holds/{claim.name}{BEFORE}", BOOL), formula))
    return StateTemplate(leading.asserted(roots), claim_builder.asserted(assertions))


def claim_template(setting: Setting, speller: Grounder, claims: tuple[StepClaim, ...]) -> Template:
    """Build the template that defines which step claims hold for a step (`holds/NAME@b`)."""
    builder = _TemplateBuilder(speller, "claim")
    before = base_view(setting)
    after = _after_view(setting)
    assertions = []
    for claim in claims:
        same = encode_unchanged(setting, claim.reads, before, after)
        formula = speller.ground(disjunction((claim.holds(before, after), same)))
        assertions.append(equal(apply(f"holds/{claim.name}{BEFORE}", BOOL), formula))
    return builder.asserted(assertions)


def _after_view(setting: Setting) -> View:
    symbols = setting.symbols
    return lambda symbol, arguments: apply(POST_STATE_PREFIX + symbol, symbols[symbol].result, *arguments)
