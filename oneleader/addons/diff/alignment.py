"""Prepare two protocols for comparison by giving them the same processes, bounds, network and faults."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from oneleader.addons.diff.dead_state import analyze_dead_state
from oneleader.addons.diff.trace_inclusion import InclusionProblem, Variable
from oneleader.modelcheck.analysis.argument_thresholds import find_argument_thresholds, list_values_around
from oneleader.modelcheck.analysis.number_bounds import MAX_TRIED_THRESHOLD, compute_caps
from oneleader.modelcheck.search.models import build_model, configure
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.initial_states import Beginning, enumerate_given_values
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.constants import find_cluster_wide_construct
from oneleader.spec.analysis.founders import expand_founder_choices
from oneleader.spec.analysis.input_flow import find_nat_parameters, find_uses
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Bound, GivenConstraint, Local, OnInput, Protocol, Row
from oneleader.spec.typechecking.size_limits import check_argument_counts
from oneleader.spec.types import Type


class IncomparableError(Exception):
    """The protocols differ too much for their runs to be compared. The message gives the reason."""


def iter_aligned_models(
    subject: Protocol,
    other: Protocol,
    row: Row,
    sizes: tuple[int, ...],
    options: Options,
    seen: tuple[Variable, ...] = (),
) -> Iterator[InclusionProblem]:
    """Yield the result of `align_models` for each choice of initial members and `given` constants."""
    for initial_row in expand_founder_choices(subject, row, sizes):
        model = _build_model(subject, initial_row, sizes, options)
        for given in enumerate_given_values(model.protocol, sizes, model.caps):
            yield align_models(subject, other, initial_row, sizes, options, seen, given)


def align_models(
    subject: Protocol,
    other: Protocol,
    row: Row,
    sizes: tuple[int, ...],
    options: Options,
    seen: tuple[Variable, ...] = (),
    given: Beginning = (),
) -> InclusionProblem:
    """Build models of both protocols at one size, using the bounds, network and faults of `subject`.

    `sizes` follows the order of the process types in `subject`. A bound applies to each protocol that has its variable.

    Raises:
        IncomparableError: The protocols cannot be compared.
        SpecError: A `nat` variable has no bound.
    """
    for reason in _find_incompatibilities(other, subject):
        raise IncomparableError(reason)
    shared = configure(subject, row, sizes, options)
    environment = replace(options, network=shared.network, faults=shared.faults, only=None)
    reordered = replace(other, kinds=tuple(other.kind(kind.name) for kind in subject.kinds))
    models = [_build_model(protocol, row, sizes, environment) for protocol in (subject, reordered)]
    my_model, other_model = (replace(model, caps=_share_input_caps(model, models), given=given) for model in models)
    clocks = my_model.protocol.clocks, other_model.protocol.clocks
    if clocks[0] is not None and clocks[1] is not None:
        timing_models = ((each.timing.tick, each.pauses, each.delay) for each in clocks if each is not None)
        if len(set(timing_models)) > 1:
            raise IncomparableError("their timing models differ in tick, pauses or delays")
    idle = (analyze_dead_state(my_model, frozenset(seen)), analyze_dead_state(other_model, frozenset(seen)))
    return InclusionProblem(my_model, other_model, seen, _both_declare_leader(subject, other), idle)


def _build_model(protocol: Protocol, row: Row, sizes: tuple[int, ...], environment: Options) -> Model:
    """Build a model without the protocol's properties, because they would affect how far its clocks count."""
    leader = protocol.leader and replace(protocol.leader, elected_by=None, confirmed_by=None)
    bare = replace(protocol, properties=(), checks=(), fairness=None, leader=leader)
    declared = {(kind.name, variable.name) for kind in protocol.kinds for variable in kind.variables}
    declared.update(find_nat_parameters(protocol))
    bounds = tuple(bound for bound in row.bounds if (bound.kind, bound.variable) in declared)
    return build_model(bare, replace(row, bounds=bounds), sizes, environment)


