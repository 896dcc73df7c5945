"""The models of the runtime's layers are proved, allow the runs that matter, and fail with each negative control."""

from functools import cache, partial

import pytest

from oneleader.modelcheck.proof.trusted.runtime_models.bootstrap import Bootstrap
from oneleader.modelcheck.proof.trusted.runtime_models.lease import Lease, LeaseTiming
from oneleader.modelcheck.proof.trusted.runtime_models.membership import MembershipChange
from oneleader.modelcheck.proof.trusted.runtime_models.model import build_model_obligations
from oneleader.modelcheck.proof.trusted.runtime_models.reconfiguration import Reconfiguration
from oneleader.modelcheck.proof.trusted.runtime_models.rejoin import Rejoin
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, z3_answers
from tests.modelcheck.proof.controls_support import find_budget
from tests.modelcheck.proof.trusted.runtime_models.runs_support import (
    BootstrapRun,
    DisabledStepError,
    LeaseRun,
    MembershipRun,
    ReconfigurationRun,
    RejoinRun,
)

pytestmark = pytest.mark.slow

FIRST = "elect a1 ab; act a1 3"
A_WINS, D_WINS = "campaign a 1; collect a bc; win a abc", "campaign d 1; collect d ae; win d ade"
WINNER_LOSES_DISK = "campaign b 1; collect b a; lose_disk a 0; ask a cde; collect b c; win b abc; lose_disk b 0"
A_MOVES_AWAY = "publish a ab; grant a ab; change a ab ab; publish a ab; change a a ab; grant a a"
A_LEADS = "elect a 1 abc; restamp a"
A_SHRINKS = f"{A_LEADS}; commit a abc; change a abc abc; commit a ab; change a ab ab; commit a ab"
A_FOUNDS = "meet a bc; ask a bc; conclude a a"
RUNS = {
    Lease: LeaseRun,
    Rejoin: RejoinRun,
    Reconfiguration: ReconfigurationRun,
    MembershipChange: MembershipRun,
    Bootstrap: BootstrapRun,
}

COUNTEREXAMPLES = {
    Lease: {
        "lease counted from the acknowledgement": "elect a1 ab; tick 4; act a1 7; elect c2 bc; act c2 7",
        "restart forgets the promise": f"{FIRST}; restart b; elect c2 bc; act c2 3",
        "transfer without revocation": "elect a1 ab; release a1; on_release b a1; act a1 3; elect c2 bc; act c2 3",
        "drift above the bound": f"{FIRST}; tick 4 2; elect c2 bc; act c2 7",
        "release before the block ends": f"{FIRST}; close a1; release a1; on_release b a1; elect c2 bc; act c2 3",
        "no promise": f"{FIRST}; elect c2 bc; act c2 3",
        "leader counts itself for free": f"{FIRST}; elect b2 bc; act b2 3",
        "leader uses its own timers": "configure a 9; elect a1 ab; act a1 8; tick 4; elect c2 bc; act c2 7",
        "restart with shorter timers": (
            f"{FIRST}; configure b 1; restart b; configure b 4; tick 1; elect c2 bc; act c2 4"
        ),
        "release names only the node": (
            "begin a1; close a1; release a1; elect a2 ab; act a2 3; on_release b a1; elect c3 bc; act c3 3"
        ),
        "acknowledges a lower token": "elect c2 bc; act c2 3; tick 4; elect a1 ab; act a1 7",
        "lost disk forgets the promise": f"{FIRST}; lose_disk b 0; configure b 4; elect c2 bc; act c2 3",
    },
    Rejoin: {
        "no abstention": f"{A_WINS}; lose_disk b 0; rejoin b acde acd; campaign d 1; collect d e; vote b d; "
        "count d b 1; win d bde",
        "earlier incarnations are accepted": "adopt a 1; vote a b; lose_disk a 0; rejoin a bcde cde; "
        f"{D_WINS}; campaign b 1; collect b c; count b a 0; win b abc",
        "round 1 stops at a majority": "campaign b 1; collect b a; lose_disk a 0; rejoin a cde cde; collect b c; "
        f"win b abc; {D_WINS}",
        "no second round": f"{WINNER_LOSES_DISK}; ask a b; start_round_2 a bcd; finish a bcd; {D_WINS}",
        "rejoining nodes answer round 2": f"{WINNER_LOSES_DISK}; rejoin a b bde; {D_WINS}",
    },
    Bootstrap: {
        "one member may be absent": f"{A_FOUNDS}; lose_disk b; meet b c; ask b c; conclude b a",
        "a single collect": "store c; lose_disk a; meet a b; ask a b; store b; lose_disk c; meet a c; ask a c; "
        "conclude a a",
        "an old echo counts": "report b 1 1; report c 1 4; store b; lose_disk a; meet a bc; confirm a b 1 1; "
        "confirm a c 1 4; found a a 4 4 a c",
        "one clock suffices": "meet a bc; ask a b; ask a c 4; found a a 3 4 c c",
        "clocks may disagree": "meet a bc; ask a b; ask a c 0; found a a 3 0 a c",
        "the time of the file counts": "meet a bc; ask a bc 1; found a a 1 1 a b",
        "any birth may join": f"{A_FOUNDS}; join b 3 1 3; lose_disk b; join b 3 1 3",
    },
    Reconfiguration: {
        "change without a lease": "elect c 1 bc; grant c bc; elect a 2 ab; publish a ab; change a ab ab; "
        "publish a ab; change a a ab; grant a a",
        "change without acknowledgements": "elect a 1 ab; grant a ab; change a ab ab; change a a ab; elect c 2 bc; "
        "grant c bc",
        "change of several nodes": "elect a 1 ab; publish a abc; grant a ab; change a a ab; elect c 2 bc; grant c bc",
        "vote for an older configuration": f"elect a 1 ab; {A_MOVES_AWAY}; elect c 2 bc; grant c bc",
    },
    MembershipChange: {
        "change without acknowledgements": f"{A_LEADS}; change a abc abc; change a ab ab; change a a ab; publish a a; "
        "elect a 2 a; elect b 2 bcd",
        # This is the bug that was found in Raft's single-server changes in 2015.
        "change before restamping": "acknowledge a 0; acknowledge b 0; acknowledge c 0; elect a 1 abc; "
        "change a abc abc; publish a a; elect b 2 bcd; change b abd abc; publish b bd; elect a 3 ac; elect b 3 bd",
        "change of several nodes": f"{A_LEADS}; commit a abc; change a a abc; publish a a; elect a 2 a; elect b 2 bcd",
        "vote for an older configuration": f"{A_SHRINKS}; change a a ab; publish a a; elect a 2 a; elect d 2 bcd",
        "acknowledgement from a later term": f"{A_LEADS}; elect d 2 bcd; commit a abc; change a abc abc; commit a ab; "
        "change a ab ab; commit a ab; change a a ab; publish a a; elect a 2 a",
    },
}
CONTROLS = [pytest.param(model, flaw, id=f"{model.NAME}: {flaw}") for model in RUNS for flaw in model.FLAWS]

