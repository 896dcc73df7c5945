"""The warning about a leadership block that returns at once."""

import asyncio
import contextlib
import math
import warnings
from collections.abc import Callable
from pathlib import Path

import pytest

from oneleader.generated.raft.node import PROCESS
from oneleader.runtime.hosting.threads import Election, leadership
from oneleader.runtime.node.api import Node, open_node
from oneleader.runtime.node.term import Term
from tests.runtime.node_support import LONG, SECONDS, founded

THRESHOLD = "oneleader.runtime.node.term.IMMEDIATE_RETURN_SECONDS"


@pytest.fixture(autouse=True)
def every_return_is_immediate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(THRESHOLD, math.inf)


def make_leader(node: Node) -> None:
    """Make a node lead without an election."""
    node.replica._token = 3
    node.replica.leads_until = lambda: math.inf  # type: ignore[method-assign]
    node.check_leadership()


def run_blocks(folder: Path, ports: list[int], body: Callable[[Node, Term], object]) -> list[warnings.WarningMessage]:
    """Run `body` in two successive leadership blocks of one node, and return the warnings."""

    async def main() -> None:
        async with open_node(founded(folder, ports, 1, LONG), PROCESS) as node:
            for _ in range(2):
                make_leader(node)
                term = await anext(node.leadership())
                with contextlib.suppress(ZeroDivisionError):
                    async with term:
                        body(node, term)
                assert (node.token() is not None) == term.kept

    with warnings.catch_warnings(record=True) as caught:
        warnings.simplefilter("always", RuntimeWarning)
        asyncio.run(main())
    return caught


def test_immediate_return_warns_once_at_the_callers_block(tmp_path: Path, ports: list[int]) -> None:
    (warning,) = run_blocks(tmp_path, ports, lambda node, term: None)
    assert (warning.category, warning.filename) == (RuntimeWarning, __file__)
    assert "term.keep()" in str(warning.message)
    assert "call node.resign()" in str(warning.message)


@pytest.mark.parametrize(
    "body",
    [lambda node, term: term.keep(), lambda node, term: node.resign(), lambda node, term: 1 / 0],
    ids=["keep", "resign", "exception"],
)
def test_explicit_exit_does_not_warn(body: Callable[[Node, Term], object], tmp_path: Path, ports: list[int]) -> None:
    assert run_blocks(tmp_path, ports, body) == []


def test_block_that_outlasts_the_threshold_does_not_warn(
    tmp_path: Path, ports: list[int], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(THRESHOLD, 0.0)
    assert run_blocks(tmp_path, ports, lambda node, term: None) == []


def test_thread_block_warns_in_the_callers_thread(tmp_path: Path, ports: list[int]) -> None:
    with Election(founded(tmp_path, ports, 1, LONG), PROCESS) as election:
        election.call(make_leader)
        with pytest.warns(RuntimeWarning, match=r"leading\.keep\(\)") as caught, election.leadership(SECONDS):
            pass
        assert [warning.filename for warning in caught] == [__file__]
        assert "election.call(Node.resign)" in str(caught[0].message)
        assert election.token() is None


def test_thread_block_can_keep_or_resign_without_warning(tmp_path: Path, ports: list[int]) -> None:
    with Election(founded(tmp_path, ports, 1, LONG), PROCESS) as election:
        election.call(make_leader)
        with election.leadership(SECONDS) as leading:
            leading.keep()
        assert election.token() == 3
        with election.leadership(SECONDS):
            election.call(Node.resign)
        assert election.token() is None


def test_one_shot_leadership_does_not_warn(tmp_path: Path, ports: list[int], monkeypatch: pytest.MonkeyPatch) -> None:
    start = Election.start

    def start_as_leader(election: Election) -> None:
        start(election)
        election.call(make_leader)

    monkeypatch.setattr(Election, "start", start_as_leader)
    with leadership(founded(tmp_path, ports, 1, LONG), PROCESS, SECONDS) as leading:
        assert leading.token == 3
