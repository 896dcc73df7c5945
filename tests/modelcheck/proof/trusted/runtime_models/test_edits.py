"""Ordinary edits of `production` keep their guarantees. If one is lost, the warning gives the line and a remedy."""

from dataclasses import replace
from functools import cache

import pytest

from oneleader.api.guarantees import describe_losses, describe_peer_restoring
from oneleader.modelcheck.proof.search.guarantees.houdini import Search
from oneleader.modelcheck.proof.trusted.runtime_models.claims import (
    describe_confirmations,
    describe_unmet,
    list_assumptions,
)
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import (
    Guarantee,
    build_guarantee_obligations,
    is_compatible,
)
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.proof.trusted.runtime_models.edits_support import (
    EDITS,
    FAULTS,
    NEAR_MISSES,
    OPERATOR_FLAG,
    PROPERTIES,
    START,
    UP_TO_DATE,
    VOTED_FOR,
    edit,
)
from tests.modelcheck.proof.trusted.runtime_models.guarantees_support import decide_guarantees
from tests.paths import ROOT

pytestmark = pytest.mark.slow

EXCLUSIVE, REJOIN = Guarantee.EXCLUSIVE, Guarantee.REJOIN


@cache
def prove(replacements):
    protocol = edit(replacements)
    return protocol, decide_guarantees(protocol)


@pytest.mark.gate_cases("rejections")
@pytest.mark.parametrize("name", EDITS)
def test_edit_keeps_both_guarantees(name):
    _, results = prove(EDITS[name])
    largest = 5 if name in ("tie breaker", "three are enough") else None
    assert [(result.unmet, result.largest) for result in results.values()] == [("", largest)] * 2
    assert is_compatible(results[EXCLUSIVE].basis, results[REJOIN].basis)


CULPRITS = {
    "refusal is counted": {REJOIN: "on vote(t, granted) from voter if role == candidate"},
    "refusal hides a higher token": {EXCLUSIVE: "on heartbeat(t) from sender"},
    "old heartbeat is followed": {EXCLUSIVE: "on heartbeat(t) from sender"},
    "cache is not written back": {EXCLUSIVE: "term := t", REJOIN: "term := t"},
    "cache is not loaded": {EXCLUSIVE: "on start:", REJOIN: "on start:"},
    "leader counts its terms": {EXCLUSIVE: "on vote(t)", REJOIN: "on vote(t)"},
    "stored copy": {REJOIN: "on start:"},
    "waiting needs no votes": {REJOIN: "on timeout election if role == candidate"},
    "one term each": {},
    "up to date": {},
    "either end breaks a tie": {EXCLUSIVE: "define quorum", REJOIN: "define quorum"},
}


@pytest.mark.parametrize("name", NEAR_MISSES)
def test_near_miss_is_refused_at_the_line_that_causes_it(name):
    protocol, results = prove(NEAR_MISSES[name])
    lost = [result for result in results.values() if result.unmet]
    assert {result.guarantee for result in lost} == set(CULPRITS[name])
    for result, warning in zip(lost, describe_unmet(protocol, results.values()), strict=True):
        assert protocol.source.line(result.line).strip().startswith(CULPRITS[name][result.guarantee])
        assert warning.startswith(f"line {result.line}: ")
        assert result.remedy
        assert warning.endswith(result.remedy)


@pytest.mark.parametrize(("name", "variable"), [("one term each", "has_led"), ("up to date", "last_index")])
def test_variable_that_must_not_be_lost_needs_a_confirmation(name, variable):
    protocol, results = prove(NEAR_MISSES[name])
    result = results[REJOIN]
    assert (result.unmet, result.largest, result.basis.restored) == ("", None, (variable,))
    assert protocol.source.line(result.loss.line).strip().startswith(f"durable {variable}")
    (warning,) = describe_confirmations(results.values())
    assert warning.startswith(f"line {result.loss.line}: ")


def test_loss_that_breaks_a_property_ends_the_search_for_lemmas(monkeypatch):
    with_lemmas = []
    prune = Search.prune

    def record(search, basis, sizes):
        with_lemmas.append(bool(basis.lemmas))
        return prune(search, basis, sizes)

    monkeypatch.setattr(Search, "prune", record)
    protocol, _ = load(ROOT / "bench/specs/application_data/unseen/peer_eviction.elect")
    result = decide_guarantees(protocol)[REJOIN]
    assert (result.unmet, set(result.basis.restored)) == ("", {"accused", "ejected", "ejected_in"})
    assert ("one_ejection_per_term" in result.loss.text, set(with_lemmas)) == (True, {False})


