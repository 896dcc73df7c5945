"""Say which inputs the trials of `compare` and `tune` leave out, because no random argument would be typical."""

from collections.abc import Iterator

from oneleader.spec.protocol import OnInput, Protocol


def describe_uncalled_inputs(protocol: Protocol) -> Iterator[str]:
    """Yield a sentence if the spec has inputs with parameters. A planned hand-over is no part of a failover."""
    events = (handler.event for handler in protocol.handlers if isinstance(handler.event, OnInput))
    if names := dict.fromkeys(f"`{event.name}`" for event in events if event.parameters and event.name != "transfer"):
        yield f"The simulated figures omit any change of leader that a call of {' or '.join(names)} causes."
