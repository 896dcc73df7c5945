"""Members change while real nodes run."""

import json
import re
import shlex
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import RuntimeSupport
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from tests.cli.nodes.nodes_support import Nodes, nodes
from tests.cli.proving.certificates_support import FILES
from tests.paths import PYTHONPATH, ROOT
from tests.support.commands import run_cli
from tests.support.ports import free_ports
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

SPEC = list_builtin_specs()["production_members"]


@pytest.fixture
def command(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> tuple[str, ...]:
    """What runs a node whose members may change."""
    (tmp_path / "changing").mkdir()
    for module in generate_package(load(SPEC)[0], support=RuntimeSupport("")):
        (tmp_path / "changing" / module.name).write_text(module.text, encoding="utf-8")
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}:{PYTHONPATH}")
    return sys.executable, "-m", "changing"


def ask(cluster: Nodes, of: int, *change: str) -> list[str]:
    """The lines that the command prints where it has been done."""
    line = [*cluster.command, "members", str(cluster.file(of)), *change]
    done = subprocess.run(line, capture_output=True, text=True, timeout=120, check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout.splitlines()


def members(cluster: Nodes, of: int) -> list[str]:
    said = cluster.status(of)
    assert said is not None
    found: list[str] = said["state"]["members"]
    return found


def lose_disk(cluster: Nodes, of: int) -> None:
    cluster.kill(of)
    for file in cluster.folder.glob(f"node{of}.state*"):
        file.unlink()


def stays_out(cluster: Nodes, of: int) -> str:
    return str(eventually(lambda: (cluster.status(of) or {}).get("failure"), "a node that stays out"))


def read_documented_commands(cluster: Nodes) -> list[list[str]]:
    """What the docs say behind `members node.toml`, with the addresses that nodes have here."""
    page = (ROOT / "docs" / "how-to" / "change-a-cluster.md").read_text(encoding="utf-8")
    lines = [line.split() for line in re.findall(r"^\$ production-members-election members node.toml(.*)$", page, re.M)]
    return [[*words[:-1], cluster.addresses[int(words[-2][4:])]] if ":" in "".join(words) else words for words in lines]


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_documented_commands_change_members_without_new_certificates(command: tuple[str, ...], tmp_path: Path) -> None:
    cluster = Nodes(command, tmp_path, size=5, founders=3)
    for number in cluster.http:
        with cluster.file(number).open("a") as file:
            file.write("[tls]\n" + "".join(f'{what} = "{tmp_path}/{name}"\n' for what, name in FILES.items()))

    def start(number: int) -> None:
        line = (*command, "certificates", cluster.file(number), "--out", tmp_path)
        subprocess.run(line, check=True, capture_output=True, timeout=120)
        cluster.start(number)

    add, replace, remove, listed = read_documented_commands(cluster)
    try:
        for number in (1, 2, 3):
            start(number)
        made = {file: file.read_bytes() for file in tmp_path.glob("*.pem")}
        _, token = eventually(cluster.leader, "a leader")
        eventually(lambda: cluster.status(1), "a node that answers")
        start(4)
        assert ask(cluster, 1, *add)[0] == "adding node4: the members will be node1, node2, node3, node4"
        eventually(lambda: "node4" in members(cluster, 2) or None, "a member that has heard of it")
        lose_disk(cluster, 2)
        cluster.start(2)
        assert "`members replace node2 NEW ADDRESS`" in stays_out(cluster, 2)
        start(5)
        assert "node2 was removed: stop it if it is still running" in ask(cluster, 3, *replace)
        ask(cluster, 1, *remove)
        eventually(lambda: members(cluster, 5) == ["node1", "node4", "node5"] or None, "a member that has heard of it")
        assert [line.split()[0] for line in ask(cluster, 5, *listed)] == ["node1", "node4", "node5"]
        for number in (1, 2, 3):
            cluster.kill(number)
        eventually(lambda: cluster.leader(token - 1), "a leader of those who are left")
        assert made == {file: file.read_bytes() for file in made}
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)
    traces = sorted(map(str, tmp_path.glob("*.ndjson")))
    found = run_cli("validate-trace", SPEC, *traces, "--json")
    assert found.returncode == 0, found.stdout + found.stderr
    assert json.loads(found.stdout)["exit_status"] == 0


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_membership_follows_config_file_on_reload(command: tuple[str, ...], tmp_path: Path) -> None:
    def logged(words: str, of: int = 1) -> None:
        eventually(lambda: words in (tmp_path / f"node{of}.log").read_text(encoding="utf-8") or None, words)

    with nodes(command, tmp_path, size=5, founders=3) as cluster:
        eventually(cluster.leader, "a leader")
        eventually(lambda: cluster.status(1), "a node that answers")
        cluster.start(4)
        wanted = 'wanted-members = ["node1", "node2", "node4"]\n' + cluster.file(1).read_text(encoding="utf-8")
        cluster.file(1).write_text(wanted, encoding="utf-8")
        cluster.running[1].send_signal(signal.SIGHUP)
        logged("'node4' is not a node in [members]")
        cluster.file(1).write_text(f'{wanted}node4 = "{cluster.addresses[4]}"\n', encoding="utf-8")
        cluster.running[1].send_signal(signal.SIGHUP)
        logged("finished applying wanted-members")
        eventually(lambda: members(cluster, 4) == ["node1", "node2", "node4"] or None, "a member that has heard of it")
        logged("node3 was removed from the cluster", of=3)
        cluster.start(5)
        ask(cluster, 1, "add", "node5", cluster.addresses[5])
        cluster.running[1].send_signal(signal.SIGHUP)  # as for a new certificate
        logged("wanted-members is unchanged")


