"""The explorer as somebody uses it: a real server, and Chromium."""

from __future__ import annotations

import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest
from playwright import sync_api

from tests.modelcheck.trace_validation.runs import simulated
from tests.paths import PYTHONPATH, ROOT
from tests.support.commands import run_cli
from tests.support.tools import find_chromium

pytestmark = pytest.mark.slow

COMMAND = (sys.executable, "-m", "oneleader", "explore")
ENVIRONMENT = {**os.environ, "PYTHONPATH": PYTHONPATH}
PATIENCE = 60_000
STEPS_IN_ADDRESS = """async (count) => {
    const asked = { method: "POST", body: JSON.stringify(location.hash.slice(1)) };
    return (await (await fetch("address", asked)).json()).keys?.length === count;
}"""
"""The address follows a step as soon as the server has told it."""
QUIET = ("--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update")


@pytest.fixture(scope="module")
def browser() -> Iterator[sync_api.Browser]:
    with sync_api.sync_playwright() as playwright:
        opened = playwright.chromium.launch(executable_path=find_chromium(), args=[*QUIET, "--disable-sync"])
        yield opened
        opened.close()


@pytest.fixture
def explored(tmp_path: Path) -> Iterator[object]:
    """Starts explorers; they end with the test."""
    started: list[subprocess.Popen[str]] = []

    def start(*words: str) -> str:
        environment = {**ENVIRONMENT, "ONELEADER_CACHE": str(tmp_path / "cache")}
        process = subprocess.Popen(
            (*COMMAND, *words, "--no-browser", "--port", "0"), stdout=subprocess.PIPE, text=True, env=environment
        )
        started.append(process)
        assert process.stdout is not None
        return re.search(r"http://\S+", process.stdout.readline())[0]

    yield start
    for process in started:
        process.send_signal(signal.SIGINT)
    for process in started:
        with process:
            assert process.wait(30) in (0, 130)


def open_page(browser: sync_api.Browser, address: str, width: int = 1280, **more: object) -> sync_api.Page:
    page = browser.new_context(viewport={"width": width, "height": 800}, **more).new_page()
    page.set_default_timeout(PATIENCE)
    page.wrong = []
    page.on("pageerror", lambda problem: page.wrong.append(str(problem)))
    page.on("console", lambda said: page.wrong.append(said.text) if said.type == "error" else None)
    page.goto(address)
    return page


@pytest.mark.external("chromium")
def test_explorer_plays_counterexample_and_branches_off(browser: sync_api.Browser, explored: object) -> None:
    page = open_page(browser, explored("vote_forgotten"))
    page.get_by_text("Counterexample found: one_leader_per_token is false after step 7").wait_for()
    assert page.locator(".where").inner_text() == "0 of 7"
    page.keyboard.press("ArrowRight")
    page.get_by_text("1 of 7", exact=True).wait_for()
    assert page.locator(".cm-editor .ran").count() > 0
    page.keyboard.press("End")
    page.locator(".claim.false", has_text="one_leader_per_token").wait_for()
    page.keyboard.press("Home")
    page.get_by_role("button", name=re.compile("^node3: timeout election")).click()
    page.get_by_text("1 of 1", exact=True).wait_for()
    page.wait_for_function(STEPS_IN_ADDRESS, arg=1)
    there = page.url
    page.go_back()
    page.get_by_text("0 of 7").wait_for()
    again = open_page(browser, there)
    again.get_by_text("1 of 1", exact=True).wait_for()
    assert page.wrong == again.wrong == []


@pytest.mark.external("chromium")
def test_editing_spec_updates_verdict_and_replays_valid_prefix(
    browser: sync_api.Browser, explored: object, tmp_path: Path
) -> None:
    spec = tmp_path / "mine.elect"
    spec.write_bytes((ROOT / "spec/broken/vote_forgotten.elect").read_bytes())
    page = open_page(browser, explored(str(spec)))
    page.get_by_text("Counterexample found: one_leader_per_token is false after step 7").wait_for()
    page.evaluate("document.querySelector('.cm-content').focus()")
    page.locator(".cm-line", has_text=re.compile(r"^\s+voted_for:")).click()
    page.keyboard.press("Home")
    page.keyboard.type("durable ")
    page.locator("#verdict.holds", has_text="holds within bounds").wait_for()
    page.keyboard.press("Control+s")
    page.get_by_text("Saved ").wait_for()
    assert "durable voted_for" in spec.read_text()
    page.keyboard.type("?")
    page.locator("#verdict.wrong").wait_for()
    page.locator(".cm-lintRange-error").first.wait_for()
    assert page.wrong == []


