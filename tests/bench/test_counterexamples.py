"""The liveness bugs of the benchmark name their fixes."""

from bench.checker.counterexamples import find_fix, read_finding
from tests.paths import ROOT

BUGS = ROOT / "bench/specs/liveness_bugs"


def test_every_liveness_bug_names_an_existing_fix():
    fixes = [find_fix(spec) for spec in BUGS.rglob("*.elect") if spec.parent.name != "fixes"]
    assert all(fix.is_file() for fix in fixes)
    assert set(BUGS.glob("fixes/*.elect")) < set(fixes)


def test_needless_election_counts_unless_the_fix_has_it_too():
    line = "oneleader: a working leader is deposed if a failover has slow messages, in 9 of 400 runs with 3 nodes"
    assert read_finding(line, harmless={"deposed if a follower"}) == "no, but slow failover"
    assert not read_finding(line, harmless={"deposed if a failover"})
