"""An `Election` that a child process inherits."""

import subprocess
import sys

from tests.support.ports import free_ports

PROGRAM = """
import os, signal, oneleader
from pathlib import Path
from oneleader.generated.production.node import PROCESS
from oneleader.runtime.configuration.reading import read_settings
from oneleader.runtime.hosting.threads import Election

with Election(read_settings(Path("node.toml"), {"node": PROCESS}), PROCESS) as election:
    if os.fork() == 0:
        signal.alarm(20)
        another = oneleader.Election("node.toml")
        for use in (election.token, lambda: election.call(id), election.leadership().__enter__, another.start):
            try:
                use()
            except RuntimeError as error:
                print("before a fork" in str(error), flush=True)
        election.close()
        os._exit(0)
    print(os.wait()[1], election.call(lambda node: node.status().node))
"""


def test_election_raises_after_fork(tmp_path):
    members = "".join(f'node{number} = "127.0.0.1:{port}"\n' for number, port in enumerate(free_ports(2), 1))
    (tmp_path / "node.toml").write_text(f'cluster = "c"\nnode = "node1"\nstate = "state"\n[members]\n{members}')
    output = subprocess.check_output([sys.executable, "-c", PROGRAM], cwd=tmp_path, text=True, timeout=60)
    assert output.split() == ["True", "True", "True", "True", "0", "node1"]
