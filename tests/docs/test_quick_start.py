"""The three nodes of the quick start elect a leader, and then a successor. `test_console.py` runs the rest."""

import re
import signal
import subprocess
import sys
from contextlib import ExitStack

import pytest

from oneleader import api
from tests.docs.markdown import blocks
from tests.paths import ROOT
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

FILES = {block.option("file"): block.text for block in blocks(ROOT / "docs/quick-start.md")}


def test_successor_has_a_higher_token(tmp_path):
    api.generate(api.load("production"), tmp_path / "elector")
    config = FILES["node.toml"].replace("/var/tmp", str(tmp_path))
    for documented, port in enumerate(free_ports(3), 7101):
        config = config.replace(f':{documented}"', f':{port}"')
    (tmp_path / "node.toml").write_text(config)
    nodes = {}

    def list_leaders():
        pattern = r"became the leader \(token (\d+)\)"
        return sorted((int(token), log) for log in nodes for token in re.findall(pattern, log.read_text()))

    with ExitStack() as cleanup:
        for _, *arguments in map(str.split, FILES["nodes.sh"].splitlines()):
            log = tmp_path / f"{arguments[-1]}.log"
            output = cleanup.enter_context(log.open("w"))
            nodes[log] = cleanup.enter_context(
                subprocess.Popen([sys.executable, *arguments], cwd=tmp_path, stderr=output)
            )
            cleanup.callback(nodes[log].kill)
        eventually(lambda: bool(list_leaders()))
        token, log = list_leaders()[-1]
        nodes[log].send_signal(signal.SIGINT)
        eventually(lambda: any(later > token and other != log for later, other in list_leaders()))
    subprocess.run(["sh", "-c", FILES["clean-up.sh"].replace("/var/tmp/", "")], cwd=tmp_path, check=True)
    assert not list(tmp_path.glob("*.state*"))
