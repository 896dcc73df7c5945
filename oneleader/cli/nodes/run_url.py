"""`oneleader run URL`: run a command under a lock, or once per time slot."""

import logging
import re
import shutil
import sys
from pathlib import Path
from typing import NoReturn
from urllib.parse import unquote

from click.exceptions import Exit

from oneleader.cli.options.nodes import RunOptions
from oneleader.locks.claim_client import ClaimLostError, ClockSkewError
from oneleader.locks.command import run_once, run_with_lock
from oneleader.locks.durations import convert_to_seconds
from oneleader.locks.jobs import Once
from oneleader.locks.lock import DEFAULT_TTL_SECONDS, MIN_TTL_SECONDS, Lock
from oneleader.locks.schedules import choose_tolerance, parse_schedule
from oneleader.runtime.cli.check import BAD_CONFIG, FAILED
from oneleader.runtime.cli.main import NO_COMMAND
from oneleader.runtime.coordination.service import RejectedError, UnavailableError
from oneleader.runtime.hosting.supervision.guardian import CANNOT_EXECUTE
from oneleader.runtime.hosting.supervision.process_tree import Command

GRACE_FRACTION = 0.2
"""The longest grace period as a fraction of the lease, which the client gives up when 0.3 of it is left."""
GAVE_UP = 75
"""The exit status after `--timeout`, which is EX_TEMPFAIL in sysexits.h."""


def run_url(request: RunOptions) -> NoReturn:
    """Run the command, and exit with its status."""
    _reject_unused_options(request)
    name = _choose_name(request)
    level = logging.DEBUG if request.verbose else logging.INFO if request.once_per is None else logging.WARNING
    logging.basicConfig(level=level, stream=sys.stderr, format="%(asctime)s %(levelname)s %(message)s")
    logging.getLogger("httpx").setLevel(logging.WARNING)  # or every request to a lock service is logged
    try:
        ttl = convert_to_seconds(DEFAULT_TTL_SECONDS if request.ttl is None else request.ttl, "--ttl", MIN_TTL_SECONDS)
        grace = GRACE_FRACTION * ttl if request.grace is None else convert_to_seconds(request.grace, "--grace", 0)
        guard = _create_guard(request, name, ttl)
    except (ValueError, ModuleNotFoundError) as error:
        _fail(str(error).replace("set [tls], or insecure = true", "use TLS, or pass --insecure"))
    if request.once_per is None and round(grace - GRACE_FRACTION * ttl, 6) > 0:
        _fail(f"--grace: the command could outlive the lease; pass --ttl {grace / GRACE_FRACTION:g}s or more")
    _require_program(request.command[0])
    command = Command(request.command, grace)
    try:
        raise Exit(run_with_lock(guard, command) if isinstance(guard, Lock) else run_once(guard, command))
    except RejectedError as error:
        _fail(str(error))
    except TimeoutError as error:
        _fail(str(error), GAVE_UP)
    except (UnavailableError, ClockSkewError, ClaimLostError) as error:
        _fail(str(error), FAILED)


def _create_guard(request: RunOptions, name: str, ttl: float) -> Lock | Once:
    if request.once_per is None:
        text = request.timeout
        timeout = None if text is None else convert_to_seconds(0 if text == "0" else text, "--timeout", 0)
        return Lock(request.config, name, ttl=ttl, timeout=timeout, insecure=request.insecure)
    # `Once` checks these values too, but its errors would not name the flags.
    schedule = parse_schedule(request.once_per, request.timezone, ("--once-per", "--timezone"))
    tolerance = choose_tolerance(schedule, 0 if request.tolerance == "0" else request.tolerance, "--tolerance")
    return Once(
        request.config,
        name,
        per=request.once_per,
        timezone=request.timezone,
        guarantee="at-least-once" if request.at_least_once else "at-most-once",
        skip_if_running=request.skip_if_running,
        tolerance=tolerance,
        ttl=ttl,
        insecure=request.insecure,
    )


def _require_program(program: str) -> None:
    if shutil.which(program) is not None:
        return
    if "=" in program:  # the rest of an unquoted URL in libpq's form, which may be the password
        _fail("the command starts with `key=value`; quote the URL, or use `env` to set a variable", NO_COMMAND)
    if "/" in program and Path(program).exists():
        _fail(f"{program}: not an executable file", CANNOT_EXECUTE)
    _fail(f"{program}: command not found", NO_COMMAND)


def _fail(message: str, status: int = BAD_CONFIG) -> NoReturn:
    """Print an error and exit. The helpers in `oneleader.cli.output.console` would import the checker."""
    print(f"oneleader: {message}", file=sys.stderr)
    raise Exit(status)


def _reject_unused_options(request: RunOptions) -> None:
    if not request.command:
        _fail("missing command: put it after `--`, for example: oneleader run URL --name reports -- ./work")
    for flag, value in (("--spec", request.spec), ("--node", request.node)):
        if value is not None:
            _fail(f"{flag} applies only to a configuration file, not to a URL")
    for flag, is_given in (
        ("--at-least-once", request.at_least_once),
        ("--skip-if-running", request.skip_if_running),
        ("--timezone", request.timezone is not None),
        ("--tolerance", request.tolerance is not None),
    ):
        if is_given and request.once_per is None:
            _fail(f"{flag} needs --once-per")
    if request.once_per is not None and request.timeout is not None:
        _fail("--timeout applies only to a lock; with --once-per, use --skip-if-running to skip an overlapping run")


def _choose_name(request: RunOptions) -> str:
    """Return the name of the lock or job. Exit if it has none."""
    if request.name is not None:
        return request.name
    if in_url := re.search(r"[?&]lock=([^&#]*)", request.config):
        is_libpq = "postgres" in request.config.partition("://")[0]
        return unquote(in_url[1] if is_libpq else in_url[1].replace("+", " "))
    _fail("--name is required: give the lock or job the same name on every host")
