"""Infer steps that a node took but did not record.

A node first stores a step's changes, then sends its messages, and then records the step. If it is killed in between,
at most one unrecorded step follows its last line. The evidence is the state it restarts from or the messages that
others receive. Any step of the model that explains both is accepted, and none is inferred without such evidence.
"""

from bisect import bisect_right
from collections import deque
from collections.abc import Iterator

import msgspec

from oneleader.modelcheck.semantics.likely_arguments import iter_numbers, list_literals, list_nearby_numbers
from oneleader.modelcheck.semantics.model import Name, StepKind
from oneleader.modelcheck.trace_validation.causal_order import (
    ClusterReplay,
    Location,
    Progress,
    Receipt,
    find_token_conflict,
    record_send,
    take,
)
from oneleader.modelcheck.trace_validation.letters import LetterSet, SentMessage
from oneleader.modelcheck.trace_validation.local_steps import ExpectedResult
from oneleader.modelcheck.trace_validation.spool import skip_repeats
from oneleader.modelcheck.trace_validation.trace_file import (
    Address,
    History,
    InvalidTraceError,
    InvalidValueError,
    parse_packet,
)
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.input_flow import find_nat_parameters


def collect_unmatched_receipts(replay: ClusterReplay) -> None:
    """Find the received messages that no line sends, and assign each to the run whose unrecorded step may have."""
    first_letters: dict[Address, list[tuple[int, int, int]]] = {}
    for progress in replay.processes:
        first_letters[progress.address] = sorted(
            (run.first_letter, run.next_letter or 0, number)
            for number, run in enumerate(progress.history.runs)
            if run.first_letter is not None
        )
    for progress in replay.processes:
        for run in progress.history.runs:
            for at, line in enumerate(run.iter_steps()):
                if line.sender is None or line.letter is None or not line.message:
                    continue
                if line.sender[0] in replay.outside and line.sender in replay.names:
                    continue
                runs = first_letters.get(line.sender)
                if runs is None:
                    place = Location(progress.history.file, run.line_of(at))
                    name = Name(*line.sender)
                    if line.sender in replay.names:
                        message = f"received a message from {name}, but no trace of {name} was given"
                        hint = f"(if it is an external service, pass --outside {name.kind})"
                        raise InvalidTraceError(place.file, place.line, f"{message} {hint}")
                    raise InvalidTraceError(place.file, place.line, f"unknown process {name}")
                position = bisect_right(runs, (line.letter, MESSAGE_NUMBER_LIMIT)) - 1
                if position >= 0 and line.letter < runs[position][1]:
                    continue
                sender = replay.by_address[line.sender]
                receipt = Receipt(
                    line.letter, progress.index, bytes(line.message), Location(progress.history.file, run.line_of(at))
                )
                for number in _find_sending_runs(replay.processes[sender].history, line.letter, runs, position):
                    replay.unmatched_receipts.setdefault((sender, number), []).append(receipt)


MESSAGE_NUMBER_LIMIT = 1 << 64
"""A number greater than any message number."""
MAX_MESSAGES_PER_STEP = 100_000
"""An upper limit on the number of messages that one step sends."""


def _find_sending_runs(history: History, letter: int, runs: list[tuple[int, int, int]], position: int) -> Iterator[int]:
    """Yield the run whose unrecorded step may have sent a message.

    This is the run with the preceding message numbers, or else the first run without recorded steps.
    """
    if position >= 0 and letter - runs[position][1] < MAX_MESSAGES_PER_STEP:
        yield runs[position][2]
        return
    yield from [number for number, run in enumerate(history.runs) if not run.length][:1]


def needs_unrecorded_step(replay: ClusterReplay, progress: Progress) -> bool:
    """Return whether the end of the current run can be explained only by an unrecorded step."""
    return (progress.index, progress.run) in replay.unmatched_receipts or not is_consistent_restart(
        progress, progress.state, progress.run, progress.has_started
    )


