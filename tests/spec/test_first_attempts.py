"""Syntax from other languages gets a suggested replacement, which is then accepted."""

import re
from functools import cache

import pytest

from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.parsing import foreign
from oneleader.spec.parsing.parser import parse
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.tools.lsp.rename import replace_spans
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.spec.first_attempts import ATTEMPTS, BASE, Attempt

pytestmark = pytest.mark.slow


@cache
def problems(text: str) -> tuple[Diagnostic, ...]:
    try:
        check(Source("demo.elect", text))
    except SpecError as refused:
        return refused.diagnostics
    return ()


def apply_attempt(attempt: Attempt) -> str:
    assert attempt.instead_of in BASE
    return BASE.replace(attempt.instead_of, attempt.wrote, 1)


def test_base_spec_has_no_diagnostics() -> None:
    assert problems(BASE) == ()


@pytest.mark.parametrize("title", ATTEMPTS)
def test_first_diagnostic_suggests_the_fix(title: str) -> None:
    first = problems(apply_attempt(ATTEMPTS[title]))[0]
    assert ATTEMPTS[title].told in f"{first.message} {first.label} {first.help}"


@pytest.fixture(scope="module")
def corrections() -> dict[str, tuple[str, int]]:
    """Return the corrected text and the corrected line's number for each attempt whose diagnostic has a replacement."""
    texts = {title: apply_attempt(attempt) for title, attempt in ATTEMPTS.items()}
    fixes = {title: problems(text)[0].replacement for title, text in texts.items()}
    return {
        title: (replace_spans(texts[title], (fix.span,), fix.text), fix.span.line)
        for title, fix in fixes.items()
        if fix
    }


def test_applying_suggested_fix_clears_the_error(corrections) -> None:
    remaining = {
        title: [problem.message for problem in problems(text) if problem.span.line == line]
        for title, (text, line) in corrections.items()
    }
    assert {title: messages for title, messages in remaining.items() if messages} == {}


def test_suggested_fixes_match_golden(corrections) -> None:
    """A diagnostic that loses its replacement would otherwise drop out of the test above unnoticed."""
    lines = [f"{title!r} -> {text.splitlines()[line - 1].strip()}\n" for title, (text, line) in corrections.items()]
    assert_golden(ROOT / "tests" / "spec" / "golden" / "suggested_fixes.txt", "".join(lines))


FORMS = sorted(
    {
        form
        for advice in (*foreign.WORDS.values(), *foreign.MISSING.values(), *(s.help for s in foreign.SIGNS.values()))
        for form in re.findall(r"`([^`]*[A-Z]{2}[^`]*)`", advice)
    }
)
PLACES = (
    "{}\n",
    "{}\n    pass\n",
    "{}\n    x: bool = true\n",
    "process node:\n    {}\n",
    "on start:\n    {}\n",
    "on start:\n    {}\n        pass\n",
    "on start:\n    x := {}\n",
    "on start:\n    if true:\n        pass\n    {}\n        pass\n",
    "action go {}:\n    pass\n",
)


@pytest.mark.parametrize("form", FORMS)
def test_every_suggested_form_parses(form: str) -> None:
    plain = form.replace(", ...", "").replace("...", "")
    for place in PLACES:
        try:
            parse(Source("demo.elect", place.format(plain)))
        except SpecError:
            continue
        return
    pytest.fail(f"`{form}` stands nowhere")
