"""Describe a simulated cluster and its environment, and generate random fault schedules for it."""

from collections.abc import Iterable, Mapping
from itertools import product
from typing import Any

from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.likely_arguments import list_literals
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.reference import enumerate_values
from oneleader.modelcheck.upgrades.mixed_cluster import MixedCluster
from oneleader.runtime.cluster.membership import ADD, REMOVE
from oneleader.runtime.configuration.lease_terms import DEFAULT_CLEANUP_SECONDS
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.replica.step_down import GIVE_UP, TRANSFER
from oneleader.runtime.simulation.schedule import (
    DEADLY,
    AnyNumber,
    AnySet,
    Fault,
    Schedule,
    generate_faults,
    generate_requests,
    generate_steady_inputs,
)
from oneleader.runtime.simulation.world import Link
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
    list_faults_losing,
)
from oneleader.spec.immutable import immutable
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Assign, OnInput, Protocol
from oneleader.spec.source import Source
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import OptionType, ProcessType, SetType, Type, is_nat

FAULTS: dict[str, tuple[Fault, ...]] = {
    "kill": (Fault.KILL,),
    "power": (Fault.BEFORE_STORE, Fault.AFTER_STORE),
    "full": (Fault.FILL,),
    "slow": (Fault.SLOW_SYNCS,),
    "sync": (Fault.FAIL_SYNCS, Fault.FAIL_SYNCS_LATE),
    "wipe": (Fault.WIPE,),
    "delete": (Fault.DELETE,),
    "lie": (Fault.FORGET,),
    "pause": (Fault.PAUSE,),
    "cut": (Fault.CUT,),
    "partition": (Fault.SEPARATE,),
    "refuse": (Fault.REFUSE,),
    "timers": (Fault.CHANGE_TIMERS,),
    "late": (Fault.START_LATE,),
    "list": (Fault.CHANGE_LIST,),
    "members": (Fault.CHANGE_MEMBER, Fault.REPLACE),
    "return": (Fault.RETURN,),
    "move": (Fault.MOVE,),
    "upgrade": (Fault.CHANGE_SPEC,),
    "busy": (),  # It lasts for the whole run.
}
"""The faults by their names on the command line."""
NOT_BY_DEFAULT = {"lie"}
"""No spec survives this fault."""
OPERATIONS = {"delete", "late", "list", "return", "move"}
RESTARTING = {"kill", "power", "full", "sync", "lie", "timers"}


@immutable
class OldVersion:
    """The old version in a rolling upgrade: its spec, its generated package, and the values of `--begin`."""

    source: Source
    files: Mapping[str, str]
    begin: tuple[str, ...] = ()


@immutable
class World:
    """A cluster and its environment. Times are in seconds.

    Attributes:
        seconds: The length of a run.
        every: The mean time between faults.
        lasting: The duration of a fault.
        asks: The time between application requests.
        store: The minimum and maximum duration of a disk write.
        drift: The maximum clock drift, as a fraction.
        cleanup: The longest time that a leadership block takes to end, which is also the nodes' setting `cleanup`.
        given: The values of the spec's constants.
    """

    sizes: tuple[int, ...]
    seconds: float
    faults: tuple[str, ...]
    every: float
    lasting: float
    asks: float
    link: Link
    store: tuple[float, float]
    drift: float
    timers: Mapping[str, tuple[float, float]]
    founders: int | None = None
    """The number of initial members if membership can change. None means all nodes."""
    before: OldVersion | None = None
    cleanup: float = DEFAULT_CLEANUP_SECONDS
    given: Beginning = ()


def list_operations(protocol: Protocol, words: Iterable[str]) -> list[str]:
    """Return the faults among `words` that the runtime handles instead of the spec, with `bootstrap = "all"`."""
    declares_loss = StateLoss.DISK in find_state_losses(protocol.faults)
    return [word for word in words if word in OPERATIONS or (word == "wipe" and not declares_loss)]


def explain_unsupported_fault(
    word: str, protocol: Protocol, sizes: tuple[int, ...], *, upgrades: bool = False
) -> str | None:
    """Return why the fault `word` cannot be injected with this spec and these sizes, or None if it can.

    `upgrades` tells whether there is an old spec to upgrade from.
    """
    if word == "upgrade" and not upgrades:
        return "it needs the previous spec; pass --upgrades OLD"
    if word in {"members", "return"} and not _has_dynamic_membership(protocol):
        return (
            "the spec has fixed membership; membership changes need a single process type, `founders`, and the "
            "inputs `add` and `remove`"
        )
    if word == "busy" and not _find_durable_inputs(protocol):
        return "it needs an input with which the application changes a durable variable"
    is_confirmed = protocol.leader is not None and protocol.leader.confirmed_by is not None
    if word in {"refuse", "timers"} and (protocol.timed or not is_confirmed):
        return "it needs a spec that has `confirmed by` and does not model time"
    if word == "slow" and protocol.timed:
        return "it needs a spec that does not model time; use --store for writes within the spec's bounds"
    losses = find_state_losses(protocol.faults)
    is_operation = bool(list_operations(protocol, (word,)))
    if (word in RESTARTING or is_operation) and StateLoss.MEMORY not in losses:
        return "the spec declares neither the `restart` nor the `crash` fault"
    needs_fixed_members = word not in {"return", "move"}
    has_wrong_members = needs_fixed_members and bool(find_founder_variables(protocol))
    if is_operation and (
        upgrades or StateLoss.DISK in losses or has_wrong_members or not _has_one_kind_with_state(protocol)
    ):
        return (
            f"it needs one process type with {'fixed members and ' * needs_fixed_members}durable variables, and "
            "neither --upgrades nor the `disk loss` fault"
        )
    if (
        word in RESTARTING | OPERATIONS | {"wipe", "cut", "partition", "members", "upgrade"}
        and not protocol.network.loss
    ):
        return "this fault drops messages in flight, but the spec's network does not allow message loss"
    if word in {"cut", "partition", "refuse"} and sum(sizes) < 2:
        return "a single process has no links to cut"
    return None


