"""The walks of the circuit reach the situations that the reference semantics reaches, and no others."""

from itertools import combinations, product

import pytest

from oneleader import api
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.data.engine import Engine
from oneleader.modelcheck.proof.invariants.data.order import keep_all_messages
from oneleader.modelcheck.proof.invariants.data.samples import Samples
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.state import Shapes
from oneleader.modelcheck.proof.search.attempts import make_setting
from oneleader.modelcheck.proof.search.clause_fitting import parse_clauses
from oneleader.modelcheck.proof.trusted.scope import resolve_assumptions
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=1)
SPEC = """protocol shapes
process node:
    durable term: nat = 0
    role: follower | leader = follower
    votes: set of node = {}
    boss: node? = none
    level: int 2..3 = 2
    last: nat? = none
    seen: map from node to nat = 0
    timer pulse: 1 s
message request(term: nat, level: int 2..3)
message vote(term: nat, for_whom: node?)
network: loss, duplication, reordering
action stand if term < 1:
    term := term + 1
    broadcast request(term, level)
    reset pulse
action rise if level < 3: level := level + 1
on timeout pulse: last := term
on request(t, theirs) from sender if t > term:
    term := t
    level := max(level, theirs)
    send vote(t, boss) to sender
    boss := sender
on vote(t, _other) from voter if t == term:
    seen[voter] := t
    votes := votes + {voter}
    if quorum(votes + {self}): role := leader
leader if role == leader with token term
"""
CONDITIONS = (
    "exists n led with t: t == n.term and n.armed(pulse)",
    "forall n, m in node: m in n.votes implies n.seen[m] > m.term",
    "exists n in node: n.last == 1 and n.level * 2 - 1 >= 5",
    "size({n in node if exists vote(t, other) from a to b: a == n and other in {none, b}}) == 1",
    "forall request(t, x) from a to b: min(x, 3) == (if t > 1 then 2 else b.level)",
    "exists n in node: size(node - n.votes & node) == 1 and (forall m in n.votes: m.boss == n)",
)


def list_reachable(model):
    seen = {take_initial_step(model).state}
    waiting = list(seen)
    while waiting:
        fresh = {item.state for item in list_successors(model, waiting.pop())} - seen
        seen |= fresh
        waiting += fresh
    return seen


def test_pairs_of_conditions_agree_with_the_reference_semantics():
    protocol = api.parse(SPEC)
    clauses = parse_clauses(protocol, "".join(f"invariant c{at}: {text}\n" for at, text in enumerate(CONDITIONS)))
    model = make_setting(protocol, 2, resolve_assumptions(protocol)).model
    scopes = (build_property_scope(model, state) for state in list_reachable(model))
    truths = {tuple(evaluate(clause.expression, scope) for clause in clauses) for scope in scopes}
    assert [set(column) for column in zip(*truths, strict=True)] == [{False, True}] * len(CONDITIONS)
    cluster, engine = Cluster(protocol, 2, keep_all_messages(protocol), Shapes()), Engine(0, RUN)
    literals = [cluster.before.evaluate(clause.expression, {}) for clause in clauses]
    samples = Samples(engine, cluster, [], RUN)
    for _ in range(10):
        samples.add(samples.walk(samples.initial, rounds=10, snapshots=20))
    for places, values in product(combinations(range(len(clauses)), 2), product((False, True), repeat=2)):
        both = cluster.circuit.all(literals[at] ^ (not value) for at, value in zip(places, values, strict=True))
        is_sampled = bool(samples.find(engine.compile(cluster.circuit, [both])).size)
        assert is_sampled == any(tuple(row[at] for at in places) == values for row in truths), (places, values)
