"""The small distribution `oneleader-lite`, by itself and beside the full package."""

import ast
import re
import shutil
import subprocess
import sys
import tomllib
import zipfile
from importlib.metadata import distribution
from pathlib import Path

import pytest

import oneleader
from oneleader import Lock, Once
from oneleader.codegen.python.relocation import relocate_modules
from oneleader.codegen.python.wheel import EXTRAS
from tests.locks.stores_support import STORES, Store
from tests.paths import ROOT
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

MAX_WHEEL_BYTES = 500_000
LONG_SLOT = "270000h"
USE_STORE = f"""
import importlib.util, sys, oneleader_lite as oneleader
url, name = sys.argv[1:]
assert importlib.util.find_spec("oneleader") is None
try:
    with oneleader.Lock(url, name, timeout=0):
        print("two holders")
except TimeoutError:
    with oneleader.Lock(url, name + " free") as lease:
        print(lease.held())
guarantee = "exactly-once" if url.startswith("postgresql") else "at-least-once"
for job, per in ((name, "{LONG_SLOT}"), (name + " daily", "day")):
    print(oneleader.Once(url, job, per=per, guarantee=guarantee)(lambda claim: "ran")())
"""
ELECT = """
import sys, oneleader_lite, oneleader_lite.testing
for name in oneleader_lite._EXPORTS:
    getattr(oneleader_lite, name)
config = {"cluster": "test", "node": "node1", "state": sys.argv[1], "members": {"node1": sys.argv[2]}}
with oneleader_lite.Election(config) as election, election.leadership() as leading:
    print(leading.token > 0, *sorted(oneleader_lite._EXPORTS))
"""


def build(project: Path, target: str, directory: Path) -> Path:
    command = sys.executable, "-m", "hatchling", "build", "-t", target, "-d", directory
    subprocess.run(command, cwd=project, check=True, stdout=subprocess.DEVNULL)
    (artifact,) = directory.iterdir()
    return artifact


def read_wheel(path: Path) -> dict[str, bytes]:
    with zipfile.ZipFile(path) as archive:
        return {name: archive.read(name) for name in archive.namelist()}


class Environment:
    """A virtual environment that starts empty."""

    def __init__(self, directory: Path) -> None:
        subprocess.run([sys.executable, "-m", "venv", "--without-pip", directory], check=True)
        self._python = directory / "bin" / "python"
        self._packages = next(directory.glob("lib/python*/site-packages"))

    def pip(self, *arguments: str | Path) -> str:
        return subprocess.check_output([sys.executable, "-m", "pip", "--python", self._python, *arguments], text=True)

    def lend(self, *names: str) -> None:
        """Link some of the distributions that the tests run with, so that no package index is needed."""
        for lent in map(distribution, names):
            for top in {file.parts[0] for file in lent.files} - {"..", "__pycache__"}:
                (self._packages / top).symlink_to(lent.locate_file(top))

    def run(self, program: str, *arguments: str | Path) -> list[str]:
        return subprocess.check_output([self._python, "-I", "-c", program, *arguments], text=True).split()


