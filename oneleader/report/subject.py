"""Describe what a report is about: a spec, its constants and a configuration. Every section takes them from here."""

from contextlib import suppress
from dataclasses import replace

from oneleader.given_values import GivenValuesError, choose_given_values
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.semantics.initial_states import Beginning, find_given_values
from oneleader.report.model import Environment
from oneleader.report.node_settings import Deployment
from oneleader.report.phrases import Sizes
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import OnAction, Protocol, Row

NODE_COUNTS = (3, 4, 5)
MAX_COMPARED_NODES = 9


@immutable
class Cluster:
    """The sizes of a cluster, its constants if they are known, and its number of founders unless all nodes are."""

    sizes: Sizes
    given: Beginning = ()
    founders: int | None = None

    @property
    def counts(self) -> tuple[int, ...]:
        """The sizes of a cluster that has a fixed number of each process type."""
        return tuple(size or 0 for size in self.sizes)


@immutable
class Subject:
    """A spec, the author's node configuration, and the cluster that `--given` describes. The last two must agree."""

    protocol: Protocol
    deployment: Deployment | None = None
    chosen: Cluster | None = None
    environment: Environment | None = None

    @property
    def cluster(self) -> Cluster | None:
        """The author's own cluster, if its size is known."""
        if self.deployment is None or None in self.deployment.sizes:
            return self.chosen
        return Cluster(self.deployment.sizes, self.deployment.given)

    @property
    def given(self) -> Beginning:
        """The author's own constants."""
        return () if self.cluster is None else self.cluster.given

    @property
    def has_constants(self) -> bool:
        return any(variable.given for kind in self.protocol.kinds for variable in kind.variables)

    @property
    def timers(self) -> dict[str, str]:
        """The durations that replace those of the spec."""
        if self.deployment is not None:
            return self.deployment.settings.timers
        return {} if self.environment is None else self.environment.timers

    @property
    def actions(self) -> tuple[str, ...]:
        events = (handler.event for handler in self.protocol.handlers)
        return tuple(dict.fromkeys(event.name for event in events if isinstance(event, OnAction)))

    @property
    def idle_actions(self) -> tuple[str, ...]:
        """The actions of the spec that the configured nodes do not run."""
        running = self.actions if self.deployment is None else self.deployment.settings.actions or ()
        return tuple(name for name in self.actions if name not in running)

    @property
    def row(self) -> Row:
        """The bounds of the spec's first check, raised to admit the author's constants."""
        row, values = self.protocol.checks[0].rows[0], dict(self.given)
        bounds = (
            replace(bound, limit=max((bound.limit, *values.get((bound.kind, bound.variable), ()))))
            for bound in row.bounds
        )
        return replace(row, bounds=tuple(bounds))

    def list_clusters(self, *, with_examples: bool = True) -> list[Cluster]:
        """Return the author's cluster and those of 3, 4 and 5 nodes, from the smallest upward.

        `with_examples` gives them the default constants of `compare`, unless the author has chosen some.
        """
        protocol = self.protocol
        usual = [Cluster(expand_size(protocol, count)).counts for count in NODE_COUNTS]
        # A proof says nothing about a size that the assumptions exclude, and a node refuses it.
        allowed = [
            sizes for sizes in usual if not protocol.assumptions or find_given_values(protocol, sizes) is not None
        ]
        needs_examples = with_examples and self.has_constants and not self.given
        clusters = {
            sizes: Cluster(sizes, self._choose_examples(sizes, allowed) if needs_examples else ()) for sizes in allowed
        }
        if self.cluster is not None:
            clusters[self.cluster.counts] = self.cluster
        return [clusters[sizes] for sizes in sorted(clusters)]

    def _choose_examples(self, sizes: tuple[int, ...], all_sizes: list[tuple[int, ...]]) -> Beginning:
        """Return the first of the values that suit all sizes, or else values for this size alone, or else none."""
        limits = {bound.variable: bound.limit for bound in self.row.bounds}
        counts = {kind.name: size for kind, size in zip(self.protocol.kinds, sizes, strict=True)}
        for together in (all_sizes, [sizes]):
            with suppress(GivenValuesError, SpecError):
                given = choose_given_values(self.protocol, together[-1], {}, limits, together)
                return tuple(((kind, name), values[: counts[kind]]) for (kind, name), values in given)
        return ()
