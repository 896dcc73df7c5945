"""What the answer of an upgrade check says about the constants and the quorums of the two specs."""

import pytest

from oneleader.modelcheck.search.options import Choice, EngineKind, Options
from oneleader.modelcheck.upgrades.as_text import report
from oneleader.modelcheck.upgrades.check import check_upgrade
from oneleader.modelcheck.upgrades.mixed_cluster import World
from tests.constants_support import parse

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


def describe_upgrade(old, new, *, stop=False):
    options = Options(choice=Choice(EngineKind.PYTHON))
    upgrade = check_upgrade(parse(old), parse(new), World(), options, back=False, freely=False, stop=stop)
    return "\n".join(map(str, report(upgrade, "old", "new")))


@pytest.mark.parametrize("stop", [False, True])
def test_answer_lists_the_assumptions_of_both_specs(stop):
    old = MAJORITY + "assume all_light: forall n in node: n.weight == 1\n"
    text = describe_upgrade(old, MAJORITY + "assume few: size(node) <= 3\n", stop=stop)
    assert "assume all_light:" in text
    assert "assume few:" in text
