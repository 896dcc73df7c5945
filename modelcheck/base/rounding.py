"""Compare stored texts that show a rounded sum of floats.

`sum` compensates for rounding errors since Python 3.12. A total that is halfway between two printed values can
therefore be rounded up by the Python that wrote a certificate or a report, and down by the one that verifies it.
"""

from __future__ import annotations

import re


def adopt_rounding(expected: str, stored: str, total: re.Pattern[str]) -> str:
    """Return `expected` with the totals of `stored`, wherever the two differ by one in the last digit.

    `total` must match nothing but a total, with a fixed number of decimal places.
    """
    stored_totals = iter(total.findall(stored))

    def choose(match: re.Match[str]) -> str:
        ours, theirs = match[0], next(stored_totals, match[0])
        return theirs if abs(int(ours.replace(".", "")) - int(theirs.replace(".", ""))) == 1 else ours

    return total.sub(choose, expected)
