"""Connect to an existing Ray cluster, or start a private one that is confined to this machine."""

import logging
import os
import sys
import tempfile
from collections.abc import Iterator, Mapping
from contextlib import ExitStack, contextmanager, suppress
from importlib.util import find_spec
from typing import Any

from oneleader import __version__, format_install_command
from oneleader.spec.immutable import immutable

LOCAL, AUTO, CLIENT = "local", "auto", "ray://"
LOOPBACK = "127.0.0.1"
OBJECT_STORE_BYTES = 1 << 30
"""The size of a local cluster's object store. Only the part that is used takes memory."""
PRINTERS = (
    "ray._private.worker.print_to_stdstream",
    "ray._private.worker._unhandled_error_handler",
    "ray.util.client.logsclient.LogstreamClient.log",
    "ray.util.client.logsclient.LogstreamClient.stdstream",
)
"""The functions with which Ray reports lost workers and their unread results, partly on stdout, where JSON goes."""
QUIET_SETTINGS = {"RAY_BACKEND_LOG_LEVEL": "fatal", "GRPC_VERBOSITY": "NONE"}
"""The defaults that keep Ray's native code from reporting a lost machine on stderr. The user's own settings win."""

MAX_SOCKET_PATH_BYTES = 103 if sys.platform == "darwin" else 107
LONGEST_SOCKET_SUFFIX = "/ray/session_2000-01-01_00-00-00_000000_4194304/sockets/plasma_store"
"""The most that Ray appends to its temporary directory to name a Unix socket."""
SHORT_TEMP_ROOT = "/tmp"


class ClusterError(Exception):
    """The cluster cannot be reached, started or used."""


@immutable
class Machine:
    name: str
    """Ray's ID of the machine."""
    cores: int
    host: str
    """Its host name and address, for messages."""


def is_address(text: str) -> bool:
    return text in (LOCAL, AUTO) or (text.startswith(CLIENT) and text != CLIENT)


@contextmanager
def confine_to_localhost() -> Iterator[None]:
    """Confine any Ray instance that is started in the block to this machine.

    It listens only on loopback, requires a freshly generated token, and makes no outside requests.

    Raises:
        ClusterError: This version of Ray cannot be confined.
    """
    from unittest.mock import patch  # Imported late, like Ray, because it is slow to load.

    settings = {
        "RAY_USAGE_STATS_ENABLED": "0",
        "RAY_ENABLE_WINDOWS_OR_OSX_CLUSTER": "0",  # Otherwise Ray finds its address by routing to a public one.
        "RAY_enable_metrics_collection": "0",
        "RAY_worker_niceness": "0",  # Otherwise the workers yield to every other process.
        "RAY_AUTH_MODE": "token",
        "RAY_AUTH_TOKEN": os.urandom(32).hex(),
    }
    patches = {
        "ray._private.ray_constants.ENABLE_RAY_CLUSTER": False,  # Ray may already be imported.
        # Even without a dashboard or usage statistics, this server probes three cloud providers' metadata services.
        "ray._private.node.Node.start_api_server": lambda *_, **__: None,
        # Detecting some accelerators queries a cloud provider.
        "ray._private.accelerators.get_all_accelerator_resource_names": set,
    }
    with ExitStack() as stack:
        stack.enter_context(patch.dict(os.environ, settings))
        try:
            for name, replacement in patches.items():
                stack.enter_context(patch(name, replacement))
        except (AttributeError, ImportError) as problem:
            raise ClusterError(
                f"this version of Ray cannot be restricted to the local machine ({problem}); install Ray 2.61"
            ) from problem
        yield


@contextmanager
def create_temp_directory(max_socket_path_bytes: int = MAX_SOCKET_PATH_BYTES) -> Iterator[str]:
    """Create a private temporary directory whose path is short enough for Ray's Unix sockets.

    The directory is in `TMPDIR` if that fits, and otherwise in `/tmp`. The default `TMPDIR` of macOS does not fit.

    Raises:
        ClusterError: Neither location is both writable and short enough.
    """
    problems = []
    for root in dict.fromkeys((tempfile.gettempdir(), SHORT_TEMP_ROOT)):
        try:
            directory = tempfile.TemporaryDirectory(prefix="ray", dir=root, ignore_cleanup_errors=True)
        except OSError as error:
            problems.append(f"{root}: {error.strerror}")
            continue
        with directory as path:
            if len(os.fsencode(path + LONGEST_SOCKET_SUFFIX)) <= max_socket_path_bytes:
                yield path
                return
        problems.append(f"{root}: socket paths would exceed {max_socket_path_bytes} bytes")
    raise ClusterError(f"no directory for Ray's sockets ({'; '.join(problems)}); set TMPDIR to a short, writable path")


