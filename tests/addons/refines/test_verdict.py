"""What is proved to refine a core, and what must not be."""

import pytest

from oneleader.addons.refines.as_text import report
from oneleader.addons.refines.inheritance import find_inherited_properties
from oneleader.addons.refines.pair import (
    RefinementMappingError,
    build_refinement_mapping,
)
from oneleader.addons.refines.smt_check import check_refinement_at_size
from oneleader.addons.refines.verdict import Refinement, check_refinement
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from tests.addons.refines.verdict_support import CORE, FULL
from tests.modelcheck.upgrades.specs import protocol

pytestmark = pytest.mark.slow


def edit_spec(text: str, before: str, after: str) -> str:
    assert text.count(before) == 1, before
    return text.replace(before, after)


def run_refinement(full: str, core: str = CORE) -> Refinement:
    return check_refinement(build_refinement_mapping(protocol(full), protocol(core)), [2], 600)


def words(found: Refinement) -> str:
    return "\n".join(line for line in report(found) if isinstance(line, str))


def test_verdict_lists_inherited_and_remaining_properties() -> None:
    found = run_refinement(FULL)
    assert found.answer is Answer.HOLDS
    follow, left = find_inherited_properties(found.pair)
    assert follow == ("failure", "one_leader_per_token", "token_never_goes_backwards", "counted")
    assert set(left) == {"sent", "works"}
    assert "full refines core: proved for 2 nodes" in words(found)


@pytest.mark.parametrize(
    ("before", "after", "said"),
    [
        ("count := count + 1", "count := count + 2", "count 0 -> 2"),
        ("send tick(count)", "send tick(count + 1)", "tick(2)"),
        ("broadcast hello()", "broadcast tick(count)", "tick(0)"),
        ("durable count", "count", "restarts"),
        ("count: nat = 0", "count: nat = 1", "in core it starts with count 0"),
        ("faults: restart", "faults: restart, disk loss", "disk"),
        (
            "with token count",
            "with token count + 1",
            "it would lead with token 2, but in core it would lead with token 1",
        ),
        ("leader if mode == busy", "leader if mode != idle", "in core it would not lead"),
        ("    count := c\n", "    assert c > 1\n    count := c\n", "runtime error"),
        (", mode = (if mode == ready then idle else mode)", "", "mode idle -> ready"),
    ],
)
def test_violation_shows_step_missing_from_abstract_spec(before: str, after: str, said: str) -> None:
    found = run_refinement(edit_spec(FULL, before, after))
    assert found.answer is Answer.VIOLATED
    assert said in words(found)
    unmatched = found.sizes[-1].unmatched
    assert unmatched is not None
    assert unmatched.step is None or (unmatched.run is not None and is_behaviour(unmatched.run))


@pytest.mark.parametrize(
    ("full", "core", "holds"),
    [
        ("restart up to 1", "restart up to 2", True),
        ("restart up to 2", "restart up to 1", False),
        ("restart", "restart up to 2", False),
        ("crash", "restart", True),
        ("crash", "crash", True),
        ("restart", "crash", False),
        ("restart", "none", False),
    ],
)
def test_abstract_spec_must_allow_each_fault(full: str, core: str, holds: bool) -> None:
    specs = (
        protocol(edit_spec(text, "faults: restart", f"faults: {own}")) for text, own in ((FULL, full), (CORE, core))
    )
    assert (check_refinement_at_size(build_refinement_mapping(*specs), 2, 600).unmatched is None) == holds


def test_bounded_fault_cannot_match_ordinary_step() -> None:
    full = edit_spec(FULL, "faults: restart", "faults: none") + "action rest:\n    mode := idle\n"
    assert run_refinement(full).answer is Answer.HOLDS
    assert run_refinement(full, edit_spec(CORE, "faults: restart", "faults: restart up to 1")).answer is Answer.VIOLATED


