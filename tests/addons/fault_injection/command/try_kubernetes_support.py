"""Specs and helpers that `test_try_kubernetes.py` shares with other test modules."""

import re

from tests.paths import ROOT


def read_documented_pattern() -> str:
    page = (ROOT / "docs" / "other-tools" / "test-your-elector.md").read_text(encoding="utf-8")
    (pattern,) = re.findall(r"--work-from '([^']+)'", page)
    return str(pattern)
