"""Read what the author of a report supplies besides the spec: a baseline, a node configuration and notes."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

from oneleader.cli.options.reporting import ReportOptions
from oneleader.cli.output.console import exit_on_error, fail, read
from oneleader.report.changes import find_built_in_baseline
from oneleader.report.model import AuthorInputs, Baseline, NodeSettings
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
