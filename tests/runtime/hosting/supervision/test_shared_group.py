"""With a terminal, the command shares its supervisor's process group, and still gets each signal once."""

import os
import pty
import subprocess
import sys

import pytest

pytestmark = [pytest.mark.slow, pytest.mark.skipif(sys.platform != "linux", reason="needs queued signals and /proc")]

# Real-time signals are queued, so two deliveries cannot merge into one.
COMMAND = """
import os, signal, sys
if sys.argv[1] == "departed":
    os.setpgid(0, 0)
with open("ready", "w") as ready:
    print(os.getppid(), file=ready)
signal.sigwait([signal.SIGRTMAX])
print(len(list(iter(lambda: signal.sigtimedwait([signal.SIGRTMIN], 0), None))))
"""
SUPERVISOR = """
import os, select, signal, sys
from oneleader.runtime.hosting.supervision.process_tree import Command, ProcessTree

case, script = sys.argv[1:]
signal.pthread_sigmask(signal.SIG_BLOCK, [signal.SIGRTMIN, signal.SIGRTMAX])
command = Command((sys.executable, "-ISc", script, case), 600)
if case == "early":
    source = b"import os, signal; os.killpg(0, signal.SIGRTMIN); exec(%r)" % command.guardian_source
    command = Command(command.line, 600, guardian_source=source)
tree = ProcessTree(command, {})
with open("ready") as ready:
    inner = int(ready.read())
if case == "by name":
    for pid in (tree._guardian.pid, inner):
        os.kill(pid, signal.SIGRTMIN)
elif case in ("group", "departed"):
    while os.getsid(tree._guardian.pid) == os.getsid(0):
        os.sched_yield()
    os.killpg(0, signal.SIGRTMIN)
tree.forward(signal.SIGRTMIN)
tree.forward(signal.SIGRTMAX)
while tree.poll() is None:
    select.select([tree], [], [])
"""


@pytest.mark.parametrize("case", ["supervisor", "group", "by name", "departed", "early"])
def test_command_gets_a_signal_once(case, tmp_path):
    os.mkfifo(tmp_path / "ready")
    primary, secondary = pty.openpty()
    line = ("setsid", "--wait", "--ctty", sys.executable, "-c", SUPERVISOR, case, COMMAND)
    with os.fdopen(primary), os.fdopen(secondary) as terminal:
        result = subprocess.run(line, stdin=terminal, stdout=subprocess.PIPE, cwd=tmp_path, timeout=60, check=True)
    assert int(result.stdout) == 1
