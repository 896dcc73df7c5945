"""Build the content of a report, both to write it and to verify a stored one."""

from __future__ import annotations

import sys
from collections.abc import Callable
from dataclasses import replace

from click.exceptions import Exit

from oneleader import __version__
from oneleader.api.generating import GeneratedPackage
from oneleader.cli.output.console import exit_on_error, fail
from oneleader.cli.reporting.sections import (
    compute_optional_sections,
    find_unavailable_sections,
    try_generate_node,
    validate_given,
)
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.search.engines import EngineUnavailableError
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.spec.protocol import Protocol
from oneleader.tools.report.build import CHECKS, report_of
from oneleader.tools.report.collect import Certify, collect_inputs
from oneleader.tools.report.model import (
    FORMAT,
    NO_INPUTS,
    AuthorInputs,
    NodeSettings,
    Report,
    StepDuration,
)
from oneleader.tools.report.node_settings import Deployment, resolve_deployment
from oneleader.tools.report.optional_sections import Extras

EXIT_UNKNOWN = 3


def build_report(
    protocol: Protocol,
    requested_parts: frozenset[str],
    certify: Certify,
    context: RunContext,
    version: str = __version__,
    generate: Callable[[Protocol], GeneratedPackage | str] = try_generate_node,
    report_format: int = FORMAT,
    given: tuple[str, ...] = (),
    author: AuthorInputs = NO_INPUTS,
    *,
    predates_tests: bool = False,
) -> tuple[Report, bytes, tuple[StepDuration, ...]]:
    """Return a report, its certificate if any, and its timings. Exit on failure. `given` is as in `--given`.

    `predates_tests` repeats the work of a release that had no tests of random states.

    Raises:
        ConfigError: The author's settings are invalid for the spec.
    """
    if not protocol.checks:
        fail(f"{protocol.source.name} has no check; add `check quick: 3 nodes, ...`")
    sizes = validate_given(protocol, given)
    with exit_on_error():
        try:
            context.report("validating the generated code")
            emitted = generate(protocol)
            deployment = None if author.settings is None else _resolve_settings(author.settings, protocol, emitted)
            impossible = find_unavailable_sections(protocol, emitted, report_format, predates_tests=predates_tests)
            parts = requested_parts - set(impossible)

            def extras() -> Extras:
                return compute_optional_sections(protocol, emitted, parts, context, given, sizes)

            inputs = collect_inputs(protocol, CHECKS in parts, certify, extras, context, predates_tests=predates_tests)
        except EngineUnavailableError as error:
            fail(str(error))
        except MissingSolverError as error:
            print(f"oneleader: {error}", file=sys.stderr)
            raise Exit(EXIT_UNKNOWN) from None
    inputs = replace(inputs, evidence=replace(inputs.evidence, deployment=deployment))
    certificate = b"" if inputs.certified is None else inputs.certified.content
    return report_of(inputs, parts, impossible, version, given, author), certificate, inputs.measured


def _resolve_settings(settings: NodeSettings, protocol: Protocol, emitted: GeneratedPackage | str) -> Deployment:
    if isinstance(emitted, str):
        raise ConfigError(f"no node can be generated from {protocol.source.name}, so none can be configured: {emitted}")
    return resolve_deployment(settings, protocol, emitted.files)
