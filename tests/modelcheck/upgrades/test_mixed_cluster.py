"""Two specs in one text."""

from pathlib import Path

import pytest

from oneleader.modelcheck.search.models import build_models, describe_sizes
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.upgrades.mixed_cluster import World, build_mixed_cluster
from oneleader.modelcheck.upgrades.transitions import UpgradeMode
from oneleader.spec.analysis.upgrade import IncompatibleSpecsError, parse_initializers
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.upgrades.specs import ASKS_FIRST, CHOICES, FOUNDED, PLEAS, VOTES, protocol
from tests.successor import SPEC, successor

pytestmark = pytest.mark.slow


def text(old: str, new: str, mode: UpgradeMode = UpgradeMode.ONCE) -> str:
    return build_mixed_cluster(protocol(old), protocol(new), World(), mode).protocol.source.text


def test_identical_handlers_are_merged() -> None:
    written = text(VOTES, ASKS_FIRST)
    assert written.count("on timeout election") == 1
    assert "on request_vote(t) from candidate if runs == votes\n" in written
    assert "on confirm(t) from candidate if runs == asks_first\n" in written


def test_conflicting_variable_names_are_prefixed() -> None:
    new = VOTES.replace("backers: set of node = {}", "backers: nat = 0").replace("backers := {self}", "backers := 1")
    new = new.replace("backers := {}", "backers := 0").replace("backers := backers + {voter}", "backers := 2")
    new = new.replace("if quorum(backers)", "if backers == 2").replace("term <= 2", "term <= 2, backers <= 2")
    written = text(VOTES, new)
    assert "    backers: nat = 0\n" in written and "    old_backers: set of node = {}\n" in written
    assert "old_backers := old_backers + {voter}" in written


def test_timer_and_variable_with_same_name_stay_separate() -> None:
    new = VOTES.replace("    timer election", "    pace: bool = false\n    timer election")
    old = VOTES.replace("    timer election", "    timer pace: 1 s\n    timer election")
    assert "    timer old_pace: 1 s\n" in text(old, new)
    assert "    old_pace: bool = false\n" in text(new, old)


def test_upgrade_initializes_only_new_durable_variables() -> None:
    new = VOTES.replace("    leads: bool", "    durable term_limit: nat = 9\n    leads: bool")
    written = text(VOTES, new)
    assert "        term_limit := 9\n" in written and "term := 0" not in written


def test_durable_record_must_not_replace_a_field() -> None:
    old, new = (
        VOTES.replace(
            "\nprocess node:\n", f"\ntype mark = ({parts})\n\nprocess node:\n    durable last: mark = {first}\n"
        )
        for parts, first in (("a: nat, b: nat", "(0, 0)"), ("a: nat, c: nat", "(0, 0)"))
    )
    with pytest.raises(
        IncompatibleSpecsError, match="the durable variable `last` has different fields in the new spec; rename"
    ):
        text(old, new)
    assert "durable last: mark = (0, 0)" in text(old, old.replace("on start:\n", "on start:\n    last := (1, 0)\n"))


def test_local_is_renamed_on_clash_with_other_specs_variable() -> None:
    new = VOTES.replace("voter", "one").replace("    leads: bool", "    voter: bool = false\n    leads: bool")
    assert "on vote(t) from voter_ if runs == old and " in text(VOTES, new)


def test_overlapping_enums_are_merged() -> None:
    new = VOTES.replace("leads: bool = false", "leads: no | maybe | yes = no").replace(":= true", ":= yes")
    new = new.replace("leads := false", "leads := no").replace("if leads with", "if leads == yes with")
    old = new.replace("no | maybe | yes", "no | yes")
    assert "    leads: no | maybe | yes = no\n" in text(old, new)


@pytest.mark.parametrize("is_new", [True, False])
def test_each_node_uses_quorum_of_its_own_spec(is_new: bool) -> None:
    other = VOTES.replace("check quick", "define quorum(s: set of node): size(s) >= 2\n\ncheck quick")
    written = text(VOTES, other) if is_new else text(other, VOTES)
    own, theirs = ("quorum", "old_quorum") if is_new else ("old_quorum", "quorum")
    assert f"define {own}(s: set of node): size(s) >= 2" in written
    assert (f"define {theirs}(s: set of node): 2 * size(s) > size(node)" in written) is is_new
    assert written.count("old_quorum(backers)") == 1 and written.count(" quorum(backers)") == 1


def test_full_restart_drops_old_messages() -> None:
    written = text(VOTES, ASKS_FIRST, UpgradeMode.STOPPED)
    assert "on votes_vote(t) from voter if runs == votes" in written.replace("votes__", "votes_")


