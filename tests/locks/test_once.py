"""`oneleader.Once`: its three guarantees, clock skew and the removal of old claims."""

import asyncio
import contextlib
import inspect
import secrets
import signal
import time
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from datetime import UTC, datetime, timedelta, timezone

import psycopg
import pytest

from oneleader import (
    Claim,
    ClaimLostError,
    ClockSkewError,
    JobSkippedError,
    Once,
    RejectedError,
    Skip,
    UnavailableError,
)
from oneleader.locks.claims import MAX_CLAIMS, JobClaims, SlotStatus
from oneleader.runtime.coordination.common.records import Snapshot
from oneleader.runtime.coordination.file import FileRecord
from tests.locks.stores_support import STORES, Store, start_python, with_postgresql
from tests.support.ports import free_ports

pytestmark = pytest.mark.slow

NOON = datetime(2020, 1, 1, 12, tzinfo=UTC)
HOUR = timedelta(hours=1)


def try_claim(url: str, name: str, at: datetime = NOON, **options: object) -> Claim | None:
    with Once(url, name, per="1h", at=at, **options).claim_or_none() as claim:
        return claim


@pytest.mark.parametrize("guarantee", ["at-most-once", "at-least-once"])
def test_concurrent_calls_run_job_once(store: Store, name: str, guarantee: str) -> None:
    @Once(store.url, name, per="1h", at=NOON, guarantee=guarantee, by_arguments=False)
    def job(claim: Claim, number: int) -> tuple[datetime, bool]:
        return claim.slot, number in range(5)

    with ThreadPoolExecutor(5) as pool:
        assert [result for result in pool.map(job, range(5)) if result is not None] == [(NOON, True)]
    assert list(inspect.signature(job).parameters) == ["number"]


def test_job_may_name_a_type_that_only_the_type_checker_imports(store: Store, name: str) -> None:
    @Once(store.url, name, per="1h", at=NOON)
    def job(claim: Claim) -> Unimported:  # noqa: F821
        return claim.slot

    assert job() == NOON


def test_async_decorator_and_block_share_claims(store: Store, name: str) -> None:
    once = Once(store.url, name, per="1h", at=NOON, guarantee="at-least-once", ttl=2)

    @once
    async def job() -> str:
        return "ran"

    async def scenario() -> None:
        assert sorted(await asyncio.gather(job(), job()), key=bool) == [None, "ran"]
        async with once.claim_or_none() as claim:
            assert claim is None
        with pytest.raises(JobSkippedError):
            async with once:
                pytest.fail("ran without a claim")

    asyncio.run(scenario())


def test_block_without_a_claim_does_not_run(file_url: str) -> None:
    once = Once(file_url, "a", per="1h", at=NOON)
    with once as claim:
        assert claim.slot == NOON
    with pytest.raises(JobSkippedError, match="claim_or_none") as skipped, once:
        pytest.fail("ran without a claim")
    assert skipped.value.skip == Skip("a", NOON, "claimed")


def test_slots_are_aligned_to_utc_and_jobs_are_independent(file_url: str) -> None:
    local = (NOON + HOUR / 2).astimezone(timezone(timedelta(hours=5, minutes=45)))
    first = try_claim(file_url, "a", local)
    assert first.slot == NOON
    assert try_claim(file_url, "a", NOON + HOUR - timedelta(microseconds=1)) is None
    later = try_claim(file_url, "a", NOON + HOUR)
    earlier = try_claim(file_url, "a", NOON - HOUR)
    assert (later.slot, earlier.slot) == (NOON + HOUR, NOON - HOUR)
    assert first.token < later.token < earlier.token
    assert try_claim(file_url, "b").slot == NOON


@pytest.mark.parametrize(("guarantee", "is_retried"), [("at-most-once", False), ("at-least-once", True)])
def test_failed_job_is_retried_only_at_least_once(store: Store, name: str, guarantee: str, is_retried: bool) -> None:
    with pytest.raises(KeyError), Once(store.url, name, per="1h", at=NOON, guarantee=guarantee, ttl="1h"):
        raise KeyError
    assert (try_claim(store.url, name, guarantee=guarantee) is not None) == is_retried
    assert try_claim(store.url, name, guarantee=guarantee) is None


def test_slot_in_the_future_is_rejected_and_not_used_up(store: Store, name: str) -> None:
    with pytest.raises(ClockSkewError):
        try_claim(store.url, name, datetime.now(UTC) + 2 * HOUR)
    assert try_claim(store.url, name).slot == NOON


