"""Analyze a TTL-based elector by model checking its spec, with binary search for the thresholds."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from oneleader.addons.lease.analysis import Analysis, Question, TimeBound
from oneleader.addons.lease.checks import CheckResult, Query, load_spec, run_query
from oneleader.addons.lease.electors import TtlElector
from oneleader.addons.lease.settings import Settings, format_argument
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.search.safety.exploration import RemarkCallback
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

CLIENT = "client"
NO_SPLIT_BRAIN, LEADER_STAYS, OVERLAP_ENDS, FAILS_OVER = PROPERTY_NAMES = (
    "no_two_work",
    "the_leader_stays",
    "one_is_left",
    "somebody_works",
)
PROPERTIES = f"""
safety {NO_SPLIT_BRAIN} "at most one client does the leader's work at any time":
    forall c, d in {CLIENT}: c.working and d.working implies c == d
step {LEADER_STAYS} at {CLIENT}: leading implies next(leading)
recovers {OVERLAP_ENDS} within 60 min: forall c, d in {CLIENT}: c.working and d.working implies c == d
recovers {FAILS_OVER} with one {CLIENT} within 60 min: exists c in {CLIENT}: c.working
"""
MAX_COARSE_TICKS = 40
"""A TTL of more ticks is slow to search, so longer ticks are tried first, with all durations rounded outwards."""
MAX_TTL_FACTOR = 4
"""The search for a safe TTL stops at this multiple of the current one."""
MAX_STATES_TO_REFINE = 3_000_000
"""A time bound from a larger search is not refined with shorter ticks."""


def load_protocol(elector: TtlElector) -> Protocol:
    """Load the elector's spec with PROPERTIES in place of its own, which may not suit every fault."""
    protocol = load_spec(list_builtin_specs()[elector.spec], PROPERTIES)
    return replace(protocol, properties=tuple(item for item in protocol.properties if item.name in PROPERTY_NAMES))


@immutable
class Case:
    """An elector, its effective settings and its loaded spec."""

    elector: TtlElector
    settings: Settings
    protocol: Protocol
    on_remark: RemarkCallback | None = None
    run: RunContext = DEFAULT_RUN

    @property
    def tick(self) -> int:
        return self.settings.tick

    @property
    def ticks(self) -> list[int]:
        """The time steps to try, from the coarsest to the exact one."""
        ticks = [self.tick]
        while self.settings.duration / ticks[0] > MAX_COARSE_TICKS:
            ticks.insert(0, ticks[0] * 2)
        return ticks


def analyze_ttl(
    elector: TtlElector,
    settings: Settings,
    exact_ttl: bool = False,
    run: RunContext = DEFAULT_RUN,
    on_remark: RemarkCallback | None = None,
    on_answer: Callable[[Analysis], None] = lambda _: None,
) -> Analysis:
    """Analyze the TTL that a server with default limits grants, or the configured one if `exact_ttl` is true.

    `on_answer` receives the partial analysis after each question except the last.

    Raises:
        SettingsError: The library would reject the settings.
        UndecidedError: A search stopped early.
    """
    elector.validate(settings)
    ttl = elector.clamp(settings.duration) if elector.clamps_ttl and not exact_ttl else settings.duration
    case = Case(elector, replace(settings, duration=ttl), load_protocol(elector), on_remark, run)
    run.report("checking for split brain")
    safety = check_property(case, NO_SPLIT_BRAIN)
    analysis = Analysis(
        settings=settings,
        effective_duration=ttl,
        split_brain=not safety.holds,
        trace=safety.trace,
        overlap=None,
        safe_duration=None,
        unsafe_pause=None,
        failover=None,
        tolerated_stall=None,
        method=f"model-checked with {elector.scope}",
        answered=Question.SPLIT_BRAIN,
    )
    on_answer(analysis)
    if safety.holds:
        run.report("finding the shortest unsafe pause")
        pause = _find_shortest_pause(case, NO_SPLIT_BRAIN, CLIENT)
        unsafe_pause = None if pause is None else pause * case.tick
        analysis = replace(analysis, unsafe_pause=unsafe_pause, answered=Question.MARGIN)
    else:
        run.report("measuring how long the split brain lasts")
        analysis = replace(analysis, overlap=_to_bound(check_property(case, OVERLAP_ENDS)), answered=Question.OVERLAP)
        on_answer(analysis)
        run.report("finding a safe TTL")
        safe_ttl = _find_safe_ttl(case)
        notes = tuple(_advise(elector, ttl, safe_ttl))
        analysis = replace(analysis, safe_duration=safe_ttl, split_brain_notes=notes, answered=Question.MARGIN)
    on_answer(analysis)
    run.report("measuring the failover time")
    analysis = replace(analysis, failover=_to_bound(check_property(case, FAILS_OVER)), answered=Question.FAILOVER)
    on_answer(analysis)
    run.report("finding the longest tolerated server stall")
    return replace(analysis, tolerated_stall=_find_tolerated_stall(case), answered=Question.STALL)


def _advise(elector: TtlElector, ttl: int, safe_ttl: int | None) -> Iterator[str]:
    if safe_ttl is None:
        yield f"even --ttl {format_argument(MAX_TTL_FACTOR * ttl)} does not prevent it: {elector.remedy}"
    elif elector.clamp(safe_ttl) < safe_ttl:
        yield f"a safe TTL needs a change to the server's configuration: {elector.adjustment}"


def _to_bound(result: CheckResult) -> TimeBound | None:
    return None if result.latest is None else TimeBound(result.latest, result.is_partial)


