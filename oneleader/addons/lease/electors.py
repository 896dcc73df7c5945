"""The electors whose lease expires on the server, and how their TTL maps to the timers of a built-in spec."""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass
from typing import Literal

from oneleader.addons.lease.settings import SECOND, Settings, SettingsError, format_duration

Name = Literal["kubernetes", "etcd", "zookeeper", "consul", "redis"]
ZOOKEEPER_TICK_TIME = 2 * SECOND
"""The `tickTime` of ZooKeeper's sample configuration. Sessions expire at multiples of it."""
CHANNEL_BOUND = "1 message at a time in each direction of a connection"
"""The bound `channel <= 1` in plain words."""


@dataclass(frozen=True, kw_only=True)
class Elector:
    """A leader election library.

    Attributes:
        library: The client library whose rules apply. Other clients of the same server differ.
        server_label: The name of the server in messages.
        option: The command-line option that sets the lease duration.
        describe: Formats the settings.
        adjustment: Why the effective lease can differ from the configured one.
        stops_when_cut_off: Whether a leader that cannot reach the server stops by itself.
        list_conditions: Returns the settings that the analysis cannot see, and that would reverse a safe verdict.
    """

    name: Name
    library: str
    server_label: str
    defaults: Settings
    option: str = "--ttl"
    describe: Callable[[Settings], str]
    adjustment: str = ""
    stops_when_cut_off: bool = True
    list_conditions: Callable[[Settings], Sequence[str]] = lambda _: ()

    def list_assumptions(self, settings: Settings) -> list[str]:
        """Return what the verdict assumes about the program and its environment."""
        return [
            f"the program uses {self.library} (test other libraries with `oneleader try`)",
            f"its work stops within {format_duration(settings.drain)} after it loses leadership (--drain)",
            f"a request or reply takes up to {format_duration(settings.delay)} (--api-delay)",
            *self.list_conditions(settings),
        ]


@dataclass(frozen=True, kw_only=True)
class TtlElector(Elector):
    """An elector that is analyzed by model checking a built-in spec.

    Attributes:
        spec: The name of the spec. Its clients have the variables `leading` and `working`.
        server: The server's process type in the spec.
        bounds: The model configuration to check.
        scope: The same configuration in plain words.
        timers: Returns the duration of each timer of the spec.
        has_lossy_failover: Whether messages can be lost in the failover check. That costs a polling client one retry,
            but a watching client a whole renewal period.
        remedy: What to do if no TTL is long enough.
        ttl_unit: The TTL must be a multiple of this.
        min_ttl: The shortest TTL that a server grants by default.
        max_ttl: The longest TTL that a server grants by default.
        clamps_ttl: Whether the server silently clamps a TTL outside these limits. Otherwise it rejects the TTL.
    """

    spec: str
    server: str
    bounds: str
    scope: str
    timers: Callable[[Settings], Mapping[str, str]]
    has_lossy_failover: bool = True
    remedy: str = "stop the work sooner, or fence its writes"
    ttl_unit: int = 1
    min_ttl: int = 1
    max_ttl: int | None = None
    clamps_ttl: bool = False

    def validate(self, settings: Settings) -> None:
        """Raise SettingsError if the library cannot express the TTL."""
        if settings.duration % self.ttl_unit:
            ttl = format_duration(settings.duration)
            raise SettingsError(f"--ttl: {self.server_label} takes a TTL in whole seconds, not {ttl}")

    def clamp(self, ttl: int) -> int:
        """Return the nearest TTL within the server's default limits."""
        return max(self.min_ttl, min(ttl, self.max_ttl or ttl))


def _make_etcd_timers(settings: Settings) -> dict[str, str]:
    """Return the timers of the etcd spec.

    The client checks for expiry once a second and for due renewals twice. The server checks for expiry twice.
    """
    ttl, half = settings.duration, SECOND // 2
    lease = f"{ttl} ms .. {ttl + half} ms"
    return {
        "renewal": f"{ttl // 3} ms .. {ttl // 3 + half} ms",
        "session": f"{ttl} ms .. {ttl + SECOND} ms",
        "shutdown": f"{settings.drain} ms",
        "first_lease": lease,
        "second_lease": lease,
    }


ETCD = TtlElector(
    name="etcd",
    library="`concurrency.Election` of etcd's Go client",
    server_label="etcd",
    defaults=Settings(60_000, 0, 0, 1_000, 1_000),
    describe=lambda settings: f"TTL {format_duration(settings.duration)}",
    adjustment="by default, etcd raises a TTL to at least 2 s (1.5 times --election-timeout, rounded up)",
    spec="etcd_election",
    server="server",
    bounds="2 clients, 1 server, revision <= 2, channel <= 1",
    scope=f"2 clients, at most 2 keys created, and {CHANNEL_BOUND}",
    timers=_make_etcd_timers,
    has_lossy_failover=False,
    remedy="stop before `Session.Done()` is closed, or use `Election.Rev()` as a fencing token",
    ttl_unit=SECOND,
    min_ttl=2 * SECOND,
    clamps_ttl=True,
)


