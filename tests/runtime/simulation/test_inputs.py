"""Simulations in which the application of every node keeps writing."""

import pytest

from oneleader.runtime.node.application.input_queue import InputQueue
from oneleader.runtime.simulation.cluster import LeaseSettings, cluster_of
from oneleader.runtime.simulation.schedule import AnyNumber, generate_steady_inputs, play
from oneleader.spec.builtin import list_builtin_specs
from oneleader.tools.simulate.runs import load_processes
from tests.runtime.cluster.runbook_support import generate_files
from tests.support.commands import run_cli
from tests.support.steady_inputs import INPUT, add_position

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("holds_back", [True, False])
def test_leader_on_a_slow_disk_stays_only_if_inputs_are_held_back(holds_back, monkeypatch):
    if not holds_back:
        monkeypatch.setattr(InputQueue, "_may_write", lambda _: True)
    with load_processes(*generate_files("production", None, is_busy=True)) as processes:
        cluster = cluster_of(processes, {"node": 3}, 1, latency=lambda _: 0.07, lease=LeaseSettings(runs_blocks=True))
        asks = [(name, INPUT, (AnyNumber(),)) for name in cluster.members]
        assert play(cluster, generate_steady_inputs(0, asks, 10), 10) is None
        assert ([block.ended_at for block in cluster.block_log.blocks] == [None]) == holds_back
        assert all(member.replica.state.checkpoint > 9000 for member in cluster.members.values())


def test_busy_fault_reaches_a_bug_that_needs_inputs(tmp_path):
    text = add_position(list_builtin_specs()["prevote"].read_text()) + "    count := count + 1\nsafety few: count < 2\n"
    (spec := tmp_path / "busy.elect").write_text(
        text.replace("\nprocess node:\n", "\nprocess node:\n    durable count: nat = 0\n")
    )

    def simulate(name, faults):
        return run_cli(
            "simulate", str(name), "--faults", faults, "--asks", "1000 s", "--seconds", "0.5", "--runs", "1"
        ).returncode

    assert [simulate(spec, "none"), simulate(spec, "busy"), simulate("prevote", "busy")] == [0, 1, 2]
