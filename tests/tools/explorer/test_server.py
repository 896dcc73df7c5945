"""The server answers its own page, and nobody else's."""

import socket
from collections.abc import Iterator
from pathlib import Path
from threading import Thread

import httpx
import pytest
import uvicorn

from oneleader.cli.checking.explore import write_spec
from oneleader.modelcheck.proof.trusted.certificate.phrases import COVERED
from oneleader.tools.explorer.access import Access
from oneleader.tools.explorer.server import PAGE, InitialData, analyze_spec, create_application
from oneleader.tools.explorer.spec_file import SpecFile
from tests.tools.explorer.specs import settings

pytestmark = pytest.mark.slow

ACCESS = Access()


Page = httpx.Client
TEXT = settings("vote_forgotten").text


@pytest.fixture(scope="module")
def file(tmp_path_factory: pytest.TempPathFactory) -> Path:
    return tmp_path_factory.mktemp("explorer") / "my.elect"


@pytest.fixture(autouse=True)
def restore_file(file: Path) -> None:
    file.write_text(TEXT)


@pytest.fixture(scope="module")
def page(file: Path) -> Iterator[Page]:
    """A client that asks as the page does."""
    with socket.create_server(("127.0.0.1", 0)) as listening:
        port = listening.getsockname()[1]
        beginning = InitialData(settings=settings("vote_forgotten"), language={}, file=str(file))
        app = create_application(beginning, SpecFile(file, write_spec), port, ACCESS)
        server = uvicorn.Server(uvicorn.Config(app, log_level="warning"))
        thread = Thread(target=server.run, kwargs={"sockets": [listening]})
        thread.start()
        with Page(base_url=f"http://127.0.0.1:{port}", headers=present(ACCESS.secret), timeout=60) as client:
            yield client
        server.should_exit = True
        thread.join()


def present(secret: str) -> dict[str, bytes]:
    return {"authorization": f"Bearer {secret}".strip().encode()}


def body(**more: object) -> dict[str, object]:
    asked = settings("vote_forgotten")
    return {"settings": {"name": asked.name, "text": asked.text, **more}, "keys": [], "at": 0}


def test_server_serves_page_and_assets(page: Page) -> None:
    start = page.get("/")
    assert start.status_code == 200 and "start.js" in start.text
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
def test_cross_origin_requests_are_rejected(page: Page, file: Path, headers: dict[str, str]) -> None:
    headers = {**headers, "sec-fetch-dest": "document"}
    edit = {"text": "new", "before": TEXT}
    for answer in (page.get("/begin", headers=headers), page.post("/file", headers=headers, json=edit)):
        assert answer.status_code == 403
    assert file.read_text() == TEXT


@pytest.mark.parametrize(("destination", "status"), [("document", 200), ("iframe", 403), ("script", 403)])
def test_another_site_can_only_link_to_the_page(page: Page, destination: str, status: int) -> None:
    assert page.get("/", headers={"sec-fetch-site": "cross-site", "sec-fetch-dest": destination}).status_code == status


@pytest.mark.parametrize("secret", [None, "", "0" * 32, "é"])
def test_client_without_the_secret_gets_only_the_empty_page(page: Page, file: Path, secret: str | None) -> None:
    with httpx.Client(base_url=page.base_url, headers={} if secret is None else present(secret)) as other:
        answers = [other.get(path) for path in ("/secret", "/begin", "/saved")]
        answers += [other.post(path, json={"text": "new", "before": TEXT}) for path in ("/file", "/merge", "/work")]
        assert other.get("/").text == (PAGE / "index.html").read_text()
    assert {answer.status_code for answer in answers} == {403}
    assert file.read_text() == TEXT


def test_secret_is_never_in_a_cookie_which_other_ports_would_receive(page: Page) -> None:
    answers = [page.get(path, params={"secret": ACCESS.secret}) for path in ("/", "/secret", "/begin")]
    assert {(answer.status_code, "set-cookie" in answer.headers) for answer in answers} == {(200, False)}


def test_ticket_for_the_browser_is_exchanged_for_the_secret_only_once(page: Page) -> None:
    refused, first, second = (
        page.get(path, headers=present(ACCESS.ticket)) for path in ("/begin", "/secret", "/secret")
    )
    assert (refused.status_code, first.json(), second.status_code) == (403, ACCESS.secret, 403)


@pytest.mark.parametrize(("name", "is_covered"), [("lease_without_fence", False), ("vote_forgotten", True)])
def test_pause_is_already_modelled_only_without_time(name: str, is_covered: bool) -> None:
    descriptions = analyze_spec(settings(name, faults="pause")).fault_descriptions
    assert {COVERED in text for fault, text in descriptions.items() if "pause" in fault} == {is_covered}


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


def test_save_is_refused_until_the_page_has_merged_the_change_on_disk(page: Page, file: Path) -> None:
    file.write_text(changed := TEXT + "# theirs\n")
    edit = {"text": "# mine\n" + TEXT, "before": TEXT}
    assert page.post("/file", json=edit).json() == "conflict"
    merged = page.post("/merge", json=edit).json()
    assert (merged["conflicts"], page.get("/saved").json()) == ([], changed)
    assert page.post("/file", json=merged).json() == "saved"
    assert file.read_text() == "# mine\n" + changed


def test_oversized_request_is_rejected(page: Page) -> None:
    assert page.post("/run", content=b" " * (17 << 20)).status_code == 413


def test_work_endpoint_streams_progress_then_result(page: Page) -> None:
    with page.stream("POST", "/work", json={"kind": "check", "settings": body()["settings"]}) as answer:
        lines = [line for line in answer.iter_lines() if line]
    assert '"what":"progress"' in lines[0] and '"what":"found"' in lines[-1]
