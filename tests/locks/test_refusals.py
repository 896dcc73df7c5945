"""Which refusals end a lock or a job, and what a claim does once its job can no longer complete it."""

import asyncio
from collections.abc import Iterator
from datetime import UTC, datetime
from pathlib import Path

import pytest

from oneleader import Lock, Once, RejectedError, UnavailableError
from oneleader.locks import standing
from oneleader.locks.claim_client import ClaimClient, ClaimRequest
from oneleader.locks.standing import Standing
from oneleader.runtime.coordination.common.records import RecordLock, Snapshot
from oneleader.runtime.coordination.file import FileRecord
from oneleader.runtime.coordination.service import AmbiguousRejectionError, UnusableStoreError
from tests.runtime.coordination.standins.http import Fate, Said
from tests.runtime.coordination.standins.kubernetes import KubernetesStandin
from tests.support.waiting import TIMEOUT_SECONDS

pytestmark = pytest.mark.slow

FORBIDDEN = Said(403, {"message": "leases is forbidden"})


@pytest.fixture
def standin() -> Iterator[KubernetesStandin]:
    server = KubernetesStandin()
    yield server
    server.kill()


def test_only_a_lasting_refusal_of_an_accepted_client_is_permanent(monkeypatch: pytest.MonkeyPatch) -> None:
    now, client = 0.0, Standing()
    monkeypatch.setattr(standing, "time", type("Clock", (), {"monotonic": lambda: now}))
    assert client.record_failure(RejectedError())
    assert not Standing().record_failure(AmbiguousRejectionError())
    client.record_reply()
    assert client.record_failure(UnusableStoreError())
    verdicts = []
    for error in (RejectedError(), RejectedError(), UnavailableError(), *[RejectedError()] * 3):
        verdicts.append(client.record_failure(error))
        now += 0.6 * standing.PATIENCE_SECONDS
    assert verdicts == [False] * 5 + [True]


def test_new_lock_object_logs_a_refusal_and_reports_it_if_it_lasts(
    standin: KubernetesStandin, monkeypatch: pytest.MonkeyPatch, caplog: pytest.LogCaptureFixture
) -> None:
    monkeypatch.setattr(standing, "PATIENCE_SECONDS", 0.5)
    url = f"kubernetes://127.0.0.1:{standin.port}/default"
    with Lock(url, "revoked"):
        pass
    standin.instead = FORBIDDEN
    with pytest.raises(RejectedError, match="403"), Lock(url, "revoked", ttl=1):
        pass
    assert "403" in caplog.text


def test_job_outlasts_a_brief_refusal(file_url: str, monkeypatch: pytest.MonkeyPatch) -> None:
    refusals, read = [], FileRecord.read

    async def refuse_or_read(record: FileRecord) -> Snapshot:
        if refusals:
            raise refusals.pop()
        return await read(record)

    monkeypatch.setattr(FileRecord, "read", refuse_or_read)
    job = Once(file_url, "reports", per="1h", at=datetime.now(UTC), guarantee="at-least-once")
    with job.claim_or_none() as claim:
        assert claim is not None
        refusals += [RejectedError("starting")] * 2
    with job.claim_or_none() as claim:
        assert claim is None and not refusals


def test_claim_expires_once_its_job_cannot_complete(tmp_path: Path) -> None:
    request = ClaimRequest("reports", datetime.now(UTC), final=False, exclusive=False, ttl=0.2, timeout=TIMEOUT_SECONDS)
    first, second = (ClaimClient(FileRecord(tmp_path, "reports", "job"), request, 0, Standing()) for _ in range(2))
    first.may_complete = lambda: asyncio.sleep(0, result=False)
    try:
        first.start()
        token = first.take()
        second.start()
        second.obtained.wait(TIMEOUT_SECONDS)
        assert second.obtained.is_done and second.take() > token
    finally:
        first.close()
        second.close()


@pytest.mark.parametrize("renewed", ["2001-01-01T00:00:00.000000Z", "2999-01-01T00:00:00.000000Z"])
def test_one_attempt_takes_an_abandoned_lease(standin: KubernetesStandin, renewed: str) -> None:
    record = {"holderIdentity": "gone", "leaseDurationSeconds": 1, "leaseTransitions": 4, "renewTime": renewed}
    standin.write("default", "reports", record)
    with Lock(f"kubernetes://127.0.0.1:{standin.port}/default", "reports", timeout=0) as lease:
        assert lease.token == 6


def test_attempt_ends_when_a_holder_with_a_wrong_clock_renews(standin: KubernetesStandin) -> None:
    def renew(_: object) -> Fate:
        record = {"holderIdentity": "alive", "leaseDurationSeconds": 3600}
        standin.write("default", "reports", record | {"renewTime": f"2001-01-01T00:00:00.{len(standin.requests):06}Z"})
        return Fate.ANSWERED

    standin.fate = renew
    with pytest.raises(TimeoutError), Lock(f"kubernetes://127.0.0.1:{standin.port}/default", "reports", timeout=0):
        pass


@pytest.mark.parametrize("timeout", [None, TIMEOUT_SECONDS])
def test_ttl_that_the_service_does_not_grant_is_rejected(
    file_url: str, monkeypatch: pytest.MonkeyPatch, timeout: float | None
) -> None:
    acquire = RecordLock.acquire
    monkeypatch.setattr(RecordLock, "acquire", lambda service, ttl: acquire(service, min(ttl, 39)))
    with pytest.raises(RejectedError, match="only 39 s"), Lock(file_url, "a", ttl=40, timeout=timeout):
        pytest.fail("used a short lease")
    with Lock(file_url, "a", ttl=39, timeout=0) as lease:
        assert lease.held()
