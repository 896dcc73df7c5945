"""The liveness bugs of the benchmark name their fixes."""

from bench.checker.counterexamples import HELD_OUT_BUGS, find_fix, is_safety_bug, read_finding
from tests.paths import ROOT

BUGS = ROOT / "bench/specs/liveness_bugs"


def test_every_liveness_bug_names_an_existing_fix():
    fixes = [find_fix(spec) for spec in BUGS.rglob("*.elect") if spec.parent.name != "fixes"]
    assert all(fix.is_file() for fix in fixes)
    assert set(BUGS.glob("fixes/*.elect")) < set(fixes)


def test_every_held_out_bug_has_its_own_fix():
    fixes = [find_fix(spec) for spec in HELD_OUT_BUGS.glob("*.elect")]
    assert sorted(fixes) == sorted(HELD_OUT_BUGS.glob("fixes/*.elect"))


def test_safety_bug_is_told_by_its_header():
    assert is_safety_bug(HELD_OUT_BUGS / "watch_means_lead.elect")
    assert not is_safety_bug(HELD_OUT_BUGS / "term_against_log.elect")


def test_symptom_counts_unless_the_fix_has_it_too():
    line = "oneleader: failover typically takes 15 s; longest recovery 133 s, waiting for the timer `retry` (tested)"
    assert read_finding(line) == "no, but slow recovery"
    assert not read_finding(line, harmless={"waiting for the timer"})


def test_needless_election_counts_unless_the_fix_has_it_too():
    line = "oneleader: a working leader is deposed if a failover has slow messages, in 9 of 400 runs with 3 nodes"
    assert read_finding(line, harmless={"deposed if a follower is down"}) == "no, but slow failover"
    assert not read_finding(line, harmless={"deposed if a failover"})