def _find_durable_inputs(protocol: Protocol) -> set[tuple[str, str]]:
    """Return the process type and the name of each input that may write, except those that an operator calls."""
    durable = {(kind.name, item.name) for kind in protocol.kinds for item in kind.variables if item.durable}
    operations = (TRANSFER, GIVE_UP, *((ADD, REMOVE) if _has_dynamic_membership(protocol) else ()))
    return {
        (handler.kind, handler.event.name)
        for handler in protocol.handlers
        if isinstance(handler.event, OnInput) and handler.event.name not in operations
        for node in walk_with_callees(protocol, handler.body)
        if isinstance(node, Assign) and (handler.kind, node.variable) in durable
    }


def _has_one_kind_with_state(protocol: Protocol) -> bool:
    kind, *others = protocol.kinds
    return not others and any(item.durable for item in kind.variables)


def _has_dynamic_membership(protocol: Protocol) -> bool:
    inputs = (item.event for item in protocol.handlers if isinstance(item.event, OnInput))
    signature = [ProcessType(protocol.kinds[0].name)]
    input_names = {item.name for item in inputs if [parameter.type for parameter in item.parameters] == signature}
    return (
        len(protocol.kinds) == 1
        and bool(find_founder_variables(protocol))
        and protocol.leader is not None
        and {ADD, REMOVE} <= input_names
    )


def possible_faults(protocol: Protocol, sizes: tuple[int, ...], *, upgrades: bool = False) -> tuple[str, ...]:
    """Return the faults that the spec allows at these sizes, except those that it does not model."""
    words = (word for word in FAULTS if word not in {*NOT_BY_DEFAULT, *list_operations(protocol, FAULTS)})
    return tuple(word for word in words if explain_unsupported_fault(word, protocol, sizes, upgrades=upgrades) is None)


def list_process_names(protocol: Protocol, sizes: tuple[int, ...]) -> tuple[Name, ...]:
    return tuple(Name(kind.name, n) for kind, size in zip(protocol.kinds, sizes, strict=True) for n in range(size))


def schedule_of(protocol: Protocol, world: World, seed: int, both: MixedCluster | None = None) -> Schedule:
    """Generate the faults and requests of a run from its seed. In a rolling upgrade, `both` is the mixed model."""
    asks = _list_requests(protocol, world.sizes)
    busy_inputs = _find_durable_inputs(protocol) if "busy" in world.faults else set()
    steady_asks = [(name, event, arguments) for name, event, arguments in asks if (name.kind, event) in busy_inputs]
    if both is not None:
        old = both.succession.old
        sizes = dict(zip((kind.name for kind in protocol.kinds), world.sizes, strict=True))
        asks = tuple(dict.fromkeys((*asks, *_list_requests(old, tuple(sizes[kind.name] for kind in old.kinds)))))
        protocol = both.protocol
    names = list_process_names(protocol, world.sizes)
    faults = tuple(fault for word in world.faults for fault in FAULTS[word])
    restarts = [fault.up_to for fault in protocol.faults if fault.kind in list_faults_losing(StateLoss.MEMORY)]
    wipes = [fault.up_to for fault in protocol.faults if fault.kind in list_faults_losing(StateLoss.DISK)]
    restarting = DEADLY - {Fault.WIPE} | {*FAULTS["full"], *FAULTS["sync"], Fault.MOVE}
    budgets = [
        (kinds, sum(limit for limit in limits if limit is not None))
        for kinds, limits in ((restarting, restarts), (frozenset({Fault.WIPE}), wipes))
        if limits and None not in limits
    ]
    fault_events = generate_faults(seed, names, world.seconds, world.every, faults, world.lasting, budgets)
    request_events = generate_requests(seed, asks, world.seconds, world.asks)
    request_events += generate_steady_inputs(seed, steady_asks, world.seconds)
    return tuple(sorted(fault_events + request_events, key=lambda event: event.at))


def _list_requests(protocol: Protocol, sizes: tuple[int, ...]) -> tuple[tuple[Name, str, tuple[Any, ...]], ...]:
    """Return every request that an application can make, as (process, event, arguments)."""
    model = Model(protocol, sizes, Caps({}, {}, 0), protocol.network, (), 0)
    requests: list[tuple[Name, str, tuple[Any, ...]]] = []
    for name in list_process_names(protocol, sizes):
        for event in model.spontaneous[name.kind]:
            parameters = event.parameters if isinstance(event, OnInput) else ()
            universe = [_list_arguments(model, parameter.type) for parameter in parameters]
            requests += [(name, event.name, arguments) for arguments in product(*universe)]
    return tuple(requests)


def _list_arguments(model: Model, type_: Type) -> list[Any]:
    """Return the values of a type. A `nat` or a set is instead drawn again for each request."""
    if is_nat(type_):
        number = AnyNumber(tuple(list_literals(model.protocol)))
        return [None, number] if isinstance(type_, OptionType) else [number]
    return [AnySet(model.size(type_.of.kind))] if isinstance(type_, SetType) else enumerate_values(model, type_)
