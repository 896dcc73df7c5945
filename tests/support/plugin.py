"""The pytest plugin behind the markers and options that tests/README.md describes."""

import argparse
import hashlib
import re
from pathlib import Path

import pytest

from tests.support import tools
from tests.support.profiles import follow_seed
from tests.support.tiers import is_exhaustive_case, is_slow_module, iter_mistakes

TIER_MISTAKES = pytest.StashKey[list[str]]()
"""What is wrong with the markers of the collected tests."""


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--fast", action="store_true", help="do not collect the modules that are marked as slow")
    parser.addoption("--exhaustive", action="store_true", help="also run the tests that the default suites omit")
    parser.addoption("--require-tools", action="store_true", help="fail a test whose external tool is missing")
    parser.addoption("--shard", type=_parse_shard, metavar="K/N", help="run only the K-th of N parts of the tests")


def _parse_shard(text: str) -> tuple[int, int]:
    match = re.fullmatch(r"([0-9]+)/([0-9]+)", text)
    if match is None or not 1 <= int(match[1]) <= int(match[2]):
        raise argparse.ArgumentTypeError(f"invalid shard {text!r} (examples: '1/4', '4/4')")
    return int(match[1]), int(match[2])


@pytest.hookimpl(trylast=True)  # Hypothesis's own plugin loads the profile first.
def pytest_configure(config: pytest.Config) -> None:
    if config.getoption("hypothesis_seed", None) is not None:
        follow_seed()


def pytest_terminal_summary(terminalreporter: pytest.TerminalReporter, config: pytest.Config) -> None:
    if (seed := config.getoption("hypothesis_seed", None)) is not None:
        terminalreporter.write_line(f"To repeat this run's examples, pass SEED={seed} to the same make target.")


def pytest_ignore_collect(collection_path: Path, config: pytest.Config) -> bool | None:
    """Apply `--fast`. Returning False would override pytest's own reasons to ignore a path."""
    return (config.getoption("fast") and is_slow_module(collection_path)) or None


@pytest.hookimpl(tryfirst=True)  # The markers must be in place before `-m` selects by them.
def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Mark the cases that their functions leave to the exhaustive tier, and apply `--exhaustive` and `--shard`."""
    kept, dropped = [], []
    for item in items:
        if is_exhaustive_case(item):
            item.add_marker("exhaustive")
        (kept if _is_in_suite(item) and _is_in_shard(item) else dropped).append(item)
    config.stash[TIER_MISTAKES] = list(iter_mistakes(items, config.args))
    config.hook.pytest_deselected(items=dropped)
    items[:] = kept


def _is_in_suite(item: pytest.Item) -> bool:
    config = item.config
    return config.getoption("exhaustive") or item.nodeid in config.args or not item.get_closest_marker("exhaustive")


def _is_in_shard(item: pytest.Item) -> bool:
    """A test's shard depends only on its ID, so machines agree even if they collect other tests."""
    number, count = item.config.getoption("shard") or (1, 1)
    return int.from_bytes(hashlib.sha256(item.nodeid.encode()).digest()) % count == number - 1


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    for marker in item.iter_markers("external"):
        for tool in marker.args:
            if tools.is_installed(tool):
                continue
            if item.config.getoption("require_tools") and tool not in tools.UNPACKAGED:
                pytest.fail(f"{tool} is not installed", pytrace=False)
            pytest.skip(f"{tool} is not installed")
