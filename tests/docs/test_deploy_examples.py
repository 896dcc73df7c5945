"""The programs and settings in the deployment guides."""

import asyncio
import contextlib
import os
import socket
import sqlite3
import subprocess
import sys

import psycopg
import pytest

from oneleader import Election
from oneleader.runtime.fencing import MAX_TOKEN, fenced
from tests.docs.markdown import blocks
from tests.paths import ROOT
from tests.runtime.cluster.runbook_support import follow
from tests.support.ports import free_ports
from tests.support.postgresql import run_postgresql
from tests.support.waiting import eventually, eventually_async

pytestmark = pytest.mark.slow

FILES = {
    block.option("file"): block.text
    for page in ("deploy.md", "deploy-to-kubernetes.md", "fence-writes.md")
    for block in blocks(ROOT / "docs/how-to" / page)
}


def configure_one_node(tmp_path):
    (port,) = free_ports(1)
    (tmp_path / "node.toml").write_text(
        FILES["node.toml"].partition("node2")[0].replace("7101", str(port)).replace("/var/tmp", str(tmp_path))
    )


def test_threaded_program_leads_a_cluster_of_one_and_closes_it_on_sigterm(tmp_path):
    configure_one_node(tmp_path)
    command = [sys.executable, "-u", "-c", FILES["threaded.py"]]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with subprocess.Popen(command, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, text=True) as process:
        try:
            assert "fencing token" in process.stdout.readline()
            process.terminate()
            assert process.wait() == 0
        finally:
            process.kill()


def test_sqlite_service_writes_until_a_higher_token_fences_it(tmp_path):
    configure_one_node(tmp_path)
    command = [sys.executable, "-u", "-c", FILES["reports.py"]]
    environment = {**os.environ, "PYTHONPATH": str(ROOT)}
    with (
        subprocess.Popen(
            command, cwd=tmp_path, env=environment, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True
        ) as process,
        contextlib.closing(sqlite3.connect(tmp_path / "orders.db", timeout=60)) as database,
    ):
        try:
            assert any("wrote with token" in line for line in process.stdout)
            with fenced(database, "reports", MAX_TOKEN):
                written = database.execute("SELECT token FROM reports").fetchall()
            assert any("Fenced" in line for line in process.stdout)
            assert written
            assert database.execute("SELECT token FROM reports").fetchall() == written
        finally:
            process.kill()


@pytest.mark.external("postgresql")
def test_three_replicas_write_with_rising_tokens(tmp_path):
    config = FILES["node.toml"].replace("/var/tmp", str(tmp_path))
    for number, port in enumerate(free_ports(3), 1):
        config = config.replace(f":710{number}", f":{port}")
    (tmp_path / "node.toml").write_text(config)
    with run_postgresql() as server, contextlib.ExitStack() as stack:
        stack.enter_context(psycopg.connect(server.url, autocommit=True)).execute("CREATE DATABASE orders")
        database = stack.enter_context(psycopg.connect(server.url, dbname="orders", autocommit=True))
        database.execute(FILES["tables.sql"])
        environment = {**os.environ, "PYTHONPATH": str(ROOT), "PGHOST": "127.0.0.1", "PGPORT": str(server.port)}

        def start(name):
            variables = environment | {"PGUSER": "postgres", "ONELEADER_NODE": name}
            process = stack.enter_context(
                subprocess.Popen([sys.executable, "-c", FILES["service.py"]], cwd=tmp_path, env=variables)
            )
            stack.callback(process.kill)
            return process

        def list_tokens():
            return [token for (token,) in database.execute("SELECT token FROM reports ORDER BY written")]

        replicas = {name: start(name) for name in ("node1", "node2", "node3")}
        for name, process in replicas.items():
            count = len(list_tokens())
            eventually(lambda count=count: len(list_tokens()) > count + 1)
            process.terminate()
            assert process.wait() == 0
            replicas[name] = start(name)
        eventually(lambda: len(set(list_tokens())) > 1)
        assert (tokens := list_tokens()) == sorted(tokens)


def test_fastapi_recipe_survives_an_exception_in_the_block(tmp_path, monkeypatch, caplog):
    configure_one_node(tmp_path)
    monkeypatch.chdir(tmp_path)
    tokens = []

    async def work(token):
        tokens.append(token)
        if len(tokens) == 1:
            raise OSError("the database is down")
        await asyncio.Event().wait()

    names = {"work": work}
    exec(FILES["app.py"], names)

    async def serve(app):
        async with app.router.lifespan_context(app):
            await eventually_async(lambda: len(tokens) >= 2)

    asyncio.run(serve(names["app"]))
    assert tokens[0] < tokens[1]
    assert "the database is down" in caplog.text


def test_statefulset_pod_finds_its_own_files(monkeypatch):
    monkeypatch.setattr(socket, "gethostname", lambda: "web-2")
    for line in FILES["node.env"].splitlines():
        monkeypatch.setenv(*line.split("="))
    config = Election().settings.config
    assert (config.state, config.tls.key) == ("/data/web-2.state", "/tls/web-2.key")


def test_client_finds_the_leader_before_and_after_a_failover(tmp_path_factory):
    exec(FILES["find_leader.py"].replace("timeout=1", "timeout=60"), names := {})

    async def procedure(hosts):
        addresses = {name: hosts.create_address() for name in ("web-0", "web-1", "web-2")}
        hosts.config["members"] = {name: hosts.create_address() for name in addresses}
        for name, address in addresses.items():
            hosts.configure(name, http=address)
        await hosts.start(*addresses)
        for _ in range(2):
            leader = await hosts.settle()
            assert await asyncio.to_thread(names["find_leader"], addresses.values()) == addresses[leader]
            await hosts.stop(leader)

    follow(procedure, tmp_path_factory)
