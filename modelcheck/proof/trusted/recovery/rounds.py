"""Execute a schedule symbolically, using the prover's own encoding of each handler.

The state has extra symbols for the messages that the schedule itself sends. `new-mail/M(p, q)` is true if a message M
from p to q awaits delivery, and `new-mail/M/i(p, q)` is its i-th field. A newer message replaces an older one of the
same type.
"""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import cache
from itertools import product

from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import raw_to_term
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    FALSE,
    TRUE,
    Term,
    apply,
    choice,
    conjunction,
    disjunction,
    equal,
    for_all,
    implication,
    negation,
    rebuild,
    subterms,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import IntermediateState, Unit
from oneleader.modelcheck.proof.trusted.encode.transitions.world import encode_state_loss
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    Event,
    Round,
    Schedule,
    event_of,
    list_calls,
    list_events,
)
from oneleader.spec.environment import StateLoss
from oneleader.spec.protocol import Fault, FaultKind, Network
from oneleader.spec.types import SetType

type Predicate = Callable[[Term], Term]
"""A set of processes, given by its membership condition."""

MAIL = "new-mail/"
"""The hyphen keeps this prefix apart from the symbols of a process type, because no name in a spec contains one."""


def stepping_setting(setting: Setting) -> Setting:
    """Return the setting in which schedules run: nodes can be down, and messages have no positions."""
    network = Network(loss=True, duplication=True, reordering=True)
    return replace(setting, network=network, faults=(Fault(FaultKind.CRASH),), quantified=False)


