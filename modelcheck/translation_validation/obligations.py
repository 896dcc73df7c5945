"""Build the goals that make generated Python equivalent to the spec, one for each thing that could differ."""

import ast
from collections.abc import Iterator, Mapping

from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_condition, encode_leadership
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    FALSE,
    TRUE,
    Term,
    apply,
    arithmetic,
    choice,
    conjunction,
    equal,
    implication,
    negation,
    number,
)
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import HandlerState, SendEffect
from oneleader.modelcheck.proof.trusted.encode.values import (
    Members,
    Symbolic,
    encode_columns,
    encode_equal_values,
    from_constant,
    make_founders_set,
)
from oneleader.modelcheck.translation_validation.effects import Effects, SymbolicSend
from oneleader.modelcheck.translation_validation.expressions import Module
from oneleader.modelcheck.translation_validation.protocol_steps import SymbolicResult
from oneleader.modelcheck.translation_validation.source import UnsupportedSourceError
from oneleader.modelcheck.translation_validation.statements import call
from oneleader.modelcheck.translation_validation.values import (
    AllProcesses,
    MessageValue,
    NoneValue,
    ObjectValue,
    OptionalObject,
    StringValue,
    TimerSet,
    Value,
    coerce_to_type,
)
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Assumption
from oneleader.spec.types import NAT, OptionType, ProcessType, SetType, Type, kind_of


@immutable
class PreState:
    """An arbitrary pre-state of a process, as represented for the spec (`spec_state`) and for Python (`state`)."""

    module: Module
    names: Names
    spec_state: HandlerState
    state: ObjectValue


def build_step_goals(
    both: PreState, meaning: SymbolicResult, result: Value, effects: Effects, may_be_none: bool
) -> list[Goal]:
    """Return the goals that a generated function has the same result and effects as the spec's step.

    If `may_be_none` is true, the function may return None when no handler accepts the event.
    """
    setting, kind = both.module.setting, both.module.kind
    taken: Term = TRUE
    if isinstance(result, NoneValue) and may_be_none:
        succeeds = negation(meaning.fails)
        return [
            Goal("fails", "the condition for a runtime error", equal(effects.fails, meaning.fails)),
            Goal("taken", "the enabling condition", implication(succeeds, negation(meaning.taken))),
        ]
    if isinstance(result, OptionalObject) and may_be_none:
        taken, result = result.when, result.instance
    if (
        not isinstance(result, ObjectValue)
        or result.class_name != "Step"
        or not effects.ended
        or not isinstance(state := result.attributes["state"], ObjectValue)
    ):
        raise UnsupportedSourceError(f"the return value of a step of {kind}")
    goals = [Goal("fails", "the condition for a runtime error", equal(effects.fails, meaning.fails))]
    succeeds = negation(meaning.fails)
    if may_be_none:
        goals.append(Goal("taken", "the enabling condition", implication(succeeds, equal(taken, meaning.taken))))
        succeeds = conjunction((succeeds, meaning.taken))
    for python, name in both.names.variables.items():
        value, type_ = state.attributes[python], setting.kinds[kind].variable(name).type
        fitted = coerce_to_type(setting, value, type_, ast.Pass())
        goals.append(
            Goal(
                f"variable-{name}",
                f"`{name}`",
                implication(succeeds, encode_equal_values(setting, meaning.values[name], fitted)),
            )
        )
    timers = state.attributes["armed"]
    if not isinstance(timers, TimerSet) or set(timers.armed) != set(meaning.armed):
        raise UnsupportedSourceError(f"the timers of {kind}")
    for timer, is_armed in meaning.armed.items():
        formula = implication(succeeds, equal(is_armed, timers.armed[timer]))
        goals.append(Goal(f"timer-{timer}", f"whether `{timer}` is armed", formula))
        done = (*effects.timers.get(timer, (FALSE, FALSE)), *effects.get_timer_origins(timer, list(meaning.armed)))
        alike = [equal(*pair) for pair in zip(meaning.timers[timer], done, strict=True)]
        formula = implication(succeeds, conjunction(alike))
        goals.append(Goal(f"told-{timer}", f"the operation on `{timer}`", formula))
    for position, ((timer, key), expected) in enumerate(meaning.elements.items()):
        pairs = zip(expected, effects.elements.get((timer, key), (FALSE, FALSE)), strict=True)
        formula = implication(succeeds, conjunction(equal(*pair) for pair in pairs))
        goals.append(Goal(f"told-element-{position}", f"the operation on `{timer}[{key!r}]`", formula))
    goals += [
        Goal(f"sent-{number}", f"what is sent to {receiver}", implication(succeeds, formula))
        for number, (receiver, formula) in enumerate(_same_sent(both.module, meaning.sent, effects.sent))
    ]
    return goals