@pytest.mark.external("chromium")
def test_explorer_escapes_html_in_specs(browser: sync_api.Browser, explored: object, tmp_path: Path) -> None:
    spec = tmp_path / "<img src=x onerror=alert(1)>.elect"
    text = (ROOT / "spec/broken/vote_forgotten.elect").read_text()
    spec.write_text(text + '\nsafety odd "<script>document.title = 1</script><img src=x onerror=alert(1)>": true\n')
    page = open_page(browser, explored(str(spec)))
    page.get_by_text("Counterexample found: one_leader_per_token is false after step 7").wait_for()
    assert page.locator("img, .claims script").count() == 0
    with page.expect_download() as download:
        page.get_by_role("button", name="Save as HTML").click()
    saved = tmp_path / "saved.html"
    download.value.save_as(saved)
    alone = open_page(browser, saved.as_uri())
    alone.get_by_text("0 of 7").wait_for()
    alone.keyboard.press("End")
    alone.locator(".claim.false", has_text="one_leader_per_token").wait_for()
    assert alone.locator("img, .claims script").count() == 0
    assert page.wrong == alone.wrong == []


@pytest.mark.external("chromium")
@pytest.mark.parametrize("width", [390, 1440])
def test_saved_page_starts_with_the_run_and_hides_its_data(browser, width, tmp_path):
    saved = tmp_path / "saved.html"
    run_cli("explore", "vote_forgotten", "--save", saved)
    page = open_page(browser, saved.as_uri(), width)
    position = page.get_by_text("0 of 7").bounding_box()
    assert 0 <= position["y"] < page.viewport_size["height"]
    assert [script.is_visible() for script in page.locator("script").all()] == [False, False]
    assert page.evaluate("document.documentElement.scrollWidth") <= width
    assert page.wrong == []


OVERLAPPING_LABELS = """() => {
    const labels = [...document.querySelectorAll(".stage text.small, .stage .message rect, .stage .hidden")];
    const boxes = labels.map((label) => label.getBoundingClientRect());
    const overlap = (one, other) => Math.min(one.right, other.right) - Math.max(one.left, other.left) > 1
        && Math.min(one.bottom, other.bottom) - Math.max(one.top, other.top) > 2;
    return boxes.filter((box, index) => boxes.slice(0, index).some((other) => overlap(box, other))).length;
}"""


@pytest.mark.external("chromium")
def test_explorer_shows_the_violation_and_the_handler_without_overlaps(browser, explored, tmp_path: Path) -> None:
    spec = tmp_path / "mine.elect"
    text = (ROOT / "spec/protocols/production.elect").read_text()
    text = text.replace("    timer election:", "    has_asked: bool = false\n    timer election:")
    text = text.replace("    role := asking\n", "    role := asking\n    has_asked := true\n")
    spec.write_text(text + "safety nobody_takes_over: role == leader implies has_asked\n")
    page = open_page(browser, explored(str(spec)))
    page.get_by_text("Counterexample found: nobody_takes_over").first.wait_for()
    handlers = []
    for _ in range(int(page.locator(".where").inner_text().split()[-1])):
        page.keyboard.press("ArrowRight")
        assert page.evaluate(OVERLAPPING_LABELS) == 0
        handlers.append(page.locator(".executed code").all_inner_texts())
        sync_api.expect(page.locator(".ran", has_text=handlers[-1][0])).to_be_in_viewport()
    assert ["on take_over", "procedure start_election"] in handlers
    sync_api.expect(page.locator(".claim.false")).to_be_in_viewport(ratio=1)
    assert page.wrong == []


