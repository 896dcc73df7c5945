"""Write random specs with records, lists, options and ranged parameters, which the type checker has to desugar."""

import re
from random import Random

HEAD = """protocol compound
type stamp = (round: nat, owner: node?)
type span = (low: int 0..2, high: int 0..2)
process node ordered:
    ballot: stamp = (0, none)
    next_ballot: stamp = (1, none)
    window: span = (0, 2)
    log: list 0..2 of int 0..3 = {}
    acked: map from node to stamp = (0, none)
    seen: map from 0..2 to nat = 0
    slot: int 0..2 = 0
    delta: int -1..1 = 0
    boss: node? = none
    beats: map from node to int 0..1 = 0
    small: int 0..1? = none
    flag: bool = false
    peers: set of node = {}
message note(b: stamp, l: list 0..2 of int 0..3, k: int 0..2)
define at_slot(i: int 0..2): seen[i]
define is_low(x: nat): x <= 1 and at_slot(x + slot) > 0
define bumped(s: stamp): (s.round + 1, self)
define newer(s: stamp): if s > ballot then s else ballot
define longer(entries: list 0..2 of int 0..3): append(entries, 1)
define width(w: span): w.high - w.low
"""

FORMS = {
    "number": (
        ("0", "1", "2", "slot", "delta", "ballot.round", "window.low", "size(log)", "last(log)", "next_ballot_round"),
        (
            *("(<number> + <number>)", "(<number> - <number>)", "max(<number>, <number>)", "at_slot(<number>)"),
            *("(if <bool> then <number> else <number>)", "(if boss != none then beats[boss] else <number>)"),
            *("(if boss == none then <number> else acked[boss].round)", "<stamp>.round", "<list>[<number>]"),
            *("last(<list>)", "size(<list>)", "size(<set>)", "width((<number>, <number>))", "seen[slot]"),
        ),
    ),
    "bool": (
        ("flag", "boss != none", "small == 1", "self in peers"),
        (
            *("<number> < <number>", "<number> == <number>", "<stamp> <= <stamp>", "<stamp> != (<number>, <option>)"),
            *(
                "(<bool> and <bool>)",
                "(<bool> or <bool>)",
                "(<bool> implies <bool>)",
                "(not <bool>)",
                "is_low(<number>)",
            ),
            *("<list> == <list>", "(boss != none and <bool> and beats[boss] < <number>)", "<option> > <option>"),
            *("(exists @ in <set>: is_low(beats[@] + <number>))", "<number> in {<number>, <number>}", "<set> <= <set>"),
            *("(<number>, <number>) >= window", "<stamp> in {<stamp>, (0, none)}", "<option> in <set>"),
        ),
    ),
    "option": (("boss", "self", "ballot.owner"), ("(if <bool> then <option> else none)", "<stamp>.owner")),
    "set": (
        ("peers", "node", "{self}"),
        ("(<set> - <set>)", "{@ in <set> if <bool> or beats[@] == 1}", "(if boss != none then {boss} else peers)"),
    ),
    "stamp": (
        ("ballot", "next_ballot", "acked[self]"),
        ("newer(<stamp>)", "newer(bumped(<stamp>))", "(if <bool> then <stamp> else (<number>, <option>))"),
    ),
    "list": (
        ("log",),
        ("append(<list>, <number>)", "first(<list>, <number>)", "longer(<list>)", "(if <bool> then {} else <list>)"),
    ),
    "statement": (
        ("pass",),
        (
            *("ballot := <stamp>", "ballot := (<number>, <option>)", "next_ballot := <stamp>", "log := <list>"),
            *("window := (window.high, <number>)", "acked[self] := <stamp>", "acked := <stamp>", "seen := <number>"),
            *("seen[slot] := <number>", "slot := <number>", "boss := <option>", "flag := <bool>", "peers := <set>"),
            *("send note(<stamp>, <list>, <number>) to <option>", "broadcast note(ballot, <list>, <number>)"),
            *("let @ = <stamp>\n    ballot := @", "let @ = <list>\n    slot := size(@)", "assert <bool>"),
            *("let @ = if <bool> then small else <number>\n    small := @", "for @ in <set>: beats[@] := <number>"),
            "if <bool>: flag := true\n    elif <bool>: slot := <number>",
        ),
    ),
}
"""The leaves and the compound forms of each sort. Each `@` in one form stands for the same fresh name."""

DECLARATIONS = (
    "action act if <bool>:\n    <statement>\n    <statement>",
    "on note(b, l, k) from sender if b >= <stamp> or <bool>:\n    <statement>\n    log := first(l, k)",
    "on note(b, l, k) from sender:\n    choose chosen in <set>\n    <statement>",
    "safety safe: <bool>",
    "step moves: next(<number>) >= <number>",
    "reachable reached: <bool>",
    "leader if <bool> with token (ballot.round, self)",
)


def write_spec(seed: int, depth: int = 2) -> str:
    """Return the text of a spec. The type checker rejects some of them."""
    rng = Random(seed)
    names = (f"local{number}" for number in range(10_000))

    def expand(form: str, level: int) -> str:
        def fill(hole: re.Match[str]) -> str:
            leaves, compound = FORMS[hole[1]]
            is_leaf = hole[1] != "statement" and (level <= 0 or rng.random() < 0.25)
            return expand(rng.choice(leaves if is_leaf else compound), level - (hole[1] != "statement"))

        return re.sub(r"<(\w+)>", fill, form.replace("@", next(names)))

    chosen = sorted(rng.sample(range(len(DECLARATIONS)), 3))
    return HEAD + "".join(expand(DECLARATIONS[index], depth) + "\n" for index in chosen)
