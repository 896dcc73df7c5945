"""The `read` and `write` subcommands of a generated package whose spec has a register."""

import argparse
import os
from typing import Any, Final

import msgspec

from oneleader.runtime.cli.application import Processes, parse_argument, send_request
from oneleader.runtime.hosting.services.members import add_node_arguments
from oneleader.runtime.hosting.services.register import ReadRequest, WriteRequest
from oneleader.runtime.protocol.register.layout import Layout, describe_missing_register, find_layout

TOKEN_VARIABLE: Final = "ONELEADER_TOKEN"


def run_read_command(name: str, processes: Processes, line: list[str]) -> int:
    """Print the current value of the register, and return the exit status."""
    parser = argparse.ArgumentParser(
        prog=f"{name} read",
        description="Print the register's current value, if the node on this host is the leader.",
        epilog="The exit status is 0 if the value is current, 2 for an invalid call, and 4 if the node does not lead "
        "with the token or is not running. It is 1 if the node stops during the call.",
    )
    _add_arguments(parser, f"{TOKEN_VARIABLE}, or else the node's present token")
    parser.add_argument("--json", action="store_true", help="print the token, the version and the value as strings")
    options = parser.parse_args(line)
    layout = _require_layout(parser, processes)

    def print_entry(reply: dict[str, Any]) -> None:
        if options.json:
            print(msgspec.json.encode({"token": reply["token"], "entry": reply["entry"]}).decode())
        else:
            print(*(_format_argument(reply["entry"].get(field)) for field in layout.fields))

    return send_request(name, processes, options, ReadRequest(token=options.token), print_entry)


def run_write_command(name: str, processes: Processes, line: list[str]) -> int:
    """Write the register, and return the exit status that stands for the outcome."""
    parser = argparse.ArgumentParser(
        prog=f"{name} write",
        usage="%(prog)s [--node NAME] [--token TOKEN] [--version VERSION] [CONFIG] VALUE ...",
        description="Write the register through the leader on this host, and wait until a quorum has stored the value.",
        epilog="The exit status is 0 if the value is committed, and 1 if that is unknown. Nothing is written with "
        "status 2 (an invalid call), 3 (another version) or 4 (the node does not lead with the token).",
    )
    _add_arguments(parser, TOKEN_VARIABLE)
    parser.add_argument("--version", help="write only if this is the current version")
    parser.add_argument("values", nargs="*", help=argparse.SUPPRESS)
    options = parser.parse_intermixed_args(line)
    parameters = _require_layout(parser, processes).parameters
    if options.config is not None and len(options.values) < len(parameters) and not options.config.is_file():
        options.config, options.values = None, [str(options.config), *options.values]
    if len(options.values) != len(parameters):
        parser.error(f"expected {' '.join(parameters).upper()} after the configuration file")
    if options.token is None:
        parser.error("missing token: start this command under `run`, or pass --token with the one from `read --json`")
    values = tuple(str(value) if type(value) is int else value for value in map(parse_argument, options.values))
    return send_request(name, processes, options, WriteRequest(values, options.token, options.version))


def _add_arguments(parser: argparse.ArgumentParser, default: str) -> None:
    add_node_arguments(parser)
    parser.add_argument(
        "--token",
        default=os.environ.get(TOKEN_VARIABLE),
        help=f"the fencing token of the leadership to which the call belongs (default: {default})",
    )


def _require_layout(parser: argparse.ArgumentParser, processes: Processes) -> Layout:
    if (layout := next(filter(None, map(find_layout, processes.values())), None)) is None:
        parser.error(describe_missing_register(next(iter(processes.values())).protocol))
    return layout


def _format_argument(value: object) -> str:
    """Format a value so that `write` accepts it."""
    return (
        f"{{{','.join(value)}}}" if isinstance(value, list) else value if isinstance(value, str) else str(value).lower()
    )
