"""`oneleader bundle` as a person runs it, and the wheel in an environment without Oneleader."""

import hashlib
import importlib.util
import os
import re
import shutil
import subprocess
import tomllib
import venv
import zipfile
from email.parser import Parser
from functools import partial
from pathlib import Path
from urllib.error import HTTPError
from urllib.request import urlopen

import pytest

from oneleader import __version__
from oneleader.cli.output.console import read
from oneleader.codegen.python.wheel import EXTRAS, PYTHON, REQUIRES, VERSION, wheel_version
from tests.cli.nodes.nodes_support import nodes
from tests.paths import ROOT
from tests.support.commands import run_cli
from tests.support.waiting import eventually

pytestmark = pytest.mark.slow

RAFT = "spec/protocols/raft.elect"
MADE = "raft_election-1.0-py3-none-any.whl"


bundle = partial(run_cli, "bundle", cwd=ROOT)


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    folder = tmp_path_factory.mktemp("wheel") / "dist"
    done = bundle(RAFT, "--out", str(folder), "--version", "1.0")
    assert done.returncode == 0, done.stderr
    assert "the generated code is proved equivalent to the spec" in done.stdout
    assert "for clusters of 1 to 5 nodes (" in done.stdout
    assert [path.name for path in folder.iterdir()] == [MADE]
    return folder / MADE


def test_bundle_is_reproducible(wheel: Path, tmp_path: Path) -> None:
    copied = tmp_path / "elsewhere" / "raft.elect"
    copied.parent.mkdir()
    shutil.copy(ROOT / RAFT, copied)
    done = bundle(str(copied), "--out", str(tmp_path), "--version", "1.0", "--quiet")
    assert (done.returncode, done.stdout) == (0, "")
    assert (tmp_path / MADE).read_bytes() == wheel.read_bytes()


def test_wheel_metadata_names_the_spec(wheel: Path) -> None:
    sha256 = hashlib.sha256((ROOT / RAFT).read_bytes()).hexdigest()
    with zipfile.ZipFile(wheel) as archive:
        names = archive.namelist()
        metadata = Parser().parsestr(archive.read("raft_election-1.0.dist-info/METADATA").decode())
        assert archive.read("raft_election/raft.elect") == (ROOT / RAFT).read_bytes()
        listed = archive.read("raft_election-1.0.dist-info/RECORD").decode().splitlines()
    assert f"spec-sha256: {sha256}" in metadata.get_payload()
    assert f"spec-sha256-{sha256}" in metadata["Keywords"]
    assert [line.split(",")[0] for line in listed] == names
    assert "raft_election/py.typed" in names
    assert not any(name.startswith(("spec/", "modelcheck/", "oneleader/", "runtime/")) for name in names)


def test_wheel_dependencies_match_runtime() -> None:
    project = tomllib.loads((ROOT / "pyproject.toml").read_text(encoding="utf-8"))["project"]
    assert REQUIRES in project["dependencies"]
    assert project["requires-python"] == PYTHON
    assert project["optional-dependencies"]["metrics"] == [EXTRAS["metrics"]]
    services = ("postgresql", "etcd", "zookeeper", "kubernetes", "consul")
    assert set(EXTRAS) == {"certificates", "metrics", "uvloop", *services}
    for extra in ("certificates", *services):
        assert project["optional-dependencies"][extra] == [EXTRAS[extra]]


def test_default_version_includes_spec_hash(tmp_path: Path) -> None:
    sha256 = hashlib.sha256((ROOT / "spec/protocols/lock_service.elect").read_bytes()).hexdigest()
    done = bundle("spec/protocols/lock_service.elect", "--out", str(tmp_path), "--quiet", "--name", "our.Locks")
    assert done.returncode == 0, done.stderr
    (made,) = tmp_path.glob("our_locks-*.whl")
    assert re.fullmatch(
        rf"{re.escape(__version__)}\+code\.[0-9a-f]{{12}}\.spec\.{sha256[:12]}", made.name.split("-")[1]
    )


def test_default_version_differs_when_only_the_code_differs() -> None:
    protocol = read(ROOT / RAFT)
    packages = [{"node.py": "a"}, {"node.py": "b"}, {"node.py": "a", "predecessor.py": ""}, {"node.py": "a"}]
    versions = [wheel_version(protocol, __version__, modules) for modules in packages]
    assert all(VERSION.fullmatch(version) for version in versions)
    assert len(set(versions)) == 3
    assert versions[0] == versions[3]


