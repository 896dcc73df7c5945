"""`oneleader bmc`: search for safety violations by bounded model checking with an SMT solver."""

import json
import signal
import sys
from collections.abc import Iterator
from dataclasses import replace

from click.exceptions import Exit

from oneleader.api.checking import select_properties
from oneleader.cli.options.checking import BmcOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    print_prose,
    read_checked,
    show_trace,
)
from oneleader.cli.output.formats import CHART
from oneleader.cli.output.saved_runs import save_run
from oneleader.cli.shared.nodes_option import resolve_rows
from oneleader.cli.shared.resume import open_run
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.decide.inquiry import decide, plan_method
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.facts import Fact
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.modelcheck.proof.bmc.facts import GRADES, Instance
from oneleader.modelcheck.proof.bmc.search import BmcStatus, Limits, ReplayMismatchError, search
from oneleader.modelcheck.proof.bmc.settings import iter_settings
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError, z3_version
from oneleader.modelcheck.render.proof.bmc import format_bmc_report, list_undecided, to_json
from oneleader.modelcheck.search.models import describe_sizes, list_configurations
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.initial_states import require_satisfiable
from oneleader.modelcheck.semantics.properties import FAILURE, QUORUMS_INTERSECT, find_disjoint_quorums
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.analysis.constants import find_cluster_wide_construct
from oneleader.spec.configuration import format_bounds
from oneleader.spec.protocol import Check, PropertyKind, Protocol
from oneleader.spec.typechecking.names import STANDARD_PROPERTIES
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_network

LOOKED_FOR = (PropertyKind.SAFETY, PropertyKind.INVARIANT, PropertyKind.STEP)
"""The kinds of property that a finite trace can violate."""


def run(request: BmcOptions) -> None:
    """Search for a violation at each requested size, and exit with the status of the worst verdict."""
    protocol = read_checked(request.spec)
    if (found := find_cluster_wide_construct(protocol)) is not None:
        fail(f"{protocol.source.name}:{found[1].span.line}: `bmc` does not support {found[0]}; use `check` or `prove`")
    only = _select_properties(protocol, request)
    settings = _build_settings(protocol, request, only)
    try:
        z3_version()
    except MissingSolverError as error:
        print_prose(f"oneleader: {error}", file=sys.stderr)
        raise Exit(EXIT_STATUS[Answer.UNKNOWN]) from None
    with open_run(request, "bmc", protocol.source.sha256) as context:
        _search_and_report(protocol, settings, request, context.within(request.seconds))


def _search_and_report(
    protocol: Protocol, settings: list[tuple[Setting, frozenset[str] | None]], request: BmcOptions, context: RunContext
) -> None:
    instances: list[Instance] = []

    def search_settings(own: RunContext) -> Iterator[Fact]:
        for number, (setting, only) in enumerate(settings):
            instance = _search_instance(setting, Limits(request.depth, request.induction, own), only)
            yield from instance.facts
            is_last = instance.table.answer is Answer.VIOLATED or _was_interrupted(instance)
            pending = [] if is_last else [replace(later.model, only=names) for later, names in settings[number + 1 :]]
            instances.append(replace(instance, not_decided=list_undecided(protocol, [*instances, instance], pending)))
            if not request.as_json:
                _print_instance(instances[-1], request)
            if is_last:
                break

    ledger = decide(Request(protocol), plan_method(search_settings), context).ledger
    if request.as_json:
        documents = [to_json(instance) for instance in instances]
        with handle_output_errors():
            print(json.dumps(documents[0] if len(settings) == 1 else documents, indent=2))
    trace = next((trace for trace in map(_get_trace, instances) if trace is not None), None)
    if trace is not None and request.trace is not None:
        save_run(trace, request.trace, request.spec, "the counterexample", is_counterexample=True)
    raise Exit(ledger.tabulate(GRADES).exit_status)