def _same_sent(
    module: Module, spec_sends: tuple[SendEffect, ...], done: list[SymbolicSend]
) -> Iterator[tuple[str, Term]]:
    """Yield, for each receiver, the condition that it is sent the same messages in the same order.

    The order of sends to different receivers is not compared, because no process can observe it: a step is atomic,
    and the network orders messages only within one link.
    """
    setting = module.setting
    for kind, everyone in setting.processes.items():
        for process in everyone:
            expected = [
                (to, send.message, send.carries(process))
                for send in spec_sends
                if setting.messages[send.message].receiver == kind and (to := send.to(process)) is not FALSE
            ]
            sent = []
            for each in done:
                if each.kind == kind and (to := conjunction((each.path, each.to.has(process)))) is not FALSE:
                    parameters = _get_parameters(module, each.message)
                    carried = [(each.message.arguments[name], of) for name, of in parameters.items()]
                    columned = tuple(c for value, of in carried for c in encode_columns(setting, value, of))  # type: ignore[arg-type]
                    sent.append((to, each.message.name, columned))
            if expected or sent:
                yield repr(process), _same_order(expected, sent)


type GuardedMessage = tuple[Term, str, tuple[Term, ...]]
"""The condition under which a message is sent, its name and its arguments."""


def _same_order(expected: list[GuardedMessage], sent: list[GuardedMessage]) -> Term:
    """Return the condition that two lists of conditional sends produce the same sequence of messages."""

    def alike(one: GuardedMessage, other: GuardedMessage) -> Term:
        if one[1] != other[1]:
            return FALSE
        return conjunction(equal(a, b) for a, b in zip(one[2], other[2], strict=True))

    if [one[1] for one in expected] == [one[1] for one in sent]:
        pairs = zip(expected, sent, strict=True)
        return conjunction(conjunction((equal(a[0], b[0]), implication(a[0], alike(a, b)))) for a, b in pairs)
    ranks, total = _count_preceding(expected)
    other_ranks, other_total = _count_preceding(sent)
    claims = [equal(total, other_total)]
    for one, rank in zip(expected, ranks, strict=True):
        for other, other_rank in zip(sent, other_ranks, strict=True):
            both = conjunction((one[0], other[0], equal(rank, other_rank)))
            claims.append(implication(both, alike(one, other)))
    return conjunction(claims)


def _count_preceding(listed: list[GuardedMessage]) -> tuple[list[Term], Term]:
    """Return the number of messages sent before each entry, and the total."""
    ranks: list[Term] = []
    total = number(0)
    for is_sent, _, _ in listed:
        ranks.append(total)
        total = arithmetic("+", total, choice(is_sent, number(1), number(0)))
    return ranks, total


def _get_parameters(module: Module, message: MessageValue) -> Mapping[str, Type]:
    return next(parameters for name, parameters in module.messages.values() if name == message.name)


