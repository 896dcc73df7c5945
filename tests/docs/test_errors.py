"""The diagnostics catalogue covers every code, and docs/reference/diagnostics.md is generated from it.

The catalogue ships with the language server, which links to it. The manual's page adds the real message of each example
and links to the language reference. Run this file with `UPDATE_GOLDEN=1` to regenerate the page.
"""

import re

import pytest

from oneleader.addons.export.murphi.program import export_murphi
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.docs.errors_support import CATALOGUE, EXAMPLES
from tests.docs.markdown import Block, anchors, prose
from tests.golden import assert_golden
from tests.paths import ROOT

PAGE = ROOT / "docs" / "reference" / "diagnostics.md"
LANGUAGE = PAGE.with_name("language.md")
NOTICE = "<!-- Generated from oneleader/tools/lsp/errors.md by `UPDATE_GOLDEN=1 pytest tests/docs/test_errors.py`. -->"
PREAMBLE = "protocol p\nprocess node:\n    term: nat = 0\n"
PREAMBLE_NOTE = f"An example that has no `protocol` line continues these three lines:\n\n```text\n{PREAMBLE}```\n\n"
EXAMPLE = re.compile(r"(^```elect wrong\n.*?^```\n)", flags=re.MULTILINE | re.DOTALL)
SECTION_TITLE = re.compile(r'"([A-Z][a-z ]+)"')
"""The catalogue refers to a section of the language reference by its title in quotes."""


def test_every_code_has_a_section_and_every_section_a_code() -> None:
    in_code = {
        code
        for package in ("spec", "modelcheck", "codegen", "oneleader")
        for path in (ROOT / package).rglob("*.py")
        for code in re.findall(r'"([EW]\d{4})"', path.read_text(encoding="utf-8"))
    }
    sections = re.findall(r"^## (.+)$", prose(CATALOGUE), flags=re.MULTILINE)
    assert sorted(sections) == sorted(in_code)
    assert {example.heading for example in EXAMPLES} == in_code, "every section has an example"


@pytest.mark.parametrize("example", EXAMPLES, ids=lambda block: block.heading)
def test_example_raises_only_its_own_code(example: Block) -> None:
    assert {diagnostic.code for diagnostic in diagnostics(example.text)[1]} == {example.heading}


def test_reference_page_is_current() -> None:
    pieces = EXAMPLE.split(CATALOGUE.read_text(encoding="utf-8"))
    introduction, heading, rest = pieces[0].partition("# E01")
    page = [NOTICE, "\n\n", introduction, PREAMBLE_NOTE, heading, rest]
    for example, fenced, explanation in zip(EXAMPLES, pieces[1::2], pieces[2::2], strict=True):
        shortened = fenced.replace(f"wrong\n{PREAMBLE}", "wrong\n") if fenced.count("\n") > 5 else fenced
        linked = SECTION_TITLE.sub(link_to_section, explanation)
        page += [shortened, f"\n{quote_messages(example.text)}", linked.replace(" in the language reference.", ".")]
    assert_golden(PAGE, "".join(page))


def link_to_section(title: re.Match[str]) -> str:
    anchor = title[1].lower().replace(" ", "-")
    assert anchor in anchors(LANGUAGE), f"the language reference has no section {title[0]}"
    return f"[{title[1]}]({LANGUAGE.name}#{anchor})"


def quote_messages(text: str) -> str:
    """Return the messages about a spec without their source lines, which the page shows just above."""
    lines = []
    for diagnostic in diagnostics(text)[1]:
        severity = "error" if diagnostic.is_error else "warning"
        lines += [f"{severity}: {diagnostic.message}", *([f"help: {diagnostic.help}"] if diagnostic.help else [])]
    return "```text\n" + "".join(f"{line}\n" for line in dict.fromkeys(lines)) + "```\n"


def diagnostics(text: str) -> tuple[Source, tuple[Diagnostic, ...]]:
    """What is found wrong, or odd, with a spec, with its checks, and with exporting it."""
    source = Source("p.elect", text)
    try:
        protocol, warnings = check(source)
        models = [model for one in protocol.checks for model in build_models(protocol, one, Options())]
        if not warnings:
            for model in models:
                export_murphi(model, symmetry=True)
    except SpecError as problem:
        return problem.source, problem.diagnostics
    return source, warnings
