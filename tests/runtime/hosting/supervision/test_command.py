"""A command that runs while its host leads."""

import asyncio
import contextlib
import os
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.main import BAD_CONFIG, NO_COMMAND, main
from oneleader.runtime.hosting.supervision.command import Command, run_while_leading
from oneleader.runtime.hosting.threads import Election
from oneleader.runtime.node.api import NodeFailedError
from oneleader.runtime.persistence.storage import StorageError
from oneleader.runtime.protocol.notes import ModeNote
from oneleader.runtime.protocol.process import Name
from tests.paths import ROOT
from tests.runtime.hosting.threads_support import FOLLOWS, STANDS, others
from tests.runtime.node.observability.leader_announcer_support import led_by_the_first
from tests.runtime.node_support import settings
from tests.support.waiting import eventually_async

pytestmark = pytest.mark.slow

__all__ = ["others"]  # a fixture

TRAPS = "trap 'echo told; exit 3' TERM; echo runs; while :; do sleep 0.02; done"


@contextlib.contextmanager
def running(folder: Path, ports: list[int], *command: str, grace: str = "0 s") -> Iterator[subprocess.Popen[str]]:
    """The first node, with a command."""
    members = "".join(f'node{number} = "127.0.0.1:{port}"\n' for number, port in enumerate(ports, 1))
    timers = "".join(f'{name} = "{lasts}"\n' for name, lasts in STANDS.items())
    path = folder / "node1.toml"
    path.write_text(
        f'cluster = "test"\nnode = "node1"\nstate = "{folder}/state"\n[members]\n{members}[timers]\n{timers}'
    )
    line = (sys.executable, "-m", "oneleader.generated.raft", "run", "--grace", grace, str(path), "--", *command)
    with subprocess.Popen(line, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True) as made:
        try:
            yield made
        finally:
            made.kill()


def said(process: subprocess.Popen[str]) -> str:
    """The next line of the command."""
    assert process.stdout is not None
    return process.stdout.readline()


@pytest.mark.usefixtures("others")
def test_command_gets_token_and_its_exit_status_is_returned(tmp_path: Path, ports: list[int]) -> None:
    with running(tmp_path, ports, "sh", "-c", "echo $ONELEADER_NODE $ONELEADER_TOKEN; exit 7") as process:
        node, token = said(process).split()
        assert (node, int(token) > 0) == ("node1", True)
        assert process.wait() == 7


@pytest.mark.usefixtures("others")
def test_signals_are_passed_on(tmp_path: Path, ports: list[int]) -> None:
    with running(tmp_path, ports, "sh", "-c", f"trap 'echo resized' WINCH; {TRAPS}") as process:
        assert said(process) == "runs\n"
        process.send_signal(signal.SIGWINCH)
        assert said(process) == "resized\n"
        process.terminate()
        assert said(process) == "told\n"
        assert process.wait() == 3


def test_command_stops_on_leadership_loss_and_restarts_on_reelection(
    tmp_path: Path, ports: list[int], others: contextlib.ExitStack
) -> None:
    with running(tmp_path, ports, "sh", "-c", TRAPS, grace="3 s") as process:
        assert said(process) == "runs\n"
        others.close()
        assert said(process) == "told\n"
        with Election(settings(tmp_path, ports, 2, FOLLOWS), PROCESS):
            assert said(process) == "runs\n"
            process.terminate()
            assert process.wait() == 3


@pytest.mark.parametrize(("name", "second", "status"), [("TERM", "exit 3", 3), ("TERM", "", 137)])
def test_signal_ends_run_although_the_leadership_ends_first(name, second, status, tmp_path, ports, others):
    script = f"""trap 'trap "{second}" TERM; echo finishing' {name}; echo runs; while :; do sleep 0.02; done"""
    with running(tmp_path, ports, "sh", "-c", script, grace="3 s" if second else "0 s") as process:
        assert said(process) == "runs\n"
        process.send_signal(signal.Signals[f"SIG{name}"])
        assert said(process) == "finishing\n"
        others.close()
        assert process.wait() == status


@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not show which signals a process ignores")
def test_command_that_ignores_sigterm_is_started_again(tmp_path, ports, others):
    script = "trap '' TERM; trap 'echo resized' WINCH; echo $$; while :; do sleep 0.02; done"
    with running(tmp_path, ports, "sh", "-c", script) as process:
        first = int(said(process))
        process.terminate()
        process.send_signal(signal.SIGWINCH)
        assert said(process) == "resized\n"
        others.close()
        gone(first)
        with Election(settings(tmp_path, ports, 2, FOLLOWS), PROCESS):
            assert int(said(process)) != first


def test_descendants_are_killed_after_grace_period(
    tmp_path: Path, ports: list[int], others: contextlib.ExitStack
) -> None:
    script = f"trap '' TERM; {'setsid' * (sys.platform == 'linux')} sleep 1000 & echo $!; wait; sleep 1000"
    with running(tmp_path, ports, "sh", "-c", script) as process:
        began = int(said(process))
        others.close()
        gone(began)
        process.send_signal(signal.SIGINT)  # while it waits for the leadership
        assert process.wait() == 128 + signal.SIGINT


@pytest.mark.usefixtures("others")
def test_command_is_stopped_when_the_lease_of_a_paused_node_ends(tmp_path: Path, ports: list[int]) -> None:
    with running(tmp_path, ports, "sh", "-c", TRAPS, grace="1 s") as process:
        assert said(process) == "runs\n"
        process.send_signal(signal.SIGSTOP)
        assert said(process) == "told\n"