@pytest.mark.external("chromium")
def test_explorer_opens_recorded_trace_files(browser: sync_api.Browser, explored: object, tmp_path: Path) -> None:
    files = []
    for name, text in simulated(1, times=1).items():
        files.append(tmp_path / f"{name}.ndjson")
        files[-1].write_bytes(text)
    page = open_page(browser, explored("raft"))
    page.locator("#files").set_input_files(files)
    page.get_by_text("conform to raft").wait_for()
    page.get_by_text("You cannot choose different steps").wait_for()
    page.locator("#files").set_input_files(files[:1])
    page.locator("#told.wrong").wait_for()
    assert page.wrong == []


@pytest.mark.external("chromium")
def test_fault_checkbox_changes_only_its_own_fault(browser: sync_api.Browser, explored: object, tmp_path: Path) -> None:
    spec = tmp_path / "mine.elect"
    text = (ROOT / "spec/broken/vote_forgotten.elect").read_text()
    spec.write_text(text.replace("faults: restart", "faults: restart up to 1, cut"))
    page = open_page(browser, explored(str(spec)))
    page.get_by_text("Counterexample found: one_leader_per_token is false after step 7").wait_for()
    page.locator("#assumed").click()
    page.get_by_role("checkbox", name="duplication").click()
    restart = "restart (crash and restart in one step; at most once in a run)"
    page.locator("#assumed", has_text=f"faults: {restart}, cut").wait_for()
    page.get_by_role("checkbox", name="crash").click()
    page.locator("#assumed", has_text=f"faults: {restart}, crash, cut").wait_for()
    assert page.wrong == []


def test_no_page_is_saved_without_counterexample(tmp_path: Path) -> None:
    (tmp_path / "bad.elect").write_text("protocol p\nprocess node:\n    term: nat = 0\nsafety small: trm <= 3\n")
    page = tmp_path / "run.html"
    for spec, said in ((str(tmp_path / "bad.elect"), "did you mean `term`?"), ("ring", "no counterexample to save")):
        done = subprocess.run(
            (*COMMAND, spec, "--save", str(page)), env=ENVIRONMENT, capture_output=True, text=True, timeout=120
        )
        assert (done.returncode, page.exists()) == (2, False) and said in done.stderr


@pytest.mark.external("chromium")
@pytest.mark.parametrize("scheme", ["light", "dark"])
@pytest.mark.parametrize("width", [1280, 390])
def test_explorer_passes_axe_accessibility_audit(
    browser: sync_api.Browser, explored: object, scheme: str, width: int
) -> None:
    from axe_playwright_python.sync_playwright import Axe

    page = open_page(browser, explored("vote_forgotten"), color_scheme=scheme)
    page.set_viewport_size({"width": width, "height": 800})
    page.get_by_text("Counterexample found: one_leader_per_token is false after step 7").wait_for()
    page.keyboard.press("End")
    page.locator(".claim.false").first.wait_for()
    assert page.evaluate("document.documentElement.scrollWidth <= innerWidth")
    found = Axe().run(page)
    assert found.response["violations"] == [], found.generate_report()


@pytest.mark.external("chromium")
def test_consecutive_ticks_share_a_row(browser: sync_api.Browser, tmp_path: Path) -> None:
    (tmp_path / "alarm.elect").write_text(
        "protocol alarm\nprocess node:\n    rung: bool = false\n    timer bell: 5 s\ntimed: tick 1 s\n"
        "on start: reset bell\non timeout bell: rung := true\nsafety silent: not rung\ncheck quick: 1 node\n"
    )
    run_cli("explore", tmp_path / "alarm.elect", "--save", tmp_path / "saved.html")
    page = open_page(browser, (tmp_path / "saved.html").as_uri())
    assert page.locator(".chart .title").all_inner_texts()[1:] == ["5 s pass (5 steps)", "node1: timeout bell"]
    page.get_by_role("button", name="next step").click()
    page.get_by_text("5 of 6", exact=True).wait_for()
    page.get_by_role("slider").fill("2")
    assert page.locator(".chart [aria-current=step] .step").inner_text() == "5"
    page.get_by_role("button", name="previous step").click()
    page.get_by_text("0 of 6", exact=True).wait_for()
    assert page.wrong == []
