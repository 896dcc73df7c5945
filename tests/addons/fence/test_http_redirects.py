"""The HTTP fence keeps redirects behind the proxy, with their token."""

import pytest

from oneleader.addons.fence.http_proxy import Service, create_fencing_proxy
from oneleader.addons.fence.http_redirects import Route, rewrite_location
from oneleader.runtime.fencing import Application, MemoryTokens
from tests.addons.fence.http_proxy_support import Behind, ask, with_a_service

PREFIX = "/fencing-token/41"
ORIGINS = ("https://orders:443", "https://proxy:8200")


@pytest.mark.parametrize(
    ("location", "expected"),
    [
        ("/orders/?a=1#b", f"{PREFIX}/orders/?a=1#b"),
        ("8", f"{PREFIX}/orders/8"),
        ("../../../x", f"{PREFIX}/x"),
        ("?page=2", f"{PREFIX}/orders/7?page=2"),
        ("http://proxy:8200/a%2Fb", f"http://proxy:8200{PREFIX}/a%2Fb"),
        ("//proxy:8200/x", f"http://proxy:8200{PREFIX}/x"),
        ("https://proxy:8200/x", f"http://proxy:8200{PREFIX}/x"),
        ("HTTPS://Orders/x?y", f"http://proxy:8200{PREFIX}/x?y"),
        ("https://orders", f"http://proxy:8200{PREFIX}"),
    ],
)
def test_location_of_the_service_keeps_the_token(location: str, expected: str) -> None:
    assert rewrite_location(location, Route("http://proxy:8200", ORIGINS, PREFIX, "/orders/7?a")) == expected


@pytest.mark.parametrize(
    "location",
    ["https://other/x", "//other/x", "https://orders:444/x", "https://orders@other/", "mailto:a", "http://[", "//a:b"],
)
def test_other_locations_are_unchanged(location: str) -> None:
    assert rewrite_location(location, Route("http://proxy:8200", ORIGINS, PREFIX, "/")) == location


@pytest.mark.parametrize(("location", "expected"), [("../x", "../x"), ("https://orders//x", "http://proxy:8200//x")])
def test_without_a_prefix_only_the_origin_changes(location: str, expected: str) -> None:
    assert rewrite_location(location, Route("http://proxy:8200", ORIGINS, "", "/orders/7")) == expected


@pytest.mark.parametrize("scheme", [b"http", b"https"])
@pytest.mark.parametrize(
    ("host_header", "location_scheme"), [(None, b"http"), (b"orders.internal", b"http"), (b"orders.internal", b"https")]
)
def test_proxy_rewrites_redirects_and_sets_host(
    host_header: bytes | None, location_scheme: bytes, scheme: bytes
) -> None:
    host = host_header or b"orders"
    redirect = b"HTTP/1.1 307 Moved\r\nLocation: %s://%s/orders/\r\nContent-Length: 0\r\n\r\n" % (location_scheme, host)

    async def work(behind: Behind, _: Application) -> None:
        service = Service(b"http", b"127.0.0.1", behind.port, 30.0, host_header)
        proxy = create_fencing_proxy(service, MemoryTokens(), optional=False, reads_too=False)
        status, headers, _body = await ask(proxy, "POST", b"/fencing-token/41/orders", (b"x-forwarded-proto", scheme))
        assert (status, headers[b"Location"]) == (307, scheme + b"://orders/fencing-token/41/orders/")
        lines = behind.got[0].split(b"\r\n")
        assert [line for line in lines if line.startswith(b"host:")] == [b"host: " + host]
        assert (b"x-forwarded-host: orders" in lines) == (host_header is not None)

    with_a_service(work, Behind(redirect))
