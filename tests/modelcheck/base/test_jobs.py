"""Background jobs, the cores that they share, and CPU budgets."""

import ctypes
import os
import signal
import struct
import threading
import time
from types import SimpleNamespace

import pytest

from oneleader.modelcheck.base import cpu_budget, jobs, process_times
from oneleader.modelcheck.base.cores import count_default_jobs, count_usable_cores
from oneleader.modelcheck.base.executor import process_pool
from oneleader.modelcheck.base.run import OutOfTimeError, RunContext

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=3)


@pytest.fixture(autouse=True)
def _ignore_threads_of_other_tests(monkeypatch):
    monkeypatch.setattr(jobs, "is_only_thread", lambda: True)


def wait_forever(emit, _):
    emit(os.getpid())
    while True:
        time.sleep(0.01)


def spin(run=RUN):
    while True:
        run.check()


class UnloadableError(Exception):
    def __init__(self, first, second):
        super().__init__(first + second)


@pytest.mark.parametrize(
    ("error", "received"), [(None, type(None)), (KeyError(), KeyError), (UnloadableError(1, 2), ChildProcessError)]
)
def test_job_delivers_results_progress_and_its_error(error, received):
    def work(emit, run):
        emit(1)
        run.report("halfway")
        emit(2)
        if error is not None:
            raise error

    lines, threads = [], set(threading.enumerate())
    with jobs.start_job(work, RunContext(report=lines.append)) as job:
        assert set(threading.enumerate()) <= threads
        assert (list(job.follow(RUN)), lines, type(job.error)) == ([1, 2], ["halfway"], received)


def test_jobs_share_the_free_cores_and_end_with_their_blocks():
    with jobs.start_on_free_core(wait_forever, RUN) as first, jobs.start_on_free_core(wait_forever, RUN) as second:
        with jobs.start_on_free_core(wait_forever, RUN) as third:
            assert third is None
        os.kill(next(second.follow(RUN)), signal.SIGKILL)
        assert (list(second.follow(RUN)), jobs.has_free_core(RUN)) == ([], True)
        process_id = next(first.follow(RUN))
    with pytest.raises(ProcessLookupError):
        os.kill(process_id, 0)


def test_job_that_unwinds_cleans_up(tmp_path, monkeypatch):
    def work(emit, run):
        try:
            wait_forever(emit, run)
        finally:
            (tmp_path / "cleaned").touch()

    monkeypatch.setattr(jobs, "UNWIND_SECONDS", 600.0)
    with jobs.start_job(work, RUN, unwinds=True) as job:
        next(job.follow(RUN))
    assert (tmp_path / "cleaned").exists()


def test_job_inherits_the_cpu_budget():
    with jobs.start_job(lambda _, run: spin(run), RUN.within_cpu(0.02)) as job:
        assert (list(job.follow(RUN)), type(job.error)) == ([], OutOfTimeError)


def test_cpu_budget_counts_pool_workers(monkeypatch):
    monkeypatch.setattr(time, "process_time", lambda: 0.0)
    run = RUN.within_cpu(0.03)
    with process_pool(1, run=run) as pool, pytest.raises(OutOfTimeError):
        run.wait(pool.submit(spin))
    monkeypatch.setattr(cpu_budget, "MEASURE_INTERVAL_SECONDS", 0.0)
    monkeypatch.setattr(cpu_budget, "read_cpu_seconds", lambda _: 1e6)  # Another process has got the worker's ID.
    assert -1000 < run.cpu_limits[0].seconds_left <= 0


def test_cpu_time_is_converted_from_the_ticks_of_macos(monkeypatch):
    def read_usage(process_id, flavor, usage):
        ctypes.memmove(usage, struct.pack("16s10Q", b"", 24_000_000, 12_000_000, *[7] * 8), 96)
        return 0 if (process_id, flavor) == (42, 0) else -1

    def read_timebase(timebase):
        timebase[:] = 125, 3
        return 0

    library = SimpleNamespace(proc_pid_rusage=read_usage, mach_timebase_info=read_timebase)
    monkeypatch.setattr(process_times, "_load_c_library", lambda: library)
    assert [process_times.read_cpu_seconds(process_id) for process_id in (42, 43)] == [1.5, 0.0]


@pytest.mark.parametrize(
    ("group", "files", "expected"),
    [
        ("", {}, 8),
        ("0::/", {"cpu.max": "max 100000"}, 8),
        ("0::/pod/app", {"pod/cpu.max": "150000 100000", "pod/app/cpu.max": "400000 100000"}, 2),
        ("0::/hidden", {"cpu.max": "10000 100000"}, 1),
        ("3:cpu,cpuacct:/", {"cpu/cpu.cfs_quota_us": "300000", "cpu/cpu.cfs_period_us": "100000"}, 3),
        ("3:cpu:/", {"cpu/cpu.cfs_quota_us": "-1", "cpu/cpu.cfs_period_us": "100000"}, 8),
    ],
)
def test_usable_cores_follow_the_affinity_and_the_quotas(group, files, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(os, "cpu_count", lambda: 64)
    monkeypatch.setattr(os, "process_cpu_count", lambda: 8)
    contents = {"proc/self/cgroup": group} | {f"sys/fs/cgroup/{name}": text for name, text in files.items()}
    for name, text in contents.items():
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text + "\n")
    assert count_usable_cores(tmp_path) == expected


@pytest.mark.parametrize(("mebibytes", "expected"), [(100, 1), (1024, 2), (65_536, 16)])
def test_default_jobs_fit_the_free_memory(mebibytes, expected, tmp_path, monkeypatch):
    monkeypatch.setattr(os, "process_cpu_count", lambda: 16)
    (tmp_path / "proc").mkdir()
    (tmp_path / "proc/meminfo").write_text(f"MemAvailable: {mebibytes * 1024} kB\n")
    assert count_default_jobs(tmp_path) == expected
