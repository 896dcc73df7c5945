"""Every mutant of the front end can still be built, and the saved results describe these mutants."""

from random import Random

import pytest

from bench.soundness import mutation, source_check
from bench.support import saved
from bench.support.tables import RESULTS, read_block
from oneleader.modelcheck.source_check import compare
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import Source

pytestmark = pytest.mark.slow

FAULTS = source_check.read_faults()


def translate(name):
    (path,) = [*source_check.SPECS.rglob(f"{name}.elect")] or [list_builtin_specs()[name]]
    return source_check.translate(parse(Source(name, path.read_text(encoding="utf-8"))))


def test_every_replacement_applies_to_the_source():
    for fault in FAULTS.values():
        assert all(original != faulty for original, faulty in mutation.edit_sources("spec", fault.edits).values())


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_every_fault_replaces_a_function():
    for fault in FAULTS.values():
        with source_check.mutate_front_end(fault) as replaced:
            assert replaced


def test_outdated_replacement_is_rejected():
    with pytest.raises(ValueError, match="occurs 0 times"):
        mutation.edit_sources("spec", [mutation.Edit("typechecking/order", "no such text", "")])


@pytest.mark.parametrize(
    ("fault", "spec"),
    [
        ("option_in_conditional", "takeover"),
        ("temporary_hides_variable", "ballots"),
        ("nested_read_of_other_process", "peek"),
        ("nested_read_of_other_process", "fickle"),
        ("argument_out_of_range", "passed"),
        ("append_to_full_list", "appended"),
        ("let_type_too_narrow", "named"),
        ("loop_depends_on_order", "loop"),
        ("record_stored_under_two_keys", "two_keys"),
        ("majority_is_at_most_three", "takeover"),
        ("option_in_next", "values"),
        ("equality_skips_third_part", "values"),
        ("ambiguous_type_guessed", "ambiguous_type"),
    ],
)
def test_fault_is_caught_and_then_removed(fault, spec):
    correct = translate(spec)
    with source_check.mutate_front_end(FAULTS[fault]):
        assert source_check.is_mismatch(translate(spec)[0])
    assert translate(spec) == correct


@pytest.mark.parametrize("seed", range(4))
@pytest.mark.parametrize(
    ("fault", "spec"),
    [
        ("token_above_none_is_strict", "rare_values"),
        ("requirement_of_wrong_process", "rare_values"),
        ("first_can_grow", "raft_log"),
    ],
)
def test_fault_in_a_rare_state_is_caught_with_several_seeds(fault, spec, seed, monkeypatch):
    monkeypatch.setattr(compare, "Random", lambda _: Random(seed))
    with source_check.mutate_front_end(FAULTS[fault]):
        assert source_check.is_mismatch(translate(spec)[0])


@pytest.mark.parametrize("path", sorted(source_check.SPECS.glob("*/*.elect")), ids=lambda path: path.stem)
def test_correct_front_end_raises_no_alarm(path):
    forms = translate(path.stem)
    assert forms is None if path.parent.name == "rejected" else not source_check.is_mismatch(forms[0])


def test_page_matches_saved_results():
    outcomes = saved.read(RESULTS / "source_check.json", source_check.DetectionResult)
    assert [outcome.name for outcome in outcomes] == list(FAULTS)
    page = (RESULTS / "source_check.md").read_text(encoding="utf-8")
    assert read_block(page, source_check.COMMAND) == source_check.format_tables(outcomes, FAULTS)


def test_no_spec_with_a_caught_difference_is_called_harmless():
    for outcome in saved.read(RESULTS / "source_check.json", source_check.DetectionResult):
        assert FAULTS[outcome.name].harmless_in.keys().isdisjoint(outcome.caught)
