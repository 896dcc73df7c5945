"""Show the state of a proof that takes long."""

import sys
from collections.abc import Callable

from oneleader.api.proving import ProofResult
from oneleader.cli.output.console import measure_terminal, print_note
from oneleader.cli.output.formats import MAX_CHART_COLUMNS
from oneleader.modelcheck.render.proof.as_text import describe_interim


def measure_interim_width() -> int:
    return min(MAX_CHART_COLUMNS, measure_terminal(sys.stderr) or MAX_CHART_COLUMNS)


def skip_repeats(show: Callable[[ProofResult], None]) -> Callable[[ProofResult], None]:
    """Return a function that calls `show` only for an interim result with a new text or new clauses."""
    shown: set[tuple[str, ...]] = set()

    def show_if_new(result: ProofResult) -> None:
        content = (result.invariant, *describe_interim(result.proof, result.failure))
        if content not in shown:
            shown.add(content)
            show(result)

    return show_if_new


def print_interim(result: ProofResult, advice: str) -> None:
    """Print what is proved and what is open on standard error. `advice` says how to stop waiting."""
    lines = describe_interim(result.proof, result.failure, measure_interim_width())
    heading = f"no verdict after {result.seconds:.0f} s; the prover continues, and {advice}"
    print_note("\n".join((heading, "", *lines)))
