"""A cluster of real replicas in a simulated environment. The seed determines the whole run."""

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field, replace
from functools import cached_property, partial
from random import Random
from typing import Any, Literal

from oneleader.runtime.cluster.rejoin.peer_registry import Promises, is_promise
from oneleader.runtime.cluster.state_migration import make_migration
from oneleader.runtime.configuration.given import GivenValues, bind_given
from oneleader.runtime.configuration.lease_terms import DEFAULT_CLEANUP_SECONDS, DEFAULT_CLOCK_DRIFT, LeaseTerms
from oneleader.runtime.configuration.old_constants import bind_old_constants
from oneleader.runtime.configuration.settings import FOUNDERS
from oneleader.runtime.protocol.notes import Departures, LeaseNote, decode_note
from oneleader.runtime.protocol.process import ConfiguredEveryone, Everyone, Name, Process, Timer
from oneleader.runtime.protocol.steps import Impossible
from oneleader.runtime.replica.lease.layer import LeaseWorld
from oneleader.runtime.replica.replica import Replica, TakenStep, World
from oneleader.runtime.simulation.application import Application, BlockLog
from oneleader.runtime.simulation.application import TwoLeadersError as TwoLeadersError
from oneleader.runtime.simulation.guard import Guard, has_state
from oneleader.runtime.simulation.inputs import SimulatedInputs
from oneleader.runtime.simulation.loop import VirtualLoop
from oneleader.runtime.simulation.operator import Operator
from oneleader.runtime.simulation.sidecar import SidecarClient
from oneleader.runtime.simulation.world import Disk, Link, Network, ProcessLoop
from oneleader.runtime.transport import NOTE

NOTE_HEADER_BYTES = 2
MAJORITY_LOSS_PROBABILITY = 0.25
"""The fraction of runs in which a majority may lose its disks, after which the cluster elects no leader."""


class ImpossibleStepError(Exception):
    """A process reached a case that its protocol declares impossible."""

    def __init__(self, name: Name, problem: Impossible) -> None:
        super().__init__(f"{name}: {problem}")
        self.name = name
        self.problem = problem

    def __reduce__(self) -> tuple[type[ImpossibleStepError], tuple[Name, Impossible]]:
        """Pickle the constructor's arguments rather than the message, so that another process can rebuild this."""
        return type(self), (self.name, self.problem)


@dataclass(frozen=True)
class LeaseSettings:
    """The settings of the lease layer on every node. The defaults are those of a real node."""

    cleanup: float = DEFAULT_CLEANUP_SECONDS
    drift: float = DEFAULT_CLOCK_DRIFT
    runs_blocks: bool = False
    """Whether each leader runs a leadership block, so that an overlap raises `OverlapError`."""
    has_sidecars: bool = False
    """Whether a program asks each leader how long it leads, so that an early successor raises `OverlapError`."""


@dataclass
class Member:
    """A process of the cluster, including the parts that persist while it is down."""

    name: Name
    process: Process[Any, Any]
    disk: Disk
    loop: ProcessLoop
    replica: Replica | None = None
    starts: int = 0
    elected_before: int = 0
    """How many elections it won before its last restart."""
    other: Process[Any, Any] | None = None
    """The process type that it runs after its spec is changed."""
    is_gone: bool = False
    """Whether it has been stopped permanently."""
    application: Application | None = None
    timer_factor: float = 1.0
    """The factor by which its configuration multiplies all timers from its next start."""
    listed: int | None = None
    """The number of members that its configuration lists from its next start, if that differs from the cluster's."""
    guard: Guard | None = None
    address: int = 0
    """How often it has moved to a new address."""
    peer_addresses: dict[Name, int] = field(default_factory=dict)
    """The addresses in its configuration of the peers that have moved."""
    has_returned: bool = False
    """Whether it was replaced, and may now start with an empty disk. Its steps are then none of the spec's."""
    lost_fields: dict[str, bytes] = field(default_factory=dict)
    """The spec's stored variables at the last loss of its disk."""
    inputs: SimulatedInputs | None = None
    clock_error: int = 0
    """By how many nanoseconds its time of day is ahead."""
    unmounted_fields: dict[str, bytes] | None = None
    """The contents of its disk, while it runs without that."""
    image: dict[str, bytes] | None = None
    """The state file that it created at its first start, before it had met any peer."""

    @property
    def elected(self) -> int:
        """How many elections it has won in total."""
        return self.elected_before + (self.replica.counts.elections.ended["won"] if self.replica is not None else 0)


