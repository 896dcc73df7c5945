"""Settings from a file, a mapping or environment variables, and members that have host names."""

import os
import re
import socket
from pathlib import Path

import pytest

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.cli.main import main
from oneleader.runtime.configuration.reading import Config, ConfigError, load_settings, settings_of
from oneleader.runtime.protocol.process import Name

KINDS = {"node": PROCESS}
MEMBERS = {f"web-{number}": f"web-{number}.web:7000" for number in range(3)}
MAPPING = {"cluster": "orders", "node": "web-1", "state": "{node}.state", "members": MEMBERS}
VARIABLES = {"CLUSTER": "orders", "NODE": "web-1", "STATE": "{node}.state", "MEMBERS": ", ".join(MEMBERS.values())}


@pytest.fixture(autouse=True)
def set_variables(monkeypatch):
    for variable in [name for name in os.environ if name.startswith("ONELEADER_")]:
        monkeypatch.delenv(variable)

    def set_all(**variables):
        for name, value in variables.items():
            monkeypatch.setenv(f"ONELEADER_{name}", value)

    return set_all


def test_all_sources_give_the_same_settings(tmp_path, set_variables):
    path = tmp_path / "node.toml"
    members = "".join(f'{name} = "{address}"\n' for name, address in MEMBERS.items())
    path.write_text(
        f'cluster = "orders"\nnode = "web-1"\nstate = "{{node}}.state"\nhints = false\n[members]\n{members}'
        '[timers]\nelection = "1 s .. 2 s"\n'
    )
    mapping = {**MAPPING, "state": Path("{node}.state"), "hints": False, "timers": {"election": "1 s .. 2 s"}}
    set_variables(**VARIABLES, HINTS="false", TIMERS_ELECTION="1 s .. 2 s", HTTP="")
    settings = load_settings(None, KINDS)
    assert settings == load_settings(mapping, KINDS) == load_settings(str(path), KINDS)
    assert (settings.me, str(settings.me), settings.config.state) == (Name("node", 1), "web-1", "web-1.state")


@pytest.fixture
def file(tmp_path):
    path = tmp_path / "node.toml"
    path.write_text(
        'cluster = "orders"\nnode = "node1"\nstate = "/state"\nmembers = {node1 = "127.0.0.1:1"}\n'
        'timers = {election = "1 s .. 2 s"}\n'
    )
    return path


def test_variables_add_to_a_file(file, set_variables):
    set_variables(CLUSTER="orders", NODE="other", HTTP="127.0.0.1:2", TIMERS_HEARTBEAT="60 ms")
    config = load_settings(file, KINDS).config
    assert (config.node, config.http, set(config.timers)) == ("node1", "127.0.0.1:2", {"election", "heartbeat"})


@pytest.mark.parametrize(
    ("name", "message"),
    [
        ("STATE", "variable ONELEADER_STATE;"),
        ("TIMERS_ELECTION", "variable ONELEADER_TIMERS_ELECTION;"),
        ("TOKENS_ABOV", "did you mean ONELEADER_TOKENS_ABOVE"),
        ("TIMER_ELECTION", "did you mean ONELEADER_TIMERS_ELECTION"),
        ("TIMER", "did you mean ONELEADER_TIMERS_NAME"),
        ("MEMBERS_NODE2", "in ONELEADER_MEMBERS as"),
        ("MEMBER_NODE2", r"did you mean ONELEADER_MEMBERS\?"),
        ("INSECURE", "with the ONELEADER_"),
    ],
)
def test_wrong_variable_beside_a_file_is_rejected(file, set_variables, name, message):
    set_variables(**{name: "x"})
    with pytest.raises(ConfigError, match=message):
        load_settings(file, KINDS)


def test_settings_of_expands_the_node_name():
    assert settings_of(Config(**MAPPING), KINDS).config.state == "web-1.state"


