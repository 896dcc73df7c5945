"""State what a verdict claims, in one line for each claim, with the words of the spec's author if there are any."""

import re
from collections.abc import Iterable, Iterator, Sequence

from oneleader.modelcheck.base.words import fit_line
from oneleader.modelcheck.semantics.properties import FAILURE, ONE_LEADER_PER_TOKEN, STANDARD_TEXTS
from oneleader.spec.builtin import find_added_properties
from oneleader.spec.edits import has_outdated_description
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.names import STANDARD_PROPERTIES

CLAIM_COLUMNS = 80
MAX_OWN_CLAIMS = 6
OK = "ok"


@immutable
class Claim:
    """One line of a verdict.

    Attributes:
        notes: Its conditions, and what it leaves out.
        mark: `OK`, or a word that says why the claim is weaker than that.
    """

    text: str
    notes: tuple[str, ...] = ()
    mark: str = OK


def format_claims(claims: Iterable[Claim], width: int) -> Iterator[str]:
    """Format the claims beside their marks. Notes start on their own line, unless that needs one more."""
    distinct = list(dict.fromkeys(claims))
    margin = 4 + max((len(claim.mark) for claim in distinct), default=0)
    width = min(width, CLAIM_COLUMNS)
    for claim in distinct:
        line = f"  {claim.mark}".ljust(margin) + claim.text
        notes = f"({'; '.join(claim.notes)})" if claim.notes else ""
        apart = [*fit_line(line, width, margin), *fit_line(" " * margin + notes, width, margin)]
        yield from min(apart, fit_line(f"{line} {notes}".rstrip(), width, margin), key=len)


def is_token_a_term(protocol: Protocol) -> bool:
    """Return whether the leader's fencing token is a variable that holds its term."""
    return protocol.leader is not None and re.fullmatch(r"(\w+_)?term", show(protocol.leader.token)) is not None


def state_property(protocol: Protocol, name: str) -> str:
    """Return what a property claims, or its name if it has no description that fits it."""
    if name == FAILURE:
        return "No runtime errors"
    if name == ONE_LEADER_PER_TOKEN:
        return f"At most one leader per {'term' if is_token_a_term(protocol) else 'fencing token'}"
    description = next((claim.description for claim in protocol.properties if claim.name == name), "")
    if description and has_outdated_description(protocol.source.text, name, description):
        return f"{name}, as edited"
    return start_sentence(sanitize_line(description) or STANDARD_TEXTS.get(name, "")) or name


def start_sentence(text: str) -> str:
    """Capitalize the first word, unless it looks like an identifier."""
    return text[0].upper() + text[1:] if re.match(r"[a-z]+(?:'s)?[ ,]", text) else text


def state_safety(protocol: Protocol, names: Sequence[str]) -> list[str]:
    """State safety properties. The absence of runtime errors and the prover's lemmas appear only if they are alone."""
    stated = {*STANDARD_PROPERTIES, *(claim.name for claim in protocol.properties)} - {FAILURE}
    shown = sorted((name for name in names if name in stated), key=lambda name: name != ONE_LEADER_PER_TOKEN)
    if not shown:
        return [state_property(protocol, name) for name in names]
    return state_group(protocol, shown, "safety")


def state_group(protocol: Protocol, names: Sequence[str], kind: str, first: str = "") -> list[str]:
    """Give each property that the user has added its own line, and count the others after the first of them.

    Args:
        protocol: The spec that declares the properties.
        names: The properties, which must all be of one kind.
        kind: The adjective for that kind.
        first: A claim of the same kind to list first, which the spec does not declare as a property.
    """
    added = find_added_properties(protocol.source.text)
    own = [name for name in names if name in added][:MAX_OWN_CLAIMS]
    others = [name for name in names if name not in own]
    if not first and others:
        first = state_property(protocol, others.pop(0))
    if others:
        first += f", and {len(others)} more {kind} {'property' if len(others) == 1 else 'properties'}"
    return [*filter(None, [first]), *(state_property(protocol, name) for name in own)]
