"""Run the scanner in a child process, within the time limit."""

import json
import subprocess
import sys
from collections.abc import Iterator, Sequence
from typing import NamedTuple

from oneleader.addons.logs import scan
from oneleader.addons.logs.errors import LimitReachedError, LogInputError
from oneleader.addons.logs.log_map import LogMap
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.signals import defer_interrupts

MAX_SCAN_SECONDS = 1e6
POLL_SECONDS = 0.25


class LogFile(NamedTuple):
    """A scanned file, with the identity of its node if the user named it."""

    identity: str | None
    path: str
    scanned: scan.ScannedFile


def scan_files(log_map: LogMap, files: Sequence[tuple[str | None, str]], context: RunContext) -> list[LogFile]:
    """Match the lines of the files, each given with the identity of its node or None.

    Raises:
        LogInputError: A file cannot be read.
        LimitReachedError: The time is up while the lines are matched.
    """
    results = _scan(log_map, [path for _, path in files], context)
    scanned_files = [LogFile(*file, part) for file, parts in zip(files, results, strict=True) for part in parts]
    for _, path, scanned in scanned_files:
        if scanned["error"] is not None:
            raise LogInputError(f"{path}: {scanned['error']}")
    return scanned_files


def _scan(log_map: LogMap, paths: list[str], context: RunContext) -> Iterator[list[scan.ScannedFile]]:
    request = scan.ScanRequest(
        files=paths,
        rules=[rule.pattern for rule in log_map.rules],
        identity=list(log_map.identity),
        peers=list(log_map.peers),
        members=list(log_map.members),
        aliases=list(log_map.aliases),
        groups=list(log_map.groups),
        seconds=min(max(context.seconds_left, 0.0), MAX_SCAN_SECONDS),
    )
    command = [sys.executable, "-I", "-S", scan.__file__, json.dumps(request)]
    # Descriptors stay open for paths such as /dev/fd/63, which a shell passes for `<(kubectl logs ...)`.
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, close_fds=False) as child:
        try:
            output = _read_output(child, context)
        finally:
            child.kill()
    if len(output) < len(paths) and context.is_expired:
        raise LimitReachedError(
            f"the time limit was reached while matching the lines of {paths[len(output)]}",
            f"simplify the regular expressions in {log_map.name}: nested repetition such as (a+)+ is very slow",
        )
    context.check()
    if child.returncode != 0:
        raise LimitReachedError(f"reading the logs ended with status {child.returncode}", "pass shorter logs")
    return map(json.loads, output)


def _read_output(child: subprocess.Popen[bytes], context: RunContext) -> list[bytes]:
    """Return the lines that a process writes until it ends or the run has to stop."""
    while True:
        try:
            with defer_interrupts():
                return child.communicate(timeout=POLL_SECONDS)[0].splitlines()
        except subprocess.TimeoutExpired:
            if context.is_expired or context.is_cancelled:
                child.kill()
