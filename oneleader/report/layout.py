"""Choose which properties a report quotes, and which share a row of its first table.

A reader accepts any layout that has a row for every property, so these rules may change freely.
"""

from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.semantics.properties import FAILURE, ONE_LEADER_PER_TOKEN, QUORUMS_INTERSECT
from oneleader.report.grading import Grading
from oneleader.report.model import Layout
from oneleader.spec.analysis.exclusion import PAUSES, find_exclusions, find_standard_exclusion
from oneleader.spec.linting.writes import WRITES_FOLLOW_TOKENS
from oneleader.spec.protocol import PropertyKind

MAX_QUOTED = 7
MAX_SINGLE_ROWS = 2
"""Up to this many of the remaining properties keep their own rows, although they have the same results."""


def choose_layout(grading: Grading) -> Layout:
    """Put violations first, and then the quoted properties, liveness, and the others by their results."""
    quoted = _choose_quoted(grading)
    failed = [name for name in grading.names if grading.grade(name) is Mark.VIOLATED]
    own = [name for name in grading.names if name in grading.added | grading.edited]
    is_stopped = bool(failed)  # The search ends at a violation, and the open properties say nothing.
    liveness = [name for name in grading.names if grading.is_liveness(name) and not is_stopped]
    single = list(dict.fromkeys((*failed, *quoted, *own, *liveness)))
    groups: dict[str, list[str]] = {}
    for name in (name for name in grading.names if name not in single):
        results = [(own.size, own.mark, own.conditions, own.limits) for own in grading.get_row(name)]
        groups.setdefault(repr(results), []).append(name)
    invariants = {claim.name for claim in grading.protocol.properties if claim.kind is PropertyKind.INVARIANT}
    rows: list[tuple[str, ...]] = [(name,) for name in single]
    for names in groups.values():
        rows += (
            [tuple(names)]
            if len(names) > MAX_SINGLE_ROWS or invariants.issuperset(names)
            else [(name,) for name in names]
        )
    return Layout(rows=tuple(rows), quoted=tuple(quoted))


def _choose_quoted(grading: Grading) -> list[str]:
    """Return what an election promises first, and then the author's own properties."""
    protocol = grading.protocol
    principal = [ONE_LEADER_PER_TOKEN, QUORUMS_INTERSECT, WRITES_FOLLOW_TOKENS]
    if protocol.leader is not None:
        principal += find_exclusions(protocol, protocol.leader, frozenset(PAUSES))
    if standard := find_standard_exclusion(protocol):
        principal.append(standard.name)
    claims = [name for name in grading.names if not grading.is_goal(name)]
    own = sorted((name for name in claims if name in grading.added), key=grading.is_liveness)
    quoted = [name for name in dict.fromkeys((*principal, *own)) if name in claims]
    stated = [claim.name for claim in protocol.properties if claim.name in claims]
    main = [
        claim.name for claim in protocol.properties if claim.name in claims and claim.kind is not PropertyKind.INVARIANT
    ]
    return (quoted or main or stated or [FAILURE])[:MAX_QUOTED]
