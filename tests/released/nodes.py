"""A cluster of nodes on this machine, each run by a command of its own, as `ab86a01/cluster.toml` says."""

import contextlib
import json
import subprocess
import sys
from collections.abc import Iterator, Sequence
from pathlib import Path
from typing import Any

from tests.cli.nodes.nodes_support import PATIENCE
from tests.paths import ROOT
from tests.released.places import AB86A01, locate_wheel, make_environment
from tests.released.questions import told
from tests.support.ports import free_ports
from tests.support.waiting import eventually

NEW = ("oneleader.generated.raft", str(ROOT))


def previous_package(protocol: str) -> tuple[str, str]:
    return f"{protocol}_election", str(locate_wheel(protocol))


class Cluster:
    """`packages` are those of node1, node2 and node3, each with where it is found."""

    def __init__(self, folder: Path, packages: Sequence[tuple[str, str]], config: Path) -> None:
        self.folder = folder
        self.packages = {f"node{number}": package for number, package in enumerate(packages, 1)}
        text = config.read_text(encoding="utf-8")
        ports = free_ports(2 * len(packages))
        for number in range(1, len(packages) + 1):
            text = text.replace(f"127.0.0.1:710{number}", f"127.0.0.1:{ports[number - 1]}")
        self.http = dict(zip(self.packages, ports[len(packages) :], strict=True))
        for name, port in self.http.items():
            (folder / f"{name}.toml").write_text(f'http = "127.0.0.1:{port}"\n{text}', encoding="utf-8")
        self.running: dict[str, subprocess.Popen[bytes]] = {}

    def start(self, name: str) -> None:
        package, where = self.packages[name]
        command = [sys.executable, "-m", package, f"{name}.toml", "--node", name]
        with (self.folder / f"{name}.log").open("ab") as log:
            self.running[name] = subprocess.Popen(
                command, cwd=self.folder, env=make_environment(where), stdout=log, stderr=log
            )

    def stop(self, name: str) -> int:
        process = self.running.pop(name)
        process.terminate()
        return process.wait(PATIENCE)

    def restart(self, name: str, package: tuple[str, str]) -> None:
        assert self.stop(name) == 0
        self.packages[name] = package
        self.start(name)
        eventually(lambda: self.status(name) or None)

    def status(self, name: str) -> dict[str, Any]:
        """What a node says of itself; nothing where it does not answer."""
        found: dict[str, Any] = json.loads(told(self.http[name], "/status") or "{}")
        return found

    def leader(self, above: int = 0) -> str:
        """Who leads at last, with a token greater than this, all who run being connected and having heard from it."""

        def look() -> str | None:
            said = {name: self.status(name) for name in self.running}
            for name, own in said.items():
                if (token := own.get("token")) is not None and token > above:
                    others = [status for other, status in said.items() if other != name]
                    met = all(
                        status.get("connected", {}).get(other)
                        for status in said.values()
                        for other in said
                        if other != status.get("node")
                    )
                    if met and all(
                        one["state"]["term"] == token and one["received"].get("heartbeat") for one in others
                    ):
                        return name
            return None

        try:
            return eventually(look, f"a leader with a token above {above}")
        except AssertionError as timeout:
            timeout.add_note(self.logs())
            raise

    def logs(self) -> str:
        return "\n".join(path.read_text(encoding="utf-8") for path in sorted(self.folder.glob("*.log")))


@contextlib.contextmanager
def cluster(
    folder: Path, packages: Sequence[tuple[str, str]], config: Path = AB86A01 / "cluster.toml"
) -> Iterator[Cluster]:
    """All nodes are started, and none is left behind."""
    made = Cluster(folder, packages, config)
    try:
        for name in made.packages:
            made.start(name)
        yield made
    finally:
        for process in made.running.values():
            process.kill()
            process.wait()
