"""Runs TLC on TLA+ text, to hold the exporter against the reference semantics."""

import hashlib
import re
import subprocess
import tempfile
from dataclasses import dataclass
from functools import cache
from pathlib import Path

from tests.support.records import ToolResult, recall, strip_root
from tests.support.tools import find_tlc_jar

ARGUMENTS = ("tlc2.TLC", "-workers", "1", "-deadlock")


@dataclass(frozen=True)
class TlcResult(ToolResult):
    """What TLC found. `violated` names the property, or is the message of a failed assertion ("" where all is well);
    `length` is the number of steps to it. For a failed assertion it is 0: TLC does not show the way to that.
    `depth` is the number of levels of a complete search, and 0 after a violation."""

    states: int
    violated: str
    length: int
    depth: int = 0


def run_tlc(module: str, configuration: str) -> TlcResult:
    """Check a module breadth first, unless the result is recorded. Raise AssertionError if TLC refuses it."""
    # Releases before 1.7 know this setting by its command line option alone.
    texts = strip_root(module), strip_root(configuration).replace("CHECK_DEADLOCK FALSE\n", "")
    return recall(TlcResult, [_hash_jar(), ARGUMENTS, *texts], lambda: _check(*texts))


@cache
def _hash_jar() -> str:
    """Identify the version without starting Java."""
    return hashlib.sha256(find_tlc_jar().read_bytes()).hexdigest()


def _check(module: str, configuration: str) -> TlcResult:
    name = re.search(r"MODULE (\w+)", module)
    jar = find_tlc_jar()
    assert name is not None
    with tempfile.TemporaryDirectory(prefix="tlc-") as folder:
        (Path(folder) / f"{name[1]}.tla").write_text(module)
        (Path(folder) / f"{name[1]}.cfg").write_text(configuration)
        java = ["java", "-XX:+UseSerialGC", "-XX:TieredStopAtLevel=1", f"-Djava.io.tmpdir={folder}", "-cp", str(jar)]
        done = subprocess.run(
            [*java, *ARGUMENTS, name[1]],
            cwd=folder,
            capture_output=True,
            text=True,
            check=False,
        )
    assert done.returncode >= 0, f"TLC was killed by signal {-done.returncode}"
    return read_result(done.stdout + done.stderr, module)


def read_result(output: str, module: str = "") -> TlcResult:
    """Reads what TLC printed."""
    states = re.findall(r"(\d+) distinct states found", output)
    named = re.search(r"(?:Invariant|Action property) (\w+) is violated", output)
    failed = re.search(r'second argument was:\s*"?(.*?)"?\n', output)
    # The second is what TLC says of an invariant that mentions no variable.
    at_once = re.search(r"(?:Invariant (\w+) is violated by the initial|invariant of (\w+) is equal to FALSE)", output)
    if at_once is not None:
        return TlcResult(1, at_once[1] or at_once[2], 0, output=output)
    assert states, f"{output[-4000:]}\n{module}"
    length = len(re.findall(r"^(?:State )?\d+: ", output, re.MULTILINE))
    if failed is not None:
        return TlcResult(int(states[-1]), failed[1], 0, output=output)
    if named is not None:
        return TlcResult(int(states[-1]), named[1], length - 1, output=output)
    assert "No error has been found" in output, f"{output[-4000:]}\n{module}"
    depth = re.search(r"The depth of the complete state graph search is (\d+)\.", output)
    return TlcResult(int(states[-1]), "", 0, int(depth[1]) if depth else 0, output=output)
