"""What is asked of an elector with somebody's durations. Each answer comes from checking its spec with them."""

from __future__ import annotations

from collections.abc import Callable, Iterator
from dataclasses import dataclass, replace
from functools import partial
from math import gcd

from oneleader.leases.electors import CLIENT, Elector
from oneleader.leases.settings import Settings
from oneleader.modelcheck.liveness.late_outcome import Late
from oneleader.modelcheck.resuming.checks import kept_check
from oneleader.modelcheck.search.checks import Options, Remarked
from oneleader.modelcheck.search.verdict import Answer, Exploration
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.overrides import check_from, faults_from, network_from, timing_from
from oneleader.spec.protocol import Check, Protocol
from oneleader.spec.shipped import shipped
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

TWO_WORK, STAYS, ALONE, AGAIN = "no_two_work", "the_leader_stays", "one_is_left", "somebody_works"
CLAIMS = f"""
safety {TWO_WORK}: forall c, d in {CLIENT}: c.working and d.working implies c == d
step {STAYS} at {CLIENT}: leading implies next(leading)
recovers {ALONE} within 60 min: forall c, d in {CLIENT}: c.working and d.working implies c == d
recovers {AGAIN} with one {CLIENT} within 60 min: exists c in {CLIENT}: c.working
"""
"""What is asked, in the language of the spec."""
MOST_TICKS = 40
"""A lease of more ticks takes long to search: longer ticks are tried first, with all limits rounded outwards."""

MOST_TIMES = 4
"""Up to how many times somebody's lease a longer one is looked for."""
QUICK = 3_000_000
"""States of a search after which none with shorter ticks follows, where all that it gives is a more exact length."""


class Undecided(Exception):
    """A search ended before it knew; the message says why."""


@dataclass(frozen=True)
class Asked:
    """One search: of a property under some faults. `trace` shows where it is false."""

    holds: bool
    trace: Trace | None
    latest: int | None = None
    """Of a `recovers`: how late it comes about at most, in milliseconds; None where it may never."""
    or_more: bool = False
    """Whether a bound stopped runs that may take longer."""
    states: int = 0


def protocol_asked(elector: Elector) -> Protocol:
    """Its spec, with what is asked here and nothing else: what the spec itself states may not suit every fault."""
    path = shipped()[elector.spec]
    protocol = check(Source(elector.spec, path.read_text(encoding="utf-8") + CLAIMS))[0]
    own = tuple(one for one in protocol.properties if one.name in (TWO_WORK, STAYS, ALONE, AGAIN))
    return replace(protocol, properties=own)


@dataclass(frozen=True)
class Case:
    """An elector with somebody's settings, ready to be asked about."""

    elector: Elector
    settings: Settings
    protocol: Protocol
    remarked: Remarked | None = None

    @property
    def tick(self) -> int:
        """The greatest unit in which all is whole."""
        return gcd(self.settings.tick, self.elector.precise)

    @property
    def ticks(self) -> list[int]:
        """Longer ones first, down to the one in which all is whole."""
        found = [self.tick]
        while self.settings.duration / found[0] > MOST_TICKS:
            found.insert(0, found[0] * 2)
        return found


def asked(case: Case, name: str) -> Asked:
    """Whether a property holds while nothing is paused."""
    first, *finer = case.ticks
    found = _searched(case, name, first)
    for tick in finer:
        # It may be false for what was rounded alone, and a length is told as exactly as is quick.
        if found.holds and (found.latest is None or found.states > QUICK):
            break
        found = _searched(case, name, tick)
    return found


def _searched(case: Case, name: str, tick: int, fault: str = "none", pause: int = 0) -> Asked:
    """`pause` is how long the fault lasts at most, in milliseconds. Raises Undecided, and KeyboardInterrupt."""
    searched, options = looked_for(case, name, tick, fault, pause)
    (exploration, *_) = kept_check(case.protocol, searched, options, remarked=case.remarked).explorations
    if exploration.is_interrupted:
        raise KeyboardInterrupt
    return _told(exploration, name)