def _make_curator_timers(settings: Settings) -> dict[str, str]:
    timeout = settings.duration
    session = f"{timeout} ms .. {timeout + ZOOKEEPER_TICK_TIME} ms"
    return {
        "ping": f"{min(timeout // 3, 10 * SECOND)} ms",
        "silence": f"{timeout * 2 // 3} ms",
        "shutdown": f"{settings.drain} ms",
        "first_session": session,
        "second_session": session,
    }


ZOOKEEPER = TtlElector(
    name="zookeeper",
    library="Curator's LeaderLatch",
    server_label="ZooKeeper",
    defaults=Settings(40_000, 0, 0, 1_000, 1_000),
    describe=lambda settings: f"session timeout {format_duration(settings.duration)}",
    adjustment="with a tickTime of 2 s, ZooKeeper grants 4 s to 40 s (minSessionTimeout, maxSessionTimeout)",
    list_conditions=lambda _: ["the leader stops when its connection is SUSPENDED, as with the default error policy"],
    spec="curator_latch",
    server="server",
    bounds="2 clients, 1 server, zxid <= 2, channel <= 1",
    scope=f"2 clients, at most 2 znodes created, and {CHANNEL_BOUND}",
    timers=_make_curator_timers,
    has_lossy_failover=False,
    min_ttl=2 * ZOOKEEPER_TICK_TIME,
    max_ttl=20 * ZOOKEEPER_TICK_TIME,
    clamps_ttl=True,
)


def _make_consul_timers(settings: Settings) -> dict[str, str]:
    """Return the timers of the Consul spec.

    The server ends a session after twice its TTL. The lock delay is 15 s, and a client retries every 5 s.
    """
    return {
        "renewal": f"{settings.duration // 2} ms",
        "again": f"{5 * SECOND} ms",
        "shutdown": f"{settings.drain} ms",
        "session": f"{2 * settings.duration} ms",
        "lock_delay": f"{15 * SECOND} ms",
    }


CONSUL = TtlElector(
    name="consul",
    library="`Lock` of Consul's Go client",
    server_label="Consul",
    defaults=Settings(15_000, 0, 0, 1_000, 1_000),
    describe=lambda settings: f"session TTL {format_duration(settings.duration)}, lock delay 15 s",
    adjustment="Consul rejects a TTL below session_ttl_min (10 s by default) or above 24 h",
    stops_when_cut_off=False,
    spec="consul_lock",
    server="server",
    bounds="2 clients, 1 server, index <= 2, channel <= 1",
    scope=f"2 clients, at most 2 lock acquisitions, and {CHANNEL_BOUND}",
    timers=_make_consul_timers,
    remedy="stop the work yourself when no renewal has succeeded for one TTL, or fence its writes",
    min_ttl=10 * SECOND,
    max_ttl=24 * 3600 * SECOND,
)


def _make_redis_timers(settings: Settings) -> dict[str, str]:
    """Return the timers of the Redis spec.

    The holder renews after a third of the TTL and waits another third for the reply. Others poll every 100 ms.
    """
    return {
        "renewal": f"{settings.duration // 3} ms",
        "answer": f"{settings.duration // 3} ms",
        "again": f"{SECOND // 10} ms",
        "shutdown": f"{settings.drain} ms",
        "ttl": f"{settings.duration} ms",
    }


REDIS = TtlElector(
    name="redis",
    library="redis-py's `Lock`",
    server_label="Redis",
    defaults=Settings(30_000, 0, 0, 1_000, 1_000),
    describe=lambda settings: (
        f"TTL {format_duration(settings.duration)}, renewal interval and renewal timeout of a third of the TTL each"
    ),
    list_conditions=lambda _: [
        "the program stops its work when a renewal fails or times out",
        "Redis does not lose the lock in a restart, a failover or an eviction, and its clock does not jump",
    ],
    spec="redis_lock",
    server="redis",
    bounds="2 clients, 1 redis, last <= 2, channel <= 1",
    scope=f"2 clients, at most 2 lock acquisitions, and {CHANNEL_BOUND}",
    timers=_make_redis_timers,
)

ELECTORS: Mapping[str, TtlElector] = {elector.name: elector for elector in (ETCD, ZOOKEEPER, CONSUL, REDIS)}
