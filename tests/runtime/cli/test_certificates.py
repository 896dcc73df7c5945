"""Certificates are made where there are none, renewed for the same keys, and never overwritten unasked."""

import stat
from collections.abc import Callable
from dataclasses import replace
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
from cryptography.x509 import load_pem_x509_certificate

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.cli.certificates import CertificateError, CertificateRequest, make
from oneleader.runtime.cli.main import BAD_CONFIG, main
from oneleader.runtime.cli.signing import is_signed_by
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.tls import TlsFiles, contexts, explain_rejection

NODES = (Name("node", 0), Name("node", 1))
DAY = timedelta(days=1)
NOW = datetime.now(UTC)


@pytest.fixture
def asked(tmp_path: Path) -> CertificateRequest:
    return CertificateRequest(
        "orders", NODES, tmp_path / "made", tmp_path / "made" / "authority.key", 365 * DAY, renew=False
    )


def contents(folder: Path) -> dict[str, bytes]:
    return {path.name: path.read_bytes() for path in folder.iterdir()}


def never(problem: str) -> None:
    pytest.fail(problem)


def test_missing_certificates_are_created_and_existing_ones_kept(asked: CertificateRequest) -> None:
    assert len(list(make(asked, never))) == 3
    first = contents(asked.folder)
    modes = {path.name: stat.S_IMODE(path.stat().st_mode) for path in asked.folder.iterdir()}
    assert modes == {name: 0o600 if name.endswith(".key") else 0o644 for name in first}
    one, two = (
        contexts(TlsFiles(asked.folder / f"{name}.pem", asked.folder / f"{name}.key", asked.folder / "authority.pem"))
        for name in NODES
    )
    assert explain_rejection(one, "node1.orders", two) is None
    assert explain_rejection(one, "node2.orders", two) == "it was not issued for node2.orders"
    more = replace(asked, nodes=(*NODES, Name("node", 2)))  # who joins needs no new ones for the others
    kept_first, kept_second, added = make(more, never)
    assert " is valid for node1.orders " in kept_first and " is valid for node2.orders " in kept_second
    assert added.startswith("created ")
    assert first.items() <= contents(asked.folder).items()


def test_expiring_certificates_are_renewed_on_request(asked: CertificateRequest, tmp_path: Path) -> None:
    list(make(asked, never))
    first, later = contents(asked.folder), NOW + 340 * DAY
    assert "pass --renew to renew it" in next(iter(make(asked, never, later)))
    assert contents(asked.folder) == first
    elsewhere = replace(asked, renew=True, authority_key=asked.authority_key.rename(tmp_path / "elsewhere"))
    assert all(line.startswith("renewed ") for line in make(elsewhere, never, later))
    after = contents(asked.folder)
    assert {name for name, content in after.items() if first[name] != content} == {"node1.pem", "node2.pem"}
    last = NOW + 3640 * DAY  # the authority's, too: for its key, so that those who have the old one take new ones
    assert [line.split()[0] for line in make(elsewhere, never, last)] == ["renewed"] * 3
    again = contents(asked.folder)
    old, new, node = (
        load_pem_x509_certificate(pem) for pem in (after["authority.pem"], again["authority.pem"], again["node1.pem"])
    )
    assert old != new
    assert is_signed_by(node, old) and is_signed_by(node, new)


def test_renewal_keeps_whatever_else_a_certificate_file_holds(asked: CertificateRequest) -> None:
    list(make(asked, never))
    extras = {}
    for name in ("authority", "node1"):
        file = asked.folder / f"{name}.pem"
        extras[file] = b"Our notes\n" + file.with_suffix(".key").read_bytes()
        file.write_bytes(file.read_bytes() + extras[file])
        file.chmod(0o600)
    before = contents(asked.folder)
    list(make(replace(asked, renew=True), never, NOW + 3640 * DAY))
    for file, extra in extras.items():
        assert file.read_bytes() != before[file.name]
        assert (file.read_bytes().endswith(extra), stat.S_IMODE(file.stat().st_mode)) == (True, 0o600)


def test_foreign_certificate_files_are_rejected_and_untouched(asked: CertificateRequest, tmp_path: Path) -> None:
    list(make(asked, never))
    there = contents(asked.folder)

    def refused(given: CertificateRequest) -> str:
        said: list[str] = []
        try:
            list(make(given, said.append))
        except CertificateError as problem:
            said.append(str(problem))
        assert contents(asked.folder) == there
        return said[0]

    assert "was issued for node1.orders, not for node1.payments" in refused(
        replace(asked, cluster="payments", renew=True)
    )
    theirs = replace(asked, folder=tmp_path / "theirs", authority_key=tmp_path / "theirs" / "authority.key")
    list(make(theirs, never))
    joining = replace(asked, nodes=(Name("node", 2),))
    assert "does not match" in refused(replace(joining, authority_key=theirs.authority_key))
    assert "pass its path with --authority-key" in refused(replace(joining, authority_key=tmp_path / "nowhere"))

    (asked.folder / "authority.pem").rename(tmp_path / "kept")
    del there["authority.pem"]
    assert "copy it from a node to" in refused(asked)
    asked.authority_key.rename(tmp_path / "kept.key")
    del there["authority.key"]
    assert "node1.pem exists, but " in refused(asked)
    for name in ("authority.pem", "authority.key"):
        there[name] = (tmp_path / f"kept{name[9:].removesuffix('.pem')}").read_bytes()
        (asked.folder / name).write_bytes(there[name])

    def with_file(name: str, change: Callable[[Path], object]) -> str:
        path = asked.folder / name
        change(path)
        there[name] = path.read_bytes()
        return refused(replace(asked, renew=True))

    other = contents(theirs.folder)
    assert "node1.key does not match" in with_file("node1.key", lambda path: path.write_bytes(other["node1.key"]))
    assert "was not signed by the CA in" in with_file("node1.pem", lambda path: path.write_bytes(other["node1.pem"]))
    assert "does not contain a PEM certificate" in with_file("node1.pem", lambda path: path.write_text("nothing"))


def test_certificates_command_accepts_shared_config(tmp_path: Path, capsys: pytest.CaptureFixture[str]) -> None:
    config = tmp_path / "node.toml"
    config.write_text('cluster = "orders"\nstate = "{node}"\n[members]\nnode1 = "a:1"\nnode2 = "b:1"\nnode3 = "c:1"\n')

    def command(*more: str) -> int:
        return main({"node": PROCESS}, ["certificates", str(config), "--out", str(tmp_path / "made"), *more])

    assert command("--node", "node2") == 0
    assert set(contents(tmp_path / "made")) == {"authority.key", "authority.pem", "node2.key", "node2.pem"}
    assert command() == 0
    assert len(contents(tmp_path / "made")) == 8
    (tmp_path / "made" / "node1.pem").write_text("nothing")
    capsys.readouterr()
    assert command() == BAD_CONFIG
    said = capsys.readouterr()
    assert "node1.pem does not contain a PEM certificate" in said.err
    assert said.out.count(" is valid for ") == 2
    assert command("--node", "node7") == BAD_CONFIG
    assert "node7 is not listed in [members]" in capsys.readouterr().err
