"""Report a difference from the reference semantics, with the option that avoids it."""

from collections.abc import Callable
from dataclasses import replace

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.compilation_check.comparison import DifferenceError
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.source_check.result import SourceMismatchError, report_mismatch
from oneleader.modelcheck.source_check.state_text import describe_state

PYTHON_ENGINE = "--engine python"
OPTIONS = {
    "partial_order": "--without partial-order",
    "messages": "--without dead-messages",
    "variables": "--without dead-variables",
    "armed": "--without always-armed",
    "symmetry": "--without symmetry",
    "epochs": PYTHON_ENGINE,
}
"""The fields of `Reductions` that are compared, and the option of `check` that disables each."""


def find_avoiding_option(reductions: Reductions, agrees_with: Callable[[Reductions], bool]) -> str:
    """Return the option that disables the reduction without which the model agrees with the reference semantics."""
    nothing = Reductions()
    if agrees_with(nothing):
        for name, option in OPTIONS.items():
            others = replace(reductions, **{"partial_order": False, name: getattr(nothing, name)})
            if getattr(reductions, name) and agrees_with(others):
                return option
    return PYTHON_ENGINE


def report_difference(model: Model, difference: DifferenceError, form: str, option: str) -> SourceMismatchError:
    """Return the error for a difference of `form`, such as "the compiled model"."""
    protocol = model.protocol
    state = [describe_cluster(protocol, model.sizes), *describe_state(model, difference.state)]
    line = difference.line or protocol.kinds[0].span.line
    remedy = f"`oneleader check {option}` avoids it"
    return report_mismatch(protocol.source, line, difference.expected, difference.actual, state, form, remedy)
