"""Build the code lenses above each `check`, which run it, stop it or open its counterexample."""

from __future__ import annotations

from collections.abc import Collection, Iterator, Mapping
from dataclasses import dataclass

from oneleader.modelcheck.search.verdict import Answer
from oneleader.spec.source import Span
from oneleader.spec.types import NatType, find_numeric_type
from oneleader.tools.lsp.check_results import describe_answer
from oneleader.tools.lsp.document import Analysis
from oneleader.tools.lsp.subprocesses import CheckOutput
from oneleader.tools.lsp.symbols import SymbolKind

CHECK, STOP, EXPLORE = "oneleader.check", "oneleader.stop", "oneleader.explore"
"""The commands. Each takes a document URI and a check name, which is empty if the spec has no check."""


@dataclass(frozen=True, slots=True)
class Lens:
    span: Span
    title: str
    command: str
    check: str


def iter_lenses(reading: Analysis, running: Collection[str], checked: Mapping[str, CheckOutput]) -> Iterator[Lens]:
    """Yield a run or stop lens for each check, and its result if the text has not changed since."""
    names = [occurrence.spot.word for occurrence in reading.occurrences if occurrence.meaning.sort is SymbolKind.CHECK]
    for name in names:
        if name.text in running:
            yield Lens(name.span, f"checking {name}: stop", STOP, name.text)
            continue
        result = checked.get(name.text)
        known = result is not None and result.text == reading.source.text
        yield Lens(name.span, f"check {name}" + (" again" if known else ""), CHECK, name.text)
        if result is not None and known:
            answer = describe_answer(result.verdict)
            shown = result.verdict.answer is Answer.VIOLATED and result.trace is not None
            title = f"{answer}: open the counterexample" if shown else answer
            yield Lens(name.span, title, EXPLORE if shown else CHECK, name.text)
    if not names:
        yield Lens(Span(1, 1, 1, 1), "add a `check` to run the model checker", CHECK, "")


def explain_missing_check(reading: Analysis) -> str:
    """Explain that the spec has no `check`, and suggest one."""
    sizes = [f"{1 if index else 3} {kind}{'' if index else 's'}" for index, kind in enumerate(reading.names.ordered)]
    variables = [variable for kind in reading.names.kinds.values() for variable in kind.variables]
    bounds = dict.fromkeys(
        f"{variable.name} <= 2" for variable in variables if isinstance(find_numeric_type(variable.type), NatType)
    )
    row = ", ".join((*(sizes or ["3 nodes"]), *bounds))
    return f"The spec has no `check` that sets the cluster size and bounds. Add a line such as `check quick: {row}`."
