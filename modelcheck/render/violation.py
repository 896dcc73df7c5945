"""Word a violation for the verdict line of `check` and `prove`."""

import re

from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.semantics.properties import FAILURE

SAFETY_REASON = re.compile(r"(?P<sizes>[^:]+): (?P<name>\w+): violated(?P<steps> after \d+ steps?)?(?P<remark>; .*)?")
LIVENESS_REASON = re.compile(r"(?P<sizes>\d[^:]*): (?P<name>\w+): (?P<explanation>.+)")
PREDICATES = ("is lost ", "makes no progress ", "never settles ")
"""How the explanations begin whose subject is the property."""


def format_violation(reason: str) -> str:
    """Reword the reason for a violation to follow the word "violated". Return any other reason unchanged.

    The reason itself keeps its wording, because JSON output and stored reports contain it.
    """
    match = SAFETY_REASON.fullmatch(reason)
    if match is None:
        match = LIVENESS_REASON.fullmatch(reason)
        if match is None:
            return reason
        subject = "it " if match["explanation"].startswith(PREDICATES) else ""
        return f"{match['name']} fails with {match['sizes']}: {subject}{match['explanation']}"
    event = "a runtime error occurs" if match["name"] == FAILURE else f"{match['name']} fails"
    return f"{event}{match['steps'] or ''} with {match['sizes']}{match['remark'] or ''}"


def recount_steps(reason: str, length: int | None) -> str:
    """Return the reason for a safety violation with the length of another run, or without any."""
    if (match := SAFETY_REASON.fullmatch(reason)) is None:
        return reason
    steps = "" if length is None else f" after {count(length, 'step')}"
    return f"{match['sizes']}: {match['name']}: violated{steps}"
