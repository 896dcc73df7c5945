"""Account for the axioms about quorums that the text of a script asserts.

The other axioms describe orders, ballots and sets, and hold for every spec. The encoding check evaluates them.
"""

import re
from collections.abc import Iterator, Sequence

from oneleader.modelcheck.proof.trusted.accounting.outline import Script

QUORUM_SORT = re.compile(r"\(declare-fun member/(\w+)(?:/(\S+))? \(\S+ quorum/")
INTERSECTION = re.compile(r"\(and \(member/(\w+)(?:/(\S+))? \?p \?a\) \(member/\w+(?:/(\S+))? \?p \?b\)\)\)\)\)\n")
SINGLETON = re.compile(r"; among (.*)\n(?:\(declare-const .*\n)+\(assert \(= n\.\d+ 1\)\)")


def find_unproved_axioms(scripts: Sequence[Script], lemmas: Sequence[str] = ()) -> Iterator[str]:
    """Yield each axiom that a script assumes, and that neither a script nor one of the named `lemmas` proves."""
    names = {re.sub(r"\bquorum:\w+", "quorum", script.name) for script in scripts}.union(lemmas)
    for text in dict.fromkeys(script.text.partition("\n; a state\n")[0] + "\n" for script in scripts):
        yield from (f"the axiom `{name}`" for name in _list_quorum_axioms(text) if name not in names)
        if "(declare-fun in-electorate/" in text and not any("near-majorities" in name for name in names):
            yield "the axiom `near-majorities`"
        for group in SINGLETON.findall(text):
            if not any(script.name.startswith("one-") and script.title.startswith(group) for script in scripts):
                yield f"the axiom that {group} has one member"


def _list_quorum_axioms(text: str) -> Iterator[str]:
    # A sort is never empty, and a set counts as a quorum if it contains one.
    for kind, name in QUORUM_SORT.findall(text):
        yield from (f"{name or 'quorums'}-of-{kind}-{law}" for law in ("exist", "grow"))
    for kind, first, second in INTERSECTION.findall(text):
        meets = f"{first or 'quorum'}-meets-{second or 'quorum'}-of-{kind}"
        yield meets if first or second else f"quorums-of-{kind}-intersect"
