"""A body of a leadership, and its cancellation."""

import asyncio
import contextlib

import pytest

from oneleader.runtime.node.term import Term


class Losing:
    """What a term needs of a node; `lose` is what a service may do to it by what it asks for."""

    def __init__(self) -> None:
        self.loop = asyncio.get_running_loop()
        self.leads: int | None = 3
        self.terms: list[Term] = []
        self.went_on: list[Term] = []

    def token(self) -> int | None:
        return self.leads

    def watch(self, term: Term) -> None:
        self.terms.append(term)

    def unwatch(self, term: Term) -> None:
        self.terms = [one for one in self.terms if one is not term]

    async def changed(self) -> None:
        raise NotImplementedError

    async def left(self, term: Term) -> None:
        """The leadership was lost before."""
        raise NotImplementedError

    def overdue(self, term: Term) -> None:
        self.went_on.append(term)

    def leads_with(self, token: int) -> bool:
        return self.leads == token

    def lose(self) -> None:
        self.leads = None
        self.terms = [term for term in self.terms if term.still(None)]


@pytest.mark.parametrize("from_outside", [False, True])
def test_losing_leadership_at_block_end_leaks_no_cancellation(from_outside: bool) -> None:
    async def main() -> str:
        node = Losing()
        try:
            async with Term(node):
                node.lose()
                if from_outside:
                    task = asyncio.current_task()
                    assert task is not None
                    task.cancel()
            await asyncio.sleep(0)
        except asyncio.CancelledError:
            return "cancelled"
        return "goes on"

    assert asyncio.run(main()) == ("cancelled" if from_outside else "goes on")


def test_block_ignoring_cancellation_is_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.runtime.node.term.OVERDUE_SECONDS", 0.0)

    async def main() -> None:
        node = Losing()
        term = Term(node)
        async with term:
            node.lose()
            while not node.went_on:
                with contextlib.suppress(asyncio.CancelledError):
                    await asyncio.sleep(0.001)
        assert node.went_on == [term]

    asyncio.run(main())


def test_promptly_cancelled_block_is_not_reported(monkeypatch: pytest.MonkeyPatch) -> None:
    async def main() -> None:
        node = Losing()
        monkeypatch.setattr("oneleader.runtime.node.term.OVERDUE_SECONDS", 0.0)
        async with Term(node):
            node.lose()
            await asyncio.sleep(3600)
        await asyncio.sleep(0.01)
        assert not node.went_on

    asyncio.run(main())
