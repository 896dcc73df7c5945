"""The exceptions that tell an application about the condition of its node."""


class NodeFailedError(Exception):
    """The node has stopped, because its disk failed or the protocol reached an impossible case."""


class NotParticipatingError(Exception):
    """The node takes no steps at present, for example because it is rejoining. The call has changed nothing."""
