"""Define the settings of a check."""

import typing
from dataclasses import replace
from enum import Enum
from pathlib import Path
from typing import TYPE_CHECKING, Any

from oneleader.modelcheck.analysis.reductions import ALL
from oneleader.modelcheck.base.budgets import (
    CHECK_THRESHOLD_STATES,
    POR_THRESHOLD_STATES,
    RECOVERY_BUDGET_STATES,
    SHORTENING_WORDS,
)
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.semantics.initial_states import Beginning
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.pace import Pace
from oneleader.spec.fairness import Fairness
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Network, Property, Protocol, Timing

if TYPE_CHECKING:
    from oneleader.modelcheck.sharded.search import Distribution


class EngineKind(Enum):
    """The engine that the user requested."""

    AUTO = "auto"
    NATIVE = "native"
    PYTHON = "python"


@immutable
class EngineOptions:
    """The user's choice of engine and reductions.

    Attributes:
        reductions: Names from `modelcheck.analysis.reductions`.
        reduced_after: The number of states after which to switch to partial-order reduction or an abstraction, or
            None for never. It applies only if all reductions are enabled.
        fingerprints: The seed for hash compaction, or None to store full states.
        shortening_words: The budget of the search for the shortest counterexample, or 0 for no limit.
        over_approximates: Whether a large search first tries a flooded network, and `stays` the clock abstraction.
            `--without flooding` turns off both. Flooding finds no witnesses, so a caller that needs them calls
            `complete_coverage`.
        is_repeatable: Whether the search must not depend on which specs this machine has checked before.
    """

    engine: EngineKind = EngineKind.AUTO
    reductions: frozenset[str] = ALL
    reduced_after: int | None = POR_THRESHOLD_STATES
    fingerprints: int | None = None
    shortening_words: int = SHORTENING_WORDS
    over_approximates: bool = False
    is_repeatable: bool = False


CHECK_ENGINE = EngineOptions(reduced_after=CHECK_THRESHOLD_STATES, over_approximates=True)
"""The choice of a `check` without any option."""


@immutable
class Sampling:
    """The settings for random walks. `walks` is the maximum number of walks, or 0 for no limit."""

    seed: int = 1
    walks: int = 0


class RecoveryProver(typing.Protocol):
    """Returns whether it has proved a `recovers` for a model whose safety properties hold, with calls of `inputs`."""

    def __call__(self, model: Model, claim: Property, run: RunContext, inputs: frozenset[str] = ...) -> bool: ...


@immutable
class Options:
    """The settings of a check.

    `network`, `faults`, `fairness` and `timing` override the spec's declarations unless they are None. `only` names the
    properties to check.
    """

    limits: Limits = Limits()
    choice: EngineOptions = EngineOptions()
    network: Network | None = None
    faults: tuple[Fault, ...] | None = None
    only: frozenset[str] | None = None
    fairness: Fairness | None = None
    timing: Timing | None = None
    given: Beginning = ()
    """The values of the `given` constants that are not enumerated. They must fit every size of the check."""
    pace: Pace = Pace()
    sampling: Sampling | None = None
    """The settings for random walks, if they replace the exhaustive search."""
    checkpoint_directory: Path | None = None
    """Where unfinished searches are saved and from where they resume."""
    distribution: Distribution | None = None
    """The workers of a sharded search, which can keep states on disk or on other machines."""
    recovery_prover: RecoveryProver | None = None
    """An alternative to the search for `recovers` properties."""
    recovery_budget: int = 0
    """If this is not 0, a `recovers` whose search needs a graph with more states is tested on random states instead."""
    python_states: int = 0
    """The states that the Python engine has already explored in this command. See `no_compiler`."""

    @property
    def run(self) -> RunContext:
        return self.limits.run

    def with_run(self, run: RunContext) -> Options:
        """Return these options for a check that is part of `run`."""
        return self.with_limits(run=run)

    def with_limits(self, **changes: Any) -> Options:
        """Return these options with some fields of `limits` replaced."""
        return replace(self, limits=replace(self.limits, **changes))


def has_own_assumptions(protocol: Protocol, options: Options) -> bool:
    """Return whether the options leave the spec's network, faults, timing and constants as they are."""
    return (
        options.network in (None, protocol.network)
        and options.faults in (None, protocol.faults)
        and options.timing in (None, protocol.timing)
        and not options.given
    )


def build_default_options(prover: RecoveryProver, jobs: int | None = None) -> Options:
    """Return the settings of a `check` with no option but `--jobs`, under which other commands find its results."""
    return Options(
        limits=Limits(threads=jobs or DEFAULT_RUN.jobs),
        choice=CHECK_ENGINE,
        recovery_prover=prover,
        recovery_budget=RECOVERY_BUDGET_STATES,
    )
