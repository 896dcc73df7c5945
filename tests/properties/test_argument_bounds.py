"""An application that runs out of arguments has been cut short, like one that reaches the bound of a variable."""

from random import Random

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check

pytestmark = pytest.mark.slow

SPEC = """protocol p
process node:
    lsn: nat = 0
    leads: bool = false
    busy: bool = false
    timer election: 2 s
timed: tick 1 s, delay 1 s
network: reliable
on start: reset election
input replayed(position: nat) if {guard}:
    lsn := position
    {effect}
on timeout election:
    leads := leads or not busy
    busy := false
    reset election
{claim}
check quick: 1 node, {bound}
"""
DEADLINE, LEADS_TO = "recovers soon within 60 s: leads", "leads_to at_last: not leads ~> leads"
GUARDS = ["position > lsn", "position >= lsn", "position == lsn + 1", "position != lsn"]
CONDITIONS = ["true", "true", "leads", "not leads", "not busy", "position <= 1", "position < 12", "lsn == 0"]
EFFECTS = ["reset election", "busy := true", "busy := not busy", "busy := position > 1", "leads := true", "pass"]


def check(guard, effect, claim, bound, engine=EngineKind.PYTHON):
    spec = api.parse(SPEC.format(guard=guard, effect=effect, claim=claim, bound=bound))
    (search,) = run_check(spec, spec.checks[0], Options(choice=EngineOptions(engine))).explorations
    return search.answer


@pytest.mark.parametrize("engine", [EngineKind.PYTHON, EngineKind.AUTO])
@pytest.mark.parametrize("claim", [DEADLINE, LEADS_TO], ids=["deadline", "leads_to"])
def test_endless_delay_does_not_hold(claim, engine):
    assert check("position > lsn", "reset election", claim, "replayed.position <= 2", engine) is Answer.UNKNOWN


@pytest.mark.parametrize("claim", [DEADLINE, LEADS_TO], ids=["deadline", "leads_to"])
@pytest.mark.parametrize(("condition", "effect"), [("true", "pass"), ("leads", "reset election")])
def test_input_that_cannot_delay_the_goal_cuts_nothing_short(condition, effect, claim):
    assert check(f"position > lsn and {condition}", effect, claim, "replayed.position <= 2") is Answer.HOLDS


@pytest.mark.parametrize("seed", range(40))
def test_bounds_on_argument_and_variable_never_contradict(seed):
    random = Random(seed)
    guard = f"{random.choice(GUARDS)} and {random.choice(CONDITIONS)}"
    deadline = DEADLINE.replace("60", str(random.randint(2, 20)))
    parts = guard, random.choice(EFFECTS), random.choice([deadline, deadline, LEADS_TO, "recovers can: leads"])
    limit = random.randint(1, 3)
    answers = {check(*parts, f"{name} <= {limit}") for name in ("replayed.position", "lsn")}
    assert answers != {Answer.HOLDS, Answer.VIOLATED}, parts


@pytest.mark.parametrize("claim", [DEADLINE, LEADS_TO, "recovers can: busy"], ids=["deadline", "leads_to", "recovers"])
def test_bound_does_not_stop_argument_that_is_lowered_within_the_step(claim):
    assert check("true", "busy := lsn > 30\n    lsn := 0", claim, "lsn <= 2") is Answer.UNKNOWN