def _search_instance(setting: Setting, limits: Limits, only: frozenset[str] | None) -> Instance:
    model = replace(setting.model, only=only)
    disjoint = find_disjoint_quorums(model) if only is None or QUORUMS_INTERSECT in only else None
    if disjoint is not None:
        kind, *sets = disjoint
        first, second = ("{" + ", ".join(f"{kind}{n + 1}" for n in sorted(members)) + "}" for members in sets)
        return Instance(
            model,
            None,
            f"{QUORUMS_INTERSECT}: the quorums {first} and {second} do not intersect",
            violated=QUORUMS_INTERSECT,
        )
    try:
        outcome = search(setting, replace(limits, run=limits.run.labelled(describe_sizes(model))), only)
    except ValueError as error:
        return Instance(model, None, f"initialization fails: {error}", violated=FAILURE)
    except UnprovableError as error:
        where = f" (line {error.span.line})" if error.span.line else ""
        return Instance(model, None, f"bmc does not support {error.reason}{where}")
    except ReplayMismatchError as error:
        return Instance(model, None, f"the engines disagree, which is a bug in Oneleader: {error}")
    instance = Instance(model, outcome, induction=limits.induction)
    if _was_interrupted(instance):
        # A second Ctrl-C must not discard the partial verdict.
        signal.signal(signal.SIGINT, signal.SIG_IGN)
    return instance


def _was_interrupted(instance: Instance) -> bool:
    return instance.outcome is not None and instance.outcome.ended is BmcStatus.INTERRUPTED


def _build_settings(
    protocol: Protocol, request: BmcOptions, only: frozenset[str] | None
) -> list[tuple[Setting, frozenset[str] | None]]:
    """Build one setting for each configuration and each set of faults that some properties exclude.

    Each setting is paired with the names of the properties to check, or with None for all of them.
    """
    if request.depth < 0:
        fail("--depth: expected 0 or more")
    if request.seconds is not None and not request.seconds > 0:
        fail("--time: expected more than 0 seconds")
    with exit_on_error():
        network = parse_network(request.network, protocol, "--network") if request.network is not None else None
        faults = parse_faults(request.faults, protocol, "--faults") if request.faults is not None else None
    configurations = list_configurations(
        protocol, _select_check(protocol, request), Options(network=network, faults=faults)
    )
    # The search covers all numbers and link lengths, which includes those within the bounds of the spec's check.
    unbounded = dict.fromkeys(item._replace(bounds=(), channel=None) for item in configurations)
    settings = []
    with exit_on_error():
        for item in unbounded:
            require_satisfiable(protocol, item.sizes)
        for setting in (setting for item in unbounded for setting in iter_settings(protocol, item)):
            names = setting.goals
            if only is not None:
                known = frozenset((*(p.name for p in setting.protocol.properties), *STANDARD_PROPERTIES))
                names = only & (known if names is None else names)
            if names is None or names:
                settings.append((setting, names))
    return settings


def _select_check(protocol: Protocol, request: BmcOptions) -> Check:
    """Return the check to search. Exit with status 2 if the user has passed bounds."""
    within = resolve_rows(protocol, request.nodes, request.within)
    if within is None:
        if not protocol.checks:
            fail(f"{request.spec} has no check; pass a size, such as --nodes 3")
        return protocol.checks[0]
    with exit_on_error():
        check = check_from(within, protocol, "--within")
    bounds = [bound for row in check.rows for bound in format_bounds(protocol, row)]
    if bounds and request.within is not None:
        fail(f"--within: bmc does not bound numbers or links; remove `{bounds[0]}`, or use `oneleader check`")
    return check


def _select_properties(protocol: Protocol, request: BmcOptions) -> frozenset[str] | None:
    kinds = {declared.name: declared.kind for declared in protocol.properties}
    for name in request.properties:
        if (kind := kinds.get(name)) is not None and kind not in LOOKED_FOR:
            fail(
                f"--property: `{name}` is a `{kind.value}` property, but bmc checks only safety properties; "
                "use `oneleader check`"
            )
    with exit_on_error():
        return select_properties(protocol, request.properties)


def _get_trace(instance: Instance) -> Trace | None:
    return instance.outcome.trace if instance.outcome is not None else None


def _print_instance(instance: Instance, request: BmcOptions) -> None:
    trace = _get_trace(instance)
    with handle_output_errors():
        if trace is not None:
            show_trace(trace, request.format)
        if trace is None or request.format == CHART:
            print_prose(format_bmc_report([instance]), end="")
