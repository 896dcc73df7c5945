"""Run work in forked processes or on a cluster."""

from collections.abc import Callable, Iterator, Sequence
from contextlib import nullcontext
from functools import partial

from oneleader.modelcheck.base.executor import call_worker, process_pool
from oneleader.modelcheck.base.ray_executor import submit_to_cluster
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.result_cache import NO_CACHE, always
from oneleader.modelcheck.base.threads import is_fork_safe


def map_forked[ItemT, ResultT](
    work: Callable[[ItemT], ResultT],
    items: Sequence[ItemT],
    run: RunContext,
    key: object = None,
    is_final: Callable[[ResultT], bool] = always,
) -> list[ResultT]:
    """Apply `work` to each item in up to `run.jobs` forked processes, and return the results in order.

    `work` is inherited in the fork, so it need not be picklable. If `key` is given, the results that satisfy
    `is_final` are cached under that key and the item. If a fork is not safe, the work runs in this process, so long
    work must call `run.check`.
    """

    def work_here(item: ItemT) -> ResultT:
        run.check()
        return work(item)

    cache = NO_CACHE if key is None else run.cache
    if not is_fork_safe():
        return list(cache.map(key, items, partial(map, work_here), is_final))
    with process_pool(max(min(run.jobs, len(items)), 1), lambda: nullcontext(work), run=run) as pool:
        return list(cache.map(key, items, partial(pool.map, call_worker), is_final))


def map_distributed[ItemT, ResultT](
    work: Callable[[ItemT], ResultT], items: Sequence[ItemT], run: RunContext, key: object
) -> list[ResultT]:
    """Call `map_forked`, or its equivalent on the cluster if the run has one.

    A task that is lost repeatedly raises BrokenProcessPool.

    The work must not contain formulas: they are compared by identity, and their variables are numbered by a counter
    that is local to the process that created them.
    """
    if not run.is_on_cluster:
        return map_forked(work, items, run, key)

    def map_remotely(remaining: Sequence[ItemT]) -> Iterator[ResultT]:
        return map(run.wait, [submit_to_cluster(work, item) for item in remaining])

    return list(run.cache.map(key, items, map_remotely))
