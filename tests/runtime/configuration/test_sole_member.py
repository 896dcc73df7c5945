"""A cluster that has a single member."""

import asyncio
import re
from pathlib import Path

import pytest

from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.generated.production.node import PROCESS
from oneleader.generated.raft.node import PROCESS as RAFT
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.runtime.configuration.reading import Config, settings_of
from oneleader.runtime.node.api import open_node
from oneleader.spec.analysis.identity import COMPATIBLE, identity
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check, load
from tests.runtime.node_support import SECONDS
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

TERM_REPORT = re.compile(r"^(input tell_term.*|on ask.* if t <= term):\n(    .*\n)+", re.MULTILINE)


def configure(process, directory: Path, ports, number=1, **more):
    members = {f"node{index}": f"127.0.0.1:{port}" for index, port in enumerate(ports, 1)}
    config = Config("test", f"node{number}", str(directory / f"node{number}.state"), members, **more)
    return settings_of(config, {"node": process})


async def wait_for_token(node) -> int:
    async with asyncio.timeout(SECONDS):
        while (token := node.token()) is None:
            await node.changed()
    return token


def load_without_own_messages(name: str):
    lines = list_builtin_specs()[name].read_text(encoding="utf-8").splitlines(keepends=True)
    return check(Source(name, "".join(line for line in lines if " to sole_" not in line)))[0]


@pytest.mark.parametrize("process", [PROCESS, RAFT], ids=lambda process: process.protocol)
def test_sole_member_leads_and_keeps_raising_its_token(process, tmp_path):
    settings = configure(process, tmp_path, free_ports(1))

    async def lead() -> int:
        async with open_node(settings, process) as node:
            token, until = await wait_for_token(node), node.replica.leads_until()
            async with asyncio.timeout(SECONDS):
                while node.replica.leads_until() <= until:  # The confirmation is renewed.
                    await asyncio.sleep(0.01)
            return token

    assert settings.warnings == ()
    assert asyncio.run(lead()) < asyncio.run(lead())


def test_sole_founder_leads_and_adds_a_member(tmp_path):
    spec, _ = load(list_builtin_specs()["production_members"])
    ports = free_ports(2)

    async def grow(process) -> list[str]:
        keys = {"founders": ("node1",), "bootstrap": "disposable", "exclusive": False}
        first = configure(process, tmp_path, ports[:1], **keys)
        second = configure(process, tmp_path, ports, 2, **keys)
        async with open_node(first, process) as founder, open_node(second, process), asyncio.timeout(SECONDS):
            await wait_for_token(founder)
            await founder.electorate.add("node2", f"127.0.0.1:{ports[1]}")
            return [str(member) for member in founder.electorate.members()]

    with load_modules(spec, {module.name: module.text for module in generate_package(spec)}) as modules:
        assert asyncio.run(grow(modules["node"].PROCESS)) == ["node1", "node2"]


def test_sole_member_is_warned_if_its_protocol_needs_peers(tmp_path):
    spec = load_without_own_messages("raft")
    with load_modules(spec, {module.name: module.text for module in generate_package(spec)}) as modules:
        (warning,) = configure(modules["node"].PROCESS, tmp_path, [7101]).warnings
    assert "cluster of one" in warning


@pytest.mark.parametrize("name", ["members", "prevote", "production", "production_members", "raft"])
def test_spec_differs_from_its_release_only_in_additional_messages(name):
    current = identity(load(list_builtin_specs()[name])[0])
    text = TERM_REPORT.sub("", load_without_own_messages(name).source.text)
    assert COMPATIBLE[current] == identity(check(Source(name, text))[0])


@pytest.mark.parametrize("name", ["prevote", "raft"])
def test_sole_member_of_textbook_election_leads(name, tmp_path):
    spec, _ = load(list_builtin_specs()[name])
    with load_modules(spec, {module.name: module.text for module in generate_package(spec)}) as modules:
        assert not any(
            "cluster of one" in text for text in configure(modules["node"].PROCESS, tmp_path, [7101]).warnings
        )


def test_raft_holds_with_one_node():
    protocol, _ = load(list_builtin_specs()["raft"])
    options = Options(choice=EngineOptions(EngineKind.PYTHON))
    (exploration,) = run_check(protocol, check_from("1 node, term <= 2", protocol, "test"), options).explorations
    assert exploration.answer is Answer.HOLDS


def test_checker_finds_a_sole_member_that_never_leads():
    protocol = load_without_own_messages("production")
    options = Options(choice=EngineOptions(EngineKind.PYTHON), only=frozenset({"a_leader_is_followed"}))
    (exploration,) = run_check(protocol, check_from("1 node, term <= 2", protocol, "test"), options).explorations
    assert exploration.answer is Answer.VIOLATED


def test_quick_check_covers_stays_from_one_to_three_nodes():
    protocol, _ = load(list_builtin_specs()["production"])
    models = build_models(protocol, protocol.checks[0], Options(only=frozenset({"a_heard_leader_stays"})))
    assert sorted(model.sizes for model in models) == [(1,), (2,), (3,)]
