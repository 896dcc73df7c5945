"""List what the application must promise about each input, because no result covers the application itself."""

from collections.abc import Iterator, Sequence
from itertools import takewhile

from oneleader.modelcheck.liveness.models.fair_actions import is_promised
from oneleader.modelcheck.proof.trusted.recovery.schedule import split_goal
from oneleader.modelcheck.search.verdict import collect_needs
from oneleader.report.evidence import Evidence
from oneleader.report.model import Fact, Statement, state
from oneleader.report.phrases import pair_backticks, quote_names
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Assign, Handler, Local, OnInput, Protocol
from oneleader.spec.traversal import find_nodes


def list_promises(evidence: Evidence) -> Iterator[Fact]:
    """Yield the promises, each under the call that it is about."""
    inputs: dict[tuple[str, str], list[Handler]] = {}
    for handler in evidence.protocol.handlers:
        if isinstance(handler.event, OnInput):
            inputs.setdefault((handler.kind, handler.event.name), []).append(handler)
    for (_, name), handlers in inputs.items():
        event = handlers[0].event
        assert isinstance(event, OnInput)
        call = f"{name}({', '.join(parameter.name for parameter in event.parameters)})"
        yield from (Fact(about=call, text=text) for text in _describe_input(evidence, event, handlers))


def _describe_input(evidence: Evidence, event: OnInput, handlers: Sequence[Handler]) -> Iterator[Statement]:
    protocol = evidence.protocol
    if stored := quote_names(dict.fromkeys(name for handler in handlers for name in _list_stored(handler))):
        yield state("promise.true_values", variables=stored)
    else:
        yield state("promise.any_time")
    guards = [handler.guard for handler in handlers if handler.guard is not None]
    if len(guards) == len(handlers):
        yield state("promise.refusal", guards=quote_names(map(show, guards)))
    if needing := quote_names(_list_needing(evidence, event.name)):
        yield state("promise.needed", names=needing)
    if is_promised(protocol, event):
        yield state("promise.fair")
    for comment in filter(None, (_read_comment(protocol, handler) for handler in handlers)):
        yield state("promise.comment", comment=comment)


def _list_stored(handler: Handler) -> Iterator[str]:
    """Yield the variables that a handler computes from its arguments."""
    for assignment in find_nodes(handler.body, Assign):
        if any(find_nodes(assignment.value, Local)):
            yield assignment.variable


def _list_needing(evidence: Evidence, name: str) -> list[str]:
    """Return the properties that rely on a call of an input."""
    needs = collect_needs(evidence.explorations, evidence.timely)
    searched = (claim for claim in needs if any(name in need.inputs for need in needs[claim]))
    goals = (split_goal(proof.goal) for proof in evidence.recovery)
    needing = {*searched, *(goal for goal, inputs in goals if name in inputs)}
    return [claim.name for claim in evidence.protocol.properties if claim.name in needing]


def _read_comment(protocol: Protocol, handler: Handler) -> str:
    """Return the comment directly above a handler, which usually says when to make the call."""
    above = (protocol.source.line(number).strip() for number in range(handler.span.line - 1, 0, -1))
    lines = [line.lstrip("# ") for line in takewhile(lambda line: line.startswith("#"), above)]
    return pair_backticks(" ".join(filter(None, reversed(lines))))
