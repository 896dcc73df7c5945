"""What is finished is not done again; all else is."""

import errno
import os
from io import FileIO

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.base.store import result_cache
from oneleader.modelcheck.base.store.result_cache import (
    NO_CACHE,
    CacheEntry,
    CacheInUseError,
    ResultCache,
    open_result_cache,
)
from oneleader.modelcheck.proof.trusted.parallel import map_forked

SECRET = b"mine"


@pytest.fixture
def file(tmp_path):
    return tmp_path / "pieces"


def list_recomputed(file, numbers, secret=SECRET, about="squares"):
    """Of which numbers the square is worked out. That of 0 is never final."""
    asked = []

    def squares(some):
        asked.extend(some)
        return [one * one for one in some]

    with open_result_cache(file, secret) as cache:
        assert list(cache.map(about, numbers, squares, bool)) == [one * one for one in numbers]
    return asked


def test_only_missing_or_non_final_results_are_recomputed(file):
    assert list_recomputed(file, [0, 2, 4]) == [0, 2, 4]
    assert list_recomputed(file, [0, 1, 2, 3, 4]) == [0, 1, 3]
    assert list_recomputed(file, [2], about="other squares") == [2]


def test_truncated_cache_keeps_complete_entries(file):
    list_recomputed(file, [1, 2])
    whole = file.read_bytes()
    for end in range(0, len(whole), 29):
        file.write_bytes(whole[:end])
        assert list_recomputed(file, [1, 2]) == ([1, 2] if end < len(whole) // 2 else [2])
        assert list_recomputed(file, [1, 2]) == []


def test_tampered_or_foreign_entries_are_recomputed(file):
    list_recomputed(file, [2, 3])
    file.write_bytes(file.read_bytes().removesuffix(b"9") + b"8")
    assert list_recomputed(file, [2, 3]) == [3]
    assert list_recomputed(file, [2, 3], b"theirs") == [2, 3]


def test_forked_process_cannot_use_open_cache(file):
    def tried(_):
        with pytest.raises(CacheInUseError), open_result_cache(file, SECRET):
            pass
        return cache.is_active

    with open_result_cache(file, SECRET) as cache:
        assert map_forked(tried, [0], DEFAULT_RUN) == [False]


def test_full_disk_is_recorded_without_raising(file):
    class Full(FileIO):
        def write(self, _):
            raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))

    with Full(file, "a+") as full:
        cache = ResultCache(full, SECRET)
        cache.add("key", b"1")
    assert (cache.added_count, cache.write_error) == (0, os.strerror(errno.ENOSPC))


def test_compute_cached_accepts_any_value_without_a_cache():
    assert NO_CACHE.compute(print, lambda: print) is print


@pytest.mark.parametrize(("seconds", "meanwhile"), [(1e9, 0), (-1.0, 3)])
def test_long_work_is_checkpointed_periodically_and_on_exit(file, monkeypatch, seconds, meanwhile):
    monkeypatch.setattr(result_cache, "CHECKPOINT_INTERVAL_SECONDS", seconds)
    with (
        open_result_cache(file, SECRET) as cache,
        CacheEntry(cache, "counting").save_periodically(iter(range(9)).__next__) as reached,
    ):
        for _ in range(3):
            reached()
        assert cache.added_count == meanwhile
    with open_result_cache(file, SECRET) as cache:
        assert CacheEntry(cache, "counting").found == (2,)
