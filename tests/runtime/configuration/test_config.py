"""The settings that a node accepts and those that it rejects."""

import re
from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.configuration.reading import ConfigError, Settings, read_config, read_settings, settings_of
from oneleader.runtime.protocol.process import Name, Timer

GOOD = """
cluster = "orders"
node = "node2"
state = "node2.db"

[members]
node1 = "127.0.0.1:7001"
node2 = "127.0.0.1:7002"
node3 = "127.0.0.1:7003"

[timers]
election = "150 ms .. 300 ms"
heartbeat = "50 ms"
"""


def read(tmp_path: Path, text: str) -> Settings:
    path = tmp_path / "node.toml"
    path.write_text(text, encoding="utf-8")
    return read_settings(path, {"node": PROCESS})


def test_valid_config_is_parsed(tmp_path: Path) -> None:
    settings = read(tmp_path, GOOD)
    assert settings.me == Name("node", 1)
    assert settings.sizes == {"node": 3}
    assert (settings.timers["election"].shortest, settings.timers["election"].longest) == (0.15, 0.3)
    assert (settings.timers["heartbeat"].shortest, settings.timers["heartbeat"].longest) == (0.05, 0.05)
    assert settings.warnings == ()


def test_config_accepts_bom_and_rejects_other_encodings(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    path.write_text(GOOD, encoding="utf-8")
    expected = read_config(path)
    path.write_text(GOOD, encoding="utf-8-sig", newline="\r\n")
    assert read_config(path) == expected
    for encoding in ("latin-1", "utf-16", "utf-16-le"):
        path.write_text(GOOD + "# caf\u00e9" * (encoding == "latin-1"), encoding=encoding)
        with pytest.raises(ConfigError, match=r"node.toml: the file is not valid UTF-8; save it as UTF-8"):
            read_config(path)
    with pytest.raises(ConfigError, match="too large"):
        read_config(Path("/dev/zero"))


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("cluster = \u201corders\u201d", r"\(at line 1, column 11\), which is U\+201C, left double quotation mark$"),
        ("\ncluster =\u00a0'orders'", r"\(at line 2, column 10\), which is U\+00A0, no-break space$"),
        ("cluster = orders", r"\(at line 1, column 11\)$"),
        ("a = " + "[" * 5000, "recursion"),
        ("a = " + "9" * 5000, "5000 digits"),
    ],
    ids=lambda text: text[:20],
)
def test_invalid_toml_is_rejected(text: str, said: str, tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match=rf"node.toml: invalid TOML: .*{said}"):
        read(tmp_path, text)


def test_timers_default_to_spec_values(tmp_path: Path) -> None:
    settings = read(tmp_path, GOOD.partition("[timers]")[0])
    assert settings.timers == dict(PROCESS.timers)


@pytest.mark.parametrize(
    ("before", "after", "says"),
    [
        ('cluster = "orders"', "", "missing required key `cluster`"),
        ('cluster = "orders"', "cluster = 3", "Expected `str`, got `int`"),
        ('cluster = "orders"', 'clutser = "orders"', "unknown key `clutser`; did you mean `cluster`?"),
        ('cluster = "orders"', 'cluster = "', "invalid TOML"),
        ('node = "node2"', 'node = "node4"', "node: node4 is not listed in [members], which has node1, node2, node3"),
        ('node = "node2"', 'node = "client1"', "node: invalid node name 'client1'; expected a name such as node1"),
        ('node = "node2"', 'node = "node0"', "invalid node name 'node0'"),
        ('node1 = "127.0.0.1:7001"', 'node4 = "127.0.0.1:7001"', "members: node1 is missing"),
        ('node1 = "127.0.0.1:7001"', 'node1 = "127.0.0.1:7002"', "members: node1 and node2 have the same address"),
        ('node1 = "127.0.0.1:7001"', 'node1 = "127.0.0.1"', "members.node1: "),
        (
            'heartbeat = "50 ms"',
            'heartbeat = "50"',
            "timers.heartbeat: duration '50' has no unit (examples: '50 ms', '50 s')",
        ),
        (
            'heartbeat = "50 ms"',
            "heartbeat = 50",
            "timers.heartbeat: duration '50' has no unit (examples: '50 ms', '50 s')",
        ),
        ('heartbeat = "50 ms"', 'heartbeat = "50 s .. 1"', "timers.heartbeat: duration '1' has no unit"),
        ("[members]", 'tls = {authority = "a.pem"}\n[members]', "tls: both `certificate` and `key` are required"),
        ("[members]", 'tls = {key = "a.key"}\n[members]', "`authority` is required: it names the file"),
        ("[members]", 'locks = "127.0.0.1:7002"\n[members]', "locks: 127.0.0.1:7002 is already used for connections"),
        ("[members]", 'longest-lease = "0 s"\n[members]', "longest-lease: '0 s': the duration must be greater than 0"),
        ("[members]", 'longest-lease = "1 s .. 9 s"\n[members]', "expected a single duration, not a range"),
        ("[members]", "longest-lease = 10\n[members]", "longest-lease: duration '10' has no unit"),
        ('heartbeat = "50 ms"', 'heartbeat = "0 ms"', "timers.heartbeat: '0 ms' must be greater than 0"),
        ('election = "150 ms .. 300 ms"', 'election = "300 ms .. 150 ms"', "the minimum is greater than the maximum"),
        (
            'heartbeat = "50 ms"',
            'hartbeat = "50 ms"',
            "timers.hartbeat: unknown timer. Did you mean heartbeat? The protocol has election, heartbeat",
        ),
        ('heartbeat = "50 ms"', 'heartbeat = "200 ms"', "must be shorter than the shortest election (150 ms)"),
    ],
)
def test_invalid_config_is_rejected(tmp_path: Path, before: str, after: str, says: str) -> None:
    assert before in GOOD
    with pytest.raises(ConfigError) as problem:
        read(tmp_path, GOOD.replace(before, after))
    assert says in str(problem.value)
    assert str(problem.value).startswith(f"{tmp_path}/node.toml: ")