def test_rejected_member_list_is_not_retried_on_reload(command: tuple[str, ...], tmp_path: Path) -> None:
    with nodes(command, tmp_path, size=4, founders=3) as cluster:
        eventually(lambda: (cluster.status(1) or {}).get("connected", {}).get("node3") or None, "a connection")
        text = cluster.file(1).read_text(encoding="utf-8").replace("node3 = ", "node4 = ")
        cluster.file(1).write_text(f'wanted-members = ["node1", "node2", "node4"]\n{text}', encoding="utf-8")
        for words in ("node3 is still running at", "wanted-members is unchanged"):
            cluster.running[1].send_signal(signal.SIGHUP)
            eventually(lambda words=words: words in (tmp_path / "node1.log").read_text("utf-8") or None, words)


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_a_member_moves_to_another_address(command: tuple[str, ...], tmp_path: Path) -> None:
    def reaches(of: int) -> bool | None:
        return (cluster.status(of) or {}).get("connected", {}).get("node3")

    with nodes(command, tmp_path, size=4, founders=3) as cluster:
        eventually(lambda: (cluster.leader() and reaches(1) and reaches(2)) or None, "a leader, and connections")
        cluster.kill(3)
        eventually(lambda: reaches(1) is False or None, "a connection that has ended")
        moved = cluster.file(3).read_text(encoding="utf-8").replace(cluster.addresses[3], cluster.addresses[4])
        cluster.file(3).write_text(moved, encoding="utf-8")
        cluster.start(3)
        assert ask(cluster, 1, "add", "node3", cluster.addresses[4])[0].startswith("moving node3 from")
        eventually(lambda: reaches(2) or None, "another member that has found it")


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_sighup_reloads_addresses_and_the_moved_node_can_lead(tmp_path: Path) -> None:
    with nodes((sys.executable, "-m", "oneleader.generated.production"), tmp_path) as cluster:
        eventually(lambda: all((cluster.status(n) or {}).get("leader") for n in (1, 2, 3)), "a leader")
        lose_disk(cluster, 3)
        address = f"127.0.0.1:{free_ports(1)[0]}"
        for file in map(cluster.file, (1, 2, 3)):
            file.write_text(file.read_text(encoding="utf-8").replace(cluster.addresses[3], address), encoding="utf-8")
        cluster.start(3)
        for number in (1, 2):
            cluster.running[number].send_signal(signal.SIGHUP)
        eventually(lambda: (cluster.status(3) or {}).get("readiness", {}).get("ready"), "a node that has rejoined")
        line = [*cluster.command, "move-leader", str(cluster.file(3)), "node3"]
        eventually(lambda: subprocess.run(line, timeout=60, check=False).returncode == 0, "a move")


def test_reachable_member_address_cannot_be_reassigned(command: tuple[str, ...], tmp_path: Path) -> None:
    with nodes(command, tmp_path, size=4, founders=3) as cluster:
        eventually(lambda: (cluster.status(1) or {}).get("connected", {}).get("node2") or None, "a connection")
        for change, says in (
            (("replace", "node2", "node4", cluster.addresses[2]), "node2 is still running at"),
            (("add", "node2", cluster.addresses[4]), "to move it, stop it there first"),
            (("add", "node1", cluster.addresses[4]), "to move it, stop it there first"),
        ):
            line = [*command, "members", str(cluster.file(1)), *change]
            done = subprocess.run(line, capture_output=True, text=True, timeout=120, check=False)
            assert (done.returncode, says in done.stderr) == (2, True), done.stdout + done.stderr


