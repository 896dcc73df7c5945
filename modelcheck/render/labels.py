"""Explain the names in a spec with the descriptions and comments that its author wrote."""

from __future__ import annotations

from collections.abc import Iterable, Iterator

from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.protocol import Protocol
from oneleader.spec.render import sanitize_line


def quote_description(protocol: Protocol, name: str) -> str:
    """Return the description of a property in quotes, or an empty string if it has none."""
    description = next((claim.description for claim in protocol.properties if claim.name == name), "")
    return f'"{sanitize_line(description)}"' if description else ""


def label_property(name: str) -> str:
    """Return the name to show for a property. `failure` would read as if a failure had been proved."""
    return "no runtime errors" if name == FAILURE else name


def describe_property(protocol: Protocol, name: str) -> str:
    """Return the name of a property, followed by its description if it has one."""
    description = quote_description(protocol, name)
    return f"{name} ({description})" if description else label_property(name)


def has_unique_description(protocol: Protocol, name: str) -> bool:
    """Return whether a property has a description that no other property has, so that it can replace the name."""
    descriptions = {claim.name: claim.description.split() for claim in protocol.properties}
    own = descriptions.pop(name, None)
    return bool(own) and own not in descriptions.values()


def format_property_list(protocol: Protocol, names: Iterable[str]) -> str:
    """List properties by their descriptions, or by name if a description does not identify them."""
    return ", ".join(
        quote_description(protocol, name) if has_unique_description(protocol, name) else label_property(name)
        for name in names
    )


def describe_timers(protocol: Protocol) -> Iterator[str]:
    """Yield `NAME: COMMENT` for each timer that has a comment beside its declaration.

    Nothing is yielded for an untimed spec, in which any armed timer can fire at any time.
    """
    for timer in (timer for kind in protocol.kinds for timer in kind.timers if protocol.timed):
        if comment := protocol.source.line(timer.span.line).partition("#")[2].strip():
            yield f"{timer.name}: {sanitize_line(comment)}"