def build_leader_goals(both: PreState) -> list[Goal]:
    """Return the goals that `leader` agrees with the spec on whether a process leads, and on its token."""
    setting, kind, me = both.module.setting, both.module.kind, both.spec_state.me
    effects = Effects()
    result = call(both.module, "leader", [me, AllProcesses(), both.state], effects)
    leader = setting.protocol.leader
    if leader is None or leader.kind != kind:
        return [Goal("leads", "whether it leads", TRUE if isinstance(result, NoneValue) else FALSE)]
    holds, token = encode_leadership(setting, base_view(setting), me)
    fitted = coerce_to_type(setting, result, OptionType(NAT), ast.Pass())
    assert not isinstance(fitted, Term | Members)
    given, value = fitted.is_present, fitted.value  # type: ignore[union-attr]
    alike = conjunction((equal(given, holds), implication(holds, equal(value, token))))
    return [
        Goal("fails", "the condition for a runtime error", negation(effects.fails)),
        Goal("leads", "the leader's token", alike),
    ]


def build_quorum_goals(both: PreState, some: Symbolic) -> list[Goal]:
    """Return the goals that `is_quorum` agrees with the spec's quorum, which is a majority by default."""
    setting, kind = both.module.setting, both.module.kind
    effects = Effects()
    own = find_local_quorum(setting.protocol) is not None
    result = call(
        both.module, "is_quorum", [AllProcesses(), some, both.state] if own else [AllProcesses(), some], effects
    )
    type_ = SetType(ProcessType(kind))
    quorum = next(
        (
            definition
            for definition in setting.protocol.definitions
            if definition.name in ("quorum", f"quorum:{kind}") and [p.type for p in definition.parameters] == [type_]
        ),
        None,
    )
    if quorum is None or not isinstance(result, Term) or result.sort != BOOL:
        raise UnsupportedSourceError(f"the quorum definition of {kind}")
    me = apply("me", process_sort(kind))
    scope = Scope(setting, base_view(setting), me, {quorum.parameters[0].identity: some})
    return [
        Goal("fails", "the condition for a runtime error", negation(effects.fails)),
        Goal("quorum", "the quorum definition", equal(encode_condition(quorum.body, scope), result)),
    ]


def build_assumption_goals(both: PreState, assumption: Assumption) -> list[Goal]:
    """Return the goals that `meets_assumption` agrees with one of the spec's assumptions."""
    setting, effects = both.module.setting, Effects()
    result = call(both.module, "meets_assumption", [AllProcesses(), StringValue(assumption.name)], effects)
    if not isinstance(result, Term) or result.sort != BOOL:
        raise UnsupportedSourceError(f"the assumption `{assumption.name}`")
    meaning = encode_condition(assumption.expression, Scope(setting, base_view(setting), None, {}))
    return [
        Goal("fails", "the condition for a runtime error", negation(effects.fails)),
        Goal("assumption", "the assumption", equal(meaning, result)),
    ]


def build_restart_goals(both: PreState) -> list[Goal]:
    """Return the goals that a restart keeps exactly the durable variables and constants, and initial values are right.

    The initial value of a `given` constant is a placeholder, which the runtime replaces with the configured one.
    """
    setting, kind = both.module.setting, both.module.kind
    goals: list[Goal] = []
    for function, is_new in (("restarted", False), ("initial", True)):
        given: list[Value] = [AllProcesses()] if is_new else [AllProcesses(), both.state]
        effects = Effects()
        state = call(both.module, function, given, effects)
        goals.append(Goal(f"{function}-fails", "the condition for a runtime error", negation(effects.fails)))
        if not isinstance(state, ObjectValue) or state.class_name != "State":
            raise UnsupportedSourceError(f"the return value of `{function}`")
        for python, name in both.names.variables.items():
            variable = setting.kinds[kind].variable(name)
            expected = (
                both.spec_state.values[name]
                if variable.survives(disk_loss=False) and not is_new
                else make_founders_set(kind_of(variable.type))
                if variable.founders
                else from_constant(variable.initial, variable.type)
            )
            fitted = coerce_to_type(setting, state.attributes[python], variable.type, ast.Pass())
            goals.append(
                Goal(f"{function}-{name}", f"`{name}` in `{function}`", encode_equal_values(setting, expected, fitted))
            )
        timers = state.attributes["armed"]
        off = isinstance(timers, Members) and not timers.kind
        goals.append(Goal(f"{function}-timers", f"the set of timers in `{function}`", TRUE if off else FALSE))
    return goals
