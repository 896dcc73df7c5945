"""The options that all commands spell the same way: `--nodes` and `--no-progress`."""

from pathlib import Path

import pytest

from oneleader import api
from oneleader.cli.main import ACTIVITIES, app
from oneleader.cli.shared.nodes_option import resolve_rows, resolve_rows_for_both, resolve_sizes
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.overrides import check_from
from tests.support.commands import BAD_INPUT, HOLDS, run_cli

pytestmark = pytest.mark.slow

COUNTER = """protocol counter
process node:
    count: nat = 0
action step: count := count + 1
check quick: 1 node, count <= 3
check full: 3 nodes, count <= 1
"""


def list_flags(command: str) -> set[str]:
    return {flag for option in app.commands[command].params for flag in (*option.opts, *option.secondary_opts)}


def test_every_command_with_sizes_accepts_nodes() -> None:
    sized = [name for name in app.commands if list_flags(name) & {"--within", "--sizes"}]
    assert {"check", "prove", "tune"} <= set(sized)
    assert [name for name in sized if "--nodes" not in list_flags(name)] == []


@pytest.mark.parametrize("option", [("--pauses", "300ms"), ("--zones", "1,1,1")], ids=" ".join)
def test_check_refers_an_option_for_a_deployment_to_compare(option: tuple[str, str]) -> None:
    result = run_cli("check", "raft", "--round-trips", "12ms", *option)
    assert (result.returncode, "`oneleader compare`" in result.stderr) == (BAD_INPUT, True)
    assert option[0] in list_flags("compare")


def test_every_command_with_a_status_line_accepts_no_progress() -> None:
    assert [name for name in ACTIVITIES if "--no-progress" not in list_flags(name)] == []


@pytest.mark.parametrize(
    ("options", "within"),
    [
        (("--nodes", "4"), "4 nodes, count <= 1"),
        (("--nodes", "1"), "1 node, count <= 3"),
        (("--nodes", "2,3"), "2, 3 nodes, count <= 1"),
        (("--nodes", "3", "--check", "quick"), "3 nodes, count <= 3"),
    ],
)
def test_nodes_takes_the_bounds_of_the_closest_check(options: tuple[str, ...], within: str, tmp_path: Path) -> None:
    def summarize(*arguments: str) -> str:
        result = run_cli("check", "my.elect", "--engine", "python", *arguments, cwd=tmp_path)
        assert result.returncode == HOLDS
        return result.stdout

    (tmp_path / "my.elect").write_text(COUNTER, encoding="utf-8")
    assert summarize(*options) == summarize("--within", within)


@pytest.mark.parametrize("name", ["lease", "members", "paxos", "ring", "viewstamped", "zookeeper_election"])
def test_nodes_with_the_size_of_the_first_check_reproduces_it(name: str) -> None:
    protocol = api.load(list_builtin_specs()[name])
    row = protocol.checks[0].rows[0]
    index = [kind.name for kind in protocol.kinds].index(protocol.leader.kind)
    resized, *_ = check_from(
        resolve_rows(protocol, str(row.sizes[0][index]), None, [protocol.checks[0].name]), protocol, "--within"
    ).rows
    assert resized.sizes == row.sizes[:1]
    for field in ("bounds", "channel", "without", "kept", "founders"):
        assert getattr(resized, field) == getattr(row, field)


def test_nodes_prefers_the_check_with_more_faults_and_names_those_that_it_excludes(tmp_path):
    checks = "faults: restart\ncheck quick: 1 node, count <= 1, without restart\ncheck full: 1 node, count <= 1\n"
    (tmp_path / "my.elect").write_text(COUNTER.partition("check")[0] + checks, encoding="utf-8")
    command = ("check", "my.elect", "--engine", "python", "--nodes", "2")
    assert "restarts" in run_cli(*command, cwd=tmp_path).stdout.partition("Faults:")[2]
    assert "restart" in run_cli(*command, "--check", "quick", cwd=tmp_path).stdout.partition("Not covered")[2]


def test_checks_that_a_dead_handler_kept_from_running_are_a_gap(tmp_path):
    (tmp_path / "my.elect").write_text(f"{COUNTER}action never if count > 9: count := 0\n", encoding="utf-8")
    assert "1 later check" in " ".join(run_cli("check", "my.elect", "--engine", "python", cwd=tmp_path).stdout.split())


def test_nodes_sets_the_type_of_that_name():
    assert "3 node" in resolve_sizes(api.load("hosted_lock"), "3", None)


@pytest.mark.parametrize(
    "arguments",
    [
        ("check", "raft", "--nodes", "0"),
        ("check", "raft", "--nodes", "any"),
        ("check", "raft", "--nodes", "3", "--within", "3 nodes, term <= 1"),
        ("simulate", "raft", "--nodes", "3,5"),
        ("graph", "raft", "--nodes", "3,5"),
    ],
    ids=" ".join,
)
def test_invalid_nodes_are_rejected(arguments: tuple[str, ...]) -> None:
    result = run_cli(*arguments)
    assert (result.returncode, result.stdout, "--nodes" in result.stderr) == (BAD_INPUT, "", True)


@pytest.mark.parametrize("command", [("check", "--engine", "python"), ("bmc", "--induction")], ids=["check", "bmc"])
@pytest.mark.parametrize(("nodes", "status"), [("1", 0), ("3", 1), ("4", 1), ("3,9", 1)])
@pytest.mark.parametrize("separator", ["    ", "check grown: "], ids=["row", "check"])
def test_nodes_keeps_every_number_of_founders(command, nodes, status, separator, tmp_path):
    (tmp_path / "my.elect").write_text(
        "protocol p\nprocess node:\n    durable members: set of node = founders\nsafety all_in: self in members\n"
        f"check small:\n    3, 9 nodes\n{separator}3 nodes, 1 founders\n"
    )
    assert run_cli(*command, "my.elect", "--nodes", nodes, cwd=tmp_path).returncode == status


def test_upgrade_to_changing_members_makes_every_node_a_founder():
    fixed, changing = api.load("production"), api.load("production_members")
    assert not any("founders" in row for row in resolve_rows_for_both(fixed, changing, "3", None))
    assert any("founders" in row for row in resolve_rows_for_both(changing, changing, "3", None))
