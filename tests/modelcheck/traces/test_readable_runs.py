"""Properties about compound values are quoted as written, and a long chart lists its key steps."""

from oneleader import api
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.modelcheck.traces.explain import explain, explain_conjuncts
from oneleader.modelcheck.traces.key_steps import list_key_steps
from tests.golden import assert_golden
from tests.modelcheck.native import models
from tests.paths import ROOT

COMPOUND = """\
protocol compound
type grant = (term: nat, open: bool)
type ballot = (round: nat, owner: node?)
process node ordered:
    slot: grant = (0, false)
    promised: ballot = (0, none)
    log: list 0..2 of nat = {}
    slots: map from node to grant = (0, false)
    seen: map from 0..1 to bool = false
    at_most: int 0..1 = 0
message copy(entries: list 0..2 of nat)
on start:
    log := append(log, 1)
    send copy(log) to self
on copy(entries) from peer:
    pass
define best(): slot
define is_open(g: grant): g.open
"""
PROPERTIES = [
    "slot.open",
    "not slot.open and (slot.term + 1) * 2 == 0",
    "forall a in node: first(a.log, a.at_most) == a.log",
    "log != log or size(log) == 2",
    "(last(log), size(log)) < (1, 1)",
    "(at_most, 1) < (0, 1)",
    "promised > (0, self)",
    "slots[self].open",
    "seen[at_most]",
    "best().term > 0",
    "best().open",
    "is_open(slot)",
    "forall copy(entries) from a to b: entries[1] == 0",
]
LONG = """\
protocol long
process node:
    durable noise: nat = 0
    durable level: nat = 0
    leads: bool = false
faults: restart
action hum: noise := noise + 1
action climb:
    noise := noise + 1
    level := level + 1
action claim: leads := true
input poke(): noise := noise + 1
leader if leads with token 1
safety low: level < 2
"""


def test_compound_values_are_quoted_as_written():
    declarations = (f"safety p{number}:\n    {text}\n" for number, text in enumerate(PROPERTIES))
    model = models.model(COMPOUND + "".join(declarations).replace(" or ", "  # a comment\n    or "), (1,))
    state, claims = take_initial_step(model).state, model.protocol.properties
    violations = [explain(model, claim, state) for claim in claims]
    assert [violation.text for violation in violations] == PROPERTIES
    for claim, text in zip(claims, PROPERTIES, strict=True):
        assert [clause.text for clause in explain_conjuncts(model, claim, state)] == text.split(" and ")
    clauses = "".join(f"{clause}\n" for violation in violations for clause in violation.clauses)
    assert_golden(ROOT / "tests/cli/golden/compound_explanations.txt", clauses)


def test_only_a_long_run_has_key_steps(tmp_path):
    story = ["node1: action claim", "node1 crashes and restarts", "node1: input poke()", "level == 2"]
    for noise, numbers in ((9, []), (10, [11, 12, 13, 14, 15])):
        (tmp_path / "run.txt").write_text("\n".join(["1 node", *["node1: action hum"] * noise, *story]))
        run = api.replay_events(api.parse(LONG), tmp_path / "run.txt").counterexample
        assert [number for number, _ in list_key_steps(run.trace, describe_trace(run.trace))] == numbers
    assert_golden(ROOT / "tests/cli/golden/key_steps.txt", "\n\n".join(run.to_text().split("\n\n")[-2:]))


def test_key_steps_have_the_messages_that_cause_the_last_change(tmp_path):
    text = (
        "protocol relay\nprocess node:\n    noise: bool = false\n    is_told: bool = false\n"
        "message ask()\nmessage tell()\naction hum: noise := not noise\naction begin: broadcast ask()\n"
        "on ask() from n: send tell() to n\non tell() from n: is_told := true\nsafety unaware: not is_told\n"
    )
    story = ["node1: action begin", "node2 receives ask() from node1", "node1 receives tell() from node2"]
    (tmp_path / "run.txt").write_text("\n".join(["2 nodes", *["node1: action hum"] * 12, *story]))
    run = api.replay_events(api.parse(text), tmp_path / "run.txt").counterexample
    assert [number for number, _ in list_key_steps(run.trace, describe_trace(run.trace))] == [14, 15]
