"""Combine the fault tolerance engines for one cluster.

A scenario is answered by a proof, or else by a stored result, a search of all states or a test of random ones. Every
positive answer is then replayed.
"""

from collections.abc import Iterator, Sequence
from contextlib import contextmanager
from dataclasses import field

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.fault_tolerance.compiled import NativeEngine
from oneleader.modelcheck.fault_tolerance.excuses import Excuse
from oneleader.modelcheck.fault_tolerance.proved import ProvedTolerance
from oneleader.modelcheck.fault_tolerance.replay import ReplayedTolerance
from oneleader.modelcheck.fault_tolerance.sampled import SampledTolerance
from oneleader.modelcheck.fault_tolerance.scenarios import Survives
from oneleader.modelcheck.fault_tolerance.stored import StoredTolerance
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol, Row

DEFAULT_MEMORY_BYTES = 2**28
DEFAULT_STATES = 1_000_000
"""The limits of a search if the user sets none. Unlike a time limit, they give the same result on every machine."""
SEARCHES_PER_SIZE = 3
"""The scenarios of one size may together explore as many states as this many searches."""


@immutable
class EngineSettings:
    """The spec with its bounds and constants, and the limits of each search, for which 0 means no limit."""

    protocol: Protocol
    row: Row
    given: Beginning
    states: int = field(default_factory=lambda: DEFAULT_STATES)
    memory_bytes: int = DEFAULT_MEMORY_BYTES
    seconds: float = 0.0
    excuses: tuple[Excuse, ...] = ()


@immutable
class Engines:
    """The engines of one cluster. `identity` has everything that their results depend on."""

    survives: Survives
    identity: object
    sizes: tuple[int, ...]
    search: NativeEngine
    stored: StoredTolerance

    @property
    def is_too_large(self) -> bool:
        """Whether the cluster is known to have too many states for a search, so that larger ones have too."""
        return self.search.is_too_large(self.sizes) or self.stored.is_too_large(self.sizes)

    @property
    def is_repeatable(self) -> bool:
        """Whether the results so far are the same on any machine."""
        return self.search.is_repeatable and not self.search.seconds


@contextmanager
def open_engines(
    settings: EngineSettings,
    sizes: tuple[int, ...],
    proofs: Sequence[RecoveryProof],
    run: RunContext,
    *,
    is_too_large: bool,
) -> Iterator[Engines]:
    """Provide the engines. If the cluster `is_too_large`, they do not try to search all its states."""
    search = NativeEngine(
        settings.protocol,
        settings.row,
        states=SEARCHES_PER_SIZE * settings.states,
        graph_states=settings.states,
        seconds=settings.seconds,
        memory_bytes=settings.memory_bytes,
        given=settings.given,
        run=run,
        excuses=settings.excuses,
    )
    if is_too_large:
        search.rule_out(sizes)
    with search, SampledTolerance(search.plain, search, run) as sampled:
        stored = StoredTolerance(search, sampled, run)
        proved = ProvedTolerance(proofs, search.plain, stored)
        survives = ReplayedTolerance(proved, settings.row, settings.given, run, settings.excuses)
        yield Engines(survives, (search.identify(sizes), tuple(proofs)), sizes, search, stored)