def is_consistent_restart(progress: Progress, state: int, run: int, has_started: bool) -> bool:
    """Return whether the next run's recorded start is consistent with this run ending in `state`."""
    later = run + 1
    if later == len(progress.history.runs) or progress.history.runs[later].is_rejoined:
        return True
    first = progress.history.runs[later].first
    after = [start.after for _, start in _iter_starts(progress, state, has_started)]
    if first is None:  # The run may have ended before it did anything, or before its start was recorded.
        return is_consistent_restart(progress, state, later, has_started) or any(
            is_consistent_restart(progress, each, later, True) for each in after
        )
    try:
        recorded = progress.local.intern_recorded_state(bytes(first.state))
    except InvalidValueError:
        return True  # The error is reported when that line is replayed.
    return not after or recorded in after


def _iter_starts(progress: Progress, state: int, has_started: bool) -> Iterator[tuple[StepKind | None, ExpectedResult]]:
    """Yield the possible first steps of a run that follows one ending in `state`."""
    for restart, from_state, event in progress.local.iter_first_steps(state, has_started):
        if isinstance(expected := progress.local.evaluate_event(from_state, event), ExpectedResult):
            yield restart, expected


def infer_missing_step(replay: ClusterReplay, progress: Progress, ready: deque[int]) -> bool:
    """Infer and replay an unrecorded step that explains the evidence. Return whether there is one."""
    receipts = replay.unmatched_receipts.get((progress.index, progress.run), [])
    candidates: list[tuple[ExpectedResult, int, StepKind | None, SentMessage | None]] = []
    may_skip_receivers = bool(replay.model.network.loss and find_founder_variables(replay.model.protocol))
    # A node that rejoins later may start from an empty or old state, which says nothing about the unrecorded step.
    may_lose_state = bool(receipts) and any(run.is_rejoined for run in progress.history.runs[progress.run + 1 :])
    inconsistent: list[tuple[ExpectedResult, int, StepKind | None, SentMessage | None]] = []
    for restart, expected, letter in _iter_candidates(replay, progress):
        first = (_match_partial_sends if may_skip_receivers else _first_letter)(replay, progress, expected, receipts)
        if first is not None and is_consistent_restart(progress, expected.after, progress.run, True):
            if expected.token is None or find_token_conflict(replay, progress, expected.token) is None:
                candidates = [(expected, first, restart, letter)]
                break
            candidates = candidates or [(expected, first, restart, letter)]
        elif first is not None and may_lose_state:
            inconsistent = inconsistent or [(expected, first, restart, letter)]
    if not (candidates := candidates or inconsistent):
        return False
    expected, progress.next_letter, progress.restart, letter = candidates[0]
    if letter is not None:
        replay.received.add((letter.sender, letter.number))
        progress.last_from[letter.sender] = letter.position, progress.run
    by_number = {receipt.number: receipt for receipt in receipts}
    if may_skip_receivers:
        for progress.next_letter, receipt in sorted(by_number.items()):
            record_send(replay, progress, (*replay.processes[receipt.receiver].address, receipt.message), ready)
    reached = {replay.processes[receipt.receiver].history.process for receipt in receipts if may_skip_receivers}
    for packet in (packet for packet in expected.sent if packet.receiver not in reached):
        known = by_number.get(progress.next_letter)
        text = known.message if known is not None else msgspec.json.encode([packet.message, *packet.arguments])
        record_send(replay, progress, (packet.receiver.kind, packet.receiver.number, text), ready)
    take(replay, progress, progress.state, expected, None, letter)
    replay.lost.append((progress.last_place(), len(replay.taken) - 1))
    replay.unmatched_receipts.pop((progress.index, progress.run), None)
    progress.is_run_closed = True
    return True


def _first_letter(
    replay: ClusterReplay, progress: Progress, expected: ExpectedResult, receipts: list[Receipt]
) -> int | None:
    """Return the number of a step's first message if the step sends all of `receipts`, or else None."""
    known = progress.current.next_letter
    if known is None:
        lowest = min((receipt.number for receipt in receipts), default=0)
        first_letters = [lowest - before for before in range(len(expected.sent) or 1)]
    else:
        first_letters = [known]
    return next(
        (first for first in first_letters if all(_is_sent(replay, progress, expected, first, r) for r in receipts)),
        None,
    )