class SymbolicRounds:
    """The states that schedules lead to from an arbitrary state, after all but the survivors have crashed.

    Attributes:
        before: The arbitrary state, before the crashes.
        definitions: Constraints that define the constants which the rounds introduce. Every real run satisfies them.
        reply_numbers: The index in `definitions` for the state after each round that collects replies.
    """

    def __init__(self, setting: Setting, survives: Predicate) -> None:
        self.setting = stepping_setting(setting)
        self.survives = survives
        self.kind = setting.protocol.kinds[0].name
        self.sort = process_sort(self.kind)
        self.before = base_view(self.setting)
        self.definitions: list[Term] = []
        self.reply_numbers: dict[View, int] = {}
        self.process_symbols = [name for name in self.setting.symbols if name != "led" and not name.startswith("sent/")]
        self.start: View = cache(self._read_start)
        self._units: dict[Event, list[Unit]] = {event: [] for event in list_events(setting.protocol)}
        self._calls = list_calls(setting.protocol)
        for unit in encode_steps(self.setting, self.before):
            # A restart also runs a handler, and an unhandled timeout has none. A schedule takes neither step.
            if unit.handler is not None and (event := event_of(unit.handler)) in self._units:
                assert event is not None
                self._units[event].append(unit)
            for call, (called, _) in self._calls.items():
                if unit.handler is not None and unit.handler.event == called:
                    self._units[call] = [unit]
        self._mail_sorts = {
            f"{MAIL}{message.name}/{index}": sort
            for message in setting.protocol.messages
            for index, sort in enumerate(sort for _, of in message.parameters for sort in self.setting.columns(of))
        }
        self._views: dict[tuple[Schedule, Term], View] = {}
        self._quantified: dict[tuple[Term, View, tuple[tuple[Term, Term], ...]], Term] = {}

    def all_survivors(self, condition: Predicate) -> Term:
        return self.setting.every(self.kind, lambda p: implication(self.survives(p), condition(p)))

    def some_survivor(self, condition: Predicate) -> Term:
        return self.setting.some(self.kind, lambda p: conjunction((self.survives(p), condition(p))))

    def run(self, schedule: Schedule, coordinator: Term) -> View:
        """Return the state after a schedule."""
        if not schedule:
            return self.start
        if (schedule, coordinator) not in self._views:
            view = self.run(schedule[:-1], coordinator)
            self._views[schedule, coordinator] = self._run_round(view, schedule[-1], coordinator)
        return self._views[schedule, coordinator]

    def _read_start(self, symbol: str, arguments: tuple[Term, ...]) -> Term:
        if symbol.startswith(MAIL):
            sort = self._mail_sorts.get(symbol)
            return FALSE if sort is None else apply(f"unset/{sort}", sort)
        process = arguments[0]
        if symbol == f"{self.kind}/up":
            return self.survives(process)
        value = self.before(symbol, arguments)
        lost = encode_state_loss(
            IntermediateState(self.setting, self.before), self.setting.kinds[self.kind], process, StateLoss.MEMORY
        )
        return choice(self.survives(process), value, lost[symbol](arguments)) if symbol in lost else value

    def _run_round(self, view: View, round_: Round, coordinator: Term) -> View:
        if round_.at == "others":

            def is_other(process: Term) -> Term:
                return conjunction((self.survives(process), negation(equal(process, coordinator))))

            return self._step(view, round_.event, is_other, coordinator)
        if round_.kind != "deliver":
            return self._step_alone(view, round_.event, coordinator, coordinator)
        if self.setting.any_number:
            return self._collect_replies(view, round_.name, coordinator)
        for sender in self.setting.processes[self.kind]:
            if self.survives(sender) is TRUE:
                view = self._step_alone(view, round_.event, coordinator, sender)
        return view

    def _step(self, view: View, event: Event, actors: Predicate, sender: Term) -> View:
        """Let each of the actors handle an event. The steps commute, because a handler reads only its own process."""
        kind, name = event

        def bind(unit: Unit, actor: Term) -> dict[Term, Term]:
            if kind == "input":
                arguments = zip(unit.constants[1:], self._calls[event][1], strict=True)
                values = {place: raw_to_term(self.setting, value, place.sort) for place, value in arguments}
                return {unit.constants[0]: actor, **values}
            fields = (view(f"{MAIL}{name}/{index}", (sender, actor)) for index in range(len(unit.constants) - 2))
            return dict(zip(unit.constants, (actor, sender, *fields), strict=False))

        @cache
        def acts(actor: Term) -> Term:
            return conjunction((actors(actor), view(MAIL + name, (sender, actor)) if kind == "deliver" else TRUE))

        @cache
        def branches(actor: Term) -> list[tuple[Unit, Term]]:
            conditions = []
            for unit in () if acts(actor) is FALSE else self._units[event]:
                succeeds = conjunction((unit.enabled, negation(unit.fails)))
                conditions.append((unit, conjunction((acts(actor), self._evaluate(succeeds, view, bind(unit, actor))))))
            return conditions

        @cache
        def read(symbol: str, arguments: tuple[Term, ...]) -> Term:
            owner = arguments[0]
            value = view(symbol, arguments)
            if kind == "deliver" and symbol == MAIL + name:
                value = conjunction((value, negation(conjunction((equal(owner, sender), acts(arguments[1]))))))
            for unit, taken in branches(owner):
                if (change := unit.changes.get(symbol)) is not None:
                    values = bind(unit, owner) | dict(zip(change.parameters, arguments, strict=True))
                    value = choice(taken, self._evaluate(change.body, view, values), value)
                for sending in unit.sent:
                    if f"{symbol}/".startswith(f"{MAIL}{sending.message}/"):
                        receiver = fresh_variable("to", self.sort)
                        values = bind(unit, owner) | {receiver: arguments[1]}
                        field = symbol.removeprefix(MAIL).partition("/")[2]
                        content = sending.carries(receiver)[int(field)] if field else TRUE
                        is_sent = conjunction((taken, self._evaluate(sending.to(receiver), view, values)))
                        value = choice(is_sent, self._evaluate(content, view, values), value)
            return value

        return self._force(read)

    def _force(self, view: View) -> View:
        """Evaluate all cells of a fixed-size state now, so that later rounds do not recurse through every earlier
        one."""
        if not self.setting.any_number:
            processes = self.setting.processes[self.kind]
            for symbol in self.process_symbols:
                for arguments in product(processes, repeat=len(self.setting.symbols[symbol].arguments)):
                    view(symbol, arguments)
            for name in (*(MAIL + message for message in self.setting.messages), *self._mail_sorts):
                for arguments in product(processes, repeat=2):
                    view(name, arguments)
        return view

    def _step_alone(self, view: View, event: Event, actor: Term, sender: Term) -> View:
        """Let one process handle an event. Its guards are evaluated once, not for every quantified process."""
        after = self._step(view, event, lambda p: conjunction((equal(p, actor), self.survives(sender))), sender)
        if not self.setting.any_number:
            return after

        @cache
        def read(symbol: str, arguments: tuple[Term, ...]) -> Term:
            unchanged = view(symbol, arguments)
            if event[0] == "deliver" and symbol == MAIL + event[1]:
                is_consumed = conjunction((equal(arguments[0], sender), equal(arguments[1], actor)))
                unchanged = conjunction((unchanged, negation(is_consumed)))
            return choice(equal(arguments[0], actor), after(symbol, (actor, *arguments[1:])), unchanged)

        return read

    def _evaluate(self, term: Term, view: View, values: Mapping[Term, Term]) -> Term:
        """Evaluate a term of a handler in a state. The caller checks that the handler's message is in flight."""
        results = dict(values)

        def visit(part: Term) -> Term:
            if part not in results:
                if part.operator in ("forall", "exists"):
                    results[part] = self._evaluate_quantifier(part, view, values)
                elif part.operator == "apply" and part.name.startswith("sent/"):
                    results[part] = TRUE
                elif part.operator == "apply" and part.name in self.setting.symbols:
                    results[part] = view(part.name, tuple(map(visit, part.arguments)))
                else:
                    results[part] = rebuild(part, tuple(map(visit, part.arguments)))
            return results[part]

        return visit(term)

    def _evaluate_quantifier(self, term: Term, view: View, values: Mapping[Term, Term]) -> Term:
        """Rename the bound variables to avoid capture. The cache makes equal conditions the same term."""
        used = tuple((part, values[part]) for part in subterms(term) if part in values)
        if (term, view, used) not in self._quantified:
            *variables, body = term.arguments
            renamed = {variable: fresh_variable("v", variable.sort) for variable in variables}
            body = self._evaluate(body, view, dict(used) | renamed)
            self._quantified[term, view, used] = rebuild(term, (*renamed.values(), body))
        return self._quantified[term, view, used]

    def _collect_replies(self, view: View, message: str, coordinator: Term) -> View:
        """Deliver an unbounded number of replies to the coordinator.

        The replies arrive in some order, up to the first one whose effect is not just to add its sender to a set, or up
        to the last one. Whatever the handler does, that reply and its predecessors exist. The formula leaves their
        choice to the solver, so a proof covers the real choice.
        """
        counter = self._find_counter(message)
        if counter is None:
            return view
        number = len(self.definitions)
        last = apply(f"last-reply/{number}", self.sort)

        def is_waiting(process: Term) -> Term:
            return conjunction((self.survives(process), view(MAIL + message, (process, coordinator))))

        def is_earlier(process: Term) -> Term:
            return conjunction((is_waiting(process), apply(f"earlier-reply/{number}", BOOL, process)))

        def is_delivered(process: Term) -> Term:
            return disjunction((is_earlier(process), equal(process, last)))

        def count(senders: Predicate) -> View:
            def read(symbol: str, arguments: tuple[Term, ...]) -> Term:
                value = view(symbol, arguments)
                if symbol == MAIL + message:
                    is_consumed = conjunction((equal(arguments[1], coordinator), senders(arguments[0])))
                    return conjunction((value, negation(is_consumed)))
                if symbol == counter:
                    return disjunction((value, conjunction((equal(arguments[0], coordinator), senders(arguments[1])))))
                return value

            return read

        after = self._step_alone(count(is_earlier), ("deliver", message), coordinator, last)
        does_more = negation(self._has_same_state(after, count(is_delivered), coordinator))
        is_final = self.all_survivors(lambda p: implication(is_waiting(p), is_delivered(p)))
        stops = conjunction((is_waiting(last), negation(is_earlier(last)), disjunction((does_more, is_final))))
        self.definitions.append(disjunction((self.all_survivors(lambda p: negation(is_waiting(p))), stops)))
        self.reply_numbers[after] = number
        return after

    def _find_counter(self, message: str) -> str | None:
        """Return the set variable in which the handlers of a message seem to collect its senders."""
        for unit in self._units["deliver", message]:
            for variable in self.setting.kinds[self.kind].variables:
                symbol = f"{self.kind}.{variable.name}"
                change = unit.changes.get(symbol)
                if change is None or not isinstance(variable.type, SetType):
                    continue
                if equal(change.parameters[1], unit.constants[1]) in subterms(change.body):
                    return symbol
        return None

    def _has_same_state(self, first: View, second: View, process: Term) -> Term:
        conditions = []
        for symbol in self.process_symbols:
            keys = tuple(fresh_variable("x", sort) for sort in self.setting.symbols[symbol].arguments[1:])
            conditions.append(for_all(keys, equal(first(symbol, (process, *keys)), second(symbol, (process, *keys)))))
        return conjunction(conditions)
