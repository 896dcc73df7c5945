"""The command line of a generated package.

`python -m PACKAGE node.toml` runs a node, `python -m PACKAGE run node.toml -- COMMAND` runs a command while the node is
leader, and `python -m PACKAGE certificates node.toml` creates certificates.
"""

import argparse
import asyncio
import logging
import shutil
import signal
import sys
import threading
from collections.abc import AsyncIterator, Callable, Iterator, Mapping
from contextlib import asynccontextmanager, contextmanager
from functools import partial
from pathlib import Path
from typing import Any

from oneleader.runtime.base.terminal import print_fitted
from oneleader.runtime.cli.application import run_input_command, run_progress_command, run_watch_command
from oneleader.runtime.cli.arguments import (
    asks_for,
    asks_to_run,
    parse_certificates,
    parse_node,
    parse_run,
)
from oneleader.runtime.cli.check import BAD_CONFIG, FAILED, report_checks
from oneleader.runtime.cli.register import run_read_command, run_write_command
from oneleader.runtime.cluster.membership import lets_members_change
from oneleader.runtime.cluster.wanted_members import WantedMembersReconciler
from oneleader.runtime.configuration.reading import ConfigError, Settings, load_settings, read_cluster_members
from oneleader.runtime.coordination.addresses import CoordinationUrlError
from oneleader.runtime.coordination.transport import NotAClientError
from oneleader.runtime.hosting.http import metrics_answer
from oneleader.runtime.hosting.running import run_node
from oneleader.runtime.hosting.services.members import (
    MembersRequest,
    ask,
    parse_confirm_restored,
    parse_init,
    parse_members,
    parse_move_leader,
    parse_reload,
)
from oneleader.runtime.hosting.services.reloading import reload_files
from oneleader.runtime.hosting.supervision.command import Command, allow_for_grace, run_while_leading
from oneleader.runtime.hosting.supervision.process_tree import FORWARDED_SIGNALS, STOP_SIGNALS
from oneleader.runtime.hosting.supervision.systemd import notify_systemd
from oneleader.runtime.node.api import Node, NodeFailedError
from oneleader.runtime.node.leadership.leader_move import describe_missing_transfer
from oneleader.runtime.node.lifecycle.disk_failure import wait_until_preserved
from oneleader.runtime.persistence.sqlite_version import UnsupportedSQLiteError
from oneleader.runtime.persistence.storage import ForeignStateError, StorageError
from oneleader.runtime.protocol.process import Process
from oneleader.runtime.replica.actions import describe_requests
from oneleader.runtime.replica.step_down import can_choose_successor
from oneleader.runtime.transport.sockets import InsecureAddressError
from oneleader.runtime.transport.tls import TlsFilesError

NO_COMMAND = 127

log = logging.getLogger("oneleader")


def main(processes: Mapping[str, Process[Any, Any]], arguments: list[str] | None = None) -> int:
    """Run the command line of a generated package.

    By default, this runs a node until SIGTERM or SIGINT. SIGHUP reloads the certificates, the addresses and
    `wanted-members`. `run CONFIG -- COMMAND` also runs a command while the node is leader, and exits with that
    command's status. The other subcommands start no node.

    Args:
        processes: The protocol's process types, by name.
        arguments: The command-line arguments. Defaults to `sys.argv[1:]`.

    Returns:
        The exit status: 0 on success, 1 if the node failed (even at startup), and 2 if the configuration is invalid.
    """
    name = _program_name()
    argv = sys.argv[1:] if arguments is None else arguments
    if asks_for("certificates", argv):
        return _run_certificates_command(name, processes, parse_certificates(name, argv[1:]))
    for subcommand, parse in (
        ("init", parse_init),
        ("reload", parse_reload),
        ("members", parse_members),
        ("move-leader", parse_move_leader),
        ("confirm-restored", parse_confirm_restored),
    ):
        if asks_for(subcommand, argv):
            return _ask_node(name, processes, *parse(name, argv[1:]))
    for subcommand, run in (
        ("input", run_input_command),
        ("watch", run_watch_command),
        ("progress", run_progress_command),
        ("read", run_read_command),
        ("write", run_write_command),
    ):
        if asks_for(subcommand, argv):
            return run(name, processes, argv[1:])
    command: Command | None = None
    if asks_to_run(argv):
        options, command = parse_run(name, argv[1:])
    else:
        options = parse_node(name, next(iter(processes.values())), argv)
    with _defer_signals(command) as deferred:
        return _run_node_command(name, processes, options, command, deferred)


