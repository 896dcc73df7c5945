"""E0501 names the check and the lines that lack a bound."""

import pytest

from oneleader import api
from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.support.commands import run_cli

SPEC = """protocol counter
process node:
    count: nat = 0
action add: count := count + 1
check quick:
    2 nodes, count <= 1
    1 node
check full: 3 nodes
"""


@pytest.mark.parametrize(("name", "options"), [("declared", ()), ("option", ("--within", "2 nodes"))])
def test_error_leads_to_the_missing_bound(name, options, tmp_path):
    (tmp_path / "my.elect").write_text(SPEC)
    result = run_cli("check", "my.elect", *options, cwd=tmp_path)
    assert result.returncode == 2
    assert_golden(ROOT / "tests" / "cli" / "golden" / f"missing_bound_{name}.txt", result.stderr)


SEVERAL = """protocol several
process node:
    given rank: nat
    checkpoint: nat = 5
    seq: nat = 0
input saved(id: nat) if id > checkpoint: checkpoint := id
input rebalance() if rank > 0: seq := seq + 1
check quick: 3 nodes"""


def test_one_error_names_every_missing_bound():
    protocol, _ = check(Source("several.elect", SEVERAL + "\n"))
    with pytest.raises(SpecError) as refused:
        compute_caps(protocol, (3,), ())
    assert [(item.code, item.span.line) for item in refused.value.diagnostics] == [
        ("E0501", line) for line in (3, 5, 6)
    ]
    bounded, _ = check(Source("several.elect", SEVERAL + ", rank <= 1, checkpoint <= 6, seq <= 1\n"))
    assert compute_caps(bounded, (3,), bounded.checks[0].rows[0].bounds).inputs == {("node", "saved.id"): 7}


def test_error_asks_only_for_the_counters_and_not_for_their_copies():
    protocol = api.load("session_queue")
    with pytest.raises(SpecError) as refused:
        compute_caps(protocol, (2, 1), ())
    lines = (protocol.source.line(item.span.line) for item in refused.value.diagnostics)
    assert [line.split()[1] for line in lines] == ["request:", "last_ticket:"]
