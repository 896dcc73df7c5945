"""`oneleader try`: test a user's program against a server while injecting faults."""

import asyncio
import json
import re
import shutil
import signal
import sys
from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, field
from urllib.parse import urlsplit

from click.exceptions import Exit

from oneleader.addons.fault_injection.as_json import trials_to_json
from oneleader.addons.fault_injection.as_text import describe_trial, list_scenarios, summarize_trials
from oneleader.addons.fault_injection.command.try_specs import make_model_factory
from oneleader.addons.fault_injection.faults import FaultKind, InvalidScenarioError, Reason, Schedule, SkipReason, read
from oneleader.addons.fault_injection.instances import ActivityPatterns
from oneleader.addons.fault_injection.monitor import Program, UntestableProgramError
from oneleader.addons.fault_injection.options import TryOptions
from oneleader.addons.fault_injection.proxies import ExternalServer, ServerAddress
from oneleader.addons.fault_injection.random_schedules import generate_scenario
from oneleader.addons.fault_injection.runner import ScenarioRunner
from oneleader.addons.fault_injection.schedules import CONNECTIONS, LEASES, OF_CONNECTIONS, OF_LEASES
from oneleader.addons.fault_injection.trial import TrialResult
from oneleader.cli.output.console import fail, handle_output_errors, print_prose
from oneleader.cli.output.formats import supports_box_drawing
from oneleader.cli.output.progress import progress_line
from oneleader.modelcheck.evidence.table import EXIT_STATUS, Answer
from oneleader.runtime.configuration.durations import DurationError, parse_duration

DEFAULT_JOBS = 4


@dataclass
class TrialResults:
    tried: list[TrialResult] = field(default_factory=list)
    shrunk: TrialResult | None = None


def run(request: TryOptions) -> None:
    if request.listed and not request.server:
        with handle_output_errors():
            print_prose("\n".join(["Scenarios for the mock Kubernetes API:", "", *list_scenarios(LEASES.values()), ""]))
            print_prose("\n".join(["Scenarios for your own server:", "", *list_scenarios(CONNECTIONS.values())]))
        return
    place = _parse_server(request.server)
    known, reasons = (LEASES, OF_LEASES) if place is None else (CONNECTIONS, OF_CONNECTIONS)
    if request.listed:
        with handle_output_errors():
            print_prose("\n".join(list_scenarios(known.values())))
        return
    program = _build_program(request, place)
    selected = _select_schedules(request, known, reasons)
    random_schedules = [
        generate_scenario(reasons, request.seed, number) for number in range(1, (request.random or 0) + 1)
    ]
    jobs = _choose_job_count(request, place)
    results = TrialResults()

    def print_result(item: TrialResult) -> None:
        if not request.as_json:
            with handle_output_errors():
                print("\n".join(describe_trial(item, program, ascii_only=not supports_box_drawing())), end="\n\n")

    async def play(show_progress: Callable[[str], None]) -> None:
        _cancel_on_signals()
        player = ScenarioRunner(program, jobs, show_progress)
        async for item in player.run_scenarios(
            [item for item in (*selected, *random_schedules) for _ in range(request.times)]
        ):
            results.tried.append(item)
            print_result(item)
        failures = [
            item for item in results.tried if item.schedule in random_schedules and item.judgement.active_faults
        ]
        if failures:
            smallest = min(failures, key=lambda item: len(item.schedule.faults))
            results.shrunk = await player.shrink(smallest, reasons)
            if results.shrunk is not smallest and not request.as_json:
                with handle_output_errors():
                    print_prose(f"Smallest version of {smallest.schedule.name} that still fails:")
                print_result(results.shrunk)

    try:
        with progress_line(request.progress) as show_progress:
            asyncio.run(play(show_progress))
    except UntestableProgramError as error:
        print(error.printed, end="", file=sys.stderr)
        fail(str(error))
    except asyncio.CancelledError:
        raise Exit(128 + signal.SIGTERM) from None
    status = _compute_exit_status(results.tried)
    with handle_output_errors():
        if request.as_json:
            print(json.dumps(trials_to_json(program, results.tried, results.shrunk, status), indent=2))
        else:
            print_prose("\n".join(summarize_trials(results.tried)))
    raise Exit(status)


def _compute_exit_status(all_tried: Sequence[TrialResult]) -> int:
    """Return the exit status. Without a violation, it is unknown if a scenario was undecided or all lacked a spec."""
    if any(item.judgement.active_faults for item in all_tried):
        return EXIT_STATUS[Answer.VIOLATED]
    unplayed = {item.skip_reason for item in all_tried}
    unknown = SkipReason.UNDECIDED in unplayed or unplayed == {SkipReason.NO_SPEC}
    return EXIT_STATUS[Answer.UNKNOWN if unknown else Answer.HOLDS]


