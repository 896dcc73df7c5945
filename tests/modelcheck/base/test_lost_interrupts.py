"""A signal that arrives inside a finalizer still stops the command."""

import signal
import subprocess
import sys

import pytest

from tests.paths import ROOT

PROGRAM = """
import signal, sys, time
from oneleader.modelcheck.base.signals import repeat_lost_interrupts, unwind_on_sigterm

class Solver:
    def __del__(self):
        signal.raise_signal(int(sys.argv[1]))

with unwind_on_sigterm(), repeat_lost_interrupts():
    try:
        Solver()
        time.sleep(120)
    except KeyboardInterrupt:
        sys.exit(130)
"""


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=lambda number: number.name)
def test_signal_in_a_finalizer_is_repeated(number):
    result = subprocess.run(
        [sys.executable, "-c", PROGRAM, str(int(number))], cwd=ROOT, capture_output=True, check=False
    )
    assert (result.returncode, result.stderr) == (128 + number, b"")