@pytest.fixture(scope="module")
def wheel(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return build(ROOT / "lite", "wheel", tmp_path_factory.mktemp("wheel"))


@pytest.fixture(scope="module")
def environment(wheel: Path, tmp_path_factory: pytest.TempPathFactory) -> Environment:
    environment = Environment(tmp_path_factory.mktemp("environment"))
    environment.pip("install", "--no-index", "--no-deps", "--no-compile", wheel)
    environment.lend("msgspec", "cronsim", "psycopg", "psycopg-binary", "typing-extensions")
    return environment


def test_requirements_equal_those_of_the_other_distributions() -> None:
    lite, full = (tomllib.loads((path / "pyproject.toml").read_text())["project"] for path in (ROOT / "lite", ROOT))
    assert set(lite["dependencies"]) <= set(full["dependencies"])
    assert lite["requires-python"] == full["requires-python"]
    assert lite["optional-dependencies"] == {extra: [requirement] for extra, requirement in EXTRAS.items()}


def test_wheel_is_small_and_imports_nothing_from_the_full_package(wheel: Path) -> None:
    files = read_wheel(wheel)
    assert wheel.stat().st_size < MAX_WHEEL_BYTES
    metadata = f"oneleader_lite-{oneleader.__version__}.dist-info"
    assert {name.partition("/")[0] for name in files} == {"oneleader_lite", metadata}
    assert [name for name, text in files.items() if re.search(rb"(?m)^\s*(from|import) oneleader\b", text)] == []


def test_wheel_has_the_code_of_every_runtime_module(wheel: Path) -> None:
    files = read_wheel(wheel)
    for path, text in relocate_modules(ROOT / "runtime", "oneleader_lite"):
        trees = ast.parse(files[f"oneleader_lite/runtime/{path}"]), ast.parse(text)
        if "/" in path:  # Only the public modules, which are at the top level, need their docstrings.
            for node in (node for tree in trees for node in ast.walk(tree)):
                if isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant):
                    node.value.value = ""
        assert ast.dump(trees[0]) == ast.dump(trees[1]), path


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_source_distribution_builds_the_same_wheel(wheel: Path, tmp_path: Path) -> None:
    shutil.unpack_archive(build(ROOT / "lite", "sdist", tmp_path / "sdist"), tmp_path / "unpacked")
    (project,) = (tmp_path / "unpacked").iterdir()
    assert read_wheel(build(project, "wheel", tmp_path / "wheel")) == read_wheel(wheel)


@pytest.mark.parametrize("store", [STORES[kind] for kind in ("file", "postgresql", "redis")], indirect=True)
def test_locks_and_claims_are_shared_with_the_full_package(environment: Environment, store: Store, name: str) -> None:
    with Lock(store.url, name, ttl=60), Once(store.url, name, per=LONG_SLOT):
        assert environment.run(USE_STORE, store.url, name) == ["True", "None", "ran"]


def test_every_export_imports_and_a_node_is_elected(environment: Environment, tmp_path: Path) -> None:
    output = environment.run(ELECT, tmp_path / "state", f"127.0.0.1:{free_ports(1)[0]}")
    assert output == ["True", *sorted(oneleader._EXPORTS)]


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_changing_one_distribution_leaves_the_other_intact(wheel: Path, file_url: str, tmp_path: Path) -> None:
    wheels = {"oneleader": build(ROOT, "wheel", tmp_path / "full"), "oneleader_lite": wheel}
    assert read_wheel(wheel).keys().isdisjoint(read_wheel(wheels["oneleader"]))
    environment = Environment(tmp_path / "environment")
    environment.lend("msgspec", "cronsim")
    install = "install", "--no-index", "--no-deps", "--no-compile"

    def hold_locks(*packages: str) -> list[str]:
        locks = ", ".join(f"{package}.Lock({file_url!r}, {package!r})" for package in packages)
        return environment.run(f"import {', '.join(packages)}\nwith {locks}: print('held')")

    environment.pip(*install, *wheels.values())
    for changed, other in (tuple(wheels), reversed(wheels)):
        environment.pip("uninstall", "--yes", changed)
        assert hold_locks(other) == ["held"]
        environment.pip(*install, wheels[changed])
    assert hold_locks(*wheels) == ["held"]


@pytest.mark.external("package-index")
def test_install_from_a_clone_adds_three_distributions(tmp_path: Path) -> None:
    environment = Environment(tmp_path / "environment")
    environment.pip("install", "--no-compile", ROOT / "lite")
    installed = [line.partition("==")[0] for line in environment.pip("list", "--format=freeze").split()]
    assert installed == ["cronsim", "msgspec", "oneleader-lite"]
    assert environment.run(ELECT, tmp_path / "state", f"127.0.0.1:{free_ports(1)[0]}")[0] == "True"
