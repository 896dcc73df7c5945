"""Compare the encoded initial state and transitions with those of the reference semantics."""

from collections.abc import Iterator
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode.setting import cut_symbol
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX, Unit
from oneleader.modelcheck.proof.trusted.encode.values import founders_name
from oneleader.modelcheck.proof.trusted.encoding_check.claims import compare_goals
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import (
    SHARED_VALUES,
    bind_definition,
    evaluate_formula,
    iter_solutions,
)
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Environment, Script
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation, MalformedStateError
from oneleader.modelcheck.proof.trusted.encoding_check.mismatch import describe_change, report_difference
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import (
    Selection,
    iter_selected_steps,
    list_packets,
    make_blank_state,
    with_packets,
)
from oneleader.modelcheck.proof.trusted.encoding_check.scripts import Scripts
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.protocol import OnAction, OnInput
from oneleader.spec.types import OptionType, ProcessType, Value


class Transition(NamedTuple):
    """A step, with the name and the arguments of its action or input. `after` is None if it has a runtime error."""

    kind: StepKind
    actor: Name | None
    name: str
    arguments: tuple[Value, ...]
    after: State | None


def compare_initial_state(scripts: Scripts, cluster: Interpretation, model: Model) -> None:
    """Compare the initial state for the constants and the founders of `model`."""
    blank, expected = make_blank_state(model), take_initial_step(model).state
    environment = cluster.interpret(blank)
    for kind in model.kinds:
        environment[founders_name(kind)] = (founders_among(model.protocol, kind) or frozenset()).__contains__
    fails = evaluate_formula(scripts.initial.assertions[0], environment)
    encoded = None if fails else apply_definitions(cluster, scripts.initial, environment, blank, 0)
    if encoded != expected:
        by_reference, by_formulas = (f"at the start, {describe_change(model, blank, s)}" for s in (expected, encoded))
        raise report_difference(cluster, 0, by_reference, by_formulas, blank)
    compare_goals(scripts, cluster, None, environment, blank, expected)


def compare_steps(
    scripts: Scripts, cluster: Interpretation, state: State, selection: Selection, *, with_goals: bool = True
) -> set[Transition]:
    """Return the selected transitions that change a state or fail, which must be the same in both semantics."""
    model = cluster.model
    expected: dict[Transition, int] = {}
    for step, take in iter_selected_steps(model, state, selection):
        _, after, _, _, points, _ = take()
        if after is not None and step.kind is StepKind.TICK:  # Ageing can change the order of a multiset.
            after = with_packets(model, after, list_packets(after))
        if after != state:
            name = step.name if step.kind in (StepKind.ACTION, StepKind.INPUT) else ""
            line = next((item.span.line for item in model.protocol.handlers if item.point in points), 0)
            expected[Transition(step.kind, step.process, name, step.given, after)] = line
    taken = list(iter_encoded_steps(scripts, cluster, state, selection))
    encoded = {transition: find_line(scripts.units[index]) for transition, index, _ in taken}
    for transition, line in (expected | encoded).items():
        if (transition in expected) != (transition in encoded):
            texts = (
                _describe(model, state, transition, expected, encoded),
                _describe(model, state, transition, encoded, expected),
            )
            raise report_difference(cluster, line, *texts, state)
    for transition, index, environment in taken:
        if with_goals or transition.after is None:
            compare_goals(scripts, cluster, index, environment, state, transition.after)
    return set(encoded)


def iter_encoded_steps(
    scripts: Scripts, cluster: Interpretation, state: State, selection: Selection
) -> Iterator[tuple[Transition, int, Environment]]:
    """Yield each transition with the index of its unit, and an environment that includes the post-state."""
    environment = cluster.interpret(state)
    for index, unit in enumerate(scripts.units):
        if unit.step not in selection.kinds:
            continue
        script, fails = scripts.read_step(index)
        for label, chosen in _iter_parameters(cluster, unit, selection):
            unbound = tuple([constant for constant in script.constants if constant[0] not in chosen])
            for solution in iter_solutions(script.assertions, unbound, {**environment, **chosen, SHARED_VALUES: {}}):
                solution[SHARED_VALUES] = {}  # Each solution has a post-state of its own.
                if evaluate_formula(fails, solution):
                    yield label, index, solution
                    continue
                after = apply_definitions(cluster, script, solution, state, find_line(unit))
                # The reference semantics does not count a restart that changes nothing.
                is_restart = unit.step in (StepKind.RESTART, StepKind.DISK_LOSS)
                if (after._replace(spent=state.spent) if is_restart else after) != state:
                    yield label._replace(after=after), index, solution


def _iter_parameters(
    cluster: Interpretation, unit: Unit, selection: Selection
) -> Iterator[tuple[Transition, Environment]]:
    """Yield the values that a selection gives the parameters of a step. Its guard determines the others."""
    event = None if unit.handler is None else unit.handler.event
    label = Transition(unit.step, None, event.name if isinstance(event, OnAction | OnInput) else "", (), None)
    if unit.step is StepKind.PARTITION:
        for sides in map(cluster.represent_sides, selection.partitions):
            groups = zip(cluster.model.kinds, sides, strict=True)
            yield label, {f"chosen/{cut_symbol(kind)}": group.__getitem__ for kind, group in groups}
    elif not unit.constants or unit.constants[0].name != "actor":
        yield label, {}
    else:
        for actor in (actor for actor in selection.actors if actor.kind == unit.actor):
            for arguments in selection.inputs.get(event, ()) if isinstance(event, OnInput) else [()]:
                values = [
                    actor.number,
                    *(_encode_input(cluster, event, arguments) if isinstance(event, OnInput) else ()),
                ]
                names = (constant.name for constant in unit.constants)
                yield label._replace(actor=actor, arguments=arguments), dict(zip(names, values, strict=False))


def _encode_input(cluster: Interpretation, event: OnInput, arguments: tuple[Value, ...]) -> Iterator[Value]:
    for parameter, value in zip(event.parameters, arguments, strict=True):
        if isinstance(parameter.type, OptionType) and isinstance(parameter.type.of, ProcessType):
            yield from (value or 0, value is not None)
        else:
            yield from cluster.encode_columns(value, parameter.type)


def apply_definitions(
    cluster: Interpretation, script: Script, environment: Environment, before: State, line: int
) -> State:
    """Add the symbols of the post-state to `environment`, and return that state."""
    values = {name: bind_definition(name, definition, environment) for name, definition in script.definitions.items()}
    environment |= values
    changes = {name.removeprefix(POST_STATE_PREFIX): value for name, value in values.items()}
    try:
        return cluster.read_state(before, environment | changes, changes)
    except MalformedStateError as problem:
        raise report_difference(cluster, line, "a well-formed state", str(problem), before) from None


def find_line(unit: Unit) -> int:
    return 0 if unit.handler is None else unit.handler.span.line


def _describe(
    model: Model, state: State, label: Transition, transitions: dict[Transition, int], others: dict[Transition, int]
) -> str:
    own = (item.after for item in transitions if item not in others and item[:-1] == label[:-1])
    step = f"{label.kind.value} {label.name}".strip() + (f" at {label.actor}" if label.actor else "")
    return f"for the step `{step}`, {'; or '.join(describe_change(model, state, s) for s in own) or 'no such effect'}"
