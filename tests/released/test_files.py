"""What the release wrote, and what was written for it, is read today as it was meant."""

import pytest

from oneleader.generated.lease import client, lock_service, storage
from oneleader.generated.raft import node
from oneleader.runtime.configuration.reading import read_config, settings_of
from oneleader.runtime.protocol.process import Name, Timer
from oneleader.runtime.transport.addresses import Address
from tests.paths import ROOT
from tests.released.places import AB86A01
from tests.released.today import answer

pytestmark = pytest.mark.slow

RAFT = {"node": node.PROCESS}
LEASE = {"client": client.PROCESS, "lock_service": lock_service.PROCESS, "storage": storage.PROCESS}


@pytest.mark.parametrize(
    ("spec", "trace", "said"),
    [
        ("vote_forgotten.elect", "safety.json", "one_leader_per_token is false at the end"),
        ("duty.elect", "lasso.json", "somebody_is_on_duty"),
        ("shift.elect", "timed.json", "a_shift_is_short is false at the end"),
    ],
)
def test_released_counterexample_replays(spec: str, trace: str, said: str, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.chdir(AB86A01)
    status, text = answer("replay", spec, trace)
    assert status == 0
    assert "steps against the spec" in text
    assert said in text


def test_released_counterexample_replays_against_current_spec() -> None:
    status, _ = answer("replay", str(ROOT / "spec/broken/vote_forgotten.elect"), str(AB86A01 / "safety.json"))
    assert status == 0


def test_released_traces_conform_to_current_spec() -> None:
    traces = sorted(map(str, AB86A01.glob("*.trace")))
    assert len(traces) == 3
    status, text = answer("validate-trace", str(ROOT / "spec/protocols/raft.elect"), *traces)
    assert status == 0
    assert "conform to raft" in text


@pytest.mark.parametrize(("certificate", "spec"), [("certificate", "eldest"), ("certificate-of-sets", "heard")])
def test_released_certificate_holds(certificate: str, spec: str) -> None:
    status, text = answer("recheck", str(AB86A01 / certificate), str(AB86A01 / f"{spec}.elect"))
    assert status == 0
    assert text.endswith(f"{spec}: the certificate holds\n")


def test_released_config_keys_keep_their_meaning() -> None:
    found = settings_of(read_config(AB86A01 / "every-key.toml"), RAFT)
    config = found.config
    assert found.me == Name("node", 1)
    assert found.addresses == {Name("node", n): Address("127.0.0.1", 7101 + n) for n in range(3)}
    assert found.listen == Address("0.0.0.0", 7102)
    assert found.timers == {"election": Timer("election", 1.5, 3.0), "heartbeat": Timer("heartbeat", 0.5, 0.5)}
    assert found.longest_lease == 20.0
    assert (config.cluster, config.state) == ("orders", "/var/lib/orders/node2.db")
    assert (config.http, config.locks) == ("127.0.0.1:8102", "127.0.0.1:7302")
    assert (config.trace, config.hints, config.insecure) == ("/var/log/orders/node2.trace", False, True)
    assert config.tls is not None
    assert (config.tls.certificate, config.tls.key, config.tls.authority) == (
        "node2.pem",
        "node2.key",
        "authority.pem",
    )


def test_released_lease_client_config_keeps_its_meaning() -> None:
    found = settings_of(read_config(AB86A01 / "client.toml"), LEASE)
    assert found.config.coordination == "etcd://127.0.0.1:2379/orders"
    assert found.lease == 10.0
    assert found.timers == {
        name: Timer(name, *[seconds] * 2) for name, seconds in (("asked", 7), ("deadline", 7), ("pace", 1))
    }