@dataclass
class Cluster:
    """The simulated processes, and the operations that affect them.

    `led` maps each fencing token to the process that led with it, over the whole run. A second leader with the same
    token raises `TwoLeadersError` at once, and an impossible step raises `ImpossibleStepError`. `seen` is called for
    every step.
    """

    seed: int
    loop: VirtualLoop
    network: Network
    members: dict[Name, Member]
    everyone: Everyone
    led: dict[int, Name] = field(default_factory=dict)
    seen: Callable[[Name, TakenStep], None] | None = None
    lease: LeaseSettings | None = None
    """None if leaders act without grants."""
    actions: tuple[str, ...] = ()
    """The actions that each process that has them runs by itself."""
    bootstrap: Literal["all"] | None = None
    """The nodes' setting `bootstrap`. With None, they make no handshakes, and do not notice the loss of a disk."""

    tokens_above: int | Literal["clock"] = 0

    @cached_property
    def block_log(self) -> BlockLog:
        """When each leadership block started and ended."""
        return BlockLog(self.loop.time, lambda name: self.members[name].loop.is_paused)

    def start(self, name: Name) -> None:
        """Start a process from the state on its disk, if it is down or has failed."""
        member = self.members[name]
        is_stopped = member.is_gone and not member.has_returned
        if is_stopped or (member.replica is not None and member.replica.failure is None):
            return
        member.disk.write_back()
        if member.disk.is_deleted:  # A failed process that has the last copy does not exit.
            return
        self.kill(name)
        if member.disk.sync_failure is not None:  # A node writes its state file when it opens it.
            return
        member.disk.cut = None
        member.starts += 1
        if member.loop.is_paused:
            member.loop.resume()

        everyone = self._list_members(member)
        guard = member.guard = None if self.bootstrap is None else Guard(self, member, len(everyone[name.kind]))

        member.image = member.image or dict(member.disk.fields)

        def send(to: Name, payload: bytes) -> None:
            if guard is None:
                self.network.send(name, to, payload, member.disk.wait())
            else:
                guard.send(to, payload)

        def send_note(to: int, note: bytes, payload: bytes) -> None:
            # A note and its message share a packet, as they share a write on a real connection.
            send(Name(name.kind, to), NOTE + bytes((len(note),)) + note + payload)

        def changed() -> None:
            if (token := replica.token) is not None and self.led.setdefault(token, name) != name:
                raise TwoLeadersError(
                    f"{self.led[token]} and {name} were both leader with token {token}, at {self.loop.time():.6f} s"
                )
            if member.application is not None:
                member.application.look()
            if client is not None:
                client.ask()

        def failed(problem: Exception) -> None:
            if isinstance(problem, Impossible):
                raise ImpossibleStepError(name, problem)

        seen = None if member.has_returned else self.seen
        process = _scale_timers(member.process, member.timer_factor)
        lease = None
        if self.lease is not None and process.confirmation is not None:
            seconds = process.timers[process.confirmation.within].shortest
            terms = LeaseTerms(seconds, self.lease.cleanup, self.lease.drift)
            get_birth = (lambda: 0) if guard is None else guard.parts.get_birth
            lease = LeaseWorld(terms, member.disk, send_note, get_birth, assures=self.lease.has_sidecars)
        world = World(
            member.loop,
            Random(f"{self.seed} {name} {member.starts}"),
            Promises(member.disk, is_stored=False) if guard is None else guard.parts.registry.promises,
            send,
            changed,
            failed,
            record=None
            if seen is None
            else lambda took: seen(name, took if guard is None else guard.parts.annotate(took)),
            lease=lease,
            actions=tuple(action for action in self.actions if action in process.actions),
        )
        replica = member.replica = Replica(process, name.number, everyone, world)
        client = None
        if self.lease is not None and self.lease.has_sidecars and process.confirmation is not None:
            random = Random(f"sidecar {self.seed} {name} {member.starts}")
            client = SidecarClient(name, replica, member.loop, random, self.block_log)
        if self.lease is not None and self.lease.runs_blocks and process.confirmation is not None:
            random = Random(f"blocks {self.seed} {name} {member.starts}")
            member.application = Application(name, replica, member.loop, random, self.lease.cleanup, self.block_log)

        deliver = partial(_deliver, replica) if guard is None else guard.attach(replica, partial(_deliver, replica))

        def received(sender: Name, payload: bytes) -> None:
            if member.replica is replica:
                member.loop.happens(lambda: deliver(sender, payload) if member.replica is replica else None)

        self.network.receivers[name] = received
        member.loop.died = lambda: self.kill(name)
        member.loop.happens(replica.start if guard is None else guard.start)

    def _list_members(self, member: Member) -> Everyone:
        if member.listed is None:
            return self.everyone
        listed = {member.name.kind: frozenset(range(member.listed))}
        return (
            ConfiguredEveryone(listed, self.everyone.given) if isinstance(self.everyone, ConfiguredEveryone) else listed
        )

    def wipe(self, name: Name) -> bool:
        """Kill a process and empty its disk. Return whether the disk was emptied.

        If the nodes notice lost disks, the last state is kept, because nothing could keep the tokens rising without it.
        In most runs, so are the states of a majority.
        """
        self.kill(name)
        disk = self.members[name].disk
        if self.bootstrap is not None and has_state(disk):
            others = sum(has_state(member.disk) for member in self.members.values()) - 1
            may_lose_majority = Random(f"losses {self.seed}").random() < MAJORITY_LOSS_PROBABILITY
            if not others or (2 * others <= len(self.members) and not may_lose_majority):
                return False
        if lost := {field_name: value for field_name, value in disk.fields.items() if is_promise(field_name)}:
            self.members[name].lost_fields = lost
        disk.fields = {}
        return True

    def delete_state(self, name: Name) -> None:
        """Delete the state file of a running process. If it dies before it writes the file back, that is a `wipe`."""
        member = self.members[name]
        member.disk.is_deleted = member.replica is not None

    def swap_disks(self) -> None:
        """Kill all processes. Put their disks aside, or bring those back in place of the present ones."""
        self.close()
        for member in self.members.values():
            returning = member.unmounted_fields
            member.unmounted_fields = member.disk.fields if returning is None else None
            member.disk.fields = member.disk.before = returning or {}

    def restore_images(self) -> None:
        """Kill all processes, and give each the unused state file of its first start."""
        self.close()
        for member in self.members.values():
            member.disk.fields = member.disk.before = dict(member.image or {})

    def change_list(self, name: Name) -> None:
        """Kill a process, and give it an empty disk and another member list, unless a process has one already."""
        if all(member.listed is None for member in self.members.values()) and self.wipe(name):
            shortest = max(2, name.number + 1)
            self.members[name].listed = shortest if shortest < len(self.members) else len(self.members) + 2

    def restore_list(self, name: Name) -> None:
        """Undo `change_list`. The disk is emptied again, because a state file is tied to the number of members."""
        member = self.members[name]
        if member.listed is not None:
            self.kill(name)
            member.listed, member.disk.fields = None, {}

    def move(self, name: Name) -> None:
        """Kill a process, and give it an address that its peers do not know."""
        self.kill(name)
        self.members[name].address += 1

    def reload_addresses(self, name: Name) -> None:
        """Give a process the current addresses of its peers."""
        self.members[name].peer_addresses = {peer: member.address for peer, member in self.members.items()}

    def bring_back(self, name: Name, leader: Name) -> None:
        """Let `leader` record that it has removed a process, and start that process with an empty disk."""
        if (guard := self.members[leader].guard) is not None and guard.parts.removals is not None:
            news = Departures(removed=frozenset({name.number}))
            self.members[leader].loop.happens(partial(guard.parts.removals.record, news))
        member = self.members[name]
        member.has_returned, member.disk.fields, member.disk.before = True, {}, {}
        self.start(name)

    def start_all(self) -> None:
        for name in self.members:
            self.start(name)

    def kill(self, name: Name, *, seen: bool = False) -> None:
        """Kill a process as `kill -9` would. With `seen`, the others notice that their connections to it broke.

        The disk keeps its contents. See `Disk.forget` for a power loss.
        """
        member = self.members[name]
        if member.replica is None:
            return
        member.elected_before = member.elected
        member.replica.close()
        if member.replica.lease is not None:
            member.replica.lease.close()
        if member.application is not None:
            member.application.kill()
        if member.guard is not None:
            member.guard.close()
        member.replica = member.application = member.guard = member.inputs = None
        member.disk.busy_until = 0.0
        del self.network.receivers[name]
        if member.disk.is_deleted:
            member.disk.is_deleted = False
            self.wipe(name)
        if seen:
            self.refuse_connections(name)

    def refuse_connections(self, name: Name) -> None:
        """Make the other processes find their connections to `name` refused, so that they take it for dead."""
        for other in self.members.values():
            if other.name != name and other.replica is not None and (other.name, name) not in self.network.cut:
                delay = self.network.link.delay(self.network.random)
                self.loop.call_later(delay, self._report_death, other, other.replica, name)

    def change(self, name: Name) -> None:
        """Kill a process, migrate its disk, and make it run the other spec from its next start."""
        member = self.members[name]
        assert member.other is not None and member.other.predecessor is not None
        self.kill(name)
        predecessor = member.other.predecessor
        member.process, member.other = member.other, member.process
        migrate = make_migration(member.process, predecessor, name, self.everyone)
        member.disk.fields, member.disk.before = migrate(member.disk.fields), migrate(member.disk.before)

    @cached_property
    def operator(self) -> Operator:
        return Operator(self)

    def ask(self, name: Name, what: str, *arguments: Any) -> None:
        """Invoke an input or action of a process, as its application would."""
        member = self.members[name]
        replica = member.replica
        is_as_configured = member.other is None and member.listed is None
        if replica is not None and (is_as_configured or replica.may_be_asked(what, arguments)):
            member.loop.happens(lambda: member.replica is replica and replica.ask(what, *arguments))

    def submit(self, name: Name, what: str, *arguments: Any) -> None:
        """Call an input as an election's `inputs` do, so that it gives way to the protocol's own steps."""
        member = self.members[name]
        if member.replica is not None and not member.loop.is_paused:
            member.inputs = member.inputs or SimulatedInputs(member.replica, member.disk)
            member.inputs.submit(what, arguments)

    def _report_death(self, member: Member, replica: Replica, died: Name) -> None:
        if member.replica is replica:
            member.loop.happens(lambda: replica.died(died))

    def leaders(self) -> dict[Name, int]:
        """Return the processes that the protocol currently considers leader, with their tokens."""
        leaders = {}
        for member in self.members.values():
            if member.replica is not None and (token := member.replica.token) is not None:
                leaders[member.name] = token
        return leaders

    def confirmed_leaders(self) -> dict[Name, int]:
        """Return the unpaused processes whose leadership is currently confirmed, with their tokens."""
        awake = [member for member in self.members.values() if member.replica is not None and not member.loop.is_paused]
        tokens = {member.name: member.replica.leading() for member in awake if member.replica is not None}
        return {name: token for name, token in tokens.items() if token is not None}

    def run(self, seconds: float, enough: Callable[[], bool] = lambda: False) -> bool:
        """Advance time by `seconds`, stopping early once `enough()` is true. Return whether it became true."""
        return self.loop.run(self.loop.time() + seconds, enough)

    def close(self) -> None:
        for name in list(self.members):
            self.kill(name)


