"""Specs with a mark where the cursor is."""

from oneleader.tools.lsp.document import Analysis, Place, read
from tests.paths import ROOT

RAFT = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")
SPECS = sorted((ROOT / "spec").glob("*/*.elect"))
CURSOR = "\N{BLACK DOWN-POINTING TRIANGLE}"

SMALL = """\
protocol small

type mood = calm | hurried

# Whoever takes part.
process node:
    durable term: nat = 0                 # grows with each election
                                          # and never falls
    role: follower | leading = follower
    mood: mood = calm
    seen: map from node to nat = 0
    timer election: 150 ms .. 300 ms

message request(term: nat)
message reply(term: nat, granted: bool)

define leads(): role == leading

procedure catch_up(t: nat):
    term := t

on start: reset election

on timeout election if role != leading:
    let next_term = term + 1
    catch_up(next_term)
    broadcast request(term)
    reset election

on request(t) from candidate if t > term:
    catch_up(t)
    send reply(t, true) to candidate

on reply(t, granted) from voter:
    if granted:
        role := leading
        seen[voter] := t

leader if leads() with token term
safety one: forall a, b in node: a.leads() and b.leads() and a.term == b.term implies a == b
invariant seen_before: mood == calm implies seen[self] <= term
check quick: 3 nodes, term <= 2, seen <= 2
"""


def analyze_marked_text(text: str) -> tuple[Analysis, Place]:
    """A text without its mark, and where that stood."""
    before, _, after = text.partition(CURSOR)
    return read(before + after), (before.count("\n") + 1, len(before.rpartition("\n")[2]) + 1)


def locate_in_text(text: str, at: str) -> tuple[Analysis, Place]:
    """A text, and the place that `at` marks in a part of it that stands there once."""
    part = at.replace(CURSOR, "")
    assert text.count(part) == 1, part
    return analyze_marked_text(text.replace(part, at))
