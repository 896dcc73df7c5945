"""Ordinary edits of `production`, and for each relaxed obligation an edit that nearly meets it."""

from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

VOTED_FOR = "    durable voted_for: node? = none\n"
COUNT = "on vote(t) from voter if role == candidate and t == term:"
WIN = "        role := leader\n"
START = "on start:\n"
ENTER = "        term := t\n"
CAMPAIGN = "    term := term + 1\n"
PROPERTIES = "step term_never_decreases:"
FAULTS = "faults: restart\n"
FOLLOW = "on heartbeat(t) from sender if t >= term:\n    become_follower(t)\n"

REJECTIONS = (
    ("message vote(term: nat)   ", "message vote(term: nat, granted: bool)"),
    ("send vote(term) to", "send vote(term, true) to"),
    ("send vote(t) to", "send vote(t, true) to"),
    (
        COUNT,
        (
            "on request_vote(t) from candidate:\n    send vote(term, false) to candidate\n\n"
            "on vote(t, granted) from voter if t > term:\n    become_follower(t)\n\n"
            "on vote(t, granted) from voter if granted and role == candidate and t == term:"
        ),
    ),
)
HEARTBEAT_REJECTIONS = (
    ("message heartbeat_ack(term: nat)   ", "message heartbeat_ack(term: nat, success: bool)"),
    ("send heartbeat_ack(term) to", "send heartbeat_ack(term, true) to"),
    ("send newer(term) to stale_leader", "send heartbeat_ack(term, false) to stale_leader"),
    ("message newer(term: nat)                  # a rejection that carries the higher term\n", ""),
    ("on newer(t) from peer if", "on heartbeat_ack(t, success) from peer if"),
    ("on heartbeat_ack(t) from peer if", "on heartbeat_ack(t, success) from peer if success and"),
)
CACHED_TERM = (
    ("    durable term: nat = 0\n", "    durable stored_term: nat = 0\n    term: nat = 0\n"),
    (START, f"{START}    term := stored_term\n"),
    ("n.term > term or n.term == term", "n.stored_term > stored_term or n.stored_term == stored_term"),
    (CAMPAIGN, f"{CAMPAIGN}    stored_term := term\n"),
    (ENTER, f"{ENTER}        stored_term := t\n"),
)
LEADER_TERM = (
    (VOTED_FOR, f"{VOTED_FOR}    leader_term: nat = 0\n"),
    (WIN, f"{WIN}        leader_term := term\n"),
    ("broadcast heartbeat(term)", "broadcast heartbeat(leader_term)"),
    ("with token term,", "with token leader_term,"),
)
STORED_COPY = (
    (VOTED_FOR, f"{VOTED_FOR}    durable seen: nat = 0\n"),
    (CAMPAIGN, f"{CAMPAIGN}    seen := term\n"),
    (f"    if t > term:\n{ENTER}", f"    if t > seen:\n{ENTER}        seen := t\n"),
    ("from pre_candidate if t > term", "from pre_candidate if t > seen"),
    ("from candidate if t > term", "from candidate if t > seen"),
)
"""The term has a second durable copy, which rejoining does not restore."""
BARE_REFUSAL = (("send newer(term) to stale_leader", "send heartbeat_ack(term) to stale_leader"),)
THREE_ARE_ENOUGH = ((FAULTS, f"{FAULTS}define quorum(s: set of node): 2 * size(s) > size(node) or size(s) >= 3\n"),)
OPERATOR_FLAG = (
    (VOTED_FOR, f"{VOTED_FOR}    durable drained: bool = false\n"),
    (
        "# PreVote: this round",
        (
            "input drain() if role == follower and not drained:\n    drained := true\n\n"
            "input undrain() if drained:\n    drained := false\n\n"
            "on timeout election if drained:\n    content := false\n    reset election\n\n# PreVote: this round"
        ),
    ),
    ("if t == term and role == follower:", "if t == term and role == follower and not drained:"),
    (PROPERTIES, f"safety a_drained_node_follows: drained implies role == follower\n\n{PROPERTIES}"),
)
UP_TO_DATE = (
    (VOTED_FOR, f"{VOTED_FOR}    durable last_index: int 0..1 = 0\n"),
    ("message request_vote(term: nat)   ", "message request_vote(term: nat, last_index: int 0..1)"),
    ("broadcast request_vote(term)", "broadcast request_vote(term, last_index)"),
    (
        "on request_vote(t) from candidate if t > term or t == term and voted_for in {none, candidate}:",
        (
            "on request_vote(t, index) from candidate if index < last_index:\n    if t > term:\n"
            "        become_follower(t)\n\n"
            "on request_vote(t, index) from candidate if t > term or t == term and voted_for in {none, candidate}:"
        ),
    ),
    (
        "# Leadership transfer: the leader",
        "input store() if last_index < 1:\n    last_index := last_index + 1\n\n# Leadership transfer: the leader",
    ),
)
ONE_TERM_EACH = (
    (VOTED_FOR, f"{VOTED_FOR}    durable has_led: bool = false\n"),
    ("if role == candidate and t == term:", "if role == candidate and t == term and not has_led:"),
    (WIN, f"{WIN}        has_led := true\n"),
    (
        PROPERTIES,
        "safety leads_once: forall n led with t: forall m led with u: n == m implies t == u\n\n"
        "invariant leading_is_stored: forall n led with t: n.has_led\n\n"
        "invariant a_leader_has_led: role == leader implies exists n led with t: n == self and t == term\n\n"
        + PROPERTIES,
    ),
)
TIE_BREAKER = (
    ("process node:", "process node ordered:"),
    (
        FAULTS,
        (
            f"{FAULTS}define quorum(s: set of node):\n    2 * size(s) > size(node)\n"
            "    or 2 * size(s) == size(node) and exists n in s: forall m in node: n <= m\n"
        ),
    ),
)
SECOND_PHASE = (
    ("| candidate | leader =", "| candidate | establishing | leader ="),
    ("and role != leader:", "and role not in {establishing, leader}:"),
    (WIN, "        role := if quorum({self}) then leader else establishing\n"),
    ("on timeout heartbeat if role == leader:", "on timeout heartbeat if role in {establishing, leader}:"),
    (
        "procedure become_follower",
        (
            "on heartbeat_ack(t) from peer if role == establishing and t == term:\n    backers := backers + {peer}\n"
            "    if quorum(backers):\n        role := leader\n\nprocedure become_follower"
        ),
    ),
)
"""The winner leads only after a quorum has acknowledged its first heartbeat, as in ZooKeeper."""
WAITING_WINNER = (
    ("| candidate | leader =", "| candidate | waiting | leader ="),
    (WIN, "        role := waiting\n"),
    (
        "on timeout heartbeat if role == leader:",
        (
            "on timeout heartbeat if role == waiting:\n    role := leader\n    reset heartbeat\n\n"
            "on timeout heartbeat if role == leader:"
        ),
    ),
)

