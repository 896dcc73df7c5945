"""Compare stored texts that show a rounded sum of floats.

A stored certificate or report may come from Python 3.11, whose `sum` does not compensate for rounding errors. A total
that is halfway between two printed values can therefore be rounded up in it, and down when it is verified.
"""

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