def test_endless_conflicts_end_at_the_timeout(file_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    async def lose_the_race(*_: object) -> bool:
        await asyncio.sleep(0.01)
        return False

    with monkeypatch.context() as patch:
        patch.setattr(FileRecord, "swap", lose_the_race)
        with pytest.raises(UnavailableError):
            try_claim(file_url, "a", ttl=1, timeout=0.1)
    assert try_claim(file_url, "a") is not None


def test_removed_claims_do_not_reopen_their_slots() -> None:
    claims = JobClaims().claim(0, "slow", now=0, ttl=10, final=False)
    for slot in range(2, 3 * MAX_CLAIMS):
        claims = claims.claim(slot, "first", now=1, ttl=10, final=True)
    assert len(claims.slots) == MAX_CLAIMS + 1
    statuses = [claims.get_status(slot, "late", now=1) for slot in range(3 * MAX_CLAIMS + 1)]
    removed, completed = [SlotStatus.REMOVED] * (2 * MAX_CLAIMS - 1), [SlotStatus.COMPLETED] * MAX_CLAIMS
    assert statuses == [SlotStatus.RUNNING, *removed, *completed, SlotStatus.FREE]
    claims = claims.claim(3 * MAX_CLAIMS, "first", now=11, ttl=10, final=True)
    assert claims.get_status(0, "late", now=11) is SlotStatus.REMOVED
    assert claims.complete(0, token=1) is None


def test_slot_below_the_watermark_is_refused(store: Store, name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.locks.claims.MAX_CLAIMS", 2)
    assert all(try_claim(store.url, name, NOON + number * HOUR) for number in range(4))
    assert not any(try_claim(store.url, name, NOON + number * HOUR) for number in (2, 3))
    for number in (-1, 0, 1):
        with pytest.raises(RejectedError, match="unknown whether"):
            try_claim(store.url, name, NOON + number * HOUR)


def test_stored_format_still_loads() -> None:
    text = '{"last_token":7,"watermark":1000,"slots":{"2000":["a",6,0.0,true],"3000":["b",7,9.5,false]}}'
    claims = Snapshot(text, 0).decode(JobClaims)
    statuses = [claims.get_status(slot, "c", now=9) for slot in (1000, 2000, 3000, 4000)]
    assert statuses == [SlotStatus.REMOVED, SlotStatus.COMPLETED, SlotStatus.RUNNING, SlotStatus.FREE]
    assert claims.encode() == text


def test_running_claim_is_renewed(file_url: str) -> None:
    with ThreadPoolExecutor(1) as pool:
        with Once(file_url, "a", per="1h", at=NOON, guarantee="at-least-once", ttl=2):
            waiter = pool.submit(try_claim, file_url, "a", guarantee="at-least-once")
            time.sleep(3.5)
            assert not waiter.done()
        assert waiter.result() is None


OWNER = """
import datetime, os, signal, sys, oneleader
url, name, guarantee, table = sys.argv[1:]
noon = datetime.datetime(2020, 1, 1, 12, tzinfo=datetime.UTC)
try:
    with oneleader.Once(url, name, per="1h", at=noon, guarantee=guarantee, ttl=1) as claim:
        if table:
            claim.connection.execute(f"INSERT INTO {table} VALUES (%s)", [claim.token])
        print(claim.token)
        os.kill(os.getpid(), signal.SIGSTOP)
except oneleader.ClaimLostError:
    sys.exit(7)
"""


def test_paused_owner_is_replaced_and_cannot_complete(store: Store, name: str) -> None:
    with start_python("-c", OWNER, store.url, name, "at-least-once", "") as owner:
        token = int(owner.stdout.readline())
        assert try_claim(store.url, name, guarantee="at-least-once").token > token
        owner.send_signal(signal.SIGCONT)
        assert owner.wait() == 7


@pytest.fixture
def table(store: Store) -> str:
    table = f"effects_{secrets.token_hex(4)}"
    with psycopg.connect(store.url) as connection:
        connection.execute(f"CREATE TABLE {table} (token bigint)")
    return table


def read_tokens(store: Store, table: str) -> list[int]:
    with psycopg.connect(store.url) as connection:
        return [token for (token,) in connection.execute(f"SELECT token FROM {table}")]


@with_postgresql
def test_exactly_once_rolls_back_superseded_owner(store: Store, name: str, table: str) -> None:
    with start_python("-c", OWNER, store.url, name, "exactly-once", table) as owner:
        superseded = int(owner.stdout.readline())
        with Once(store.url, name, per="1h", at=NOON, guarantee="exactly-once") as claim:
            claim.connection.execute(f"INSERT INTO {table} VALUES (%s)", [claim.token])
        owner.send_signal(signal.SIGCONT)
        assert owner.wait() == 7
    assert read_tokens(store, table) == [claim.token] != [superseded]


@with_postgresql
def test_exactly_once_commits_only_the_successful_attempt(store: Store, name: str, table: str) -> None:
    @Once(store.url, name, per="1h", at=NOON, guarantee="exactly-once", by_arguments=False)
    async def job(ending: str, claim: Claim) -> int:
        await claim.connection.execute(f"INSERT INTO {table} VALUES (%s)", [claim.token])
        if ending == "commit":
            await claim.connection.commit()
        elif ending == "rollback":
            raise psycopg.Rollback
        elif ending == "swallow":
            with contextlib.suppress(psycopg.Error):
                await claim.connection.execute("SELECT 1 / 0")
        return claim.token

    for ending, error in (("commit", psycopg.Error), ("rollback", RuntimeError), ("swallow", psycopg.Error)):
        with pytest.raises(error):
            asyncio.run(job(ending))
    token, repeated = (asyncio.run(job("return")) for _ in range(2))
    assert (read_tokens(store, table), repeated) == ([token], None)


@with_postgresql
def test_exactly_once_rolls_back_if_claim_was_deleted(store: Store, name: str, table: str) -> None:
    with pytest.raises(ClaimLostError), Once(store.url, name, per="1h", guarantee="exactly-once") as claim:  # noqa: PT012
        claim.connection.execute(f"INSERT INTO {table} VALUES (1)")
        with psycopg.connect(store.url) as other:
            other.execute("DELETE FROM oneleader_jobs WHERE name = %s", [name])
    assert read_tokens(store, table) == []


@pytest.mark.parametrize("store", [STORES["postgresql"], STORES["redis"]], indirect=True)
def test_claim_survives_server_crash(store: Store, name: str) -> None:
    assert try_claim(store.url, name) is not None
    store.servers[0].kill()
    store.servers[0].start()
    assert try_claim(store.url, name) is None


@pytest.mark.parametrize("guarantee", ["at-most-once", "at-least-once"])
def test_job_starts_only_after_an_acknowledged_write(
    file_url: str, monkeypatch: pytest.MonkeyPatch, guarantee: str
) -> None:
    swap, writes = FileRecord.swap, []

    async def lose_first_replies(*arguments: object) -> bool:
        writes.append(await swap(*arguments))
        if len(writes) < 3:
            raise UnavailableError("the reply was lost")
        return writes[-1]

    monkeypatch.setattr(FileRecord, "swap", lose_first_replies)
    with Once(file_url, "a", per="1h", at=NOON, guarantee=guarantee, ttl="1h") as claim:
        assert (claim.slot, writes) == (NOON, [True] * 3)
    assert try_claim(file_url, "a") is None


def test_unreachable_store_raises_without_running_job() -> None:
    job = Once(f"postgresql://127.0.0.1:{free_ports(1)[0]}/app", "a", per="1h", timeout=0)(lambda: pytest.fail("ran"))
    with pytest.raises(UnavailableError):
        job()


@pytest.mark.parametrize("url", ["etcd://", "zookeeper://", "consul://", "hosted://", "kubernetes://"])
def test_other_services_are_rejected_by_name(url: str) -> None:
    with pytest.raises(ValueError, match=f"^{url} cannot store"):
        Once(f"{url}127.0.0.1:1{'/default' * url.startswith('kube')}", "a", per="1h")


@pytest.mark.parametrize(
    "options",
    [
        {"per": "1 day"},
        {"per": 0},
        {"guarantee": "twice"},
        {"guarantee": "exactly-once"},
        {"at": datetime.min},
        {"key": "customer"},
        {"tolerance": "31min"},
    ],
)
def test_constructor_names_invalid_argument(file_url: str, options: dict[str, object]) -> None:
    with pytest.raises(ValueError, match=f"^{next(iter(options))}: "):
        Once(file_url, "a", **{"per": "1h", **options})


def test_wrong_call_does_not_use_up_the_slot(file_url: str) -> None:
    job = Once(file_url, "a", per="1h", at=NOON, by_arguments=False)(lambda number: number)
    with pytest.raises(TypeError):
        job()
    assert job(3) == 3


def test_coroutine_that_is_not_awaited_does_not_complete_the_slot(file_url: str) -> None:
    async def send_reports() -> None:
        pytest.fail("ran without a claim")

    job = Once(file_url, "a", per="1h", at=NOON, guarantee="at-least-once")(lambda: send_reports())
    with pytest.raises(TypeError):
        job()
    assert try_claim(file_url, "a", guarantee="at-least-once").slot == NOON


def test_each_set_of_arguments_has_its_own_claim(store: Store, name: str) -> None:
    @Once(store.url, name, per="1h", at=NOON, by_arguments=True)
    def send(customer: object, copies: int = 1, **options: object) -> bool:
        return True

    assert all([send("a"), send("b"), send(1), send("1"), send("a", 2), send({1, 2}, x=1, y=NOON)])
    assert not any([send("a"), send(customer="b"), send("a", copies=1), send({2, 1}, y=NOON, x=1)])


def test_by_arguments_selects_parameters_and_rejects_unstable_values(file_url: str) -> None:
    def send(task: object, customer: str) -> str:
        return customer

    job = Once(file_url, "a", per="1h", at=NOON, by_arguments=["customer"])(send)
    assert [job(object(), customer) for customer in "aba"] == ["a", "b", None]
    with pytest.raises(TypeError, match="by_arguments"):
        Once(file_url, "a", per="1h", by_arguments=True)(send)(object(), "a")
    with pytest.raises(TypeError, match="'client'"):
        Once(file_url, "a", per="1h", by_arguments=["client"])(send)
    with pytest.raises(TypeError, match="no arguments"), Once(file_url, "a", per="1h", by_arguments=True):
        pytest.fail("claimed")


@pytest.mark.parametrize("job", [lambda customer: 0, lambda claim, customer=1: 0, lambda *args: 0, lambda self: 0])
def test_job_with_parameters_must_say_which_calls_are_the_same(file_url: str, job: Callable[..., int]) -> None:
    with pytest.raises(TypeError, match="by_arguments=False"):
        Once(file_url, "a", per="1h")(job)


def test_calls_share_one_claim_if_asked_to(file_url: str) -> None:
    job = Once(file_url, "a", per="1h", at=NOON, by_arguments=False)(lambda customer: customer)
    assert [job(customer) for customer in "aabc"] == ["a", None, None, None]
    assert try_claim(file_url, "a") is None


@pytest.mark.parametrize("guarantee", ["at-most-once", "at-least-once"])
def test_run_is_skipped_while_another_slot_is_running(store: Store, name: str, guarantee: str) -> None:
    skips = []
    options = {"guarantee": guarantee, "skip_if_running": True, "on_skip": skips.append, "ttl": "1h"}
    with pytest.raises(KeyError), Once(store.url, name, per="1h", at=NOON, **options):  # noqa: PT012
        assert try_claim(store.url, name, NOON + HOUR, **options) is None
        raise KeyError
    assert try_claim(store.url, name, NOON + HOUR, **options) is not None
    assert try_claim(store.url, name, NOON + HOUR, **options) is None
    assert skips == [Skip(name, NOON + HOUR, "running"), Skip(name, NOON + HOUR, "claimed")]
    assert try_claim(store.url, name, NOON + 2 * HOUR, **options) is not None


def test_job_that_calls_itself_raises_instead_of_waiting(file_url: str) -> None:
    @Once(file_url, "a", per="1h", at=NOON, guarantee="at-least-once", by_arguments=True)
    def job(number: int) -> None:
        job(max(0, number - 1))

    with pytest.raises(RuntimeError, match="reentrant"):
        job(1)


def test_crashed_run_stops_blocking_and_is_not_retried() -> None:
    claims = JobClaims().claim(0, "crashed", now=0, ttl=10, final=True, exclusive=True).set_expiry(0, 1, 20)
    statuses = [claims.get_status(slot, "other", now, exclusive=True) for now in (19, 20) for slot in (0, 1)]
    assert statuses == [SlotStatus.COMPLETED, SlotStatus.BLOCKED, SlotStatus.COMPLETED, SlotStatus.FREE]
