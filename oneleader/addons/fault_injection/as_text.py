"""Format the result of a fault scenario as a timeline and a verdict."""

import shlex
from collections import Counter
from collections.abc import Iterable, Iterator, Sequence

from oneleader.addons.fault_injection.activity import Period
from oneleader.addons.fault_injection.faults import Schedule
from oneleader.addons.fault_injection.monitor import Program
from oneleader.addons.fault_injection.trial import TrialResult

TIMELINE_COLUMNS = 70
"""The width of the timeline, in columns."""


def list_scenarios(schedules: Iterable[Schedule]) -> Iterator[str]:
    """List the scenarios, each with the documentation that shows its faults can occur."""
    for schedule in schedules:
        yield f"{schedule.name}: {schedule.about}"
        for reason in schedule.reasons:
            yield f'    why this can occur: "{reason.sentence}" ({reason.source})'


def name_server(program: Program) -> str:
    return "kubernetes" if program.external_server is None else f"tcp://{program.external_server.address}"


def format_rerun_command(program: Program, schedule: Schedule) -> tuple[str, ...]:
    """Return the command that reruns a scenario."""
    options = ["--schedule", schedule.name]
    if program.external_server is not None:
        options += [] if program.external_server.lease is None else ["--lease", f"{program.external_server.lease:g}s"]
        if schedule.is_computed and program.external_server.spec:
            options += ["--spec", program.external_server.spec]
    if program.copies != 2:
        options += ["--copies", str(program.copies)]
    if program.printed is not None:
        patterns = program.printed
        for option, pattern in (("pattern", patterns.now), ("from", patterns.since), ("until", patterns.until)):
            options += [] if pattern is None else [f"--work-{option}", pattern.pattern.decode()]
    return ("oneleader", "try", name_server(program), *options, "--", *program.command)


def describe_trial(trial: TrialResult, program: Program, *, ascii_only: bool) -> Iterator[str]:
    schedule, judgement = trial.schedule, trial.judgement
    yield f"{schedule.name}: {schedule.about}"
    yield from (f"  {line}" for line in draw_timeline(trial, program.copies, ascii_only=ascii_only))
    yield f"  {format_verdict(trial)}"
    if trial.note:
        yield f"  {trial.note}"
    if judgement.active_faults:
        yield from (f'  why this fault can occur: "{reason.sentence}" ({reason.source})' for reason in schedule.reasons)
        yield f"  reproduce with: {shlex.join(format_rerun_command(program, schedule))}"


def draw_timeline(trial: TrialResult, copies: int, *, ascii_only: bool) -> Iterator[str]:
    """Yield a timeline row for each copy and each fault, followed by the time axis."""
    works, rests, faults = "#.!" if ascii_only else "█·!"
    end = trial.judgement.end

    def drawn(periods: Sequence[Period], mark: str, otherwise: str) -> str:
        cells = [otherwise] * TIMELINE_COLUMNS
        for period in periods:
            first = min(TIMELINE_COLUMNS - 1, int(period.begin / end * TIMELINE_COLUMNS))
            last = min(TIMELINE_COLUMNS - 1, int(period.end / end * TIMELINE_COLUMNS))
            cells[first : last + 1] = mark * (last + 1 - first)
        return "".join(cells).rstrip()

    for copy in range(1, copies + 1):
        work = [Period(span.first.by, span.last.by) for span in trial.judgement.spans if span.copy == copy]
        yield f"copy-{copy}  {drawn(work, works, rests)}"
    for struck in trial.injected:
        what = f"{struck.kind.value} " if len(trial.injected) > 1 else ""
        target = "on all copies" if struck.copy is None else f"on copy-{struck.copy}"
        yield f"{'':6}  {drawn([struck.period], faults, ' ')} {what}{target}"
    numbers = [f"{end * tenth / 5:.1f}" for tenth in range(5)]
    yield f"{'':6}  {''.join(number.ljust(TIMELINE_COLUMNS // 5) for number in numbers)}{end:.1f} s"
    yield f"{'':6}  ({works} the copy acts as the leader, {faults} a fault is in effect)"


def format_verdict(trial: TrialResult) -> str:
    judgement = trial.judgement
    parts = []
    if judgement.split_brain:
        length = sum(period.length for period in judgement.split_brain)
        times = ", ".join(f"{period.begin:.2f} s to {period.end:.2f} s" for period in judgement.split_brain)
        ended = "it was still going on when the test stopped" if judgement.is_split_at_end else "it ended by itself"
        parts.append(f"SPLIT BRAIN for {_milliseconds(length)} ({times}); {ended}")
    longest = max((period.length for period in judgement.idle), default=0.0)
    if judgement.is_idle_at_end:
        parts.append(f"NO LEADER for the last {judgement.idle[-1].length:.1f} s, although the server was available")
    elif longest:
        parts.append(f"no leader for {longest:.1f} s")
    if not judgement.active_faults:
        parts.insert(0, "at most one leader at a time" if trial.skip_reason is None else "skipped")
    return "; ".join(parts)


def summarize_trials(all_tried: Sequence[TrialResult]) -> Iterator[str]:
    """Summarize the results. Scenarios with pauses are counted apart, so that pauses are not blamed for the rest."""
    untried = [result for result in all_tried if result.skip_reason is not None and not result.judgement.active_faults]
    for pauses, class_of in ((False, "without process pauses"), (True, "with process pauses")):
        own = [result for result in all_tried if result.schedule.pauses == pauses and result not in untried]
        played = Counter(result.schedule.name for result in own)
        wrong = Counter(result.schedule.name for result in own if result.judgement.active_faults)
        which = ", ".join(
            name if played[name] == 1 else f"{name} ({times} of {played[name]})" for name, times in wrong.items()
        )
        if own:
            yield f"scenarios {class_of}: {wrong.total()} of {len(own)} failed" + (f": {which}" if wrong else "")
    if untried:
        yield f"skipped: {', '.join(dict.fromkeys(result.schedule.name for result in untried))}"
    others = sorted({path for result in all_tried for path in result.others})
    if others:
        more = f", and {len(others) - 5} more" if len(others) > 5 else ""
        yield f"the program also requested paths that the mock API does not serve: {', '.join(others[:5])}{more}"


def _milliseconds(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms" if seconds >= 0.0005 else "a moment"
