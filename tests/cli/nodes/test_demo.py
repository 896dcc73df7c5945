"""`oneleader demo` as a person runs it: real processes, of which none is left."""

import asyncio
import json
import re
import signal
import subprocess
import sys
from pathlib import Path

import pytest

from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load
from oneleader.tools.demo.cluster import Cluster, Condition, Member, NodeStartError
from oneleader.tools.demo.events import LeadershipHistory
from oneleader.tools.demo.keys import UserQuitError, handle_key
from oneleader.tools.demo.script import Action, ScriptError, Wait, parse_script
from oneleader.tools.demo.session import run_plain
from oneleader.tools.demo.timeout_messages import describe_stuck_step, explain_no_leader
from tests.paths import ROOT
from tests.support.commands import cli_command
from tests.support.processes import command_lines

pytestmark = pytest.mark.slow

NODES = ("node1", "node2", "node3")
LEADS = re.compile(r" s  (node[0-9]) elected leader \(token ([0-9]+)\)")


def run(temporary: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    return subprocess.run(
        cli_command("demo", "--plain", *arguments),
        capture_output=True,
        text=True,
        timeout=300,
        cwd=ROOT,
        env={"PATH": "/usr/bin:/bin", "TMPDIR": str(temporary), "HOME": str(temporary)},
        check=False,
    )


def left(folder: Path) -> list[str]:
    """Processes that were started in a folder."""
    cwds = []
    for pid, line in command_lines().items():
        try:
            where = Path(f"/proc/{pid}/cwd").readlink()
        except OSError:
            continue
        if where.is_relative_to(folder):
            cwds.append(line)
    return cwds


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_demo_runs_script_to_completion(tmp_path: Path) -> None:
    script = "kill leader; wait; restart all; wait; pause leader; wait; resume all; cut leader; wait; heal all"
    done = run(tmp_path, "--script", script)
    assert (done.returncode, done.stderr) == (0, "")
    found = LEADS.findall(done.stdout)
    tokens = [int(token) for _, token in found]
    assert len(tokens) >= 5
    assert len(set(tokens)) == len(tokens)
    for said in ("was killed", "was restarted", "was paused", "was resumed", "was cut off", "was reconnected"):
        assert said in done.stdout
    assert done.stdout.count("was resumed") == done.stdout.count("was reconnected") == 1
    assert list(tmp_path.glob("oneleader-demo-*")) == []
    assert left(tmp_path) == []


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_demo_supports_several_process_types(tmp_path: Path) -> None:
    script = "wait; kill storage1; restart client1; restart 5; wait"
    done = run(tmp_path, "spec/protocols/lock_service.elect", "--script", script)
    assert done.returncode == 0
    assert re.fullmatch("oneleader: warning: .* may keep acting as leader, because .*\n", done.stderr)
    assert len(set(re.findall(r"client[123] elected leader \(token ([0-9]+)\)", done.stdout))) >= 2
    assert "storage1 was killed" in done.stdout
    assert left(tmp_path) == []


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_demo_triggers_actions_needed_to_elect(tmp_path: Path) -> None:
    done = run(tmp_path, "spec/protocols/ring.elect", "--script", "wait")
    assert done.returncode == 0
    overlap, violation = done.stderr.splitlines()  # The ring does not survive a lost message, and still runs.
    assert re.fullmatch("oneleader: warning: .* may keep acting as leader, because .*", overlap)
    assert re.fullmatch("oneleader: warning: .* is violated .*", violation)
    assert LEADS.search(done.stdout)


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_demo_reports_script_timeout(tmp_path: Path) -> None:
    done = run(tmp_path, "--seconds", "0.5", "--script", "kill all; wait")
    assert done.returncode == 1
    assert "the script did not finish: `wait` was still waiting for a new leader; no majority is up: " in done.stderr
    assert "no leader was elected" in done.stderr
    assert left(tmp_path) == []


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
@pytest.mark.parametrize("sign", [signal.SIGINT, signal.SIGTERM, signal.SIGHUP])
def test_demo_cleans_up_when_stopped(sign: signal.Signals, tmp_path: Path) -> None:
    process = subprocess.Popen(
        cli_command("demo", "--plain"),
        stdout=subprocess.PIPE,
        text=True,
        cwd=ROOT,
        env={"PATH": "/bin", "TMPDIR": str(tmp_path)},
    )
    with process:
        assert process.stdout is not None
        assert LEADS.search(process.stdout.readline())
        process.send_signal(sign)
        process.stdout.read()
        assert process.wait(60) == 0
    assert list(tmp_path.glob("oneleader-demo-*")) == []
    assert left(tmp_path) == []


@pytest.mark.gate_cases("arguments1---seconds: expected a number greater than 0, got 0", "arguments6-nowhere.elect")
@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (("--nodes", "4"), "--nodes: expected 3 or 5, got 4"),
        (("--seconds", "0"), "--seconds: expected a number greater than 0, got 0"),
        (("--script", "kill 4"), "`kill 4`: invalid target"),
        (("--script", "stop 1"), "`stop 1`: expected `wait`, or one of `kill`"),
        (("--script", "wait for it"), "expected `wait` or `wait 2 s`"),
        (
            ("spec/protocols/lock_service.elect", "--script", "kill storage2"),
            "lock_service1, storage1, a number up to 5",
        ),
        (("nowhere.elect",), "nowhere.elect"),
    ],
)
def test_demo_rejects_invalid_options(arguments: tuple[str, ...], told: str, tmp_path: Path) -> None:
    done = run(tmp_path, *arguments)
    assert (done.returncode, done.stdout) == (2, "")
    assert told in done.stderr