@contextmanager
def _defer_signals(command: Command | None) -> Iterator[set[int]]:
    """Yield a set that collects the signals which must not stop a node, until the running node handles them itself."""
    handled = (signal.SIGHUP,) if command is None else set(FORWARDED_SIGNALS) - set(STOP_SIGNALS)
    received: set[int] = set()
    if threading.current_thread() is not threading.main_thread():
        yield received
        return
    previous = {number: signal.signal(number, lambda number, _: received.add(number)) for number in handled}
    try:
        yield received
    finally:
        for number, handler in previous.items():
            signal.signal(number, signal.SIG_DFL if handler is None else handler)


def _run_node_command(
    name: str,
    processes: Mapping[str, Process[Any, Any]],
    options: argparse.Namespace,
    command: Command | None,
    deferred: set[int],
) -> int:
    level = logging.DEBUG if options.verbose else logging.INFO
    if not options.verbose:
        logging.getLogger("httpx").setLevel(logging.WARNING)  # or every request to a lock service is logged
    logging.basicConfig(level=level, stream=sys.stderr, format="%(asctime)s %(levelname)s %(message)s")
    read = partial(load_settings, options.config, processes, options.node)
    try:
        settings = read() if command is None else allow_for_grace(read(), command)
    except ConfigError as problem:
        print_fitted(f"{name}: {problem}", sys.stderr)
        return BAD_CONFIG
    if idle := [action for action in processes[settings.me.kind].actions if action not in settings.actions]:
        log.warning(
            "%s never runs %s; if the election needs an action, list it in the setting `actions`",
            settings.me,
            describe_requests("action", idle),
        )
    if options.check:
        for warning in settings.warnings:
            log.warning("%s", warning)
        return report_checks(settings, processes[settings.me.kind], lambda problem: log.critical("%s", problem))
    if command is not None and shutil.which(command.line[0]) is None:
        print_fitted(f"{name}: {command.line[0]}: command not found", sys.stderr)
        return NO_COMMAND
    if settings.config.http is not None:
        metrics_answer()
    with asyncio.Runner(loop_factory=_loop_factory()) as runner:
        return runner.run(_run(settings, processes[settings.me.kind], command, read, deferred))


def _ask_node(
    name: str, processes: Mapping[str, Process[Any, Any]], options: argparse.Namespace, request: MembersRequest
) -> int:
    try:
        settings = load_settings(options.config, processes, options.node)
    except ConfigError as problem:
        print_fitted(f"{name}: {problem}", sys.stderr)
        return BAD_CONFIG
    process = processes[settings.me.kind]
    rejoining = process.rejoining
    if request.restored is not None and not (rejoining and (rejoining.restored or rejoining.supplied)):
        obstacle = f"nodes of {process.protocol} never wait for restored data"
    elif request.subcommand == "members" and not lets_members_change(process):
        obstacle = f"{process.protocol} has fixed membership, because its spec does not use `founders`"
    elif request.leader is not None and not can_choose_successor(process):
        obstacle = describe_missing_transfer(process.protocol, process.kind)
    else:
        return ask(Path(settings.config.state), request)
    print_fitted(f"{name}: {obstacle}", sys.stderr)
    return BAD_CONFIG


