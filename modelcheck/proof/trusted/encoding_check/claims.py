"""Compare the encoded properties, goals, quorums and axioms with the reference semantics in one state."""

from collections.abc import Iterable
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.claims import ASSUMED_PREFIX, MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import (
    DOMAINS,
    SHARED_VALUES,
    evaluate_formula,
    iter_solutions,
)
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Environment
from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.proof.trusted.encoding_check.mismatch import report_difference
from oneleader.modelcheck.proof.trusted.encoding_check.random_states import draw_value
from oneleader.modelcheck.proof.trusted.encoding_check.scripts import ARGUMENT, Scripts
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.semantics import properties
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.initial_states import read_given_values
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.semantics.properties import CheckedProperty
from oneleader.spec.formatting.show import show_value
from oneleader.spec.protocol import GivenConstraint
from oneleader.spec.types import kind_of


def compare_claims(
    scripts: Scripts, cluster: Interpretation, names: Iterable[str], state: State, after: State | None = None
) -> None:
    """Compare the named properties and assumptions. A step property is about `state` and `after`."""
    model = cluster.model
    environment = cluster.interpret(state, after or state)
    minority = frozenset[int]()
    if (leader := model.protocol.leader) is not None and leader.elected_by is not None:
        minority = draw_value(model, leader.elected_by.type, cluster.rng)
        environment[f"minority/{kind_of(leader.elected_by.type)}"] = minority.__contains__
    for name in names:
        encoded = evaluate_formula(scripts.claims[name], environment)
        line, expected = _evaluate_claim(model, name, state, after or state, minority)
        if encoded != expected:
            raise report_difference(cluster, line, _describe(name, expected), _describe(name, encoded), state)


def _evaluate_claim(model: Model, name: str, state: State, after: State, minority: frozenset[int]) -> tuple[int, bool]:
    """Return the line of a claim, and whether it holds in the reference semantics."""
    if name == MINORITY_CANNOT_ELECT and (leader := model.protocol.leader) and leader.elected_by is not None:
        voters = (properties.find_supporters(model, state, who) for who, _ in properties.iter_leaders(model, state))
        is_quorum = properties.is_quorum(model, kind_of(leader.elected_by.type), minority, state)
        return leader.span.line, is_quorum or not any(map(minority.issuperset, voters))
    for item in properties.list_checked_properties(model):
        if item.name == name and item.is_violation:
            return _find_line(model, item), _holds(model, item, state, after if item.in_step else state)
    for assumption in model.protocol.assumptions:
        if ASSUMED_PREFIX + assumption.name == name:
            return assumption.span.line, bool(evaluate(assumption.expression, build_property_scope(model, state)))
    for (kind, constant), values in read_given_values(model, state):
        variable = model.kinds[kind].variable(constant)
        if name == f"distinct_{kind}_{constant}" and variable.given is GivenConstraint.DISTINCT:
            return variable.span.line, len(set(values)) == len(values)
    return 0, True


def _holds(model: Model, item: CheckedProperty, before: State, after: State) -> bool:
    if item.in_step:
        return not properties.is_hit_in_step(model, item, before, after)
    return not properties.is_hit_in_state(model, item, after)


def _find_line(model: Model, item: CheckedProperty) -> int:
    declaration = item.declared or model.protocol.leader
    return 0 if declaration is None else declaration.span.line


def _describe(name: str, holds: bool) -> str:
    return f"{name} is {'true' if holds else 'false'}"


def compare_goals(
    scripts: Scripts,
    cluster: Interpretation,
    step: int | None,
    environment: Environment,
    before: State,
    after: State | None,
) -> None:
    """Compare the queries of one step, or of the initial state, whose post-state is defined in `environment`.

    A query must be satisfied exactly if its property is violated. It may be omitted if the step cannot cause that.
    """
    model = cluster.model
    for item in properties.list_checked_properties(model):
        name = "initial" if step is None else f"step-{step + 1:02}"
        if item.name != properties.FAILURE:
            if after is None or item.name not in scripts.claims or (item.in_step and step is None):
                continue
            name = name.replace("step-", f"step-property-{item.name}-") if item.in_step else name
        with suppress(UnprovableError):
            query = scripts.read_goal(name, item.name)
            encoded = query is None or not any(iter_solutions(query.assertions, query.constants, environment))
            expected = after is not None and _holds(model, item, before, after)
            is_kept = query is None and step is not None and not item.in_step
            if encoded != expected and not (is_kept and not _holds(model, item, before, before)):
                when = " initially" if step is None else f" after the step `{scripts.units[step].name}`"
                texts = _describe(item.name, expected) + when, _describe(item.name, encoded)
                raise report_difference(cluster, _find_line(model, item), *texts, before)


def compare_set_tests(scripts: Scripts, cluster: Interpretation, state: State, count: int) -> None:
    """Compare each definition such as `quorum` on some chains of growing sets, which cross every threshold."""
    model, rng = cluster.model, cluster.rng
    for call, formula in scripts.set_tests * count:
        definition = model.definitions[call.definition]
        (parameter,) = definition.parameters
        me = rng.choice(model.names[model.kind_index[definition.kind] if definition.kind else 0])
        size = model.size(kind_of(parameter.type))
        order, environment = rng.sample(range(size), size), cluster.interpret(state)
        scope = build_property_scope(model, state, me)
        for members in (frozenset(order[:length]) for length in range(size + 1)):
            arguments = {"actor": me.number, ARGUMENT: members.__contains__, SHARED_VALUES: {}}
            encoded = evaluate_formula(formula, environment | arguments)
            if encoded != evaluate(call, replace(scope, locals={parameter.identity: members})):
                text = f"{definition.name}({show_value(members, parameter.type)})" + f" at {me}" * bool(definition.kind)
                texts = _describe(text, not encoded), _describe(text, encoded)
                raise report_difference(cluster, definition.span.line, *texts, state)


def compare_well_formedness(scripts: Scripts, cluster: Interpretation, state: State) -> None:
    environment = cluster.interpret(state)
    for name, formula in scripts.well_formedness.items():
        if not evaluate_formula(formula, environment):
            raise report_difference(cluster, 0, _describe(name, True), _describe(name, False), state)


def compare_axioms(scripts: Scripts, cluster: Interpretation, state: State) -> None:
    """Require the axioms to hold in a real cluster. Those about quorums do only if their obligations are true."""
    for axiom in scripts.preamble.assertions:
        with cluster.allow_skip(Skip.AXIOMS):
            if not evaluate_formula(axiom, cluster.interpret(state)):
                sorts = ", ".join(dict.fromkeys(sort for _, sort in axiom.variables)) or "constants"
                raise report_difference(cluster, 0, "this cluster", f"an axiom about {sorts} that excludes it", state)
    for system in cluster.setting.quorum_systems.values():
        if not cluster.interpret(state)[DOMAINS](system.sort):
            raise report_difference(cluster, system.definition.span.line, "no quorum", "at least one", state)
