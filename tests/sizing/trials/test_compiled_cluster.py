"""The compiled simulator gives exactly the results of the replicas that a deployed node runs."""

from collections.abc import Callable, Mapping
from dataclasses import replace
from functools import partial

import pytest

from oneleader import api
from oneleader.codegen.python.package import generate_package
from oneleader.given_values import choose_given_values, convert_for_nodes
from oneleader.modelcheck.base.run import RunContext
from oneleader.runtime.simulation.cluster import TwoLeadersError
from oneleader.sizing.compare.sizes import sizes_of
from oneleader.sizing.compare.trials import CrashTask
from oneleader.sizing.trials.compiled_cluster import UnsupportedRunError, compile_processes
from oneleader.sizing.trials.distributions import Constant, Exponential, Lognormal, Uniform
from oneleader.sizing.trials.importance_sampling import sample_windows
from oneleader.sizing.trials.pool import load_processes, start_workers
from oneleader.sizing.trials.trials import NoStableLeaderError, Processes, measure_failovers, measure_idle_run
from oneleader.sizing.trials.world import Pauses, World, choose_default_lease
from oneleader.spec.protocol import Protocol

pytestmark = pytest.mark.slow

CALM = World(Uniform(0.0005, 0.001), loss=0.001, store=Uniform(0.0, 0.002), pauses=Pauses(600.0, Exponential(0.05)))
ROUGH = World(Lognormal(0.01, 1.0), 0.05, 0.1, Exponential(0.005), Pauses(8.0, Exponential(0.3)))
WORLDS = {
    "rough": ROUGH,
    "calm": CALM,
    "seen": replace(ROUGH, delay=Lognormal(0.002, 1.0), store=CALM.store, seen=True, in_order=True, duplication=0.0),
    "zones": World(Constant(0.001), distances=tuple(tuple(0.01 * abs(a - b) for a in range(5)) for b in range(5))),
}
SPECS = (
    "production",
    "raft",
    "prevote",
    "etcd_raft",
    "production_members",
    "paxos",
    "lock_service",
    "viewstamped",
    "priority",
)


def generate_files(protocol: Protocol) -> Mapping[str, str]:
    return {file.name: file.text for file in generate_package(protocol, "oneleader.runtime")}


def get_outcome(measure: Callable[[Processes], object], processes: Processes) -> object:
    try:
        return measure(processes)
    except NoStableLeaderError as error:
        return str(error)


@pytest.mark.gate_cases(
    "production-rough-3",
    "production-calm-3",
    "production-seen-5",
    "production-zones-5",
    "raft-rough-3",
    "production_members-seen-5",
    "lock_service-calm-3",
    "viewstamped-rough-3",
)
@pytest.mark.parametrize(("world_name", "nodes"), [("rough", 3), ("calm", 3), ("seen", 5), ("zones", 5)])
@pytest.mark.parametrize("spec", SPECS)
def test_compiled_trials_equal_those_of_replicas(spec: str, world_name: str, nodes: int) -> None:
    protocol = api.load(spec)
    sizes = {kind.name: size for kind, size in zip(protocol.kinds, sizes_of(protocol, nodes), strict=True)}
    given = convert_for_nodes(choose_given_values(protocol, tuple(sizes.values()), {}))
    world = replace(WORLDS[world_name], lease=choose_default_lease(protocol), given=given)
    measures: list[Callable[[Processes], object]] = [
        lambda processes: list(measure_failovers(processes, sizes, world, {}, 1, 12, limit=10.0, down=nodes // 5)),
        lambda processes: list(measure_failovers(processes, sizes, world, {}, 2, 3, limit=10.0, after_heartbeat=True)),
        partial(measure_idle_run, sizes=sizes, world=world, timers={}, seed=3, seconds=20.0),
        partial(sample_windows, sizes=sizes, world=world, timers={}, seed=4, count=12),
    ]
    with load_processes(protocol, generate_files(protocol)) as processes:
        compiled = compile_processes(processes)
        assert compiled is not None
        expected = [get_outcome(measure, processes) for measure in measures]
        assert not all(isinstance(outcome, str) for outcome in expected)
        assert [get_outcome(measure, compiled) for measure in measures] == expected


def test_safety_violation_is_reported_by_replicas() -> None:
    text = api.load("raft").source.text.replace("with token term", "with token 1")
    protocol = api.parse(text)
    files = generate_files(protocol)
    task = CrashTask({"node": 3}, CALM, {}, range(1), 10.0)
    with load_processes(protocol, files) as processes, pytest.raises(UnsupportedRunError):
        task(compile_processes(processes) or {})
    with start_workers(protocol, files, RunContext(jobs=1)) as work, pytest.raises(TwoLeadersError):
        next(work([task]))


def test_workers_give_same_results_without_compiler(monkeypatch: pytest.MonkeyPatch) -> None:
    protocol = api.load("raft")
    files = generate_files(protocol)
    task = CrashTask({"node": 3}, CALM, {}, range(3), 10.0)
    with start_workers(protocol, files, RunContext(jobs=1)) as work:
        expected = list(work([task]))
    monkeypatch.setenv("ONELEADER_CC", "no-such-compiler")
    assert compile_processes({}) is None
    with start_workers(protocol, files, RunContext(jobs=1)) as work:
        assert list(work([task])) == expected
