"""Read what the author of a report supplies besides the spec: a baseline, a configuration, an environment and notes."""

from dataclasses import fields, replace
from pathlib import Path

from oneleader.cli.options.reporting import ReportOptions
from oneleader.cli.options.sizing import EnvironmentOptions
from oneleader.cli.output.console import exit_on_error, fail, read
from oneleader.report.changes import find_built_in_baseline
from oneleader.report.model import AuthorInputs, Baseline, Environment, NodeSettings
from oneleader.report.node_settings import read_node_settings
from oneleader.report.notes import split_paragraphs
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, read_text


def read_without_directory(spec: Path) -> Protocol:
    """Load a spec, and rename its source so that the report does not reveal the user's directories."""
    protocol = read(spec)
    return replace(protocol, source=Source(str(spec) if _is_built_in(spec) else spec.name, protocol.source.text))


def _is_built_in(spec: Path) -> bool:
    return str(spec) in list_builtin_specs() and not spec.is_file()


def read_author_inputs(request: ReportOptions, protocol: Protocol) -> AuthorInputs:
    """Read the files that the options name. Exit with status 2 if one is invalid."""
    baseline = request.baseline
    return AuthorInputs(
        baseline=find_built_in_baseline(protocol.source.text) if baseline is None else _read_baseline(baseline),
        settings=None if request.config is None else _read_settings(request.config),
        notes=() if request.notes is None else _read_notes(request.notes, request.config),
        environment=_read_environment(request) if list_environment_flags(request) else None,
    )


def list_environment_flags(request: EnvironmentOptions) -> list[str]:
    """Return the options about the deployment that differ from their defaults."""
    names = (field.name for field in fields(EnvironmentOptions) if getattr(request, field.name) != field.default)
    return ["timer" if name == "timers" else name.replace("_", "-") for name in names]


def _read_environment(request: ReportOptions) -> Environment:
    """Of a file of round trips, keep only the times and the loss, because the output of `ping` names hosts."""
    from oneleader.api.comparing import read_delays  # It is slow to import.
    from oneleader.cli.shared.simulation_options import split_list, split_numbers, split_timers
    from oneleader.sizing.trials.distributions import Empirical

    if request.timers and request.config is not None:
        fail(f"--timer cannot be combined with --config; set the duration under [timers] in {request.config}")
    with exit_on_error():
        delays = None if request.round_trips is None else read_delays(request.round_trips, request.delay)
    measured = delays if isinstance(delays, Empirical) else None
    return Environment(
        zones=tuple(map(split_numbers, request.zones)),
        zone_availability=request.zone_availability,
        zone_round_trips=split_list(request.zone_round_trips),
        delay=request.delay,
        round_trips=None if request.round_trips is None or measured else str(request.round_trips),
        measured_ms=tuple(round(2000 * time, 6) for time in measured.sorted_seconds) if measured else (),
        measured_loss=measured.loss if measured else 0.0,
        store=request.store,
        loss=request.loss,
        pauses=request.pauses,
        timers=split_timers(request.timers),
        availability=request.availability,
    )


def _read_baseline(spec: Path) -> Baseline:
    if spec.suffix == ".toml":  # A syntax error would quote a line, which may hold a secret.
        fail(f"--baseline: {spec} is not a spec; pass a node configuration with --config")
    source = read_without_directory(spec).source
    return Baseline(name=source.name, text=source.text, is_built_in=_is_built_in(spec))


def _read_settings(path: Path) -> NodeSettings:
    try:
        return read_node_settings(path)
    except ConfigError as problem:
        fail(f"--config: {problem}")


def _read_notes(path: Path, config: Path | None) -> tuple[str, ...]:
    with exit_on_error(str(path)):
        paragraphs = split_paragraphs(read_text(path))
        if config is not None and path.samefile(config):
            fail(f"--notes: {path} is the node configuration, which may hold secrets; put the notes in another file")
    if not paragraphs:
        fail(f"--notes: {path} is empty; write the reasons for the design there, or omit the option")
    return paragraphs