def test_invalid_membership_change_is_rejected(command: tuple[str, ...], tmp_path: Path) -> None:
    with nodes(command, tmp_path, size=4, founders=3) as cluster:
        eventually(lambda: cluster.status(1), "a node that answers")
        for change, why in (
            (("add", "node4"), "the address of node4 is unknown"),
            (("add", "node4", "nowhere"), "nowhere"),
            (("add", "node4", cluster.addresses[1]), "is the address of node1"),
            (("add", "storage1", "127.0.0.1:1"), "invalid member name"),
            (("add", "node1000", "127.0.0.1:1"), "numbers go up to 999"),
            (("replace", "node9", "node4", "127.0.0.1:1"), "node9 is not a member"),
            (("replace", "node1", "node4", cluster.addresses[1]), "stop it, and ask another"),
        ):
            line = [*command, "members", str(cluster.file(1)), *change]
            done = subprocess.run(line, capture_output=True, text=True, timeout=60, check=False)
            assert (done.returncode, why in done.stderr) == (2, True), (change, done.stdout, done.stderr)
    line = [*command, "members", str(cluster.file(1))]
    done = subprocess.run(line, capture_output=True, text=True, timeout=60, check=False)
    assert (done.returncode, "cannot reach a running node" in done.stderr) == (2, True)


