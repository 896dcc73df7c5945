"""Describe why a spec lacks a guarantee."""

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import ObligationFile
from oneleader.spec.immutable import immutable


@immutable
class Gap:
    """An obligation that is not proved.

    Attributes:
        text: The obligation, as a short clause.
        remedy: The smallest change to the spec that meets it, in the imperative.
        line: The line of the spec that causes the gap, or 0 if there is none.
        clause: The clause of an invariant, if the obligation is only that a step preserves it.
    """

    text: str
    remedy: str = ""
    line: int = 0
    clause: str = ""


class UnmetError(Exception):
    """A spec does not even have the form that a proof needs. The message states the obligation as a short clause."""

    def __init__(self, text: str, remedy: str = "", line: int = 0) -> None:
        super().__init__(text)
        self.gap = Gap(text, remedy, line)


@immutable
class Query:
    """An obligation on a spec, with the gap that each of its goals leaves unless it is proved."""

    file: ObligationFile
    gaps: tuple[Gap, ...]


def describe_unsupported(problem: UnprovableError) -> Gap:
    text = f"the spec avoids {problem.reason}, which this proof does not support"
    return Gap(text, "write it without that construct", problem.span.line)
