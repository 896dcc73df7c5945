"""Check the ordinary logs of a system against a spec."""

import os
from collections.abc import Iterable
from os import PathLike
from pathlib import Path
from threading import Event
from typing import Any

from oneleader.addons.logs import validate
from oneleader.addons.logs.as_text import describe_outcome
from oneleader.addons.logs.errors import LogInputError
from oneleader.addons.logs.log_map import load_map
from oneleader.addons.logs.moves import require_supported
from oneleader.api.errors import InputError, make_run, public, require_positive
from oneleader.api.results import Counterexample, Result, ignore
from oneleader.modelcheck.render.json_parts import to_builtins
from oneleader.modelcheck.source_check.background import check_source
from oneleader.spec.control_characters import replace_controls
from oneleader.spec.protocol import Protocol

DEFAULT_SECONDS = 300.0


class LogResult(Result):
    """The result of `validate_logs`. Its `answer` is `"explained"`, `"not explained"` or `"unknown"`."""

    def __init__(self, outcome: validate.LogValidationResult) -> None:
        self.outcome = outcome

    @property
    def answer(self) -> str:
        return self.outcome.verdict.answer

    @property
    def exit_status(self) -> int:
        return self.outcome.verdict.exit_status

    @property
    def unexplained_line(self) -> tuple[str, int] | None:
        """The file and the number of the first line that no run explains, if the answer is `"not explained"`."""
        rejection = self.outcome.verdict.rejection
        return (rejection.line.file, rejection.line.line) if rejection and self.answer == "not explained" else None

    def to_json(self) -> dict[str, Any]:
        return to_builtins(self.outcome.verdict)

    def to_text(self) -> str:
        parts = describe_outcome(self.outcome)
        return "".join(f"{part}\n" if isinstance(part, str) else Counterexample(part).to_text() for part in parts)


@public
def validate_logs(
    protocol: Protocol,
    log_map: str | PathLike[str],
    files: Iterable[str | PathLike[str]],
    *,
    nodes: int | None = None,
    seconds: float = DEFAULT_SECONDS,
    cancel: Event | None = None,
) -> LogResult:
    """Decide whether some run of a spec explains the logs that a system has written.

    Args:
        protocol: The spec.
        log_map: The name of a built-in map, such as `"etcd"`, or the path of a TOML file.
        files: The logs, in any order. They may be rotated and compressed. Write `"NAME=FILE"` for a log that does not
            name its node.
        nodes: The size of the cluster. By default, it is the number of nodes that the logs mention.
        seconds: A time limit, after which the answer is unknown.
        cancel: An event that another thread can set to stop the call.

    Raises:
        InputError: The spec is not supported, the map is invalid, or a log cannot be read or has no matching line.
        CancelledError: `cancel` was set.
    """
    require_positive("seconds", seconds)
    context = make_run(ignore, cancel=cancel).within(seconds)
    if nodes is not None and nodes < 1:
        raise InputError("expected at least 1 node", "nodes")
    paths = [] if isinstance(files, str | PathLike) else [os.fspath(file) for file in files]
    if not paths:
        raise InputError("expected a list of at least one log file", "files")
    try:
        require_supported(protocol)
        check_source(protocol)
        parsed_map = load_map(os.fspath(log_map), protocol)
        named_files = [_split_name(path) for path in dict.fromkeys(paths)]
        return LogResult(validate.validate_logs(protocol, parsed_map, named_files, nodes, context))
    except LogInputError as error:
        raise InputError(replace_controls(str(error))) from None


def _split_name(argument: str) -> tuple[str | None, str]:
    name, _, path = argument.partition("=")
    return (name, path) if name and path and not Path(argument).exists() else (None, argument)
