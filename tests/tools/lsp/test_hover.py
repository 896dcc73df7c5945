"""The hover text of names and keywords."""

import pytest

from oneleader.tools.lsp.hover import build_hover
from tests.tools.lsp.texts import CURSOR, SMALL, locate_in_text


def get_hover_text(at: str, text: str = SMALL) -> str:
    found = build_hover(*locate_in_text(text, at))
    return "" if found is None else found[0]


@pytest.mark.parametrize(
    ("at", "shown"),
    [
        (f"t > {CURSOR}term", "durable term: nat = 0"),
        (f"reset elec{CURSOR}tion\n\non timeout", "timer election: 150 ms .. 300 ms"),
        (f"send {CURSOR}reply", "message reply(term: nat, granted: bool)"),
        (f"forall a, b in {CURSOR}node", "process node:"),
        (f"mood: {CURSOR}mood =", "type mood = calm | hurried"),
        (f"role := {CURSOR}leading", "follower | leading"),
        (f"catch_up({CURSOR}next_term)", "next_term: nat"),
        (f"seen[{CURSOR}voter]", "voter: node"),
        (f"if {CURSOR}granted:", "granted: bool"),
        (f"leader if {CURSOR}leads()", "define leads(): role == leading"),
        (f"{CURSOR}catch_up(next_term)", "procedure catch_up(t: nat):\n    term := t"),
        (f"safety {CURSOR}one", "safety one: forall"),
        (f"check {CURSOR}quick", "check quick: 3 nodes"),
    ],
)
def test_hover_shows_declaration(at: str, shown: str) -> None:
    assert f"```elect\n{shown}" in get_hover_text(at)


def test_hover_describes_symbol_kind() -> None:
    assert "A variable of `node`; it survives a restart." in get_hover_text(f"t > {CURSOR}term")
    assert "A variable of `node`; it is reset by a restart." in get_hover_text(f"    {CURSOR}role :=")
    assert "A message from `node` to `node`." in get_hover_text(f"send {CURSOR}reply")
    assert "A value of `mood`." in get_hover_text(f"type mood = {CURSOR}calm")
    assert "A definition of type `bool`." in get_hover_text(f"leader if {CURSOR}leads()")
    assert "A field of the message `reply`, declared as `granted`." in get_hover_text(f"if {CURSOR}granted:")


def test_hover_includes_declaration_comments() -> None:
    assert "grows with each election\nand never falls" in get_hover_text(f"t > {CURSOR}term")
    assert "Whoever takes part." in get_hover_text(f"process {CURSOR}node")
    assert "never falls" not in get_hover_text(f"    {CURSOR}role :=")


def test_hover_escapes_markdown_in_comments() -> None:
    text = SMALL.replace("# Whoever takes part.", "# <b>[x](y)</b> `z`")
    assert r"\<b\>\[x\](y)\</b\> \`z\`" in get_hover_text(f"process {CURSOR}node", text)


def test_hover_explains_keywords() -> None:
    assert get_hover_text(f"{CURSOR}durable").startswith("**durable**: ")
    assert get_hover_text(f"broad{CURSOR}cast").startswith("**broadcast**: ")
    text = SMALL + "faults: restart, disk loss\n"
    assert get_hover_text(f"disk {CURSOR}loss", text).startswith("**disk loss**: ")
    assert get_hover_text(f"{CURSOR}disk loss", text).startswith("**disk loss**: ")


def test_hover_is_empty_on_punctuation_and_comments() -> None:
    assert get_hover_text(f"type mood {CURSOR}= calm") == ""
    assert get_hover_text(f"# Whoever {CURSOR}takes part.") == ""