def test_demo_aborts_when_node_fails_to_start(tmp_path: Path) -> None:
    package = tmp_path / "refuses"
    module = package / "__main__.py"
    module.parent.mkdir(parents=True)
    module.write_text("import sys\nprint('no', file=sys.stderr)\nsys.exit(2)\n", encoding="utf-8")
    with pytest.raises(ExceptionGroup) as found:
        asyncio.run(run_plain(package, NODES, (), None, keys={}))
    assert found.group_contains(NodeStartError, match=r"node[123] exited: no")
    assert left(tmp_path) == []


def test_sent_message_count_comes_from_node_status(monkeypatch: pytest.MonkeyPatch) -> None:
    said = {"token": None, "sent": {"vote": 2, "heartbeat": 3}, "received": {"request_vote": 4}}

    async def ask(port: int, path: str) -> str:
        return json.dumps(said) if path == "/status" else ""

    async def main() -> None:
        process = await asyncio.create_subprocess_exec(sys.executable, "-c", "input()", stdin=subprocess.PIPE)
        member = Member(1, "node1", 0, 0, process, "runs")
        cluster = Cluster(Path(), {1: member}, False, {})
        watching = asyncio.create_task(cluster.watch(1))
        async with asyncio.timeout(60):
            while member.status is None:
                await asyncio.sleep(0.01)
        assert (member.sent, member.received) == (5, 4)
        watching.cancel()
        await cluster.kill(1)

    monkeypatch.setattr("oneleader.tools.demo.cluster.ask", ask)
    asyncio.run(main())


def test_parse_script_reads_actions_and_waits() -> None:
    assert parse_script("kill leader; wait ;wait 1.5 s; heal node2; restart all;", NODES) == (
        Action("kill", "leader"),
        Wait(),
        Wait(1.5),
        Action("heal", 2),
        Action("restart", "all"),
    )
    with pytest.raises(ScriptError):
        parse_script("cut 0", NODES)


def test_describe_stuck_step_names_missing_nodes() -> None:
    def members(*conditions: Condition) -> list[Member]:
        return [Member(n, f"node{n}", 0, 0, condition=each) for n, each in enumerate(conditions, 1)]

    assert describe_stuck_step(Wait(), members("dead", "paused", "runs")) == (
        "`wait` was still waiting for a new leader; no majority is up: node1 dead, node2 paused"
    )
    assert describe_stuck_step(Action("cut", "leader"), members("dead", "runs", "runs")) == (
        "`cut leader` was still waiting for a leader; node1 dead"
    )
    assert describe_stuck_step(Wait(1.5), members("dead", "dead", "dead")) == "`wait 1.5 s` was still running"


def test_explain_no_leader_names_required_acknowledgement() -> None:
    protocol, _ = load(list_builtin_specs()["raft"])
    assert "replied to the leader with `heartbeat_ack`" in explain_no_leader(protocol)


def test_handle_key_reads_action_then_target() -> None:
    assert handle_key(None, "k", 3) == ("kill", None)
    assert handle_key("kill", "2", 3) == (None, Action("kill", 2))
    assert handle_key("heal", "a", 3) == (None, Action("heal", "all"))
    assert handle_key("kill", "4", 3) == (None, None)
    assert handle_key("kill", "c", 3) == ("cut", None)
    with pytest.raises(UserQuitError):
        handle_key("kill", "q", 3)


def test_leadership_history_reports_each_change_once() -> None:
    story = LeadershipHistory()
    assert list(story.record_tokens({"a": None, "b": None}, 0.5)) == []
    assert list(story.record_tokens({"a": 1, "b": None}, 1.0)) == [
        "a elected leader (token 1) after 1.00 s without a leader"
    ]
    assert list(story.record_tokens({"a": 1, "b": 2}, 2.0)) == [
        "b elected leader (token 2)",
        "a (token 1) and b (token 2) both claim to be the leader",
    ]
    assert story.get_current_leader() == ("b", 2, 2.0)
    assert list(story.record_tokens({"a": None, "b": 2}, 3.0)) == [
        "a no longer reports that it is the leader (it led for 2.00 s)"
    ]
    assert list(story.record_tokens({"a": None, "b": None}, 4.0)) == [
        "b no longer reports that it is the leader (it led for 2.00 s)"
    ]
    assert (story.get_current_leader(), story.vacant) == (None, 4.0)