def _run_certificates_command(
    name: str, processes: Mapping[str, Process[Any, Any]], options: argparse.Namespace
) -> int:
    def print_error(problem: object) -> None:
        print_fitted(f"{name}: {problem}", sys.stderr)

    try:
        from oneleader.runtime.cli.certificates import CertificateRequest, make_and_report
    except ModuleNotFoundError as missing:
        if missing.name is None or missing.name.partition(".")[0] != "cryptography":
            raise
        print_error(
            "creating certificates needs the cryptography library: pip install cryptography (or install this "
            "wheel with its `certificates` extra)"
        )
        return BAD_CONFIG
    try:
        cluster, nodes = read_cluster_members(options.config, processes, options.node)
        key = options.authority_key or options.out / "authority.key"
        request = CertificateRequest(cluster, nodes, options.out, key, options.days, options.renew)
        return 0 if make_and_report(request, print, print_error) else BAD_CONFIG
    except ConfigError as problem:
        print_error(problem)
        return BAD_CONFIG
    except OSError as problem:
        print_error(f"{problem.filename}: {problem.strerror}" if problem.filename else problem)
        return FAILED


def _program_name() -> str:
    """Return the program name as invoked: a script such as `raft-election`, or `python -m PACKAGE`."""
    main_spec = getattr(sys.modules.get("__main__"), "__spec__", None)
    script = Path(sys.argv[0])
    return f"python -m {main_spec.parent}" if script.name == "__main__.py" and main_spec is not None else script.name


def _loop_factory() -> Callable[[], asyncio.AbstractEventLoop] | None:
    """Return uvloop's loop factory if uvloop is installed, otherwise None."""
    try:
        import uvloop  # type: ignore[import-not-found]
    except ImportError:
        return None
    factory: Callable[[], asyncio.AbstractEventLoop] = uvloop.new_event_loop
    return factory


async def _run(
    settings: Settings,
    process: Process[Any, Any],
    command: Command | None,
    read: Callable[[], Settings],
    deferred: set[int],
) -> int:
    loop = asyncio.get_running_loop()
    stop: asyncio.Future[signal.Signals] = loop.create_future()

    def on_signal(received: signal.Signals) -> None:
        if not stop.done():
            log.info("%s is stopping on %s", settings.me, received.name)
            stop.set_result(received)

    def handle_stop_signals() -> None:
        for signal_number in (signal.SIGTERM, signal.SIGINT):
            loop.add_signal_handler(signal_number, on_signal, signal_number)

    handle_stop_signals()
    try:
        async with (
            run_node(settings, process, is_standalone=True) as node,
            _reload_handler(node, read) as reload,
            notify_systemd(node),
        ):
            loop.add_signal_handler(signal.SIGHUP, reload)
            if signal.SIGHUP in deferred:  # The files may have changed after they were read.
                reload()
            try:
                if command is not None:
                    return 128 + stop.result() if stop.done() else await run_while_leading(node, command, reload)
                failed = asyncio.ensure_future(node.failed())
                await asyncio.wait((stop, failed), return_when=asyncio.FIRST_COMPLETED)
                if failed.done():
                    failed.result()
                failed.cancel()
            except NodeFailedError:
                handle_stop_signals()  # A command's supervisor has replaced the handlers.
                await wait_until_preserved(node.disk, stop)
                raise
    except InsecureAddressError as problem:
        log.critical("%s", problem.format_message("set [tls]", "set insecure = true"))
        return BAD_CONFIG
    except (
        ForeignStateError,
        UnsupportedSQLiteError,
        TlsFilesError,
        CoordinationUrlError,
        NotAClientError,
        ModuleNotFoundError,
    ) as problem:
        log.critical("%s", problem)
        return BAD_CONFIG
    except (StorageError, OSError, NodeFailedError) as problem:
        log.critical("%s", problem)
        return FAILED
    return 0


@asynccontextmanager
async def _reload_handler(node: Node, read: Callable[[], Settings]) -> AsyncIterator[Callable[[], None]]:
    """Yield the SIGHUP handler, which reloads the certificates, the addresses and `wanted-members`."""
    following = None if node.electorate is None else WantedMembersReconciler(node.electorate, node.settings, read)
    if node.reloader is not None:
        node.reloader.reconciler = following

    def reload() -> None:
        reload_files(node)

    try:
        yield reload
    finally:
        if following is not None:
            following.close()
