"""A full disk under the progress log does not change the verdict."""

import subprocess
import sys
from pathlib import Path

import pytest

from tests.paths import ROOT

pytestmark = pytest.mark.slow

FULL_DEVICE = Path("/dev/full")


@pytest.mark.skipif(not FULL_DEVICE.exists(), reason="needs /dev/full")
def test_proof_succeeds_if_its_progress_cannot_be_written():
    command = [sys.executable, "-m", "oneleader", "prove", "tests/bench/tiny.elect", "--sizes", "2", "--no-search"]
    with FULL_DEVICE.open("w") as log:
        assert subprocess.run(command, cwd=ROOT, stdout=subprocess.PIPE, stderr=log).returncode == 0