POSSIBLE = {
    "failover": (LeaseRun, f"{FIRST}; tick 4; elect c2 bc; act c2 7"),
    "transfer": (LeaseRun, f"{FIRST}; close a1; leave a1; release a1; on_release b a1; elect c2 bc; act c2 3"),
    "slow block": (LeaseRun, f"{FIRST}; close a1; tick 3; extend b 4; restart_cleanly b 4; leave a1"),
    "grant after a lost disk": (LeaseRun, f"{FIRST}; lose_disk b 4; tick 4; elect c2 bc; act c2 7"),
    "two of five rejoin": (
        RejoinRun,
        (
            f"{A_WINS}; lose_disk a 0; lose_disk b 1; rejoin a bcde cde; rejoin b acde cde; "
            "campaign a 2; collect a bc; win a abc"
        ),
    ),
    "election during a rejoin": (RejoinRun, f"lose_disk e 0; ask e ab; {A_WINS}"),
    "founding after all disks are lost": (
        BootstrapRun,
        f"{A_FOUNDS}; join b 3 1 3; restart c; join c 3 1 3; lose_disk a; lose_disk b; lose_disk c; {A_FOUNDS}",
    ),
    "a deposed leader changes the members": (
        MembershipRun,
        f"{A_LEADS}; commit a abc; elect b 2 bcd; restamp b; change a abc abc; commit b bcd; change b abcde bcd",
    ),
    "the cluster shrinks to one node": (MembershipRun, f"{A_SHRINKS}; change a a ab; publish a a; elect a 2 a"),
    "all founders are replaced": (
        ReconfigurationRun,
        (
            f"elect a 1 ab; {A_MOVES_AWAY}; publish a a; change a ad a; publish a ad; grant a d; elect d 2 ad; "
            "publish d ad; grant d ad; change d d ad"
        ),
    ),
}


@cache
def prove_model(model):
    """Return the obligations of a correct model, and a time limit that suffices for each of them."""
    files = set(build_model_obligations(model()))

    def is_proved(file, seconds):
        return z3_answers(file.text, seconds) == [(UNSAT, ())] * len(file.goals)

    return files, max(find_budget(partial(is_proved, file)) for file in files)


@pytest.mark.exhaustive_cases("MembershipChange", "Reconfiguration")
@pytest.mark.parametrize("model", [Lease, LeaseTiming, Rejoin, Bootstrap, Reconfiguration, MembershipChange])
def test_z3_proves_model(model):
    for file in build_model_obligations(model()):
        assert z3_answers(file.text, 60, reuses_context=True) == [(UNSAT, ())] * len(file.goals), file.name


@pytest.mark.parametrize(("model", "flaw"), CONTROLS)
def test_negative_control_has_a_run_that_the_correct_model_excludes(model, flaw):
    script = COUNTEREXAMPLES[model][flaw]
    assert RUNS[model](flaw).play(script)
    with pytest.raises(DisabledStepError):
        RUNS[model]().play(script)


@pytest.mark.exhaustive_cases(
    "membership: change before restamping",
    "reconfiguration: change without a lease",
    "reconfiguration: change without acknowledgements",
)
@pytest.mark.parametrize(("model", "flaw"), CONTROLS)
def test_negative_control_is_not_proved(model, flaw):
    assert RUNS[model](flaw).play(COUNTEREXAMPLES[model][flaw])
    proved, seconds = prove_model(model)
    changed = (file for file in build_model_obligations(model(flaw=flaw)) if file not in proved)
    assert any(answer in ("sat", "unknown") for file in changed for answer, _ in z3_answers(file.text, seconds))


@pytest.mark.parametrize("name", POSSIBLE)
def test_model_allows_run(name):
    create, script = POSSIBLE[name]
    run = create()
    assert run.play(script) == []
    assert all(run.model.invariant(run.state).values())
