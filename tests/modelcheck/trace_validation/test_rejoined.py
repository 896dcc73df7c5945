"""The traces of real nodes that have rejoined."""

import asyncio
import json

import pytest

from oneleader.modelcheck.trace_validation.trace_file import InvalidTraceError, read_traces
from oneleader.modelcheck.trace_validation.validate import validate
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT
from tests.runtime.cluster.admission_support import wait_until_all_follow
from tests.runtime.cluster.rejoin.test_nodes import change_leader, read_files, restart_with, wait_until_rejoined
from tests.runtime.replica.lease.cluster_support import open_cluster

PRODUCTION, _ = load(ROOT / "spec" / "protocols" / "production.elect")


@pytest.fixture(scope="module")
def traces(tmp_path_factory):
    """Record a cluster that skips terms, in which node1 loses its disk, and node2 then runs alone from a backup."""
    directory = tmp_path_factory.mktemp("rejoined")

    async def main():
        async with open_cluster(
            directory, trace=directory / "{node}.ndjson", bootstrap="all", **{"tokens-above": 100}
        ) as cluster:
            await cluster.start_all()
            await wait_until_all_follow(cluster)
            await restart_with(cluster, directory, {"node1": {}})
            await wait_until_rejoined(cluster, "node1")
            await cluster.stop("node2")
            backup = read_files(directory, "node2")
            await cluster.start("node2")
            await change_leader(cluster)
            for name in ("node1", "node3"):
                await cluster.stop(name)
            await restart_with(cluster, directory, {"node2": backup})
            await asyncio.gather(cluster.start("node1"), cluster.start("node3"))
            await wait_until_rejoined(cluster, "node2")
            await change_leader(cluster)

    asyncio.run(main())
    return {path.name: path.read_bytes() for path in directory.glob("*.ndjson")}


def check(traces):
    return validate(PRODUCTION, read_traces(traces.items(), PRODUCTION))


def edit_last_rejoin(traces, file, edit):
    lines = [json.loads(line) for line in traces[file].splitlines()]
    edit([line for line in lines if line.get("name") == "rejoin"][-1])
    return {**traces, file: "\n".join(map(json.dumps, lines)).encode()}


def test_rejoining_is_accepted_and_reported(traces):
    result = check(traces)
    assert result.refusal is None
    reported = sorted(" ".join(step.description.split()[:2]) for step in result.lost)
    assert reported == ["node1 rejoins"] * 2 + ["node2 rejoins"] * 2 + ["node2 starts", "node3 rejoins"]


def test_step_that_a_kill_left_unrecorded_is_inferred_before_a_start_from_a_backup(traces):
    lines = traces["node2.ndjson"].splitlines()
    *_, restored, _ = (index for index, line in enumerate(lines) if b'"oneleader-trace"' in line)
    last_send = max(index for index in range(restored) if b'"sent"' in lines[index])
    assert check({**traces, "node2.ndjson": b"\n".join([*lines[:last_send], *lines[restored:], b""])}).refusal is None


def test_old_state_is_rejected_unless_the_node_rejoins_later(traces):
    result = check(edit_last_rejoin(traces, "node2.ndjson", lambda line: [line.pop("name"), line.pop("arguments")]))
    assert result.refusal.place.file == "node2.ndjson"


def test_start_after_rejoining_must_follow_the_spec(traces):
    result = check(edit_last_rejoin(traces, "node1.ndjson", lambda line: line["state"].update(role="leader")))
    assert result.refusal.place.file == "node1.ndjson"


@pytest.mark.parametrize("arguments", [[], [1], {"term": 1}])
def test_rejoin_without_a_state_is_invalid(arguments, traces):
    with pytest.raises(InvalidTraceError):
        check(edit_last_rejoin(traces, "node1.ndjson", lambda line: line.update(arguments=arguments)))
