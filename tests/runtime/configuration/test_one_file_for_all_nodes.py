"""A configuration that all nodes share: who a node is comes from its command line."""

from pathlib import Path

import msgspec
import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.main import main
from oneleader.runtime.configuration.reading import Config, ConfigError, read_config, settings_of
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from tests.docs.markdown import blocks
from tests.paths import ROOT

KINDS = {"node": PROCESS}
SHARED = """
cluster = "orders"
state = "/var/lib/orders/{node}.state"
trace = "/var/log/orders/{node}.ndjson"
listen = "0.0.0.0:7000"

[members]
node1 = "a:7000"
node2 = "b:7000"
node3 = "c:7000"

[tls]
certificate = "/etc/orders/{node}.pem"
key = "/etc/orders/{node}.key"
authority = "/etc/orders/authority.pem"
"""


@pytest.fixture
def shared(tmp_path: Path) -> Path:
    path = tmp_path / "node.toml"
    path.write_text(SHARED, encoding="utf-8")
    return path


def test_node_name_is_substituted_in_paths(shared: Path) -> None:
    config = read_config(shared, "node2")
    assert config.state == "/var/lib/orders/node2.state"
    assert config.trace == "/var/log/orders/node2.ndjson"
    assert config.tls is not None
    assert (config.tls.certificate, config.tls.key) == ("/etc/orders/node2.pem", "/etc/orders/node2.key")
    assert config.tls.authority == "/etc/orders/authority.pem"


def test_documented_config_gives_each_node_its_own_state(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    path.write_text(next(one.text for one in blocks(ROOT / "docs/how-to/deploy.md") if one.language == "toml"))
    assert len({read_config(path, f"node{number}").state for number in (1, 2, 3)}) == 3


def test_command_line_node_name_overrides_config(shared: Path) -> None:
    shared.write_text(f'node = "node1"\n{SHARED}', encoding="utf-8")
    assert settings_of(read_config(shared), KINDS).me == Name("node", 0)
    assert settings_of(read_config(shared, "node3"), KINDS).me == Name("node", 2)


def test_listen_overrides_member_address(shared: Path) -> None:
    config = read_config(shared, "node1")
    assert settings_of(config, KINDS).listen == Address("0.0.0.0", 7000)
    assert settings_of(msgspec.structs.replace(config, listen=None), KINDS).listen == Address("a", 7000)


@pytest.mark.parametrize("option", ["listen", "http"])
def test_invalid_address_is_rejected_in_settings(shared: Path, option: str) -> None:
    config: Config = msgspec.structs.replace(read_config(shared, "node1"), **{option: "here"})
    with pytest.raises(ConfigError, match=f"^{option}: "):
        settings_of(config, KINDS)


def test_missing_or_unknown_node_name_is_rejected(shared: Path, capsys: pytest.CaptureFixture[str]) -> None:
    assert main(KINDS, ["--check", str(shared)]) == 2
    assert "node" in capsys.readouterr().err
    here = SHARED.replace("/var/lib/orders", str(shared.parent)).replace("/var/log/orders", str(shared.parent))
    shared.write_text("insecure = true\n" + here.partition("[tls]")[0])
    assert main(KINDS, ["--check", "--node", "node1", str(shared)]) == 0
    assert main(KINDS, ["--check", "--node", "node9", str(shared)]) == 2
    assert "node9 is not listed in [members]" in capsys.readouterr().err