def test_joining_node_is_not_a_member_until_caught_up(command: tuple[str, ...], tmp_path: Path) -> None:
    """And the address of one that never came is free for another."""
    with nodes(command, tmp_path, size=4, founders=3) as cluster:
        asked, _ = eventually(cluster.leader, "a leader")
        line = [*command, "members", str(cluster.file(asked)), "add", "node5", cluster.addresses[4]]
        with subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as waiting:
            assert waiting.stdout is not None
            said = [waiting.stdout.readline() for _ in range(2)]
            waiting.send_signal(signal.SIGINT)
            assert (waiting.wait(60), "node5 must be running before it can join" in said[1]) == (130, True)
        assert members(cluster, asked) == ["node1", "node2", "node3"]
        cluster.start(4)
        eventually(lambda: cluster.status(4), "a node that answers")
        assert "node4 is now a member" in ask(cluster, asked, "add", "node4", cluster.addresses[4])


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_node_stops_cleanly_with_membership_command_pending(command: tuple[str, ...], tmp_path: Path) -> None:
    with nodes(command, tmp_path, size=4, founders=3) as cluster:
        asked, _ = eventually(cluster.leader, "a leader")
        for number in (1, 2, 3):
            eventually(lambda n=number: cluster.status(n), "a node that answers")
        line = [*command, "members", str(cluster.file(asked)), "add", "node4", cluster.addresses[4]]
        with subprocess.Popen(line, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as waiting:
            assert waiting.stdout is not None
            waiting.stdout.readline()
            assert cluster.stop() == [0, 0, 0]
            assert "repeat the command" in waiting.communicate(timeout=60)[1]
    assert "Traceback" not in (tmp_path / f"node{asked}.log").read_text(encoding="utf-8")


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_member_without_address_can_be_removed(command: tuple[str, ...], tmp_path: Path) -> None:
    """As where its address was given to a newcomer, and then all were restarted."""
    with nodes(command, tmp_path, size=5, founders=3) as cluster:
        eventually(lambda: cluster.status(1), "a node that answers")
        cluster.start(4)
        ask(cluster, 1, "add", "node4", cluster.addresses[4])
        lose_disk(cluster, 4)
        cluster.kill(2)
        cluster.kill(3)  # Without a majority, the replacement gets no further than the address.
        moved = cluster.file(5).read_text(encoding="utf-8").replace(cluster.addresses[5], cluster.addresses[4])
        cluster.file(5).write_text(moved, encoding="utf-8")
        cluster.start(5)
        eventually(lambda: cluster.status(5) and not (cluster.status(1) or {})["token"], "a node that does not lead")
        change = ("replace", "node4", "node5", cluster.addresses[4])
        with subprocess.Popen([*command, "members", str(cluster.file(1)), *change], stdout=subprocess.PIPE) as waiting:
            eventually(lambda: "node5" in (cluster.status(1) or {})["connected"], "its address")
            waiting.kill()
        cluster.stop()
        for number in (1, 2, 3):
            cluster.start(number)
        asked, _ = eventually(cluster.leader, "a leader")
        assert "node4 was removed: stop it if it is still running" in ask(cluster, asked, "remove", "node4")


@pytest.mark.exhaustive(reason="a failure only makes a node refuse an operation, or wait")
def test_node_rejoins_after_all_known_peers_replaced(command: tuple[str, ...], tmp_path: Path) -> None:
    with nodes(command, tmp_path, size=6, founders=3) as cluster:
        eventually(lambda: all((cluster.status(n) or {}).get("leader") for n in (1, 2, 3)), "a leader of all founders")
        cluster.kill(1)
        for number in (4, 5, 6):
            cluster.start(number)
            ask(cluster, 2, "add", f"node{number}", cluster.addresses[number])
        for number in (2, 3):
            ask(cluster, 4, "remove", f"node{number}")
            cluster.kill(number)
        cluster.start(1)
        eventually(lambda: cluster.status(1), "a node that answers")
        eventually(lambda: members(cluster, 1) == ["node1", "node4", "node5", "node6"] or None, "the members of today")


def test_production_node_rejoins_after_a_restored_backup(tmp_path: Path) -> None:
    with nodes((sys.executable, "-m", "oneleader.generated.production"), tmp_path) as cluster:
        state, copies, token = tmp_path / "node1.state", list[bytes](), -1
        for _ in range(2):
            _, token = eventually(lambda above=token: cluster.leader(above), "a leader")
            for number in (1, 2, 3):
                eventually(lambda n=number: (cluster.status(n) or {}).get("leader"), "a node that follows")
            copies.append(state.read_bytes())
            assert cluster.stop() == [0, 0, 0]
            if len(copies) == 2:
                state.write_bytes(copies[0])
            for number in (1, 2, 3):
                cluster.start(number)
        eventually(lambda: "has rejoined" in (tmp_path / "node1.log").read_text() or None, "a node that has rejoined")
        eventually(lambda: cluster.leader(token), "a leader with a higher token")
        assert (cluster.status(1) or {})["failure"] is None


def test_restored_node_stays_out_if_it_cannot_rejoin(tmp_path: Path, command: tuple[str, ...]) -> None:
    with nodes(command, tmp_path, founders=3) as cluster:
        state, copies, token = tmp_path / "node1.state", list[bytes](), -1
        for _ in range(2):
            _, token = eventually(lambda above=token: cluster.leader(above), "a leader")
            for number in (1, 2, 3):
                eventually(lambda n=number: (cluster.status(n) or {}).get("leader"), "a node that follows")
            running = state.read_bytes()  # a leader that stops hands over: after that, it may have the next term
            assert cluster.stop() == [0, 0, 0]
            copies.append(state.read_bytes() if copies else running)
            if len(copies) == 2:
                state.write_bytes(copies[0])
            for number in (1, 2, 3):
                cluster.start(number)
        assert "this is an older copy" in stays_out(cluster, 1)
        eventually(lambda: cluster.leader(token), "a leader of the others")
        cluster.kill(1)
        state.write_bytes(copies[1])
        cluster.start(1)
        eventually(lambda: (cluster.status(1) or {}).get("leader"), "a node that takes part again")
        assert (cluster.status(1) or {})["failure"] is None


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_documented_bundle_and_upgrade_commands_work(tmp_path: Path) -> None:
    page = (ROOT / "docs" / "how-to" / "change-a-cluster.md").read_text(encoding="utf-8")
    named = re.findall(r"`oneleader ((?:bundle|upgrade) [^`]+)`", page)
    assert len(named) >= 4
    for line in named:
        done = run_cli(*shlex.split(line), cwd=tmp_path)
        assert done.returncode == (1 if line.startswith("upgrade prevote") else 0), (line, done.stdout, done.stderr)
    assert len(list((tmp_path / "dist").glob("*.whl"))) == 3


def test_static_cluster_upgrades_to_dynamic_membership(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}:{PYTHONPATH}")
    small = "--within", "2 nodes, term <= 1, version <= 1"
    made = run_cli("generate", SPEC, "--upgrades", "raft", *small, "--out", "founded", cwd=tmp_path)
    assert "only by a full-cluster restart" in made.stdout, made.stdout + made.stderr
    with nodes((sys.executable, "-m", "oneleader.generated.raft"), tmp_path) as fixed:
        first, token = eventually(fixed.leader, "a leader")
        lose_disk(fixed, first)
        _, token = eventually(lambda: fixed.leader(token), "a second leader")
    left = [number for number in (1, 2, 3) if number != first]
    cluster = Nodes((sys.executable, "-m", "founded"), tmp_path, size=4, founders=3)
    try:
        for number in (*left, first):
            cluster.start(number)
        assert "`members replace" in stays_out(cluster, first)
        cluster.kill(first)
        cluster.start(4)
        assert eventually(cluster.leader, "a leader of the new spec")[1] > token
        ask(cluster, left[0], "replace", f"node{first}", "node4", cluster.addresses[4])
        wanted = [f"node{number}" for number in (*left, 4)]
        eventually(lambda: members(cluster, left[1]) == wanted or None, "a member that has heard of it")
    finally:
        for number in tuple(cluster.running):
            cluster.kill(number)