def test_refinement_uses_only_inductive_invariants(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr("oneleader.addons.refines.verdict.MAX_SEARCH_STATES", 20)
    full = FULL + "action never if mode == busy and count == 0:\n    count := 7\n"
    found = run_refinement(full)
    assert (found.answer, "never" in words(found)) == (Answer.UNKNOWN, True)
    found = run_refinement(full + "invariant counted: mode == busy implies count > 0\n")
    assert (found.answer, found.sizes[0].invariants) == (Answer.HOLDS, ("counted",))
    assert run_refinement(full + "invariant untrue: mode != busy\n").answer is Answer.UNKNOWN


@pytest.mark.parametrize(
    ("full", "core", "why"),
    [
        (FULL, CORE.replace("loss, duplication, reordering", "loss"), "the network of core"),
        (FULL, CORE.replace("mode", "phase"), "full has no `phase`; map it"),
        (FULL.replace("core, mode", "core, phase"), CORE, "core has no `phase`"),
        (FULL.replace("(if mode == ready then idle else mode)", "count"), CORE, "`mode` is `idle | busy` in core"),
        (FULL.replace("tick(count: nat)", "tick(count: int 0..9)"), CORE, "`tick` is declared differently"),
        (FULL.replace("leader if", "# "), CORE, "core declares a `leader` for node"),
        (FULL.replace("node", "host"), CORE, "process types differ"),
    ],
    ids=range(7),
)
def test_invalid_refinement_mapping_is_rejected(full: str, core: str, why: str) -> None:
    with pytest.raises(RefinementMappingError) as refused:
        build_refinement_mapping(protocol(full), protocol(core))
    assert why in str(refused.value)


@pytest.mark.parametrize("more", [", mode = idle", ", count = nowhere", "\nrefines other"])
def test_refinement_mapping_is_type_checked(more: str) -> None:
    with pytest.raises(SpecError):
        protocol(FULL.rstrip() + more + "\n")


MEMBERS, DEPLOYED = (
    list_builtin_specs()[name].read_text(encoding="utf-8") for name in ("members", "production_members")
)


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_production_members_spec_refines_members_spec() -> None:
    assert check_refinement(build_refinement_mapping(protocol(DEPLOYED), protocol(MEMBERS)), [3, 4, 5], 600).proved == (
        3,
        4,
        5,
    )


@pytest.mark.gate_cases(
    "    if (c, v) >= (config_term, version):\\n-    if c >= config_term:\\n",
    "        config_term := term\\n-",
    "2 * size(s & members) > size(members)-2 * size(s) > size(members)",
    "invariant only_members_ask -#",
)
@pytest.mark.parametrize(
    ("before", "after"),
    [
        ("n in backers - members and quorum(backers)", "n in backers - members"),
        ("quorum(backers - {n})", "quorum(backers)"),
        ("    if (c, v) >= (config_term, version):\n", "    if c >= config_term:\n"),
        ("        config_term := term\n", ""),
        (" and v == version:", ":"),
        ("role == follower and self in members", "role == follower"),
        ("durable voted_for", "voted_for"),
        ("2 * size(s & members) > size(members)", "2 * size(s) > size(members)"),
        ("invariant only_members_ask ", "#"),
    ],
)
def test_mutated_production_spec_fails_refinement(before: str, after: str) -> None:
    assert (
        check_refinement_at_size(
            build_refinement_mapping(protocol(edit_spec(DEPLOYED, before, after)), protocol(MEMBERS)), 3, 600
        ).unmatched
        is not None
    )


def test_quorum_property_is_inherited_only_with_same_electors() -> None:
    core = CORE.replace("with token count", "with token count, elected by node")
    for by, follows in (("node", True), ("{self}", False)):
        full = core.replace("protocol core", "protocol full").replace("by node", f"by {by}")
        assert (
            "leader_holds_quorum"
            in find_inherited_properties(build_refinement_mapping(protocol(full), protocol(core)))[0]
        ) is follows
