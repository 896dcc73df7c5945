"""`oneleader run CONFIG`: generate a node, cache it and run it."""

import fcntl
import hashlib
import os
import shutil
import sys
import tempfile
from collections import Counter
from collections.abc import Sequence
from contextlib import suppress
from pathlib import Path
from typing import Any

from oneleader import runtime
from oneleader.api.scoping import choose_candidates, make_unchecked_scope
from oneleader.cli.nodes.generate import emit
from oneleader.cli.nodes.preflight import establish_scope_or_exit, print_warnings, vet_or_exit
from oneleader.cli.options.nodes import RunOptions
from oneleader.cli.output.console import exit_on_error, fail, name_flag, read
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.vendored import vendor_runtime
from oneleader.modelcheck.base.run import DEFAULT_RUN, make_plain_run
from oneleader.modelcheck.decide.known_runs import find_run
from oneleader.modelcheck.search.models import list_sizes
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.member_names import name_addresses, number_members
from oneleader.runtime.configuration.reading import read_document
from oneleader.runtime.hosting.supervision.process_inheritance import read_environment
from oneleader.runtime.protocol.scope import PackageScope
from oneleader.spec.builtin import is_proved_built_in, list_builtin_specs
from oneleader.spec.cache import list_oldest, writable_cache
from oneleader.spec.protocol import Protocol

DEFAULT = "production"
PACKAGE = "elector"
DIGEST = "sha256"
MAX_CACHED_PACKAGES = 16
URL_OPTIONS = (
    "name",
    "ttl",
    "timeout",
    "once_per",
    "timezone",
    "tolerance",
    "at_least_once",
    "skip_if_running",
    "insecure",
)
BEGIN = f"""
import contextlib, os, sys
for descriptor in map(int, os.listdir("/dev/fd")):
    with contextlib.suppress(OSError):  # The command must not inherit the descriptor that pins the package.
        if os.path.samestat(os.fstat(descriptor), os.stat(sys.argv[1])):
            os.set_inheritable(descriptor, False)
sys.path.insert(0, sys.argv[1])
sys.argv = ["oneleader", *sys.argv[2:]]
from {PACKAGE}.__main__ import run
sys.exit(run())
"""
"""The node's startup script. Its process imports only the generated package, and nothing else from Oneleader."""


def run_node(request: RunOptions) -> None:
    """Replace this process with a node that runs a command while it leads, or serves its status as a sidecar."""
    if Path(request.config).is_dir():  # An empty argument, such as an unset shell variable, is the current directory.
        fail(
            f"expected a URL or a configuration file, got the directory {str(request.config)!r}; to keep a lock "
            f"there, use {Path(request.config).absolute().as_uri()}"
            if request.config
            else "expected a URL or a configuration file, got an empty argument"
        )
    for name in URL_OPTIONS:
        if getattr(request, name) not in (None, False):
            fail(f"{name_flag(name)} applies only to the URL of a lock service, not to a configuration file")
    settings = _read_settings(Path(request.config))
    if not request.command and "http" not in settings:
        fail(
            "missing command: put it after `--`, for example: oneleader run node.toml -- ./work. To run as a sidecar "
            f'that serves /leader instead, add a line such as http = "127.0.0.1:8101" to {request.config}'
        )
    if not request.command and request.grace is not None:
        fail("--grace applies only when there is a command to run")
    with exit_on_error():
        Path(request.config).stat()  # fail early, because generating a node is slow
    environment = read_environment()  # before a solver or a compiler can add to it
    protocol = read(request.spec or list_builtin_specs()[DEFAULT])
    deployed = _list_configured_sizes(protocol, settings.get("members"))
    directory = get_cached_package(protocol, request.spec or DEFAULT, deployed, refuse_unsafe=request.refuse_unsafe)
    options = [
        *(("--node", request.node) if request.node is not None else ()),
        *(("--grace", request.grace) if request.grace is not None else ()),
        *(("--verbose",) if request.verbose else ()),
    ]
    config = str(request.config)
    arguments = ("run", *options, config, "--", *request.command) if request.command else (*options, "--", config)
    os.execve(sys.executable, (sys.executable, "-c", BEGIN, str(directory), *arguments), environment)


def _read_settings(config: Path) -> dict[str, Any]:
    """Return the keys of a configuration. Errors in the file are left for the node to report."""
    try:
        return read_document(config)[0]
    except ConfigError:
        return {}


def _list_configured_sizes(protocol: Protocol, members: object) -> list[tuple[int, ...]]:
    """Return the size of the configured cluster, unless every size is covered. The node reports any error."""
    if not isinstance(members, dict | list) or is_proved_built_in(protocol.name, protocol.source.text):
        return []
    kinds = [kind.name for kind in protocol.kinds]
    try:
        names = number_members(members if isinstance(members, dict) else name_addresses(members), kinds)
    except ConfigError:
        return []
    counts = Counter(name.kind for name in names.values())
    sizes = tuple(counts[kind] for kind in kinds)
    return [sizes] if all(sizes) else []


