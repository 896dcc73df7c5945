"""Make sure that a report does not cover a configuration with which a generated node would refuse to start."""

from dataclasses import asdict, replace

from oneleader.api.errors import InputError, UndecidedSpecError, UnsafeSpecError
from oneleader.api.guarantees import check_runtime_support
from oneleader.api.scoping import choose_candidates, establish_scope
from oneleader.api.vetting import vet
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.base.run import RunContext
from oneleader.report.node_settings import Deployment, resolve_deployment
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.spec.protocol import Protocol


def require_within_scope(protocol: Protocol, spec: str, deployment: Deployment, run: RunContext) -> None:
    """Establish the scope as `generate` does for the configured size, and validate the settings against it.

    Raises:
        ConfigError: No package can be built for that size, or its node would refuse the settings.
    """
    cluster = tuple(size for size in deployment.sizes if size is not None)
    deployed = [cluster] if len(cluster) == len(deployment.sizes) else []
    run.report("establishing the sizes at which a node may start")
    try:
        vetting = vet(protocol, spec, run.quiet())
        if vetting.violations:
            raise UnsafeSpecError(vetting.problem)
        scope = establish_scope(protocol, spec, vetting, choose_candidates(protocol, (), deployed), run.quiet())
    except (InputError, UndecidedSpecError, UnsafeSpecError) as problem:
        raise ConfigError(f"no node would be built for it, because {problem}") from None
    support = replace(check_runtime_support(protocol, jobs=run.jobs), scope=asdict(scope))
    files = {module.name: module.text for module in generate_package(protocol, support=support)}
    resolve_deployment(deployment.settings, protocol, files)