def _scale_timers(process: Process[Any, Any], factor: float) -> Process[Any, Any]:
    if factor == 1:
        return process
    timers = {name: Timer(name, old.shortest * factor, old.longest * factor) for name, old in process.timers.items()}
    return replace(process, timers=timers)


def _deliver(replica: Replica, sender: Name, packet: bytes) -> None:
    if packet.startswith(NOTE):
        end = NOTE_HEADER_BYTES + packet[1]
        if replica.lease is not None:
            note = decode_note(packet[NOTE_HEADER_BYTES:end])
            assert isinstance(note, LeaseNote)
            replica.lease.handle_note(sender.number, note)
        packet = packet[end:]
    if packet:
        replica.received(sender, packet)


def cluster_of(
    processes: Mapping[str, Process[Any, Any]],
    sizes: Mapping[str, int],
    seed: int,
    link: Link = Link(),
    timers: Mapping[str, tuple[float, float]] | None = None,
    latency: Callable[[Random], float] = lambda _: 0.0,
    rates: Callable[[Random], float] = lambda _: 1.0,
    seen: Callable[[Name, TakenStep], None] | None = None,
    *,
    lies: bool = False,
    started: bool = True,
    founders: int | None = None,
    others: Mapping[str, Process[Any, Any]] | None = None,
    lease: LeaseSettings | None = None,
    given: GivenValues | None = None,
    actions: tuple[str, ...] = (),
    bootstrap: Literal["all"] | None = None,
    tokens_above: int | Literal["clock"] = 0,
) -> Cluster:
    """Build a simulated cluster.

    Args:
        processes: The protocol's process types, by name.
        sizes: The number of processes of each type.
        seed: The seed for all randomness.
        link: The behaviour of every network link.
        timers: Shortest and longest durations in seconds, to override the spec's.
        latency: Samples the duration of a disk write.
        rates: Samples the rate of a process's clock.
        seen: Called for every step of every process.
        lies: Whether disks acknowledge writes that a power loss can still undo.
        started: Whether to start all processes.
        founders: With dynamic membership, how many of the first processes are initial members. By default, all are.
        others: The process types to run after a change of spec.
        lease: The settings of the lease layer. By default, leaders act without it.
        given: The values of the spec's `given` constants, and those of the other spec.
        actions: The actions that the processes run whenever their guards are true.
        bootstrap: The nodes' setting `bootstrap`. With it, they compare member lists and rejoin as real nodes do.
        tokens_above: The nodes' setting `tokens-above`, which needs `bootstrap`.

    Raises:
        ValueError: `bootstrap` is not "all", or is given for a spec with several process types.
    """
    if bootstrap not in (None, "all"):
        raise ValueError(f'bootstrap: the simulator does not support {bootstrap!r}. Pass "all" instead')
    if bootstrap is not None and len(processes) > 1:
        raise ValueError("bootstrap: the simulator supports this only for one process type")
    random = Random(seed)
    loop = VirtualLoop()
    network = Network(loop, Random(random.getrandbits(64)), link)
    everyone = {kind: frozenset(range(sizes[kind])) for kind in processes}
    for kind, process in processes.items():
        if process.founders is not None:
            everyone[FOUNDERS] = everyone[kind] if founders is None else frozenset(range(founders))
    if given:
        everyone = ConfiguredEveryone(everyone, given)

    def configure(process: Process[Any, Any], me: Name) -> Process[Any, Any]:
        if given is not None:
            process = bind_old_constants(bind_given(process, given, me), given, me)
        overrides = {name: Timer(name, *times) for name, times in (timers or {}).items() if name in process.timers}
        return replace(process, timers={**process.timers, **overrides})

    members = {}
    for kind, process in processes.items():
        for number in range(sizes[kind]):
            name = Name(kind, number)
            own = Random(random.getrandbits(64))
            disk = Disk(loop.time, lambda own=own: latency(own), lies=lies)  # type: ignore[misc]
            other = None if others is None else configure(others[kind], name)
            members[name] = Member(name, configure(process, name), disk, ProcessLoop(loop, rates(own)), other=other)
    cluster = Cluster(seed, loop, network, members, everyone, {}, seen, lease, actions, bootstrap, tokens_above)
    if started:
        cluster.start_all()
    return cluster
