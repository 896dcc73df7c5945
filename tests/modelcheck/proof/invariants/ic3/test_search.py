"""The checker accepts what the search without templates finds, and the search proves nothing that is false."""

from dataclasses import replace
from threading import Event

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunCancelledError, RunContext
from oneleader.modelcheck.proof.fixed_sizes import FixedSizeProver
from oneleader.modelcheck.proof.search.attempts import Attempts, ProofOptions
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.modelcheck.proof.invariants.ic3.specs_support import OWN, load_commits

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=1)
ELECTION = """protocol election
process node{order}:
    durable term: nat = 0
    role: follower | candidate | leader = follower
    {state}
message request(term: nat, extra: {type})
message vote(term: nat)
network: {network}
faults: restart
action stand:
    term := term + 1
    role := candidate
    votes := {first}
    broadcast request(term, {sent})
on request(t, x) from sender if t > term and {accepts}:
    term := t
    role := follower
    send vote(t) to sender
on vote(t) from voter if role == candidate and t == term:
    votes := votes + {next}
    if {wins}:
        role := leader
leader if role == leader with token term
{rest}
"""
VOTES = "votes: set of node = {}\n    "
DEFAULTS = {
    "order": "",
    "state": VOTES,
    "type": "bool",
    "network": "loss, duplication, reordering",
    "first": "{self}",
    "sent": "true",
    "accepts": "x",
    "next": "{voter}",
    "wins": "quorum(votes)",
    "rest": "",
}
VARIANTS = {
    "constant": (
        {
            "state": VOTES + "given priority: int 1..100",
            "type": "int 1..100",
            "sent": "priority",
            "accepts": "x >= priority",
            "rest": "safety high: role == leader implies quorum({n in node if n.priority <= priority})",
        },
        {"accepts": "true"},
    ),
    "counter": (
        {
            "state": "votes: nat = 0",
            "network": "loss, reordering",
            "first": "0",
            "next": "1",
            "wins": "2 * (votes + 1) > size(node)",
        },
        {"wins": "votes >= 1", "accepts": "x or t == term"},
    ),
    "record": (
        {
            "state": VOTES + "durable last: entry = (0, 0)",
            "type": "entry",
            "sent": "last",
            "accepts": "x.index >= last.index",
            "rest": "type entry = (epoch: nat, index: int 0..1)\n"
            "input write() if term == 0:\n    last := (term, 1)\n"
            "safety fresh: role == leader implies quorum({n in node if n.last.index <= last.index})",
        },
        {"accepts": "true"},
    ),
    "list": (
        {
            "state": VOTES + "durable log: list 0..1 of nat = {}",
            "type": "list 0..1 of nat",
            "sent": "log",
            "accepts": "size(x) >= size(log)",
            "rest": "input write() if term == 0 and size(log) == 0:\n    log := append(log, term)\n"
            "safety long: role == leader implies quorum({n in node if size(n.log) <= size(log)})",
        },
        {"accepts": "true"},
    ),
    "order": (
        {
            "order": " ordered",
            "accepts": "sender > self",
            "rest": "safety high: role == leader implies exists n in node: n < self",
        },
        {"accepts": "true"},
    ),
    "step-and-input": (
        {
            "state": VOTES + "durable log: nat = 0",
            "type": "nat",
            "sent": "log",
            "accepts": "x >= log",
            "rest": "input write() if role == leader:\n    log := log + 1\n"
            "step grows: next(log) >= log\n"
            "step backed: next(log) > log implies quorum({n in node if n.term >= term})\n"
            "safety has_led: log > 0 implies exists n led with t: n == self and t <= term",
        },
        {"state": VOTES + "log: nat = 0"},
    ),
}


def search(protocol, sizes=(3,), run=RUN):
    """Return the last result. Blaming a standard property leaves all the work to the search without templates."""
    news = []
    attempts = Attempts(protocol, ProofOptions(sizes), resolve_assumptions(protocol), blamed=FAILURE)
    FixedSizeProver(attempts, news.append).run(run)
    return news[-1]


def assert_violated(protocol):
    """Assert that the search ends with a counterexample, in the spec or at least in its abstraction."""
    result = search(protocol)
    assert "cannot prove" in result if isinstance(result, str) else is_behaviour(result)


def write_election(**parts):
    return api.parse(ELECTION.format(**DEFAULTS | parts))


@pytest.mark.exhaustive_cases("constant", "list", "record")
@pytest.mark.parametrize("name", VARIANTS)
def test_election_is_proved_and_its_broken_variant_is_not(name):
    parts, bug = VARIANTS[name]
    assert search(write_election(**parts)).proved
    assert_violated(write_election(**parts | bug))


def test_one_invariant_covers_all_sizes():
    proof = search(write_election(), (2, 3))
    assert [(size.size, size.proved) for size in proof.sizes] == [(2, True), (3, True)]


def test_real_violation_is_a_run_of_the_reference_semantics():
    trace = search(load_commits(("inherited := max(inherited, seen)", "pass")))
    assert trace.violation.property == OWN
    assert is_behaviour(trace)


def test_violation_in_the_abstraction_is_only_a_reason():
    text = "protocol even\nprocess node:\n    x: nat = 0\n    y: nat = 0\naction go:\n    x := x + 3\n    y := y + 3\n"
    assert "cannot prove same" in search(api.parse(text + "safety same: x == y\n"))


def test_unsupported_construct_is_named():
    protocol = write_election(rest="safety pairs: forall vote(t) from a to b beside vote(u): t != u")
    assert "does not support a property about two messages" in search(protocol)


def test_search_stops_at_the_next_poll_after_a_cancellation():
    cancellation, polls = Event(), []

    def poll(_):
        polls.append(None)
        if len(polls) == 500:
            cancellation.set()

    with pytest.raises(RunCancelledError):
        search(load_commits(), run=replace(RUN, cancellation=cancellation, on_poll=poll))
    assert len(polls) == 500


def test_other_properties_are_proved_after_one_has_failed():
    rest = "action go:\n    a := a + 3\n    b := b + 3\nsafety same: a == b"
    proof = search(write_election(state=VOTES + "a: nat = 0\n    b: nat = 0", rest=rest))
    assert not any(size.proved for size in proof.sizes)
    assert proof.reduced.proved
    assert not proof.reduced.original.properties


def test_message_may_count_for_the_next_term():
    text = ELECTION.format(**DEFAULTS).replace("send vote(t)", "send vote(t + 1)")
    assert search(api.parse(text.replace("t == term", "t == term + 1"))).proved
    assert_violated(api.parse(text.replace("t == term", "t <= term + 1")))


def test_violation_of_a_remaining_property_is_a_run_of_the_whole_spec():
    text = "protocol even\nprocess node:\n    x: nat = 0\n    y: nat = 0\n    z: nat = 0\n"
    text += "action go:\n    x := x + 3\n    y := y + 3\naction rise:\n    z := z + 1\n"
    protocol = api.parse(text + "safety same: x == y\nsafety low: z < 2\n")
    trace = search(protocol)
    assert (trace.violation.property, trace.model.protocol) == ("low", protocol)
    assert is_behaviour(trace)


def test_bound_that_is_kept_in_a_message_needs_the_neighbours_of_the_pivot():
    text = """protocol ahead
process node:
    term: nat = 0
    heard: nat = 0
message beat(t: nat)
action rise:
    broadcast beat(term)
    term := term + 1
on beat(t) from peer:
    heard := t + 1
safety reached: exists n in node: n.term >= heard
"""
    assert search(api.parse(text)).proved
    assert_violated(api.parse(text.replace("t + 1", "t + 2")))
