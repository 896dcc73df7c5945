"""What each name in a spec means."""

from pathlib import Path

import pytest

from oneleader.spec.parsing.tokens import list_code_tokens
from oneleader.tools.lsp.document import read
from oneleader.tools.lsp.rename import find_occurrences
from oneleader.tools.lsp.symbols import SymbolKind
from tests.support.sweeps import sample_specs
from tests.tools.lsp.texts import CURSOR, SMALL, SPECS, locate_in_text


@pytest.mark.parametrize("path", sample_specs(SPECS), ids=lambda path: path.stem)
def test_every_name_in_builtin_specs_resolves(path: Path) -> None:
    reading = read(path.read_text(encoding="utf-8"))
    meant = {(one.span.line, one.span.column) for one in reading.occurrences}
    words = (one.word for one in reading.spots if one.word.text not in one.words)
    unknown = [word for word in words if (word.span.line, word.span.column) not in meant]
    assert not unknown


def describe_symbol(at: str) -> tuple[SymbolKind, str, list[int]]:
    """What is meant at a place, whose it is, and on which lines it is named."""
    reading, place = locate_in_text(SMALL, at)
    found = reading.occurrence_at(place)
    assert found is not None
    return found.meaning.sort, found.meaning.owner, [span.line for span in find_occurrences(reading, found.meaning)]


def lines(*parts: str) -> list[int]:
    """The lines of the text that have one of these parts."""
    return [number for number, line in enumerate(SMALL.split("\n"), start=1) if any(part in line for part in parts)]


def test_variable_references_include_qualified_and_bare_uses() -> None:
    sort, owner, found = describe_symbol(f"durable te{CURSOR}rm")
    assert (sort, owner) == (SymbolKind.VARIABLE, "node")
    used = ("term := t", "= term + 1", "t > term", "request(term)", "token term", "a.term", "<= term", "term <= 2")
    assert sorted(set(found)) == lines("durable term", *used)


def test_message_field_is_distinct_from_variable() -> None:
    assert describe_symbol(f"request({CURSOR}term: nat)") == (
        SymbolKind.CARRIED,
        "request",
        lines("request(term: nat)"),
    )


def test_local_name_is_scoped_to_its_handler() -> None:
    sort, _, found = describe_symbol(f"on reply({CURSOR}t, granted)")
    assert sort is SymbolKind.LOCAL
    assert found == lines("on reply(t, granted)", "[voter] := t")


def test_enum_value_resolves_to_one_symbol() -> None:
    assert describe_symbol(f"role := {CURSOR}leading") == (SymbolKind.VALUE, "", lines("leading"))


def test_type_and_variable_with_same_name_are_distinct() -> None:
    assert describe_symbol(f"type {CURSOR}mood")[0] is SymbolKind.TYPE
    assert describe_symbol(f"    {CURSOR}mood: mood = calm")[0] is SymbolKind.VARIABLE


def test_plural_process_type_resolves_to_its_stem() -> None:
    reading, place = locate_in_text(SMALL, f"3 no{CURSOR}des")
    found = reading.occurrence_at(place)
    assert found is not None
    assert (found.meaning.sort, found.meaning.name) == (SymbolKind.KIND, "node")
    assert found.span.end_column - found.span.column == len("node")


def test_cursor_at_end_of_name_resolves_it() -> None:
    reading, place = locate_in_text(SMALL, f"a.term{CURSOR} ==")
    found = reading.occurrence_at(place)
    assert found is not None
    assert found.meaning.name == "term"


def test_names_resolve_next_to_syntax_error() -> None:
    reading, place = locate_in_text(SMALL.replace("    catch_up(t)\n", "    catch_up(t\n"), f"t > {CURSOR}term")
    found = reading.occurrence_at(place)
    assert found is not None
    assert found.meaning.name == "term"


def test_document_tokens_match_lexer() -> None:
    assert read(SMALL).tokens == list_code_tokens(SMALL)
