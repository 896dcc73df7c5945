"""In Chromium, the explorer loses no edit and no secret, and shows no result of an earlier spec."""

import re
from collections.abc import Callable, Iterator
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Thread

import pytest
from playwright import sync_api

from oneleader import api
from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.tools.explorer.permalink import encode_permalink
from oneleader.tools.explorer.settings import Settings
from tests.cli.checking.explore_support import (
    PATIENCE,
    browser,
    explored,
    open_page,
    opened,
    replace_text,
    wait_for_address,
)
from tests.paths import ROOT
from tests.tools.explorer.specs import CANDIDATES, FAILING, FAILS_WITH_TWO, SOUND, THREE_CANDIDATES

__all__ = ["browser", "explored", "opened"]  # fixtures

pytestmark = [pytest.mark.slow, pytest.mark.external("chromium")]

expect = sync_api.Expect()
expect.set_options(timeout=PATIENCE)

THEIRS = "safety theirs: count >= 0\n"


def type_at_top(page: sync_api.Page, text: str) -> None:
    page.locator(".cm-content").focus()
    page.keyboard.press("Control+Home")
    page.keyboard.insert_text(text)


def return_to(page: sync_api.Page) -> None:
    """Send the event of a switch from another window, which a headless browser does not have."""
    page.evaluate("dispatchEvent(new Event('focus'))")


def save(page: sync_api.Page) -> None:
    with page.expect_response("**/file"):
        page.keyboard.press("Control+s")


def hold_next(page: sync_api.Page, endpoint: str, act: Callable[[], object]) -> sync_api.Route:
    """Act, and return the resulting request, which the server does not get until it is continued."""
    held = []
    page.route(f"**/{endpoint}", lambda route: held.append(route), times=1)
    act()
    while not held:
        page.wait_for_timeout(50)
    return held[0]


def choose_size(page: sync_api.Page, size: str) -> None:
    page.locator("#world").evaluate("(details) => { details.open = true; }")
    page.get_by_label("Sizes and bounds").fill(size)
    page.keyboard.press("Enter")


def find(page: sync_api.Page, goal: str) -> None:
    page.get_by_label("Find a state where").fill(goal)
    page.keyboard.press("Enter")


@pytest.mark.parametrize("size", [(1366, 650), (375, 650)])
def test_error_and_refused_save_are_visible_beside_the_editor_and_a_merge_keeps_both_versions(opened, size):
    page, file = opened(SOUND)
    page.set_viewport_size({"width": size[0], "height": size[1]})
    page.locator("#verdict.holds").wait_for()
    page.locator("#editor").scroll_into_view_if_needed()
    type_at_top(page, "? mine\n")
    expect(page.locator("#verdict.wrong")).to_be_in_viewport(ratio=1)
    type_at_top(page, "#")
    file.write_text(SOUND + THEIRS)
    save(page)
    expect(page.locator("#told .wrong")).to_be_in_viewport(ratio=1)
    expect(page.locator("#editor")).to_be_in_viewport(ratio=0.5)
    assert (page.evaluate("scrollY") > 0, file.read_text()) == (True, SOUND + THEIRS)
    page.get_by_role("button", name="Merge both versions").click()
    expect(page.locator("#told .wrong")).to_have_count(0)
    page.locator(".cm-content").press("Control+z")
    save(page)
    assert (file.read_text(), page.wrong) == ("#? mine\n" + SOUND + THEIRS, [])


def test_return_to_unsaved_edits_offers_a_merge_which_marks_a_conflict(opened):
    page, file = opened(SOUND)
    replace_text(page, SOUND + "# mine\n")
    file.write_text(SOUND + THEIRS)
    return_to(page)
    page.get_by_role("button", name="Merge both versions").click()
    page.locator("#verdict.wrong").wait_for()
    for line in ("# mine", THEIRS.strip(), "<<<<<<<"):
        expect(page.locator(".cm-content")).to_contain_text(line)
    assert (file.read_text(), page.wrong) == (SOUND + THEIRS, [])


def test_reload_is_announced_and_cannot_be_undone(opened):
    page, file = opened(SOUND)
    type_at_top(page, "# mine\n")
    save(page)
    file.write_text(both := file.read_text() + THEIRS)
    return_to(page)
    page.locator("#told", has_text="Reloaded").wait_for()
    page.keyboard.press("Control+z")
    page.keyboard.press("Control+z")
    save(page)
    page.locator("#table", has_text="theirs").wait_for(state="attached")
    assert page.get_by_role("button", name="Download the previous text").count() == 0
    assert (file.read_text(), page.wrong) == (both, [])


def test_second_save_waits_for_the_first_and_finds_no_conflict(opened):
    page, file = opened(SOUND)
    type_at_top(page, "# one\n")
    first = hold_next(page, "file", lambda: page.keyboard.press("Control+s"))
    page.keyboard.press("Control+s")
    type_at_top(page, "# two\n")
    page.keyboard.press("Control+s")
    first.continue_()
    page.get_by_text("Saved ").wait_for()
    page.locator("#verdict.holds").wait_for()
    assert (file.read_text(), page.locator("#told .wrong").count()) == ("# two\n# one\n" + SOUND, 0)


