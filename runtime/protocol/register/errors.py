"""The exceptions for a read or a write of a register that has not succeeded."""


class RegisterError(Exception):
    """A read has no result, or a write is not known to be committed."""


class RefusedError(RegisterError):
    """The call has changed nothing, and never will."""


class NotLeaderError(RefusedError):
    """The call was refused, because the node does not lead with its token."""


class OutcomeUnknownError(RegisterError):
    """The leadership or the node ended during a write. The next leader's read shows whether it was committed."""
