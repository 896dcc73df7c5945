"""A supervisor runs its command although its package was replaced while it waited."""

import shutil
import subprocess
import sys

import pytest

from tests.paths import ROOT
from tests.released.places import V0_6_0, V0_7_0, locate_client

pytestmark = pytest.mark.slow

SUPERVISOR = """
import select, shutil, sys
from oneleader.runtime.supervision.process_tree import Command, ProcessTree

command = Command(("sh", "-c", "exit 7"), 600)
shutil.rmtree("oneleader/runtime/supervision")
for replacement in sys.argv[1:]:
    shutil.copytree(replacement, "oneleader/runtime/supervision")
tree = ProcessTree(command, {})
while (ending := tree.poll()) is None:
    select.select([tree], [], [])
sys.exit(ending.status)
"""


def locate_supervision(release):
    return ROOT / "runtime/supervision" if release == ROOT else next(locate_client(release).glob("**/supervision"))


@pytest.mark.parametrize(
    ("running", "installed"),
    [(ROOT, [V0_6_0]), (ROOT, []), (V0_7_0, [ROOT])],
    ids=["rollback", "removal", "upgrade"],
)
def test_supervisor_returns_the_status_of_its_command(running, installed, tmp_path):
    shutil.copytree(locate_supervision(running), tmp_path / "oneleader/runtime/supervision")
    command = [sys.executable, "-ESc", SUPERVISOR, *map(locate_supervision, installed)]
    assert subprocess.run(command, cwd=tmp_path).returncode == 7
