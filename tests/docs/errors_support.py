"""Specs and helpers that `test_errors.py` shares with other test modules."""

from tests.docs.markdown import blocks
from tests.paths import ROOT

CATALOGUE = ROOT / "oneleader" / "tools" / "lsp" / "errors.md"
EXAMPLES = [block for block in blocks(CATALOGUE) if block.info == ("elect", "wrong")]
