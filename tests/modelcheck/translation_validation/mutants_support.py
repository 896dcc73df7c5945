"""Specs and helpers that `test_mutants.py` shares with other test modules."""

from tests.modelcheck.translation_validation.mutants import (
    Mutant,
)

SAME = {
    "doubled statement": "what is assigned, reset, stopped, asked or returned twice in a row is so once; no message is",
    "swapped statements": "the two neither read nor write what the other one writes, or send to different processes",
    "early return": "what a handler returns is not looked at where no other handler would take its event",
    "constant": "what a handler returns is not looked at where no other handler would take its event; "
    "and a definition of a quorum does not ask who `me` is",
    "dropped statement": "the value of `_` is not looked at, nor what the last handler of an event returns; "
    "a guard that is the opposite of the one before it says nothing new",
    "dropped check": "the value is in its range in every state",
    "exchanged functions": "handlers of one event whose guards exclude each other may be asked in any order",
}
"""Why a change of a sort may change nothing."""

HERE = {
    (
        "lock_service",
        "lock_service.py: on_timeout_lease: holder -> last_token",
    ): "the holder that is taken away is none",
    ("lock_service", "storage.py: on_write: Lt -> LtE"): "what is written is what is there",
    ("prevote", "node.py: on_heartbeat_2: GtE -> Gt"): "the handler before it takes those of the same term",
    ("ring", "node.py: on_election: Gt -> GtE"): "that the two are equal was asked just before",
    (
        "small",
        "node.py: on_timeout_tick: Gt -> GtE",
    ): "whoever is alone sends nothing, and what it would send is in its range",
    ("small", "node.py: on_tell: other not in now.heard"): "whoever tells has just been taken out of `heard`",
}
"""Why one change changes nothing, by protocol and place."""

SENDING = ("now.send(", "now.broadcast(")


def reason(mutant: Mutant) -> str | None:
    """Why a mutant that is not killed is the same; None where nothing says so."""
    if mutant.sort == "doubled statement" and any(
        sending in mutant.where.split(": ", 2)[-1][:20] for sending in SENDING
    ):
        return None
    return HERE.get((mutant.spec, mutant.where)) or SAME.get(mutant.sort)
