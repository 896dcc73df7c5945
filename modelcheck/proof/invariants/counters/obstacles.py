"""Tell which counters decide an election, and explain why one of them cannot become a set."""

from collections.abc import Iterator

from oneleader.modelcheck.proof.trusted.rewrites.countdowns import match_decrement, match_start, read_limit
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import (
    VoteCounter,
    can_be_set,
    find_counters,
    increments,
    list_assignments,
    list_routines,
    list_tests,
)
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, inline_definitions, walk_with_callees
from oneleader.spec.types import is_number

USE_A_SET = "collect the voters in a set and test `quorum(voters)`"


def decides_leadership(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether the leader condition reads a counter, or a handler that may make the condition true does.

    A number that is only compared with the number of processes as it is, such as an index into a ring, is left out.
    """
    if _is_compared_undoubled(protocol, counter):
        return False
    condition = list(walk_with_callees(protocol, protocol.leader.condition)) if protocol.leader else []
    variables = {node.variable for node in condition if isinstance(node, ir.Read)}
    values = {True, *(node.value for node in condition if isinstance(node, ir.Constant))}

    def elects(node: object) -> bool:
        if not isinstance(node, ir.Assign) or node.variable not in variables:
            return False
        return not isinstance(node.value, ir.Constant) or node.value.value in values

    handlers = (list(walk_with_callees(protocol, handler)) for handler in protocol.handlers)
    electing = (nodes for nodes in (condition, *handlers) if nodes is condition or any(map(elects, nodes)))
    return any(any(map(counter.is_read_by, nodes)) and not any(map(_counts_a_set, nodes)) for nodes in electing)


def _counts_a_set(node: object) -> bool:
    """Return whether a node takes the size of a set of voters, which then decides rather than a counter."""
    return isinstance(node, ir.Size) and isinstance(node.set, ir.Read | ir.Local)


def needs_rewriting(protocol: Protocol, counter: VoteCounter) -> bool:
    """Return whether a proof needs a set for a counter. A countdown that only guards against its underflow does not."""
    if counter.countdown is None or counter.countdown.is_floored or decides_leadership(protocol, counter):
        return True
    tests = (test for test in list_tests(protocol, counter) if isinstance(test, ir.Compare))
    return all(read_limit(test) != (0, True) for test in tests)


def _is_compared_undoubled(protocol: Protocol, counter: VoteCounter) -> bool:
    tests = tuple(inline_definitions(test, protocol) for test in list_tests(protocol, counter))
    is_doubled = any(
        (item.operator is ir.Operator.TIMES or item.left == item.right)
        and any(map(counter.is_read_by, find_nodes(item, ir.Read)))
        for item in find_nodes(tests, ir.Arithmetic)
    )
    return bool(tests) and not is_doubled and counter.countdown is None


def find_obstacle(protocol: Protocol) -> str | None:
    """Return why the count that decides an election cannot become a set, and how to rewrite it.

    A spec with invariants is exempt, because they may prove it for fixed sizes as it is written.
    """
    if any(claim.kind is ir.PropertyKind.INVARIANT for claim in protocol.properties):
        return None
    obstacles = (text for counter, text in _iter_obstacles(protocol) if decides_leadership(protocol, counter))
    return next(obstacles, None)


def _iter_obstacles(protocol: Protocol) -> Iterator[tuple[VoteCounter, str]]:
    counters = {counter.name: counter for counter in find_counters(protocol)}
    for kind in protocol.kinds:
        tallies = []
        for variable in (item for item in kind.variables if is_number(item.type)):
            plain = VoteCounter(kind.name, variable.name, kind.name)
            counter = counters.get(plain.name, plain)
            assignments = list_assignments(protocol, counter, list_routines(protocol, counter))
            if counter.countdown:
                if variable.initial != 0:
                    yield counter, f"the countdown {counter.text} is not declared with the value 0; declare it so"
            elif any(map(match_decrement, assignments)) and any(match_start(item.value) for item in assignments):
                form = "a `nat` with one step, which is reset to 0 or to one value from `size(node) - 1` upwards"
                yield counter, f"the countdown {counter.text} is not {form}; rewrite it so, or {USE_A_SET}"
            elif plain.name in counters and not can_be_set(protocol, counter):
                form = "start at 0, grow by 1 and reset to 0 or 1"
                yield counter, f"the counter {counter.text} does not only {form}; rewrite it so, or {USE_A_SET}"
            elif plain.name not in counters and _is_tally(protocol, counter, assignments):
                tallies.append(counter)
        for test in find_nodes(protocol.routines, ir.Compare):
            compared = [item for item in tallies if any(map(item.is_read_by, find_nodes(test, ir.Read)))]
            if len(compared) > 1:
                advice = "compare the votes with `size(node)` instead, as in `2 * votes > size(node)`"
                yield compared[0], f"{compared[0].text} and {compared[1].text} are compared with each other; {advice}"


def _is_tally(protocol: Protocol, counter: VoteCounter, assignments: list[ir.Assign]) -> bool:
    """Return whether a variable counts messages and is sometimes reset."""
    receivers = tuple(
        item for item in protocol.handlers if item.kind == counter.kind and isinstance(item.event, ir.OnMessage)
    )
    is_reset = any(isinstance(item.value, ir.Constant) for item in assignments)
    return is_reset and can_be_set(protocol, counter) and increments(protocol, counter, receivers)
