"""Define the error for a spec that the encoding does not support."""

from oneleader.spec.source import NOWHERE, Span


class UnprovableError(Exception):
    """The spec uses something that the encoding does not support. `span` is its source location."""

    def __init__(self, reason: str, span: Span = NOWHERE) -> None:
        super().__init__(reason)
        self.reason = reason
        self.span = span
