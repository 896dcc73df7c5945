"""Build the obligations that the runs of a spec can be sorted.

They are about the original steps (condition 16). They may assume the invariant, because each step of a run starts at
the end of a shorter run, for which the invariant is already established.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import base_view, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.keys import Keys
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import SendEffect
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit, actor_term

PREFIX = "sorting-"
"""The name prefix of these obligations."""
CLOCKS_START_EQUAL = "sorting-clocks-start-equal"
CLOCK_DOES_NOT_FALL = "sorting-clock-does-not-fall"
SENDS_ARE_IN_ORDER = "sorting-sends-are-in-order"


def require_equal_start(keys: Keys, initial: Obligation) -> Obligation:
    """Return the obligation of condition 3, with the hypotheses and declarations of the `initial` one."""
    setting = keys.setting
    start, _ = initial_view(setting)
    first = keys.order.clocks[0]
    someone = actor_term(first.kind)
    common = start(first.symbol, (someone,))

    def is_common(kind: str, symbol: str) -> logic.Term:
        return setting.every(kind, lambda process: logic.equal(start(symbol, (process,)), common))

    formula = logic.conjunction(is_common(clock.kind, clock.symbol) for clock in keys.order.all_clocks)
    goal = Goal(CLOCKS_START_EQUAL, "all clocks start with the same value", formula)
    functions = (*initial.functions, (someone.name, (), someone.sort))
    title = "runs can be sorted from the initial state"
    return Obligation(f"{PREFIX}initial", title, initial.hypotheses, None, (goal,), functions)


def iter_step_conditions(
    keys: Keys, hypotheses: tuple[Goal, ...], steps: Sequence[tuple[Unit, Unit]]
) -> Iterator[Obligation]:
    """Yield the obligations of conditions 4, 8 and 9. Each of the `steps` is paired with its unconditional form."""
    before = base_view(keys.setting)
    for number, (unit, unconditional) in enumerate(steps, start=1):
        if not unit.has_actor:
            continue
        key = keys.read_key(unconditional)
        earlier = before(keys.find_clock(unconditional).symbol, (actor_term(unit.actor),))
        goals = [Goal(CLOCK_DOES_NOT_FALL, "the step does not lower its clock", logic.at_most(earlier, key))]
        if unit.sent:
            formula = logic.conjunction(_is_in_order(keys, unit, key, sending) for sending in unit.sent)
            goals.append(Goal(SENDS_ARE_IN_ORDER, "each stamp is the sender's clock, and no reply is later", formula))
        succeeding = replace(unit, enabled=logic.conjunction((unit.enabled, logic.negation(unit.fails))))
        title = f"runs can be sorted with: {unit.name}"
        yield Obligation(f"{PREFIX}{number:02}", title, hypotheses, succeeding, tuple(goals))


def refuse_initial_requests(keys: Keys, units: Sequence[Unit]) -> None:
    """Check condition 11. The obligations about steps say nothing about a request that is there from the start."""
    setting = keys.setting
    start, _ = initial_view(setting)
    for unit in units:
        if unit.arrival is not None and any(sending.message in keys.order.replies for sending in unit.sent):
            symbol = setting.symbols[f"sent/{unit.arrival.message}"]
            if start(symbol.name, tuple(fresh_variable("x", sort) for sort in symbol.arguments)) is not logic.FALSE:
                raise UnprovableError(f"sorted runs with a reply to `{unit.arrival.message}`, which `on start` sends")


def _is_in_order(keys: Keys, unit: Unit, key: logic.Term, sending: SendEffect) -> logic.Term:
    """Return the formula that a stamped message carries the key, or that a reply is no later than its request."""
    order = keys.order
    request = unit.arrival

    def holds_for(receiver: logic.Term) -> logic.Term:
        if order.find_stamp(sending.message) is not None:
            return logic.equal(keys.read_stamp(sending.message, sending.carries(receiver)), key)
        if sending.message not in order.replies:
            return logic.TRUE
        if request is None or order.find_stamp(request.message) is None or request.sender.sort != receiver.sort:
            return logic.FALSE
        is_timely = logic.at_most(key, keys.read_stamp(request.message, request.columns))
        return logic.conjunction((logic.equal(receiver, request.sender), is_timely))

    kind = keys.setting.messages[sending.message].receiver
    return keys.setting.every(kind, lambda receiver: logic.implication(sending.to(receiver), holds_for(receiver)))
