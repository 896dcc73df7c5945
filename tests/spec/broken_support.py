"""Specs and helpers that `test_broken.py` shares with other test modules."""

import re
from dataclasses import dataclass

from oneleader.modelcheck.search.models import describe_sizes
from oneleader.modelcheck.search.verdict import Exploration
from tests.paths import ROOT

BROKEN = ROOT / "spec" / "broken"
HEADER = re.compile(r"^# Shortest counterexample: (\w+), (\d+) steps, at (.+)\.$", re.MULTILINE)

LASSOS = {"split_vote_retried": 2}
"""The specs that violate only a `leads_to`, each with the number of steps before its cycle."""

LIVENESS_BUGS = (*LASSOS, "prevote_always_refused", "prevote_own_term", "quorum_never_seen", "refusal_raises_term")
"""The specs that violate no safety property."""

Fix = tuple[tuple[str, str], ...]
FIXES: dict[str, Fix] = {
    "auto_down": (("size(votes) > size(node - down)", "size(votes) > size(node)"),),
    "ballot_not_unique": (("if ballot >= promised:", "if ballot > promised:"),),
    "bully": (("leader if role == winner with", "leader if role == winner and quorum(accepted) with"),),
    "bully_paused": (("faults: pause", "faults: none"),),
    "candidate_votes_again": (("candidate\n    voted_for := none", "candidate\n    voted_for := self"),),
    "claim_removed": (("below_watermark := false ", "below_watermark := true  "),),
    "client_go_releases": (
        ("    broadcast release()                   # the flaw: the work has not stopped yet\n", ""),
        ("    asking := true\n    broadcast release()\n    reset release", "    reset shutdown"),
        ("    seen := 0\n    broadcast get()", "    seen := 0\n    broadcast release()"),
        ("server if asking:\n    tell_the_work()", "server if asking:\n    unreachable"),
        ("on timeout release:\n    tell_the_work()", "on timeout release:\n    unreachable"),
    ),
    "consul_lock_delay": (("pause 11 s, ", "pause 10 s, "),),
    "demoted_leader_votes_again": (("        voted_for := none", "        pass"),),
    "half_is_enough": (("2 * size(some) >= size(node)", "2 * size(some) > size(node)"),),
    "heartbeat_clears_the_vote": (
        ("if t >= term:\n    catch_up(t)", "if t >= term:\n    if t > term:\n        catch_up(t)\n    step_down()"),
    ),
    "hosted_lock_does_not_wait": (
        ("    waiting := false                      # the", "    waiting := true                       # the"),
    ),
    "kazoo_election": (("timer shutdown: 9 s", "timer shutdown: 1 s"),),
    # Within the longer lease more is asked of the server, and time stops where a link can take no more.
    "kubernetes_lease_skew": (("timer lease: 15 s", "timer lease: 24 s"), ("channel <= 1", "channel <= 2")),
    "kubernetes_lease_works_on": (("timer shutdown: 10 s", "timer shutdown: 1 s"),),
    "kubernetes_python": (("timer deadline: 20 s", "timer deadline: 10 s"),),
    "leader_takes_new_term": (("    term := t\n", "    term := t\n    step_down()\n"),),
    "lease_without_fence": (("from writer:", "from writer if with_token >= newest:"),),
    "lock_token_reused": (("    last_token: nat = 0", "    durable last_token: nat = 0"),),
    "lock_until_by_clock": (("timer lock_until: 7 s .. 12 s", "timer lock_until: 10 s"),),
    "lock_without_fence": (("from writer:", "from writer if with_token >= written:"),),
    "new_leader_reads_early": (("votes := {}\n        serves := true", "votes := {}\n        serves := false"),),
    "prevote_always_refused": (("fetched := true                       #", "fetched := false                      #"),),
    "prevote_own_term": (("send yes(term + 1) to", "send yes(t) to"),),
    "prevotes_counted": (
        ("message vote(term: nat)", "message vote(term: nat, asked: bool)"),
        ("            send vote(t) to candidate\n    else:", "            send vote(t, true) to candidate\n    else:"),
        ("            send vote(t) to candidate\n\n", "            send vote(t, false) to candidate\n\n"),
        ("on vote(t) from voter if role == asking", "on vote(t, asked) from voter if asked and role == asking"),
        (
            "on vote(t) from voter if role == candidate",
            "on vote(t, asked) from voter if not asked and role == candidate",
        ),
    ),
    "quorum_never_seen": (("        watching := false", "        watching := true"),),
    "redis_lock_renewed": (("timer shutdown: 9 s", "timer shutdown: 1 s"),),
    "refusal_raises_term": (("become_follower(term + 1)", "become_follower(term)"),),
    "renewal_keeps_etag": (("write(seen)    ", "write(seen + 1)"),),
    "ring_closes": (("    silent := silent + {other}", "    pass"),),
    "sentinel_mixes_epochs": (
        ("waiting and in_epoch == epoch:", "waiting and in_epoch == epoch and epoch == failover_epoch:"),
    ),
    "session_trusted_too_long": (("reset trust                       #", "reset trust since asked           #"),),
    "split_vote_retried": (("    elif t == term and role == candidate:\n        stand()", ""),),
    "stale_candidate_wins": (("candidate if t > term:", "candidate if t > term and k >= stored:"),),
    "stale_vote_counted": (("if role == candidate:", "if role == candidate and t == term:"),),
    "takeover": (("    voted_for := self\n    term := term + 1\n    lead()", "    stand()"),),
    "term_forgotten": (("    term: nat = 0", "    durable term: nat = 0"),),
    "term_set_back": (("from sender:", "from sender if t >= term:"),),
    "vote_expires": (("vote_lease:\n    voted_for := none", "vote_lease:\n    pass"),),
    "vote_forgotten": (("    voted_for: node? = none", "    durable voted_for: node? = none"),),
    "votes_as_a_number": (
        ("    votes: nat = 0", "    votes: set of node = {}"),
        ("votes := 1", "votes := {self}"),
        ("votes := votes + 1", "votes := votes + {voter}"),
        ("if 2 * votes > size(node):", "if quorum(votes):"),
        ("        votes := 0\n        stop election", "        votes := {}\n        stop election"),
        ("    role := follower\n    votes := 0", "    role := follower\n    votes := {}"),
        (", votes <= 4", ""),
    ),
    "wiped_disk": ((", disk loss up to 1", ""),),
    "zookeeper_elected_leads": (
        ("leading with token round", "leading and quorum(accepted) with token accepted_epoch"),
    ),
}
"""The flaw's text, which stands in the spec once, and what ought to stand there."""


