"""A spec whose bug lies just beyond its bounds."""

LATE_BUG = """protocol late

process node:
    durable term: nat = 0

network: loss, duplication, reordering

action advance:
    term := term + 1

safety low: term < 3

check quick: 3 nodes, term <= 2
"""


def write_spec(folder, text):
    path = folder / "late.elect"
    path.write_text(text, encoding="utf-8")
    return path
