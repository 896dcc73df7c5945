"""Where not all processes are founders, one does not stand for another."""

import pytest

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import build_models, describe_sizes
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.traces.trace import is_behaviour
from tests.compiler import needs_compiler
from tests.modelcheck.upgrades.specs import protocol

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

OUTGROWN = """protocol outgrown
process node ordered:
    durable members: set of node = founders
    leads: bool = false
define quorum(s: set of node): 2 * size(s & members) > size(members)
action stand if not leads and self in members:
    leads := true
input add(n: node) if leads:
    members := {self, n}
leader if leads with token 1, elected by {self}
check c: 2 nodes, 1 founder
"""
"""No handler of a leader reads its members: only `elected by` does."""

DEMANDING = """protocol demanding
process node ordered:
    needed: int 0..1 = 0
    leads: bool = false
define quorum(s: set of node): size(s) > needed
action stand if not leads:
    leads := true
input demand() if leads:
    needed := 1
leader if leads with token (1, self), elected by {self}
check c: 2 nodes
"""
"""The same of a variable that does not begin with the founders."""

UNREAD = """protocol unread
process node:
    durable members: set of node = founders
    done: bool = false
action go if not done and self in members:
    done := true
safety never: not done
check c: 2 nodes, 1 founders
"""

WITNESS = """protocol witness
process node:
    given is_witness: bool
    durable members: set of node = founders
    leads: bool = false
action stand if self in members and not leads:
    leads := true
leader if leads with token 1
safety witness_leads_only_among_witnesses:
    forall a, b in node: a.leads and a.is_witness implies b.is_witness
check c: 2 nodes, 1 founders
"""

SECOND = """protocol second
process node ordered:
    durable members: set of node = founders
    leads: bool = false
action stand if not leads and size(members) == 1 and (self in members or forall n in node: self <= n):
    leads := true
leader if leads with token 1
check c: 2 nodes, 1 founders
"""
"""Two lead where the second one is the founder."""

WAVERING = """protocol wavering
process node:
    durable members: set of node = founders
    on_: bool = false
    timer t: 1 s
network: loss
define quorum(s: set of node): 2 * size(s & members) > size(members)
on start:
    reset t
on timeout t:
    if self in members:
        on_ := true
    else:
        on_ := not on_
    reset t
check c: 3 nodes, 2 founders
stays s: on_
"""

HEARD = """protocol heard
process node:
    durable members: set of node = founders
    ok: bool = false
    timer beat: 100 ms
    timer silence: 400 ms
message ping()
network: loss
define quorum(s: set of node): 2 * size(s & members) > size(members)
on start:
    if self in members:
        reset beat
on timeout beat:
    for n in members - {self}:
        send ping() to n
    reset beat
on ping() from p:
    ok := true
    reset silence
on timeout silence:
    ok := false
stays heard with a quorum within 100 ms: ok
check c: 3 nodes, 2 founders
"""


@pytest.mark.parametrize(
    "text", [OUTGROWN, UNREAD, WITNESS, SECOND, WAVERING], ids=["outgrown", "unread", "witness", "second", "wavering"]
)
def test_violation_with_initial_members_has_valid_trace(text: str) -> None:
    spec = protocol(text)
    verdict = run_check(spec, spec.checks[0], Options())
    (trace,) = (one.trace for one in verdict.explorations if one.answer is Answer.VIOLATED)
    assert is_behaviour(trace)


def test_variable_read_only_by_quorum_is_not_dead() -> None:
    spec = protocol(DEMANDING)
    assert run_check(spec, spec.checks[0], Options()).answer is Answer.VIOLATED


def test_spec_holds_across_choices_of_initial_members() -> None:
    spec = protocol(HEARD)
    assert run_check(spec, spec.checks[0], Options()).answer is Answer.HOLDS


def test_ordered_initial_members_are_named_in_sizes() -> None:
    spec = protocol(SECOND)
    sizes = [describe_sizes(one) for one in build_models(spec, spec.checks[0], Options())]
    assert sizes == ["2 nodes, 1 founder (node1)", "2 nodes, 1 founder (node2)"]


def test_initial_members_are_named_if_the_user_has_chosen_the_constants() -> None:
    spec = protocol(OUTGROWN.replace("node ordered:", "node:\n    given is_slow: bool"))
    options = Options(given=((("node", "is_slow"), (False, True)),))
    sizes = [describe_sizes(model) for model in build_models(spec, spec.checks[0], options)]
    assert sizes == ["2 nodes with is_slow false, true, 1 founder (node1)"]
