"""Fill the table of properties against cluster sizes with a report's evidence. Every verdict in it comes from there."""

from __future__ import annotations

from collections.abc import Iterator
from dataclasses import replace

from oneleader.modelcheck.evidence.table import Cell, Mark, Table, merge_tables
from oneleader.modelcheck.liveness.models.needs import describe_needs
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.recovery.claims import describe_inputs
from oneleader.modelcheck.proof.trusted.recovery.schedule import split_goal
from oneleader.modelcheck.proof.trusted.scope import expand_size
from oneleader.modelcheck.proof.trusted.statements import format_fault_kinds
from oneleader.modelcheck.search.facts import tabulate_checks
from oneleader.modelcheck.search.verdict import attach_timely_results, collect_needs
from oneleader.modelcheck.semantics.properties import FAILURE, STANDARD_TEXTS
from oneleader.report.evidence import SOMEBODY_LEADS, Evidence
from oneleader.report.model import Coverage, DeploymentSection

STANDARD_NAMES = (*STANDARD_TEXTS, MINORITY_CANNOT_ELECT, SOMEBODY_LEADS)
NODE_FOLLOWS_SPEC = "node follows the spec"
"""The row for a simulated node that deviates from its spec. It is in a table only if it is violated."""
UNCOVERED = "the configuration is not covered"


def tabulate_evidence(evidence: Evidence) -> Table:
    """Return the table, which requires an answer from each check that was run. A proof is optional."""
    protocol = evidence.protocol
    checked = tabulate_checks(protocol, attach_timely_results(evidence.verdicts, evidence.timely))
    return merge_tables(checked, Table(protocol, (*_list_proved_cells(evidence), *_list_violated_cells(evidence))))


def require_coverage(table: Table, deployment: DeploymentSection | None) -> Table:
    """Return the table of a report that is also asked about a configuration, which stays open if it is not covered."""
    is_open = deployment is not None and deployment.coverage is Coverage.NONE
    return replace(table, unfinished=(*table.unfinished, UNCOVERED)) if is_open else table


def _list_proved_cells(evidence: Evidence) -> Iterator[Cell]:
    """Yield what the certificate proves, apart from the clauses that only its invariant has."""
    protocol = evidence.protocol
    known = {*STANDARD_NAMES, *(claim.name for claim in protocol.properties)}
    for proof in evidence.believed:
        excluded = (f"without {format_fault_kinds(proof.without)}",) if proof.without else ()
        for name in filter(known.__contains__, proof.properties):
            yield from (Cell(name, size, Mark.PROVED, excluded) for size in proof.sizes)
    needs = {name: (describe_needs(own),) for name, own in collect_needs((), evidence.timely).items()}
    if not evidence.contradicted:
        for recovery in evidence.recovery:
            goal, inputs = split_goal(recovery.goal)
            if goal in known:
                conditions = needs.get(goal) or tuple(filter(None, [describe_inputs(inputs).lstrip(", ")]))
                yield Cell(goal, expand_size(protocol, recovery.size), Mark.PROVED, conditions)


def _list_violated_cells(evidence: Evidence) -> Iterator[Cell]:
    for refuted in evidence.further:
        yield Cell(refuted.property or FAILURE, refuted.model.sizes, Mark.VIOLATED, reason=refuted.reason)
    yield from evidence.compared
    for problem in evidence.failed:
        yield Cell(NODE_FOLLOWS_SPEC, expand_size(evidence.protocol, None), Mark.VIOLATED, reason=problem)
