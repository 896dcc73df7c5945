"""The faults of the encoding check's benchmark stay applicable, and those that it once missed stay caught."""

import subprocess
import sys

import pytest

from bench.soundness import encoding_check, mutation
from bench.soundness.encoding_check import DetectionResult
from bench.support import saved
from bench.support.measure import ROOT
from bench.support.tables import RESULTS, read_block

pytestmark = pytest.mark.slow

FAULTS = encoding_check.read_faults()


def test_every_fault_replaces_a_function():
    for fault in FAULTS.values():
        assert (ROOT / fault.spec).is_file()
        with mutation.mutate(encoding_check.ENCODER, [fault.edit]) as replaced:
            assert replaced


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_former_misses_are_caught(tmp_path):
    missed = ["class_difference_is_swapped", "disjoint_quorums_leave_one_out"]
    # A fork of this process would inherit the checks that other tests have passed.
    command = [sys.executable, "-m", "bench.soundness.encoding_check", *missed, "--save", tmp_path / "saved.json"]
    subprocess.run(command, cwd=ROOT, check=True)
    assert saved.read(tmp_path / "saved.json", DetectionResult) == [DetectionResult(name, "caught") for name in missed]


def test_page_shows_the_saved_results():
    results = saved.read(RESULTS / "encoding_check.json", DetectionResult)
    assert [item.name for item in results] == list(FAULTS)
    page = (RESULTS / "encoding_check.md").read_text(encoding="utf-8")
    assert read_block(page, encoding_check.COMMAND) == encoding_check.format_tables(results)
