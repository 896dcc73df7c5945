"""Show that a goal is unreachable whatever lies beyond the bounds, by thread-modular over-approximation.

If numbers can grow or a sender can retry forever, every search ends at a bound. `analysis.local_reachability` instead
computes the local states of each process on its own, letting any message that can be sent arrive any number of times
and in any order. That does not depend on the bounds or on the capacity of channels. A goal that is false in every
combination of these local states is unreachable. Otherwise nothing is known.

The first attempt treats every number as unknown, which is cheap. The second keeps the numbers within the bounds exact,
which shows dead ends that depend on a comparison, such as a node that rejects every message from an older term.
"""

from collections.abc import Collection, Iterator, Mapping
from dataclasses import replace
from itertools import product
from math import prod

from oneleader.modelcheck.analysis.local_reachability import AbstractState, may_hold
from oneleader.modelcheck.analysis.partial_eval import UNKNOWN
from oneleader.modelcheck.analysis.possible_effects import AnalysisLimitError
from oneleader.modelcheck.liveness.models.live_messages import LiveMessages
from oneleader.modelcheck.liveness.models.model_preparation import remove_inputs
from oneleader.modelcheck.semantics.evaluate import Scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.modelcheck.semantics.reference import process_state
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import Value

MAX_COMBINATIONS = 4_000
"""The maximum number of combinations of local states in which the goal is evaluated."""


class UnreachabilityAnalysis:
    """Tries to show that a goal is unreachable after faults stop, in a model that is prepared for the property.

    The inputs in `withheld` and those that the property excludes are not called after faults stop.
    """

    def __init__(self, model: Model, claim: ir.Property, withheld: Collection[str] = ()) -> None:
        self.model = remove_inputs(model, claim.without_inputs.union(withheld))
        self.claim = claim
        self.live = LiveMessages(model)  # The withheld inputs may have been called earlier.
        parts = list(walk_with_callees(model.protocol, claim))
        self.read = frozenset(part.variable for part in parts if isinstance(part, ir.Read))
        self.reads_timers = any(isinstance(part, ir.IsArmed) for part in parts)
        self.reads_up = any(isinstance(part, ir.IsUp) for part in parts)
        self.reads_more = any(
            isinstance(part, ir.MessageQuantification | ir.LeaderQuantification | ir.Next) for part in parts
        )

    def is_unreachable(self, state: State, gone: Collection[Name] = ()) -> bool:
        """Return whether the goal is provably false in `state` and in all states that can follow it.

        The processes in `gone` are permanently down and disconnected.
        """
        side = frozenset(name for names in self.model.names for name in names if name not in gone)
        if self.reads_more or self.model.protocol.clocks is not None:  # clocks advance without any handler running
            return False
        if self.reads_up and not all(process_state(self.model, state, name).up for name in side):
            return False
        packets = frozenset(
            packet for packet in self.live.drop_dead_messages(state).packets if packet.sender not in gone
        )
        links = frozenset(link for link in state.links if link.sender not in gone)
        state = state._replace(packets=packets, links=links)
        largest = max((*self.model.caps.variables.values(), *self.model.caps.arguments.values()), default=-1)
        return any(self._excludes_goal(state, side, exact_up_to) for exact_up_to in sorted({-1, largest}))

    def _excludes_goal(self, state: State, side: frozenset[Name], exact_up_to: int) -> bool:
        """Return whether the goal is false in every combination of local states. Stop at the first that may be true."""
        seen: dict[Name, set[AbstractState]] = {name: set() for name in sorted(side)}

        def may_complete_goal(name: Name, held: AbstractState) -> bool:
            visible = self._project(name, held)
            if visible in seen[name]:
                return False
            seen[name].add(visible)
            if prod(map(len, seen.values())) > MAX_COMBINATIONS:
                raise AnalysisLimitError
            choices = ({visible} if other == name else local_states for other, local_states in seen.items())
            return any(self._may_hold(state, dict(zip(seen, chosen, strict=True))) for chosen in product(*choices))

        if not side:
            return not self._may_hold(state, {})
        try:
            return may_hold(self.model, side, state, may_complete_goal, exact_up_to) is not None
        except AnalysisLimitError:
            return False

    def _project(self, name: Name, held: AbstractState) -> AbstractState:
        """Project a local state onto the variables and timers that the goal reads."""
        variables = self.model.kinds[name.kind].variables
        values = (v if of.name in self.read else UNKNOWN for of, v in zip(variables, held.values, strict=True))
        return AbstractState(tuple(values), held.armed if self.reads_timers else ())

    def _may_hold(self, state: State, chosen: Mapping[Name, AbstractState]) -> bool:
        """Return whether the goal may be true if the processes have the chosen local states."""

        def read(name: Name, variable: str) -> Value:
            values = chosen[name].values if name in chosen else process_state(self.model, state, name).values
            value = values[self.model.variable_index[name.kind, variable]]
            if value is UNKNOWN:
                raise KeyError(variable)
            return value

        if self.reads_timers:
            processes = tuple(
                tuple(
                    process._replace(armed=chosen[name].armed) if name in chosen else process
                    for name, process in zip(names, of_kind, strict=True)
                )
                for names, of_kind in zip(self.model.names, state.processes, strict=True)
            )
            state = state._replace(processes=processes)
        about = self.claim.about
        subjects = [None] if about is None else list(self.model.names[self.model.kind_index[about]])
        scopes = (Scope(self.model, read, subject, {}, state) for subject in subjects)
        return all(_truth(self.claim.expression, scope) is not False for scope in scopes)


def _truth(expression: ir.Expression, scope: Scope) -> Value:
    """Evaluate a condition in three-valued logic. The result is `UNKNOWN` if it may depend on an unknown value."""
    try:
        return bool(evaluate(expression, scope))
    except KeyError:  # it reads an unknown variable or local
        pass
    match expression:
        case ir.Not(operand):
            value = _truth(operand, scope)
            return UNKNOWN if value is UNKNOWN else not value
        case ir.Logical(ir.Connective.IMPLIES, left, right):
            return _combine_truths((_truth(ir.Not(left), scope), _truth(right, scope)), True)
        case ir.Logical(connective, left, right):
            return _combine_truths((_truth(left, scope), _truth(right, scope)), connective is ir.Connective.OR)
        case ir.Quantification(quantifier, variable, domain, body):
            try:
                elements = evaluate(domain, scope)
            except KeyError:
                return UNKNOWN
            bound = (replace(scope, locals={**scope.locals, variable.identity: element}) for element in elements)
            return _combine_truths((_truth(body, inner) for inner in bound), quantifier is ir.Quantifier.EXISTS)
        case ir.Apply(name, None, ()):
            return _truth(scope.model.definitions[name].body, replace(scope, locals={}))
        case _:
            return UNKNOWN


def _combine_truths(values: Iterator[Value] | tuple[Value, ...], settles: bool) -> Value:
    """Return the three-valued disjunction of the values if `settles` is true, and otherwise their conjunction."""
    distinct = set(values)
    if settles in distinct:
        return settles
    return UNKNOWN if UNKNOWN in distinct else not settles