def check_property(case: Case, name: str) -> CheckResult:
    """Check a property without pauses, refining the time step while rounding may affect the result."""
    coarsest, *finer = case.ticks
    result = _search(case, name, coarsest)
    for tick in finer:
        if result.holds and (result.latest is None or result.states > MAX_STATES_TO_REFINE):
            break
        result = _search(case, name, tick)
    return result


def _search(case: Case, name: str, tick: int, paused: str | None = None, pause: int = 0) -> CheckResult:
    elector = case.elector
    is_reliable = name == FAILS_OVER and not elector.has_lossy_failover
    query = Query(name, elector.bounds, tick, elector.timers(case.settings), paused, pause, is_reliable)
    if name == LEADER_STAYS:
        # Requests queue up while the server is stalled. Standbys are irrelevant until the leader has stepped down.
        bounds = elector.bounds.replace(f"2 {CLIENT}s", f"1 {CLIENT}").replace("channel <= 1", "channel <= 16")
        query = replace(query, bounds=bounds, is_reliable=True, has_free_timers=False)
    return run_query(case.protocol, case.settings, query, case.on_remark, case.run)


def _find_tolerated_stall(case: Case) -> int | None:
    """Return the longest server stall that the leader survives, or None if it can be deposed without one."""
    fatal_ticks = _find_shortest_pause(case, LEADER_STAYS, case.elector.server)
    if fatal_ticks is None:
        return 2 * case.settings.duration  # the longest stall that was tried
    if fatal_ticks == 1 and not _search(case, LEADER_STAYS, case.tick).holds:
        return None
    return (fatal_ticks - 1) * case.tick


def _find_shortest_pause(case: Case, name: str, paused: str) -> int | None:
    """Return the shortest pause, in ticks, that violates a property.

    A coarse search narrows the range first. Its rounding can only make a violation appear earlier.
    """
    coarse, fine = case.ticks[0], case.tick
    limit = 2 * case.settings.duration // fine
    low, high = 0, limit
    if coarse != fine:
        safe, unsafe = _bracket_pause(case, name, paused, coarse, 0, limit * fine // coarse, 2)
        if unsafe is None:
            return None
        low = safe * coarse // fine
        high = min(limit, (unsafe + 1) * coarse // fine)
    while True:
        low, shortest = _bracket_pause(case, name, paused, fine, low, high, 1)
        if shortest is not None or high == limit:
            return shortest
        high = min(limit, 2 * high - low + coarse // fine)


def _bracket_pause(
    case: Case, name: str, paused: str, tick: int, safe: int, limit: int, ratio: int
) -> tuple[int, int | None]:
    """Return a safe and an unsafe pause, in ticks, that differ by one tick or by at most the factor `ratio`.

    `safe` is a pause that is known to be safe. The unsafe pause is None if even `limit` is safe.
    """
    unsafe, candidate = None, limit
    while candidate > safe:
        result = _search(case, name, tick, paused, candidate * tick)
        if result.holds:
            safe = candidate
        else:
            assert result.trace is not None
            # The counterexample often needs only part of the pause.
            unsafe = min(candidate, max(safe + 1, _count_paused_ticks(result.trace)))
        if unsafe is None or unsafe <= safe + 1 or (ratio > 1 and unsafe <= ratio * safe):
            break
        candidate = (safe + unsafe) // 2
    return safe, unsafe


def _count_paused_ticks(trace: Trace) -> int:
    paused = ticks = 0
    for taken in trace.steps:
        kind = taken.step.kind
        paused += (kind is StepKind.PAUSE) - (kind is StepKind.RESUME)
        ticks += kind is StepKind.TICK and paused > 0
    return ticks


def _find_safe_ttl(case: Case) -> int | None:
    """Return the shortest TTL without split brain, up to MAX_TTL_FACTOR times the current one.

    Each coarse result bounds the next, finer search. Rounding can only make the result longer.
    """
    longest, safe_ttl = MAX_TTL_FACTOR * case.settings.duration, None
    while True:
        unit = _with_ttl(case, longest).ticks[0]
        ticks = _find_least(partial(_is_safe_ttl, case, unit), case.settings.duration // unit + 1, longest // unit)
        if ticks is None:
            return safe_ttl
        safe_ttl = longest = ticks * unit
        if _with_ttl(case, longest).ticks[0] == unit:
            break
    # Gallop downwards with the exact tick. Often nothing was rounded, and one check shows that.
    unit, low, step = case.tick, case.settings.duration // case.tick, 1
    ticks = safe_ttl // unit
    while ticks - step > low and _is_safe_ttl(case, unit, ticks - step):
        ticks, step = ticks - step, 2 * step
    return unit * (_find_least(partial(_is_safe_ttl, case, unit), max(low, ticks - step) + 1, ticks) or ticks)


def _is_safe_ttl(case: Case, unit: int, ticks: int) -> bool:
    return _search(_with_ttl(case, ticks * unit), NO_SPLIT_BRAIN, unit).holds


def _with_ttl(case: Case, ttl: int) -> Case:
    return replace(case, settings=replace(case.settings, duration=ttl))


def _find_least(is_enough: Callable[[int], bool], low: int, high: int) -> int | None:
    """Return the least number in the range for which a monotonic predicate is true, or None."""
    if not is_enough(high):
        return None
    while low < high:
        middle = (low + high) // 2
        if is_enough(middle):
            high = middle
        else:
            low = middle + 1
    return low
