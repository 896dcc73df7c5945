"""Translate the formulas that a report quotes into those that releases up to 0.3.0 quoted for the same text."""

from typing import Any

import msgspec

from oneleader.modelcheck.proof.trusted.certificate.legacy_v4 import list_earlier_formulas
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import NO_ERRORS_SUFFIX, Protocol

RELEASES = ("0.1.0", "0.2.0", "0.3.0")


def quote_as_stored(computed: dict[str, Any], stored: dict[str, Any], protocol: Protocol) -> dict[str, Any]:
    """Return the computed claims with each formula in the earlier form that the stored claims have, if they have one.

    The properties that exclude runtime errors in other properties are left out, because those releases had none.
    """
    leader = protocol.leader
    conditions = [
        *(part for claim in protocol.properties for part in (claim.expression, claim.then)),
        *(definition.body for definition in protocol.definitions),
        *((leader.condition, leader.token, leader.elected_by) if leader else ()),
    ]
    stored_text = msgspec.json.encode(stored).decode()
    replacements = {
        show(condition): earlier
        for condition in filter(None, conditions)
        if show(condition) not in stored_text
        for earlier in reversed(list_earlier_formulas(condition))
        if earlier in stored_text
    }

    def convert(value: Any) -> Any:
        if isinstance(value, str):
            for formula in sorted(replacements, key=len, reverse=True):
                value = value.replace(formula, replacements[formula])
        elif isinstance(value, dict):
            return {key: convert(part) for key, part in value.items()}
        elif isinstance(value, list | tuple):
            return type(value)(convert(part) for part in value if not _is_added_property(part))
        return value

    converted: dict[str, Any] = convert(computed)
    return converted


def _is_added_property(value: object) -> bool:
    """Return whether a value is the name of such a property, or its row in the table. A violated one has to stay."""
    if isinstance(value, dict):
        return _is_added_property(value.get("name")) and value.get("answer") != "violated"
    return isinstance(value, str) and value.endswith(NO_ERRORS_SUFFIX)
