"""Ask the store of known runs what a later command would get."""

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.decide.known_runs import RunFilter, find_run
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.protocol import Protocol


def find_unsafe_run(protocol: Protocol, nodes: int | None = None, run: RunContext = DEFAULT_RUN) -> Trace | None:
    """Return a known violation of safety, with any size by default."""
    return find_run(protocol, run, RunFilter(None if nodes is None else [(nodes,)], asks_liveness=False))
