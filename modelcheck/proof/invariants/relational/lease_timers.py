"""Find the pairs of timers that may implement a lease, from their durations and from the handlers that reset them.

A grantor resets a *promise* timer when it replies, and the holder relies on the reply while its *lease* timer runs. The
promise must outlast the lease, so the clause that a proof needs is `elapsed(promise) <= elapsed(lease) + offset`.
A promise may be an indexed timer, such as a session, with one element for each holder.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import lru_cache
from itertools import permutations

from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.lowering.indexed_timers import find_reset_timers
from oneleader.spec.protocol import Protocol, TimerClock
from oneleader.spec.traversal import find_nodes, transform_tree, walk_with_callees
from oneleader.spec.types import IntType


@immutable
class ClockType(IntType):
    """The type of a timer's clock in a fact. Clocks are compared only as a `TimerPair` allows."""

    clock: TimerClock


@immutable
class TimerPair:
    """A timer that outlasts another, and the numbers of ticks by which it may have started earlier.

    A promise may have two stages, such as a TTL and a grace period after it. Each stage then has a pair, `first` is the
    timer of the first stage, and the offsets of the second are lower by the duration of the first. A grantor may
    also wait after a start, instead of keeping the promises that it has forgotten. `first` is then their timer.
    """

    promise: TimerClock
    lease: TimerClock
    offsets: tuple[int, ...]
    first: TimerClock


@lru_cache(maxsize=16)
def list_timer_pairs(protocol: Protocol, *, ignores_pauses: bool = False) -> tuple[TimerPair, ...]:
    """Return the pairs of timers of a protocol with clock variables. The result is empty for any other protocol.

    The clocks of a process that may pause cannot be compared, so they are left out unless the caller `ignores_pauses`.
    """
    if protocol.clocks is None:
        return ()
    paused = () if ignores_pauses else [pause.kind for pause in protocol.clocks.pauses]
    clocks = [clock for clock in protocol.clocks.timers if clock.kind not in paused and _is_bounded(protocol, clock)]
    pairs = [
        pair
        for promise, lease in permutations(clocks, 2)
        if lease.index is None and promise.index in (None, lease.kind) and _is_deadline(protocol, lease)
        for pair in _iter_stages(protocol, promise, lease, clocks)
    ]
    granted = tuple(pair for pair in pairs if list_grants(protocol, pair.first))
    if not granted:
        return tuple(pair for pair in pairs if _is_watching(protocol, pair.first))
    return (*granted, *_iter_startup_waits(protocol, pairs, granted))


def _iter_startup_waits(
    protocol: Protocol, pairs: list[TimerPair], granted: tuple[TimerPair, ...]
) -> Iterator[TimerPair]:
    """Yield the pairs in which a grantor waits after a start until the leases that it has forgotten are over."""
    promises = {(pair.promise.kind, pair.lease): pair.first for pair in granted}
    for pair in pairs:
        forgotten = promises.get((pair.promise.kind, pair.lease))
        if forgotten is not None and pair not in granted and _is_reset_only_at_start(protocol, pair.first):
            yield replace(pair, first=forgotten)


def _iter_stages(
    protocol: Protocol, promise: TimerClock, lease: TimerClock, clocks: list[TimerClock]
) -> Iterator[TimerPair]:
    """Yield the pair for a promise that outlasts a lease, and two for each grace period with which it does."""
    others = [clock for clock in clocks if clock not in (promise, lease)]
    if promise.shortest > lease.longest:
        yield TimerPair(promise, lease, _list_offsets(protocol, promise.shortest, lease, others), promise)
    for grace in _list_following(protocol, promise, others):
        if promise.shortest + grace.shortest > lease.longest and not _is_reset_elsewhere(protocol, grace, promise):
            offsets = _list_offsets(
                protocol, promise.shortest + grace.shortest, lease, [c for c in others if c != grace]
            )
            yield TimerPair(promise, lease, offsets, promise)
            yield TimerPair(grace, lease, tuple(offset - promise.shortest for offset in offsets), promise)


def _list_following(protocol: Protocol, clock: TimerClock, among: list[TimerClock]) -> list[TimerClock]:
    """Return the timers that the expiry of a timer starts."""
    bodies = _list_timeout_bodies(protocol, clock)
    return [other for other in among if other.kind == clock.kind and resets(protocol, bodies, other)]


def _is_reset_elsewhere(protocol: Protocol, grace: TimerClock, first: TimerClock) -> bool:
    """Return whether a timer is more than a grace period, which only the first stage or a restart starts."""
    handlers = (
        item for item in protocol.handlers if item.kind == grace.kind and not isinstance(item.event, ir.OnStart)
    )
    return resets(protocol, tuple(item for item in handlers if item.event != ir.OnTimeout(first.timer)), grace)


def list_compared_clocks(protocol: Protocol, kind: str) -> list[TimerClock]:
    """Return the clocks of a process type that belong to some pair."""
    clocks = (clock for pair in list_timer_pairs(protocol) for clock in (pair.promise, pair.lease))
    return [clock for clock in dict.fromkeys(clocks) if clock.kind == kind]


