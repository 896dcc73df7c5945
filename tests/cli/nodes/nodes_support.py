"""Real nodes on this machine, for tests: their files, their processes, and what they say of themselves."""

import contextlib
import json
import signal
import subprocess
import urllib.error
import urllib.request
from collections.abc import Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.spec.analysis.upgrade import compare_for_upgrade
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.support.ports import free_ports

PATIENCE = 120.0
"""So long something is waited for before a test gives up. Nothing that is well takes a tenth of it."""


@dataclass
class Nodes:
    """A cluster of nodes that are numbered from 1 and write traces. `command` runs a node, given its configuration.

    With dynamic membership, `founders` is the number of initial members, whose addresses all nodes know.
    """

    command: Sequence[str]
    folder: Path
    size: int = 3
    founders: int = 0
    running: dict[int, subprocess.Popen[bytes]] = field(default_factory=dict)

    def __post_init__(self) -> None:
        ports = free_ports(2 * self.size)
        self.addresses = {n: f"127.0.0.1:{ports[n - 1]}" for n in range(1, self.size + 1)}
        known = range(1, (self.founders or self.size) + 1)
        trace = f'trace = "{self.folder}/{{node}}.ndjson"\n'
        more = (
            f"founders = {json.dumps([f'node{n}' for n in known])}\nbootstrap = 'disposable'\n{trace}"
            if self.founders
            else ""
        )
        self.http = {n: ports[self.size + n - 1] for n in range(1, self.size + 1)}
        for number, port in self.http.items():
            members = "".join(f'node{n} = "{self.addresses[n]}"\n' for n in sorted({*known, number}))
            self.file(number).write_text(
                f'cluster = "test"\nnode = "node{number}"\nstate = "{self.folder}/{{node}}.state"\n'
                f'http = "127.0.0.1:{port}"\n{more}\n[members]\n{members}',
                encoding="utf-8",
            )

    def file(self, number: int) -> Path:
        return self.folder / f"node{number}.toml"

    def start(self, number: int) -> None:
        log = (self.folder / f"node{number}.log").open("ab")
        with log:
            self.running[number] = subprocess.Popen(
                [*self.command, str(self.file(number))], cwd=self.folder, stdout=log, stderr=log
            )

    def kill(self, number: int) -> None:
        process = self.running.pop(number)
        process.kill()
        process.wait()

    def stop(self) -> list[int]:
        """Stops all as a service manager does; the statuses with which they end."""
        processes = [self.running.pop(number) for number in sorted(self.running)]
        for process in processes:
            process.send_signal(signal.SIGTERM)
        return [process.wait(PATIENCE) for process in processes]

    def status(self, number: int) -> dict[str, Any] | None:
        """What a node says at /status; None where nobody answers."""
        return get_json(self.http[number])

    def leader(self, above: int = -1) -> tuple[int, int] | None:
        """Who says that it leads, with a token greater than the given one: its number and the token."""
        for number in sorted(self.running):
            said = self.status(number)
            if said is not None and said["token"] is not None and said["token"] > above:
                return number, said["token"]
        return None


def get_json(port: int) -> dict[str, Any] | None:
    try:
        with urllib.request.urlopen(f"http://127.0.0.1:{port}/status", timeout=5) as answer:
            found: dict[str, Any] = json.load(answer)
            return found
    except OSError, urllib.error.URLError, ValueError:
        return None


@contextlib.contextmanager
def nodes(command: Sequence[str], folder: Path, size: int = 3, founders: int = 0) -> Iterator[Nodes]:
    """A cluster, all of whose nodes have been started, or its founders; none is left behind."""
    cluster = Nodes(command, folder, size, founders)
    try:
        for number in range(1, (founders or size) + 1):
            cluster.start(number)
        yield cluster
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)


def package_in_place_of(folder: Path, name: str, old: Path, new: str) -> str:
    """Emits a package from a shipped spec whose nodes take the place of those of another spec; its name. That they may
    is not checked."""
    before, after = load(old)[0], load(list_builtin_specs()[new])[0]
    (folder / name).mkdir()
    for module in generate_package(
        after, follows=(compare_for_upgrade(before, after), True), support=RuntimeSupport("")
    ):
        (folder / name / module.name).write_text(module.text, encoding="utf-8")
    return name
