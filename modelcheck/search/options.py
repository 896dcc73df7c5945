"""Define the settings of a check."""

from __future__ import annotations

import typing
from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any

from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.search.engines import Choice
from oneleader.modelcheck.search.sampling import Sampling
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.fairness import Fairness
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, Network, Property, Timing

if TYPE_CHECKING:
    from oneleader.modelcheck.sharded.search import Distribution


class RecoveryProver(typing.Protocol):
    """Returns whether it has proved a `recovers` for a model whose safety properties hold."""

    def __call__(self, model: Model, claim: Property, run: RunContext) -> bool: ...


@immutable
class Options:
    """The settings of a check.

    `network`, `faults`, `fairness` and `timing` override the spec's declarations unless they are None. `only` names the
    properties to check.
    """

    limits: Limits = Limits()
    choice: Choice = Choice()
    network: Network | None = None
    faults: tuple[Fault, ...] | None = None
    only: frozenset[str] | None = None
    fairness: Fairness | None = None
    timing: Timing | None = None
    sampling: Sampling | None = None
    """The settings for random walks, if they replace the exhaustive search."""
    checkpoint_directory: Path | None = None
    """Where unfinished searches are saved and from where they resume."""
    distribution: Distribution | None = None
    """The workers of a sharded search, which can keep states on disk or on other machines."""
    recovery_prover: RecoveryProver | None = None
    """An alternative to the search for `recovers` properties."""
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