def test_shared_config_may_set_timers_of_other_process_types(tmp_path: Path) -> None:
    client = replace(PROCESS, kind="client", timers={"retry": Timer("retry", 1.0, 1.0)}, confirmation=None)
    kinds = {"node": PROCESS, "client": client}
    path = tmp_path / "node.toml"
    shared = GOOD.replace("[timers]", 'client1 = "127.0.0.1:7009"\n[timers]\nretry = "2 s"')
    path.write_text(shared, encoding="utf-8")
    assert set(settings_of(read_config(path), kinds).timers) == {"election", "heartbeat"}
    assert settings_of(read_config(path, "client1"), kinds).timers == {"retry": Timer("retry", 2.0, 2.0)}
    path.write_text(shared.replace('"2 s"', '"2"'), encoding="utf-8")
    with pytest.raises(ConfigError, match=r"timers\.retry: duration '2' has no unit"):
        settings_of(read_config(path), kinds)


def test_missing_config_file_is_reported(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="No such file"):
        read_config(tmp_path / "none.toml")


@pytest.mark.parametrize(
    ("before", "after", "says"),
    [
        ('heartbeat = "50 ms"', 'heartbeat = "100 ms"', "is not below half of the shortest election"),
        ('election = "150 ms .. 300 ms"', 'election = "150 ms"', "the range of election is too narrow"),
        ("[members]", 'longest-lease = "5 s"\n[members]', "longest-lease has no effect"),
        ("[timers]", "node4 = '127.0.0.1:7004'\n[timers]", "4 nodes tolerate no more failures than 3"),
    ],
)
def test_risky_config_gives_warning(tmp_path: Path, before: str, after: str, says: str) -> None:
    (warning,) = read(tmp_path, GOOD.replace(before, after)).warnings
    assert says in warning


CHANGING = replace(PROCESS, founders="members")


@pytest.mark.parametrize(
    ("founders", "says"),
    [
        ("", "founders: list the initial members"),
        ('founders = ["storage1"]\n', "founders: invalid node name 'storage1'"),
    ],
)
def test_dynamic_membership_requires_valid_founders(tmp_path: Path, founders: str, says: str) -> None:
    path = tmp_path / "node.toml"
    path.write_text(founders + GOOD, encoding="utf-8")
    with pytest.raises(ConfigError, match=re.escape(says)):
        read_settings(path, {"node": CHANGING})


def test_founders_are_part_of_cluster_identity(tmp_path: Path) -> None:
    path = tmp_path / "node.toml"
    found = []
    for founders in ("", 'founders = ["node1", "node2", "node5"]\n'):
        path.write_text(founders + GOOD, encoding="utf-8")
        found.append(read_settings(path, {"node": CHANGING if founders else PROCESS}))
    assert [one.cluster.partition(",")[2] for one in found] == ["", " founded by node1, node2, node5"]
    assert found[1].everyone["founders"] == {0, 1, 4} <= found[1].everyone["node"]


def test_fixed_membership_rejects_founders(tmp_path: Path) -> None:
    with pytest.raises(ConfigError, match="raft has fixed membership"):
        read(tmp_path, f'founders = ["node1"]\n{GOOD}')


@pytest.mark.parametrize(
    ("said", "says"),
    [
        ('wanted-members = ["node1", "node2"]\n', "this protocol has fixed membership"),
        ('founders = ["node1"]\nwanted-members = ["node1", "node9"]\n', "'node9' is not a node in"),
        ('founders = ["node1"]\nwanted-members = ["node1", "node1"]\n', "list at least two members"),
    ],
)
def test_invalid_wanted_members_are_rejected(tmp_path: Path, said: str, says: str) -> None:
    (tmp_path / "node.toml").write_text(said + GOOD, encoding="utf-8")
    with pytest.raises(ConfigError, match=says):
        read_settings(tmp_path / "node.toml", {"node": CHANGING if "founders" in said else PROCESS})
