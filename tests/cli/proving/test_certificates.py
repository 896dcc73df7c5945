"""Three nodes on this machine have certificates that are made by their own command, and renewed while they run."""

import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from tests.cli.nodes.nodes_support import Nodes
from tests.cli.proving.certificates_support import FILES
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

NODE = (sys.executable, "-m", "oneleader.generated.raft")


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_certificates_are_renewed_while_nodes_run(tmp_path: Path) -> None:
    cluster = Nodes(NODE, tmp_path)
    for number in cluster.http:
        with cluster.file(number).open("a") as file:
            paths = (f'{what} = "{tmp_path}/{name}"\n' for what, name in FILES.items())
            file.write(f"[tls]\n{''.join(paths)}")

    def make(*more: str) -> None:
        line = (*NODE, "certificates", cluster.file(1), "--out", tmp_path, *more)
        subprocess.run(line, check=True, capture_output=True, timeout=120)

    def warned(number: int) -> str | None:
        said = cluster.status(number)
        return None if said is None else "; ".join(said["certificate"]["warnings"])

    def until(number: int, words: str) -> None:
        eventually(lambda: True if words in (warned(number) or "") else None, words)

    make("--days", "20")
    try:
        for number in cluster.http:
            cluster.start(number)
        leader = eventually(cluster.leader, "a leader")
        until(1, "the certificate expires in 19 days")
        shutil.copy(tmp_path / "node1.pem", tmp_path / "kept")
        shutil.copy(tmp_path / "node2.pem", tmp_path / "node1.pem")
        until(1, "the new files were not loaded")
        shutil.copy(tmp_path / "kept", tmp_path / "node1.pem")
        make("--renew")
        for number in cluster.http:
            eventually(lambda number=number: True if warned(number) == "" else None, f"node{number}'s new certificate")
        other = leader[0] % 3 + 1
        cluster.kill(other)
        cluster.start(other)  # forces new connections
        for number in cluster.http:
            eventually(
                lambda number=number: (
                    all((cluster.status(number) or {"connected": {"": False}})["connected"].values()) or None
                ),
                f"node{number}'s connections",
            )
        assert cluster.stop() == [0, 0, 0]
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)
    logs = [(tmp_path / f"node{number}.log").read_text() for number in cluster.http]
    assert "so the previous ones stay in use: " in logs[0]
    assert all("reloaded the certificates" in log for log in logs)
    assert all(log.count("own_certificate_ends_soon") == 1 for log in logs)
