"""Number the actions of a model, so that steps can be labelled for fairness assumptions.

The low 24 bits of a label are the action's number. The next bits are its sort, in the order in which a liveness search
tries them, so that deliveries come before timeouts. The remaining bits record which epochs the step shifted.
"""

from collections.abc import Sequence
from dataclasses import replace
from enum import IntEnum
from math import prod

from oneleader.modelcheck.native.states.state_layout import Layout, UnsupportedModelError
from oneleader.modelcheck.semantics.model import Model, Name, Step, StepKind
from oneleader.spec.environment import find_step
from oneleader.spec.immutable import immutable
from oneleader.spec.types import Value

SORT_BITS, SHIFT_BITS = 24, 27


class ActionKind(IntEnum):
    DELIVER = 0
    RETURN = 1
    REQUEST = 2
    TIMEOUT = 3
    FAULT = 4


@immutable
class Action:
    """An action, the unit to which fairness applies.

    `name` is the message, timer, action or input. Deliveries with different senders or arguments are different actions,
    but an input is one action for all its arguments. The timeout of an indexed timer has its index as the `sender`.
    Fields that do not apply are empty.
    """

    sort: ActionKind
    name: str = ""
    process: Name | None = None
    sender: Name | None = None
    arguments: tuple[Value, ...] = ()


RECOVER, HEAL, TICK = "recover", "heal", "tick"


def list_actions(layout: Layout) -> tuple[Action, ...]:
    """Return all actions of a model, in the order of their numbers.

    Raises UnsupportedModelError if there are too many.
    """
    model = layout.model
    actions = []
    for sending in layout.sendings:
        message = sending.message
        senders, receivers = (
            model.names[model.kind_index[kind_name]] for kind_name in (message.sender, message.receiver)
        )
        combinations = prod(layout.argument_size(message, position) for position in range(len(message.parameters)))
        if combinations * len(senders) * len(receivers) > 1 << 16:
            raise UnsupportedModelError(
                f"the message {message.name} has {combinations} possible values, too many for the native engine"
            )
        for index in range(combinations):
            arguments = layout.arguments(message, layout.argument_codes(message, index))
            for sender in senders:
                actions += [Action(ActionKind.DELIVER, message.name, to, sender, arguments) for to in receivers]
    for kind, names in zip(model.protocol.kinds, model.names, strict=True):
        for timer in kind.timers:
            keys = [None] if timer.index is None else model.names[model.kind_index[timer.index]]
            actions += [Action(ActionKind.TIMEOUT, timer.name, name, key) for key in keys for name in names]
        for event in model.spontaneous[kind.name]:
            actions += [Action(ActionKind.REQUEST, event.name, name) for name in names]
        actions += [Action(ActionKind.RETURN, RECOVER, name) for name in names]
    return (*actions, Action(ActionKind.RETURN, HEAL), Action(ActionKind.FAULT), Action(ActionKind.FAULT, TICK))


def labels_of(actions: Sequence[Action]) -> dict[tuple[ActionKind, str, str], int]:
    """Return the first label of each group of actions that differ only in process indices and arguments.

    The key is (sort, name, process type). The process type is empty for actions of the environment.
    """
    labels: dict[tuple[ActionKind, str, str], int] = {}
    for number, action in enumerate(actions):
        kind = action.process.kind if action.process is not None else ""
        labels.setdefault((action.sort, action.name, kind), int(action.sort) << SORT_BITS | number)
    return labels


def action_of(model: Model, step: Step) -> Action:
    """Return the action of a step of the reference semantics."""
    match step.kind:
        case StepKind.DELIVER | StepKind.DELIVER_AND_KEEP:
            assert step.packet is not None
            packet = step.packet
            return Action(ActionKind.DELIVER, packet.message, packet.receiver, packet.sender, packet.arguments)
        case StepKind.TIMEOUT:
            assert step.process is not None
            is_indexed = model.kinds[step.process.kind].timer(step.name).index is not None
            return Action(ActionKind.TIMEOUT, step.name, step.process, step.chosen[0] if is_indexed else None)
        case StepKind.ACTION | StepKind.INPUT:
            return Action(ActionKind.REQUEST, step.name, step.process)
        case StepKind.RECOVER | StepKind.RESUME:  # A process is never both down and paused.
            return Action(ActionKind.RETURN, RECOVER, step.process)
        case StepKind.HEAL:
            return Action(ActionKind.RETURN, HEAL)
        case StepKind.TICK:
            return Action(ActionKind.FAULT, TICK)
        case StepKind.LOSE:
            return Action(ActionKind.FAULT)
        case _ if find_step(step.kind.value) is not None:
            return Action(ActionKind.FAULT)
        case _:
            raise TypeError(f"no action: {step.kind}")


def without_arguments(action: Action) -> Action:
    return replace(action, arguments=())
