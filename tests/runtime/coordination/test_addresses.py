"""Lock services as lines of a configuration."""

import asyncio
from pathlib import Path

import pytest

from oneleader.runtime.coordination.addresses import CoordinationUrlError, service_at
from oneleader.runtime.coordination.consul import ConsulLock
from oneleader.runtime.coordination.etcd import EtcdLock
from oneleader.runtime.coordination.kubernetes import KubernetesLock
from oneleader.runtime.coordination.redis import RedisLock
from oneleader.runtime.coordination.service import UnavailableError
from oneleader.runtime.coordination.zookeeper import ZooKeeperLock


@pytest.mark.parametrize(
    ("text", "kind"),
    [
        ("etcd://127.0.0.1:1,127.0.0.1:2/orders", EtcdLock),
        ("zookeeper://127.0.0.1:1/orders/lock?tick=0.1", ZooKeeperLock),
        ("kubernetes://127.0.0.1:1/default/orders", KubernetesLock),
        ("consul://127.0.0.1:1/orders?lock-delay=0", ConsulLock),
        ("redis://127.0.0.1:1/orders", RedisLock),
    ],
)
def test_url_scheme_selects_client_class(text: str, kind: type[object]) -> None:
    async def main() -> None:
        service = service_at(text, "client1.test", 1.0, None)
        assert isinstance(service, kind)
        await service.close()

    asyncio.run(main())


@pytest.mark.parametrize(
    ("text", "said"),
    [
        ("orders", "not the URL of a lock service; expected hosted://"),
        ("mysql://127.0.0.1:1/orders", "not the URL of a lock service"),
        ("redis://127.0.0.1:1,127.0.0.1:2/orders", "expected a single address"),
        ("redis://me:geheim@127.0.0.1:1/orders", "^coordination: a URL with credentials needs a separate lock name"),
        ("zookeeper://127.0.0.1:1/orders?tick=1&tick=2", "an option appears twice"),
        ("etcd://127.0.0.1:1", "the lock has no name"),
        ("etcd:///orders", "has no host"),
        ("etcd://127.0.0.1/orders", "there is no port"),
        ("etcd://127.0.0.1:1/orders?tick=1", "unknown option `tick`"),
        ("zookeeper://127.0.0.1:1/orders?tick=soon", "tick: expected a number of seconds, got 'soon'"),
        ("kubernetes://127.0.0.1:1/orders", "expected a Lease as NAMESPACE/NAME, got 'orders'"),
        ("consul://127.0.0.1:1/orders?lock-delay=3600", "the lock delay must be from 0 to 60 s"),
        ("zookeeper://127.0.0.1:1/orders?tick=nan", "tick: expected a number of seconds, got 'nan'"),
        ("zookeeper://127.0.0.1:1/orders?tick=inf", "tick: expected a number of seconds, got 'inf'"),
        ("zookeeper://127.0.0.1:1/a/../b", "invalid ZooKeeper path '/a/../b'"),
        ("zookeeper://127.0.0.1:1/a//b", "invalid ZooKeeper path"),
        ("consul://127.0.0.1:1/orders?token-file=/nowhere", "token-file: /nowhere"),
        ("kubernetes://127.0.0.1:1/default/orders?token-file=/nowhere", "token-file: /nowhere: No such file"),
        ("etcd://[::1/orders", "check the brackets"),
        ("etcd://127.0.0.1:1/orders#two", "cannot have a fragment"),
        ("", "not the URL of a lock service"),
    ],
)
def test_invalid_coordination_url_is_rejected(text: str, said: str) -> None:
    with pytest.raises(CoordinationUrlError, match=said):
        service_at(text, "client1.test", 1.0, None)


@pytest.mark.parametrize("where", ["etcd", "zookeeper", "consul", "redis"])
def test_credentials_for_remote_host_require_tls(where: str, tmp_path: Path) -> None:
    file = tmp_path / "secret"
    file.write_text("secret")
    option = f"token-file={file}" if where == "consul" else f"user=me&password-file={file}"
    far, near = (f"{where}://{host}/orders?{option}" for host in ("service.example:1", "127.0.0.1:1"))
    with pytest.raises(
        CoordinationUrlError, match=r"the secret would be sent unencrypted; set \[tls\], or insecure = true"
    ):
        service_at(far, "client1.test", 1.0, None)

    async def main() -> None:
        for service in (
            service_at(far, "client1.test", 1.0, None, insecure=True),
            service_at(near, "client1.test", 1.0, None),
        ):
            await service.close()

    asyncio.run(main())


def test_user_without_password_is_rejected() -> None:
    with pytest.raises(CoordinationUrlError, match="expected user=NAME&password-file=FILE"):
        service_at("etcd://127.0.0.1:1/orders?user=me", "client1.test", 1.0, None)


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig"])
def test_token_file_with_crlf_is_accepted_in_each_encoding(encoding: str, tmp_path: Path) -> None:
    file = tmp_path / "token"
    file.write_text("secret\r\n", encoding=encoding)

    async def main() -> None:
        await service_at(f"consul://127.0.0.1:1/orders?token-file={file}", "client1.test", 1.0, None).close()

    asyncio.run(main())


@pytest.mark.parametrize("text", [b"two\nlines", "schlüssel".encode(), b"\xff", b""])
def test_malformed_token_file_is_rejected(text: bytes, tmp_path: Path) -> None:
    file = tmp_path / "token"
    file.write_bytes(text)
    with pytest.raises(CoordinationUrlError, match="expected a token on one line"):
        service_at(f"consul://127.0.0.1:1/orders?token-file={file}", "client1.test", 1.0, None)


def test_missing_token_file_raises_unavailable(tmp_path: Path) -> None:
    """As where it is replaced while a pod runs."""
    file = tmp_path / "token"
    file.write_text("secret")

    async def main() -> None:
        service = service_at(f"kubernetes://127.0.0.1:1/default/orders?token-file={file}", "client1.test", 1.0, None)
        file.unlink()
        with pytest.raises(UnavailableError, match="token-file"):
            await service.acquire(1.0)
        await service.close()

    asyncio.run(main())
