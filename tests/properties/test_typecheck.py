"""A spec in which names, numbers and operators were replaced is either valid or gets a diagnostic."""

from collections import defaultdict

from hypothesis import given, settings
from hypothesis import strategies as st

from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.formatting.format import format_source
from oneleader.spec.formatting.render import render
from oneleader.spec.parsing.tokens import scan
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.paths import ROOT
from tests.support.profiles import examples

SPECS = [path.read_text(encoding="utf-8") for path in sorted((ROOT / "spec" / "broken").glob("*.elect"))]
SHORT = [text for text in SPECS if len(text) < 2500]
OF_A_KIND: dict[str, list[str]] = defaultdict(list)
for _text in SPECS:
    for _token in scan(_text):
        if _token.kind not in ("blank", "line", "comment") and _token.text not in OF_A_KIND[_token.kind]:
            OF_A_KIND[_token.kind].append(_token.text)


@st.composite
def exchanged(draw: st.DrawFn) -> str:
    """A whole spec with other tokens in a few places, each of the same kind as the one that was there."""
    tokens = [*scan(draw(st.sampled_from(SHORT)))]
    parts = [token.text for token in tokens]
    places = [at for at, token in enumerate(tokens) if token.kind in OF_A_KIND]
    for at in draw(st.lists(st.sampled_from(places), min_size=1, max_size=3)):
        parts[at] = draw(st.sampled_from(OF_A_KIND[tokens[at].kind]))
    return "".join(parts)


def assert_told(source: Source, problems: tuple[Diagnostic, ...]) -> None:
    assert render(source, problems) or not problems
    for problem in problems:
        assert 1 <= problem.span.line <= len(source.lines)
        assert 1 <= problem.span.column <= len(source.line(problem.span.line)) + 1


@settings(max_examples=examples(60))
@given(exchanged())
def test_mutated_spec_type_checks_or_gets_diagnostics(text: str) -> None:
    source = Source("changed.elect", text)
    try:
        protocol, warnings = check(source)
    except SpecError as refused:
        assert_told(source, refused.diagnostics)
        return
    assert_told(source, warnings)
    formatted, _ = check(Source("changed.elect", format_source(source)))
    assert spec_names(formatted)[0] == spec_names(protocol)[0]