def get_cached_package(
    protocol: Protocol, spec: Path | str, deployed: Sequence[tuple[int, ...]] = (), *, refuse_unsafe: bool = True
) -> Path:
    """Return the cache directory that holds the protocol's package.

    The spec is checked, and the package generated and proved, on first use, whenever its contents would change,
    for each new `deployed` size, once another command has found a violation, and if its files are damaged. It is not
    evicted while this process, or the node that replaces it, is running.
    """
    with exit_on_error("the cache"):
        cache = writable_cache() / "nodes"
        cache.mkdir(exist_ok=True)
        checked = [str(count) for sizes in deployed for count in sizes] if refuse_unsafe else ["unchecked"]
        directory = cache / "-".join((protocol.name, _hash_package(protocol), *checked))
        if not (_pin_package(directory) and _is_intact(directory)):
            note = f"generating and verifying the node for {protocol.title} (first run only)"
            print(f"oneleader: {note}", file=sys.stderr)
        elif not refuse_unsafe or find_run(protocol, DEFAULT_RUN) is None:
            return directory
        scope = _establish_scope(protocol, spec, deployed) if refuse_unsafe else make_unchecked_scope(protocol)
        staging = Path(tempfile.mkdtemp(prefix=".new-", dir=cache))
        try:
            for name, text in emit(protocol, PACKAGE, scope=scope).files.items():
                path = staging / PACKAGE / name
                path.parent.mkdir(parents=True, exist_ok=True)
                path.write_text(text, encoding="utf-8")
            (staging / DIGEST).write_bytes(_digest_files(staging))
            _install_package(staging, directory)
        finally:
            shutil.rmtree(staging, ignore_errors=True)
        _pin_package(directory)
        _evict_packages(cache)
    return directory


def _establish_scope(protocol: Protocol, spec: Path | str, deployed: Sequence[tuple[int, ...]]) -> PackageScope:
    unchecked = [sizes for sizes in deployed if sizes not in list_sizes(protocol.checks)]
    vetting = vet_or_exit(protocol, spec, deployed=unchecked)
    scope = establish_scope_or_exit(
        protocol, spec, vetting, choose_candidates(protocol, (), deployed), make_plain_run(None)
    )
    print_warnings(vetting.warnings)
    return scope


def _digest_files(directory: Path) -> bytes:
    digest = hashlib.sha256()
    for path in sorted(directory.rglob("*.py")):
        digest.update(b"\0".join((bytes(path.relative_to(directory)), path.read_bytes(), b"")))
    return digest.digest()


def _is_intact(directory: Path) -> bool:
    """Return whether a package has the files that were written. A power cut or a cleaning job may have damaged them."""
    try:
        return (directory / DIGEST).read_bytes() == _digest_files(directory)
    except OSError:
        return False


def _install_package(staging: Path, directory: Path) -> None:
    """Give a new package its name, unless another process has put an intact one there in the meantime."""
    if _is_intact(directory):
        return
    with tempfile.TemporaryDirectory(prefix=".old-", dir=directory.parent) as trash, suppress(FileNotFoundError):
        directory.rename(Path(trash) / directory.name)
    try:
        staging.rename(directory)
    except OSError:
        if not _is_intact(directory):
            raise


def _pin_package(directory: Path) -> bool:
    """Take a shared lock on a package that lasts across `exec`, and return whether the package exists.

    A node imports some of its modules only when it first needs them."""
    try:
        descriptor = os.open(directory, os.O_RDONLY)
    except FileNotFoundError:
        return False
    os.set_inheritable(descriptor, True)
    with suppress(OSError):  # If the file system has no locks, eviction cannot take one either.
        fcntl.flock(descriptor, fcntl.LOCK_SH)
        os.utime(directory)
    return directory.is_dir()


def _evict_packages(cache: Path) -> None:
    """Delete the least recently started packages, except those of running nodes."""
    for directory in list_oldest(cache.glob(f"*-{'[0-9a-f]' * 32}*"), keep=MAX_CACHED_PACKAGES):
        with suppress(OSError):
            descriptor = os.open(directory, os.O_RDONLY)
            try:
                fcntl.flock(descriptor, fcntl.LOCK_EX | fcntl.LOCK_NB)
                # Rename it first, so that an interruption cannot leave a partial package under a valid name.
                shutil.rmtree(directory.rename(cache / f".old-{directory.name}"))
            finally:
                os.close(descriptor)


def _hash_package(protocol: Protocol) -> str:
    """Hash the spec and the contents of the package. Generating them is fast compared with proving them."""
    try:
        modules = [*generate_package(protocol, ".runtime"), *vendor_runtime(Path(runtime.__file__).parent, PACKAGE)]
    except UnsupportedConstructError:  # reported later, when the package is built
        return "none"
    texts = (protocol.source.sha256, *(f"{module.name}\0{module.text}" for module in modules))
    return hashlib.sha256("\0".join(texts).encode()).hexdigest()[:32]
