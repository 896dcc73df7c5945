"""Start the explorer, and drive its page in Chromium."""

import os
import re
import signal
import subprocess
import sys
from collections.abc import Callable, Iterator

import pytest
from playwright import sync_api

from tests.paths import PYTHONPATH
from tests.support.tools import find_chromium

COMMAND = (sys.executable, "-m", "oneleader", "explore")
ENVIRONMENT = {**os.environ, "PYTHONPATH": PYTHONPATH}
PATIENCE = 60_000
POSITION_IN_ADDRESS = """async () => (await import("./server.js")).ask("address", location.hash.slice(1))"""
QUIET = ("--disable-quic", "--no-first-run", "--disable-background-networking", "--disable-component-update")


@pytest.fixture(scope="module")
def browser() -> Iterator[sync_api.Browser]:
    with sync_api.sync_playwright() as playwright:
        opened = playwright.chromium.launch(executable_path=find_chromium(), args=[*QUIET, "--disable-sync"])
        yield opened
        opened.close()


@pytest.fixture
def explored() -> Iterator[object]:
    """Starts explorers; they end with the test."""
    started: list[subprocess.Popen[str]] = []

    def start(*words: str) -> str:
        process = subprocess.Popen(
            (*COMMAND, *words, "--no-browser", "--port", "0"), stdout=subprocess.PIPE, text=True, env=ENVIRONMENT
        )
        started.append(process)
        assert process.stdout is not None
        return re.search(r"http://\S+", process.stdout.readline())[0]

    start.processes = started
    yield start
    for process in started:
        process.send_signal(signal.SIGINT)
    for process in started:
        with process:
            assert process.wait(30) in (0, 130)


def open_page(browser: sync_api.Browser, address: str, width: int = 1280, **more: object) -> sync_api.Page:
    return open_in(browser.new_context(viewport={"width": width, "height": 800}, **more), address)


def open_tab(page: sync_api.Page, address: str) -> sync_api.Page:
    """Open an address in the same browser, which has the explorer's secret."""
    return open_in(page.context, address)


def open_in(context: sync_api.BrowserContext, address: str) -> sync_api.Page:
    page = context.new_page()
    page.set_default_timeout(PATIENCE)
    page.wrong = []
    page.on("pageerror", lambda problem: page.wrong.append(str(problem)))
    page.on("console", lambda said: page.wrong.append(said.text) if said.type == "error" else None)
    page.goto(address)
    return page


@pytest.fixture
def opened(browser, explored, tmp_path):
    """Opens the explorer on a file with some text, and returns the page and the file."""
    pages = []

    def open_text(text: str):
        (file := tmp_path / "my.elect").write_text(text)
        pages.append(open_page(browser, explored(str(file))))
        return pages[-1], file

    yield open_text
    for page in pages:
        page.context.close()


def replace_text(page: sync_api.Page, text: str) -> None:
    page.locator(".cm-content").focus()
    page.keyboard.press("Control+a")
    page.keyboard.insert_text(text)


def wait_for_address(page: sync_api.Page, is_wanted: Callable[[dict], bool]) -> None:
    """Wait for a position in the address, which follows a step as soon as the server has told it."""
    while not is_wanted(page.evaluate(POSITION_IN_ADDRESS)):
        page.wait_for_timeout(50)


def go_to_step(page: sync_api.Page, number: int) -> None:
    page.get_by_role("slider").fill(str(number))
    wait_for_address(page, lambda position: position.get("at") == number)
