"""Run the snippets in `docs/other-tools/test-your-elector.md`, and check that each one reports work."""

import os
import subprocess
import sys
from pathlib import Path

import pytest

from tests.docs.markdown import blocks
from tests.paths import ROOT

GO = 'package main\n\nimport (\n"fmt"\n"os"\n)\n\nfunc main() {\n%s}\n'
JAVA = "import java.nio.file.*;\nclass Main { public static void main(String[] a) throws Exception {\n%s} }\n"
RUN = {
    "python": ("import os\n%s", "main.py", [sys.executable]),
    "go": (GO, "main.go", ["go", "run"]),
    "java": (JAVA, "Main.java", ["java"]),
    "js": ("const fs = require('fs')\n%s", "main.js", ["node"]),
    "sh": ("%s", "main.sh", ["sh"]),
}
TOOLS = {"go": "go", "java": "jdk", "js": "node"}


@pytest.mark.parametrize(
    "language", [pytest.param(name, marks=pytest.mark.external(TOOLS[name])) if name in TOOLS else name for name in RUN]
)
def test_documented_snippet_reports_activity(language: str, tmp_path: Path) -> None:
    (snippet,) = [
        block.text
        for block in blocks(ROOT / "docs" / "other-tools" / "test-your-elector.md")
        if block.language == language and "ONELEADER_WORK" in block.text
    ]
    whole, name, command = RUN[language]
    (tmp_path / name).write_text(whole % snippet)
    work = tmp_path / "work"
    work.touch()
    without = {name: value for name, value in os.environ.items() if name != "ONELEADER_WORK"} | {"GO111MODULE": "off"}
    for environment in (without, {**without, "ONELEADER_WORK": str(work)}):
        subprocess.run([*command, str(tmp_path / name)], env=environment, check=True)
    assert work.read_text() == "working\n"