@dataclass(frozen=True)
class Promised:
    """What the last line of a header says."""

    violated: str
    length: int
    sizes: str


def all_names() -> list[str]:
    return sorted(path.stem for path in BROKEN.glob("*.elect"))


def names() -> list[str]:
    """Return the specs that violate a safety property, so that a finite run shows their bug."""
    return [name for name in all_names() if name not in LIVENESS_BUGS]


def untimed_names() -> list[str]:
    """Those in which no time passes: for readers of specs that know nothing of time, or are not asked about it yet."""
    return [name for name in names() if "\ntimed" not in text_of(name)]


def text_of(name: str) -> str:
    return (BROKEN / f"{name}.elect").read_text(encoding="utf-8")


def promised(name: str) -> Promised:
    found = HEADER.findall(text_of(name))
    assert len(found) == 1, "the header says once how long the shortest counterexample is"
    violated, length, sizes = found[0]
    return Promised(violated, int(length), sizes)


def found(exploration: Exploration) -> Promised:
    assert exploration.outcome is not None
    first = exploration.outcome.violations[0]
    return Promised(first.checked.name, first.length, describe_sizes(exploration.model))


def fixed_text(name: str) -> str:
    text = text_of(name)
    for flaw, fix in FIXES[name]:
        assert text.count(flaw) == 1, f"{flaw!r} stands in {name} {text.count(flaw)} times"
        text = text.replace(flaw, fix)
    return text
