"""Specs and helpers that `test_disk.py` shares with other test modules."""

import json
from typing import Any


def strip_measurements(output: str) -> Any:
    """A verdict without what depends on where it was searched."""
    verdict = json.loads(output)
    for exploration in verdict["explorations"]:
        del exploration["remarks"], exploration["threads"]
        del exploration["search"]["seconds"], exploration["search"]["bytes"]
    return verdict
