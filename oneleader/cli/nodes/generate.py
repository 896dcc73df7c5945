"""`oneleader generate`: generate a Python package that implements a spec."""

import sys
from collections.abc import Callable, Iterator, Sequence
from contextlib import contextmanager, suppress
from dataclasses import replace
from pathlib import Path

from click.exceptions import Exit

from oneleader import __version__
from oneleader.api.buildable import require_buildable
from oneleader.api.checking import select_checks
from oneleader.api.generating import (
    GeneratedPackage,
    build_package,
    describe_scope,
    validate_package_directory,
    write_package,
)
from oneleader.api.guarantees import check_spec_obligations, describe_node_losses
from oneleader.api.scoping import Candidates, choose_candidates, make_unchecked_scope
from oneleader.cli.nodes import generate_tests
from oneleader.cli.nodes.deployment import plan_deployment, require_deployment_folder
from oneleader.cli.nodes.preflight import establish_scope_or_exit, print_warnings, shrink_check, vet_or_exit
from oneleader.cli.nodes.unattended import warn_about_requests
from oneleader.cli.nodes.upgrade_options import VerifiedUpgrade, print_upgrade_advice, verify_upgrade
from oneleader.cli.options.nodes import BundleOptions, GenerateOptions
from oneleader.cli.output.console import exit_on_error, measure_width, print_prose, print_verdict, read
from oneleader.cli.output.file_sets import write_all
from oneleader.cli.output.progress import progress_line
from oneleader.cli.shared.nodes_option import parse_counts, resolve_deployed_sizes, resolve_rows
from oneleader.cli.shared.resume import keep_results
from oneleader.codegen.deployment.files import list_groups
from oneleader.codegen.python.package import Follows
from oneleader.codegen.python.wheel import Wheel, wheel_name, wheel_version
from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.render.verdict_table import format_marks
from oneleader.modelcheck.search.models import list_sizes
from oneleader.outputs import kinds
from oneleader.runtime.coordination import SERVICE
from oneleader.runtime.protocol.scope import Grade, PackageScope, describe_sizes
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol

EXIT_UNKNOWN = 3
SCOPE_MARKS = {Grade.PROVED: Mark.PROVED, Grade.CHECKED: Mark.CHECKED, Grade.STANDARD: Mark.UNKNOWN}
PROVING_EQUIVALENCE = "proving the generated code equivalent to the spec"
ESTABLISHING_SCOPE = "establishing the sizes at which a node may start"
NOTHING_WRITTEN = "nothing was written"
ONLY_WRITTEN = "is complete, but the guarantees of the runtime are not proved for this spec"
PROVING_GUARANTEES = "proving the guarantees of the runtime for this spec"


def run(request: GenerateOptions) -> None:
    """Write a package after proving each of its steps equivalent to the spec, or print the error and exit."""
    with print_if_interrupted([NOTHING_WRITTEN]):
        protocol = read(request.spec)
        with exit_on_error(str(request.out)):
            name = validate_package_directory(request.out)
        wheel = Wheel(wheel_name(protocol), wheel_version(protocol, __version__))
        require_deployment_folder(request.with_deployment, protocol, wheel)
        plan = None
        if request.with_tests is not None:
            plan = generate_tests.plan_tests(request.with_tests, request.out, protocol, request.runtime_from)
    warnings, predecessor, scope = vet_spec(protocol, request)
    follows = None if predecessor is None else predecessor.follows
    with announce(request, PROVING_EQUIVALENCE, known=[*warnings, NOTHING_WRITTEN]):
        generated = emit(protocol, name, request.runtime_from, follows, request.jobs, scope)
        deployment = plan_deployment(request.with_deployment, protocol, wheel, generated.support)
    tests: dict[Path, str] = {}
    steps = None
    if plan is not None:
        with announce(request, "generating the tests", known=[*warnings, NOTHING_WRITTEN]):
            tests, steps = generate_tests.render_tests(plan)
    with exit_on_error(str(request.out)):
        write_package(request.out, generated.files)
    write_all(deployment, kinds.DEPLOYMENT)
    write_all(tests, kinds.TESTS)
    if not request.quiet:
        print_package_summary(request.out, request.spec, protocol, generated)
        print_upgrade_advice(predecessor)
        if plan is not None and steps is not None:
            generate_tests.print_test_summary(plan, steps)
    with announce(request, PROVING_GUARANTEES, known=[*warnings, f"{request.out} {ONLY_WRITTEN}"]):
        unmet = warn_about_guarantees(protocol, request.spec, is_upgrade=follows is not None, jobs=request.jobs)
    print_warnings([*unmet, *warnings])
    if not request.quiet:
        print_scope(protocol, scope, generated)


@contextmanager
def announce(
    request: GenerateOptions | BundleOptions, activity: str, known: Sequence[str] = ()
) -> Iterator[Callable[[str], None]]:
    """Show an activity as the command's progress, and yield the function that updates it. Ctrl-C prints `known`."""
    with print_if_interrupted(known), progress_line(False if request.quiet else request.progress) as report:
        report(activity)
        yield report


@contextmanager
def print_if_interrupted(results: Sequence[str]) -> Iterator[None]:
    """Print some results if Ctrl-C ends the block."""
    with keep_results() as keep:
        for result in results:
            keep(result, result)
        yield


