"""The explorer as somebody uses it: a real server, and Chromium."""

import re
import signal
import subprocess
from pathlib import Path

import pytest
from playwright import sync_api

from tests.cli.checking.explore_support import (
    COMMAND,
    ENVIRONMENT,
    PATIENCE,
    browser,
    explored,
    go_to_step,
    open_page,
    open_tab,
    opened,
    replace_text,
    wait_for_address,
)
from tests.modelcheck.trace_validation.runs import simulated
from tests.paths import ROOT
from tests.support.commands import run_cli
from tests.tools.explorer.specs import FAILING, SOUND

__all__ = ["browser", "explored", "opened"]  # fixtures

pytestmark = pytest.mark.slow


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
    wait_for_address(page, lambda position: len(position.get("keys", ())) == 1)
    there = page.url
    page.go_back()
    page.get_by_text("0 of 7").wait_for()
    assert "secret" not in there
    again = open_tab(page, there)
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
    page.locator("#editor").hover()
    page.mouse.wheel(0, 200)  # The editor draws only the lines that are in view.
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
    with page.expect_file_chooser() as chooser:
        page.get_by_role("button", name="Open trace").click()
    chooser.value.set_files(files)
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


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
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


ENDLESS = SOUND + "leads_to grows: (exists n in node: n.count == 1) ~> (exists n in node: n.count > 0)\n"
ENDLESS += "check third: 9 nodes, count <= 99\n"
LIVELOCK = ROOT / "spec/broken/prevote_always_refused.elect"


@pytest.mark.external("chromium")
def test_header_has_the_verdict_of_check_until_the_user_narrows_it(opened):
    page, _ = opened(FAILING["second check"])
    page.locator("#sizes .violated", has_text="2 nodes").wait_for()
    assert (page.locator("#verdict").get_attribute("class"), page.locator(".process").count()) == ("violated", 2)
    page.locator("#assumed").click()
    page.get_by_label("Sizes and bounds").fill("1 node")
    page.keyboard.press("Enter")
    page.locator("#verdict.holds", has_text="only with these settings: 1 node").wait_for()
    page.get_by_role("button", name="Check the whole spec").click()
    page.locator("#verdict.violated").wait_for()
    replace_text(page, FAILING["dead code"])
    page.locator("#why", has_text="never runs: action idle").wait_for()
    assert (page.locator("#verdict").get_attribute("class"), page.wrong) == ("violated", [])


@pytest.mark.external("chromium")
def test_reload_shows_the_file_and_a_refusal_to_save_stays(opened):
    page, file = opened(SOUND)
    page.locator("#verdict.holds").wait_for()
    replace_text(page, edited := SOUND + "# edited\n")
    page.get_by_role("button", name="next step").click()
    page.keyboard.press("Control+s")
    page.get_by_text("Saved ").wait_for()
    assert file.read_text() == edited
    replace_text(page, SOUND + "# again\n")
    assert page.get_by_text("Saved ").count() == 0
    file.write_text(FAILING["second check"])
    page.keyboard.type("#")
    page.keyboard.press("Control+s")
    page.locator("#verdict.holds").wait_for()
    sync_api.expect(page.locator("#told.wrong")).to_contain_text("has changed on disk")
    page.on("dialog", lambda dialog: dialog.accept())
    page.reload()
    page.locator("#verdict.violated").wait_for()
    page.locator(".where", has_text="0 of 2").wait_for()
    replace_text(page, SOUND)
    page.keyboard.press("Control+s")
    page.get_by_text("Saved ").wait_for()
    assert (file.read_text(), page.wrong) == (SOUND, [])