@contextmanager
def connect_to_cluster(address: str, cores: int | None = None) -> Iterator[None]:
    """Connect Ray to the cluster at `address` for the duration of the block. Raises ClusterError.

    A local cluster gets `cores` cores, or all of them by default.
    """
    from unittest.mock import patch

    if find_spec("ray") is None:
        raise ClusterError(f"Ray is not installed: {format_install_command('ray[client]')}")
    with ExitStack() as stack:
        options: dict[str, Any] = {}
        stack.enter_context(patch.dict(os.environ, {**QUIET_SETTINGS, **os.environ, "RAY_USAGE_STATS_ENABLED": "0"}))
        if address == LOCAL:
            stack.enter_context(confine_to_localhost())
            folder = stack.enter_context(create_temp_directory())
            options = {"num_cpus": cores, "num_gpus": 0, "object_store_memory": OBJECT_STORE_BYTES}
            options |= {"include_dashboard": False, "_node_ip_address": LOOPBACK, "_temp_dir": folder}
        import ray

        for printer in PRINTERS:
            with suppress(AttributeError, ImportError):
                stack.enter_context(patch(printer, lambda *_, **__: None))
        stack.callback(ray.shutdown)
        try:
            ray.init(address, logging_level=logging.ERROR, log_to_driver=False, **options)
        except Exception as problem:  # Ray has no common base class for cluster errors.
            raise ClusterError(
                f"{address} cannot be {'started' if options else 'reached'}: {summarize_exception(problem)}"
            ) from problem
        _check_versions()
        yield


def summarize_exception(problem: BaseException) -> str:
    """Return the last line of an exception's message, or the name of its type if there is none."""
    return (str(problem).strip().splitlines() or [type(problem).__name__])[-1].strip()


def list_machines() -> list[Machine]:
    """Return the machines of the cluster that are alive and have CPUs."""
    import ray

    alive = (
        Machine(node["NodeID"], int(node["Resources"].get("CPU", 0)), _describe_host(node))
        for node in ray.nodes()
        if node["Alive"]
    )
    return sorted((machine for machine in alive if machine.cores), key=lambda machine: machine.name)


def _describe_host(node: Mapping[str, Any]) -> str:
    return f"{node['NodeManagerHostname']} ({node['NodeManagerAddress']})"


def describe_loss(problem: BaseException) -> str:
    """Explain why a task has no result. Ray's own message has only its internal IDs and advice about its logs."""
    if isinstance(problem, ConnectionError):
        return "the connection to the cluster was lost"
    return f"a worker was lost repeatedly ({type(problem).__name__}); check that the machines run and have free memory"


def on(machine: str) -> Any:
    """Return a Ray scheduling strategy that runs a task on `machine` and nowhere else."""
    from ray.util.scheduling_strategies import NodeAffinitySchedulingStrategy

    return NodeAffinitySchedulingStrategy(machine, soft=False)


def _check_versions() -> None:
    import ray

    def version() -> str:  # Nested, so that it is sent by value and needs no import by name.
        import oneleader

        return oneleader.__version__

    if not (available := list_machines()):
        raise ClusterError("no machine in the cluster has a CPU available")
    futures = [
        ray.remote(version).options(num_cpus=0, scheduling_strategy=on(machine.name)).remote() for machine in available
    ]
    problems = []
    for machine, future in zip(available, futures, strict=True):
        try:
            if (found := ray.get(future)) != __version__:
                problems.append(f"the machine {machine.host} has Oneleader {found}")
        except ray.exceptions.RayTaskError as problem:
            problems.append(
                f"the machine {machine.host} cannot import Oneleader ({summarize_exception(problem.cause)})"
            )
        except (ray.exceptions.RayError, ConnectionError) as problem:
            raise ClusterError(f"the machine {machine.host} cannot run a task: {describe_loss(problem)}") from problem
    if problems:
        raise ClusterError(f"{', and '.join(problems)}; install Oneleader {__version__} there, as on this machine")
