"""Check whether recorded runs together form a behaviour of the model, and find the first step that does not fit.

Steps are replayed in causal order, which exists unless a message was received before it was sent. Timestamps are not
used. A step is therefore rejected only if all steps that causally precede it were accepted.
"""

from collections import deque

from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.trace_validation.causal_order import (
    ClusterReplay,
    Location,
    Progress,
    StepNotAllowedError,
    advance,
    start_replay,
)
from oneleader.modelcheck.trace_validation.mismatch import Refusal, explain_rejection
from oneleader.modelcheck.trace_validation.missing_steps import (
    collect_unmatched_receipts,
    infer_missing_step,
    needs_unrecorded_step,
)
from oneleader.modelcheck.trace_validation.trace_file import Address, Traces
from oneleader.modelcheck.traces.step_text import describe_step
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol


@immutable
class LostStep:
    """An unrecorded step that must have occurred after the line `after`."""

    after: Location
    description: str


@immutable
class ValidationResult:
    """The result of trace validation.

    Attributes:
        steps: The number of recorded steps that were accepted.
        lost: The inferred steps, followed by those in which a node has lost its state or has rejoined.
        cut: The incomplete lines.
        silent: The processes that have no trace and sent no message.
        refusal: The first rejected step, or None if the traces are a behaviour.
        outside: The process types that external services played.
    """

    model: Model
    steps: int
    processes: int
    lost: tuple[LostStep, ...]
    cut: tuple[Location, ...]
    silent: tuple[Name, ...]
    refusal: Refusal | None
    outside: tuple[str, ...] = ()


def validate(protocol: Protocol, traces: Traces, outside: frozenset[str] = frozenset()) -> ValidationResult:
    """Check whether recorded runs are a behaviour of the model.

    Messages from the process types in `outside`, such as an external lock service, are accepted unchecked.

    Raises:
        InvalidTraceError: A trace refers to something that the protocol does not have, or to a sender without a trace.
    """
    replay, refusal = replay_traces(protocol, traces, outside)
    model = replay.model
    traced = {history.process for history in traces.histories}
    return ValidationResult(
        model=model,
        steps=len(replay.taken) - len(replay.lost),
        processes=len(traced),
        lost=(
            *(LostStep(after, describe_step(model, replay.taken[at].expected.step)) for after, at in replay.lost),
            *(LostStep(after, description) for after, description in replay.assumed),
        ),
        cut=tuple(
            Location(history.file, run.cut)
            for history in traces.histories
            for run in history.runs
            if run.cut is not None
        ),
        silent=() if outside else tuple(name for names in model.names for name in names if name not in traced),
        refusal=refusal,
        outside=tuple(sorted(outside)),
    )


def replay_traces(
    protocol: Protocol, traces: Traces, outside: frozenset[str] = frozenset()
) -> tuple[ClusterReplay, Refusal | None]:
    """Replay all traces, and return the replay state and the first rejected step, if any. Raises InvalidTraceError."""
    replay = start_replay(protocol, traces, outside=outside)
    collect_unmatched_receipts(replay)
    try:
        _replay_all_steps(replay)
    except StepNotAllowedError as error:
        return replay, explain_rejection(replay, error)
    return replay, None


def _replay_all_steps(replay: ClusterReplay) -> None:
    ready = deque(progress.index for progress in replay.processes)
    while True:
        while ready:
            _advance(replay, replay.processes[ready.popleft()], ready)
        unfinished = [progress for progress in replay.processes if not _is_done(progress)]
        if not unfinished:
            return
        _unblock(replay, unfinished, ready)


def _advance(replay: ClusterReplay, progress: Progress, ready: deque[int]) -> None:
    """Replay a process, run after run, until it blocks or finishes."""
    while True:
        advance(replay, progress, ready)
        if progress.has_steps_left:
            return
        if not progress.is_run_closed:
            if needs_unrecorded_step(replay, progress):
                return
            progress.is_run_closed = True
        if progress.run + 1 == len(progress.history.runs):
            return
        progress.start_next_run()


def _is_done(progress: Progress) -> bool:
    return progress.is_run_closed and progress.run + 1 == len(progress.history.runs) and not progress.has_steps_left


def _unblock(replay: ClusterReplay, unfinished: list[Progress], ready: deque[int]) -> None:
    """Unblock the replay when no process can advance, inferring a step if needed.

    Raises StepNotAllowedError if that fails.
    """
    ended = [progress for progress in unfinished if not progress.has_steps_left]
    waiting = [progress for progress in unfinished if progress.has_steps_left]
    for progress in waiting:
        line = progress.get_next_line()
        if line.sender is not None and line.letter is not None and replay.find_letter(line.sender, line.letter):
            ready.append(progress.index)
    if ready:
        return
    for progress in ended:
        if infer_missing_step(replay, progress, ready):
            ready.append(progress.index)
            return
    unmatched_letters = {
        (replay.processes[index].address, receipt.number)
        for (index, _), pending in replay.unmatched_receipts.items()
        for receipt in pending
    }
    for progress in waiting:
        line = progress.get_next_line()
        assert line.sender is not None
        key = line.sender, line.letter or 0
        if key not in unmatched_letters and not _is_sent_later(unfinished, *key):
            raise StepNotAllowedError(
                progress.index, f"no trace shows {Name(*line.sender)} sending message {line.letter}"
            )
    for progress in ended:
        if receipts := replay.unmatched_receipts.get((progress.index, progress.run)):
            receiver = replay.processes[receipts[0].receiver]
            if receiver in waiting and receiver.place() == receipts[0].place:
                raise StepNotAllowedError(
                    receiver.index,
                    f"{progress.history.process} did not send message {receipts[0].number}, neither in a recorded "
                    "step nor in any step that could follow the end of its run",
                )
        else:
            progress.is_run_closed = True
            ready.append(progress.index)
            return
    if not waiting:
        first = next(iter(replay.unmatched_receipts.values()))[0]
        raise StepNotAllowedError(first.receiver, f"no process can have sent message {first.number}", place=first.place)
    progress = _find_cycle_member(replay, waiting)
    line = progress.get_next_line()
    assert line.sender is not None
    raise StepNotAllowedError(
        progress.index,
        f"causality cycle: {Name(*line.sender)} sends message {line.letter} only after it is received here",
    )


def _is_sent_later(unfinished: list[Progress], sender: Address, number: int) -> bool:
    """Return whether the current or a later run of a process records the sending of a message."""
    runs = (run for other in unfinished if other.address == sender for run in other.history.runs[other.run :])
    return any(letter == number for run in runs for line in run.iter_steps() for _, _, letter, _ in line.sent)


def _find_cycle_member(replay: ClusterReplay, waiting: list[Progress]) -> Progress:
    """Return a process on a cycle of processes that wait for each other."""
    progress = waiting[0]
    for _ in waiting:
        sender = progress.get_next_line().sender
        assert sender is not None
        following = replay.processes[replay.by_address[sender]]
        progress = following if following in waiting else progress
    return progress
