"""Short runs of the example applications on real processes."""

import pytest

from bench.nodes.applications import EXAMPLES, RUNS, open_cluster
from tests.runtime.node.application.package_support import write_package
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

# A lease that lapses on a busy machine would turn a hand-over into a failover.
PATIENT = 'handover = "1 min"\ntimers.election = "3 s .. 4 s"'


@pytest.mark.exhaustive_cases("log_store", "reboots")
@pytest.mark.parametrize("example", RUNS)
def test_example_keeps_its_promise(example, tmp_path):
    write_package(*(EXAMPLES / example).glob("*.elect"), tmp_path / "elector")
    with open_cluster(example, tmp_path, PATIENT if example == "consumer" else "") as cluster:
        assert RUNS[example](cluster, 3)["faults"] == 0


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.timeout(1800)
@pytest.mark.parametrize("example", RUNS)
def test_example_is_proved(example, tmp_path):
    (spec,) = (EXAMPLES / example).glob("*.elect")
    options = "--clauses", str(spec.with_suffix(".invariant")), "--no-search", "--recovery-time", "1"
    assert run_cli("prove", str(spec), *options, "--out", str(tmp_path / "proof")).returncode == 0
    assert run_cli("recheck", str(tmp_path / "proof")).returncode == 0
