"""A supervisor runs its command although its package was removed while it waited."""

import shutil
import subprocess
import sys

import pytest

from tests.paths import ROOT

pytestmark = pytest.mark.slow

SUPERVISOR = """
import select, shutil, sys
from oneleader.runtime.hosting.supervision.process_tree import Command, ProcessTree

command = Command(("sh", "-c", "exit 7"), 600)
shutil.rmtree("oneleader/runtime/hosting/supervision")
tree = ProcessTree(command, {})
while (ending := tree.poll()) is None:
    select.select([tree], [], [])
sys.exit(ending.status)
"""


def test_supervisor_returns_the_status_of_its_command(tmp_path):
    shutil.copytree(ROOT / "runtime/hosting/supervision", tmp_path / "oneleader/runtime/hosting/supervision")
    assert subprocess.run([sys.executable, "-ESc", SUPERVISOR], cwd=tmp_path).returncode == 7
