"""Build the code lenses above each `check`, which check the spec, stop that or open the counterexample."""

from collections.abc import Iterator
from dataclasses import dataclass

from oneleader.modelcheck.base.words import join_words
from oneleader.spec.source import Span
from oneleader.spec.syntax import Word
from oneleader.spec.types import NatType, find_numeric_type
from oneleader.tools.lsp.check_results import describe_answer
from oneleader.tools.lsp.document import Analysis
from oneleader.tools.lsp.subprocesses import CheckOutput
from oneleader.tools.lsp.symbols import SymbolKind

CHECK, STOP, EXPLORE = "oneleader.check", "oneleader.stop", "oneleader.explore"
"""The commands. Each takes a document URI and the name of the check at the lens, which does not affect it."""


@dataclass(frozen=True, slots=True)
class Lens:
    span: Span
    title: str
    command: str
    check: str


def name_checks(reading: Analysis) -> str:
    """Name all checks of a spec, as in `quick and thorough`. The text is empty if there is none."""
    return join_words([word.text for word in _list_check_names(reading)])


def _list_check_names(reading: Analysis) -> list[Word]:
    return [occurrence.spot.word for occurrence in reading.occurrences if occurrence.meaning.sort is SymbolKind.CHECK]


def iter_lenses(reading: Analysis, result: CheckOutput | None, *, is_running: bool) -> Iterator[Lens]:
    """Yield a run or stop lens above each check, and the result if the text has not changed since.

    Each lens runs all checks, because one of them alone could pass a spec that `oneleader check` rejects.
    """
    names, every = _list_check_names(reading), name_checks(reading)
    known = result if result is not None and result.text == reading.source.text else None
    for name in names:
        if is_running:
            yield Lens(name.span, f"checking {every}: stop", STOP, name.text)
            continue
        yield Lens(name.span, f"check {every}" + (" again" if known else ""), CHECK, name.text)
        if known is not None:
            answer = describe_answer(known.answer, known.verdicts)
            title = answer if known.trace is None else f"{answer}: open the counterexample"
            yield Lens(name.span, title, CHECK if known.trace is None else EXPLORE, name.text)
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
