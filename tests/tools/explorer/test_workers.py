"""Processes for tasks: they answer, they can be ended, and another one is ready."""

import msgspec
import pytest

from oneleader.tools.explorer.schema import Progress, Rejection, SearchResult, WorkerMessage
from oneleader.tools.explorer.tasks import Task
from oneleader.tools.explorer.workers import Workers
from tests.tools.explorer.specs import settings

pytestmark = pytest.mark.slow


def decode_messages(lines: list[bytes]) -> list[object]:
    return [msgspec.json.decode(line, type=WorkerMessage) for line in lines]


def test_idle_worker_is_reused_for_successive_tasks() -> None:
    workers = Workers()
    worker = workers.take()
    for within, expected in (("3 nodes, trem <= 2", Rejection), ("2 nodes, term <= 1", SearchResult)):
        task = Task(kind="check", settings=settings("vote_forgotten", within=within))
        *before, last = decode_messages(list(worker.run_task(msgspec.json.encode(task))))
        assert isinstance(last, expected) and all(isinstance(one, Progress) for one in before)
    workers.release(worker, idle=True)
    assert workers.take() is worker
    workers.close()


def test_busy_worker_is_terminated_on_release() -> None:
    workers = Workers()
    worker = workers.take()
    task = Task(kind="check", settings=settings("production", within="5 nodes, term <= 3"))
    answers = worker.run_task(msgspec.json.encode(task))
    assert isinstance(decode_messages([next(answers)])[0], Progress)
    workers.release(worker, idle=False)
    assert list(answers) == []
    assert workers.take() is not worker
    workers.close()
