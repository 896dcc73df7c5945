"""Describe the elections that the logs show, as a short table and a summary."""

from collections import Counter
from collections.abc import Iterator, Mapping, Sequence
from itertools import groupby

from oneleader.addons.logs.verdict import Election, Reason
from oneleader.modelcheck.traces.relabelling import relabel_text

FIRST_ROWS, SLOWEST_ROWS, LAST_ROWS = 2, 3, 4
MAX_REASONS_PER_NODE = 6
MAX_ROWS = 10
"""The number of elections above which the table leaves out the middle, and a summary follows."""


def describe_elections(
    elections: Sequence[Election], counter: str, marked: set[int], labels: Mapping[str, str]
) -> Iterator[str]:
    """Yield the table, which always includes the slowest elections and the counter values in `marked`."""
    if not elections:
        return
    is_long = len(elections) > MAX_ROWS
    slowest = sorted(filter(_find_longest_time, elections), key=_find_longest_time)[-SLOWEST_ROWS:]
    marked = marked | {election.counter for election in slowest}
    rows: list[tuple[str, ...]] = [(counter, "candidates", "votes", "won", "no leader for")]
    for index, election in enumerate(elections):
        if not is_long or index < FIRST_ROWS or index >= len(elections) - LAST_ROWS or election.counter in marked:
            rows.append(tuple(relabel_text(cell, labels) for cell in _format_row(election)))
        elif rows[-1][0] != "...":
            rows.append(("...", "", "", "", ""))
    has_times = any(election.seconds_without_leader is not None for election in elections)
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)][: None if has_times else -1]
    yield "Elections that the logs show:"
    for row in rows:
        yield f"  {'  '.join(cell.ljust(width) for cell, width in zip(row, widths, strict=False))}".rstrip()
    if is_long:
        yield from (f"  {relabel_text(sentence, labels)}" for sentence in _summarize(elections, counter))


def describe_reasons(reasons: Sequence[Reason], labels: Mapping[str, str]) -> Iterator[str]:
    """Yield the most frequent reasons of each node, with their numbers of lines. `labels` is keyed by identity."""
    if reasons:
        yield "Reasons that the logs give, with the number of lines:"
    for writer, group in groupby(reasons, lambda reason: reason.identity or f"the writer of {reason.first.file}"):
        own, name = list(group), labels.get(writer, writer)
        for reason in own[:MAX_REASONS_PER_NODE]:
            text = " ".join(word if word.isdecimal() else labels.get(word, word) for word in reason.text.split(" "))
            yield f"  {reason.lines:>7,}  {name} {text} ({reason.first.file}:{reason.first.line})"
        if rest := sum(reason.lines for reason in own[MAX_REASONS_PER_NODE:]):
            yield f"  {rest:>7,}  {name} gave other reasons, which --json lists"


def describe_warnings(warnings: Sequence[Reason], labels: Mapping[str, str]) -> Iterator[str]:
    """Yield the first line of each kind of warning as it was written. `labels` is keyed by identity."""
    if warnings:
        yield "Other warnings and errors, with the number of similar lines:"
    for warning in warnings:
        writer = warning.identity or warning.first.file
        place = f"{warning.first.file}:{warning.first.line}"
        yield f"  {warning.lines:>7,}  {labels.get(writer, writer)}: {warning.text} ({place})"


def _find_longest_time(election: Election) -> float:
    return max(election.seconds_without_leader or 0, election.seconds_campaigning or 0)


def _format_row(election: Election) -> tuple[str, str, str, str, str]:
    supporters = (
        (candidate, [vote.voter for vote in election.votes if vote.candidate == candidate])
        for candidate in election.candidates
    )
    votes = "; ".join(f"{', '.join(voters)} for {candidate}" for candidate, voters in supporters if voters)
    return (
        str(election.counter),
        ", ".join(_describe_candidate(election, name) for name in sorted({*election.candidates, *election.attempts})),
        votes or "-",
        ", ".join(election.winners) or "-",
        _describe_times(election),
    )


def _describe_times(election: Election) -> str:
    vacant, campaigning = election.seconds_without_leader, election.seconds_campaigning
    if vacant is None:
        return ""
    if not election.is_lower_bound:
        return _format_seconds(vacant)
    at_least = f"at least {_format_seconds(vacant)}" if vacant else "unknown"
    return f"{at_least}; the winner tried for {_format_seconds(campaigning)}" if campaigning else at_least


def _describe_candidate(election: Election, name: str) -> str:
    count = election.attempts.get(name, 0)
    if name in election.candidates and count <= 1:
        return name
    return f"{name} ({count:,} {'try' if count == 1 else 'tries'})"


def _format_seconds(seconds: float) -> str:
    return f"{seconds * 1000:.0f} ms" if 0 < seconds < 1 else f"{seconds:,.1f} s" if seconds else "0 s"


def _summarize(elections: Sequence[Election], counter: str) -> Iterator[str]:
    total = len(elections)
    yield f"The logs show a winner in {sum(bool(election.winners) for election in elections):,} of {total:,} elections."
    timed = [(seconds, election.counter) for election in elections if (seconds := election.seconds_without_leader)]
    if timed:
        seconds, before = max(timed)
        is_exact = all(
            election.seconds_without_leader is not None and not election.is_lower_bound
            for election in elections[1:]
            if election.winners
        )
        duration = _format_seconds(seconds) if is_exact else f"at least {_format_seconds(seconds)}"
        yield f"The longest time without a leader was {duration}, before the win of {counter} {before}."
    if campaigns := [(seconds, one.counter) for one in elections if (seconds := one.seconds_campaigning)]:
        seconds, before = max(campaigns)
        yield f"The longest series of attempts took {_format_seconds(seconds)}, before the win of {counter} {before}."
    stood = Counter(candidate for election in elections for candidate in {*election.candidates, *election.attempts})
    won = Counter(winner for election in elections for winner in election.winners)
    supported = Counter(name for election in elections for name in {vote.candidate for vote in election.votes})
    for name, count in sorted(stood.items(), key=lambda item: (-item[1], item[0])):
        wins = f"won {won[name]:,}" if won[name] else "no line shows it winning"
        sentence = f"{name} campaigned in {count:,} of {total:,} elections, and {wins}."
        # Logs at a level without votes say nothing about who was supported.
        yield f"{sentence} No line shows another node's vote for it." if supported and not supported[name] else sentence
