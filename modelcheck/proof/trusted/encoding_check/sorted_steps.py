"""Compare the steps of sorted runs with the original steps, which are compared with the reference semantics."""

from collections.abc import Iterator
from functools import cache

from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.keys import Keys
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Clock, Order
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.rule import sort_step
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import SHARED_VALUES, evaluate_formula
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Environment, Script
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.proof.trusted.encoding_check.mismatch import describe_change, report_difference
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import Selection
from oneleader.modelcheck.proof.trusted.encoding_check.scripts import Scripts
from oneleader.modelcheck.proof.trusted.encoding_check.steps import apply_definitions, find_line, iter_encoded_steps
from oneleader.modelcheck.semantics.model import Model, Name, ProcessState, State


class SortedSteps:
    """The formulas of the sorted steps of a setting. Raises UnprovableError."""

    def __init__(self, scripts: Scripts, order: Order) -> None:
        setting = scripts.setting
        self._scripts = scripts
        self._keys = Keys(setting, order)
        self._units = encode_steps(setting, base_view(setting), is_unconditional=True)
        self._read_step = cache(self._read_sorted_step)

    def iter_variants(self, model: Model, state: State, selection: Selection) -> Iterator[State]:
        """Yield a state, and then one for each actor in which no other process is ahead. Few steps are in order."""
        yield state
        clocks = {(clock.kind, clock.variable) for clock in self._keys.order.all_clocks}

        def rewind(name: Name, process: ProcessState) -> ProcessState:
            pairs = zip(model.kinds[name.kind].variables, process.values, strict=True)
            return process._replace(values=tuple(0 if (name.kind, item.name) in clocks else old for item, old in pairs))

        for actor in selection.actors:
            groups = (zip(names, group, strict=True) for names, group in zip(model.names, state.processes, strict=True))
            rewound = (tuple(own if name == actor else rewind(name, own) for name, own in group) for group in groups)
            yield state._replace(processes=tuple(rewound))

    def compare(self, cluster: Interpretation, state: State, selection: Selection) -> None:
        """Require each step that is in order to be a sorted step, and also without its message if that may be early."""
        model = cluster.model
        for transition, index, environment in iter_encoded_steps(self._scripts, cluster, state, selection):
            if transition.actor is None or transition.after is None:
                continue
            unit = self._units[index]
            key = _read_clock(model, transition.after, self._keys.find_clock(unit))[transition.actor.number]
            is_in_order = all(max(_read_clock(model, state, clock)) <= key for clock in self._keys.order.all_clocks)
            cases = [(environment, is_in_order)]
            if unit.arrival is not None:
                unsent: Environment = environment | {f"sent/{unit.arrival.message}": frozenset()}
                cases.append((unsent, is_in_order and self._may_be_early(unit, environment, key)))
            for symbols, is_expected in cases:
                after = self._take(cluster, index, symbols | {SHARED_VALUES: {}}, state)
                expected = transition.after if is_expected else None
                is_whole = symbols is environment
                if after != expected and (
                    is_whole or not after or not expected or after.processes != expected.processes
                ):
                    texts = (_describe(model, unit, state, item) for item in (expected, after))
                    raise report_difference(cluster, find_line(unit), next(texts), next(texts), state)

    def _may_be_early(self, unit: Unit, environment: Environment, key: int) -> bool:
        assert unit.arrival is not None
        message = unit.arrival.message
        if self._keys.order.find_stamp(message) is None:
            return message not in self._keys.order.replies
        stamp: int = environment[self._keys.read_stamp(message, unit.arrival.columns).name]
        return stamp > key

    def _take(self, cluster: Interpretation, index: int, environment: Environment, state: State) -> State | None:
        script = self._read_step(index)
        if not all(evaluate_formula(assertion, environment) for assertion in script.assertions):
            return None
        return apply_definitions(cluster, script, environment, state, find_line(self._units[index]))

    def _read_sorted_step(self, index: int) -> Script:
        return self._scripts.read_unit(sort_step(self._keys, self._units[index]))


def _read_clock(model: Model, state: State, clock: Clock) -> list[int]:
    position = [variable.name for variable in model.protocol.kind(clock.kind).variables].index(clock.variable)
    return [process.values[position] for process in state.processes[model.kind_index[clock.kind]]]


def _describe(model: Model, unit: Unit, before: State, after: State | None) -> str:
    effect = "no such step" if after is None else describe_change(model, before, after)
    return f"for the step `{unit.name}` of a sorted run, {effect}"
