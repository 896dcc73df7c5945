"""Let the tests of the commands and of the API follow the plan that ships, with small numbers and with reuse."""

from pathlib import Path

import pytest

from oneleader.modelcheck.base.store import earlier_runs
from oneleader.modelcheck.search import reuse  # noqa: F401 (It copies REUSE_VARIABLE before the patch below.)
from tests.support.budgets import set_budgets

COMMAND_TESTS = (
    "tests/api/",
    "tests/cli/test_",
    *(f"tests/cli/{folder}/" for folder in ("checking", "proving", "reporting", "shared", "sizing")),
    *(f"tests/cli/nodes/test_{name}.py" for name in ("buildable", "generate", "preflight", "scope", "upgrade")),
    "tests/test_four_jobs.py",
)
"""The starts of the tests' IDs. The other tests of commands are about running nodes, editing and the output."""
OWN_REUSE_VARIABLE = "ONELEADER_TEST_REUSE"
"""Takes the place of `ONELEADER_REUSE` in this process. A new interpreter would use the machine's store, so it must
still find reuse turned off."""


def follows_shipped_plan(item: pytest.Item) -> bool:
    return item.nodeid.startswith(COMMAND_TESTS) and item.get_closest_marker("exhaustive") is None


def enable_shipped_plan(patch: pytest.MonkeyPatch, store: Path) -> None:
    set_budgets(patch, tests_randomly=True, walk_steps=20_000, timely_steps=2_000)
    patch.setattr(earlier_runs, "REUSE_VARIABLE", OWN_REUSE_VARIABLE)
    patch.setattr(earlier_runs, "cache_directory", lambda: store)
