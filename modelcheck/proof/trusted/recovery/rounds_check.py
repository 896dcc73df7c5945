"""Compare the symbolic execution of a strategy's schedules with their execution in the reference semantics.

This is the encoding check for recovery. It evaluates the formulas before they are grounded and printed.
"""

from collections.abc import Sequence
from dataclasses import replace
from functools import cache, partial
from random import Random
from typing import Any

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.setting import View
from oneleader.modelcheck.proof.trusted.encode.smtlib import render_preamble
from oneleader.modelcheck.proof.trusted.encoding_check import random_states
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import SHARED_VALUES, evaluate_formula
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Environment, Formula, read_script
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import (
    Interpretation,
    MalformedStateError,
)
from oneleader.modelcheck.proof.trusted.encoding_check.mismatch import describe_change, report_difference
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.recovery.concrete_rounds import ConcreteRounds, Mail
from oneleader.modelcheck.proof.trusted.recovery.obligation import GREATEST_TOKEN, RecoveryObligation
from oneleader.modelcheck.proof.trusted.recovery.schedule import Schedule, Strategy
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.initial_states import read_given_values
from oneleader.modelcheck.semantics.model import State
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.semantics.reference import crash_process

SHARES = (0.0, 0.1, 0.2, 0.5)
"""How much is random in each of the states from which a schedule is run. The rest comes from a real run."""
WALK_LENGTH = 8
GENERAL_SIZE = 5
"""The size at which the formulas for any number of nodes are evaluated. A coordinator then needs several replies."""


def compare_rounds(obligation: RecoveryObligation, strategy: Strategy) -> set[Skip]:
    """Raise SourceMismatchError if a schedule has another result, or reaches the goal only in the formulas."""
    comparison = _Comparison(obligation)
    model, rng = comparison.cluster.model, comparison.cluster.rng
    run = random_states.walk(random_states.draw_founders(model, rng), rng, WALK_LENGTH)
    for schedule in strategy.schedules if run else ():
        coordinator = rng.choice(obligation.list_coordinators(strategy) or range(GENERAL_SIZE))
        for share in SHARES:
            with comparison.cluster.allow_skip(Skip.SCHEDULES):
                comparison.compare(random_states.perturb(model, rng.choice(run), rng, share), schedule, coordinator)
    return comparison.cluster.skips


