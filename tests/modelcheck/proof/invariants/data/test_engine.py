"""The native evaluation of conditions on the walker's states agrees with the reference semantics."""

from array import array

import pytest

from oneleader import api
from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.random_walk import branch_from, compile_walker, walk
from oneleader.modelcheck.native.states.packing import unpack
from oneleader.modelcheck.proof.invariants.data.columns import NumberUses
from oneleader.modelcheck.proof.invariants.data.engine import Engine
from oneleader.modelcheck.proof.invariants.data.frames import build_data_frames, list_facts
from oneleader.modelcheck.proof.invariants.data.messages import DataFlow
from oneleader.modelcheck.proof.invariants.data.packed_states import Packing
from oneleader.modelcheck.proof.invariants.data.schema import Schema
from oneleader.modelcheck.proof.search.clause_fitting import parse_clauses
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.questions import plan_models
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate

pytestmark = pytest.mark.slow

RUN = RunContext(jobs=1)
SPEC = """protocol shapes
process node:
    durable term: nat = 0
    role: follower | leader = follower
    votes: set of node = {}
    boss: node? = none
    level: int 2..4 = 2
    last: nat? = none
    seen: map from node to nat = 0
    timer pulse: 1 s
message request(term: nat, level: int 2..4)
message vote(term: nat, for_whom: node?)
network: loss, duplication, reordering
action stand:
    term := term + 1
    role := follower
    votes := {}
    broadcast request(term, level)
    reset pulse
action rise if level < 4: level := level + 1
on timeout pulse: last := term
on request(t, theirs) from sender if t > term:
    term := t
    role := follower
    votes := {}
    level := max(level, theirs)
    send vote(t, boss) to sender
    boss := sender
on vote(t, _other) from voter if t == term:
    seen[voter] := t
    votes := votes + {voter}
    if quorum(votes + {self}): role := leader
leader if role == leader with token term
check small: 3 nodes, term <= 2
"""
CONDITIONS = (
    "exists n led with t: t == n.term and n.armed(pulse)",
    "forall n, m in node: m in n.votes implies n.seen[m] + 1 > m.term",
    "exists n in node: n.last == 1 and n.boss != none and n.level * 2 - 1 >= 5",
    "quorum({n in node if exists vote(t, other) from a to b: a == n and other in {none, b}})",
    "forall request(t, x) from a to b: min(x, 3) == (if t > 1 then b.level else 2)",
    "exists n in node: size(node - n.votes & node) == 2 and (forall m in n.votes: m.boss == n)",
)


def test_conditions_agree_with_the_reference_semantics():
    protocol = api.parse(SPEC)
    clauses = parse_clauses(protocol, "".join(f"invariant c{at}: {text}\n" for at, text in enumerate(CONDITIONS)))
    assert len(clauses) == len(CONDITIONS)
    flow = DataFlow(protocol, [clause.expression for clause in clauses])
    schema = Schema(protocol, list_facts(flow, 0))
    engine = Engine(schema, build_data_frames(flow, NumberUses(flow)), RUN)
    (model,) = plan_models(protocol, protocol.checks[0], Options(Limits(run=RUN)))
    explorer, states = compile_walker(model, Reductions(), RUN, is_brief=True), array("Q")
    layout = explorer.emitted.layout
    walk(explorer, Limits(1, run=RUN), 1, 64, visited=states)
    states += branch_from(explorer, states[: 20 * layout.words], 8, 1)
    plan, outcomes = Packing(schema, layout).plan, set()
    for offset in range(0, len(states), layout.words):
        packed = states[offset : offset + layout.words]
        engine.truncate(0)
        engine.add_packed(plan, packed, layout.words)
        scope = build_property_scope(model, unpack(layout, tuple(packed)))
        for clause in clauses:
            holds = evaluate(clause.expression, scope)
            assert engine.holds(engine.compile(clause.expression), 1) == holds, clause.text
            outcomes.add((clause.name, holds))
    assert len(outcomes) == 2 * len(clauses)
