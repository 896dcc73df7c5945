"""The exceptions of log validation."""

from oneleader.modelcheck.base.run import OutOfTimeError


class LogInputError(Exception):
    """The spec, the map or a log cannot be used. The message gives the location and the fix."""


class LimitReachedError(Exception):
    """A limit other than the search's time is reached. `advice` names what would help."""

    def __init__(self, reason: str, advice: str) -> None:
        super().__init__(reason)
        self.advice = advice


LIMIT_ERRORS = (LimitReachedError, OutOfTimeError)