def gone(pid: int) -> None:
    """Waits until a process is no more."""
    with contextlib.suppress(ProcessLookupError, FileNotFoundError):
        while " Z " not in Path(f"/proc/{pid}/stat").read_text() if Path("/proc").exists() else not os.kill(pid, 0):
            time.sleep(0.01)


def test_command_is_stopped_when_node_fails(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster:
            node = cluster.nodes[1]
            runs = asyncio.ensure_future(run_while_leading(node, sleeping(tmp_path), lambda: None))
            while not (tmp_path / "pid").exists():
                await asyncio.sleep(0.01)
            node.replica.close()
            node.replica._world.failed(StorageError("the disk is full"))
            node.check_leadership()
            with pytest.raises(NodeFailedError, match="the disk is full"):
                await runs
            gone(int((tmp_path / "pid").read_text()))

    asyncio.run(main())


@pytest.mark.parametrize("is_guaranteed", [False, True])
def test_command_is_delayed_only_without_the_guarantee(
    is_guaranteed: bool, tmp_path: Path, ports: list[int], caplog: pytest.LogCaptureFixture
) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster:
            await eventually_async(lambda: cluster.nodes[1].status().exclusive.in_force)
            if not is_guaranteed:
                cluster.nodes[1].mode.handle_note(Name("node", 2), ModeNote(False, True))
            assert await run_while_leading(cluster.nodes[1], Command(("true",), 0.04), lambda: None) == 0

    with caplog.at_level("INFO", logger="oneleader"):
        asyncio.run(main())
    messages = [record.getMessage() for record in caplog.records if record.module == "command"]
    assert messages[0] == "node1 will run true whenever it is the leader"
    assert messages[1].startswith("node1 is waiting 0.05 s before it starts true") != is_guaranteed


def test_command_is_killed_even_if_event_loop_is_blocked(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster:
            node = cluster.nodes[1]
            runs = asyncio.ensure_future(run_while_leading(node, sleeping(tmp_path), lambda: None))
            while not (tmp_path / "pid").exists():
                await asyncio.sleep(0.01)
            node.leads_with = lambda _: False  # type: ignore[method-assign]
            gone(int((tmp_path / "pid").read_text()))  # this holds the event loop up
            assert await runs == 128 + signal.SIGKILL

    asyncio.run(main())


def test_sighup_reloads_the_node_without_tls(tmp_path: Path, ports: list[int]) -> None:
    async def main() -> None:
        async with led_by_the_first(tmp_path, ports) as cluster:
            reloaded = asyncio.Event()
            runs = asyncio.ensure_future(run_while_leading(cluster.nodes[1], sleeping(tmp_path), reloaded.set))
            while not (tmp_path / "pid").exists():
                await asyncio.sleep(0.01)
            signal.raise_signal(signal.SIGHUP)
            assert await runs == 128 + signal.SIGHUP
            assert reloaded.is_set()

    asyncio.run(main())


def sleeping(folder: Path) -> Command:
    """A command that says which process it is, in the file `pid`."""
    return Command(("sh", "-c", f"echo $$ > {folder}/new; mv {folder}/new {folder}/pid; sleep 1000"), 0.0)


@pytest.mark.skipif(sys.platform != "linux", reason="other systems do not end it")
@pytest.mark.usefixtures("others")
def test_command_dies_when_node_is_killed(tmp_path: Path, ports: list[int]) -> None:
    with running(tmp_path, ports, "sh", "-c", "echo $$; while :; do sleep 0.02; done") as process:
        pid = int(said(process))
        process.kill()
        gone(pid)


def test_invalid_run_arguments_are_rejected_at_startup(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    path = tmp_path / "node.toml"
    path.write_text('cluster = "test"\nnode = "node1"\nstate = "state"\n[members]\nnode1 = "127.0.0.1:0"\n')
    assert main({"node": PROCESS}, ["run", str(path), "--", "no-such-command", "--flag"]) == NO_COMMAND
    assert "no-such-command: command not found" in capsys.readouterr().err
    forgotten = "missing command: put it after `--`"
    for line, why in (
        ([str(path)], forgotten),
        ([str(path), "true"], forgotten),
        (["--grace", "5", str(path), "--", "true"], "has no unit"),
    ):
        with pytest.raises(SystemExit) as ended:
            main({"node": PROCESS}, ["run", *line])
        assert ended.value.code == BAD_CONFIG
        assert why in capsys.readouterr().err


def test_config_file_may_be_named_run(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("run").write_text('cluster = "test"\nnode = "node1"\nstate = "state"\n[members]\nnode1 = "127.0.0.1:0"\n')
    assert main({"node": PROCESS}, ["run", "--check"]) == 0
    with pytest.raises(SystemExit):
        main({"node": PROCESS}, ["run", "node.toml"])
    assert "missing command" in capsys.readouterr().err


def test_directory_named_run_does_not_shadow_subcommand(
    tmp_path: Path, monkeypatch: pytest.MonkeyPatch, capsys: pytest.CaptureFixture[str]
) -> None:
    monkeypatch.chdir(tmp_path)
    Path("run").mkdir()
    with pytest.raises(SystemExit):
        main({"node": PROCESS}, ["run", "node.toml"])
    assert "missing command" in capsys.readouterr().err
