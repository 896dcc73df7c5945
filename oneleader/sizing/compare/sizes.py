"""Count the processes of one cluster size, and choose the searches with which it is checked."""

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.modelcheck.search.options import Options
from oneleader.sizing.compare.check_results import (
    Facts,
    SafetyScope,
    check_size,
    find_answer,
    find_figures,
    find_safety,
    list_refuted,
    state_safety,
)
from oneleader.sizing.compare.safety import add_safety, try_other_founders
from oneleader.spec.protocol import Protocol, Row


def sizes_of(protocol: Protocol, nodes: int) -> tuple[int, ...]:
    """Return the process count of each type: 1 if it is 1 in every check of the spec, and otherwise `nodes`."""
    single = find_singleton_kinds(protocol)
    return tuple(1 if kind.name in single else nodes for kind in protocol.kinds)


def check_after(
    smaller: Facts | None,
    protocol: Protocol,
    row: Row,
    nodes: int,
    options: Options,
    *,
    is_proved: bool = False,
    has_held: bool = False,
    whole: Facts | None = None,
    floods: bool = False,
) -> Facts:
    """Model check one size, without repeating what has failed for the next `smaller` one. Raises like `check_size`.

    `has_held` tells that an earlier `check` has covered the size. `whole` is the result of `check_size`, if known.
    """
    sizes = sizes_of(protocol, nodes)
    is_hopeless = smaller is not None and find_answer(smaller) is Answer.UNKNOWN and not find_figures(smaller).is_whole
    is_brief = (is_proved and not options.limits.seconds) or (is_hopeless and options.limits.max_states)
    if is_brief:
        facts = check_size(protocol, row, sizes, options.with_limits(max_states=budgets.BRIEF_COMPARISON_STATES))
    else:
        facts = whole or check_size(protocol, row, sizes, options)
    if not is_proved and not list_refuted(facts):
        facts = try_other_founders(facts, protocol, row, sizes, options)
    if is_proved or find_answer(facts) is not Answer.UNKNOWN or find_safety(facts) is not None:
        return facts
    if has_held:
        return facts + state_safety(protocol, sizes)
    widest = find_safety(smaller or ()) or SafetyScope()
    return add_safety(facts, protocol, row, sizes, options, widest, floods=floods)