@pytest.mark.parametrize(
    ("arguments", "told"),
    [
        (("--name", "no name"), "invalid wheel name"),
        (("--name", "asyncio"), "is reserved"),
        (("--name", "class"), "is reserved"),
        (("--version", "first"), "invalid version"),
        (("--version", "1.0-1"), "invalid version"),
    ],
)
def test_bundle_rejects_invalid_names(arguments: tuple[str, ...], told: str, tmp_path: Path) -> None:
    done = bundle(RAFT, "--out", str(tmp_path), *arguments)
    assert (done.returncode, done.stdout) == (2, "")
    assert told in done.stderr
    assert not any(tmp_path.iterdir())


def test_bundle_rejects_invalid_output_directory(tmp_path: Path) -> None:
    (tmp_path / "file").touch()
    for out in ("file", "no/folder"):
        done = bundle(RAFT, "--out", str(tmp_path / out))
        assert done.returncode == 2
        assert "is not a directory" in done.stderr
    assert [path.name for path in tmp_path.iterdir()] == ["file"]


@pytest.fixture(scope="module")
def installed(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """The `bin` of an environment with the wheel and msgspec, and nothing else."""
    folder = tmp_path_factory.mktemp("installed") / "venv"
    venv.create(folder, with_pip=True)
    python = folder / "bin" / "python"
    pip = [str(python), "-m", "pip", "--disable-pip-version-check", "install", "--quiet"]
    environment = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}

    def install(*arguments: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            [*pip, *arguments], capture_output=True, text=True, timeout=300, env=environment, check=False
        )

    if install("--retries", "0", str(wheel)).returncode != 0:  # there is no index here: msgspec is taken from our own
        found = importlib.util.find_spec("msgspec")
        if found is None or found.origin is None:
            pytest.skip("msgspec can neither be installed nor copied")
        ours = Path(found.origin).parent
        (theirs,) = (folder / "lib").glob("python3.*/site-packages")
        for each in (ours, *ours.parent.glob("msgspec-*.dist-info")):
            shutil.copytree(each, theirs / each.name)
        done = install("--no-deps", "--no-index", str(wheel))
        assert done.returncode == 0, done.stderr
    return python.parent


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_installed_wheel_cluster_fails_over_after_leader_kill(installed: Path, tmp_path: Path) -> None:
    alone = subprocess.run(
        [str(installed / "python"), "-I", "-c", "import oneleader"], capture_output=True, timeout=60, check=False
    )
    assert alone.returncode != 0, "Oneleader is in the environment"
    helped = subprocess.run([str(installed / "raft-election"), "--help"], capture_output=True, timeout=60, check=False)
    assert helped.stdout.startswith(b"usage: raft-election ")
    with nodes([str(installed / "raft-election")], tmp_path) as cluster:
        first, token = eventually(cluster.leader, "a leader")
        with pytest.raises(HTTPError) as refused:  # prometheus-client is not among what a wheel needs
            urlopen(f"http://127.0.0.1:{cluster.http[first]}/metrics", timeout=5)
        with refused.value as answer:
            assert (answer.code, answer.read()[:30]) == (501, b"metrics need the prometheus-cl")
        assert eventually(lambda: cluster.status(first), "the leader's status")["runtime_version"] == __version__
        cluster.kill(first)
        second, next_token = eventually(lambda: cluster.leader(above=token), "another leader")
        assert second != first
        assert next_token > token
        cluster.start(first)
        eventually(lambda: cluster.status(first), "the node that was killed")
        assert cluster.stop() == [0, 0, 0]


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize("name", [None, "raft-election"])
def test_upgrade_wheel_reports_a_changed_name(name: str | None, tmp_path: Path) -> None:
    options = ("--upgrades", "raft", "--within", "2 nodes, term <= 1", *(("--name", name) if name else ()))
    done = bundle("prevote", "--out", str(tmp_path), *options)
    assert done.returncode == 0, done.stderr
    assert ("--name raft-election" in done.stdout) == (name is None)
    assert len(list(tmp_path.glob("raft_election-*" if name else "prevote_election-*"))) == 1