def test_warning_omits_variable_that_needs_no_confirmation():
    result = prove(NEAR_MISSES["up to date"])[1][REJOIN]
    result = replace(result, basis=replace(result.basis, restored=("data", "promoted_at")))
    warning = describe_losses(load(ROOT / "docs/examples/postgresql/failover.elect")[0], [result])[-1]
    assert "`data`" in warning
    assert "promoted_at" not in warning


def test_confirmation_does_not_excuse_a_second_vote():
    _, results = prove((*UP_TO_DATE, (" and voted_for in {none, candidate}", "")))
    assert results[REJOIN].unmet


def test_invariant_of_two_durable_variables_needs_the_disk():
    _, results = prove(NEAR_MISSES["stored copy"])
    assert results[EXCLUSIVE].basis.needs_disk


def test_invariant_that_needs_the_disk_must_hold_for_a_new_node():
    _, results = prove((*NEAR_MISSES["stored copy"], ("durable seen: nat = 0", "durable seen: nat = 1")))
    assert results[EXCLUSIVE].unmet


COUNTER = ((VOTED_FOR, f"{VOTED_FOR}    durable starts: nat = 0\n"), (START, f"{START}    starts := starts + 1\n"))
OLD_TERM = (
    (VOTED_FOR, f"{VOTED_FOR}    durable old: nat = 0\n"),
    (START, f"{START}    assert old <= term\n    old := term\n"),
    (PROPERTIES, f"safety old_is_old: old <= term\n\n{PROPERTIES}"),
)
LOSSES = {
    "counter": (COUNTER, True),
    "counter that never falls": ((*COUNTER, (PROPERTIES, f"step rises: next(starts) >= starts\n{PROPERTIES}")), False),
    "backup satisfies the invariant": (OLD_TERM, True),
    "assertion": (
        (
            (VOTED_FOR, f"{VOTED_FOR}    durable has_run: bool = false\n"),
            (START, f"{START}    assert has_run or term == 0\n    has_run := true\n"),
        ),
        False,
    ),
    "flag that stays set": (
        (
            *OPERATOR_FLAG,
            (PROPERTIES, f"step kept: drained and next(content) and not content implies next(drained)\n{PROPERTIES}"),
        ),
        False,
    ),
}


@pytest.mark.parametrize("name", LOSSES)
def test_durable_variable_prevents_rejoining_if_its_loss_breaks_a_property(name):
    replacements, is_harmless = LOSSES[name]
    _, results = prove(replacements)
    assert (results[REJOIN].unmet, not results[REJOIN].basis.restored) == ("", is_harmless)


SEND_INDEX = "broadcast request_vote(term, last_index)"
INDIRECT_INDEXES = {
    "let": ((SEND_INDEX, "let mine = last_index\n    broadcast request_vote(term, mine)"),),
    "parameter": (
        (SEND_INDEX, "canvass(last_index)"),
        (PROPERTIES, f"procedure canvass(mine: int 0..1):\n    broadcast request_vote(term, mine)\n\n{PROPERTIES}"),
    ),
    "cache": (
        ("    durable last_index:", "    durable saved: int 0..1 = 0\n    last_index:"),
        (START, f"{START}    last_index := saved\n"),
        ("last_index := last_index + 1\n", "last_index := last_index + 1\n    saved := last_index\n"),
    ),
}


@pytest.mark.parametrize("name", INDIRECT_INDEXES)
def test_data_that_voters_compare_prevents_rejoining_even_if_it_is_copied(name):
    with pytest.raises(UnmetError, match="on which its votes depend"):
        build_guarantee_obligations(edit((*UP_TO_DATE, *INDIRECT_INDEXES[name])), REJOIN)


