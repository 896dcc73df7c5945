"""Model the calls that a bound on an argument leaves out as steps that exceed a bound.

A search offers no argument above its bound, so an application that has used the largest one seems to fall silent. A
property of every run must not hold for that reason. The model built here has one more step wherever a larger argument
may have an effect. That step exceeds the bound of an added variable, so a search sees that the run is cut short.

An argument needs no such step in two cases:

- Its input has no influence: it sends nothing, touches no timer, and assigns nothing that the property, another
  handler or `quorum` reads. Its calls can then be left out of a run.
- Its largest value stands for all larger ones (see `find_restrictive_input_caps`), and a fair run stays fair when they
  are replaced with it. Fairness counts only steps that change the state, and applies to each distinct message. So no
  fair step may overwrite one large number with another, and merging the messages that carry one must not matter.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from functools import partial, reduce
from typing import assert_never

from oneleader.modelcheck.analysis.number_bounds import (
    derive_caps,
    find_restrictive_input_caps,
)
from oneleader.modelcheck.liveness.models.model_preparation import raise_caps
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.input_flow import find_nat_parameters, find_uses
from oneleader.spec.fairness import ActionClass, Strength
from oneleader.spec.traversal import find_reads, inline_definitions, list_free_locals, walk_with_callees
from oneleader.spec.types import BOOL, NAT, NUMBER, is_number

TRUE, FALSE = ir.Constant(True, BOOL), ir.Constant(False, BOOL)
OUT_OF_BOUNDS = ir.Constant(1_000, NAT)
"""No search raises a bound by this much."""
FAR_HIGHER = 10_000
"""No check can try this many arguments."""
LESS = (ir.Comparison.LESS, ir.Comparison.LESS_EQUAL)
GREATER = (ir.Comparison.GREATER, ir.Comparison.GREATER_EQUAL)

type ArgumentCaps = Mapping[tuple[str, str], int]


def find_cutting_caps(model: Model, claim: ir.Property, raised_by: int) -> ArgumentCaps:
    """Return the caps of the arguments for which a larger value may keep a run from the goal."""
    if not model.caps.inputs:
        return {}
    protocol = model.protocol.written or model.protocol
    caps = find_restrictive_input_caps(model, claim, raised_by)
    if claim.kind is ir.PropertyKind.LEADS_TO:
        tried = raise_caps(model, raised_by).inputs
        caps |= {place: cap for place, cap in tried.items() if _affects_fairness(model, place, cap)}
    read = find_reads(model.protocol, claim)
    return {place: cap for place, cap in caps.items() if _has_influence(protocol, place, read)}


def exceeds_any_bound(model: Model, claim: ir.Property, raised_by: int, caps: ArgumentCaps) -> bool:
    """Return whether each of the cutting caps would still cut the same steps if it were far higher."""
    written = model.protocol.written or model.protocol
    for place, cap in caps.items():
        for handler, parameter in _list_handlers(written, place):
            if len({_Weakening(written, parameter, limit).may_run(handler) for limit in (cap, cap + 1)}) > 1:
                return False
    limits = {**model.caps.attainable, **{place: cap + FAR_HIGHER for place, cap in caps.items()}}
    bounds = tuple(ir.Bound(*place, limit) for place, limit in limits.items())
    raised = replace(model, caps=derive_caps(model.caps, model.protocol, model.sizes, bounds))
    return caps.keys() <= find_cutting_caps(raised, claim, raised_by).keys()


def list_blocking_input_bounds(model: Model, claim: ir.Property, raised_by: int) -> tuple[str, ...]:
    """Return the bounds of the arguments for which a larger value may lead to the goal."""
    if not model.caps.inputs:
        return ()
    bounds = (f"{name} <= {cap}" for (_, name), cap in find_restrictive_input_caps(model, claim, raised_by).items())
    return tuple(bound for bound in bounds if bound.partition(".")[0] not in claim.without_inputs)


def has_fair_inputs(model: Model) -> bool:
    promises = model.protocol.fairness.promises if model.protocol.fairness is not None else ()
    return any(promise.what is ActionClass.INPUT for promise in promises)


def add_untried_calls(model: Model, caps: ArgumentCaps) -> Model:
    """Return the model with a step that exceeds a bound wherever an argument above its cap may have an effect."""
    written = model.protocol.written or model.protocol
    name = "untried"
    while name in written.source.text:
        name += "_call"
    guards: dict[str, list[ir.Expression]] = {}
    for place, cap in caps.items():
        for handler, parameter in _list_handlers(written, place):
            guards.setdefault(handler.kind, []).append(_Weakening(written, parameter, cap).may_run(handler))
    # With a parameter, no fairness assumption turns the input into a timer.
    event = ir.OnInput(name, (ir.Local(0, name, BOOL),))
    body = (ir.Assign(name, None, OUT_OF_BOUNDS),)
    added = (ir.Handler(kind, event, _disjoin(own), body, len(written.points)) for kind, own in guards.items())
    variable = ir.Variable(name, NAT, 0, durable=False)
    protocol = replace(
        written,
        kinds=tuple(
            replace(kind, variables=(*kind.variables, variable)) if kind.name in guards else kind
            for kind in written.kinds
        ),
        handlers=(*written.handlers, *added),
        points=(*written.points, ir.CoveragePoint("an argument exceeds its bound", True)),
    )
    limits = {**model.caps.declared, **{(kind, name): 0 for kind in guards}}
    extended = derive_caps(
        model.caps, protocol, model.sizes, tuple(ir.Bound(*place, limit) for place, limit in limits.items())
    )
    return replace(model, protocol=with_time(protocol, model.network, model.faults), caps=extended)


def _list_handlers(protocol: ir.Protocol, place: tuple[str, str]) -> list[tuple[ir.Handler, ir.Local]]:
    return [
        (handler, parameter)
        for handler in protocol.handlers
        if isinstance(handler.event, ir.OnInput)
        for parameter in handler.event.parameters
        if (handler.kind, handler.event.qualify(parameter)) == place
    ]


def _has_influence(protocol: ir.Protocol, place: tuple[str, str], observed: set[tuple[str, str]]) -> bool:
    """Return whether an input does more than assign variables that neither the goal nor another handler reads."""
    own = tuple(handler for handler, _ in _list_handlers(protocol, place))
    read = observed | find_reads(protocol, tuple(handler for handler in protocol.handlers if handler not in own))
    read |= find_reads(protocol, tuple(item for item in protocol.definitions if item.name == "quorum"))
    return any(
        isinstance(node, ir.Send | ir.Broadcast | ir.Reset | ir.Stop)
        or (isinstance(node, ir.Assign) and (place[0], node.variable) in read)
        for node in walk_with_callees(protocol, own)
    )


def _affects_fairness(model: Model, place: tuple[str, str], cap: int) -> bool:
    """Return whether fairness can tell the largest argument from a larger one."""
    protocol, bounded = model.protocol, model.caps.declared
    uses = find_uses(protocol, find_nat_parameters(protocol)[place], bounded)
    copies = set(uses.variables) - bounded.keys()
    fair = [handler for handler in protocol.handlers if _list_strengths(protocol, handler.event)]
    return _tells_messages_apart(model, uses.messages) or any(
        not (isinstance(node.value, ir.Constant) and (node.value.value is None or node.value.value < cap))
        for handler in fair
        for node in walk_with_callees(protocol, handler)
        if isinstance(node, ir.Assign) and (handler.kind, node.variable) in copies
    )


def _tells_messages_apart(model: Model, messages: frozenset[str]) -> bool:
    """Return whether a fair run can become unfair if the messages with large numbers are merged.

    A message that is never lost stays in flight until it arrives, so its fairness implies that of the merged message.
    A step that sends a new message may change nothing after the merge. That is harmless under weak fairness if the step
    has only one outcome, because it is then disabled too. A relayed message can also keep timers waiting.
    """
    protocol, network, fairness = model.protocol, model.network, model.protocol.fairness
    if fairness is None:
        return False
    is_lossy = network.loss and not network.is_growing_set and not fairness.calm
    received = (item.event for item in protocol.handlers if isinstance(item.event, ir.OnMessage))
    if is_lossy and any(_list_strengths(protocol, event) for event in received if event.message in messages):
        return True
    for handler in protocol.handlers:
        sends = (node for node in walk_with_callees(protocol, handler) if isinstance(node, ir.Send | ir.Broadcast))
        is_relay = isinstance(handler.event, ir.OnMessage)
        # Any other step that adds to a queue changes the state.
        if (is_relay or network.is_growing_set) and any(send.message in messages for send in sends):
            strengths = _list_strengths(protocol, handler.event)
            has_choice = handler.choices or (isinstance(handler.event, ir.OnInput) and handler.event.parameters)
            if Strength.STRONG in strengths or (strengths and has_choice) or (is_relay and fairness.apart):
                return True
    return False


def _list_strengths(protocol: ir.Protocol, event: ir.Event) -> list[Strength]:
    """Return the strength of each fairness assumption about an event."""
    match event:
        case ir.OnInput(name):
            what = ActionClass.INPUT
        case ir.OnAction(name):
            what = ActionClass.ACTION
        case ir.OnTimeout(name):
            what = ActionClass.TIMEOUT
        case ir.OnMessage(name):
            what = ActionClass.DELIVERY
        case ir.OnStart():
            return []  # A recovery changes the state in any case.
        case _:
            assert_never(event)
    promises = protocol.fairness.promises if protocol.fairness is not None else ()
    return [promise.strength for promise in promises if promise.what is what and promise.name in ("", name)]


def _disjoin(conditions: Iterable[ir.Expression]) -> ir.Expression:
    start: ir.Expression = FALSE
    return reduce(partial(ir.Logical, ir.Connective.OR), conditions, start)


class _Weakening:
    """Derives necessary conditions that mention no argument, given that one parameter exceeds its cap."""

    def __init__(self, protocol: ir.Protocol, parameter: ir.Local, cap: int) -> None:
        self._protocol, self._parameter, self._cap = protocol, parameter, cap

    def may_run(self, handler: ir.Handler) -> ir.Expression:
        return self._may_enter(handler.guard, handler.body)

    def _may_enter(self, condition: ir.Expression | None, body: tuple[ir.Statement, ...]) -> ir.Expression:
        """Return when a block may have its first effect. Until then, its conditions see the state before the call."""
        effects = (
            _disjoin(self._may_enter(arm.condition, arm.body) for arm in item.arms) if isinstance(item, ir.If) else TRUE
            for item in body
            if not isinstance(item, ir.Pass | ir.Let)
        )
        entered = self._may_be(True, inline_definitions(condition or TRUE, self._protocol, keep=("quorum",)))
        return ir.Logical(ir.Connective.AND, entered, _disjoin(effects))

    def _may_be(self, value: bool, condition: ir.Expression) -> ir.Expression:
        if not list_free_locals(condition):
            return condition if value else ir.Not(condition)
        if isinstance(condition, ir.Not):
            return self._may_be(not value, condition.operand)
        if isinstance(condition, ir.Logical):
            left = self._may_be(value != (condition.connective is ir.Connective.IMPLIES), condition.left)
            needs_both = value == (condition.connective is ir.Connective.AND)
            connective = ir.Connective.AND if needs_both else ir.Connective.OR
            return ir.Logical(connective, left, self._may_be(value, condition.right))
        if isinstance(condition, ir.Compare) and value:
            sides = condition.left, condition.right
            for (own, other), below in ((sides, LESS), (sides[::-1], GREATER)):
                is_limit = own == self._parameter and condition.comparison in (*below, ir.Comparison.EQUAL)
                if is_limit and is_number(other.type) and not list_free_locals(other):
                    least = ir.Constant(self._cap + 1 + (condition.comparison is below[0]), NUMBER)
                    return ir.Compare(ir.Comparison.GREATER_EQUAL, other, least)
        return TRUE