class _Comparison:
    def __init__(self, obligation: RecoveryObligation) -> None:
        self._obligation, self._rounds = obligation, obligation.rounds
        setting = self._rounds.setting
        self.cluster = Interpretation(setting, (setting.sizes[0] or GENERAL_SIZE,), Random(obligation.goal))
        self.cluster.define(read_script(render_preamble(setting)))
        self._formulas: dict[logic.Term, Formula] = {}
        self._encode_success = cache(obligation.succeeds)

    def compare(self, state: State, schedule: Schedule, coordinator: int) -> None:
        cluster, rounds, model = self.cluster, self._rounds, self.cluster.model
        side = self._obligation.side or self._draw_side(coordinator)
        processes = tuple(
            item._replace(up=True)
            if p in side
            else crash_process(model, model.kinds[rounds.kind], item, disk=False, up=False)
            for p, item in enumerate(state.processes[0])
        )
        greatest_token = max((token for _, token in state.led), default=-1)
        environment = cluster.interpret(state) | {"coordinator": coordinator, "survives": side.__contains__}
        environment |= {GREATEST_TOKEN.name: greatest_token}
        everyone = rounds.setting.processes.get(rounds.kind)
        term = everyone[coordinator] if everyone else logic.apply("coordinator", rounds.sort)
        concrete = ConcreteRounds(replace(model, given=read_given_values(model, state)), side)
        mail: Mail = frozenset()
        states = [state._replace(processes=(processes,))]
        for length, round_ in enumerate(schedule, 1):
            view = rounds.run(schedule[:length], term)
            if everyone or (round_.kind, round_.at) != ("deliver", "coordinator"):
                processes, mail = concrete.run(processes, mail, round_, coordinator)
            elif view is not rounds.run(schedule[: length - 1], term):
                replies = sorted(item for item in mail if item[0][::2] == (round_.name, coordinator))
                count = self._choose_replies(view, [sender for (_, sender, _), _ in replies], environment, state)
                # The formulas ignore what the coordinator sends before the last reply, which the network may delay.
                processes, _ = concrete.run(processes, frozenset(replies[: max(count - 1, 0)]), round_, coordinator)
                processes, sent = concrete.run(processes, frozenset(replies[:count][-1:]), round_, coordinator)
                mail = frozenset((dict(mail.difference(replies[:count])) | dict(sent)).items())
            states.append(state._replace(processes=(processes,)))
        label = f"after the schedule `{', '.join(map(str, schedule))}` of {model.names[0][coordinator]}"
        try:
            encoded = self._read_state(rounds.run(schedule, term), state, environment)
        except MalformedStateError as problem:
            raise report_difference(cluster, 0, f"{label}, a well-formed state", str(problem), states[0]) from None
        if encoded != states[-1]:
            expected, actual = (describe_change(model, states[0], item) for item in (states[-1], encoded))
            raise report_difference(cluster, 0, f"{label}, {expected}", actual, states[0])
        if not self._reaches_goal(states, greatest_token) and self._evaluate(
            self._encode_success(schedule, term), environment
        ):
            line = 0 if self._obligation.claim is None else self._obligation.claim.span.line
            raise report_difference(cluster, line, f"{label}, the goal is not reached", "it is reached", states[0])

    def _draw_side(self, coordinator: int) -> tuple[int, ...]:
        claim, rng = self._obligation.claim, self.cluster.rng
        if claim is not None and (claim.quorum_of is None or claim.one_is_enough):
            return (coordinator,) if claim.quorum_of else tuple(range(GENERAL_SIZE))
        return tuple(p for p in range(GENERAL_SIZE) if p == coordinator or rng.random() < 0.7)

    def _choose_replies(self, view: View, senders: Sequence[int], environment: Environment, state: State) -> int:
        """Return how many replies a round delivers if they arrive in order, and record that in `environment`."""
        number = self._rounds.reply_numbers[view]
        for index, last in enumerate(senders or [environment["coordinator"]]):
            # The last reply is a name in the key of each remembered value, but the earlier ones are not.
            choice = {f"last-reply/{number}": last, f"earlier-reply/{number}": senders[:index].__contains__}
            trial = environment | choice | {SHARED_VALUES: environment[SHARED_VALUES].copy()}
            if self._evaluate(self._rounds.definitions[number], trial):
                environment |= trial
                return min(index + 1, len(senders))
        raise report_difference(self.cluster, 0, "the replies can arrive in order", "they cannot", state)

    def _read_state(self, view: View, before: State, environment: Environment) -> State:
        rounds = self._rounds
        everyone = rounds.setting.processes.get(rounds.kind)

        def read(symbol: str, *numbers: int) -> Any:
            if everyone:
                return self._evaluate(view(symbol, tuple([everyone[number] for number in numbers])), environment)
            places = {f"place-{index}": number for index, number in enumerate(numbers)}
            term = view(symbol, tuple([logic.apply(name, rounds.sort) for name in places]))
            return self._evaluate(term, environment | places)

        symbols = {symbol: partial(read, symbol) for symbol in rounds.process_symbols}
        return self.cluster.read_state(before, environment | symbols, symbols)

    def _reaches_goal(self, states: Sequence[State], greatest_token: int) -> bool:
        model, claim = self.cluster.model, self._obligation.claim
        if claim is not None:
            subjects = model.names[0] if claim.about else (None,)
            return any(
                all(evaluate(claim.expression, build_property_scope(model, state, me)) for me in subjects)
                for state in states
            )
        tokens = [[token for _, token in iter_leaders(model, state)] for state in states]
        keeps_leader = self._obligation.accepts_old_leader and greatest_token in tokens[0]
        return keeps_leader or any(token > greatest_token for group in tokens for token in group)

    def _evaluate(self, term: logic.Term, environment: Environment) -> Any:
        return evaluate_formula(self._convert(term), environment)

    def _convert(self, term: logic.Term) -> Formula:
        if term not in self._formulas:
            if term.operator in logic.QUANTIFIERS:
                variables = tuple((variable.name, variable.sort) for variable in term.arguments[:-1])
                formula = Formula(term.operator, (self._convert(term.arguments[-1]),), variables, is_shared=True)
            elif term.operator == "number" or term.name.startswith("unset/"):  # No step reads a missing message.
                formula = Formula(str(term.value))
            else:
                operands = tuple(map(self._convert, term.arguments))
                formula = Formula(term.name or term.operator, operands, is_shared=term.operator in ("ite", "and", "or"))
            self._formulas[term] = formula
        return self._formulas[term]
