"""The examples in the manual, each on three replicas. Only their URLs and intervals are replaced."""

import contextlib
import re
import subprocess
import sys
import time
from pathlib import Path

import pytest

from bench.support.servers import Server
from tests.docs.markdown import PAGES, blocks
from tests.locks.stores_support import ENVIRONMENT, STORES, Store, start_python
from tests.support.ports import free_ports

REPLICAS = 3
with_database = pytest.mark.parametrize("store", [STORES["postgresql"]], indirect=True)


def read_recipe(name: str, replacements: dict[str, str]) -> str:
    (text,) = {block.text for page in PAGES for block in blocks(page) if block.option("recipe") == name}
    for old, new in replacements.items():
        assert old in text
        text = text.replace(old, new)
    return text


def adapt_job(store: Store, name: str) -> dict[str, str]:
    return {'os.environ["DATABASE_URL"], "reports", per="1h"': f'{store.url!r}, {name!r}, per="1s"'}


def test_lock_example_hands_over_on_sigterm_and_ends_cleanly_on_loss(file_url: str, tmp_path: Path) -> None:
    program = read_recipe("lock", {"file:///tmp/locks": file_url, "wait(1)": "wait(0.05)"})
    with start_python("-c", program) as first:
        token = int(first.stdout.readline().split()[-1])
        with start_python("-c", program) as second:
            first.terminate()
            assert int(second.stdout.readline().split()[-1]) > token
            (tmp_path / "locks").rename(tmp_path / "moved")
            assert second.stdout.read().endswith("no longer leading\n") and second.wait() == 0


@with_database
def test_apscheduler_recipe_runs_each_slot_once(store: Store, name: str, tmp_path: Path) -> None:
    (tmp_path / "app.py").write_text(read_recipe("apscheduler", {**adapt_job(store, name), "minute=0": 'second="*"'}))
    assert_slots_are_distinct([["app.py"]] * REPLICAS, tmp_path)


@with_database
def test_fastapi_recipe_runs_each_slot_once(store: Store, name: str, tmp_path: Path) -> None:
    (tmp_path / "app.py").write_text(read_recipe("fastapi", {**adapt_job(store, name), "sleep(60)": "sleep(0.2)"}))
    commands = [
        ["-m", "uvicorn", "app:app", "--host", "127.0.0.1", "--port", str(port)] for port in free_ports(REPLICAS)
    ]
    assert_slots_are_distinct(commands, tmp_path)


@with_database
@pytest.mark.external("redis")
def test_celery_recipe_runs_each_slot_once(store: Store, name: str, tmp_path: Path, redis_server: Server) -> None:
    changes = {"crontab(minute=0)": "0.5", 'os.environ["BROKER_URL"]': f'"redis://{redis_server.hosts}/6"'}
    program = read_recipe("celery", {**adapt_job(store, name), **changes})
    (tmp_path / "app.py").write_text(f"{program}app.conf.worker_redirect_stdouts = False\n")
    beats = [f"-m celery -A app beat -s schedule{number}".split() for number in range(2)]
    assert_slots_are_distinct([*beats, ["-m", "celery", "-A", "app", "worker", "-P", "threads"]], tmp_path)


@with_database
def test_django_recipe_runs_command_once(store: Store, name: str, tmp_path: Path) -> None:
    (commands := tmp_path / "shop" / "management" / "commands").mkdir(parents=True)
    (commands / "send_reports.py").write_text(read_recipe("django", {**adapt_job(store, name), '"1s"': '"270000h"'}))
    (tmp_path / "settings.py").write_text('INSTALLED_APPS = ["shop"]\n')
    with contextlib.ExitStack() as stack:
        arguments = "-m", "django", "send_reports", "--settings", "settings"
        hosts = [stack.enter_context(start_python(*arguments, cwd=tmp_path)) for _ in range(REPLICAS)]
        assert sorted((host.stdout.read().count("sending"), host.wait()) for host in hosts) == [(0, 0), (0, 0), (1, 0)]


def assert_slots_are_distinct(commands: list[list[str]], directory: Path) -> None:
    output = directory / "output"
    with contextlib.ExitStack() as stack:
        file, processes = stack.enter_context(output.open("a")), []
        for command in commands:
            process = subprocess.Popen([sys.executable, *command], stdout=file, cwd=directory, env=ENVIRONMENT)
            stack.enter_context(process)
            stack.callback(process.kill)
            processes.append(process)
        while len(slots := re.findall(r"sending the reports for (\S+ [0-9:+]+)", output.read_text())) < 8:
            assert [process.poll() for process in processes] == [None] * len(commands)
            time.sleep(0.1)
    assert len(slots) == len(set(slots))


@with_database
def test_cron_recipe_runs_command_once(store: Store, tmp_path: Path) -> None:
    """The line runs as cron runs it: in `sh`, with no input and almost no environment."""
    line = read_recipe("cron", {"postgresql://db/app": store.url, "1h": "270000h"}).split(maxsplit=5)[5]
    (tmp_path / "send-reports").write_text("#!/bin/sh\necho $ONELEADER_TOKEN >> runs\n")
    (tmp_path / "send-reports").chmod(0o755)
    environment = {"PATH": f"{Path(sys.executable).parent}:/usr/bin:/bin", "PYTHONPATH": ENVIRONMENT["PYTHONPATH"]}
    hosts = [
        subprocess.Popen(["/bin/sh", "-c", line], stdin=subprocess.DEVNULL, cwd=tmp_path, env=environment)
        for _ in range(REPLICAS)
    ]
    assert [host.wait() for host in hosts] == [0] * REPLICAS
    assert (tmp_path / "runs").read_text().removesuffix("\n").isdigit()