@pytest.mark.external("chromium")
def test_livelock_is_explained_can_be_linked_and_goes_with_an_edit(opened):
    page, _ = opened(LIVELOCK.read_text())
    page.locator("#verdict.violated").wait_for()
    page.keyboard.press("End")
    assert (page.locator(".process.down").count(), page.locator(".process.leads").count()) == (1, 0)
    sync_api.expect(page.locator(".chart .for-ever", has_text="repeat forever")).to_be_in_viewport()
    sync_api.expect(page.locator("#why", has_text="permanently down")).to_be_in_viewport()
    assert page.locator(".chart .key").count() > 0
    go_to_step(page, 3)
    again = open_tab(page, page.url)
    sync_api.expect(again.locator(".where")).to_have_text(page.locator(".where").inner_text(), timeout=PATIENCE)
    replace_text(page, SOUND)
    page.locator("#verdict.holds").wait_for()
    assert page.get_by_text("may never reach").count() == 0
    page.get_by_role("button", name=re.compile("^node1: .*raise_count")).click()
    page.get_by_text("1 of 1", exact=True).wait_for()
    assert page.wrong == again.wrong == []


@pytest.mark.external("chromium")
def test_history_and_links_restore_the_settings_and_the_verdict(opened):
    page, _ = opened((ROOT / "spec/broken/vote_forgotten.elect").read_text())
    page.locator("#verdict.violated").wait_for()
    go_to_step(page, 2)
    link = page.url
    page.locator("#steps button").first.click()
    page.get_by_text("3 of 3", exact=True).wait_for()
    page.locator("#assumed").click()
    restart = page.get_by_role("checkbox", name="restart")
    for go_there in (page.go_back, lambda: page.goto(link)):
        restart.click()
        page.locator("#verdict.holds", has_text="faults: none").wait_for()
        sync_api.expect(restart).to_be_focused()
        page.keyboard.press("Home")
        page.locator(".where", has_text=re.compile("^0 of")).wait_for()
        go_there()
        page.locator("#verdict.violated", has_text="Counterexample found").wait_for()
        assert (restart.is_checked(), page.locator(".where").inner_text()) == (True, "2 of 7")
    assert page.wrong == []


@pytest.mark.external("chromium")
def test_check_shows_its_sizes_outlives_find_and_reports_a_stopped_server(opened, explored):
    page, _ = opened(ENDLESS)
    page.locator("#sizes li", has_text="2 nodes").wait_for()
    page.get_by_label("Find a state where").fill("exists n in node: n.count == 2")
    page.keyboard.press("Enter")
    page.locator("#told", has_text="found").wait_for()
    page.get_by_role("button", name="Stop").click()
    page.get_by_role("button", name="Check again").click()
    page.locator("#sizes li", has_text="2 nodes").wait_for()
    explored.processes[0].send_signal(signal.SIGINT)
    page.locator("#verdict.wrong", has_text="stopped").wait_for()
    explored.processes[0].wait(30)


@pytest.mark.external("chromium")
def test_reloaded_counterexample_keeps_its_conclusion_and_odd_links_get_a_message(opened, browser, tmp_path):
    page, file = opened(FAILING["second check"])
    page.locator("#verdict.violated").wait_for()
    go_to_step(page, 1)
    link = page.url
    for tab in (page, open_tab(page, link)):
        tab.reload()
        tab.get_by_text("1 of 2", exact=True).wait_for()
        with tab.expect_download() as download:
            tab.get_by_role("button", name="Save as HTML").click()
        download.value.save_as(tmp_path / "saved.html")
        saved = open_page(browser, (tmp_path / "saved.html").as_uri())
        assert (saved.locator(".verdict.violated").count(), saved.locator(".why").count()) == (1, 1)
    file.write_text(SOUND)
    for address, message in ((link, "different version of the spec"), (link + "!", "invalid")):
        tab = open_tab(page, address)
        tab.locator("#verdict.holds").wait_for()
        assert message in tab.locator("#told").inner_text()


@pytest.mark.external("chromium")
def test_built_in_spec_can_be_downloaded_at_once(browser, explored):
    page = open_page(browser, explored("vote_forgotten"))
    with page.expect_download() as download:
        page.get_by_role("button", name="Download spec").click()
    assert download.value.path().read_text() == (ROOT / "spec/broken/vote_forgotten.elect").read_text()
