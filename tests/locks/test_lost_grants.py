"""Tokens keep rising in a store that has lost its last grants and claims."""

import shutil
from collections.abc import Callable
from datetime import UTC, datetime
from pathlib import Path

import psycopg
import pytest

from oneleader import Lock, Once
from tests.locks.stores_support import STORES, Store

pytestmark = pytest.mark.slow


def take_lock(url: str, name: str, hour: int) -> int:
    with Lock(url, name) as lease:
        return lease.token


def claim_slot(url: str, name: str, hour: int) -> int:
    with Once(url, name, per="1h", at=datetime(2020, 1, 1, hour, tzinfo=UTC)).claim_or_none() as claim:
        assert claim is not None
        return claim.token


@pytest.mark.parametrize("take", [take_lock, claim_slot])
def test_token_rises_after_the_directory_is_removed(
    file_url: str, tmp_path: Path, take: Callable[[str, str, int], int]
) -> None:
    before = take(file_url, "a", 1)
    shutil.rmtree(tmp_path / "locks")
    assert take(file_url, "a", 2) > before


@pytest.mark.parametrize("store", [STORES["postgresql"]], indirect=True)
@pytest.mark.parametrize(("take", "table"), [(take_lock, "oneleader_locks"), (claim_slot, "oneleader_jobs")])
def test_token_rises_on_a_server_that_missed_the_last_writes(
    store: Store, name: str, take: Callable[[str, str, int], int], table: str
) -> None:
    """The table goes back to an earlier state, as it does when an asynchronous standby is promoted."""
    take(store.url, name, 1)
    with psycopg.connect(store.url, autocommit=True) as connection:
        connection.execute(f"CREATE TEMPORARY TABLE standby AS TABLE {table}")
        missed = take(store.url, name, 2)
        connection.execute(f"DELETE FROM {table}; INSERT INTO {table} TABLE standby")
    assert take(store.url, name, 3) > missed