@pytest.mark.parametrize(
    ("before", "after", "why"),
    [
        ("message vote(term: nat)", "message vote(term: int 0..9)", "`vote` carries nat in the old spec and int 0..9"),
        (
            "durable voted_for: node? = none",
            "durable voted_for: int 0..3 = 0",
            "the durable variable `voted_for` is `node?`",
        ),
        ("process node:", "process node ordered:", "`node` is `ordered` in only one spec"),
        ("leader if leads with token term", "", "both specs need a `leader` declaration"),
    ],
)
def test_incompatible_specs_are_rejected_with_fix(before: str, after: str, why: str) -> None:
    new = VOTES.replace(before, after)
    if "voted_for: int" in after:
        new = new.replace("voted_for := self", "voted_for := 1").replace("voted_for := candidate", "voted_for := 2")
        new = new.replace("voted_for in {none, candidate}", "voted_for == 0").replace("voted_for == self", "leads")
    with pytest.raises(IncompatibleSpecsError) as problem:
        text(VOTES, new)
    assert why in str(problem.value) and ";" in str(problem.value)


@pytest.mark.parametrize("name", ["lease", "paxos", "raft_log", "witness", "client_go"])
def test_builtin_specs_can_be_mixed_with_themselves(name: str) -> None:
    spec, _ = load(list_builtin_specs()[name])
    build_mixed_cluster(spec, spec, World(), UpgradeMode.FREELY)


def test_specs_with_membership_change_can_be_mixed(tmp_path: Path) -> None:
    """Each has a quorum of its own; and the new one is called as something of the language is."""
    old, new = (protocol(path.read_text(encoding="utf-8")) for path in (SPEC, successor(tmp_path)))
    cluster = build_mixed_cluster(
        old, new, World(within="4 nodes, 3 founders, term <= 1, version <= 1"), UpgradeMode.ONCE
    )
    assert "recovers somebody_can_lead with a quorum: " in cluster.protocol.source.text
    assert describe_sizes(build_models(cluster.protocol, cluster.check, Options())[0]) == "4 nodes, 3 founders"


def test_rolling_upgrade_rejects_adding_membership_change() -> None:
    with pytest.raises(IncompatibleSpecsError, match="spec has membership change"):
        build_mixed_cluster(protocol(VOTES), protocol(FOUNDED), World(), UpgradeMode.ONCE)


def test_all_old_nodes_become_initial_members() -> None:
    old, new = protocol(VOTES), protocol(FOUNDED.replace("3 nodes,", "3 nodes, 2 founders,"))
    assert build_mixed_cluster(old, new, World(), UpgradeMode.STOPPED).check.rows[0].founders is None
    with pytest.raises(IncompatibleSpecsError, match="remove `founders`"):
        build_mixed_cluster(old, new, World(within="3 nodes, 2 founders, term <= 1"), UpgradeMode.STOPPED)


def test_upgrade_check_excludes_disk_loss() -> None:
    old, new = (protocol(one.replace("faults: restart", "faults: restart, disk loss")) for one in (VOTES, PLEAS))
    assert [fault.kind.value for fault in build_mixed_cluster(old, new, World(), UpgradeMode.ONCE).protocol.faults] == [
        "restart"
    ]
    with pytest.raises(IncompatibleSpecsError, match="cannot be checked with disk loss"):
        build_mixed_cluster(old, new, World(faults=old.faults), UpgradeMode.ONCE)


def test_joining_nodes_need_same_initial_values_in_both_specs() -> None:
    with pytest.raises(IncompatibleSpecsError, match="a different `term`"):
        build_mixed_cluster(
            protocol(FOUNDED), protocol(FOUNDED.replace("term: nat = 0", "term: nat = 1")), World(), UpgradeMode.ONCE
        )


def test_initializer_cannot_read_volatile_variable() -> None:
    with pytest.raises(SpecError, match="`leads` is not durable, so it is lost when a votes node stops"):
        parse_initializers(["choice = if leads then self else none"], protocol(VOTES), protocol(CHOICES))


@pytest.mark.parametrize("declaration", ["durable tint: color? = none", "tint: map from node to color? = none"])
def test_enumeration_inside_an_option_is_merged(declaration):
    def extend(spec):
        return spec.replace(
            "process node:", f"type color = red | green\nprocess node:\n    {declaration}\n    hue: color = red"
        )

    assert text(extend(VOTES), extend(ASKS_FIRST)).count("= red | green") == 1
