"""Say at the start of `check` whether the file's last counterexample still fails. No verdict depends on this news."""

import json
import time
from collections.abc import Callable
from contextlib import suppress
from pathlib import Path

from oneleader.api.checking import CheckResult
from oneleader.cli.output.console import print_note
from oneleader.modelcheck.base.jobs import start_job
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.decide.known_runs import save_last_run
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.spec.protocol import Protocol

REPLAY_SECONDS = 1.8
"""The wall time of the replay. With the start of the command, the news then comes within three seconds."""
MAX_TIME_SHARE = 0.05
"""The most of the user's time limit that a replay may take from the check."""
UNDETERMINED = "it is not determined whether the last counterexample still fails"


def has_time_to_replay(deadline: float) -> bool:
    return MAX_TIME_SHARE * (deadline - time.monotonic()) >= REPLAY_SECONDS


def update_counterexample(spec: Path, result: CheckResult, *, is_obsolete: bool) -> None:
    """Store the result's counterexample. Otherwise, forget an obsolete one once the check holds."""
    if (run := result.counterexample or result.beyond_bounds) is not None:
        save_last_run(spec, json.dumps(run.to_json()))
    elif is_obsolete and result.answer == Answer.HOLDS.value:
        save_last_run(spec, "")


def announce_replay(saved: str, protocol: Protocol) -> str | None:
    """Print whether the events of a saved trace still fail. If so under the spec's assumptions, return its bounds."""
    news = f"{UNDETERMINED} (its replay takes too long)"
    bounds: str | None = None

    def work(send: Callable[[tuple[str, str | None]], None], _: RunContext) -> None:
        send(_replay(saved, protocol))

    # A replay has no points at which it could be stopped, but its process can be.
    run = DEFAULT_RUN.within(REPLAY_SECONDS)
    with suppress(OutOfTimeError), start_job(work, run) as job:
        if job is not None:
            news, bounds = next(job.follow(run), (news, bounds))
    print_note(f"{news}; the check follows")
    return bounds


def warn_of_missed_run(result: CheckResult, bounds: str) -> None:
    """Keep a passing result from hiding that the last counterexample, which has these bounds, still fails."""
    if result.answer == Answer.HOLDS.value and result.beyond_bounds is None:
        print_note(
            "warning: the spec is still wrong, because this check does not cover the last counterexample. "
            f"That was found with {bounds}"
        )


def _replay(saved: str, protocol: Protocol) -> tuple[str, str | None]:
    from oneleader.modelcheck.replay.regression import ReplayAnswer, replay_events  # msgspec is slow to import.
    from oneleader.modelcheck.replay.run import ReplayError, find_differing_assumptions
    from oneleader.modelcheck.replay.trace_writer import TraceError

    try:
        outcome = replay_events(saved, protocol)
    except (TraceError, ReplayError) as problem:
        return f"the last counterexample does not fit the spec any more ({problem})", None
    if outcome.answer is ReplayAnswer.PASSES:
        return f"the last counterexample no longer fails ({outcome.reason})", None
    if outcome.answer is not ReplayAnswer.FAILS:
        return f"{UNDETERMINED} ({outcome.reason})", None
    if differences := join_words(find_differing_assumptions(outcome.trace.model, protocol)):
        scope = f"under its own assumptions, which differ from the spec's in {differences}"
        return f"the last counterexample still fails {scope}", None
    model = outcome.trace.model
    if model.pace.delays:
        return f"the last counterexample still fails if a round trip takes {model.pace.describe_round_trip()}", None
    return (
        f"the last counterexample still fails ({outcome.reason})",
        f"{describe_sizes(model)}, {describe_bounds(model)}",
    )