def looked_for(case: Case, name: str, tick: int, fault: str, pause: int) -> tuple[Check, Options]:
    """The check that answers a question, with somebody's settings put in."""
    elector, settings, protocol = case.elector, case.settings, case.protocol
    words = [f"tick {tick} ms", f"delay {settings.delay} ms"]
    timers = {**elector.timers(settings), **(elector.waiting(settings) if name == AGAIN else {})}
    words += [f"{timer} {length}" for timer, length in timers.items()]
    words += [f"pause {pause} ms"] if pause else []
    happening = [] if fault == "none" else [fault]
    if settings.drift is not None:
        words.append(f"drift {settings.drift[0]} in {settings.drift[1]}")
        happening.append("drift")
    timing, row = timing_from(", ".join(words), protocol, "lease"), elector.row
    if name == STAYS:
        # While the server is silent its mail piles up: as much as the leader sends, and no more. Whoever waits is
        # nothing to it: they get the lead after it has given up.
        timing = replace(timing, free=())
        row = row.replace(f"2 {CLIENT}s", f"1 {CLIENT}").replace("channel <= 1", "channel <= 16")
    is_lost = elector.lost if name == AGAIN else name != STAYS
    options = Options(
        network=None if is_lost else network_from("reliable", protocol, "lease"),
        faults=faults_from(", ".join(happening) or "none", protocol, "lease"),
        only=frozenset({name}),
        timing=timing,
    )
    return check_from(row, protocol, "lease"), options


def _told(exploration: Exploration, name: str) -> Asked:
    for found in exploration.liveness:
        if isinstance(found, Late) and found.claim.name == name and found.stopped is None:
            states = 0 if exploration.outcome is None else exploration.outcome.states
            return Asked(found.latest is not None, found.trace, found.latest, bool(found.cut), states)
    if exploration.answer is Answer.UNKNOWN:
        raise Undecided(exploration.reason)
    return Asked(exploration.answer is Answer.HOLDS, exploration.trace)


# Answers -------------------------------------------------------------------------------------------------------------


@dataclass(frozen=True)
class Answers:
    """Durations in milliseconds. `two` says that two cannot be at work while nothing is paused, `overlap` for how long
    they are at most. `pause` is the shortest pause of a client that makes two work; None where none does. `again` is
    when somebody works again at the latest once the leader is gone for good, None for never. `outage` is how long the
    server may be silent before a leader gives up; None where it may lose the lead without that. `safe` is the lease
    that is long enough, where two can be at work."""

    elector: Elector
    settings: Settings
    two: Asked
    overlap: Asked | None
    pause: int | None
    again: Asked
    outage: int | None
    safe: int | None


def answers(
    elector: Elector,
    settings: Settings,
    told: Callable[[str], None] = lambda _: None,
    remarked: Remarked | None = None,
) -> Answers:
    """Raises WrongSettings for what the elector itself refuses, and Undecided."""
    elector.refused(settings)
    case = Case(elector, settings, protocol_asked(elector), remarked)
    told("can two be at work?")
    two = asked(case, TWO_WORK)
    overlap = safe = None
    if not two.holds:
        told("for how long?")
        overlap = asked(case, ALONE)
        told("which lease is long enough?")
        safe = _long_enough(case)

    told("which pause is too long?")
    pause = None
    if two.holds:
        pause = _shortest_pause(case, TWO_WORK, f"pause of {CLIENT} up to 1")
    if elector.undisturbed is not None:
        case = Case(elector.undisturbed, settings, protocol_asked(elector.undisturbed), remarked)
    told("who works once the leader is gone, and by when?")
    again = asked(case, AGAIN)
    told("how long may the server be silent?")
    outage = _outage(case)
    return Answers(
        elector,
        settings,
        two,
        overlap,
        None if pause is None else pause * case.tick,
        again,
        outage,
        safe,
    )


