"""The `input`, `watch` and `progress` subcommands of a generated package."""

import argparse
import contextlib
import os
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

import msgspec

from oneleader.runtime.base.terminal import print_fitted
from oneleader.runtime.cli.watching import choose_interval, is_silent, keep_changes, read_replies
from oneleader.runtime.configuration.durations import DurationError, parse_duration
from oneleader.runtime.configuration.reading import ConfigError, Settings, load_settings
from oneleader.runtime.hosting.services.application import (
    NOT_PARTICIPATING,
    InputRequest,
    ProgressRequest,
    WatchRequest,
)
from oneleader.runtime.hosting.services.control_socket import MAX_REQUEST_BYTES, REQUEST_TOO_LONG, connect_to_node
from oneleader.runtime.hosting.services.members import DONE, FAILED, INTERRUPTED, REFUSED, add_node_arguments
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.input_arguments import list_signatures

type Processes = Mapping[str, Process[Any, Any]]
type OnSuccess = Callable[[dict[str, Any]], None]


def run_input_command(name: str, processes: Processes, line: list[str]) -> int:
    """Call an input of the node on this host, and return the exit status."""
    signatures = "; ".join(text for process in processes.values() for text in list_signatures(process))
    parser = argparse.ArgumentParser(
        prog=f"{name} input",
        usage="%(prog)s [--node NAME] [CONFIG] INPUT [ARGUMENT ...]",
        description="Call an input of the node that runs on this host, and wait until its step is on disk. Write "
        f"arguments as in a spec: 42, true, none, node2 or '{{node1, node2}}'. The inputs are: {signatures or 'none'}.",
        epilog="The exit status is 0 if the step was taken, 1 if that is unknown, 2 for an invalid call, 3 if the "
        "guard is false, and 4 if the node is not running or not taking part.",
    )
    add_node_arguments(parser)
    parser.add_argument("call", nargs="*", help=argparse.SUPPRESS)
    options = parser.parse_intermixed_args(line)
    first, known = str(options.config), {key for each in processes.values() for key in (*each.inputs, *each.actions)}
    if options.config is not None and (first in known or (first.isidentifier() and not options.config.is_file())):
        options.config, options.call = None, [first, *options.call]
    if not options.call:
        parser.error(f"missing input: expected one of {signatures}" if signatures else "the spec has no inputs")
    request = InputRequest(options.call[0], tuple(map(parse_argument, options.call[1:])))
    return send_request(name, processes, options, request)


def run_watch_command(name: str, processes: Processes, line: list[str]) -> int:
    """Print the snapshots of the node on this host, and return the exit status."""
    parser = argparse.ArgumentParser(
        prog=f"{name} watch",
        description="Print the stored outputs and the leadership of the node that runs on this host as a line of "
        "JSON, and again after each change. If the token expires, it prints a line without one.",
        epilog="The exit status is 1 when the node stops, and 4 if it is not running.",
    )
    add_node_arguments(parser)
    parser.add_argument(
        "--interval",
        metavar="TIME",
        help="print a line at least this often, such as '50 ms', and say in each when its token expires",
    )
    options = parser.parse_args(line)
    try:
        request = WatchRequest(interval=msgspec.UNSET if options.interval is None else parse_duration(options.interval))
    except (DurationError, ValueError) as problem:
        parser.error(f"--interval: {problem}")
    return send_request(name, processes, options, request)


def run_progress_command(name: str, processes: Processes, line: list[str]) -> int:
    """Report progress to the node on this host, and return the exit status."""
    parser = argparse.ArgumentParser(
        prog=f"{name} progress",
        description="Tell the node that runs on this host that its work is making progress. From then on, a leader "
        "whose next report is late leaves the leadership to a healthy peer.",
        epilog="The exit status is 0 if the report was recorded, 2 for an invalid call, and 4 if the node is not "
        "running.",
    )
    add_node_arguments(parser)
    parser.add_argument(
        "--within", metavar="TIME", required=True, help="the most time until the next report, such as 30s"
    )
    options = parser.parse_args(line)
    try:
        request = ProgressRequest(progress=True, within=parse_duration(options.within))
    except (DurationError, ValueError) as problem:
        parser.error(f"--within: {str(problem).removeprefix('within: ')}")
    return send_request(name, processes, options, request)


def parse_argument(text: str) -> object:
    if text.startswith("{") and text.endswith("}"):
        return text[1:-1].replace(",", " ").split()
    with contextlib.suppress(ValueError):
        return int(text, 16 if text.startswith("0x") else 10)
    return {"true": True, "false": False, "none": None}.get(text, text)


def send_request(
    name: str,
    processes: Processes,
    options: argparse.Namespace,
    request: msgspec.Struct,
    on_success: OnSuccess = lambda _: None,
) -> int:
    """Send a request to the node on this host, print any error, and return the exit status."""
    try:
        settings = load_settings(options.config, processes, options.node)
        if is_plain := request == WatchRequest():
            request = WatchRequest(interval=choose_interval(settings, processes[settings.me.kind]))
        text, status = _exchange(settings, request, on_success, shows_only_changes=is_plain)
    except (ConfigError, OverflowError, UnicodeError) as problem:
        text, status = str(problem), REFUSED
    except KeyboardInterrupt:
        return INTERRUPTED
    if status != DONE:
        print_fitted(f"{name}: {text}", sys.stderr)
    return status


def _exchange(
    settings: Settings, request: msgspec.Struct, on_success: OnSuccess, *, shows_only_changes: bool
) -> tuple[str, int]:
    """Send a request and print any snapshots. Return the text and the status of the reply."""
    if len(line := msgspec.json.encode(request)) > MAX_REQUEST_BYTES:
        return REQUEST_TOO_LONG, REFUSED
    try:
        connection = connect_to_node(Path(settings.config.state))
    except OSError as problem:
        reason = problem.strerror or problem
        status = REFUSED if isinstance(problem, PermissionError) else NOT_PARTICIPATING
        return f"cannot reach a running node at {settings.config.state}: {reason}", status
    with connection, contextlib.suppress(ConnectionError, msgspec.DecodeError):
        connection.sendall(line + b"\n")
        if isinstance(request, WatchRequest) and is_silent(connection):
            print_fitted(f"{settings.me} does not answer, and may be paused or stuck; still waiting", sys.stderr)
        replies = read_replies(connection)
        for reply in keep_changes(replies) if shows_only_changes else replies:
            if "status" in reply:
                if reply["status"] == DONE:
                    on_success(reply)
                is_old = "unknown field" in reply["text"]
                return "the running node is too old: restart it first" if is_old else reply["text"], reply["status"]
            try:
                print(msgspec.json.encode(reply).decode(), flush=True)
            except BrokenPipeError:  # The reader has seen enough, and Python must not flush to it at exit.
                os.dup2(os.open(os.devnull, os.O_WRONLY), sys.stdout.fileno())
                return "", DONE
    return f"{settings.me} has stopped", FAILED