EDITS = {
    "rejections": REJECTIONS,
    "named rejections": (
        *REJECTIONS,
        ("granted: bool", "answer: denied | given_to_you"),
        (", true) to", ", given_to_you) to"),
        (", false) to", ", denied) to"),
        ("if granted and", "if granted == given_to_you and"),
    ),
    "heartbeat rejections": HEARTBEAT_REJECTIONS,
    "bare refusal": BARE_REFUSAL,
    "cached term": CACHED_TERM,
    "leader term": LEADER_TERM,
    "durable leader term": (
        *LEADER_TERM,
        ("    leader_term: nat", "    durable leader_term: nat"),
        ("leader_term := term", "leader_term := t"),
    ),
    "operator flag": OPERATOR_FLAG,
    "tie breaker": TIE_BREAKER,
    "three are enough": THREE_ARE_ENOUGH,
    "second phase": SECOND_PHASE,
    "waiting winner": WAITING_WINNER,
}
"""The edits that keep both guarantees."""

NEAR_MISSES = {
    "refusal is counted": (*REJECTIONS, ("if granted and role == candidate", "if role == candidate")),
    "refusal hides a higher token": (*HEARTBEAT_REJECTIONS, (FOLLOW, FOLLOW.replace("(t)\n", "(term)\n"))),
    "cache is not written back": (*CACHED_TERM, ("        stored_term := t\n", "")),
    "cache is not loaded": (*CACHED_TERM, ("    term := stored_term\n", "")),
    "old heartbeat is followed": (
        (FOLLOW, FOLLOW.replace("t >= term", "t + 1 >= term")),
        ("send heartbeat_ack(term) to", "send heartbeat_ack(t) to"),
    ),
    "leader counts its terms": (*LEADER_TERM, ("leader_term := term", "leader_term := leader_term + 1")),
    "stored copy": STORED_COPY,
    "waiting needs no votes": (
        *WAITING_WINNER,
        (
            "# A cluster of one",
            "on timeout election if role == candidate:\n    role := waiting\n    reset heartbeat\n\n# A cluster of one",
        ),
    ),
    "one term each": ONE_TERM_EACH,
    "up to date": UP_TO_DATE,
    "either end breaks a tie": (
        *TIE_BREAKER,
        ("forall m in node: n <= m", "(forall m in node: n <= m) or (forall m in node: n >= m)"),
    ),
}
"""The edits that lose a guarantee."""


def edit_text(replacements, name="production"):
    text = list_builtin_specs()[name].read_text(encoding="utf-8")
    for old, new in replacements:
        assert old in text, old
        text = text.replace(old, new)
    return text


def edit(replacements, name="production"):
    return check(Source(f"{name}.elect", edit_text(replacements, name)))[0]
