"""Calls that run in a daemon thread."""

import asyncio
import threading

import pytest

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread, start_in_thread


def test_run_in_daemon_thread_delivers_result_and_exception():
    async def main():
        thread = await run_in_daemon_thread(threading.current_thread, "worker")
        assert (thread.name, thread.daemon) == ("worker", True)
        with pytest.raises(ZeroDivisionError):
            await run_in_daemon_thread(lambda: 1 / 0, "worker")

    asyncio.run(main())


def test_work_that_outlasts_its_loop_logs_nothing(caplog):
    may_end = threading.Event()

    async def main():
        run_in_daemon_thread(may_end.wait, "outlasting")

    asyncio.run(main())
    thread = next(thread for thread in threading.enumerate() if thread.name == "outlasting")
    may_end.set()
    thread.join()
    assert caplog.records == []


def test_start_in_thread_runs_inline_only_if_allowed(monkeypatch):
    def refuse(thread):
        raise RuntimeError("can't start new thread")

    monkeypatch.setattr(threading.Thread, "start", refuse)
    inline = start_in_thread(threading.current_thread, "worker", may_run_inline=True)
    assert inline.result() is threading.current_thread()
    with pytest.raises(RuntimeError):
        start_in_thread(threading.current_thread, "worker")
