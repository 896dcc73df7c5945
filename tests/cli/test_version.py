"""The package is whole: it imports, and its command starts."""

import importlib
import subprocess

import pytest
from packaging.version import Version

from oneleader import CORE_PACKAGES, __version__
from oneleader.runtime.base.version import RUNTIME_VERSION
from oneleader.runtime.transport.handshake import OLDEST_PEER_RELEASE
from tests.paths import ROOT
from tests.released.places import locate_wheel
from tests.support.commands import cli_command


@pytest.mark.parametrize("package", CORE_PACKAGES)
def test_core_package_imports(package: str) -> None:
    importlib.import_module(f"oneleader.{package}")


def test_version_option_prints_version() -> None:
    shown = subprocess.run(cli_command("--version"), capture_output=True, text=True, check=True, cwd=ROOT)
    assert shown.stdout.split() == ["oneleader", __version__]


def test_runtime_version_equals_project_version() -> None:
    assert __version__ == RUNTIME_VERSION


def test_oldest_peer_is_the_previous_release() -> None:
    previous = Version(locate_wheel("production").name.split("-")[1])
    assert Version(__version__).release > previous.release == OLDEST_PEER_RELEASE
