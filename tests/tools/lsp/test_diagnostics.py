"""What is wrong with a text that is being written."""

from pathlib import Path

import pytest

from oneleader.spec.typechecking.typecheck import load
from oneleader.tools.lsp.diagnostics import collect_diagnostics
from oneleader.tools.lsp.document import read
from tests.docs.errors_support import EXAMPLES
from tests.docs.markdown import Block
from tests.support.sweeps import sample_specs
from tests.tools.lsp.texts import SMALL, SPECS


def list_diagnostics(text: str) -> list[str]:
    return [f"{one.code} {one.span.line}: {one.message}" for one in collect_diagnostics(read(text))]


@pytest.mark.parametrize("path", sample_specs(SPECS), ids=lambda path: path.stem)
def test_diagnostics_match_check_for_builtin_specs(path: Path) -> None:
    assert collect_diagnostics(read(path.read_text(encoding="utf-8"))) == load(path)[1]


@pytest.mark.parametrize("spec", EXAMPLES, ids=lambda block: block.name)
def test_documented_error_examples_are_diagnosed(spec: Block) -> None:
    codes = {one.code for one in collect_diagnostics(read(spec.text))}
    assert codes == {spec.heading} - {"E0701"}


def test_valid_spec_has_no_diagnostics() -> None:
    assert list_diagnostics(SMALL) == []


def test_syntax_error_does_not_hide_other_errors() -> None:
    text = SMALL.replace("role := leading\n", "role = leading\n").replace("catch_up(t)\n", "catch_up(true)\n")
    codes = [line.split()[0] for line in list_diagnostics(text)]
    assert codes == ["E0304", "E0101"]


@pytest.mark.parametrize(
    ("whole", "begun"),
    [
        ("    durable term: nat = 0 ", "    durable term: na = = "),
        ("message reply(term: nat, granted: bool)", "message reply(term: nat, "),
        ("message reply(term: nat, granted: bool)", "message reply(term: nat, granted: "),
        ("procedure catch_up(t: nat):", "procedure catch_up(t: "),
        ("    let next_term = term + 1", "    let next_term term + 1"),
        ("define leads(): role == leading", "define leads(): role == "),
        ("type mood = calm | hurried", "type mood = calm | "),
        ("process node:", "process node"),
        ("process node:", "proces node:"),
        ("on reply(t, granted) from voter:", "on reply(t, granted) from "),
        ("    if granted:", "    if "),
        ("leader if leads() with token term", "leader if leads() with"),
        ("protocol small", "protocol"),
    ],
)
def test_unfinished_line_causes_no_cascading_errors(whole: str, begun: str) -> None:
    """Nothing that is right is called wrong since a line is unfinished."""
    assert SMALL.count(whole) == 1
    found = list_diagnostics(SMALL.replace(whole, begun))
    assert found
    assert all(line.startswith("E01") or " int " in line for line in found), found


def test_unbounded_variable_is_diagnosed_without_search() -> None:
    assert [line.split()[0] for line in list_diagnostics(SMALL.replace(", term <= 2", ""))] == ["E0501"]