def _outage(case: Case) -> int | None:
    """How long the server may be silent while the leader keeps the lead, in milliseconds."""
    silent = _shortest_pause(case, STAYS, f"pause of {case.elector.server} up to 1")
    if silent is None:
        return 2 * case.settings.duration  # none that was tried is too long
    if silent == 1 and not _searched(case, STAYS, case.tick).holds:
        return None
    return (silent - 1) * case.tick


def _shortest_pause(case: Case, name: str, fault: str) -> int | None:
    """The shortest pause, in ticks, that makes a property false. Longer ticks, with limits that are rounded, tell where
    to look: with them it is false sooner, never later."""
    rough, fine = case.ticks[0], case.tick
    most = 2 * case.settings.duration // fine
    low, high = 0, most
    if rough != fine:
        held, near = _pauses(case, name, fault, rough, 0, most * fine // rough, 2)
        if near is None:
            return None
        low, high = held * rough // fine, min(most, (near + 1) * rough // fine)
    while True:
        low, least = _pauses(case, name, fault, fine, low, high, 1)
        if least is not None or high == most:
            return least
        high = min(most, 2 * high - low + rough // fine)


def _pauses(case: Case, name: str, fault: str, tick: int, held: int, most: int, near: int) -> tuple[int, int | None]:
    """In ticks a pause that leaves a property true, as `held` does, or that is nothing; and one up to `most` that makes
    it false, at most `near` times longer or by one tick. The run in which a pause is too long says how much of it was
    needed."""
    least, asked_of = None, most
    while asked_of > held:
        found = _searched(case, name, tick, fault, asked_of * tick)
        if not found.holds:
            assert found.trace is not None
            least = min(asked_of, max(held + 1, _paused(found.trace)))
        else:
            held = asked_of
            if least is None:
                break
        if least <= held + 1 or (near > 1 and least <= near * held):
            break
        asked_of = (held + least) // 2
    return held, least


def _paused(trace: Trace) -> int:
    """For how many ticks a process was paused in a run."""
    paused = ticks = 0
    for taken in trace.steps:
        kind = taken.step.kind
        paused += (kind is StepKind.PAUSE) - (kind is StepKind.RESUME)
        ticks += kind is StepKind.TICK and paused > 0
    return ticks


def _long_enough(case: Case) -> int | None:
    """The shortest lease, up to MOST_TIMES the present one, with which two are never at work: in milliseconds. What is
    found with long ticks bounds the search with shorter ones. What is rounded makes it longer, never too short."""
    longest, found = MOST_TIMES * case.settings.duration, None
    while True:
        unit = _lasting(case, longest).ticks[0]
        least = _least(partial(_is_long_enough, case, unit), case.settings.duration // unit + 1, longest // unit)
        if least is None:
            return found
        found = longest = least * unit
        if _lasting(case, longest).ticks[0] == unit:
            break
    # With the tick in which nothing is rounded. Often nothing was, and one look shows it.
    unit, low, step = case.tick, case.settings.duration // case.tick, 1
    least = found // unit
    while least - step > low and _is_long_enough(case, unit, least - step):
        least, step = least - step, 2 * step
    return unit * (_least(partial(_is_long_enough, case, unit), max(low, least - step) + 1, least) or least)


def _is_long_enough(case: Case, unit: int, ticks: int) -> bool:
    return _searched(_lasting(case, ticks * unit), TWO_WORK, unit).holds


def _lasting(case: Case, duration: int) -> Case:
    return replace(case, settings=replace(case.settings, duration=duration))


def _least(is_enough: Callable[[int], bool], low: int, high: int) -> int | None:
    """The least number that is enough, where all greater ones are, too; None if not even the highest is."""
    if not is_enough(high):
        return None
    while low < high:
        middle = (low + high) // 2
        if is_enough(middle):
            high = middle
        else:
            low = middle + 1
    return low


def searches(answer: Answers) -> Iterator[Asked]:
    """Those with a run to show."""
    yield from (one for one in (answer.two, answer.overlap, answer.again) if one is not None and one.trace is not None)
