"""Label and field selectors of list and watch requests."""

import re
from collections.abc import Callable, Mapping

from oneleader.addons.fault_injection.lease_schema import LABEL_KEY, LABEL_VALUE, Object
from oneleader.addons.fault_injection.lease_status import BadRequestError

type Selector = Callable[[Object], bool]
"""Tells whether a Lease is selected."""

_SEPARATOR = re.compile(r",(?![^()]*\))")
"""A comma outside parentheses."""
_EXISTS = re.compile(rf"(!?)\s*({LABEL_KEY})")
_EQUALS = re.compile(rf"({LABEL_KEY})\s*(==?|!=)\s*({LABEL_VALUE}|)")
_IN_SET = re.compile(rf"({LABEL_KEY})\s+(in|notin)\s*\(([^()]*)\)")
_COMPARES = re.compile(rf"({LABEL_KEY})\s*([<>])\s*([0-9]{{1,18}})")
_FIELD = re.compile(r"metadata\.(name|namespace)(==?|!=)(.*)")


def parse_selector(namespace: str | None, query: Mapping[str, str]) -> Selector:
    """Return the selector of a request for one namespace, or for all if it is None. Raises BadRequestError."""
    labels = query.get("labelSelector", "").strip()
    fields = query.get("fieldSelector", "")
    terms = [_parse_label_term(term.strip()) for term in _SEPARATOR.split(labels)] if labels else []
    terms += [_parse_field_term(term) for term in fields.split(",") if term]
    return lambda lease: namespace in (None, lease["metadata"]["namespace"]) and all(term(lease) for term in terms)


def _parse_field_term(term: str) -> Selector:
    if (match := _FIELD.fullmatch(term)) is None:
        raise BadRequestError(f"invalid field selector {term!r}; Leases support metadata.name and metadata.namespace")
    name, operator, value = match.groups()
    return lambda lease: (lease["metadata"][name] == value) == (operator != "!=")


def _parse_label_term(term: str) -> Selector:
    def get_label(lease: Object) -> str | None:
        label: str | None = lease["metadata"].get("labels", {}).get(key)
        return label

    if match := _EXISTS.fullmatch(term):
        negation, key = match.groups()
        return lambda lease: (get_label(lease) is None) == bool(negation)
    if match := _EQUALS.fullmatch(term) or _IN_SET.fullmatch(term):
        key, operator, operand = match.groups()
        values = {value.strip() for value in operand.split(",")}
        return lambda lease: (get_label(lease) in values) == (operator not in ("!=", "notin"))
    if match := _COMPARES.fullmatch(term):
        key, operator, operand = match.groups()
        sign = 1 if operator == ">" else -1
        return lambda lease: (label := get_label(lease) or "").isdecimal() and sign * (int(label) - int(operand)) > 0
    raise BadRequestError(f"invalid label selector {term!r}")
