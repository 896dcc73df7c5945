"""The `--with-tests` option, which generates property tests for the users of a generated package."""

import os
import sys
from functools import cache, partial
from pathlib import Path

from oneleader.cli.nodes.sampled_steps import sample_reference_steps, select_models
from oneleader.cli.output.console import exit_on_error, fail, print_prose, require_output
from oneleader.codegen.testing.files import PackageLocation, Steps, describe_sizes, file_names, render_suite
from oneleader.modelcheck.semantics.model import Model
from oneleader.outputs import kinds
from oneleader.spec.analysis.constants import find_cluster_wide_construct
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.shell import quote_path

TAKEN = sys.stdlib_module_names | {"msgspec", "pytest", "hypothesis", "conftest"}
"""Reserved package names, which would shadow a module that the tests import."""


@immutable
class SuitePlan:
    """A validated plan for a test suite: its directory, the package under test and the models to take steps from."""

    folder: Path
    place: PackageLocation
    models: list[Model]


def plan_tests(folder: Path, out: Path, protocol: Protocol, runtime_from: str | None) -> SuitePlan:
    """Plan the tests for the package in `out`.

    Exit with status 2 if they cannot be generated in `folder`, or would overwrite a file that the user wrote or edited.
    """
    package = out.resolve().name
    if not folder.is_dir() and (folder.exists() or not folder.parent.is_dir()):
        fail(f"--with-tests: {folder} is not a directory and cannot be created")
    if package in TAKEN:
        fail(
            f"--with-tests: the package name `{package}` clashes with a module that the tests import; choose "
            "another name"
        )
    if not protocol.checks:
        fail(f"--with-tests: {protocol.source.name} has no `check` to take the cluster size from; add one")
    if (found := find_cluster_wide_construct(protocol)) is not None:
        fail(f"--with-tests: {protocol.source.name}:{found[1].span.line}: generated tests do not support {found[0]}")
    runtime = runtime_from or ".runtime"
    if runtime.startswith(".."):
        fail(
            f"--with-tests: the tests cannot use the relative import `{runtime}`; pass an absolute module "
            "name to --runtime-from"
        )
    with exit_on_error():
        models = select_models(protocol)
    parent = Path(os.path.relpath(out.resolve().parent, folder.resolve())).as_posix()
    runtime_module = f"{package}{runtime}" if runtime.startswith(".") else runtime
    place = PackageLocation(package, parent, runtime_module, folder.resolve().name)
    plan = SuitePlan(folder, place, models)
    render = cache(lambda: render_tests(plan)[0])  # Only a file without an intact seal is compared with the new one.
    for path in (folder / name for name in file_names(package)):
        require_output(path, kinds.TESTS, partial(lambda file: render()[file].encode(), path))
    return plan


def render_tests(plan: SuitePlan) -> tuple[dict[Path, str], Steps]:
    """Return the test files by path, and the reference steps that one of them lists."""
    steps = sample_reference_steps(plan.models)
    return {
        plan.folder / file.name: file.text for file in render_suite(plan.models[0].protocol, plan.place, steps)
    }, steps


def print_test_summary(plan: SuitePlan, steps: Steps) -> None:
    """Print where the tests were written and which handlers and branches they cover."""
    points = sum(not point.unreachable for point in plan.models[0].protocol.points)
    print_prose(
        f"{plan.folder}: generated tests with {len(steps.lines)} reference steps; "
        f"run them with: pytest {quote_path(plan.folder)}"
    )
    print_prose(
        f"  the steps cover {points - len(steps.missing)} of {points} handlers and branches "
        f"({describe_sizes(steps.sizes)})"
    )
    for uncovered in steps.missing:
        print_prose(f"  not covered: {uncovered}")
