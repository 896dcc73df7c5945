"""What tests of several folders ask for by name."""

from __future__ import annotations

import gc
import os
import signal
from collections.abc import Iterator

import pytest

from oneleader.modelcheck.native import build
from tests.support.profiles import register_profiles

# The commands print annotations in GitHub Actions, where these tests run too.
os.environ.pop("GITHUB_ACTIONS", None)
# No test may depend on what another one has checked or proved before.
os.environ["ONELEADER_REUSE"] = "0"

register_profiles()


@pytest.hookimpl(wrapper=True)
def pytest_collection() -> Iterator[None]:
    """What is made now stays to the end: half a million objects, among which no garbage need be looked for."""
    gc.disable()
    try:
        return (yield)
    finally:
        gc.collect()
        gc.freeze()
        gc.enable()


@pytest.fixture(scope="module")
def quickly_compiled(tmp_path_factory: pytest.TempPathFactory) -> Iterator[None]:
    """Each protocol is compiled for a few thousand states: what the compiler takes counts, not what it makes."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(build, "MAX_LEVEL", build.UNOPTIMISED)
        patch.setenv("ONELEADER_CACHE", str(tmp_path_factory.mktemp("cache")))
        yield


@pytest.fixture(autouse=True)
def default_sigint_handler() -> None:
    """Handle Ctrl-C normally. A background job starts with SIGINT ignored, and some commands ignore it as they exit."""
    signal.signal(signal.SIGINT, signal.default_int_handler)