def _match_partial_sends(
    replay: ClusterReplay, progress: Progress, expected: ExpectedResult, receipts: list[Receipt]
) -> int | None:
    """Do the same as `_first_letter` for dynamic membership.

    Unknown members are skipped, so a message's offset in the numbering is at most its position among the sends.
    """
    known = progress.current.next_letter
    first = min((receipt.number for receipt in receipts), default=0) if known is None else known
    at, last = -1, first - 1
    for receipt in sorted(set(receipts), key=lambda receipt: receipt.number):
        later = range(at + receipt.number - last, len(expected.sent))
        position = next(
            (there for there in later if _is_sent(replay, progress, expected, receipt.number - there, receipt)), None
        )
        if position is None or receipt.number < first or (receipt.number == last and position != at):
            return None
        at, last = position, receipt.number
    return first


def _is_sent(replay: ClusterReplay, progress: Progress, expected: ExpectedResult, first: int, receipt: Receipt) -> bool:
    at = receipt.number - first
    receiver = replay.processes[receipt.receiver].history.process
    try:
        packet = parse_packet(replay.model, progress.history.process, receiver, receipt.message)
    except InvalidValueError:
        return False
    return 0 <= at < len(expected.sent) and expected.sent[at] == packet


def _iter_candidates(
    replay: ClusterReplay, progress: Progress
) -> Iterator[tuple[StepKind | None, ExpectedResult, SentMessage | None]]:
    """Yield the steps that could follow a run's last line: timeouts, inputs, actions and deliveries.

    For a run without lines, yield the possible starts instead.
    """
    if not progress.current.length:
        yield from (
            (restart, expected, None)
            for restart, expected in _iter_starts(progress, progress.state, progress.has_started)
        )
        return
    yield from ((None, expected, None) for expected in progress.local.iter_local_steps(progress.state))
    for letter in skip_repeats(_iter_deliverable(replay, progress), lambda letter: (letter.sender, letter.message)):
        replay.trim_caches(progress)
        expected = progress.local.evaluate_event(progress.state, (letter.sender, letter.message))
        if isinstance(expected, ExpectedResult):
            yield None, expected, letter
    if find_nat_parameters(replay.model.protocol):
        for numbers in _guess_arguments(replay, progress):
            yield from ((None, expected, None) for expected in progress.local.iter_local_steps(progress.state, numbers))


def _guess_arguments(replay: ClusterReplay, progress: Progress) -> Iterator[list[int]]:
    """Yield ever longer lists of the numbers that an unrecorded call of an input may have passed.

    An argument leaves its evidence in a message or in the next recorded state, as it is or added to another number.
    """
    texts = [receipt.message for receipt in replay.unmatched_receipts.get((progress.index, progress.run), [])]
    texts += [bytes(run.first.state) for run in progress.history.runs[progress.run + 1 :] if run.first is not None][:1]
    known = list_nearby_numbers(progress.local.states.values[progress.state], list_literals(replay.model.protocol))
    evidence = set(iter_numbers([msgspec.json.decode(text) for text in texts if text]))
    yield sorted({*known, *evidence})
    yield sorted({*known, *(abs(number + sign * other) for number in evidence for other in known for sign in (1, -1))})


def _iter_deliverable(replay: ClusterReplay, progress: Progress) -> Iterator[SentMessage]:
    """Yield the messages that the network may deliver to a process now, from the oldest."""
    network, recorded = replay.model.network, LetterSet()
    if not network.duplication:
        for run in progress.history.runs:
            for line in run.iter_steps():
                if line.sender is not None and line.letter is not None:
                    recorded.add((line.sender, line.letter))
    for letter in replay.iter_letters_to(progress, newest_first=False):
        key = letter.sender, letter.number
        last, _ = progress.last_from.get(letter.sender, (-1, progress.run))
        is_in_order = last <= letter.position and (network.loss or letter.position <= last + 1)
        if (network.reordering or is_in_order) and (
            network.duplication or not (key in recorded or key in replay.received)
        ):
            yield letter
