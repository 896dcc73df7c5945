"""Fault schedules: generate them from a seed, run them, and shrink the ones that fail."""

from collections.abc import Callable, Sequence
from dataclasses import dataclass
from enum import Enum
from random import Random
from typing import Any

from oneleader.runtime.protocol.process import Name
from oneleader.runtime.simulation.cluster import Cluster, ImpossibleStepError, TwoLeadersError
from oneleader.runtime.simulation.world import Cut


class Fault(Enum):
    KILL = "kill"
    START = "start"
    PAUSE = "pause"
    RESUME = "resume"
    SEPARATE = "separate"
    """Partition some processes from all the others, in both directions."""
    CUT = "cut"
    """Cut one direction of one link."""
    HEAL = "heal"
    FILL = "fill the disk of"
    EMPTY = "empty the disk of"
    SLOW_SYNCS = "slow down the disk of"
    FAIL_SYNCS = "fail the syncs of"
    """Every write reports an error and is lost."""
    FAIL_SYNCS_LATE = "fail the syncs, but keep the writes, of"
    REPAIR_DISK = "repair the disk of"
    BEFORE_STORE = "cut the power before the next store of"
    AFTER_STORE = "cut the power after the next store of"
    """The write completes, but nothing that was to follow it happens."""
    FORGET = "cut the power and forget the last store of"
    """The same as `KILL`, unless disks lie about their writes."""
    WIPE = "kill and wipe the disk of"
    UNMOUNT = "kill all processes, and swap their disks for empty ones or back"
    RESTORE_IMAGES = "kill all processes, and restore their unused state files"
    SET_CLOCK = "set the time of day of"
    """The argument is the clock's error in seconds."""
    DELETE = "delete the state file of"
    TEST_DISK = "run the periodic disk test of"
    START_LATE = "delay the first start of"
    """Only at the start of a run."""
    CHANGE_LIST = "kill, wipe the disk and change the member list of"
    RESTORE_LIST = "restore the member list of"
    CHANGE_MEMBER = "add or remove"
    REPLACE = "lose the disk of, and replace"
    RETURN = "replace, and restart with an empty disk,"
    MOVE = "kill and change the address of"
    RELOAD = "reload the addresses on"
    CHANGE_SPEC = "kill and change the spec of"
    CHANGE_TIMERS = "kill and change the timers of"
    REFUSE = "refuse connections to"
    """Make the peers of a process take it for dead, as a firewall does that rejects their connections."""
    ASK = "ask"
    """Invoke an input or action of the protocol, as the application would."""
    SUBMIT = "queue a call on"
    """Call an input through the queue that holds back a busy application."""


# Labels for the faults whose values, which appear in JSON output, would be unclear to a reader.
_LABELS = {
    Fault.SEPARATE: "partition off",
    Fault.CUT: "cut the one-way link",
    Fault.HEAL: "heal the network",
    Fault.EMPTY: "free disk space on",
    Fault.BEFORE_STORE: "cut the power before the next disk write of",
    Fault.AFTER_STORE: "cut the power after the next disk write of",
    Fault.FORGET: "cut the power and lose the last disk write of",
}


@dataclass(frozen=True)
class FaultEvent:
    """A fault and its time, in seconds from the start of the run."""

    at: float
    fault: Fault
    names: tuple[Name, ...] = ()
    asked: str = ""
    arguments: tuple[Any, ...] = ()

    def __str__(self) -> str:
        shown = (sorted(item) if isinstance(item, frozenset) else item for item in self.arguments)
        asked = f" for {self.asked}({', '.join(map(str, shown))})" if self.asked else ""
        label = _LABELS.get(self.fault, self.fault.value)
        return f"{self.at * 1000:8.1f} ms  {label} {', '.join(map(str, self.names))}".rstrip() + asked


