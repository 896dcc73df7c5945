"""Repeated claims and grants leave no objects behind."""

import asyncio
import itertools
from datetime import UTC, datetime, timedelta

import pytest

from oneleader import Lock, Once
from tests.support.live_objects import assert_no_leak, repeat

pytestmark = pytest.mark.slow


@repeat(150, 5_000)
@pytest.mark.parametrize("guarantee", ["at-most-once", "at-least-once"])
def test_claims(store, name, guarantee, times):
    slots = (datetime(2020, 1, 1, tzinfo=UTC) + timedelta(hours=hour) for hour in itertools.count())

    async def run_job():
        async with Once(store.url, name, per="1h", at=next(slots), guarantee=guarantee) as claim:
            assert claim is not None

    asyncio.run(assert_no_leak(run_job, times))


@repeat(150, 5_000)
def test_grants(store, name, times):
    async def hold():
        async with Lock(store.url, name) as lease:
            assert lease.token > 0

    asyncio.run(assert_no_leak(hold, times))


def test_leak_of_plain_values_is_noticed():
    kept = {}

    async def leak():
        kept[len(kept)] = 0

    with pytest.raises(pytest.fail.Exception, match="entries"):
        asyncio.run(assert_no_leak(leak, 150))
