"""The wheel works at both ends of the ranges of versions that it declares."""

import os
import subprocess
import sys
from pathlib import Path

import pytest
from packaging.requirements import Requirement

from tests.paths import ROOT
from tests.support.commands import DEPRECATION_FILTERS
from tests.support.tools import NEWEST_PYTHON, OLDEST_PYTHON, PROJECT

pytestmark = [pytest.mark.slow, pytest.mark.real_solvers]

EXTRAS = ("certificates", "etcd", "figures", "metrics", "postgresql", "recheck", "zookeeper")
"""Ray and Zig are left out because of their size."""
JOBS = (
    "check my.elect --nodes 3 --no-progress",
    "generate my.elect --out elector --no-progress",
    "compare my.elect --nodes 3 --trials 10 --samples 100 --no-progress",
    "report my.elect --out report.html --no-progress",
    "report --check report.html --no-progress",
    "prove my.elect --nodes 3 --out proof --no-progress",
    "recheck proof --no-progress",
)
IMPORT_EVERYTHING = """
import importlib, pkgutil, oneleader
for module in pkgutil.walk_packages(oneleader.__path__, "oneleader."):
    try:
        module.name.endswith("__main__") or importlib.import_module(module.name)
    except ModuleNotFoundError as error:
        assert error.name == "ray", error
"""
TAKE_LOCKS = """
import asyncio, pathlib, oneleader

def lock():
    return oneleader.Lock(pathlib.Path("locks").resolve().as_uri(), "a", timeout=60)

async def nest():
    async with lock() as lease:
        try:
            async with lock():
                pass
        except RuntimeError:
            print(lease.token)

with lock() as lease:
    print(lease.token)
asyncio.run(nest())
"""


def run(*command: str | Path, cwd: Path) -> subprocess.CompletedProcess[str]:
    unset = ("PYTHONPATH", "PYTHONWARNINGS", "MAKEFLAGS")
    environment = {name: value for name, value in os.environ.items() if name not in unset}
    environment |= {"ONELEADER_CACHE": str(cwd / "cache"), "ONELEADER_REUSE": "1"}
    result = subprocess.run(command, cwd=cwd, env=environment, capture_output=True, text=True)
    assert result.returncode == 0, result.stdout + result.stderr
    return result


def list_lowest_versions() -> list[str]:
    optional = (text for extra in EXTRAS for text in PROJECT["optional-dependencies"][extra])
    pins = []
    for requirement in map(Requirement, (*PROJECT["dependencies"], *optional)):
        (lowest,) = (bound.version for bound in requirement.specifier if bound.operator == ">=")
        pins.append(f"{requirement.name}=={lowest}")
    return pins


def install_wheel(interpreter: Path | str, extras: tuple[str, ...], options: list[str], folder: Path) -> Path:
    """Install the wheel into a new environment, without `constraints.txt`, and return its interpreter."""
    run(sys.executable, "-m", "hatchling", "build", "-t", "wheel", "-d", folder, cwd=ROOT)
    (wheel,) = folder.glob("*.whl")
    run(interpreter, "-m", "venv", "environment", cwd=folder)
    python = folder / "environment" / "bin" / "python"
    run(python, "-m", "pip", "install", "--quiet", "--no-compile", *options, f"{wheel}[{','.join(extras)}]", cwd=folder)
    return python


def run_jobs(command: list[Path | str], jobs: tuple[str, ...], folder: Path) -> None:
    for job in jobs:
        stderr = run(*command, "-m", "oneleader", *job.split(), cwd=folder).stderr
        assert "warning" not in stderr.lower() and "deprecat" not in stderr.lower(), job


def install_and_use(interpreter: Path, pins: list[str], folder: Path) -> None:
    python = install_wheel(interpreter, EXTRAS, ["--only-binary", ":all:", *pins], folder)
    run(python, "-c", IMPORT_EVERYTHING, cwd=folder)
    locks = run(python, "-c", TAKE_LOCKS, cwd=folder)
    first, second = map(int, locks.stdout.split())
    assert (second, locks.stderr) == (first + 1, "")
    plot = "compare my.elect --nodes 3 --trials 10 --samples 100 --plot plot.svg --no-progress"
    run_jobs([python], ("specs production --copy my.elect", *JOBS, plot), folder)


@pytest.mark.external("package-index")
def test_installation_from_the_readme_does_the_four_jobs(tmp_path: Path) -> None:
    """Python hides a dependency's deprecation warnings by default, although they announce the next failure."""
    assert "pip install --prefer-binary '.[recheck]'" in (ROOT / "README.md").read_text(encoding="utf-8")
    python = install_wheel(sys.executable, ("recheck",), ["--prefer-binary"], tmp_path)
    options = [f"-W{rule}" for rule in DEPRECATION_FILTERS]
    run_jobs([python, *options], ("specs raft --copy my.elect", *JOBS), tmp_path)


@pytest.mark.external("oldest-python", "package-index")
def test_lowest_declared_versions_work(tmp_path: Path) -> None:
    install_and_use(OLDEST_PYTHON, list_lowest_versions(), tmp_path)


@pytest.mark.external("newest-python", "package-index")
def test_newest_versions_work(tmp_path: Path) -> None:
    install_and_use(NEWEST_PYTHON, [], tmp_path)


@pytest.mark.external("newest-python", "package-index")
@pytest.mark.parametrize("pins_have_wheels", [True, False])
def test_make_installs_from_wheels_on_the_newest_python(pins_have_wheels: bool, tmp_path: Path) -> None:
    """An old pin on this Python stands for the current pins on a future one."""
    variables = [f"PYTHON={NEWEST_PYTHON}", f"VENV={tmp_path}", "CC=false", "CXX=false"]
    if not pins_have_wheels:
        variables.append("PINNED=$(PIP) numpy==1.26.0")
    output = run("make", "setup", *variables, cwd=ROOT).stdout
    assert ("install.log" not in output) == pins_have_wheels
    run(tmp_path / "bin" / "python", "-c", "import numpy, oneleader", cwd=tmp_path)
