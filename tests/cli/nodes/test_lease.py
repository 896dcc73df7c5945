"""Services that want one lock, as real processes: whoever holds it is killed and paused, and what they wrote is looked
at, and what their clients recorded."""

import asyncio
import contextlib
from pathlib import Path

import pytest

from bench.support.lease_failover import (
    SETTINGS,
    World,
    start_world,
    time_kill_failover,
    time_pause_failover,
    wait_for_holder,
)
from tests.paths import ROOT
from tests.runtime.coordination.standins.proxy import proxy_to
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = ROOT / "spec/protocols/lease.elect"
SERVERS = ("etcd", "zookeeper", "redis")
PAUSES = 2


@pytest.mark.exhaustive_cases("consul", "hosted", "kubernetes")
@pytest.mark.parametrize(
    "system", [pytest.param(name, marks=pytest.mark.external(name)) if name in SERVERS else name for name in SETTINGS]
)
def test_lease_clients_are_fenced_and_traces_conform_to_spec(system: str, tmp_path: Path) -> None:

    async def main() -> World:
        async with start_world(SETTINGS[system], tmp_path) as whole:
            await time_pause_failover(whole)
            await time_kill_failover(whole)
            await time_pause_failover(whole)
            await asyncio.sleep(0.3)
        return whole

    whole = asyncio.run(main())
    store = whole.store
    assert store.has_monotonic_tokens()
    assert len({seen.write.token for seen in store.seen if seen.taken}) >= 4
    stale = [seen for seen in store.seen if not seen.taken]
    assert stale, "a holder that wakes goes on to write"
    # Whoever wakes finds by its clock that it does not hold; but for a write that it was about to send when it stopped.
    assert sum(seen.write.believed for seen in stale) <= PAUSES < len(stale)
    traces = [str(path) for path in sorted(tmp_path.glob("*.ndjson"))]
    outside = [] if system == "embedded" else ["--outside", "lock_service"]
    result = run_cli("validate-trace", str(SPEC), *traces, *outside)
    assert result.returncode == 0, result.output
    assert "conform to lease" in result.output
    trace = Path(next(path for path in traces if '"holding":true' in Path(path).read_text()))
    trace.write_text(trace.read_text().replace('"holding":true', '"holding":false', 1))
    result = run_cli("validate-trace", str(SPEC), *traces, *outside)
    assert result.returncode == 1, result.output
    assert "the spec does not allow this step" in result.output
    assert "client4" not in result.output, "nobody is drawn who is not there"


@pytest.mark.external("etcd")
def test_partitioned_holder_steps_down_before_successor_writes(tmp_path: Path) -> None:
    """Its network is cut, and its requests and answers come late when it is healed."""

    async def main() -> World:
        async with contextlib.AsyncExitStack() as stack:
            names = ["client1", "client2", "client3"]
            proxies = {name: await stack.enter_async_context(proxy_to(0)) for name in names}

            def through(name: str, address: str) -> str:
                host, _, path = address.removeprefix("etcd://").partition("/")
                proxies[name].target = int(host.rpartition(":")[2])
                return f"etcd://127.0.0.1:{proxies[name].port}/{path}"

            async with start_world(SETTINGS["etcd"], tmp_path, between=through) as whole:
                for _ in range(3):
                    node, token = await wait_for_holder(whole)
                    after = len(whole.store.seen)
                    proxies[node].cut()
                    seen = await whole.store.wait_for_accepted(after, token)
                    last = [one for one in whole.store.seen if one.write.token == token and one.write.believed][-1]
                    assert last.at < seen.at, "it had given up by then"
                    proxies[node].heal()
                await asyncio.sleep(0.5)
            return whole

    whole = asyncio.run(main())
    assert whole.store.has_monotonic_tokens()
    assert not any(seen.write.believed for seen in whole.store.seen if not seen.taken)


@pytest.mark.external("etcd")
def test_validate_trace_detects_reused_token(tmp_path: Path) -> None:
    """What comes from outside is taken as it comes, but two clients may not lead with one token."""

    async def main() -> None:
        async with start_world(SETTINGS["etcd"], tmp_path, clients=1) as whole:
            await whole.store.wait_for_accepted(0, -1)

    asyncio.run(main())
    first = tmp_path / "client1.ndjson"
    second = tmp_path / "client2.ndjson"
    second.write_text(first.read_text(encoding="utf-8").replace('"client",0', '"client",1'), encoding="utf-8")
    arguments = ["validate-trace", str(SPEC), str(first), str(second), "--outside", "lock_service"]
    result = run_cli(*arguments)
    assert result.returncode == 1, result.output
    assert "one_leader_per_token is false" in result.output
