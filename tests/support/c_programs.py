"""Compile and run C programs, usually under a sanitizer. The results are recorded, like those of other tools."""

import hashlib
import platform
import subprocess
import tempfile
from collections.abc import Sequence
from dataclasses import dataclass
from functools import cache
from pathlib import Path

import pytest

from tests.support.records import ToolResult, recall

FLAGS = ("-std=gnu11", "-O1", "-g", "-fno-strict-aliasing", "-w", "-pthread")


@dataclass(frozen=True)
class ProgramResult(ToolResult):
    """A hash of what each run printed, and the number of times that the first run printed `steps: `."""

    digests: tuple[str, ...]
    searches: int


def run_program(units: Sequence[str], sanitizer: str | None, runs: Sequence[Sequence[str]]) -> ProgramResult:
    """Link translation units, and run the program once with each list of arguments.

    Raises AssertionError if a run fails or writes to standard error. Skips the test if the sanitizer is missing.
    """
    flags = [*FLAGS, *((f"-fsanitize={sanitizer}", "-fno-sanitize-recover=all") if sanitizer else ())]
    inputs = _read_version(), platform.machine(), flags, units, runs
    return recall(ProgramResult, inputs, lambda: _compile_and_run(units, flags, runs))


@cache
def _read_version() -> str:
    return subprocess.check_output(["cc", "--version"], text=True)


def _compile_and_run(units: Sequence[str], flags: Sequence[str], runs: Sequence[Sequence[str]]) -> ProgramResult:
    with tempfile.TemporaryDirectory(prefix="program-") as directory:
        program = Path(directory, "program")
        paths = [Path(directory, f"{number}.c") for number in range(len(units))]
        for path, unit in zip(paths, units, strict=True):
            path.write_text(unit, encoding="utf-8")
        built = subprocess.run(["cc", *flags, "-o", program, *paths], capture_output=True, text=True, check=False)
        if "cannot find" in built.stderr:
            pytest.skip(f"the compiler does not support {' '.join(flags[len(FLAGS) :])}")
        assert built.returncode == 0, built.stderr
        outputs = []
        for arguments in runs:
            process = subprocess.run([program, *arguments], capture_output=True, text=True, check=False)
            assert (process.returncode, process.stderr) == (0, ""), process.stderr
            outputs.append(process.stdout)
    digests = tuple(hashlib.sha256(output.encode()).hexdigest()[:12] for output in outputs)
    return ProgramResult(digests, outputs[0].count("steps: "), output="\n".join(outputs))