def _share_input_caps(model: Model, models: list[Model]) -> Caps:
    """Return the caps with which a model gets every argument that either one tries. Parameters match by position."""
    limits, values = model.caps.stated, dict(model.caps.representatives)
    for other, kind in product((other for other in models if other is not model), model.kinds):
        for own, twin in product(model.spontaneous[kind], other.spontaneous[kind]):
            if isinstance(own, OnInput) and isinstance(twin, OnInput) and own.name == twin.name:
                for first, second in zip(own.parameters, twin.parameters, strict=True):
                    if (place := (kind, own.qualify(first))) in limits:
                        limits[place] = max(limits[place], other.caps.inputs[kind, twin.qualify(second)])
                        pairs = (model.protocol, first), (other.protocol, second)
                        values[place] = _choose_representatives(limits[place], *pairs)
    caps = model.caps
    if limits != caps.stated:
        caps = compute_caps(model.protocol, model.sizes, tuple(Bound(*place, limit) for place, limit in limits.items()))
    caps = replace(caps, representatives={place: own for place, own in values.items() if own})
    if problems := tuple(check_argument_counts(model.protocol, model.sizes, caps)):
        raise SpecError(model.protocol.source, problems)
    return caps


def _choose_representatives(cap: int, *parameters: tuple[Protocol, Local]) -> tuple[int, ...]:
    """Return values that stand for all arguments in both specs. A stored or sent one is observed, and has none."""
    thresholds = [find_argument_thresholds(*pair) for pair in parameters]
    if cap <= MAX_TRIED_THRESHOLD + 1 or None in thresholds or not all(find_uses(*p, ()).is_local for p in parameters):
        return ()
    return list_values_around(frozenset(value for own in filter(None, thresholds) for value in own.everywhere), cap)


def _both_declare_leader(old: Protocol, new: Protocol) -> bool:
    """Return whether both protocols declare a leader of the same process type."""
    return old.leader is not None and new.leader is not None and old.leader.kind == new.leader.kind


def find_shared_variables(old: Protocol, new: Protocol) -> tuple[Variable, ...]:
    """Return the variables that have the same name and type in both protocols."""
    before = {(kind.name, variable.name): variable.type for kind in old.kinds for variable in kind.variables}
    after = ((kind.name, variable) for kind in new.kinds for variable in kind.variables)
    return tuple(
        (kind, variable.name) for kind, variable in after if before.get((kind, variable.name)) == variable.type
    )


def _collect_given(protocol: Protocol) -> set[tuple[str, str, Type, GivenConstraint]]:
    """Return the protocol's per-process `given` constants."""
    variables = ((kind.name, variable) for kind in protocol.kinds for variable in kind.variables)
    return {
        (kind, variable.name, variable.type, variable.given)
        for kind, variable in variables
        if variable.given is not None
    }


def _find_incompatibilities(old: Protocol, new: Protocol) -> Iterator[str]:
    """Yield the reasons why two protocols cannot be compared."""
    for protocol in (old, new):
        if (found := find_cluster_wide_construct(protocol)) is not None:
            yield f"{protocol.name} has {found[0]} (line {found[1].span.line}), which `diff` does not support"
    kinds = {kind.name: kind.ordered for kind in old.kinds}
    if kinds.keys() != {kind.name for kind in new.kinds}:
        names = (", ".join(f"`{kind.name}`" for kind in item.kinds) for item in (old, new))
        yield "their process types differ: {} and {}".format(*names)
        return
    for kind in new.kinds:
        if kind.ordered != kinds[kind.name]:
            yield f"`{kind.name}` is ordered in only one of them"
    if _collect_given(old) != _collect_given(new):
        yield "their `given` constants differ"
    if (old.timing is None) != (new.timing is None):
        yield "only one of them is timed"
    messages = {message.name: message for message in old.messages}
    for message in new.messages:
        before = messages.get(message.name)
        if before is None:
            continue
        if (before.sender, before.receiver) != (message.sender, message.receiver):
            yield f"`{message.name}` has a different sender or receiver"
        if [value_type for _, value_type in before.parameters] != [value_type for _, value_type in message.parameters]:
            yield f"`{message.name}` has different parameter types"
    if messages and new.messages and not messages.keys() & {message.name for message in new.messages}:
        yield "they have no message in common"
    inputs = {item.event.name: item.event for item in old.handlers if isinstance(item.event, OnInput)}
    for handler in new.handlers:
        if isinstance(handler.event, OnInput) and handler.event.name in inputs:
            old_input = inputs[handler.event.name]
            if [item.type for item in old_input.parameters] != [item.type for item in handler.event.parameters]:
                yield f"the input `{handler.event.name}` has different parameter types"
