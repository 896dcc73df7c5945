"""Build the optional parts of a report by running other commands with their default options."""

from collections.abc import Callable
from dataclasses import replace
from pathlib import Path

from oneleader.api.errors import CodeValidationError
from oneleader.api.generating import GeneratedPackage, generate_and_validate
from oneleader.cli.options.nodes import SimulateOptions
from oneleader.cli.shared.given_option import split_given
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.given_values import format_given
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.report.build import COMPARISON, MISTAKES, NODE, SIMULATION
from oneleader.report.certificates import state_sizes
from oneleader.report.collect import CertificateArchive, ProverResult, ProverViolation
from oneleader.report.environment import build_worlds, format_options
from oneleader.report.model import Environment
from oneleader.report.mutations import run_mutation_testing
from oneleader.report.optional_sections import Extras, Node
from oneleader.report.scope import Scope
from oneleader.report.subject import MAX_COMPARED_NODES, NODE_COUNTS, Cluster, Subject
from oneleader.sizing.compare.requirements import find_objection
from oneleader.spec.protocol import Protocol

type ProgressCallback = Callable[[str], None]


def try_generate_node(protocol: Protocol, jobs: int | None = None) -> GeneratedPackage | str:
    """Return the generated node, or the reason why it cannot be generated.

    Raises:
        MissingSolverError: The SMT solver is not installed.
    """
    try:
        return generate_and_validate(protocol, "oneleader.runtime", jobs=jobs)
    except UnsupportedConstructError as problem:
        return f"code generation does not support {problem}"
    except UnprovableError as problem:
        return f"proofs do not support {problem.reason}"
    except CodeValidationError as problem:
        return str(problem)


def find_unavailable_sections(protocol: Protocol, emitted: GeneratedPackage | str) -> dict[str, str]:
    """Return the parts of a report that this spec cannot have, each with the reason."""
    reasons = dict.fromkeys((NODE, SIMULATION, COMPARISON), emitted) if isinstance(emitted, str) else {}
    if objection := find_objection(protocol):
        reasons[COMPARISON] = f"this spec {objection}"
    return reasons


def validate_given(protocol: Protocol, given: tuple[str, ...]) -> Cluster | None:
    """Return the cluster that the values of `--given` describe, if any. Exit if they are invalid."""
    if not given:
        return None
    from oneleader.cli.shared.simulation_options import parse_given_values
    from oneleader.sizing.compare.sizes import sizes_of

    sizes = sizes_of(protocol, max(len(values.split(",")) for values in split_given(given).values()))
    return Cluster(sizes, parse_given_values(protocol, sizes, given))


def find_comparison_obstacle(subject: Subject) -> str:
    """Return the reason why `compare` cannot take the author's constants, or an empty string."""
    if subject.cluster is None or not subject.given:
        return ""
    if not 2 <= max(subject.cluster.counts) <= MAX_COMPARED_NODES:
        return f"`compare` supports only clusters of 2 to {MAX_COMPARED_NODES} nodes"
    is_within_bounds = subject.row == subject.protocol.checks[0].rows[0]
    return "" if is_within_bounds else "the constants exceed the bounds of the spec's first check"


def validate_placements(subject: Subject, given: tuple[str, ...]) -> None:
    """Raise `InputError` now, and not after the proofs, if a placement needs other constants."""
    from oneleader.api.comparing import group_by_constants, parse_layouts

    protocol, stated = subject.protocol, subject.environment or Environment()
    if layouts := parse_layouts(protocol, stated.zones, stated.zone_availability, stated.zone_round_trips):
        limits = {bound.variable: bound.limit for bound in protocol.checks[0].rows[0].bounds}
        list(group_by_constants(protocol, (), layouts, split_given(_choose_given(subject, given)), limits))


def _choose_given(subject: Subject, given: tuple[str, ...]) -> tuple[str, ...]:
    return given if subject.deployment is None else format_given(subject.given)


def compute_optional_sections(
    subject: Subject,
    emitted: GeneratedPackage | str,
    parts: frozenset[str],
    run: RunContext,
    given: tuple[str, ...] = (),
    proved: ProverResult = None,
    scope: Scope = Scope(),
) -> Extras:
    """Run the simulation, comparison and mutation tests that `parts` requests. Exit if one cannot be run.

    The simulation and the comparison are for the subject's cluster and timers. `given` is as the author wrote it.
    The comparison takes its proofs from what the report has `proved`, so that a reader needs no search for them.
    """
    protocol, cluster = subject.protocol, subject.cluster
    if isinstance(emitted, str):
        return Extras(mistakes=run_mutation_testing(protocol, run) if MISTAKES in parts else None)
    spec = Path(protocol.source.name)
    given, stated = _choose_given(subject, given), subject.environment or Environment()
    timers = tuple(f"{name}={duration}" for name, duration in subject.timers.items())
    within = None if cluster is None else describe_cluster(protocol, cluster.counts)
    nodes = [max(cluster.counts)] if cluster is not None and 2 <= max(cluster.counts) <= MAX_COMPARED_NODES else []
    if subject.environment is None and nodes and not given and not protocol.assumptions:
        nodes = sorted({*nodes, *NODE_COUNTS})
    placed = [sum(counts) for counts in stated.zones]
    nodes = [count for count in nodes if count not in placed]
    simulation = comparison = None
    # The simulator and the comparison are slow to import, and most reports have neither.
    if SIMULATION in parts:
        from oneleader.cli.nodes import simulate
        from oneleader.tools.simulate.campaign import run_campaign

        options = SimulateOptions(spec=spec, given=given, within=within, timers=timers)
        seeds = range(options.seed, options.seed + options.runs)
        world = simulate.build_world(protocol, options)
        simulation = run_campaign(protocol, emitted.files, world, seeds, run.labelled("simulation"))
    if COMPARISON in parts:
        from oneleader.api.comparing import Question, choose_default_nodes, compare_sizes
        from oneleader.sizing.compare.proofs import select_proofs

        sizes = [*dict.fromkeys((*nodes, *placed))] or choose_default_nodes(protocol)
        facts = state_sizes(proved.claimed, protocol, sizes) if isinstance(proved, CertificateArchive) else []
        proofs = select_proofs(protocol, sizes, facts, proved.trace if isinstance(proved, ProverViolation) else None)
        question = Question(
            nodes=nodes or None,
            zones=stated.zones,
            zone_availability=stated.zone_availability,
            zone_round_trips=stated.zone_round_trips,
            availability=stated.availability,
            timers=subject.timers,
            given=split_given(given),
            floods=False,  # A reader repeats the comparison, and must get the same bounds.
        )
        comparison = compare_sizes(
            protocol,
            question,
            replace(run, report=run.labelled("comparison").report),
            proofs=proofs,
            worlds=build_worlds(subject) if scope.follows_deployment() else None,
            is_earlier=not scope.follows_deployment(),
        ).comparison
    mutants = run_mutation_testing(protocol, run) if MISTAKES in parts else None
    shared = tuple(
        word for flag, texts in (("--given", given), ("--timer", timers)) for text in texts for word in (flag, text)
    )
    return Extras(
        Node(emitted.sizes, emitted.solver, emitted.seconds),
        comparison,
        simulation,
        mutants,
        comparison_options=(
            *(("--nodes", ",".join(map(str, nodes))) if nodes else ()),
            *format_options(stated),
            *shared,
        ),
        simulation_options=("--within", within, *shared) if within else shared,
    )
