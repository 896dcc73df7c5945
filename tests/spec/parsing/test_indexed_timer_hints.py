"""Another notation for an indexed timer gets a correction in the language's own."""

import pytest

from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import Source

DECLARATION = "timer session: map from client to 3 s"


def diagnose(text):
    with pytest.raises(SpecError) as refused:
        parse(Source("my.elect", f"protocol my\n{text}\n"))
    return refused.value.diagnostics[0]


@pytest.mark.parametrize(
    ("written", "corrected"),
    [
        ("timer session[c in client]: 3 s", DECLARATION),
        ("timer session(c: client): 3 s", DECLARATION),
        ("timer session per client: 3 s", DECLARATION),
        ("timer session: 3 s for each client", DECLARATION),
        (f"durable {DECLARATION}", DECLARATION),
        ("session: map from client to timer", "timer session: map from client to 300 ms .. 500 ms"),
    ],
)
def test_declaration_is_corrected(written, corrected):
    assert f"`{corrected}`" in diagnose(f"process server:\n    {written}").help


@pytest.mark.parametrize("index", ["(c)", "(c: client)", "[c: client]", "[c in client]", " for c"])
@pytest.mark.parametrize("guard", ["", " if c in live"])
def test_handler_is_corrected(index, guard):
    diagnostic = diagnose(f"on timeout session{index}{guard}:\n    pass")
    assert f"`on timeout session[c]{guard}:`" in diagnostic.help
    assert "message" not in diagnostic.help


@pytest.mark.parametrize(
    ("written", "corrected"),
    [
        ("reset session(c)", "reset session[c]"),
        ("stop session for c", "stop session[c]"),
        ("session[c].reset()", "reset session[c]"),
        ("session[c].cancel()", "stop session[c]"),
    ],
)
def test_statement_is_corrected(written, corrected):
    assert f"`{corrected}`" in diagnose(f"on start:\n    {written}").help


def test_duration_is_not_taken_for_an_index():
    assert "election[" not in diagnose("on start:\n    reset election(300)").help