type Schedule = tuple[FaultEvent, ...]
DEADLY = frozenset({Fault.KILL, Fault.BEFORE_STORE, Fault.AFTER_STORE, Fault.FORGET, Fault.WIPE, Fault.CHANGE_TIMERS})
TIMER_FACTORS = (1.0, 4.0, 0.5, 2.0)
"""The multiples of the configured timers that a process goes through when its timers are changed."""
FIRST_POSITIONS = (0, 2**32, 2**53)
"""Where the positions that the application reports begin. The larger ones fit no 32-bit integer and no float."""
STEADY_INPUTS_PER_SECOND = 50
SLOW_SYNC_SECONDS = 0.15
RECOVERY_EVENTS = {
    **dict.fromkeys(DEADLY, (Fault.START,)),
    Fault.CHANGE_SPEC: (Fault.START,),
    Fault.DELETE: (Fault.TEST_DISK,),
    Fault.START_LATE: (Fault.START,),
    Fault.CHANGE_LIST: (Fault.START,),
    Fault.CHANGE_MEMBER: (),
    Fault.REPLACE: (),
    Fault.RETURN: (),
    Fault.MOVE: (Fault.START,),
    Fault.REFUSE: (),
    Fault.PAUSE: (Fault.RESUME,),
    Fault.SEPARATE: (Fault.HEAL,),
    Fault.CUT: (Fault.HEAL,),
    Fault.FILL: (Fault.EMPTY, Fault.START),
    Fault.SLOW_SYNCS: (Fault.REPAIR_DISK,),
    **dict.fromkeys((Fault.FAIL_SYNCS, Fault.FAIL_SYNCS_LATE), (Fault.REPAIR_DISK, Fault.START)),
}
"""The events that end each fault."""


def generate_faults(
    seed: int,
    names: Sequence[Name],
    seconds: float,
    each: float = 0.1,
    faults: Sequence[Fault] = (Fault.KILL, Fault.PAUSE, Fault.SEPARATE, Fault.CUT),
    lasting: float = 0.2,
    most: Sequence[tuple[frozenset[Fault], int]] = (),
) -> Schedule:
    """Generate a random schedule of faults and their repairs.

    A cluster of one process has no links, so it gets no network faults.

    Args:
        seed: The random seed.
        names: The processes to inject faults into.
        seconds: The length of the schedule.
        each: The mean number of seconds between two faults.
        faults: The faults to choose from.
        lasting: The mean number of seconds until a fault is repaired.
        most: Sets of faults, each with the maximum number of times that its faults may occur in total.
    """
    random = Random(f"schedule {seed}")
    events: list[FaultEvent] = []
    if len(names) < 2:
        faults = [fault for fault in faults if fault not in (Fault.CUT, Fault.SEPARATE)]
    if Fault.START_LATE in faults:
        faults = [fault for fault in faults if fault is not Fault.START_LATE]
        for name in random.sample(list(names), random.randint(1, len(names))):
            events.append(FaultEvent(0.0, Fault.START_LATE, (name,)))
            events.append(FaultEvent(random.uniform(0, seconds / 2), Fault.START, (name,)))
    at = random.expovariate(1 / each)
    while at < seconds:
        injected = [event.fault for event in events]
        exhausted = {
            fault for group, count in most if sum(event in group for event in injected) >= count for fault in group
        }
        possible = [fault for fault in faults if fault not in exhausted]
        if not possible:
            break
        fault = random.choice(possible)
        if fault is Fault.CUT:
            chosen = tuple(random.sample(list(names), 2))
        elif fault is Fault.SEPARATE:
            chosen = tuple(sorted(random.sample(list(names), random.randint(1, len(names) - 1))))
        elif fault is Fault.DELETE:  # A clean-up job may run on every host.
            chosen = tuple(sorted(random.sample(list(names), random.randint(1, len(names)))))
        else:
            chosen = (random.choice(list(names)),)
        events.append(FaultEvent(at, fault, chosen))
        repair_at = at + random.expovariate(1 / lasting)
        events += [
            FaultEvent(repair_at, event, () if event is Fault.HEAL else chosen)
            for event in RECOVERY_EVENTS[fault]
            if repair_at < seconds
        ]
        if fault is Fault.CHANGE_LIST and (restore_at := repair_at + random.expovariate(1 / lasting)) < seconds:
            events += [FaultEvent(restore_at, event, chosen) for event in (Fault.RESTORE_LIST, Fault.START)]
        if fault is Fault.MOVE:
            reloads = (FaultEvent(at + random.expovariate(1 / lasting), Fault.RELOAD, (name,)) for name in names)
            events += [event for event in reloads if event.at < seconds]
        at += random.expovariate(1 / each)
    return tuple(sorted(events, key=lambda event: event.at))


