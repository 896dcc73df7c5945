"""Takes the pictures of the explorer that the docs show.

python -m tests.docs.pictures
"""

import re
import shutil
import subprocess
import sys

from playwright.sync_api import sync_playwright

from tests.paths import ROOT

SIZE = {"width": 1280, "height": 860}


def main() -> None:
    command = (sys.executable, "-m", "oneleader", "explore", "vote_forgotten", "--no-browser", "--port", "0")
    with subprocess.Popen(command, stdout=subprocess.PIPE, text=True) as server, sync_playwright() as playwright:
        address = re.search(r"http://\S+", server.stdout.readline())[0]
        browser = playwright.chromium.launch(executable_path=shutil.which("chromium"))
        page = browser.new_page(viewport=SIZE)
        page.goto(address)
        page.get_by_text("Counterexample found: one_leader_per_token is false after step 7").wait_for()
        page.keyboard.press("End")
        page.get_by_text("node3 receives heartbeat(1)").first.wait_for()
        # The editor highlights syntax in the background after it scrolls.
        page.locator(".cm-line", has_text="on heartbeat(t)").locator("span").first.wait_for()
        page.screenshot(path=str(ROOT / "docs/explore.png"))
        browser.close()
        server.terminate()


if __name__ == "__main__":
    main()
