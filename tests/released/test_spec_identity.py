"""A cluster keeps its state when a fix in the front end gives its unchanged spec another identity."""

import contextlib
import shutil
import sqlite3
import subprocess
import sys

import pytest

from oneleader.modelcheck.trace_validation.trace_file import read_traces
from oneleader.runtime.persistence.storage import Identity, Storage
from oneleader.runtime.protocol.process import Name
from oneleader.spec.typechecking.typecheck import load
from tests.cli.nodes.nodes_support import PATIENCE
from tests.golden import assert_golden
from tests.paths import PYTHONPATH, ROOT
from tests.released.nodes import cluster
from tests.released.places import V0_3_0, locate_nodes
from tests.released.today import answer
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = V0_3_0 / "veteran.elect"
CONFIG = V0_3_0 / "veteran" / "cluster.toml"
GOLDEN = ROOT / "tests" / "released" / "golden"
SETTING = 'previous-spec = "18b896b2a10a"\n'
RENAME = ("voted_for", "choice")


def generate(directory, text, *options):
    """Generate a package with a new identity, whether or not a fix affects this spec. Return its name and path."""
    (directory / "veteran.elect").write_text(text, encoding="utf-8")
    command = ("generate", str(directory / "veteran.elect"), "--out", str(directory / "elector"))
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr("oneleader.spec.analysis.identity.FORM", 1000)
        status, output = answer(*command, "--runtime-from", "oneleader.runtime", *options)
    assert status == 0, output
    return "elector", f"{directory}:{PYTHONPATH}"


@pytest.fixture(scope="module")
def fixed(tmp_path_factory):
    return generate(tmp_path_factory.mktemp("fixed"), SPEC.read_text(encoding="utf-8"))


@pytest.fixture
def folder(tmp_path):
    """Return a directory with the state files and traces of the released cluster."""
    return shutil.copytree(locate_nodes(V0_3_0) / "veteran", tmp_path / "cluster")


def run_node(package, folder, *arguments, setting=""):
    (folder / "node.toml").write_text(setting + CONFIG.read_text(encoding="utf-8"), encoding="utf-8")
    name, path = package
    command = [sys.executable, "-m", name, *arguments, "node.toml"]
    options = {"cwd": folder, "env": {"PYTHONPATH": path}, "timeout": PATIENCE}
    return subprocess.run(command, capture_output=True, text=True, check=False, **options)


def read_fields(path):
    with contextlib.closing(sqlite3.connect(path)) as connection:
        return dict(connection.execute("SELECT name, value FROM kept WHERE part = 'field'"))


@pytest.mark.parametrize("number", range(3))
def test_every_stored_field_is_kept(number, folder):
    path = folder / f"node{number + 1}.state"
    before = read_fields(path)
    assert {"term", "lease promise", "states met"} <= set(before)
    identity = Identity(
        "veteran", ("1:fixed", load(SPEC)[0].source.sha256), "orders", {"node": 3}, Name("node", number)
    )
    with Storage.open(path, identity, previous_spec="18b896b2a10a") as storage:
        assert storage.load() == before
    assert read_fields(path) == before


def test_state_is_refused_without_the_hash_of_the_same_text(fixed, folder):
    before = (folder / "node1.state").read_bytes()
    refusals = [run_node(fixed, folder, setting=line) for line in ("", 'previous-spec = "0123456789ab"\n')]
    assert [refusal.returncode for refusal in refusals] == [2, 2]
    assert (folder / "node1.state").read_bytes() == before
    advice = [refusal.stderr.partition("holds the state")[2].partition("\n")[2] for refusal in refusals]
    assert_golden(GOLDEN / "previous_spec.txt", "\n".join(advice))
    assert run_node(fixed, folder, "--check", setting=SETTING).returncode == 0


def test_cluster_needs_the_setting_only_once(fixed, folder):
    (config := folder / "cluster.toml").write_text(SETTING + CONFIG.read_text(encoding="utf-8"), encoding="utf-8")
    token = 2
    for path in (config, CONFIG):
        with cluster(folder, [fixed] * 3, path) as nodes:
            token = nodes.status(nodes.leader(above=token))["state"]["term"]
            assert [nodes.status(name)["rejoining"] for name in nodes.running] == [None] * 3
            assert [nodes.stop(name) for name in tuple(nodes.running)] == [0, 0, 0]


def test_upgrade_to_another_spec_migrates_the_state(folder, tmp_path):
    text = SPEC.read_text(encoding="utf-8").replace(*RENAME)
    begin = ("--begin", "choice = voted_for", "--begin", "voted_for = choice")
    changed = generate(tmp_path, text, "--upgrades", str(SPEC), *begin, "--within", "2 nodes, term <= 1")
    assert run_node(changed, folder, "--check").returncode == 2
    assert run_node(changed, folder, "--check", setting=SETTING).returncode == 0


def test_upgrades_option_with_the_same_text_names_the_setting(tmp_path):
    options = ("--upgrades", str(SPEC), "--within", "2 nodes, term <= 1", "--out", "elector")
    done = run_cli("generate", str(SPEC), *options, cwd=tmp_path)
    assert done.returncode == 0
    assert "`previous-spec`" in done.stderr


def test_traces_are_matched_by_the_text(folder, monkeypatch):
    monkeypatch.setattr("oneleader.spec.analysis.identity.FORM", 1000)
    texts = [(path.name, path.read_bytes()) for path in sorted(folder.glob("*.trace"))]
    assert len(read_traces(texts, load(SPEC)[0]).histories) == 3
