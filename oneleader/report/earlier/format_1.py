"""Translate the messages of other commands that a report quotes into the words of format 1."""

import re
from collections.abc import Iterator

from msgspec.structs import replace

from oneleader.modelcheck.proof.trusted.certificate.legacy_v2 import describe_time
from oneleader.modelcheck.semantics.handlers import UNREACHABLE_REACHED
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.report.assumptions import state_timing
from oneleader.report.earlier.wordings import load_wording_for, restrict_to_wording
from oneleader.report.model import Fact, QuotableClaim, Report, Statement, state
from oneleader.spec.protocol import Protocol

SIZES_ADDED_LATER = re.compile(r"^1 [^;]+; 2 [^;]+; (?=3 )")
"""Oneleader 0.1.0 validated generated code only from three nodes upward."""


def convert_quotations(report: Report, protocol: Protocol) -> Report:
    """Return the report as Oneleader 0.1.0 would have computed it."""
    node = report.node
    if isinstance(node, Statement):
        node = replace(node, values=node.values | {"sizes": SIZES_ADDED_LATER.sub("", str(node.values["sizes"]))})
    return replace(
        report,
        node=node,
        claims=tuple(map(_convert_initialization_error, report.claims)),
        assumptions=tuple(_convert_timing(report.assumptions, protocol)),
    )


def _convert_initialization_error(claim: QuotableClaim) -> QuotableClaim:
    wording = load_wording_for(1)
    text = wording.format(restrict_to_wording(claim.text, wording))
    if "initialization fails: " in text:
        text = text.replace("initialization fails: ", "the initial state cannot be made: ", 1)
        text = text.replace(UNREACHABLE_REACHED, "this place is reached").replace(
            " is outside the range of ", " is no "
        )
    return replace(claim, text=text)


def _convert_timing(assumptions: tuple[Fact, ...], protocol: Protocol) -> Iterator[Fact]:
    if protocol.timing is None:
        yield from assumptions
        return
    time, fairness = state("topic.time"), state("topic.fairness")
    yield from (fact for fact in assumptions if fact.about not in (time, fairness))
    for line in describe_time(with_time(protocol, protocol.network, protocol.faults).clocks, protocol.faults):
        yield Fact(about=time, text=state_timing(line.removeprefix("time: ")))
    yield from (fact for fact in assumptions if fact.about == fairness)
