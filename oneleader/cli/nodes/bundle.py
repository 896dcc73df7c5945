"""`oneleader bundle`: generate a node from a spec and package it as a wheel."""

import sys

from oneleader import __version__
from oneleader.cli.nodes.deployment import plan_deployment, require_deployment_folder
from oneleader.cli.nodes.generate import (
    NOTHING_WRITTEN,
    ONLY_WRITTEN,
    PROVING_EQUIVALENCE,
    PROVING_GUARANTEES,
    announce,
    emit,
    print_if_interrupted,
    print_package_summary,
    print_scope,
    vet_spec,
    warn_about_guarantees,
)
from oneleader.cli.nodes.preflight import print_warnings
from oneleader.cli.nodes.upgrade_options import print_upgrade_advice
from oneleader.cli.options.nodes import BundleOptions
from oneleader.cli.output.console import exit_on_error, fail, print_prose, read, require_output, write
from oneleader.cli.output.file_sets import write_all
from oneleader.codegen.python.names import is_reserved
from oneleader.codegen.python.wheel import NAME, VERSION, Wheel, build_wheel, wheel_name, wheel_version
from oneleader.outputs import kinds
from oneleader.spec.shell import quote_path

TAKEN = sys.stdlib_module_names | {"msgspec", "prometheus_client", "uvloop"}
"""Reserved package names, which would shadow a module that the node imports."""


def run(request: BundleOptions) -> None:
    """Write a wheel that contains the generated package, or print the error and exit."""
    with print_if_interrupted([NOTHING_WRITTEN]):
        protocol = read(request.spec)
        wheel = Wheel(request.name or wheel_name(protocol), request.version or wheel_version(protocol, __version__))
        _validate_wheel(wheel)
        if not request.out.is_dir() and (request.out.exists() or not request.out.parent.is_dir()):
            fail(f"--out: {request.out} is not a directory and cannot be created")
        if request.version:  # Otherwise the name has a hash of the code, which is not known yet.
            require_output(request.out / wheel.file, kinds.WHEEL)
        require_deployment_folder(request.with_deployment, protocol, wheel)
    warnings, predecessor, scope = vet_spec(protocol, request)
    follows = None if predecessor is None else predecessor.follows
    with announce(request, PROVING_EQUIVALENCE, known=[*warnings, NOTHING_WRITTEN]):
        generated = emit(protocol, wheel.package, follows=follows, jobs=request.jobs, scope=scope)
        deployment = plan_deployment(request.with_deployment, protocol, wheel, generated.support)
    if not request.version:
        wheel = Wheel(wheel.name, wheel_version(protocol, __version__, generated.files))
    with exit_on_error(str(request.out)):
        request.out.mkdir(exist_ok=True)
    path = request.out / wheel.file
    write(path, build_wheel(wheel, protocol, generated.files), kinds.WHEEL)
    write_all(deployment, kinds.DEPLOYMENT)
    if not request.quiet:
        print_package_summary(path, request.spec, protocol, generated)
        if deployment:
            print_prose(
                f"  deployment files in {request.with_deployment}: {', '.join(file.name for file in deployment)}"
            )
        print_prose(f"  Next, install it on each host with: pip install {quote_path(wheel.file)}")
        print_prose(
            f"  Then import `{wheel.package}` in your service, or run a standalone node; see `{wheel.name} --help`."
        )
        print_upgrade_advice(predecessor)
        if follows is not None and not request.name and (old_name := wheel_name(follows[0].old)) != wheel.name:
            print_prose(
                f"  this wheel does not replace {old_name}: its command is {wheel.name} and its package is "
                f"{wheel.package}. Update units and imports, or pass --name {old_name}"
            )
    with announce(request, PROVING_GUARANTEES, known=[*warnings, f"{path} {ONLY_WRITTEN}"]):
        unmet = warn_about_guarantees(protocol, request.spec, is_upgrade=follows is not None, jobs=request.jobs)
    print_warnings([*unmet, *warnings])
    if not request.quiet:
        print_scope(protocol, scope, generated)


def _validate_wheel(wheel: Wheel) -> None:
    """Exit with status 2 if the wheel name, the package name or the version is invalid."""
    if not NAME.fullmatch(wheel.name):
        fail(f"--name: invalid wheel name {wheel.name!r}; use letters, digits and `-`, as in `raft-election`")
    if is_reserved(wheel.package) or wheel.package in TAKEN:
        fail(f"--name: the package name `{wheel.package}` is reserved; choose another name")
    if not VERSION.fullmatch(wheel.version):
        fail(f"--version: invalid version {wheel.version!r} (examples: `1.2.0`, `1.2.0rc1`)")
