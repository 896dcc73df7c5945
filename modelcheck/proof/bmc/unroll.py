"""Unroll the transition relation of a fixed-size protocol into SMT-LIB, one step at a time."""

from collections.abc import Iterator
from functools import cached_property

from oneleader.modelcheck.proof.bmc.step_templates import (
    Template,
    acted_names,
    claim_template,
    columns_sorts,
    group_sends,
    iter_links,
    link_of,
    list_choices,
    list_state_cells,
    order_template,
    send_symbol,
    state_template,
    step_template,
    take_symbol,
)
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate, StepClaim
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import (
    raw_to_term,
    state_to_cells,
    value_to_columns,
)
from oneleader.modelcheck.proof.trusted.encode.grounding.fixed_size import (
    BEFORE,
    LATER,
    Entry,
    Grounder,
    GroundTermWriter,
    cell_name,
    insert_step_number,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, is_link_end_symbol
from oneleader.modelcheck.semantics.model import Name, Packet, State, StepKind, packet_order

POSITIONS_PER_STEP = 1 << 10
"""The number of link positions that are reserved for each step. No handler sends this many messages on one link."""


# Runs ----------------------------------------------------------------------------------------------------------------


class Unrolling:
    """The SMT-LIB text of a run, built step by step. The run begins in `start`, or in any state if that is None."""

    def __init__(
        self,
        setting: Setting,
        claims: tuple[StatePredicate, ...],
        step_claims: tuple[StepClaim, ...],
        start: State | None,
        *,
        symmetric: bool,
    ) -> None:
        self.setting = setting
        self.speller = Grounder(setting)
        self.choices = list_choices(setting, self.speller)
        symmetric = symmetric and start is not None
        self.symmetric = symmetric
        self.step = step_template(setting, self.speller, self.choices, symmetric=symmetric)
        self.state = state_template(setting, self.speller, claims)
        self.order = order_template(setting, self.speller, self.choices)
        self.step_claims = claim_template(setting, self.speller, step_claims)
        self.start = start
        self.entries: list[dict[str, list[Entry]]] = []
        """The entries of every relation, for each state of the run."""
        self._entries_with_send_times: dict[str, list[Entry]] = {}
        """The entries of the last state, if messages have ages. The age column holds the negated number of ticks that
        had passed when the message was sent.
        """
        clocks = setting.protocol.clocks
        self.delay = None if clocks is None else clocks.delay
        self._writer_count = 0
        self._declared_names: set[str] = set()
        self._current_moment = 0

    # Relations

    def relation_names(self) -> Iterator[tuple[str, tuple[str, ...]]]:
        """Yield every relation with the sorts of its columns."""
        setting = self.setting
        for sender, receiver in iter_links(setting):
            for message in setting.protocol.messages:
                if (message.sender, message.receiver) == (sender.kind, receiver.kind):
                    position = (logic.POSITION,) if setting.has_positions else ()
                    columns = (*position, *columns_sorts(setting, message.name))
                    yield cell_name(f"sent/{message.name}", BEFORE, (sender.number, receiver.number)), columns
        if setting.protocol.leader is not None:
            for index in range(len(setting.processes[setting.protocol.leader.kind])):
                yield cell_name("led", BEFORE, (index,)), (logic.NUMBER,)

    def _initial_link_end(self, sender: Name, receiver: Name) -> logic.Term:
        """Return the position of the first message that the run sends on a link."""
        if self.start is not None:
            return logic.number(0, logic.POSITION)
        return logic.apply(f"end/{sender.kind}/{receiver.kind}/{sender.number}/{receiver.number}", logic.POSITION)

    def _first_entries(self) -> dict[str, list[Entry]]:
        by_relation: dict[str, list[Entry]] = {name: [] for name, _ in self.relation_names()}
        for name, entry in (
            () if self.start is None else iter_relation_entries(self.setting, self.start, -POSITIONS_PER_STEP)
        ):
            by_relation[name].append(entry)
        return by_relation

    def _is_taken(self, sender: Name, receiver: Name, moment: int, position: logic.Term) -> logic.Term:
        """Return the formula that the step at `moment` removes the message at `position` of a link."""
        place = logic.apply(insert_step_number(f"position!{logic.POSITION}{BEFORE}", moment), logic.POSITION)
        taken = logic.apply(insert_step_number(take_symbol(sender, receiver, BEFORE), moment), logic.BOOL)
        return logic.conjunction((taken, logic.equal(position, place)))

    def _entries_after_step(self, moment: int) -> dict[str, list[Entry]]:
        """Return the entries after the step at `moment`: those that it does not remove, and those that it sends."""
        setting = self.setting
        by_relation = {
            name: list(entries) for name, entries in (self._entries_with_send_times or self.entries[moment]).items()
        }
        if setting.has_positions:
            for name, (sender, receiver) in self._links_by_name.items():
                if any((sender, receiver) == link_of(setting, c) for c in self.choices if c.takes is not None):
                    by_relation[name] = [
                        Entry(
                            logic.conjunction(
                                (e.present, logic.negation(self._is_taken(sender, receiver, moment, e.columns[0])))
                            ),
                            e.columns,
                        )
                        for e in by_relation[name]
                    ]
        for message, sender_number, receiver_number, index in group_sends(self.choices):
            put = insert_step_number(send_symbol(message, sender_number, receiver_number, index, BEFORE), moment)
            declared = setting.messages[message]
            sender, receiver = Name(declared.sender, sender_number), Name(declared.receiver, receiver_number)
            columns = [logic.apply(f"{put}.{i}", sort) for i, sort in enumerate(columns_sorts(setting, message))]
            if setting.has_positions:
                ahead = logic.number(moment * POSITIONS_PER_STEP + index, logic.POSITION)
                columns.insert(0, logic.arithmetic("+", self._initial_link_end(sender, receiver), ahead))
            if self.delay is not None:
                columns[-1] = logic.arithmetic("-", columns[-1], _ticks(moment + 1))
            by_relation[_relation_name(message, sender, receiver)].append(
                Entry(logic.apply(put, logic.BOOL), tuple(columns))
            )
        return by_relation

    def _with_current_ages(self, entries: dict[str, list[Entry]], moment: int) -> dict[str, list[Entry]]:
        """Convert the send times in `entries` to the ages of the messages at `moment`."""
        if self.delay is None:
            return entries
        self._entries_with_send_times = entries
        delay = self.delay
        return entries | {
            name: [
                Entry(e.present, (*e.columns[:-1], _saturate(_add_ticks(e.columns[-1], moment), delay)))
                for e in relation_entries
            ]
            for name, relation_entries in entries.items()
            if name in self._links_by_name
        }

    def _define_ticks(self, moment: int) -> list[str]:
        """Define the number of elapsed ticks at `moment`, if messages have a delay bound."""
        if self.delay is None:
            return []
        name = _ticks(moment).name
        self._declared_names.add(name)
        ticked = insert_step_number(next(c.name for c in self.choices if c.unit.step is StepKind.TICK), moment - 1)
        passed = f"(+ {_ticks(moment - 1).name} (ite {ticked} 1 0))" if moment else "0"
        return [f"(declare-fun {name} () Int)\n(assert (= {name} {passed}))"]

    @cached_property
    def _links_by_name(self) -> dict[str, tuple[Name, Name]]:
        """The link of each message relation."""
        return {
            _relation_name(message.name, sender, receiver): (sender, receiver)
            for sender, receiver in iter_links(self.setting)
            for message in self.setting.protocol.messages
            if (message.sender, message.receiver) == (sender.kind, receiver.kind)
        }

    # Steps

    def begin(self) -> list[str]:
        """Render the first state."""
        self.entries.append(self._with_current_ages(self._first_entries(), 0))
        lines: list[str] = []
        names: dict[str, tuple[str, ...]] = {}
        writer = GroundTermWriter(self.speller, "start/")
        sorts = list_state_cells(self.setting)
        if self.start is not None:
            for (symbol, places), raw in state_to_cells(self.setting, self.start).items():
                name = cell_name(symbol, BEFORE, places)
                lines.append(f"(assert (= {name} {writer.text(raw_to_term(self.setting, raw, sorts[name]))}))")
                names[name] = (sorts[name],)
        else:
            for name, sort in sorts.items():
                names[name] = (sort,)
                lines += filter(None, [writer.format_range_assertion(name, sort)])
        if self.symmetric:
            for name in acted_names(self.setting):
                names[name] = (logic.BOOL,)
                lines.append(f"(assert (not {name}))")
        return [
            *self._define_ticks(0),
            self._render_template(Template(names, {}, tuple(lines)), 0),
            *self._render_state(0),
        ]

    def next(self) -> list[str]:
        """Render one more step and the state after it."""
        moment = len(self.entries) - 1
        step = self._render_template(self.step, moment)
        self.entries.append(self._with_current_ages(self._entries_after_step(moment), moment + 1))
        return [
            step,
            *self._define_ticks(moment + 1),
            *self._render_state(moment + 1),
            self._render_template(self.step_claims, moment),
        ]

    def render_order_constraint(self, moment: int) -> str:
        """Render the partial-order reduction constraint on the step at `moment` and the next one.

        Each excluded run has an equivalent run to the same state, but that run may have a different last step.
        """
        return self._render_template(self.order, moment)

    def _render_state(self, moment: int) -> list[str]:
        """Render a state's leaders and then its claims, which may read the history including those leaders."""
        text = self._render_template(self.state.leading, moment)
        leader = self.setting.protocol.leader
        if leader is not None:
            for index in range(len(self.setting.processes[leader.kind])):
                now = logic.apply(insert_step_number(f"leads{BEFORE}/{index}", moment), logic.BOOL)
                token = logic.apply(insert_step_number(f"token{BEFORE}/{index}", moment), logic.NUMBER)
                if moment or self.start is None:
                    self.entries[moment][cell_name("led", BEFORE, (index,))].append(Entry(now, (token,)))
        return [text, self._render_template(self.state.claims, moment)]

    # Text

    def _render_template(self, template: Template, moment: int) -> str:
        """Instantiate a template at `moment`, declaring or defining the symbols that it is the first to use."""
        entries = self._entries_around(moment)
        self._current_moment = moment
        self._writer_count += 1
        writer = GroundTermWriter(self.speller, f"about/{self._writer_count}/")
        writer.names.update(template.names)
        expansions: list[str] = []
        for name, formula in template.open.items():
            spelled = self.speller.without_quantifiers(formula, entries, self._initial_entries_formula)
            expansions.append(f"(define-fun {name} () Bool {writer.text(spelled)})")
            self._declared_names.add(insert_step_number(name, moment))
        relation_names = [name for name in writer.names if name in entries and self._is_new(name, moment)]
        relations = [self._define_relation(name, entries[name], writer) for name in relation_names]
        ends = [name for name in writer.names if is_link_end_symbol(name) and (BEFORE in name or LATER in name)]
        relations += [self._define_link_end(name, moment, writer) for name in ends if self._is_new(name, moment)]
        declared: list[str] = []
        for name, sorts in writer.names.items():
            if not name.startswith("?") and self._is_new(name, moment):
                declared.append(writer.format_declaration(name, sorts))
                if name.startswith("with/"):
                    declared += filter(None, [writer.format_range_assertion(name, sorts[-1])])
        return insert_step_number("\n".join((*declared, *relations, *expansions, *template.lines)), moment)

    def _is_new(self, name: str, moment: int) -> bool:
        """Mark a name as declared, and return whether it was new."""
        known = len(self._declared_names)
        self._declared_names.add(insert_step_number(name, moment))
        return len(self._declared_names) > known

    def _define_relation(self, name: str, entries: list[Entry], writer: GroundTermWriter) -> str:
        sorts = writer.names[name][:-1]
        columns = tuple(logic.apply(f"?{i}", sort) for i, sort in enumerate(sorts))
        cases = [self._initial_entries_formula(name, columns)]
        for entry in entries:
            same = (logic.equal(column, value) for column, value in zip(columns, entry.columns, strict=True))
            cases.append(logic.conjunction((entry.present, *same)))
        binders = " ".join(f"(?{i} {writer.sort(sort)})" for i, sort in enumerate(sorts))
        return f"(define-fun {name} ({binders}) Bool {writer.text(logic.disjunction(cases))})"

    def _entries_around(self, moment: int) -> dict[str, list[Entry]]:
        entries = dict(self.entries[moment])
        if moment + 1 < len(self.entries):
            entries |= {
                name.replace(BEFORE, LATER): later_entries for name, later_entries in self.entries[moment + 1].items()
            }
        return entries

    def _initial_entries_formula(self, relation: str, columns: tuple[logic.Term, ...]) -> logic.Term:
        """Return the formula that a tuple remains from the arbitrary first state. It is false if `start` is given."""
        if self.start is not None:
            return logic.FALSE
        moment = LATER if LATER in relation else BEFORE
        base = "base/" + relation.replace(moment, "")
        is_present = logic.apply(base, logic.BOOL, *columns)
        link = self._links_by_name.get(relation.replace(LATER, BEFORE))
        if link is None or not self.setting.has_positions:
            return is_present
        steps = self._current_moment + (1 if moment == LATER else 0)
        if self.delay is not None:
            *others, age = columns
            is_present = logic.disjunction(
                logic.conjunction(
                    (
                        logic.apply(base, logic.BOOL, *others, first),
                        logic.equal(age, _saturate(_add_ticks(first, steps), self.delay)),
                    )
                )
                for first in map(logic.number, range(self.delay + 1))
            )
        return logic.conjunction(
            (is_present, *(logic.negation(self._is_taken(*link, step, columns[0])) for step in range(steps)))
        )

    def _define_link_end(self, name: str, moment: int, writer: GroundTermWriter) -> str:
        symbol, _, places = name.replace(LATER, BEFORE).partition(BEFORE)
        moment += LATER in name
        _, sender, receiver = symbol.split("/")
        sender_index, receiver_index = (int(place) for place in places.split("/")[1:])
        end = logic.arithmetic(
            "+",
            self._initial_link_end(Name(sender, sender_index), Name(receiver, receiver_index)),
            logic.number(moment * POSITIONS_PER_STEP, logic.POSITION),
        )
        return f"(define-fun {name} () Int {writer.text(end)})"


def _ticks(moment: int) -> logic.Term:
    """Return the constant for the number of ticks that have passed at `moment`."""
    return logic.apply(f"ticks@{moment}", logic.NUMBER)


def _add_ticks(age: logic.Term, moment: int) -> logic.Term:
    """Add the ticks that have passed at `moment` to `age`."""
    return logic.arithmetic("+", _ticks(moment), age)


def _saturate(value: logic.Term, limit: int) -> logic.Term:
    return logic.choice(logic.at_most(value, logic.number(limit)), value, logic.number(limit))


def _relation_name(message: str, sender: Name, receiver: Name) -> str:
    return cell_name(f"sent/{message}", BEFORE, (sender.number, receiver.number))


def iter_relation_entries(setting: Setting, state: State, first: int) -> Iterator[tuple[str, Entry]]:
    """Yield (relation name, entry) for the messages and leaders of `state`. Link positions start at `first`."""
    for place, packet in _iter_packets(state):
        types = [of for _, of in setting.messages[packet.message].parameters]
        carried = zip(packet.arguments, types, strict=True)
        raws = [raw for value, of in carried for raw in value_to_columns(setting, value, of)]
        sorts = columns_sorts(setting, packet.message)
        columns = [raw_to_term(setting, raw, sort) for raw, sort in zip(raws, sorts, strict=True)]
        if setting.has_positions:
            columns.insert(0, logic.number(place + first, logic.POSITION))
        yield _relation_name(packet.message, packet.sender, packet.receiver), Entry(logic.TRUE, tuple(columns))
    for index, token in state.led:
        yield cell_name("led", BEFORE, (index,)), Entry(logic.TRUE, (logic.number(token),))


def _iter_packets(state: State) -> Iterator[tuple[int, Packet]]:
    for packet in sorted(state.packets, key=packet_order):
        yield 0, packet
    for link in state.links:
        yield from enumerate(link.queue)
