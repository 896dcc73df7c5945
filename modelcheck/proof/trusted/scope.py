"""Define the scope of a proof: its sizes and its assumptions about the network and faults."""

from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.rewrites.majorities import rewrite_majorities
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults, with_time
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol

ANY = "any"
MAX_SIZE = 15
"""The largest fixed number of processes. It is limited because quorums are enumerated."""


def find_singleton_kinds(protocol: Protocol) -> frozenset[str]:
    """Return the process types that have exactly one process in every check, such as a lock service.

    They remain singletons in every proof. The result is empty if all types would qualify.
    """
    names = {
        kind.name
        for index, kind in enumerate(protocol.kinds)
        if protocol.checks
        and all(size[index] == 1 for check in protocol.checks for row in check.rows for size in row.sizes)
    }
    return frozenset(names) if len(names) < len(protocol.kinds) else frozenset()


def make_untimed_setting(
    protocol: Protocol, size: int | None, network: Network | None = None, faults: tuple[Fault, ...] | None = None
) -> Setting:
    """Build a setting with `size` processes (None for any number) of each non-singleton type, ignoring time."""
    sizes = expand_size(protocol, size)
    return Setting(protocol, sizes, network or protocol.network, protocol.faults if faults is None else faults)


def expand_size(protocol: Protocol, size: int | None) -> tuple[int | None, ...]:
    single = find_singleton_kinds(protocol)
    return tuple(1 if kind.name in single else size for kind in protocol.kinds)


@immutable
class Assumptions:
    """The assumed environment: the network, and all faults except those of the kinds in `without`."""

    network: Network
    faults: tuple[Fault, ...]
    without: frozenset[FaultKind] = frozenset()

    @property
    def left(self) -> tuple[Fault, ...]:
        """The faults that can occur."""
        return tuple(fault for fault in self.faults if fault.kind not in self.without)


def resolve_assumptions(
    protocol: Protocol, network: Network | None = None, faults: tuple[Fault, ...] | None = None
) -> Assumptions:
    """Return the spec's assumptions, overridden by `network` and `faults` if they are given."""
    return Assumptions(network or protocol.network, protocol.faults if faults is None else faults)


def make_proof_setting(protocol: Protocol, sizes: tuple[int | None, ...], assumptions: Assumptions) -> Setting:
    """Build the setting whose goals are the properties that exclude exactly the faults in `assumptions.without`.

    Properties that are stated under more faults also hold, and may be used as hypotheses. The clocks of a timed
    protocol become variables. Raises SpecError if the timed semantics does not support the spec.
    """
    groups = group_by_excluded_faults(protocol, assumptions.faults)
    known = tuple(p for without, claims in groups.items() if without <= assumptions.without for p in claims)
    timed = with_time(rewrite_majorities(replace(protocol, properties=known)), assumptions.network, assumptions.left)
    goals = None
    if assumptions.without:
        goals = frozenset(claim.name for claim in groups.get(assumptions.without, ()))
    return Setting(timed, sizes, assumptions.network, assumptions.left, spells_out=True, goals=goals, fixes_actor=True)


def describe_sizes(setting: Setting) -> str:
    """Describe the sizes, as in `3 nodes` or `any number of clients, 1 lock_service`."""
    return ", ".join(
        f"any number of {kind}s" if size is None else f"{size} {kind}{'' if size == 1 else 's'}"
        for kind, size in setting.size.items()
    )


def format_size(size: int | None) -> str:
    return ANY if size is None else str(size)