def _cancel_on_signals() -> None:
    """Cancel the current task on SIGTERM or SIGHUP, so that they stop the command as Ctrl-C does."""
    task = asyncio.current_task()
    assert task is not None
    for number in (signal.SIGTERM, signal.SIGHUP):
        asyncio.get_running_loop().add_signal_handler(number, task.cancel)


# Options -------------------------------------------------------------------------------------------------------------


def _parse_server(server: str) -> ServerAddress | None:
    """Parse the address of the user's server, or return None for the mock Kubernetes Lease API."""
    if server == "kubernetes":
        return None
    hint = "expected `kubernetes` or the address of your own server, such as tcp://127.0.0.1:2379"
    if not server:
        fail(f"missing server: {hint}")
    try:
        url = urlsplit(server)
        host, port = url.hostname, url.port
    except ValueError:
        fail(f"{server}: {hint}")
    if url.scheme != "tcp" or not host or not port or url.path or url.query or url.username is not None:
        fail(f"{server}: {hint}")
    return ServerAddress(host, port)


def _build_program(request: TryOptions, place: ServerAddress | None) -> Program:
    """Describe the program under test. Exit with status 2 if the options are invalid."""
    if not request.command:
        fail(f"missing command: put it after `--`, for example: oneleader try {request.server} -- ./my-operator")
    if shutil.which(request.command[0]) is None:
        fail(f"{request.command[0]}: command not found")
    if not 2 <= request.copies <= 9:
        fail(f"--copies: expected 2 to 9, got {request.copies}")
    wait_seconds = _parse_seconds("--wait", request.wait)
    return Program(
        request.command,
        request.copies,
        _parse_work_patterns(request),
        wait_seconds,
        _describe_external_server(request, place),
    )


def _parse_work_patterns(request: TryOptions) -> ActivityPatterns | None:
    """Return the output patterns that show when the program acts as leader, or None if none were given."""
    now = _compile_pattern("--work-pattern", request.work_pattern)
    since, until = (
        _compile_pattern("--work-from", request.work_from),
        _compile_pattern("--work-until", request.work_until),
    )
    if now is not None and (since is not None or until is not None):
        fail("--work-pattern cannot be combined with --work-from or --work-until")
    if until is not None and since is None:
        fail("--work-until needs --work-from")
    return None if now is None and since is None else ActivityPatterns(now, since, until)


def _compile_pattern(option: str, text: str | None) -> re.Pattern[bytes] | None:
    try:
        return None if text is None else re.compile(text.encode())
    except re.error as error:
        fail(f"{option}: {error}")


def _describe_external_server(request: TryOptions, place: ServerAddress | None) -> ExternalServer | None:
    if place is None:
        if request.lease is not None:
            fail("--lease applies only to your own server; with kubernetes, the duration is read from the Lease")
        if request.spec is not None:
            fail(
                "--spec applies only to your own server; with kubernetes, the counterexample comes from the "
                "client_go spec"
            )
        return None
    lease = None if request.lease is None else _parse_seconds("--lease", request.lease)
    if lease == 0:
        fail(f"--lease: expected a duration greater than 0, got {request.lease}")
    return ExternalServer(place, lease, make_model_factory(request.spec), str(request.spec or ""))


def _parse_seconds(option: str, text: str) -> float:
    try:
        return parse_duration(text)
    except DurationError as error:
        fail(f"{option}: {error}")


def _choose_job_count(request: TryOptions, place: ServerAddress | None) -> int:
    if request.jobs is not None and request.jobs < 1:
        fail(f"--jobs: expected 1 or more, got {request.jobs}")
    if place is not None:
        if request.jobs not in (None, 1):
            fail("--jobs must be 1 with your own server, because concurrent scenarios would compete for the same lock")
        return 1
    return request.jobs or DEFAULT_JOBS


def _select_schedules(
    request: TryOptions, known: Mapping[str, Schedule], reasons: Mapping[FaultKind, Reason]
) -> Sequence[Schedule]:
    """Return the selected built-in scenarios in their standard order, followed by the custom ones.

    Without `--schedule` or `--random`, all built-in scenarios are selected.
    """
    for option, number in (("--random", request.random), ("--times", request.times)):
        if number is not None and number < 1:
            fail(f"{option}: expected 1 or more, got {number}")
    if not request.schedules:
        return [] if request.random else list(known.values())
    custom = []
    for text in request.schedules:
        if "@" in text:
            try:
                custom.append(read(text, reasons))
            except InvalidScenarioError as error:
                fail(f"--schedule: {error}")
        elif text not in known:
            fail(
                f"--schedule: unknown scenario {text!r}; expected {', '.join(known)}, or a custom one such as "
                "'busy@0-2,crashed@1:other'"
            )
    return [*(schedule for schedule in known.values() if schedule.name in request.schedules), *custom]
