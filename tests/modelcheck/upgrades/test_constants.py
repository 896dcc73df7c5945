"""What the answer of an upgrade check says about the constants and the quorums of the two specs."""

import pytest

from oneleader.modelcheck.render.upgrade.as_text import report
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.upgrades.check import check_upgrade
from oneleader.modelcheck.upgrades.mixed_cluster import World, build_unchecked_cluster
from oneleader.modelcheck.upgrades.quorums import find_disjoint_quorums
from tests.constants_support import parse
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

SPEC = """protocol p
process node:
    given weight: int 1..2
    leads: bool = false
{rule}
action stand if quorum({{self}}): leads := true
leader if leads with token 1
check small: 1 node
"""
MAJORITY = SPEC.format(rule="")
WEIGHTED = SPEC.format(
    rule="""define votes(s: set of node): size(s) + size({n in s if n.weight == 2})
define quorum(s: set of node): 2 * votes(s) > votes(node)"""
)


def describe_upgrade(old, new, *, stop=False):
    options = Options(choice=EngineOptions(EngineKind.PYTHON))
    upgrade = check_upgrade(parse(old), parse(new), World(), options, back=False, freely=False, stop=stop)
    return "\n".join(map(str, report(upgrade, "old", "new")))


@pytest.mark.parametrize("stop", [False, True])
def test_answer_lists_the_assumptions_of_both_specs(stop):
    old = MAJORITY + "assume all_light: forall n in node: n.weight == 1\n"
    text = describe_upgrade(old, MAJORITY + "assume few: size(node) <= 3\n", stop=stop)
    assert "assume all_light:" in text
    assert "assume few:" in text


@pytest.mark.parametrize("stop", [False, True])
def test_answer_names_disjoint_quorums_of_a_larger_cluster(stop):
    text = describe_upgrade(MAJORITY, WEIGHTED, stop=stop)
    assert "5 nodes with weight 1, 1, 1, 2, 2, {node1, node2, node3}" in text
    assert "{node4, node5}" in text


@pytest.mark.parametrize(
    "new",
    [MAJORITY, WEIGHTED + "assume one_heavy: size({n in node if n.weight == 2}) == 1\n"],
    ids=["same", "assumed"],
)
def test_intersecting_quorums_are_accepted(new):
    assert not find_disjoint_quorums(build_unchecked_cluster(parse(MAJORITY), parse(new)))


@pytest.mark.parametrize(("options", "status"), [((), 1), (("--nodes", "1"), 0)])
def test_disjoint_quorums_are_refused_unless_their_size_is_excluded(options, status, tmp_path):
    (tmp_path / "old.elect").write_text(MAJORITY)
    (tmp_path / "new.elect").write_text(WEIGHTED)
    checked = run_cli("upgrade", "old.elect", "new.elect", "--no-back", *options, cwd=tmp_path)
    bundled = run_cli(
        "bundle", "new.elect", "--upgrades", "old.elect", "--out", "dist", "--allow-unsafe", *options, cwd=tmp_path
    )
    assert (checked.returncode, bundled.returncode, (tmp_path / "dist").exists()) == (status, status, not status)