@pytest.mark.parametrize(
    ("variables", "message"),
    [
        ({"CLUSTR": "x"}, "did you mean ONELEADER_CLUSTER"),
        ({"TIMERS": "1 s"}, "ONELEADER_TIMERS_NAME"),
        ({"TIMERS_ELECTON": "1 s"}, "electon"),
        ({"STATE": ""}, "set ONELEADER_STATE"),
        ({"NODE": "", "MEMBERS": "node1=127.0.0.1"}, "members.node1: "),
        ({"INSECURE": "maybe"}, "insecure"),
        ({"NODE": "web-3"}, "web-3 is not listed"),
        ({"MEMBERS": "127.0.0.1:1,127.0.0.1:2"}, "expected NAME=HOST:PORT"),
        ({"MEMBERS": "web-1.a:1,web-1.b:1"}, "web-1 is listed twice"),
        ({"MEMBERS": "web-1=a:1,../b=b:1"}, "invalid node name '../b'"),
        ({"MEMBERS": "web-1=a:1,node2=b:1"}, "invalid node name 'web-1'"),
        ({"GIVEN_PRIORITY": "web-1=1"}, "no such `given` constant"),
    ],
)
def test_invalid_variables_are_rejected(set_variables, variables, message):
    set_variables(**{**VARIABLES, **variables})
    with pytest.raises(ConfigError, match=re.escape(message)):
        load_settings(None, KINDS)


def test_unrelated_variable_is_reported(set_variables):
    set_variables(**VARIABLES, COLOUR="red", CACHE="cache", REUSE="0")
    (warning,) = load_settings(None, KINDS).warnings
    assert "ONELEADER_COLOUR" in warning


def test_mapping_rejects_unknown_keys():
    with pytest.raises(ConfigError, match="did you mean `http`"):
        load_settings({**MAPPING, "htp": "127.0.0.1:1"}, KINDS)


def test_url_in_place_of_a_file_is_rejected_without_its_password():
    with pytest.raises(ConfigError, match=r"oneleader\.Lock") as problem:
        load_settings("postgresql://me:secret@127.0.0.1:1/app", KINDS)
    assert "secret" not in str(problem.value)


def test_command_line_reads_the_variables(set_variables, tmp_path):
    assert main(KINDS, ["--check"]) == 2
    set_variables(CLUSTER="orders", STATE=str(tmp_path / "state"), MEMBERS="localhost:7101")
    assert main(KINDS, ["--check"]) == 0


@pytest.mark.parametrize(
    ("host", "members", "expected"),
    [
        ("web-2", MEMBERS, "web-2"),
        ("web-2.web.default.svc", MEMBERS, "web-2"),
        ("web-1", {"node1": "web-0.web:1", "node2": "web-1.web:1"}, "node2"),
        ("laptop", {"node1": "127.0.0.1:1"}, "node1"),
        ("web-1", {"web-0": "web-0.web:1"}, None),
        ("web-1", {"node1": "web-1:1", "node2": "web-1:2"}, None),
    ],
)
def test_node_finds_its_own_name(monkeypatch, host, members, expected):
    monkeypatch.setattr(socket, "gethostname", lambda: host)
    config = {"cluster": "orders", "state": "state", "members": members}
    if expected is None:
        with pytest.raises(ConfigError, match="missing required key `node`"):
            load_settings(config, KINDS)
    else:
        assert str(load_settings(config, KINDS).me) == expected


def test_cluster_identity_depends_on_the_names_but_not_on_their_order():
    def identify(numbers):
        members = [f"web-{number}:1" for number in numbers]
        return load_settings({**MAPPING, "members": members}, KINDS).cluster

    assert identify([0, 1, 2]) == identify([2, 1, 0]) != identify([1, 2, 3])
    assert identify(range(99)) != identify([*range(98), 99])
    assert len(identify(range(99))) < 100


def test_members_may_count_from_zero():
    members = {f"node{number}": f"127.0.0.1:{7100 + number}" for number in range(3)}
    settings = load_settings({**MAPPING, "members": members}, KINDS, "node0")
    assert (settings.me, str(settings.me)) == (Name("node", 0), "node0")
