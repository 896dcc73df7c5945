"""Plan a check: build and describe the model of each of its configurations."""

from collections.abc import Iterable
from dataclasses import replace

from oneleader.modelcheck.analysis.compared_constants import find_thresholds
from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.analysis.missing_bounds import name_unbounded_rows
from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.liveness.models import bounded_response_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.initial_states import enumerate_given_values
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults, with_time
from oneleader.spec.analysis.founders import assign_founders, expand_founder_choices
from oneleader.spec.configuration import Configuration, configure_row
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show_value
from oneleader.spec.protocol import (
    Check,
    ProcessKind,
    Property,
    PropertyKind,
    Protocol,
    Row,
)
from oneleader.spec.typechecking.names import STANDARD_PROPERTIES
from oneleader.spec.typechecking.size_limits import check_argument_counts, check_loop_cost
from oneleader.spec.types import kind_of

DERIVED_CHECK = "derived"
"""The name of the check that a command makes up for a spec without one."""
DEFAULT_CHANNEL = 2
"""The default link capacity in messages. It does not apply to a monotonic message set."""


def configure(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Configuration:
    """Return a row's configuration for one size. The options override the spec and the row's `without` clauses."""
    declared = configure_row(protocol, row, sizes)
    return declared._replace(
        constants=options.given,
        network=options.network or declared.network,
        faults=declared.faults if options.faults is None else options.faults,
        fairness=declared.fairness if options.fairness is None else options.fairness,
        timing=options.timing or declared.timing,
    )


def list_configurations(protocol: Protocol, check: Check, options: Options) -> list[Configuration]:
    """Return a configuration for each row, size and choice of initial members of a check."""
    return [
        configure(protocol, choice, sizes, options)
        for row in check.rows
        for sizes in row.sizes
        for choice in expand_founder_choices(protocol, row, sizes)
    ]


def list_sizes(checks: Iterable[Check]) -> list[tuple[int, ...]]:
    """Return the numbers of processes in every cluster of some checks."""
    return [sizes for check in checks for row in check.rows for sizes in row.sizes]


def build_model(protocol: Protocol, row: Row, sizes: tuple[int, ...], options: Options) -> Model:
    """Build the first model of a row for one size, with all properties. Raises like `instantiate`."""
    return instantiate(protocol, configure(protocol, row, sizes, options), options.only)


def instantiate(
    protocol: Protocol,
    configuration: Configuration,
    only: frozenset[str] | None = None,
    claims: frozenset[str] | None = None,
) -> Model:
    """Build the model of a configuration and its first assignment of constants.

    The model has the properties in `claims`, and checks those in `only`. None stands for all.

    Raises:
        SpecError: A `nat` has no bound, or there are too many processes.
    """
    sizes, founders, constants, network, faults, fairness, timing, bounds, channel = configuration
    if problems := tuple(check_loop_cost(protocol, max(sizes))):
        raise SpecError(protocol.source, problems)
    protocol = assign_founders(protocol, sizes, founders)
    # Clock ranges must not depend on which properties are selected.
    timed = with_time(replace(protocol, fairness=fairness, timing=timing), network, faults)
    properties = tuple(claim for claim in timed.properties if claims is None or claim.name in claims)
    model_caps = compute_caps(protocol, sizes, bounds)
    if problems := tuple(check_argument_counts(protocol, sizes, model_caps)):
        raise SpecError(protocol.source, problems)
    return Model(
        replace(timed, properties=properties),
        sizes,
        model_caps,
        network,
        faults,
        channel or DEFAULT_CHANNEL,
        only=only,
        given=enumerate_given_values(protocol, sizes, model_caps, constants, find_thresholds(protocol, model_caps))[0],
        fixed=tuple(dict.fromkeys(name for (_, name), _ in constants)),
    )


def build_models(protocol: Protocol, check: Check, options: Options, *, merges_orders: bool = False) -> list[Model]:
    """Return the models of a check, in order.

    There is one model for each combination of row, size, initial members, `given` constants, and set of faults that
    some property excludes with `without`. With `merges_orders`, constants that are only compared get one assignment
    for each order. That preserves the properties of this spec, but not its relation to another spec.

    Raises:
        SpecError: A model cannot be built, for example because a `nat` has no bound.
    """
    selected = options.only
    models = []
    for configuration in list_configurations(protocol, check, options):
        for without, claims in group_by_excluded_faults(protocol, configuration.faults).items():
            active_faults = tuple(fault for fault in configuration.faults if fault.kind not in without)
            stated = frozenset(claim.name for claim in claims)
            names = stated if without else stated | set(STANDARD_PROPERTIES)
            if selected is not None and not names & selected:
                continue
            if not without:
                only = selected
            elif selected is None:
                only = names
            else:
                only = names & selected
            with name_unbounded_rows(protocol, check):
                model = instantiate(protocol, configuration._replace(faults=active_faults), only, stated)
            thresholds = find_thresholds(model.protocol, model.caps) if merges_orders else {}
            assignments = enumerate_given_values(
                model.protocol, model.sizes, model.caps, configuration.constants, thresholds
            )
            models += [replace(model, given=given, pace=options.pace) for given in assignments]
    for model in models:
        if problems := tuple(
            bounded_response_model.find_unsupported_properties(protocol, model.network, _select_properties(model))
        ):
            raise SpecError(protocol.source, problems)
    return _restrict_stays_to_smallest(models)


def _select_properties(model: Model) -> tuple[Property, ...]:
    return tuple(claim for claim in model.protocol.properties if model.only is None or claim.name in model.only)


def _restrict_stays_to_smallest(models: list[Model]) -> list[Model]:
    """Keep `stays` properties only in the smallest models, because their graphs lack symmetry and grow steeply.

    Models with one or two processes do not count as the smallest, because they have no process outside the quorum.
    """
    fewest = min((count for model in models if (count := sum(model.sizes)) > 2), default=2)
    restricted = []
    for model in models:
        claims = model.protocol.properties
        omitted = {claim.name for claim in claims if claim.kind is PropertyKind.STAYS and sum(model.sizes) > fewest}
        if model.only is None or not model.only <= omitted:
            properties = tuple(claim for claim in claims if claim.name not in omitted)
            restricted.append(replace(model, protocol=replace(model.protocol, properties=properties)))
    return restricted


def split_proof_invariants(models: list[Model]) -> list[Model]:
    """Move the invariants that read in-flight messages into separate models, which are checked last.

    Such an `invariant` only supports a proof. Checking it prevents dead messages from being dropped, which can multiply
    the number of states by fifty.
    """
    main_models: list[Model] = []
    proof_models: list[Model] = []
    for model in models:
        claims = model.protocol.properties
        proof_names = {
            claim.name for claim in claims if claim.kind is PropertyKind.INVARIANT and observes_network((claim,))
        }
        if not proof_names or not model.network.is_growing_set:
            main_models.append(model)
            continue
        others, own = ([claim for claim in claims if (claim.name in proof_names) is own] for own in (False, True))
        main_models.append(replace(model, protocol=replace(model.protocol, properties=tuple(others))))
        proof_protocol = replace(model.protocol, properties=tuple(own))
        proof_models.append(replace(model, protocol=proof_protocol, only=frozenset(proof_names), for_proofs=True))
    return main_models + proof_models


def describe_sizes(model: Model) -> str:
    """Describe the size of a model.

    Examples: `3 nodes`; `2 clients, 1 service`; `3 nodes with id 1, 3, 2`; `5 nodes, 3 founders`.
    """
    parts = [
        f"{size} {kind.name}{'' if size == 1 else 's'}{describe_given_constants(model, kind)}"
        for kind, size in zip(model.protocol.kinds, model.sizes, strict=True)
    ]
    founding = next(
        (variable for kind in model.protocol.kinds for variable in kind.variables if variable.founders), None
    )
    if founding is not None and 0 < (count := len(founding.initial)) < model.size(kind_of(founding.type)):
        kind = kind_of(founding.type)
        names = ", ".join(f"{kind}{number + 1}" for number in sorted(founding.initial))
        are_distinct = model.kinds[kind].ordered or bool(model.fixed)
        parts.append(f"{count} founder{'' if count == 1 else 's'}" + (f" ({names})" if are_distinct else ""))
    return ", ".join(parts)


def describe_fixed_constants(model: Model) -> str:
    """Describe the constants that the user has chosen, as in `weight 2, 1, 1`, or return an empty string."""
    chosen = replace(model, given=tuple(entry for entry in model.given if entry[0][1] in model.fixed))
    parts = (describe_given_constants(chosen, kind).removeprefix(" with ") for kind in model.protocol.kinds)
    return " and ".join(filter(None, parts))


def describe_given_constants(model: Model, kind: ProcessKind) -> str:
    parts = [
        f"{variable} {', '.join(show_value(value, model.kinds[kind.name].variable(variable).type) for value in values)}"
        for (kind_name, variable), values in model.given
        if kind_name == kind.name
    ]
    return f" with {' and '.join(parts)}" if parts else ""


def describe_bounds(model: Model) -> str:
    """Format the bounds of the check, including the channel capacity if links are modelled as queues."""
    bounds = [f"{variable} <= {limit}" for (_, variable), limit in model.caps.stated.items()]
    if not model.network.is_growing_set:
        bounds.append(f"channel <= {model.channel}")
    return ", ".join(bounds) or "no bounds"
