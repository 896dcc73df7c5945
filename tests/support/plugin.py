"""The pytest plugin behind the markers and options that CONTRIBUTING.md describes."""

from __future__ import annotations

import argparse
import hashlib
import re
from collections import defaultdict

import pytest

from tests.support import tools
from tests.support.profiles import follow_seed


def pytest_addoption(parser: pytest.Parser) -> None:
    parser.addoption("--exhaustive", action="store_true", help="also run the longest tests, and all sampled cases")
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


def pytest_collection_modifyitems(config: pytest.Config, items: list[pytest.Item]) -> None:
    """Apply `--shard`. A test's shard depends only on its ID, so machines agree even if they collect other tests."""
    if (shard := config.getoption("shard")) is None:
        return
    number, count = shard
    kept, dropped = [], []
    for item in items:
        digest = int.from_bytes(hashlib.sha256(item.nodeid.encode()).digest())
        (kept if digest % count == number - 1 else dropped).append(item)
    config.hook.pytest_deselected(items=dropped)
    items[:] = kept


@pytest.hookimpl(wrapper=True)
def pytest_pycollect_makeitem(collector: pytest.Collector) -> object:
    """Apply the markers that concern all cases of a function, before `-m` or a node ID selects among them."""
    collected = yield
    if not isinstance(collected, list):
        return collected
    cases = [item for item in collected if isinstance(item, pytest.Function)]
    if not cases:
        return collected
    _mark_slow_cases(cases)
    if collector.config.getoption("exhaustive"):
        return collected
    if cases[0].get_closest_marker("exhaustive"):
        return []
    marker = cases[0].get_closest_marker("sampled")
    return collected if marker is None else _sample(cases, *marker.args)


def _case_id(case: pytest.Function) -> str:
    return case.name.removeprefix(case.originalname)[1:-1]


def _mark_slow_cases(cases: list[pytest.Function]) -> None:
    """Apply `slow_for`, `slow_except` and `slow_beyond`."""
    if marker := cases[0].get_closest_marker("slow_beyond"):
        (count,) = marker.args
        for case in cases[count:]:
            case.add_marker(pytest.mark.slow)
    named: dict[str, set[str]] = defaultdict(set)
    for name in ("slow_for", "slow_except"):
        for marker in cases[0].iter_markers(name):
            named[name].update(marker.args)
    # A module that imports a test can run it with other cases.
    is_imported = cases[0].function.__module__ != cases[0].module.__name__
    if not is_imported and (unknown := set().union(*named.values()) - set(map(_case_id, cases))):
        raise pytest.Collector.CollectError(f"{cases[0].originalname} has no case {sorted(unknown)[0]!r}")
    for case in cases:
        if _case_id(case) in named["slow_for"] or (named["slow_except"] and _case_id(case) not in named["slow_except"]):
            case.add_marker(pytest.mark.slow)


def _sample(cases: list[pytest.Function], count: int) -> list[pytest.Function]:
    """Keep the fast cases and `count` slow ones, chosen by a hash so that every run has the same ones."""
    others = [case for case in cases if case.get_closest_marker("slow")]
    others.sort(key=lambda case: hashlib.sha256(case.name.encode()).digest())
    dropped = set(others[count:])
    return [case for case in cases if case not in dropped]


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item: pytest.Item) -> None:
    for marker in item.iter_markers("external"):
        for tool in marker.args:
            if tools.is_installed(tool):
                continue
            if item.config.getoption("require_tools") and tool not in tools.UNPACKAGED:
                pytest.fail(f"{tool} is not installed", pytrace=False)
            pytest.skip(f"{tool} is not installed")
