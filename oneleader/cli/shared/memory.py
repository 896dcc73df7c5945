"""Parse the `--memory` option."""

import re

from oneleader.cli.output.console import fail


def parse_memory(text: str | None) -> int:
    """Convert an amount such as `8G` or `500M` to bytes. Return 0 if the option was not given."""
    if text is None:
        return 0
    units = {"K": 2**10, "M": 2**20, "G": 2**30, "T": 2**40}
    short = re.sub("(?<=[KMGT])I?B$", "", text.upper())
    number, unit = (short[:-1], short[-1]) if short and short[-1].isalpha() else (short, "")
    try:
        amount = float(number) * (units[unit] if unit else 1)
    except ValueError, KeyError:
        fail(f"--memory: invalid size `{text}` (examples: 8G, 500M)")
    if amount < 1:
        fail("--memory: expected at least 1 byte")
    return int(amount)
