"""The server answers its own page, and nobody else's."""

import socket
from collections.abc import Iterator
from threading import Thread

import httpx
import pytest
import uvicorn

from oneleader.tools.explorer.access import Access
from oneleader.tools.explorer.server import InitialData, create_application
from tests.tools.explorer.specs import settings

pytestmark = pytest.mark.slow

ACCESS = Access()


class Page(httpx.Client):
    """Asks as the page does. What it had written is `written`."""

    written: list[tuple[str, str]]


@pytest.fixture(scope="module")
def page() -> Iterator[Page]:
    written: list[tuple[str, str]] = []

    def save(text: str, before: str) -> str:
        written.append((text, before))
        return "no room" if text == "x" else ""

    with socket.create_server(("127.0.0.1", 0)) as listening:
        port = listening.getsockname()[1]
        app = create_application(
            InitialData(settings=settings("vote_forgotten"), language={}), save, lambda: "there", port, ACCESS
        )
        server = uvicorn.Server(uvicorn.Config(app, log_level="warning"))
        thread = Thread(target=server.run, kwargs={"sockets": [listening]})
        thread.start()
        with Page(base_url=f"http://127.0.0.1:{port}", timeout=60) as client:
            client.written = written
            client.get("/", params={"secret": ACCESS.secret})
            yield client
        server.should_exit = True
        thread.join()


def body(**more: object) -> dict[str, object]:
    asked = settings("vote_forgotten")
    return {"settings": {"name": asked.name, "text": asked.text, **more}, "keys": [], "at": 0}


def test_server_serves_page_and_assets(page: Page) -> None:
    start = page.get("/")
    assert start.status_code == 200 and "app.js" in start.text
    assert "script-src 'self'" in start.headers["content-security-policy"]
    for name in ("app.js", "style.css", "codemirror.js"):
        assert page.get(f"/{name}").status_code == 200
    assert page.get("/begin").json()["settings"]["name"] == "vote_forgotten"


@pytest.mark.parametrize(
    "headers",
    [
        {"host": "evil.example"},
        {"host": "127.0.0.1:1"},
        {"origin": "http://evil.example"},
        {"origin": "null"},
        {"sec-fetch-site": "cross-site"},
        {"sec-fetch-site": "same-site"},
    ],
)
def test_cross_origin_requests_are_rejected(page: Page, headers: dict[str, str]) -> None:
    for answer in (page.get("/begin", headers=headers), page.post("/file", headers=headers, json={})):
        assert answer.status_code == 403
    assert page.written == []


@pytest.mark.parametrize("secret", [None, "", "0" * 32, "é"])
def test_client_without_the_secret_gets_nothing(page: Page, secret: str | None) -> None:
    cookie = {} if secret is None else {"cookie": f"oneleader-{page.base_url.port}={secret}".encode()}
    with httpx.Client(base_url=page.base_url, headers=cookie, params={"secret": secret}) as other:
        answers = [other.get(path) for path in ("/", "/app.js", "/begin", "/saved")]
        answers += [other.post(path, json={"text": "new", "before": "old"}) for path in ("/file", "/work")]
    assert {(answer.status_code, "set-cookie" in answer.headers) for answer in answers} == {(403, False)}
    assert page.written == []


def test_address_for_the_browser_works_only_once(page: Page) -> None:
    address = page.base_url.copy_with(params={"secret": ACCESS.ticket})
    assert [httpx.get(address).status_code for _ in range(2)] == [200, 403]


def test_server_returns_run_and_next_steps(page: Page) -> None:
    found = page.post("/steps", json=body()).json()
    key = found["steps"][0]["key"]
    run = page.post("/run", json={**body(), "keys": [key]}).json()
    assert run["keys"] == [key] and len(run["run"]["frames"]) == 2
    assert page.post("/address", json=found["address"]).json()["keys"] == []


def test_invalid_input_is_rejected_with_location(page: Page) -> None:
    refused = page.post("/run", json=body(within="3 nodes, trem <= 2")).json()
    assert refused["what"] == "refused" and refused["problems"][0]["where"] == "sizes"
    assert page.post("/run", content=b"{").json()["what"] == "refused"
    spec = page.post(
        "/spec", json={"name": "a", "text": "protocol a\n\nprocess node:\n    x: nat = 0\n\non foo"}
    ).json()
    assert spec["problems"]


def test_complete_endpoint_suggests_names(page: Page) -> None:
    text = settings("raft").text + "\nsafety odd: exists n in node: n.ro"
    last = text.splitlines()
    found = page.post("/complete", json={"text": text, "line": len(last), "column": len(last[-1]) + 1}).json()
    assert "role" in {one["label"] for one in found}


def test_file_endpoint_saves_spec_or_returns_error(page: Page) -> None:
    assert page.post("/file", json={"text": "new", "before": "old"}).json() == ""
    assert page.post("/file", json={"text": "x", "before": "old"}).json() == "no room"


def test_oversized_request_is_rejected(page: Page) -> None:
    assert page.post("/run", content=b" " * (17 << 20)).status_code == 413


def test_work_endpoint_streams_progress_then_result(page: Page) -> None:
    with page.stream("POST", "/work", json={"kind": "check", "settings": body()["settings"]}) as answer:
        lines = [line for line in answer.iter_lines() if line]
    assert '"what":"progress"' in lines[0] and '"what":"found"' in lines[-1]
