"""Nodes that are generated from a spec with `given` constants."""

import asyncio
import re
import tomllib

import pytest

from oneleader.api.generating import generate_and_validate
from oneleader.cli.nodes.deployment import find_node_rules
from oneleader.codegen.deployment.files import render_deployment
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.module import map_python_names
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.template_values import UNCHECKED
from oneleader.codegen.python.wheel import Wheel
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.translation_validation.validate import find_differences
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.runtime.configuration.given import bind_given
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.node.api import open_node
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check, load
from tests.codegen.deployment_support import documents
from tests.runtime.node_support import SECONDS, SHORT
from tests.support.commands import run_cli
from tests.support.founding import found
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

TEXT = """protocol p
process node:
    given rank: distinct int 1..2
    given weight: nat
    given votes: bool
    given zone: east | west
    leads: bool = false
action stand if rank == 1 and weight > 0 and votes and zone == west: leads := true
leader if leads with token 1
faults: restart
check small: 2 nodes, weight <= 1
"""
SPEC = check(Source("p.elect", TEXT))[0]
GIVEN = {
    "rank": {"a": 2, "b": 1},
    "weight": {"a": 0, "b": 7},
    "votes": {"a": False, "b": True},
    "zone": {"a": "east", "b": "west"},
}
CONFIG = {"cluster": "c", "node": "b", "state": "state", "members": ["a:1", "b:1"], "given": GIVEN}
ACCEPTED = {"actions": [], "exclusive": False}
CONFIG |= ACCEPTED


def generate(spec):
    return {module.name: module.text for module in generate_package(spec)}


@pytest.fixture(scope="module")
def process():
    with load_modules(SPEC, generate(SPEC)) as modules:
        yield modules["node"].PROCESS


def test_constants_come_from_the_configuration_and_survive_a_restart(process):
    settings = load_settings(CONFIG, {"node": process})
    state = bind_given(process, settings.given, settings.me).initial(settings.everyone)
    assert (state.rank, state.weight, state.votes, state.zone) == (1, 7, True, "west")
    assert process.restarted(settings.everyone, process.actions["stand"](1, settings.everyone, state).state) == state


def test_constants_come_from_environment_variables(process, monkeypatch):
    variables = {"cluster": "c", "node": "b", "state": "state", "members": "a:1,b:1"}
    variables |= {"actions": ",", "exclusive": "false"}
    for constant, values in GIVEN.items():
        variables[f"given_{constant}"] = ",".join(f"{member}={value}".lower() for member, value in values.items())
    for name, value in variables.items():
        monkeypatch.setenv(f"ONELEADER_{name.upper()}", value)
    assert load_settings(None, {"node": process}).given == load_settings(CONFIG, {"node": process}).given


@pytest.mark.parametrize(
    ("change", "message"),
    [
        ({"rank": {"b": 1}}, "given.rank: a has no value"),
        ({"rank": {"a": 1, "b": 1}}, "must be distinct"),
        ({"rank": {"a": 3, "b": 1}}, "given.rank.a: invalid value 3"),
        ({"rank": {"a": 2, "b": True}}, "given.rank.b: invalid value True"),
        ({"rank": {"a": 2, "b": 1, "c": 1}}, "'c' is not one of a, b"),
        ({"weight": {"a": -1, "b": 1}}, "given.weight.a: invalid value -1"),
        ({"votes": {"a": 0, "b": 1}}, "expected true or false"),
        ({"zone": {"a": "north", "b": "west"}}, "one of east, west"),
    ],
)
def test_invalid_values_are_rejected(process, change, message):
    with pytest.raises(ConfigError, match=re.escape(message)):
        load_settings({**CONFIG, "given": {**GIVEN, **change}}, {"node": process})


@pytest.mark.parametrize(
    ("file", "old", "new"),
    [
        ("node.py", "", ""),
        ("node.py", "        rank=state.rank,\n", ""),
        ("node.py", "distinct=True", "distinct=False"),
        ("node.py", "range(1, 3)", "range(1, 4)"),
        ("__init__.py", "\n__all__", "\nprint()\n__all__"),
        ("__init__.py", "    processes = _PROCESSES\n", "    processes = _PROCESSES\n    token = None\n"),
        ("__init__.py", "oneleader.runtime.hosting.election", "elsewhere"),
    ],
)
def test_validation_accepts_only_the_generated_code(file, old, new):
    texts = generate(SPEC)
    assert old in texts[file]
    texts[file] = texts[file].replace(old, new, 1)
    names = {kind: Names(**python) for kind, python in map_python_names(SPEC).items()}
    assert bool(find_differences(SPEC, texts, names, {2: make_untimed_setting(SPEC, 2)})) == (old != new)


def test_deployment_files_have_valid_example_values():
    spec = check(Source("p.elect", TEXT.replace("1..2", "1..3")))[0]
    files = {
        file.name: file.text for file in render_deployment(spec, Wheel("p", "1.0"), find_node_rules(spec, UNCHECKED))
    }
    files = {name: text.replace("#exclusive = false", "exclusive = false") for name, text in files.items()}
    (config_map,) = (document for document in documents(files["kubernetes.yaml"]) if document["kind"] == "ConfigMap")
    with load_modules(spec, generate(spec)) as modules:
        kinds = {"node": modules["node"].PROCESS}
        trial = load_settings(tomllib.loads(files["compose.node.toml"]) | ACCEPTED, kinds, "node1")
        assert list(trial.given["rank"].values()) == [1, 2, 3]
        for text in (files["node.example.toml"], config_map["data"]["node.toml"]):
            with pytest.raises(ConfigError, match=r"given\."):
                load_settings(tomllib.loads(text) | ACCEPTED, kinds, "node1")
            settings = load_settings(tomllib.loads(text.replace("#given.", "given.")) | ACCEPTED, kinds, "node1")
            assert list(settings.given["rank"].values()) == [1, 2, 3]


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_demo_runs_with_given_constants():
    result = run_cli("demo", "priority", "--given", "priority=1,3,1", "--plain", "--script", "wait")
    assert result.returncode == 0
    assert "priority=1,3,1" in result.stderr


def test_preferred_node_takes_over_and_peers_must_agree(tmp_path, caplog):
    spec, _ = load(list_builtin_specs()["priority"])
    members = {name: f"127.0.0.1:{port}" for name, port in zip("abc", free_ports(3), strict=True)}

    def open_member(process, name, priority_of_c, state="{node}"):
        given = {"priority": {"a": 1, "b": 1, "c": priority_of_c}}
        config = {"cluster": "c", "state": tmp_path / state, "members": members, "timers": SHORT, "given": given}
        return open_node(found(load_settings(config, {"node": process}, name), process), process)

    async def wait_until(condition):
        while not (result := condition()):
            await asyncio.sleep(0.01)
        return result

    async def run(process):
        async with open_member(process, "a", 2) as a, open_member(process, "b", 2) as b:
            first = await wait_until(lambda: a.token() or b.token())
            async with open_member(process, "c", 3, "misconfigured") as c:
                await wait_until(lambda: "priority 1 1 3" in caplog.text)
                assert not any(c.status().connected.values())
            async with open_member(process, "c", 2) as c:
                preferred = await wait_until(c.token)
            assert await wait_until(lambda: max(a.token() or 0, b.token() or 0) > preferred > first)

    with load_modules(spec, generate_and_validate(spec, "oneleader.runtime").files) as modules:
        asyncio.run(asyncio.wait_for(run(modules["node"].PROCESS), SECONDS))