@dataclass(frozen=True)
class AnyNumber:
    """An argument of a request that stands for a `nat`. `literals` are the numbers that the spec mentions."""

    literals: tuple[int, ...] = ()

    def draw(self, random: Random, seed: int, at: float) -> int:
        """Return a number that may be a term, one near a literal, or a position that grows during the run."""
        if random.random() < 0.5:
            return random.randint(0, random.randint(1, 2 + int(at)))
        if self.literals and random.random() < 0.3:
            return max(0, random.choice(self.literals) + random.randint(-1, 1))
        return FIRST_POSITIONS[seed % len(FIRST_POSITIONS)] + int(at * 10) + random.randint(0, 10)


@dataclass(frozen=True)
class AnySet:
    """An argument of a request that stands for any set of `size` processes."""

    size: int

    def draw(self, random: Random, seed: int, at: float) -> frozenset[int]:
        return frozenset(random.sample(range(self.size), random.randint(0, self.size)))


def generate_requests(
    seed: int, asks: Sequence[tuple[Name, str, tuple[Any, ...]]], seconds: float, each: float = 0.05
) -> Schedule:
    """Generate a random schedule of application requests from `asks`, on average `each` seconds apart."""
    random = Random(f"asked {seed}")
    events: list[FaultEvent] = []
    at = random.expovariate(1 / each)
    while asks and at < seconds:
        name, request, arguments = random.choice(asks)
        arguments = tuple(
            item.draw(random, seed, at) if isinstance(item, AnyNumber | AnySet) else item for item in arguments
        )
        events.append(FaultEvent(at, Fault.ASK, (name,), request, arguments))
        at += random.expovariate(1 / each)
    return tuple(events)


def generate_steady_inputs(seed: int, asks: Sequence[tuple[Name, str, tuple[Any, ...]]], seconds: float) -> Schedule:
    """Generate a steady stream of calls from `asks` for each process. Most numbers rise, as positions do."""
    random = Random(f"steady {seed}")
    events: list[FaultEvent] = []

    def draw(item: Any, at: float) -> Any:
        if isinstance(item, AnyNumber) and random.random() < 0.8:
            return FIRST_POSITIONS[seed % len(FIRST_POSITIONS)] + int(at * 1000)
        return item.draw(random, seed, at) if isinstance(item, AnyNumber | AnySet) else item

    for name in dict.fromkeys(name for name, _, _ in asks):
        own, at = [ask for ask in asks if ask[0] == name], 0.0
        while (at := at + random.expovariate(STEADY_INPUTS_PER_SECOND)) < seconds:
            _, request, arguments = random.choice(own)
            events.append(FaultEvent(at, Fault.SUBMIT, (name,), request, tuple(draw(item, at) for item in arguments)))
    return tuple(sorted(events, key=lambda event: event.at))


def play(cluster: Cluster, schedule: Schedule, seconds: float) -> TwoLeadersError | ImpossibleStepError | None:
    """Run `cluster` under `schedule` for `seconds`, and return the violation that occurred, if any."""
    try:
        for event in schedule:
            cluster.run(event.at - cluster.loop.time())
            inject_fault(cluster, event)
        cluster.run(seconds - cluster.loop.time())
    except (TwoLeadersError, ImpossibleStepError) as problem:
        return problem
    return None