def vet_spec(
    protocol: Protocol, request: GenerateOptions | BundleOptions
) -> tuple[list[str], VerifiedUpgrade | None, PackageScope]:
    """Return the warnings about a spec, its verified upgrade and its scope, or exit. The quick checks come first."""
    with print_if_interrupted([NOTHING_WRITTEN]):
        with exit_on_error():
            startup = [f"{request.spec}: {warning}" for warning in require_buildable(protocol)]
        configured = tuple(_iter_configured_sizes(protocol, request))
        nodes = [] if request.nodes is None else parse_counts(protocol, request.nodes, None, is_single=False)
        with exit_on_error():
            candidates = choose_candidates(protocol, nodes, configured)
    with announce(request, "model-checking the spec briefly", known=[*startup, NOTHING_WRITTEN]):
        vetting = vet_or_exit(
            protocol, request.spec, refuse_unsafe=request.refuse_unsafe, deployed=configured, jobs=request.jobs
        )
    known = [*startup, *vetting.warnings]
    scope = make_unchecked_scope(protocol)
    if request.refuse_unsafe:
        with announce(request, ESTABLISHING_SCOPE, known=[*known, NOTHING_WRITTEN]) as report:
            context = replace(make_plain_run(request.jobs), report=report)
            scope = establish_scope_or_exit(protocol, request.spec, vetting, candidates, context)
    with print_if_interrupted([*known, NOTHING_WRITTEN]):
        sizes = resolve_deployed_sizes(protocol, request.nodes) if request.upgrades else ()
        predecessor = verify_upgrade(request, protocol, tuple(dict.fromkeys((*sizes, *candidates.required))))
        if predecessor is not None and request.refuse_unsafe:
            scope = _narrow_to_upgrade(protocol, scope, predecessor, candidates)
    brief = next(map(shrink_check, protocol.checks), None)
    with announce(request, "checking which actions and inputs a recovery needs", known=[*known, NOTHING_WRITTEN]):
        requests = warn_about_requests(protocol, request.spec, brief, is_safe=vetting.is_safe, jobs=request.jobs)
    return [*startup, *requests, *vetting.warnings], predecessor, scope


def _narrow_to_upgrade(
    protocol: Protocol, scope: PackageScope, upgrade: VerifiedUpgrade, candidates: Candidates
) -> PackageScope:
    """Return the part of a scope for which the upgrade holds too. Exit if that lacks a cluster that is needed."""
    # Former members count, and the clients of a lock service know only their own number.
    keeps_any = bool(find_founder_variables(protocol)) or any(kind.name == SERVICE.kind for kind in protocol.kinds)
    narrowed = scope.narrow(upgrade.sizes, upgrade.refused, upgrade.evidence, keeps_any=keeps_any)
    needed = candidates.required if narrowed.sizes else (*candidates.required, candidates.first)
    if missing := [cluster for cluster in needed if narrowed.grade(cluster) is None]:
        reason = upgrade.refused.get(missing[0], "the upgrade is neither checked nor tested for that size")
        cluster = describe_sizes([kind.name for kind in protocol.kinds], missing[:1])
        print_prose(f"oneleader: {NOTHING_WRITTEN}: no node would start with {cluster}: {reason}", file=sys.stderr)
        raise Exit(EXIT_UNKNOWN)
    return narrowed


def _iter_configured_sizes(protocol: Protocol, request: GenerateOptions | BundleOptions) -> Iterator[tuple[int, ...]]:
    """Yield the clusters that the deployment files and the options of an upgrade describe."""
    if request.with_deployment is not None:
        yield tuple(group.count for group in list_groups(protocol, wheel_name(protocol)))
    if request.upgrades is not None and (rows := request.within or resolve_rows(protocol, request.nodes, None)):
        with suppress(SpecError):  # The rows may bound variables of the old spec, so the upgrade validates them.
            yield from list_sizes(select_checks(protocol, (), rows))


def emit(
    protocol: Protocol,
    package: str,
    runtime_from: str | None = None,
    follows: Follows | None = None,
    jobs: int | None = None,
    scope: PackageScope | None = None,
) -> GeneratedPackage:
    """Return the validated files of a package, or print why there are none and exit."""
    with exit_on_error():
        return build_package(protocol, package, runtime_from, follows, jobs=jobs, scope=scope)


def print_package_summary(where: Path, spec: Path, protocol: Protocol, emitted: GeneratedPackage) -> None:
    """Print where the package was written and what was proved about it."""
    kinds = f" (process types: {', '.join(kind.name for kind in protocol.kinds)})" if len(protocol.kinds) > 1 else ""
    print_prose(f"{where}: generated from {spec}{kinds}")
    print_prose(f"  {emitted.validation_summary}; the runtime around it is only tested")


def print_scope(protocol: Protocol, scope: PackageScope, emitted: GeneratedPackage) -> None:
    """Print the last lines of a build, after all warnings."""
    sys.stderr.flush()
    print_verdict(format_grades(protocol, scope))
    print_prose(f"{protocol.name}: generated, and {describe_scope(protocol, scope, emitted.support)}")


def format_grades(protocol: Protocol, scope: PackageScope) -> Iterator[str]:
    """Yield the table of a package whose evidence depends on the size."""
    grades = {size: grade for size in scope.sizes if (grade := scope.grade(size)) in SCOPE_MARKS}
    if len(set(grades.values())) > 1:
        rows = [("all safety properties", [SCOPE_MARKS[grade].value for grade in grades.values()])]
        yield from format_marks(protocol, list(grades), rows, measure_width())


def warn_about_guarantees(protocol: Protocol, spec: Path, *, is_upgrade: bool, jobs: int | None = None) -> list[str]:
    """Return a warning for each guarantee of the runtime that a node of this spec lacks, or that needs an operator."""
    results = check_spec_obligations(protocol, is_upgrade=is_upgrade, jobs=jobs)
    return [f"{spec}: {line}" for line in describe_node_losses(protocol, results)]
