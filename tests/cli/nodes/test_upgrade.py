"""A cluster that changes from one spec to another while it runs, and back."""

import re
import sys
from functools import partial
from pathlib import Path

import pytest

from oneleader.spec.builtin import list_builtin_specs
from tests.cli.checking.diff_support import valid
from tests.cli.nodes.nodes_support import Nodes, nodes, package_in_place_of
from tests.modelcheck.upgrades.specs import ASKS_FIRST, CHOICES, FOUNDED, VOTES
from tests.paths import PYTHONPATH
from tests.support.commands import Result, run_cli
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow


def has_joined(cluster: Nodes, number: int, protocol: str) -> bool | None:
    """Whether a node runs this protocol, and is connected to both others, and they to it."""
    said = [cluster.status(one) or {} for one in (number, *(set(cluster.running) - {number}))]
    others = [one.get("connected", {}).get(f"node{number}") for one in said[1:]]
    return (said[0].get("protocol") == protocol and all([*said[0]["connected"].values(), *others])) or None


def roll_upgrade(cluster: Nodes, token: int, command: tuple[str, ...], protocol: str) -> int:
    """Lets one node after another run another package, and then all elect a new leader; its token."""

    def goes_on() -> tuple[int, int] | None:
        return cluster.leader(above=token - 1)

    cluster.command = command
    for number in (1, 2, 3):
        cluster.kill(number)
        cluster.start(number)
        eventually(partial(has_joined, cluster, number, protocol), f"node{number} with {protocol}")
        _, token = eventually(goes_on, "a leader whose token is no older")
    leader, token = eventually(goes_on, "a leader")
    cluster.kill(leader)
    _, newest = eventually(partial(cluster.leader, token), "a leader that all of this spec elect")
    cluster.start(leader)
    return newest


def test_rolling_upgrade_and_rollback_keep_tokens_increasing(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("PYTHONPATH", f"{tmp_path}:{PYTHONPATH}")
    newer, older = (
        (sys.executable, "-m", package_in_place_of(tmp_path, f"as_{new}", list_builtin_specs()[old], new))
        for old, new in (("raft", "production"), ("production", "raft"))
    )
    with nodes((sys.executable, "-m", "oneleader.generated.raft"), tmp_path) as cluster:
        _, token = eventually(cluster.leader, "a leader")
        token = roll_upgrade(cluster, token, newer, "production")
        assert roll_upgrade(cluster, token, older, "raft") > token
    logs = "".join(path.read_text(encoding="utf-8") for path in tmp_path.glob("node*.log"))
    assert not re.search("Traceback|frame_dropped|this node has stopped", logs), logs


def oneleader(folder: Path, *arguments: str) -> Result:
    return run_cli(*arguments, cwd=folder)


@pytest.fixture
def specs(tmp_path: Path) -> Path:
    for name, text in (("old", VOTES), ("new", CHOICES), ("other", ASKS_FIRST)):
        (tmp_path / f"{name}.elect").write_text(text, encoding="utf-8")
    return tmp_path


def test_unsafe_upgrade_trace_is_saved_with_its_spec(specs: Path) -> None:
    found = oneleader(specs, "upgrade", "old.elect", "new.elect", "--trace", "run.json")
    assert (found.returncode, "old -> new: unsafe for a rolling upgrade" in found.stdout) == (1, True), found.stderr
    again = oneleader(specs, "replay", "run.elect", "run.json")
    assert again.returncode == 0 and "runs votes -> choices" in again.stdout, again.stderr


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_upgrade_json_matches_schema(specs: Path) -> None:
    begin = ("--begin", "choice = voted_for", "--begin", "voted_for = choice")
    for more, status in ((begin, 0), ((), 1)):
        found = oneleader(specs, "upgrade", "old.elect", "new.elect", "--json", *more)
        assert found.returncode == status, found.stderr
        said = valid("upgrade", found.stdout)
        assert (said["exit_status"], said["stopped"] is None) == (status, status == 0)


@pytest.mark.exhaustive_cases("other-more2-0-only by a full-cluster restart")
@pytest.mark.parametrize(
    ("new", "more", "status", "told"),
    [
        ("new", (), 1, "nothing was written"),
        ("new", ("--begin", "choice = voted_for"), 0, "by a rolling upgrade; do not roll back"),
        ("other", (), 0, "only by a full-cluster restart"),
        ("new", ("--begin", "choice = nobody"), 2, "nobody"),
        ("new", ("--begin", "term = 1"), 2, "candidates: `choice`, `voted_for`"),
    ],
)
def test_generate_upgrades_writes_package_only_if_check_passes(
    specs: Path, new: str, more: tuple[str, ...], status: int, told: str
) -> None:
    found = oneleader(specs, "generate", f"{new}.elect", "--out", "package", "--upgrades", "old.elect", *more)
    assert (found.returncode, told in found.stdout + found.stderr) == (status, True), found.stdout + found.stderr
    assert (specs / "package").exists() is (status == 0)


def test_incompatible_specs_upgrade_only_with_full_restart(specs: Path) -> None:
    (specs / "founded.elect").write_text(FOUNDED, encoding="utf-8")
    refused = oneleader(specs, "upgrade", "old.elect", "founded.elect")
    assert (refused.returncode, "--stop" in refused.stderr) == (2, True), refused.stderr
    found = oneleader(specs, "upgrade", "old.elect", "founded.elect", "--stop")
    assert (found.returncode, "list all nodes as `founders`" in found.stdout) == (0, True), found.stderr
    back = oneleader(specs, "upgrade", "founded.elect", "old.elect", "--stop")
    assert (back.returncode, "would not know the current members" in back.stderr) == (2, True), back.stderr


def test_full_restart_upgrade_is_unsafe_if_term_is_lost(specs: Path) -> None:
    (specs / "epochs.elect").write_text(FOUNDED.replace("term", "epoch"), encoding="utf-8")
    found = oneleader(specs, "upgrade", "old.elect", "epochs.elect", "--stop", "--json")
    assert valid("upgrade", found.stdout)["stopped"]["answer"] == "violated"
    assert oneleader(specs, "generate", "epochs.elect", "--out", "package", "--upgrades", "old.elect").returncode == 1
    assert oneleader(specs, "upgrade", "old.elect", "epochs.elect", "--stop", "--begin", "epoch = term").returncode == 0