def inject_fault(cluster: Cluster, one: FaultEvent) -> None:
    """Inject one fault into `cluster`."""
    match one.fault, one.names:
        case Fault.KILL | Fault.START_LATE, (name,):
            cluster.kill(name)
        case Fault.FORGET, (name,):
            cluster.kill(name)
            cluster.members[name].disk.forget()
        case Fault.WIPE, (name,):
            cluster.wipe(name)
        case Fault.UNMOUNT, _:
            cluster.swap_disks()
        case Fault.RESTORE_IMAGES, _:
            cluster.restore_images()
        case Fault.SET_CLOCK, names:
            for name in names:
                cluster.members[name].clock_error = one.arguments[0] * 10**9
        case Fault.DELETE, names:
            for name in names:
                cluster.delete_state(name)
        case Fault.TEST_DISK, names:
            for name in names:
                cluster.members[name].loop.happens(cluster.members[name].disk.write_back)
        case Fault.CHANGE_LIST, (name,):
            cluster.change_list(name)
        case Fault.RESTORE_LIST, (name,):
            cluster.restore_list(name)
        case Fault.CHANGE_SPEC, (name,):
            cluster.change(name)
        case Fault.CHANGE_TIMERS, (name,):
            cluster.kill(name)
            member = cluster.members[name]
            member.timer_factor = TIMER_FACTORS[(TIMER_FACTORS.index(member.timer_factor) + 1) % len(TIMER_FACTORS)]
        case Fault.REFUSE, (name,):
            cluster.refuse_connections(name)
        case Fault.CHANGE_MEMBER, (name,):
            cluster.operator.change(name)
        case Fault.REPLACE, (name,):
            cluster.operator.replace(name)
        case Fault.RETURN, (name,):
            cluster.operator.replace(name, returns=True)
        case Fault.MOVE, (name,):
            cluster.move(name)
        case Fault.RELOAD, (name,):
            cluster.reload_addresses(name)
        case Fault.ASK, (name,):
            cluster.ask(name, one.asked, *one.arguments)
        case Fault.SUBMIT, (name,):
            cluster.submit(name, one.asked, *one.arguments)
        case Fault.BEFORE_STORE, (name,):
            cluster.members[name].disk.cut = Cut.BEFORE
        case Fault.AFTER_STORE, (name,):
            cluster.members[name].disk.cut = Cut.AFTER
        case Fault.START, (name,):
            cluster.members[name].disk.cut = None  # cancel a pending power cut that no write triggered
            cluster.start(name)
        case Fault.PAUSE, (name,):
            cluster.members[name].loop.pause()
        case Fault.RESUME, (name,):
            cluster.members[name].loop.resume()
        case Fault.FILL, (name,):
            cluster.members[name].disk.is_full = True
        case Fault.EMPTY, (name,):
            cluster.members[name].disk.is_full = False
        case Fault.SLOW_SYNCS, (name,):
            cluster.members[name].disk.slowdown = SLOW_SYNC_SECONDS
        case Fault.FAIL_SYNCS | Fault.FAIL_SYNCS_LATE, (name,):
            cluster.members[name].disk.sync_failure = Cut.BEFORE if one.fault is Fault.FAIL_SYNCS else Cut.AFTER
        case Fault.REPAIR_DISK, (name,):
            cluster.members[name].disk.repair()
        case Fault.CUT, (sender, receiver):
            cluster.network.cut.add((sender, receiver))
        case Fault.SEPARATE, group:
            cluster.network.separate(frozenset(group), frozenset(cluster.members) - set(group))
        case Fault.HEAL, _:
            cluster.network.heal()
        case _:
            raise ValueError(f"cannot {one.fault.value} {len(one.names)} processes")


def shrink_schedule(schedule: Schedule, fails: Callable[[Schedule], bool]) -> Schedule:
    """Shrink a failing schedule by delta debugging (Zeller and Hildebrandt, 2002).

    The result still fails, and is 1-minimal: removing any single event makes it pass.
    """
    pieces = 2
    while len(schedule) >= 1:
        size = max(len(schedule) // pieces, 1)
        for start in range(0, len(schedule), size):
            rest = schedule[:start] + schedule[start + size :]
            if fails(rest):
                schedule = rest
                pieces = max(pieces - 1, 2)
                break
        else:
            if size == 1:
                return schedule
            pieces = min(pieces * 2, len(schedule))
    return schedule
