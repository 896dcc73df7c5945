"""Export a run as a single HTML file that plays it without Oneleader or a network."""

import re
from collections.abc import Iterable
from html import escape
from importlib.resources import files

import msgspec

from oneleader.spec.control_characters import CONTROL_CHARACTERS
from oneleader.tools.explorer.schema import Run

PLAYER = (
    "elements.js",
    "stage.js",
    "state.js",
    "chart.js",
    "claims.js",
    "executed.js",
    "text.js",
    "player.js",
    "whole.js",
)
"""The scripts of the trace player, in dependency order."""


def render_saved_page(run: Run) -> str:
    """Render the page. The run is embedded as escaped JSON, so it is never interpreted as markup or script."""
    script = bundle_scripts((*PLAYER, "saved.js"))
    title = escape(run.title if run.ending is None else f"{run.title}: {run.ending.verdict}")
    # Only `<` could close the element or open a comment in it.
    data = msgspec.json.encode(run).decode().replace("<", "\\u003c")
    data = CONTROL_CHARACTERS.sub(lambda match: f"\\u{ord(match[0]):04x}", data)
    return PAGE.format(title=title, style=read_page_file("style.css"), data=data, script=script)


def read_page_file(name: str) -> str:
    """Read one of the page's static files."""
    return (files("oneleader.tools.explorer") / "page" / name).read_text(encoding="utf-8")


def bundle_scripts(names: Iterable[str]) -> str:
    """Concatenate JavaScript modules into one script."""
    return "\n".join(strip_module_syntax(read_page_file(name)) for name in names)


def strip_module_syntax(module: str) -> str:
    """Remove a module's imports and `export` keywords, so that it can share one scope with others."""
    without = re.sub(r"^import [^;]*;\n", "", module, flags=re.MULTILINE)
    return re.sub(r"^export ", "", without, flags=re.MULTILINE)


PAGE = """<!doctype html>
<html lang="en">
<head>
<meta charset="utf-8">
<meta name="viewport" content="width=device-width">
<meta http-equiv="Content-Security-Policy" content="default-src 'none'; script-src 'unsafe-inline'; \
style-src 'unsafe-inline'">
<title>{title}</title>
<style>
{style}</style>
</head>
<body class="saved">
<script type="application/json" id="saved-run">{data}</script>
<script type="module">
{script}</script>
</body>
</html>
"""
