"""The directories that hold the fixtures of each release."""

import atexit
import os
import shutil
import tempfile
from functools import cache
from pathlib import Path

AB86A01 = Path(__file__).parent / "ab86a01"
DEBF372C = Path(__file__).parent / "debf372c"
V0_2_0 = Path(__file__).parent / "5a99942a"
V0_3_0 = Path(__file__).parent / "b9ec1d80"
V0_4_0 = Path(__file__).parent / "9adcd0a1"
V0_5_0 = Path(__file__).parent / "155e2718"
V0_6_0 = Path(__file__).parent / "86365778"
V0_7_0 = Path(__file__).parent / "e09938cc"
V0_8_0 = Path(__file__).parent / "3831fd6d"
V0_9_0 = Path(__file__).parent / "0e817070"
V0_10_0 = Path(__file__).parent / "20c0eb6d"
RELEASES = (AB86A01, DEBF372C, V0_2_0, V0_3_0, V0_4_0, V0_5_0, V0_6_0, V0_7_0, V0_8_0, V0_9_0, V0_10_0)
PREVIOUS = RELEASES[-1]
"""The only release whose programs run beside today's."""


def locate_nodes(release):
    """Return the directory with the state files and traces that a release's nodes wrote."""
    archive = release / "nodes.tar.xz"
    return extract(archive) if archive.exists() else release


def locate_programs():
    """Return the directory with the previous release's wheels, from which its `Lock` and `Once` can be imported too."""
    return extract(PREVIOUS / "programs.tar.xz")


def locate_wheel(protocol):
    (wheel,) = locate_programs().glob(f"{protocol}_election-*.whl")
    return wheel


def make_environment(path):
    """Return the environment for a program that imports from `path`. Compiling would take most of its time."""
    unpacked = extract(Path(path)) if path.endswith(".whl") else path  # Python keeps no bytecode for a wheel.
    return {**os.environ, "PYTHONPATH": str(unpacked), "PYTHONDONTWRITEBYTECODE": ""}


@cache
def extract(archive):
    directory = Path(tempfile.mkdtemp(prefix="released-"))
    atexit.register(shutil.rmtree, directory, ignore_errors=True)
    if archive.suffix == ".whl":
        shutil.unpack_archive(archive, directory, "zip")
    else:
        shutil.unpack_archive(archive, directory)
    return directory
