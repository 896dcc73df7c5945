"""What may be written next."""

import pytest

from oneleader.tools.lsp.completion import complete
from tests.tools.lsp.texts import CURSOR, SMALL, analyze_marked_text, locate_in_text


def list_completions(text: str, after_blank: bool = False) -> list[str]:
    """What is proposed at the end of a text that goes on like that, what fits first."""
    found = complete(*analyze_marked_text(SMALL + text + CURSOR), after_blank)
    return [one.text for one in sorted(found, key=lambda one: not one.fits)]


def list_well_typed_completions(text: str) -> set[str]:
    """Of what is proposed, that of the type that is wanted."""
    return {one.text for one in complete(*analyze_marked_text(SMALL + text + CURSOR)) if one.fits}


ON = "on reply(t, granted) from voter:\n    "


@pytest.mark.parametrize(
    ("begun", "next"),
    [
        ("on ", {"request", "reply", "start", "timeout"}),
        ("on timeout ", {"election"}),
        (f"{ON}send ", {"request", "reply"}),
        (f"{ON}broadcast re", {"request", "reply"}),
        (f"{ON}reset ", {"election"}),
        (f"{ON}stop ", {"election"}),
        ("message m(a: ", {"node", "mood", "bool", "nat", "int", "set", "map", "list"}),
        ("process client:\n    ", {"durable", "given", "output", "timer"}),
        ("check again: 3 ", {"nodes"}),
        ("check again: 3 nodes, ", {"term", "seen", "channel", "without"}),
        ("network: ", {"loss", "duplication", "reordering", "reliable"}),
        ("faults: disk ", {"loss", "of", "up"}),
        ("fairness: weak delivery of ", {"request", "reply"}),
        ("safety two: forall n in node: n.", {"term", "role", "mood", "seen", "leads", "armed"}),
        ("safety two: armed(", {"election"}),
    ],
)
def test_completion_offers_only_valid_tokens(begun: str, next: set[str]) -> None:
    assert set(list_completions(begun)) == next


@pytest.mark.parametrize(
    ("begun", "wanted"),
    [
        (f"{ON}role := ", {"follower", "leading", "role"}),
        (f"{ON}if role == ", {"follower", "leading", "role"}),
        (f"{ON}if mood in {{", {"calm", "hurried", "mood"}),
        (f"{ON}send reply(t, ", {"granted", "true", "false", "leads"}),
        (f"{ON}send reply(t, granted) to ", {"voter", "self", "none"}),
        ("process client:\n    best: node? = ", {"none"}),
        ("process client:\n    state: mood = ", {"calm", "hurried"}),
    ],
)
def test_completion_ranks_matching_types_first(begun: str, wanted: set[str]) -> None:
    assert list_well_typed_completions(begun) == wanted


def test_top_level_completion_offers_declaration_keywords() -> None:
    found = complete(*analyze_marked_text(SMALL + "saf" + CURSOR))
    assert {"safety", "check", "on"} <= {one.text for one in found}
    assert next(one for one in found if one.text == "safety").detail == "safety NAME: CONDITION"


def test_statement_completion_offers_keywords_and_names() -> None:
    found = set(list_completions(ON))
    assert {"send", "if", "term", "catch_up"} <= found
    assert found.isdisjoint({"while", "t", "safety", "leads"})


def test_completion_offers_locals_only_in_scope() -> None:
    assert {"t", "voter", "granted"} <= set(list_completions(f"{ON}let x = "))
    assert "x" in list_completions(f"{ON}let x = t\n    term := ")
    assert "x" not in list_completions(f"{ON}let x = t\non start:\n    term := ")


def test_handler_completion_omits_property_only_builtins() -> None:
    assert {"up", "next", "armed"}.isdisjoint(list_completions(f"{ON}term := "))
    assert {"up", "armed"} <= set(list_completions("safety two: "))


def test_completion_works_despite_earlier_syntax_errors() -> None:
    assert {"follower", "leading"} <= list_well_typed_completions(f"{ON}term = = 3\n    role := ")
    wrong = SMALL.replace("define leads(): role ==", "define leads( role ==")
    reading, place = locate_in_text(wrong, f"role := {CURSOR}leading")
    assert {"follower", "leading"} <= {one.text for one in complete(reading, place) if one.fits}


def test_space_triggers_completion_only_with_few_candidates() -> None:
    assert set(list_completions(f"{ON}role := ", after_blank=True)) == {"follower", "leading", "role"}
    assert set(list_completions(f"{ON}send ", after_blank=True)) == {"request", "reply"}
    assert set(list_completions("on ", after_blank=True)) == {"request", "reply", "start", "timeout"}
    for begun in (ON, "", "on start: ", "safety ", f"{ON}let ", f"{ON}let x = "):
        assert list_completions(begun, after_blank=True) == []


@pytest.mark.parametrize("begun", ["# a comment with ", 'safety two "some ', "process ", f"{ON}let "])
def test_completion_is_empty_in_comments_strings_and_new_names(begun: str) -> None:
    assert list_completions(begun) == []
