"""Parse the command line of a generated package."""

import argparse
from datetime import timedelta
from pathlib import Path
from typing import Any

from oneleader.runtime.base.version import RUNTIME_VERSION
from oneleader.runtime.configuration.durations import DurationError, parse_duration_range
from oneleader.runtime.hosting.supervision.command import Command
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.protocol.register.layout import find_layout
from oneleader.runtime.replica.step_down import can_choose_successor

MAX_VALIDITY_DAYS = 3650
"""The maximum validity of a node certificate, in days."""


def asks_to_run(line: list[str]) -> bool:
    """Return whether `line` invokes the `run` subcommand, rather than naming a configuration file called `run`."""
    if line[:1] != ["run"]:
        return False
    return "--" in line or not Path("run").is_file() or any(not word.startswith("-") for word in line[1:2])


def parse_node(name: str, process: Process[Any, Any], line: list[str]) -> argparse.Namespace:
    """Parse the arguments for running a node. Exit the program if they are invalid."""
    parser = _build_parser(
        name,
        f"Run a node of the {process.protocol} leader election protocol.",
        f"Subcommands, each with its own --help: `{name} run CONFIG -- COMMAND` runs a command only while "
        f"this node is the leader; `{name} certificates CONFIG` creates TLS certificates for the nodes"
        f"; `{name} init CONFIG` bootstraps a new cluster; `{name} reload CONFIG` reloads the node's files"
        + (f"; `{name} members CONFIG` lists or changes the members" if process.founders is not None else "")
        + (f"; `{name} move-leader CONFIG NODE` moves the leadership" if can_choose_successor(process) else "")
        + (
            f"; `{name} confirm-restored CONFIG VARIABLE=VALUE` lets a node rejoin after a lost disk"
            if process.rejoining and process.rejoining.restored
            else ""
        )
        + (f"; `{name} read CONFIG` and `{name} write CONFIG VALUE` use the register" if find_layout(process) else "")
        + (f"; `{name} input CONFIG INPUT` calls an input" if process.inputs or process.actions else "")
        + f"; `{name} progress CONFIG` feeds the watchdog of the leader's work"
        + f"; `{name} watch CONFIG` prints the outputs and the leadership as they change.",
    )
    parser.add_argument(
        "--check", action="store_true", help="check the configuration, certificates and state file, then exit"
    )
    version = f"{process.protocol}, spec {process.spec_sha256[:12]}, runtime {RUNTIME_VERSION}"
    parser.add_argument("--version", action="version", version=version)
    options, unknown = parser.parse_known_args(line)
    if unknown and options.config is not None and not Path(options.config).exists():
        parser.error(f"`{options.config}` is neither a subcommand nor a file; `{name} --help` lists the subcommands")
    if unknown:
        parser.error(f"unrecognized arguments: {' '.join(unknown)}")
    return options


def parse_run(name: str, line: list[str]) -> tuple[argparse.Namespace, Command]:
    """Parse the options of `run` and the command that follows `--`. Exit the program if they are invalid."""
    parser = _build_parser(
        f"{name} run",
        "Run a node, and run a command only while the node is the leader. The command receives the fencing "
        "token in ONELEADER_TOKEN. Signals are forwarded to it, and its exit status becomes this program's.",
    )
    parser.usage = f"{name} run [--node NAME] [--grace TIME] [--verbose] [CONFIG] -- COMMAND..."
    parser.add_argument(
        "--grace",
        metavar="TIME",
        default="5 s",
        help="how long the command has to exit after leadership is lost, before it is killed. A new leader waits "
        "slightly longer before it starts the command, so use the same value on every host (default: 5 s)",
    )
    separator = line.index("--") if "--" in line else len(line)
    options, unknown = parser.parse_known_args(line[:separator])
    options.check = False
    command = tuple(line[separator + 1 :])
    if not command:  # checked first, because unknown arguments may be a command that lacks its `--`
        parser.error("missing command: put it after `--`")
    if unknown:
        parser.error(f"unrecognized arguments: {' '.join(unknown)}")
    try:
        grace, longest = parse_duration_range(options.grace, "--grace")
    except DurationError as problem:
        parser.error(str(problem))
    if grace != longest:
        parser.error("--grace: expected a single duration, not a range")
    return options, Command(command, grace)


def asks_for(subcommand: str, line: list[str]) -> bool:
    """Return whether `line` invokes a subcommand, rather than naming a file called that."""
    return line[:1] == [subcommand] and (len(line) > 1 or not Path(subcommand).is_file())


def parse_certificates(name: str, line: list[str]) -> argparse.Namespace:
    """Parse the arguments of `certificates`. Exit the program if they are invalid."""
    parser = argparse.ArgumentParser(
        prog=f"{name} certificates",
        description="Create a certificate authority (CA) and a TLS certificate for each member. "
        "Existing files are kept.",
    )
    parser.add_argument("config", type=Path, help="a node's TOML configuration file")
    parser.add_argument(
        "--out", metavar="DIRECTORY", type=Path, required=True, help="the directory for the certificates and keys"
    )
    parser.add_argument("--node", metavar="NAME", help="create a certificate only for this node (default: all members)")
    parser.add_argument(
        "--authority-key",
        metavar="FILE",
        type=Path,
        help="the CA's private key (default: authority.key in the --out directory)",
    )
    parser.add_argument(
        "--renew", action="store_true", help="renew the certificates that expire within 30 days, keeping their keys"
    )
    parser.add_argument(
        "--days",
        metavar="N",
        type=_parse_days,
        default="365",
        help="how many days new certificates are valid (default: 365)",
    )
    return parser.parse_args(line)


def _parse_days(text: str) -> timedelta:
    if not (text.isascii() and text.isdecimal() and 0 < int(text[:5]) <= MAX_VALIDITY_DAYS and len(text) < 5):
        raise argparse.ArgumentTypeError(f"expected a number of days from 1 to {MAX_VALIDITY_DAYS}, got {text!r}")
    return timedelta(days=int(text))


def _build_parser(name: str, description: str, footer: str | None = None) -> argparse.ArgumentParser:
    """Build a parser with the arguments that a plain node and `run` have in common."""
    parser = argparse.ArgumentParser(prog=name, description=description, epilog=footer)
    parser.add_argument(
        "config", type=Path, nargs="?", help="the node's TOML configuration file (default: the ONELEADER_* variables)"
    )
    parser.add_argument(
        "--node", metavar="NAME", help="the name of this node (default: the `node` key in the configuration)"
    )
    parser.add_argument("--verbose", "-v", action="store_true", help="also log debug messages")
    return parser