def test_deleted_file_is_written_again_or_else_offered_as_a_download(opened):
    page, file = opened(SOUND)
    page.locator("#verdict.holds").wait_for()
    file.unlink()
    return_to(page)
    page.get_by_role("button", name="Save spec").click()
    page.get_by_text("Saved ").wait_for()
    assert file.read_text() == SOUND
    file.unlink()
    file.mkdir()
    type_at_top(page, "# mine\n")
    save(page)
    with page.expect_download() as download:
        page.get_by_role("button", name="Download my version").click()
    assert (download.value.path().read_text(), page.wrong) == ("# mine\n" + SOUND, [])


def test_pause_of_a_timed_lease_matters_and_keeps_its_limits(browser, explored):
    page = open_page(browser, explored("lease_without_fence"))
    page.locator("#verdict.violated").wait_for()
    before = page.locator("#assumed").inner_text()
    assert "pause of any client" in before and "already modelled" not in before
    expect(page.locator("#why")).to_contain_text(re.compile(r"cause: in step \d+, client\d is paused"))
    page.locator("#assumed").click()
    pause = page.get_by_role("checkbox", name="pause of client up to 1")
    pause.uncheck()
    page.locator("#assumed", has_text="faults: none").wait_for()
    pause.check()
    page.locator("#verdict.violated").wait_for()
    assert (page.locator("#assumed").inner_text(), page.wrong) == (before, [])
    assert page.get_by_role("button", name="Check the whole spec").count() == 0


def test_size_of_a_counterexample_goes_with_the_fix(opened):
    page, _ = opened(FAILS_WITH_TWO)
    page.locator("#verdict.violated").wait_for()
    assert page.locator(".process").count() == 2
    replace_text(page, CANDIDATES)
    page.locator("#verdict.holds").wait_for()
    expect(page.locator(".process")).to_have_count(3)
    expect(page.locator("#assumed")).to_contain_text("3 nodes")
    save(page)
    wait_for_address(page, lambda position: position.get("run_within") == "")
    page.reload()
    page.locator("#verdict.holds").wait_for()
    assert (page.locator(".process").count(), page.wrong) == (3, [])


def test_own_run_keeps_its_size_without_limiting_find(opened):
    page, _ = opened(FAILS_WITH_TWO)
    page.locator("#verdict.violated").wait_for()
    page.locator("#steps button").last.click()
    page.get_by_text("1 of 1", exact=True).wait_for()
    replace_text(page, CANDIDATES)
    page.get_by_role("button", name="Replay it with 3 nodes").wait_for()
    assert page.locator(".process").count() == 2
    find(page, THREE_CANDIDATES)
    expect(page.locator(".process .role")).to_have_text(["candidate"] * 3)
    assert page.wrong == []


def test_results_of_searches_go_with_the_size_and_the_graph_follows_it(opened):
    page, _ = opened(FAILING["second check"])
    page.get_by_role("button", name="Which faults cause it?").click()
    page.locator("#told", has_text="without faults").wait_for()
    page.get_by_text("State space overview").click()
    graph = page.locator("svg.map")
    for_two = graph.get_attribute("aria-label")
    choose_size(page, "1 node")
    page.locator("#verdict.holds").wait_for()
    expect(graph).to_have_attribute("aria-label", re.compile("^3 states"))
    assert (for_two.startswith("3 states"), page.get_by_text("without faults").count()) == (False, 0)
    find(page, "size({n in node if n.count > 0}) == 2")
    page.locator("#told", has_text="no such state").wait_for()
    choose_size(page, "2 nodes")
    expect(graph).to_have_attribute("aria-label", for_two)
    assert (page.get_by_text("no such state").count(), page.wrong) == (0, [])


def test_restart_is_named_as_the_cause_and_the_editor_is_wide_and_wraps(opened):
    page, _ = opened((ROOT / "spec/broken/vote_forgotten.elect").read_text())
    expect(page.locator("#why")).to_contain_text("crashes and restarts")
    expect(page.locator(".chart li", has_text="a cause of the violation")).to_contain_text("crashes and restarts")
    assert page.locator(".chart .key").count() == 0
    assert page.locator(".cm-content").bounding_box()["width"] > 560  # 78 characters
    assert page.locator(".cm-scroller").evaluate("(box) => box.scrollWidth <= box.clientWidth")


def test_controls_wait_for_a_run_and_no_backticks_are_shown(opened):
    page, _ = opened(SOUND + "safety small: cuont < 4\n")
    expect(page.locator("#verdict.wrong code").first).to_have_text("cuont")
    play = page.get_by_role("button", name="play", exact=True)
    for control in (play, page.get_by_role("slider"), page.get_by_role("button", name="Save as HTML")):
        expect(control).to_be_disabled()
    replace_text(page, FAILING["second check"])
    page.locator("#why li code").first.wait_for()
    play.click()
    page.get_by_text("2 of 2", exact=True).wait_for()
    assert ("`" in page.locator("body").inner_text(), page.wrong) == (False, [])


