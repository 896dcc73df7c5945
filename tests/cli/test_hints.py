"""An error names the mistake that the user made."""

import tomllib

import pytest

from oneleader.generated.production.node import PROCESS
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.schema import convert_document
from oneleader.runtime.configuration.validation import settings_of
from tests.support.commands import run_cli

CONFIG = 'cluster = "orders"\nstate = "state"\n[members]\nnode1 = "127.0.0.1:7001"\n'


@pytest.mark.parametrize(
    ("appended", "hint"),
    [
        ('node2 = "tcp://127.0.0.1:7002"', "remove `tcp://`"),
        ('[timers]\nelection = "150ms-300ms"', "150 ms .. 300 ms"),
        ('[timers]\nelection = "150 to 300 ms"', "150 ms .. 300 ms"),
        ('bootstrap = "all"', "top-level"),
        ('actions = ["campaign"]', "top-level"),
        ('[timers]\nclock-drift = "2 %"', "top-level"),
        ("[given.weight]\nnode1 = 1\nexclusive = true", "top-level"),
        ('[tls]\nhttp = "127.0.0.1:8000"', "top-level"),
    ],
)
def test_configuration_error_names_the_mistake(appended, hint):
    with pytest.raises(ConfigError, match=hint):
        settings_of(convert_document(tomllib.loads(CONFIG + appended), "node1"), {"node": PROCESS})


def test_member_and_timer_may_have_the_name_of_a_key():
    config = convert_document(tomllib.loads(CONFIG + 'bootstrap = "host:1"\n[timers]\ncleanup = "1 s"'), "node1")
    assert (config.members["bootstrap"], config.timers["cleanup"]) == ("host:1", "1 s")


@pytest.mark.parametrize(
    ("command", "flag", "hint"), [("prove", "--within", "--nodes"), ("prove", "--threads", "--jobs")]
)
def test_option_of_another_command_gets_its_synonym(command, flag, hint):
    result = run_cli(command, "raft", flag, "1")
    assert result.returncode == 2
    assert hint in result.stderr


def test_constant_with_an_initial_value_gets_the_form_of_a_constant(tmp_path):
    (tmp_path / "p.elect").write_text("protocol p\n\nprocess node:\n    given main: bool = true\n")
    result = run_cli("check", "p.elect", cwd=tmp_path)
    assert result.returncode == 2
    assert "`given NAME: TYPE`" in result.stderr
