"""What `--check` finds good, and what it finds wrong."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.check import BAD_CONFIG, FAILED, Finding, run_checks
from oneleader.runtime.configuration.reading import Config, TlsConfig, settings_of
from oneleader.runtime.persistence.storage import Identity, Storage
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.tls import TlsFiles
from tests.runtime.transport.certificates import authority


def checked(folder: Path, tls: TlsFiles | None = None, **changed: str) -> list[Finding]:
    """What is found of a node, but for its name."""
    given = {"cluster": "orders", "node": "node1", "state": str(folder / "state"), **changed}
    members = {"node1": "127.0.0.1:7001", "node2": "127.0.0.2:7001", "node3": "127.0.0.3:7001"}
    files = None if tls is None else TlsConfig(str(tls.certificate), str(tls.key), str(tls.authority))
    first, *others = run_checks(settings_of(Config(members=members, tls=files, **given), {"node": PROCESS}), PROCESS)
    assert first == Finding("node1 of cluster orders, one of 3 members; for this size, safety is proved")
    return others


def test_config_check_lists_valid_settings(tmp_path: Path) -> None:
    new = f"state: {tmp_path}/state; no state yet: a new cluster waits for all members and for `init`"
    more = {"trace": str(tmp_path / "trace"), "http": "127.0.0.1:8001", "locks": "127.0.0.1:8101"}
    assert checked(tmp_path, **more) == [
        Finding(new),
        Finding(f"trace: {tmp_path}/trace"),
        Finding("listen: 127.0.0.1:7001"),
        Finding("http: 127.0.0.1:8001"),
        Finding("locks: 127.0.0.1:8101"),
    ]
    Storage.open(tmp_path / "state", Identity("raft", PROCESS.spec, "orders", {"node": 3}, Name("node", 0))).close()
    assert checked(tmp_path)[0] == Finding(f"state: {tmp_path}/state")


def test_config_check_reports_missing_directories(tmp_path: Path) -> None:
    wrong = [one for one in checked(tmp_path, state="/no/such/state", trace="/no/trace") if one.status]
    assert [one.status for one in wrong] == [FAILED, FAILED]
    assert wrong[0].said.startswith("state: the directory /no/such does not exist;")
    assert wrong[1].said.startswith("trace: the directory /no does not exist;")


@pytest.mark.parametrize(
    ("listen", "http", "is_taken"),
    [
        ("127.0.0.1:7001", "127.0.0.1:7001", True),
        ("127.0.0.1:7001", "0.0.0.0:7001", True),
        ("127.0.0.1:7001", "127.0.0.2:7001", False),
        ("127.0.0.1:0", "127.0.0.1:0", False),
    ],
)
def test_config_check_reports_port_conflict(listen: str, http: str, is_taken: bool, tmp_path: Path) -> None:
    found = checked(tmp_path, listen=listen, http=http)[-1]
    taken = Finding(f"http: {http} uses the same port as `listen`", FAILED)
    assert found == (taken if is_taken else Finding(f"http: {http}"))


def test_config_check_reports_certificates_that_peers_would_reject(tmp_path: Path) -> None:
    ours, theirs = (authority(tmp_path, name, days=100) for name in ("ours", "theirs"))
    good = ours.sign("good", "node1.orders", days=50)
    for tls, said, status in (
        (good, "is valid for node1.orders until 20", 0),
        (ours.sign("old", "node1.orders", days=-1), "it or its CA expired on 20", BAD_CONFIG),
        (replace(good, authority=theirs.certificate), f"not signed by a CA in {theirs.certificate}", BAD_CONFIG),
        (ours.sign("other", "node2.orders"), "it was not issued for node1.orders", BAD_CONFIG),
        (replace(good, key=theirs.key), "must be a PEM certificate and its matching key", BAD_CONFIG),
    ):
        found = checked(tmp_path, tls)[1]
        assert said in found.said
        assert found.status == status


def test_config_check_notices_the_journal_of_a_lost_state(tmp_path: Path) -> None:
    (tmp_path / "state-journal").touch()
    state = checked(tmp_path)[0]
    assert not state.status and "journal" in state.said.removeprefix(f"state: {tmp_path}")