@pytest.fixture
def other_site() -> Iterator[ThreadingHTTPServer]:
    """Another local server, which shows its `link` and collects the `requests` that it receives."""

    class Handler(BaseHTTPRequestHandler):
        def do_GET(self) -> None:
            server.requests.append(f"{self.path}\n{self.headers}")
            self.send_response(200)
            self.send_header("content-type", "text/html")
            self.end_headers()
            self.wfile.write(f'<a href="{server.link}">explorer</a>'.encode())

        def log_message(self, *_: object) -> None:
            pass

    with ThreadingHTTPServer(("127.0.0.1", 0), Handler) as server:
        server.requests = []
        thread = Thread(target=server.serve_forever)
        thread.start()
        yield server
        server.shutdown()
        thread.join()


def test_link_in_another_site_opens_the_explorer_whose_secret_never_reaches_that_site(browser, explored, other_site):
    address = explored("vote_forgotten")
    root, _, secret = address.partition("?secret=")
    page = open_page(browser, "about:blank")
    for link, verdict in (
        (root, "wrong"),
        (address, "violated"),
        (f"{root}?secret=old", "violated"),
        (root, "violated"),
    ):
        other_site.link = link
        page.goto(f"http://127.0.0.1:{other_site.server_port}/")
        assert page.evaluate("[document.cookie, localStorage.length]") == ["", 0]
        page.get_by_role("link").click()
        page.locator(f"#verdict.{verdict}").wait_for()
        assert ("Paste the address" in page.locator("body").inner_text()) == (verdict == "wrong")
        assert "secret" not in page.url
    assert len(other_site.requests) >= 4 and not any(secret in request for request in other_site.requests)
    assert page.context.cookies() == []
    page.context.close()


def test_late_replay_of_a_broken_text_is_no_counterexample_to_the_restored_one(opened):
    page, _ = opened(SOUND)
    page.locator("#verdict.holds").wait_for()
    late = hold_next(page, "run", lambda: replace_text(page, SOUND + "safety positive: count > 0\n"))
    replace_text(page, SOUND)
    page.locator("#verdict.holds").wait_for()
    with page.expect_request("**/steps"):  # The page asks for them when it displays a run.
        late.continue_()
    assert (page.locator("#verdict").get_attribute("class"), page.wrong) == ("holds", [])


def test_trace_that_opens_during_an_edit_is_judged_by_the_edited_spec(opened, tmp_path):
    broken = SOUND + "safety zero: count == 0\n"
    (trace := tmp_path / "run.json").write_text(write_trace(api.check(api.parse(broken)).counterexample.trace))
    page, _ = opened(broken)
    page.locator("#verdict.violated").wait_for()
    late = hold_next(page, "open", lambda: page.locator("#files").set_input_files(trace))
    replace_text(page, SOUND)
    page.locator("#verdict.holds").wait_for()
    late.continue_()
    page.locator("#told p").wait_for()
    assert (page.locator("#verdict").get_attribute("class"), page.wrong) == ("holds", [])


@pytest.mark.parametrize("unsaved", ["", "# unsaved\n"], ids=["reload", "merge"])
def test_saved_edit_that_another_editor_overwrites_can_be_downloaded(opened, unsaved):
    page, file = opened(SOUND)
    replace_text(page, SOUND + "# mine\n")
    save(page)
    file.write_text(SOUND)
    if unsaved:
        type_at_top(page, unsaved)
    return_to(page)
    if unsaved:
        page.get_by_role("button", name="Merge both versions").click()
    expect(page.locator(".cm-content")).not_to_contain_text("# mine")
    if not unsaved:  # A further change on disk replaces none of the page's work.
        file.write_text(CANDIDATES)
        return_to(page)
        expect(page.locator(".cm-content")).to_contain_text("candidates")
    type_at_top(page, "# later\n")
    with page.expect_download() as download:
        page.get_by_role("button", name="Download the previous text").click()
    assert (download.value.path().read_text(), page.wrong) == (unsaved + SOUND + "# mine\n", [])


def test_file_that_has_become_unreadable_is_reported_until_it_is_repaired(opened):
    page, file = opened(SOUND)
    page.locator("#verdict.holds").wait_for()
    file.write_text(FAILING["second check"], encoding="utf-16")
    return_to(page)
    expect(page.locator("#told .wrong")).to_contain_text("UTF-8")
    file.write_text(SOUND)
    return_to(page)
    expect(page.locator("#told .wrong")).to_have_count(0)
    assert page.wrong == []


def test_time_of_a_link_can_be_cleared_in_an_untimed_spec(opened):
    page, _ = opened(SOUND)
    page.locator("#verdict.holds").wait_for()
    link = encode_permalink(Settings(name="", text="", timed="tick soon"), "", (), 0)
    page.evaluate("(link) => { location.hash = link; }", link)
    page.locator("#verdict.wrong").wait_for()
    page.locator("#assumed").click()
    page.get_by_label("Time", exact=True).fill("")
    page.keyboard.press("Enter")
    page.locator("#verdict.holds").wait_for()
    assert page.wrong == []
