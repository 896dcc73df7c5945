"""Every way to install Oneleader works beside a project that has packages of its own called `spec` and `runtime`, and
touches neither."""

import os
import shutil
import subprocess
import sys
import sysconfig
import tarfile
from dataclasses import dataclass
from pathlib import Path

import pytest

from tests.paths import ROOT

pytestmark = pytest.mark.slow

THEIRS = ("spec", "runtime")
GIT_FORMS = ("git", "zip", "clone", "clone without symlinks")
COMMANDS = {
    "check": ("raft", "--check", "quick"),
    "prove": ("raft", "--sizes", "3", "--quiet"),
    "generate": ("raft", "--out", "elector"),
    "compare": ("raft", "--nodes", "2,3", "--bounds", "term <= 1", "--trials", "10", "--samples", "100"),
}
OTHERS = {
    "bmc": ("raft", "--depth", "2"),
    "simulate": ("raft", "--runs", "2", "--seconds", "1"),
    "tune": ("raft", "--start", "150 ms", "--spread", "150 ms", "--heartbeat", "50 ms"),
    "demo": ("--plain", "--script", "wait"),
}


@dataclass(frozen=True)
class World:
    """A fresh environment that has packages of somebody else, and a folder with more of the same names."""

    folder: Path

    @property
    def python(self) -> str:
        return str(self.folder / "environment" / "bin" / "python")

    @property
    def packages(self) -> Path:
        return next((self.folder / "environment" / "lib").glob("python*")) / "site-packages"

    @property
    def elsewhere(self) -> Path:
        return self.folder / "elsewhere"

    def run(self, *command: str, status: int = 0, **environment: str) -> str:
        """What a command prints, with this environment's Python, in the other folder."""
        kept = {name: value for name, value in os.environ.items() if name != "PYTHONPATH"}
        done = subprocess.run(
            [self.python, *command],
            cwd=self.elsewhere,
            env={**kept, "ONELEADER_CACHE": str(self.folder.parent / "cache"), **environment},
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=600,
            check=False,
        )
        assert done.returncode == status, done.stdout + done.stderr
        return done.stdout

    def pip(self, *arguments: str) -> None:
        subprocess.run([sys.executable, "-m", "pip", "--quiet", "--python", self.python, *arguments], check=True)

    def lend_dependencies(self) -> None:
        """What Oneleader needs is taken from the environment that the tests run in, which saves a minute. Nothing that
        this one has itself is hidden by it."""
        (self.packages / "lent.pth").write_text(sysconfig.get_path("purelib") + "\n", encoding="utf-8")


@pytest.fixture
def world(tmp_path: Path) -> World:
    made = World(tmp_path)
    subprocess.run([sys.executable, "-m", "venv", "--without-pip", tmp_path / "environment"], check=True)
    for name in THEIRS:
        for place in (made.packages, made.elsewhere):
            (place / name).mkdir(parents=True)
            (place / name / "__init__.py").write_text(f"OWNER = {str(place)!r}\n", encoding="utf-8")
    return made


def built(target: str, folder: Path) -> Path:
    """The wheel or the sdist of this checkout."""
    subprocess.run(
        [sys.executable, "-m", "hatchling", "build", "-t", target, "-d", folder],
        cwd=ROOT,
        check=True,
        capture_output=True,
    )
    (made,) = folder.iterdir()
    return made


def stands_beside_theirs(world: World, **environment: str) -> None:
    """Both import, in either order, and each is its own."""
    for first, second in (("oneleader.spec.protocol", "spec"), ("spec", "oneleader.spec.protocol")):
        program = f"import {first}, {second}, runtime, oneleader.runtime; print(spec.OWNER, runtime.OWNER)"
        assert world.run("-c", program, **environment).split() == [str(world.elsewhere)] * 2


def is_gone(world: World) -> None:
    """Nothing of ours is left, and theirs is as it was."""
    assert not list(world.packages.glob("*oneleader*"))
    for name in THEIRS:
        (file,) = (world.packages / name).glob("*.py")
        assert file.read_text(encoding="utf-8") == f"OWNER = {str(world.packages)!r}\n"


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_wheel_coexists_with_packages_of_same_names(world: World) -> None:
    world.pip("install", "--no-deps", "--no-index", str(built("wheel", world.folder / "built")))
    world.lend_dependencies()
    stands_beside_theirs(world)
    assert "raft: holds within bounds" in world.run("-m", "oneleader", "check", "raft", "--check", "quick")
    copied = world.run("-m", "oneleader", "specs", "production", "--with", "witness", "--copy", "my.elect")
    assert "[given.witness]" in copied
    (world.packages / "lent.pth").unlink()
    world.pip("uninstall", "--yes", "oneleader")
    is_gone(world)


def install_form(form: str, world: World) -> dict[str, str]:
    """Installs one form, and says what else has to be in the environment for it."""
    folder = world.folder / "built"
    match form:
        case "checkout":
            return {"PYTHONPATH": str(ROOT)}
        case "editable":
            world.pip("install", "--no-deps", "--editable", str(ROOT))
        case "wheel" | "sdist":
            world.pip("install", "--no-deps", str(built(form, folder)))
        case "editable sdist":
            shutil.unpack_archive(built("sdist", folder), folder)
            (unpacked,) = (path for path in folder.iterdir() if path.is_dir())
            world.pip("install", "--no-deps", "--editable", str(unpacked))
        case "git":
            world.pip("install", "--no-deps", f"git+file://{ROOT}")
        case "zip":
            folder.mkdir()
            subprocess.run(["git", "-C", ROOT, "archive", "-o", folder / "source.zip", "HEAD"], check=True)
            world.pip("install", "--no-deps", str(folder / "source.zip"))
        case "clone" | "clone without symlinks":
            symlinks = f"core.symlinks={str(form == 'clone').lower()}"
            subprocess.run(["git", "clone", "--quiet", "-c", symlinks, ROOT, folder], check=True)
            world.pip("install", "--no-deps", str(folder))
        case _:
            raise AssertionError(form)
    return {}


@pytest.mark.external("git", "package-index")
@pytest.mark.parametrize("form", ["checkout", "editable", "wheel", "sdist", "editable sdist", *GIT_FORMS])
def test_every_install_method_runs_and_uninstalls_cleanly(form: str, world: World) -> None:
    if form in GIT_FORMS and not (ROOT / ".git").exists():
        pytest.skip("needs a git clone")
    environment = install_form(form, world)
    world.lend_dependencies()
    stands_beside_theirs(world, **environment)
    for command, arguments in COMMANDS.items():
        world.run("-m", "oneleader", command, *arguments, **environment)
    (world.packages / "lent.pth").unlink()
    if not environment:
        world.pip("uninstall", "--yes", "oneleader")
    is_gone(world)


@pytest.mark.external("package-index")
def test_plain_install_includes_dependencies_of_all_commands(world: World) -> None:
    """With the pip that Python itself has, and whatever releases are the newest."""
    world.run("-m", "ensurepip")
    world.run("-m", "pip", "--quiet", "install", str(ROOT))
    for command, arguments in {**COMMANDS, **OTHERS}.items():
        world.run("-m", "oneleader", command, *arguments)


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_sdist_has_no_duplicate_files(tmp_path: Path) -> None:
    with tarfile.open(built("sdist", tmp_path / "built")) as archive:
        names = [Path(name).name for name in archive.getnames()]
    assert names.count("raft.elect") == names.count("grammar.lark") == 1
