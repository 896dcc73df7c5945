"""Derive specs with a known verdict from a random spec.

Most random specs violate several properties at once, so a command could miss one and still give the right verdict.
The declarations that are violated are therefore removed, and then put back one at a time.
"""

import re
from collections.abc import Iterator
from dataclasses import dataclass
from functools import cached_property
from random import Random

from oneleader import api
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    QUORUMS_INTERSECT,
    find_disjoint_quorums,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import list_successors, take_initial_step
from oneleader.spec.protocol import Protocol

FEW_HANDLERS = 4
MAX_STATES = 240
"""The number of states, over all models of a spec, after which the search starts no further level."""


@dataclass(frozen=True)
class Violation:
    """A violated property, the length of a run to it, and the line that states the property or that fails."""

    name: str
    length: int
    line: int
    taken: frozenset[int] = frozenset()
    """The coverage points of that run."""


@dataclass(frozen=True)
class Search:
    """All violations of one model within `depth` steps. `is_cut` says whether a bound excluded a step."""

    violations: tuple[Violation, ...]
    depth: int
    states: int
    is_complete: bool
    is_cut: bool


def search_reference(model: Model, max_states: int) -> Search:
    """Search a model breadth first with the reference semantics."""
    start = take_initial_step(model)
    if start.state is None:
        return Search((Violation(FAILURE, 0, start.failure.span.line),), 0, 0, False, False)
    if start.beyond:
        return Search((), -1, 0, False, True)
    violations: dict[tuple[str, int], Violation] = {}
    claims = [item for item in list_checked_properties(model) if item.is_violation and item.name != FAILURE]
    seen, level, depth, is_cut = {start.state: start.taken}, [start.state], 0, False

    def record(name, line, taken):
        violations.setdefault((name, line), Violation(name, depth, line, taken))

    def evaluate_claims(before, after, taken):
        for item in claims:
            if item.in_step:
                is_hit = before is not None and is_hit_in_step(model, item, before, after)
            else:
                is_hit = (before is None or after not in seen) and is_hit_in_state(model, item, after)
            if is_hit:
                record(item.name, (item.declared or model.protocol.leader).span.line, taken)

    if model.only is None and find_disjoint_quorums(model):
        record(QUORUMS_INTERSECT, 0, start.taken)
    evaluate_claims(None, start.state, start.taken)
    while level and len(seen) <= max_states:
        previous, level, depth = level, [], depth + 1
        for state in previous:
            for successor in list_successors(model, state):
                taken = seen[state] | successor.taken
                if successor.state is None:
                    record(FAILURE, successor.failure.span.line, taken)
                elif successor.beyond:
                    is_cut = True
                else:
                    evaluate_claims(state, successor.state, taken)
                    if successor.state not in seen:
                        seen[successor.state] = taken
                        level.append(successor.state)
    return Search(tuple(violations.values()), depth, len(seen), not level, is_cut)


@dataclass(frozen=True)
class Case:
    """A spec with one check of one size, and what the reference semantics finds in it."""

    protocol: Protocol

    @cached_property
    def models(self) -> list[Model]:
        return build_models(self.protocol, self.protocol.checks[0], Options())

    @cached_property
    def searches(self) -> list[Search]:
        return [search_reference(model, MAX_STATES // len(self.models)) for model in self.models]

    @property
    def violations(self) -> list[Violation]:
        return [violation for search in self.searches for violation in search.violations]

    @property
    def is_complete(self) -> bool:
        return all(search.is_complete for search in self.searches)

    @property
    def is_cut(self) -> bool:
        return any(search.is_cut for search in self.searches)

    @property
    def depth(self) -> int:
        """The length of a violation if one is known, and otherwise a length up to which there is none."""
        return min([item.length for item in self.violations] or [search.depth for search in self.searches])


def iter_cases(protocol: Protocol) -> Iterator[Case]:
    """Yield the spec without its violated declarations, the same with the deepest one, its slices and a small part."""
    whole = Case(protocol)
    lines = [item.line for item in sorted(whole.violations, key=lambda item: item.length) if item.line]
    yield from _remove_declarations(protocol, lines, [])
    if lines:
        yield from _remove_declarations(protocol, lines, lines[-1:])
    yield from iter_slices(whole)
    # With few handlers, the searches finish, and so can be compared on liveness and on the number of states.
    handlers = [handler.span.line for handler in protocol.handlers]
    most = Random(protocol.source.text).sample(handlers, max(0, len(handlers) - FEW_HANDLERS))
    yield from _remove_declarations(protocol, [*lines, *most], [])


def iter_slices(whole: Case) -> Iterator[Case]:
    """Yield a spec for each violation, with no other property and only the handlers that lead to it.

    Any other obligation that is not inductive would make a proof fail, and so hide a false proof of this property.
    """
    protocol = whole.protocol
    optional = (*protocol.handlers, *protocol.properties, *filter(None, [protocol.leader, protocol.fairness]))
    for violation in {item.line: item for item in whole.violations if item.line}.values():
        needed = [handler.span.line for handler in protocol.handlers if handler.point in violation.taken]
        for case in _remove_declarations(protocol, [item.span.line for item in optional], [violation.line, *needed]):
            # On queues and clocks, the solver spends its whole time limit on each false obligation.
            lines = enumerate(case.protocol.source.text.splitlines(), 1)
            settings = [number for number, line in lines if line.startswith(("network:", "timed:", "faults:"))]
            simpler = _remove_declarations(case.protocol, settings, [])
            yield next((item for item in simpler if item.violations), case)


def _remove_declarations(protocol: Protocol, lines: list[int], kept: list[int]) -> list[Case]:
    """Remove the declarations that contain one of `lines` and none of `kept`. Return the result if it is valid."""
    declarations = re.split(r"(?m)^(?=\S)", protocol.source.text)
    owners = [index for index, text in enumerate(declarations) for _ in text.splitlines()]
    for index in {owners[line - 1] for line in lines if line} - {owners[line - 1] for line in kept}:
        head = declarations[index].splitlines()[0]
        if head.startswith("leader"):
            declarations[index] = f"leader at {protocol.leader.kind} if false with token 0\n"
        else:
            declarations[index] = f"{head} pass\n" if head.startswith("procedure") else ""
    try:
        case = Case(api.parse("".join(declarations), "drawn.elect"))
        return [case] if case.depth >= 0 else []
    except api.SpecError:  # Another declaration needs one that was removed.
        return []
