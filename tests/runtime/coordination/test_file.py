"""The `file://` back end. `test_contract.py` also runs the contract's faults against it, through `file_server.py`."""

import asyncio
from pathlib import Path
from types import SimpleNamespace

import pytest

from oneleader.runtime.coordination.addresses import service_at
from oneleader.runtime.coordination.file import FileRecord
from oneleader.runtime.coordination.service import LockService, UnavailableError
from tests.runtime.coordination.test_contract import (  # noqa: F401
    test_acquire_is_idempotent_for_holder,
    test_close_releases_lock,
    test_concurrent_acquires_have_one_winner,
    test_different_locks_are_independent,
    test_lock_is_mutually_exclusive,
    test_reacquire_after_expiry_gets_higher_token,
    test_renew_accepts_only_current_grant,
    test_stale_release_does_not_affect_own_next_grant,
    test_tokens_increase_across_short_lived_clients,
    test_waiter_is_notified_of_expiry,
    test_waiter_is_notified_of_release,
)
from tests.runtime.coordination.worlds import World


@pytest.fixture
def world(tmp_path: Path) -> World:
    def make(_: int, name: str, timeout: float) -> LockService:
        return service_at((tmp_path / "new dir" / "locks").as_uri(), "test", timeout, None, lock=name)

    return World("file", SimpleNamespace(port=0), make, short=0.2, long=60)


async def test_swap_rejects_stale_version_even_with_equal_text(tmp_path: Path) -> None:
    record = FileRecord(tmp_path, "a", "lock")
    empty = await record.read()
    assert sorted(await asyncio.gather(*(record.swap(empty, "x") for _ in range(4)))) == [False] * 3 + [True]
    stale = await record.read()
    assert await record.swap(stale, "x")
    assert not await record.swap(stale, "y")
    assert len(list(tmp_path.rglob("*"))) == 3


async def test_value_of_crashed_writer_is_ignored_and_removed(tmp_path: Path) -> None:
    record = FileRecord(tmp_path, "a", "lock")
    await record.swap(await record.read(), "x")
    (tmp_path / "a.lock" / "2-ff.json").write_text("torn")
    assert (await record.read()).text == "x"
    assert await record.swap(await record.read(), "y")
    assert not (tmp_path / "a.lock" / "2-ff.json").exists()


@pytest.mark.parametrize("suffix", ["head", "json"])
async def test_damaged_record_is_not_treated_as_empty(tmp_path: Path, suffix: str) -> None:
    record = FileRecord(tmp_path, "a", "lock")
    await record.swap(await record.read(), "x")
    next(tmp_path.rglob(f"*.{suffix}")).unlink()
    with pytest.raises(UnavailableError, match="damaged"):
        await record.read()


async def test_any_name_stays_inside_the_directory(tmp_path: Path) -> None:
    names = ["..", "../a", "/a", "%2Fa", "é" * 300, "é" * 301]
    for name in names:
        record = FileRecord(tmp_path / "locks", name, "lock")
        assert await record.swap(await record.read(), "x")
    assert [path.name for path in tmp_path.iterdir()] == ["locks"]
    assert len(list((tmp_path / "locks").iterdir())) == len(names)
