"""Explain the names in a spec with the descriptions and comments that its author wrote."""

from collections.abc import Collection, Iterable, Iterator

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.semantics.properties import FAILURE, NO_RUNTIME_ERRORS
from oneleader.spec.builtin import find_added_properties
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind, Protocol
from oneleader.spec.typechecking.names import STANDARD_PROPERTIES

MAX_OWN_NAMED = 6
DISPUTED_QUORUMS = "recovery if a survivor sees no quorum and is not behind the committed members"
"""The states that a `recovers` skips if the members can change."""


def quote_description(protocol: Protocol, name: str) -> str:
    """Return the description of a property in quotes, or an empty string if it has none."""
    description = next((claim.description for claim in protocol.properties if claim.name == name), "")
    return f'"{sanitize_line(description)}"' if description else ""


def name_property(name: str) -> str:
    """Return the name under which `--property` accepts a property."""
    return NO_RUNTIME_ERRORS if name == FAILURE else name


def label_property(name: str) -> str:
    """Return the words for a property in a sentence. `failure` would read as if a failure had been proved."""
    return "no runtime errors" if name == FAILURE else name


def describe_property(protocol: Protocol, name: str) -> str:
    """Return the name of a property, followed by its description if it has one."""
    description = quote_description(protocol, name)
    return f"{name} ({description})" if description else name_property(name)


def list_property_names(names: Iterable[str]) -> str:
    return ", ".join(map(name_property, names))


def summarize_properties(protocol: Protocol, names: Collection[str], max_named: int = 3) -> str:
    """Name a few properties, or count many by their kind, as in `10 safety and 3 liveness properties`.

    Those that the user has added come first, by name. One that only the prover states is named too, so that `check`
    and `prove` give the same count.
    """
    if len(names) <= max_named:
        return list_property_names(names)
    kinds = {claim.name: claim.kind for claim in protocol.properties}
    added = find_added_properties(protocol.source.text)
    own = [name for name in names if name in added and kinds.get(name) is not PropertyKind.REACHABLE]
    own = own[:MAX_OWN_NAMED] if max_named > 1 else []
    own_kinds = {"liveness" if kinds.get(name) in LIVENESS_KINDS else "safety" for name in own}
    names = [name for name in names if name not in own]
    liveness = [name for name in names if kinds.get(name) in LIVENESS_KINDS]
    sanity = [name for name in names if kinds.get(name) is PropertyKind.REACHABLE]
    errors = [name for name in names if name == FAILURE]
    derived = [name for name in names if name not in (*kinds, *STANDARD_PROPERTIES, *errors)]
    safety = [name for name in names if name not in (*liveness, *sanity, *derived, *errors)]
    # "Liveness" would suggest that the goal must be reached.
    is_recovery = "liveness" not in own_kinds and all(kinds[name] is PropertyKind.RECOVERS for name in liveness)
    groups = {"safety": safety, "recovery" if is_recovery else "liveness": liveness}
    counted = [f"{len(group)} {'other ' * (kind in own_kinds)}{kind}" for kind, group in groups.items() if group[1:]]
    parts = [*own, *([f"{join_words(counted)} properties"] if counted else [])]
    parts += [f"{len(sanity)} reachability properties"] if len(sanity) > 1 else []
    parts += [name_property(group[0]) for group in (safety, liveness, sanity) if len(group) == 1]
    return ", ".join([*parts, *map(name_property, (*derived, *errors))])


def describe_timers(protocol: Protocol) -> Iterator[str]:
    """Yield `NAME: COMMENT` for each timer that has a comment beside its declaration.

    Nothing is yielded for an untimed spec, in which any armed timer can fire at any time.
    """
    for timer in (timer for kind in protocol.kinds for timer in kind.timers if protocol.timed):
        if comment := protocol.source.line(timer.span.line).partition("#")[2].strip():
            yield f"{timer.name}: {sanitize_line(comment)}"
