"""The terminal summary has a short form of every assumption and gap."""

from string import Formatter

from oneleader.report.wording import load_brief_wording, load_wording

FRAGMENTS = ("assumption.kind", "not_claimed.leader_elected", "not_claimed.progress")


def list_fields(phrase: str) -> set[str]:
    return {field for _, field, _, _ in Formatter().parse(phrase) if field}


def test_every_assumption_and_gap_has_a_short_form_with_known_values() -> None:
    full, brief = load_wording().phrases, load_brief_wording().phrases
    assert brief.keys() == full.keys()
    kinds = [kind for kind in full if kind.startswith(("assumption.", "not_claimed.")) and kind not in FRAGMENTS]
    assert [kind for kind in kinds if brief[kind] == full[kind]] == []
    assert [kind for kind in kinds if not list_fields(brief[kind]) <= list_fields(full[kind])] == []