def list_grants(protocol: Protocol, promise: TimerClock) -> list[ir.Send]:
    """Return the sends to a single process that may run in the same step as a reset of a timer."""

    def iter_sends(body: tuple[ir.Statement, ...], is_reset: bool) -> Iterator[ir.Send]:
        for at, statement in enumerate(body):
            is_granting = is_reset or resets(protocol, (*body[:at], *body[at + 1 :]), promise)
            if isinstance(statement, ir.If):
                yield from (send for arm in statement.arms for send in iter_sends(arm.body, is_granting))
            elif isinstance(statement, ir.For):
                yield from iter_sends(statement.body, is_granting)
            elif isinstance(statement, ir.Call):
                yield from iter_sends(protocol.procedure(statement.procedure).body, is_granting)
            elif is_granting:
                yield from find_nodes(statement, ir.Send)

    return [send for item in protocol.handlers if item.kind == promise.kind for send in iter_sends(item.body, False)]


def resets(protocol: Protocol, code: object, clock: TimerClock) -> bool:
    """Return whether some code of the clock's process type, or a procedure that it calls, resets the timer."""
    return clock.timer in find_reset_timers(protocol, clock.kind, code)


def restore_elapsed(expression: ir.Expression) -> ir.Expression:
    """Replace the reads of clock variables with `elapsed`, as a spec writes them."""

    def restore(node: object) -> object:
        if isinstance(node, ir.Read) and isinstance(node.type, ClockType):
            return ir.ElapsedTicks(node.process, node.type.clock.timer, node.type)
        if isinstance(node, ir.Entry) and isinstance(node.map, ir.Read) and isinstance(node.type, ClockType):
            return ir.ElapsedTicks(node.map.process, node.type.clock.timer, node.type, key=node.key)
        return node

    restored: ir.Expression = transform_tree(expression, restore)
    return restored


def _is_watching(protocol: Protocol, clock: TimerClock) -> bool:
    """Return whether a timer starts when a message arrives, as when a contender waits for a lease record to expire."""
    receivers = (item for item in protocol.handlers if item.kind == clock.kind and isinstance(item.event, ir.OnMessage))
    return resets(protocol, tuple(receivers), clock) and not _list_sources(protocol, clock.kind, clock.timer)


def _is_reset_only_at_start(protocol: Protocol, clock: TimerClock) -> bool:
    handlers = (item for item in protocol.handlers if item.kind == clock.kind and resets(protocol, item, clock))
    return {isinstance(item.event, ir.OnStart) for item in handlers} == {True}


def _is_bounded(protocol: Protocol, clock: TimerClock) -> bool:
    """Return whether a clock is bounded unless its process pauses, so that a property may compare it with another."""
    assert protocol.clocks is not None
    free = protocol.clocks.timing.free
    sources = _list_sources(protocol, clock.kind, clock.timer)
    is_unbounded = any(source in free or _list_sources(protocol, clock.kind, source) for source in sources)
    return clock.timer not in free and not is_unbounded


def _list_sources(protocol: Protocol, kind: str, timer: str) -> list[str]:
    """Return the timers that a timer counts from."""
    bodies = tuple(routine.body for routine in (protocol.written or protocol).routines if routine.kind == kind)
    return [reset.since for reset in find_nodes(bodies, ir.Reset) if reset.timer == timer and reset.since is not None]


def _list_timeout_bodies(protocol: Protocol, clock: TimerClock) -> tuple[tuple[ir.Statement, ...], ...]:
    event = ir.OnTimeout(clock.timer)
    return tuple(item.body for item in protocol.handlers if (item.kind, item.event) == (clock.kind, event))


def _is_deadline(protocol: Protocol, clock: TimerClock) -> bool:
    """Return whether the expiry of a timer can end something, which is not the case if it only paces messages."""
    written = protocol.written or protocol
    own = {clock.timer, clock.variable}
    for node in walk_with_callees(written, _list_timeout_bodies(written, clock)):
        if isinstance(node, ir.Assign) or (isinstance(node, ir.Reset | ir.Stop) and node.timer not in own):
            return True
    mentioned = walk_with_callees(written, written.properties)
    if any(isinstance(node, ir.IsArmed | ir.ElapsedTicks) and node.timer == clock.timer for node in mentioned):
        return True
    return any(reset.since == clock.timer for reset in find_nodes(written.routines, ir.Reset))


def _list_offsets(protocol: Protocol, promised: int, lease: TimerClock, clocks: list[TimerClock]) -> tuple[int, ...]:
    """Return the offsets for a lease that starts with the request, follows another timer, or precedes one.

    With the largest offset, a promise of `promised` ticks has just one more tick left than the lease.
    """
    slack = promised - lease.longest - 1
    others = [clock for clock in clocks if clock.kind == lease.kind]
    following = _list_following(protocol, lease, others)
    offsets = {0, slack, *(clock.longest for clock in others), *(slack - clock.longest for clock in following)}
    return tuple(sorted(offset for offset in offsets if 0 <= offset <= slack))
