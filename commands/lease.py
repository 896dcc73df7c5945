"""`oneleader lease`: what somebody's own durations do to the elector that they run."""

from __future__ import annotations

import json
import sys
from dataclasses import replace
from pathlib import Path

from click.exceptions import Exit

from oneleader.commands.console import fail, printing, remarks, show_trace
from oneleader.commands.formats import CHART
from oneleader.commands.options.checking import LeaseOptions
from oneleader.commands.progress import progress_line
from oneleader.commands.resuming import resumed
from oneleader.leases.as_json import answers_to_json
from oneleader.leases.durations_in_files import InFile, found_in
from oneleader.leases.electors import ELECTORS, KUBERNETES, RELEASING, Elector
from oneleader.leases.questions import Undecided, answers
from oneleader.leases.settings import Settings, WrongSettings, milliseconds, rate, shown
from oneleader.leases.words import lines
from oneleader.spec.text_file import NoText, read_text, text_of

STANDARD_INPUT = Path("-")


def run(request: LeaseOptions) -> None:
    with resumed(request.resume, "lease", request.elector):
        _answer(request)


def _answer(request: LeaseOptions) -> None:
    try:
        elector, settings = _settings(ELECTORS[request.elector], request)
        with progress_line(request.progress) as told:
            found = answers(elector, settings, told, remarks())
    except WrongSettings as problem:
        fail(str(problem))
    except Undecided as problem:
        print(f"oneleader: not known: {problem}", file=sys.stderr)
        raise Exit(3) from None
    status = 0 if found.two.holds and found.again.latest is not None else 1
    with printing():
        if request.as_json:
            print(json.dumps(answers_to_json(found, status), indent=2))
        else:
            if found.two.trace is not None:
                show_trace(found.two.trace, CHART)
            print("\n".join(lines(found)))
    raise Exit(status)


def _settings(elector: Elector, request: LeaseOptions) -> tuple[Elector, Settings]:
    """What is said on the command line, then what a file says, then what is usual. Raises WrongSettings."""
    if elector is not KUBERNETES and request.release_on_cancel:
        raise WrongSettings("--release-on-cancel is a setting of client-go: oneleader lease kubernetes")
    if elector is not KUBERNETES and request.file is not None:
        raise WrongSettings(f"--from finds the durations of kubernetes; for {elector.name}, say {elector.option}")
    given = {
        "duration": request.duration,
        "renew": request.renew,
        "retry": request.retry,
        "drain": request.drain,
        "delay": request.delay,
    }
    said = {name: milliseconds(text) for name, text in given.items() if text is not None}
    is_released = request.release_on_cancel
    if request.file is not None:
        found = _in_file(request.file)
        for name, reason in found.unclear.items():
            if name not in said:
                raise WrongSettings(f"{reason}; say --{name}" + (f", or {found.rendering}" if found.rendering else ""))
        said = found.durations | said
        missing = [name for name in ("duration", "renew", "retry") if name not in said]
        if missing:
            usual = ", ".join(f"--{name} {shown(getattr(elector.defaults, name))}" for name in missing)
            remarks()(f"{_called(request.file)} leaves to client-go: {usual}; see whether your program has others")
        is_released = is_released or found.released
        if found.is_spring:
            remarks()(f"{_called(request.file)} is Spring's, which elects in Java: client-go's rules are supposed")
    settings = replace(elector.defaults, **said, drift=rate(request.drift))
    if refused := elector.refused_by_server(settings):
        remarks()(refused)
    return RELEASING if is_released else elector, settings


def _in_file(file: Path) -> InFile:
    name = _called(file)
    try:
        text = text_of(sys.stdin.buffer.read(), name) if file == STANDARD_INPUT else read_text(file)
        return found_in(text, name)
    except NoText as problem:
        fail(str(problem))
    except OSError as problem:
        fail(f"{name}: {problem.strerror or problem}")


def _called(file: Path) -> str:
    return "standard input" if file == STANDARD_INPUT else str(file)