@pytest.mark.parametrize(
    "comparison",
    [
        (
            ("message ask(next_term: nat)", "message ask(next_term: nat, index: int 0..1)"),
            ("broadcast ask(term + 1)", "broadcast ask(term + 1, last_index)"),
            ("on ask(t) from pre_candidate if", "on ask(t, index) from pre_candidate if index >= last_index and"),
        ),
        (
            ("message yes(next_term: nat)", "message yes(next_term: nat, index: int 0..1)"),
            ("send yes(term + 1)", "send yes(term + 1, last_index)"),
            ("send yes(t)", "send yes(t, last_index)"),
            ("on yes(t) from voter if", "on yes(t, index) from voter if index <= last_index and"),
        ),
    ],
    ids=["by the voter", "by the candidate"],
)
def test_data_that_only_the_pre_vote_compares_prevents_rejoining(comparison):
    with pytest.raises(UnmetError, match="on which its votes depend"):
        build_guarantee_obligations(edit((UP_TO_DATE[0], UP_TO_DATE[-1], *comparison)), REJOIN)


def test_quorum_that_is_no_majority_needs_confirmation_to_rejoin():
    _, results = prove((*EDITS["tie breaker"], (",\n    confirmed by heartbeat_ack from a quorum within election", "")))
    assert results[REJOIN].unmet


@pytest.mark.exhaustive_cases("== 1-True")
@pytest.mark.parametrize(("chiefs", "is_proved"), [("== 1", True), (">= 1", False)])
def test_fixed_sizes_rely_on_the_assumptions_about_constants(chiefs, is_proved, monkeypatch):
    monkeypatch.setattr(Search, "holds_for_any_size", lambda *_: False)
    quorum = "2 * size(s) > size(node) or 2 * size(s) == size(node) and exists n in s: n.chief"
    assumption = f"size(node) >= 3 and size({{n in node if n.chief}}) {chiefs}"
    declarations = f"{FAULTS}define quorum(s: set of node): {quorum}\nassume chiefs: {assumption}\n"
    _, results = prove(((VOTED_FOR, f"{VOTED_FOR}    given chief: bool\n"), (FAULTS, declarations)))
    assert [not result.unmet and result.largest == 5 for result in results.values()] == [is_proved] * 2


def test_fixed_sizes_do_not_cover_a_second_process_type():
    """With three nodes and one observer, every node is a quorum by itself."""
    protocol, results = prove(
        (
            ("message ask(", "process observer:\n    seen: bool = false\n\nmessage ask("),
            (START, "on start at node:\n"),
            (FAULTS, f"{FAULTS}define quorum(s: set of node): 2 * size(s) > size(observer)\n"),
            (" nodes, term <= 2", " nodes, 1 observer, term <= 2"),
        )
    )
    assert results[EXCLUSIVE].unmet
    with pytest.raises(UnmetError):
        build_guarantee_obligations(protocol, EXCLUSIVE, 5)


def test_fixed_sizes_that_the_assumptions_exclude_prove_nothing():
    declarations = f"{FAULTS}assume large: size(node) >= 7\ndefine quorum(s: set of node): size(s) >= 1\n"
    protocol, results = prove(((FAULTS, declarations),))
    for guarantee in Guarantee:
        assert results[guarantee].unmet
        with pytest.raises(UnmetError):
            build_guarantee_obligations(protocol, guarantee, 5)


def test_equal_spec_with_other_lines_gets_its_own_line():
    _, first = prove(NEAR_MISSES["up to date"])
    _, second = prove((*NEAR_MISSES["up to date"], ("protocol production", "\nprotocol production")))
    assert second[REJOIN].loss.line == first[REJOIN].loss.line + 1


@pytest.mark.parametrize(("lease", "rejoin", "count"), [(None, None, 2), (5, None, 2), (5, 5, 2), (None, 5, 3)])
def test_lease_assumes_intact_disks_above_the_size_of_rejoining(lease, rejoin, count):
    assert len(list_assumptions(EXCLUSIVE, {EXCLUSIVE: lease, REJOIN: rejoin})) == count


def test_only_a_register_is_told_to_take_its_data_from_the_peers():
    protocol, results = prove(NEAR_MISSES["up to date"])
    result = replace(results[REJOIN], basis=replace(results[REJOIN].basis, restored=("stored",)))
    register = load(ROOT / "spec/protocols/production_register.elect")[0]
    edited = replace(register, handlers=register.handlers[:-1])
    assert "--from-peers" in describe_losses(edited, [result])[-1]
    assert "--from-peers" not in describe_losses(protocol, [result])[-1]
    lines = [describe_peer_restoring(spec, [result]) for spec in (protocol, register, edited)]
    assert [["--from-peers" in line for line in own] for own in lines] == [[], [False], [True]]
