"""The size limit of the cache of compiled files."""

import os

import pytest

from oneleader.modelcheck.native.compilation import library_cache
from oneleader.modelcheck.native.compilation.library_cache import SCRATCH_PREFIX, find, store

FILE_BYTES, LIMIT_BYTES = 100, 3200


@pytest.fixture
def add(tmp_path, monkeypatch):
    """Return a function that stores file number N, last used N seconds after the epoch."""
    monkeypatch.setattr(library_cache, "MAX_CACHE_BYTES", LIMIT_BYTES)

    def add_file(number):
        built = tmp_path / "new.so"
        built.write_bytes(bytes(FILE_BYTES))
        os.utime(store(tmp_path, key(number), built), (number, number))

    return add_file


def key(number):
    return f"{number:032x}"


def test_cache_stays_within_its_limit(tmp_path, add):
    for number in range(100):
        add(number)
        assert sum(path.stat().st_size for path in tmp_path.iterdir()) <= LIMIT_BYTES
    assert all(find(tmp_path, key(number)) for number in range(75, 100))


def test_least_recently_used_file_is_evicted_first(tmp_path, add):
    for number in range(20):
        add(number)
    assert find(tmp_path, key(0))
    for number in range(20, 40):
        add(number)
    assert find(tmp_path, key(0))
    assert find(tmp_path, key(1)) is None


def test_eviction_spares_other_files(tmp_path, add):
    others = [tmp_path / name for name in ("resume.key", "grammar-0.tables", "libmine.so")]
    for path in others:
        path.write_bytes(bytes(LIMIT_BYTES))
        os.utime(path, (0, 0))
    for number in range(1, 50):
        add(number)
    assert all(path.exists() for path in others)


def test_only_stale_scratch_directories_are_removed(tmp_path, add):
    stale, fresh = tmp_path / f"{SCRATCH_PREFIX}stale123", tmp_path / f"{SCRATCH_PREFIX}fresh123"
    users = tmp_path / f"{SCRATCH_PREFIX}notes"
    for directory in (stale, fresh, users):
        directory.mkdir()
        (directory / "model.c").touch()
    os.utime(stale, (0, 0))
    os.utime(users, (0, 0))
    add(1)
    assert (stale.exists(), fresh.exists(), users.exists()) == (False, True, True)
