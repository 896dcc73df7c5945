"""Refute a spec with the default random walks, under the assumptions of a proof."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.modelcheck.base.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.explain.counterexamples import DERIVED_CHECK_SIZE, derive_check
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Fault, Network, Protocol


def refute_by_walks(
    protocol: Protocol,
    sizes: Sequence[int | None],
    run: RunContext,
    network: Network | None = None,
    faults: tuple[Fault, ...] | None = None,
    *,
    ends_command: bool = False,
) -> Trace | None:
    """Return a run that violates safety with one of `sizes`, in which None stands for any.

    Raises like `run.check`. If a violation `ends_command`, Ctrl-C during its shortening returns the best run so far.
    """
    # The search engines are slow to import, and not every proof needs them.
    from oneleader.modelcheck.search.options import Options
    from oneleader.modelcheck.search.walk_plan import WalkScope
    from oneleader.modelcheck.search.walks import find_walk_violation

    clusters = None if None in sizes else tuple(tuple(n or 0 for n in expand_size(protocol, size)) for size in sizes)
    # A proof covers the network faults that a check excludes.
    options = Options(Limits(threads=run.jobs, run=run), network=network or protocol.network, faults=faults)
    checks = protocol.checks or (derive_check(protocol, DERIVED_CHECK_SIZE),)
    found = find_walk_violation(protocol, checks, WalkScope(clusters), options)
    if found is not None and not ends_command:
        raise_if_interrupted(found.outcome.status)
    return None if found is None else found.trace
