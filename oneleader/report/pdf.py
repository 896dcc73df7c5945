"""Print a report page to PDF with an installed headless browser."""

import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path

BROWSERS = (
    *("chromium", "chromium-browser", "google-chrome", "google-chrome-stable", "chrome", "microsoft-edge"),
    "/Applications/Google Chrome.app/Contents/MacOS/Google Chrome",
)
"""The executable names of the supported browsers."""
HOW_TO = "install Chromium (on Debian: apt install chromium), or write HTML and print it in a browser"
SECONDS = 120.0
FLAGS = (
    *("--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking", "--disable-component-update"),
    *("--disable-sync", "--disable-quic", "--no-pdf-header-footer", "--host-resolver-rules=MAP * ~NOTFOUND"),
)
"""The page needs no network, so these flags keep the browser from making any request."""
DATE = re.compile(rb"/(CreationDate|ModDate) \(([^)]*)\)")


class PdfError(Exception):
    """The PDF could not be produced. The message gives the reason."""


def find_browser() -> str:
    """Return the path of an installed browser, or raise `PdfError` if there is none."""
    executable = next((path for name in BROWSERS if (path := shutil.which(name)) is not None), None)
    if executable is None:
        raise PdfError(f"writing a PDF requires a browser: {HOW_TO}")
    return executable


def render_pdf(page: str) -> bytes:
    """Convert an HTML page to PDF.

    Raises:
        PdfError: No browser is installed, or it failed or timed out.
        OSError: The browser cannot be started, or a temporary file cannot be written.
    """
    with tempfile.TemporaryDirectory(ignore_cleanup_errors=True) as temp_dir:
        source, target = Path(temp_dir) / "report.html", Path(temp_dir) / "report.pdf"
        source.write_text(page, encoding="utf-8")
        # The browser's sandbox does not start as root.
        root_flags = ["--no-sandbox"] if hasattr(os, "geteuid") and os.geteuid() == 0 else []
        command = [
            find_browser(),
            *FLAGS,
            *root_flags,
            f"--user-data-dir={temp_dir}/profile",
            f"--print-to-pdf={target}",
            source.as_uri(),
        ]
        try:
            process = subprocess.run(command, capture_output=True, timeout=SECONDS, check=False)
        except subprocess.TimeoutExpired:
            raise PdfError(f"the browser did not produce a PDF within {SECONDS:g} s") from None
        if not target.exists():
            errors = process.stderr.decode(errors="replace").strip().splitlines()
            raise PdfError(
                f"the browser did not produce a PDF: {errors[-1] if errors else f'status {process.returncode}'}"
            )
        return without_dates(target.read_bytes())


def without_dates(content: bytes) -> bytes:
    """Overwrite the dates in a PDF with spaces, which keeps the byte offsets in the file valid."""
    return DATE.sub(lambda match: b"/%s (%s)" % (match[1], b" " * len(match[2])), content)
