"""Warn that nothing forbids two leaders at once, and write the property that would."""

from collections.abc import Iterable, Iterator, Sequence
from functools import partial

from oneleader.modelcheck.base.words import LABEL_COLUMNS, format_section
from oneleader.modelcheck.search.advice.overlap import Overlap, find_overlap
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.exclusion import choose_unused_name
from oneleader.spec.environment import may_be_down
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import substitute_self
from oneleader.spec.types import ProcessType

PROPERTY_NAME = "one_at_a_time"


@immutable
class OverlapWarning:
    """A sentence, and the declaration that it asks the user to add."""

    text: str
    declaration: str


def find_unguarded_leader(protocol: ir.Protocol) -> ir.Leader | None:
    """Return the `leader` declaration, unless two leaders are accepted, or ruled out by a property or the runtime."""
    leader = protocol.leader
    is_settled = leader is None or leader.may_overlap or leader.exclusion is not None or leader.confirmed_by is not None
    return None if is_settled else leader


def warn_of_overlap(protocol: ir.Protocol, models: Sequence[Model]) -> OverlapWarning | None:
    """Return the warning for a spec without a violation."""
    if (leader := find_unguarded_leader(protocol)) is None or (overlap := find_overlap(models)) is None:
        return None
    if overlap is Overlap.POSSIBLE:
        text = f"Two {leader.kind}s can lead at once, and no property forbids it."
    else:
        text = f"No property forbids two {leader.kind}s to lead at once, and it is not determined whether they can."
    if any(kind.timers for kind in protocol.kinds) and all(model.protocol.clocks is None for model in models):
        text += " Without `timed:`, the durations of timers are ignored."
    return OverlapWarning(f"{text} To check for one leader at a time, add:", format_exclusion(protocol, leader))


def format_warnings(others: Iterable[str], overlap: OverlapWarning | None, width: int) -> Iterator[str]:
    """Format the section of warnings. The declaration stays on one line, so that it can be copied."""
    yield from format_section("Warning", [*others, *([overlap.text] if overlap else [])], width)
    if overlap is not None:
        yield " " * LABEL_COLUMNS + overlap.declaration


def format_exclusion(protocol: ir.Protocol, leader: ir.Leader) -> str:
    """Return a `safety` declaration that at most one process leads, with names that the spec does not use."""
    choose_name = partial(choose_unused_name, protocol)
    first, second = (ir.Local(-1 - i, choose_name(stem), ProcessType(leader.kind)) for i, stem in enumerate("ab"))
    # A process that is down does not lead, although the condition may still be true of it.
    needs_up = may_be_down(protocol.faults, leader.kind)
    conjuncts: list[ir.Expression] = [
        conjunct
        for process in (first, second)
        for conjunct in (*([ir.IsUp(process)] if needs_up else []), substitute_self(leader.condition, process))
    ]
    premise = " and ".join(f"({show(item)})" if _needs_parentheses(item) else show(item) for item in conjuncts)
    binder = f"forall {first.name}, {second.name} in {leader.kind}"
    return f"safety {choose_name(PROPERTY_NAME)}: {binder}: {premise} implies {first.name} == {second.name}"


def _needs_parentheses(conjunct: ir.Expression) -> bool:
    return not show(ir.Logical(ir.Connective.AND, conjunct, conjunct)).startswith(show(conjunct))
