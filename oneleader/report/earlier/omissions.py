"""Recognize the reasons for which an earlier format lacks a section. A report that omits one only claims less."""

from collections.abc import Iterator

from oneleader.codegen.python.module import find_given_constant
from oneleader.report.build import COMPARISON, NODE, SIMULATION
from oneleader.report.earlier.formats import FIRST_FORMAT_WITH_SUBJECT, FIRST_FORMAT_WITH_WORDING
from oneleader.report.earlier.wordings import load_wording_for
from oneleader.report.model import Report, state
from oneleader.spec.analysis.constants import find_constant_quorum
from oneleader.spec.protocol import Protocol


def find_stated_omissions(stored: Report, protocol: Protocol) -> dict[str, str]:
    """Return the sections that a report omits for a reason that applies to its format and spec, with that reason."""
    reasons = {}
    for omitted in stored.left_out:
        for reason in _list_reasons(stored.format, protocol, omitted.part):
            what = state("part.unavailable", part=state(f"part.{omitted.part}"), reason=reason)
            if omitted.what in (what, load_wording_for(stored.format).format(what)):
                reasons[omitted.part] = reason
    return reasons


def _list_reasons(report_format: int, protocol: Protocol, part: str) -> Iterator[str]:
    if report_format >= FIRST_FORMAT_WITH_SUBJECT or part not in (NODE, SIMULATION, COMPARISON):
        return
    if find_constant_quorum(protocol) is not None:
        yield "the generated code could not be proved equivalent to the spec"
    if part == COMPARISON and protocol.timed:
        yield "this spec has a `timed` declaration, which `compare` does not support"
    if report_format < FIRST_FORMAT_WITH_WORDING and part != NODE and find_given_constant(protocol) is not None:
        command = "compare" if part == COMPARISON else "simulate"
        yield f"this spec has `given` constants, which `{command}` does not support"
    if report_format == 1:
        yield from _list_reasons_of_format_1(protocol, part)


def _list_reasons_of_format_1(protocol: Protocol, part: str) -> Iterator[str]:
    if part == COMPARISON and protocol.timed:
        yield "this is a spec with time, and clusters of such are not compared"
    if part == COMPARISON and protocol.leader is None:
        yield "this says of nobody that it leads, and so there is no election to compare"
    for handler in protocol.handlers:
        if handler.waits:
            yield f"none is emitted from a message that waits, on line {handler.span.line}: a node takes what arrives"
        for choice in handler.choices:
            yield f"none is emitted from the choice on line {choice.span.line}: nothing tells a node which one to take"
    for kind in protocol.kinds:
        for variable in kind.variables:
            if variable.given is not None:
                yield f"none is emitted from `{variable.name}`: nothing tells a node what it is given"
