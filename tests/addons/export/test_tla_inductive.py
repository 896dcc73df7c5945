"""TLC takes the invariants that we export for inductive ones where they are, and finds the step that breaks them
where they are not."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.addons.export.tla.inductive import InductionCheck, export_induction_check
from oneleader.addons.export.tla.module import export_tla
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Fault, FaultKind, PropertyKind
from tests.addons.export.reference_support import count_reference_states
from tests.addons.export.tla_support import AGREEING
from tests.exported import BAG, LOCKS, PARTS, RING, model_of, model_of_file, with_network
from tests.golden import assert_golden
from tests.modelcheck.proof.controls_support import assert_refuted, prove_as_written
from tests.support.tlc import run_tlc

HERE = Path(__file__).parent
GOLDEN = HERE / "golden"
DUEL = model_of_file(HERE / "duel.elect")
CLAUSES = [prop.name for prop in DUEL.protocol.properties if prop.kind is PropertyKind.INVARIANT]
NOT_NEEDED = {
    "nobody_asks_itself": "a broadcast names no receiver, so no state has such a message",
    "one_vote_a_term": "of two, one alone can have voted for another",
    "leaders_have_not_voted_for_others": "of two, both have to vote for who leads",
}
"""The clauses that can be spared with two processes and one term, and why."""


def without(name: str) -> Model:
    """The duel with a clause left out."""
    kept = tuple(prop for prop in DUEL.protocol.properties if prop.name != name)
    assert len(kept) == len(DUEL.protocol.properties) - 1
    return replace(DUEL, protocol=replace(DUEL.protocol, properties=kept))


def of(model: Model, symmetry: bool = False) -> InductionCheck:
    return export_induction_check(model, symmetry)


def about_apalache(found: InductionCheck) -> list[str]:
    """What the module says of why it is not for Apalache; nothing if it is."""
    lines = found.module.splitlines()
    at = [number for number, line in enumerate(lines) if line.startswith("\\* Apalache cannot check this module: ")]
    if not at:
        return []
    more = [line.removeprefix("\\*   ") for line in lines[at[0] + 1 :]]
    return [lines[at[0]].removeprefix("\\* Apalache cannot check this module: "), *more[: more.index("\\*")]]


# With TLC ------------------------------------------------------------------------------------------------------------


@pytest.mark.external("tlc")
@pytest.mark.parametrize("symmetry", [False, True])
def test_tlc_confirms_inductive_invariant(symmetry: bool) -> None:
    """All states that TLC finds are those that it began with: no step leads out of the invariant."""
    found = of(DUEL, symmetry)
    assert not run_tlc(found.module, found.start).violated
    result = run_tlc(found.module, found.step)
    assert not result.violated, result.output
    assert result.states == (2886 if symmetry else 5712)
    assert result.depth == 1


@pytest.mark.external("tlc")
@pytest.mark.parametrize("clause", CLAUSES)
def test_tlc_and_prover_reject_invariant_with_missing_clause(clause: str) -> None:
    """And where TLC says so, the prover must not say that the rest is inductive."""
    model = without(clause)
    found = of(model)
    result = run_tlc(found.module, found.step)
    assert bool(result.violated) == (clause not in NOT_NEEDED), result.output
    if result.violated:
        assert result.length == 1
        assert_refuted(prove_as_written(model.protocol, 2))


@pytest.mark.external("tlc")
def test_a_step_property_is_checked_too() -> None:
    text = (HERE / "duel.elect").read_text(encoding="utf-8")
    wrong = text.replace("next(term) >= term", "next(term) == term")
    found = of(model_of(wrong))
    assert run_tlc(found.module, found.step).violated == "terms_grow"


@pytest.mark.external("tlc")
def test_tlc_finds_assertion_failure_in_inductive_step() -> None:
    text = (HERE / "duel.elect").read_text(encoding="utf-8")
    wrong = text.replace("    if quorum({self, voter}):\n", "    assert voter == self\n    if quorum({self, voter}):\n")
    found = of(model_of(wrong))
    assert "the assertion is false" in run_tlc(found.module, found.step).violated


@pytest.mark.external("tlc")
def test_tlc_finds_invariant_violation_in_initial_state() -> None:
    text = (HERE / "duel.elect").read_text(encoding="utf-8")
    wrong = text + "\ninvariant somebody_votes: exists n in node: n.voted_for != none\n"
    found = of(model_of(wrong))
    assert run_tlc(found.module, found.start).violated == "somebody_votes"


@pytest.mark.external("tlc")
def test_narrowing_message_sets_loses_no_states() -> None:
    """The clauses imply the constraints on single messages, so TLC finds the same states without those."""
    found = of(DUEL)
    whole = found.module.replace("SUBSET {one \\in Message : MayBeUnderWay(one)}", "SUBSET Message")
    whole = whole.replace("SUBSET {one \\in node \\X (0 .. 1) : MayHaveLed(one)}", "SUBSET (node \\X (0 .. 1))")
    assert whole.count("SUBSET {one") == 0
    assert run_tlc(whole, found.step).states == 5712


@pytest.mark.external("tlc")
@pytest.mark.parametrize("name", AGREEING)
def test_type_invariant_holds_in_all_reachable_states(name: str) -> None:
    """The values that variables can have within the bounds are at least those that they do have; and messages with
    fields added for Apalache make no state more and none less."""
    model = AGREEING[name]
    found = of(model)
    result = run_tlc(found.module, found.start.replace("NEXT Stay", "NEXT Next"))
    assert not result.violated, result.output
    assert result.states == count_reference_states(model)


# The text ------------------------------------------------------------------------------------------------------------


def test_inductive_export_of_duel_matches_golden() -> None:
    found = of(DUEL)
    assert_golden(GOLDEN / "duel_inductive.tla", found.module.replace(str(HERE) + "/", ""))
    assert_golden(GOLDEN / "duel_inductive_init.cfg", found.start)
    assert_golden(GOLDEN / "duel_inductive_step.cfg", found.step)


def test_inductive_export_of_queues_matches_golden() -> None:
    assert_golden(GOLDEN / "queues_inductive.tla", of(AGREEING["queues as a bag"]).module)


def test_plain_export_has_no_inductive_definitions() -> None:
    module, _ = export_tla(DUEL)
    assert "@type" not in module
    assert "IndInv" not in module


def test_generated_names_avoid_spec_names() -> None:
    text = (HERE / "duel.elect").read_text(encoding="utf-8").replace("tokens_are_terms", "indinv")
    found = of(model_of(text.replace("nobody_asks_itself", "message")))
    assert "\nIndInv_2 ==" in found.module
    assert "INIT IndInv_2" in found.step
    assert "--inv=IndInv_2" in found.module
    assert "\nMessage_2 ==" in found.module


def test_leader_history_uses_token_bound() -> None:
    assert "led \\in SUBSET (node \\X (0 .. 1))" in of(DUEL).module


@pytest.mark.parametrize(
    ("model", "said"),
    [
        (model_of(BAG), ["the network keeps messages in per-link queues or bags."]),
        (model_of(LOCKS.replace("DISK", "0")), ["`none` would need several types: Int and PROCESS."]),
        (
            replace(
                model_of(with_network(RING, "loss, duplication, reordering")),
                faults=(Fault(FaultKind.PARTITION),),
            ),
            ["a partition would contain processes of an ordered type."],
        ),
        (
            model_of(
                "protocol p\nprocess node:\n    b: bool? = none\n    n: int -1..1? = none\nmessage m(x: nat)\n"
                "message o(x: bool)\naction a:\n    broadcast m(0)\n    broadcast o(true)\n"
                "check small: 2 nodes"
            ),
            [
                "`none` would need several types: Bool and Int.",
                "`none` could not be distinguished from negative numbers.",
                "the message field `x` would need both of the types Int and Bool.",
            ],
        ),
    ],
    ids=["links", "two sorts of none", "sides", "several"],
)
def test_export_explains_why_apalache_is_unsupported(model: Model, said: list[str]) -> None:
    found = of(model)
    assert about_apalache(found) == said
    assert "@type" not in found.module
    assert "ConstInit" not in found.module


@pytest.mark.parametrize(
    ("text", "parts"),
    [
        (
            with_network(RING, "loss, duplication, reordering"),
            ["  \\* @type: Int -> Int;\n  winner", "none = -1", "best |-> 0", "\\* @type: () => Set(<<Int, Int>>);"],
        ),
        (
            with_network(PARTS, "loss, duplication, reordering"),
            ["  \\* @type: PROCESS -> (PROCESS -> Set(PROCESS));\n  circle", "Set(Set(PROCESS));\n  sides"],
        ),
    ],
    ids=["ring", "parts"],
)
def test_export_has_apalache_type_annotations(text: str, parts: list[str]) -> None:
    found = of(model_of(text))
    assert not about_apalache(found)
    for part in parts:
        assert part in found.module
