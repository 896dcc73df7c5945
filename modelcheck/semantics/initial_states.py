"""Enumerate the assignments of the `given` constants that satisfy a spec's assumptions. Each is a separate model."""

import random
from bisect import bisect_right
from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import chain, combinations_with_replacement, islice, product
from math import prod
from types import MappingProxyType

from oneleader.modelcheck.semantics.evaluate import Scope, evaluate
from oneleader.modelcheck.semantics.model import Model, Name, State
from oneleader.spec.analysis.constants import list_size_assumptions
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Assumption, Constant, GivenConstraint, ProcessKind, Protocol, Variable
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import BoolType, EnumType, IntType, NatType, Value

MAX_GIVEN_ASSIGNMENTS = 1000
MAX_CANDIDATES = 50_000
"""The number of assignments for which the assumptions are evaluated. That takes a few seconds."""
RANDOM_CANDIDATES = 200

Beginning = tuple[tuple[tuple[str, str], tuple[Value, ...]], ...]
"""An assignment of the `given` constants: for each (process type, variable), one value per process."""
type Thresholds = Mapping[tuple[str, str], Sequence[int]]
"""For each constant that is only compared, the first values of the intervals in which only order matters, ascending."""
NO_THRESHOLDS: Thresholds = MappingProxyType({})


def enumerate_given_values(
    protocol: Protocol,
    sizes: tuple[int, ...],
    caps: Caps,
    fixed: Beginning = (),
    thresholds: Thresholds = NO_THRESHOLDS,
) -> list[Beginning]:
    """Return all assignments of the `given` constants within `caps` that satisfy the assumptions, up to symmetry.

    The constants in `fixed` have only those values. Those in `thresholds` get one assignment for each order.

    Raises:
        SpecError: There is no valid assignment, or there are more than `MAX_GIVEN_ASSIGNMENTS`.
    """
    # The assumptions may discard most candidates, so the limit on assignments applies to those that remain.
    limit = MAX_CANDIDATES if protocol.assumptions else MAX_GIVEN_ASSIGNMENTS
    candidates: list[Beginning] = [()]
    for kind, size in zip(protocol.kinds, sizes, strict=True):
        given = [variable for variable in kind.variables if variable.given is not None]
        if not given:
            continue
        founders = len(founders_among(protocol, kind.name) or ())
        of_kind = _take_all(_enumerate_for_kind(kind, given, size, caps, founders, fixed, thresholds), limit, protocol)
        if not of_kind:
            shared = next(first for first in given if first.given is GivenConstraint.DISTINCT)
            message = (
                f"`{_range_of(kind, shared, caps)}` has too few values for {size} {kind.name}s to have distinct ones"
            )
            raise SpecError(protocol.source, (Diagnostic("E0319", message, shared.span, "cannot be distinct"),))
        candidates = _take_all(((*first, *second) for first in candidates for second in of_kind), limit, protocol)
    assignments = _take_all(_select_satisfying(protocol, sizes, candidates), MAX_GIVEN_ASSIGNMENTS, protocol)
    if not assignments:
        scope = " within the check's bounds" if _has_nat(protocol) else ""
        raise report_unsatisfiable(protocol, sizes, candidates, scope)
    return assignments


def pick_given_values(protocol: Protocol, sizes: tuple[int, ...]) -> Beginning:
    """Return one assignment, which satisfies the assumptions if `find_given_values` finds such a one.

    Without assumptions, the processes get consecutive values. These repeat if there are fewer values than processes,
    even for a constant that should be distinct.
    """
    found = find_given_values(protocol, sizes) if protocol.assumptions else None
    return found or make_consecutive_values(protocol, sizes)


def make_consecutive_values(protocol: Protocol, sizes: tuple[int, ...]) -> Beginning:
    """Return the assignment that cycles through the values of each constant. It may violate the assumptions."""
    return tuple(
        ((kind.name, variable.name), tuple(values[number % len(values)] for number in range(size)))
        for kind, size in zip(protocol.kinds, sizes, strict=True)
        for variable in kind.variables
        if variable.given is not None
        for values in (list_values(variable, size),)
    )


@lru_cache(maxsize=32)  # A proof asks for each of its settings.
def find_given_values(protocol: Protocol, sizes: tuple[int, ...]) -> Beginning | None:
    """Return an assignment that satisfies the assumptions, or None if none of `iter_candidates` does."""
    return next(_select_satisfying(protocol, sizes, iter_candidates(protocol, sizes)), None)


def require_satisfiable(protocol: Protocol, sizes: tuple[int, ...]) -> None:
    """Raise SpecError unless an assignment is known to satisfy the assumptions, so that no proof is vacuous."""
    if not protocol.assumptions or find_given_values(protocol, sizes) is not None:
        return
    # There are no candidates if a `distinct` constant has too few values, which has its own message.
    if candidates := list(iter_candidates(protocol, sizes)):
        is_complete = not _has_nat(protocol) and RANDOM_CANDIDATES + 1 < len(candidates) < MAX_CANDIDATES
        raise report_unsatisfiable(protocol, sizes, candidates, "" if is_complete else " among those tried")


def iter_candidates(protocol: Protocol, sizes: tuple[int, ...], fixed: Beginning = ()) -> Iterator[Beginning]:
    """Yield assignments to try where no check bounds the constants. They need not satisfy the assumptions.

    They are the consecutive values, some random ones, and then all others up to symmetry, up to `MAX_CANDIDATES`.
    """
    literals = (part.value for part in find_nodes((protocol.assumptions, protocol.definitions), Constant))
    largest = max((value for value in literals if type(value) is int), default=0) + max(sizes)
    places = {(kind.name, item.name): item for kind in protocol.kinds for item in kind.variables if item.given}
    rng = random.Random(0)
    guesses = chain(
        (make_consecutive_values(protocol, sizes),),
        (_draw_assignment(protocol, sizes, rng, largest if count % 2 else None) for count in range(RANDOM_CANDIDATES)),
    )
    for guess in guesses:
        assignment = dict(guess) | dict(fixed)
        distinct = (assignment[place] for place, item in places.items() if item.given is GivenConstraint.DISTINCT)
        if all(len(set(values)) == len(values) for values in distinct):
            yield tuple(assignment.items())
    caps = Caps(dict.fromkeys(places, largest), {}, 0)

    def extend(start: Beginning, index: int) -> Iterator[Beginning]:
        if index == len(sizes):
            yield start
            return
        kind = protocol.kinds[index]
        given = [variable for variable in kind.variables if variable.given is not None]
        for part in _enumerate_for_kind(kind, given, sizes[index], caps, 0, fixed) if given else ((),):
            yield from extend((*start, *part), index + 1)

    if prod(len(list_values(item, largest)) for item in places.values()) <= MAX_CANDIDATES:
        yield from islice(extend((), 0), MAX_CANDIDATES)


def sample_given_values(
    protocol: Protocol, sizes: tuple[int, ...], wanted: int, seed: int = 0
) -> tuple[Beginning, ...]:
    """Return up to `wanted` distinct random assignments, or only the empty one if there are no `given` constants.

    They satisfy the assumptions, unless `find_given_values` finds no such assignment for these sizes.
    """
    rng = random.Random(seed)
    found = find_given_values(protocol, sizes) if protocol.assumptions else None
    if found is None:
        return tuple(dict.fromkeys(_draw_assignment(protocol, sizes, rng) for _ in range(wanted)))
    drawn = dict.fromkeys(_draw_assignment(protocol, sizes, rng) for _ in range(RANDOM_CANDIDATES))
    return tuple(islice(_select_satisfying(protocol, sizes, drawn), wanted)) or (found,)


def read_given_values(model: Model, state: State) -> Beginning:
    """Return the constants of a state. They are those of the model, unless the processes have been renamed."""
    return tuple(
        ((kind.name, variable.name), tuple(process.values[position] for process in processes))
        for kind, processes in zip(model.protocol.kinds, state.processes, strict=True)
        for position, variable in enumerate(kind.variables)
        if variable.given is not None
    )


# Assumptions ---------------------------------------------------------------------------------------------------------


def make_constant_reader(given: Beginning) -> Callable[[Name, str], Value]:
    """Return the `read` function of a scope in which only constants can be read."""
    values = dict(given)
    return lambda process, variable: values[process.kind, variable][process.number]


def find_violated_assumption(protocol: Protocol, sizes: tuple[int, ...], given: Beginning) -> Assumption | None:
    """Return the first assumption that an assignment violates, if there is one."""
    return _find_violated(make_bare_model(protocol, sizes), given)


def is_size_allowed(protocol: Protocol, sizes: tuple[int, ...]) -> bool:
    """Return whether some numbers of processes satisfy the assumptions that only count processes."""
    scope = Scope(make_bare_model(protocol, sizes), make_constant_reader(()), None, {})
    return all(evaluate(item.expression, scope) for item in list_size_assumptions(protocol))


def require_allowed_size(protocol: Protocol, sizes: tuple[int, ...]) -> None:
    """Raise `SpecError` unless `is_size_allowed`."""
    if not is_size_allowed(protocol, sizes):
        raise report_unsatisfiable(replace(protocol, assumptions=tuple(list_size_assumptions(protocol))), sizes, [()])


def report_unsatisfiable(
    protocol: Protocol, sizes: tuple[int, ...], candidates: Sequence[Beginning], scope: str = ""
) -> SpecError:
    """Return the error that no candidate satisfies the assumptions. It names the last one that excludes any."""
    model = make_bare_model(protocol, sizes)
    violated = {_find_violated(model, given) for given in candidates}
    blamed = next(item for item in reversed(protocol.assumptions) if item in violated)
    others = " together with the assumptions above it" if len(violated) > 1 else ""
    cluster = describe_cluster(protocol, sizes)
    message = f"no assignment of the `given` constants{scope} satisfies `{blamed.name}`{others} for {cluster}"
    if blamed in list_size_assumptions(protocol):
        message = f"the assumption `{blamed.name}` excludes {cluster}"
    hint = f"weaken the assumption, or leave {cluster} out of the sizes that you check or prove"
    return SpecError(protocol.source, (Diagnostic("E0319", message, blamed.span, "cannot be satisfied", hint),))


def describe_cluster(protocol: Protocol, sizes: tuple[int, ...]) -> str:
    return ", ".join(
        f"{size} {kind.name}{'s' if size != 1 else ''}" for kind, size in zip(protocol.kinds, sizes, strict=True)
    )


def _select_satisfying(
    protocol: Protocol, sizes: tuple[int, ...], candidates: Iterable[Beginning]
) -> Iterator[Beginning]:
    model = make_bare_model(protocol, sizes)
    return (given for given in candidates if _find_violated(model, given) is None)


def _find_violated(model: Model, given: Beginning) -> Assumption | None:
    scope = Scope(model, make_constant_reader(given), None, {})
    return next((item for item in model.protocol.assumptions if not evaluate(item.expression, scope)), None)


def make_bare_model(protocol: Protocol, sizes: tuple[int, ...]) -> Model:
    return Model(protocol, sizes, Caps({}, {}, 0), protocol.network, (), 1)


# Enumeration ---------------------------------------------------------------------------------------------------------


def _has_nat(protocol: Protocol) -> bool:
    return any(item.given and isinstance(item.type, NatType) for kind in protocol.kinds for item in kind.variables)


def _draw_assignment(
    protocol: Protocol, sizes: tuple[int, ...], rng: random.Random, largest: int | None = None
) -> Beginning:
    """Return a random assignment. `largest` is the largest `nat`, by default twice the number of processes."""

    def draw_values(variable: Variable, size: int) -> tuple[Value, ...]:
        domain = list_values(variable, 2 * size if largest is None else largest)
        is_distinct = variable.given is GivenConstraint.DISTINCT and size <= len(domain)
        return tuple(rng.sample(domain, size) if is_distinct else rng.choices(domain, k=size))

    return tuple(
        ((kind.name, variable.name), draw_values(variable, size))
        for kind, size in zip(protocol.kinds, sizes, strict=True)
        for variable in kind.variables
        if variable.given is not None
    )


def bounds_of_given(protocol: Protocol, caps: Caps) -> frozenset[str]:
    """Return the bounds that restrict the values of `given` constants."""
    return frozenset(
        f"{variable.name} <= {caps.variables[kind.name, variable.name]}"
        for kind in protocol.kinds
        for variable in kind.variables
        if variable.given is not None and isinstance(variable.type, NatType)
    )


def _enumerate_for_kind(
    kind: ProcessKind,
    given: list[Variable],
    size: int,
    caps: Caps,
    founders: int,
    fixed: Beginning,
    thresholds: Thresholds = NO_THRESHOLDS,
) -> Iterator[Beginning]:
    """Yield the assignments for one process type.

    The first `founders` processes are initial members, and are not interchangeable with the others. Neither are
    processes that differ in a constant in `fixed`.
    """
    chosen = {name: values for (owner, name), values in fixed if owner == kind.name}
    free = [constant for constant in given if constant.name not in chosen]
    domains = {item.name: list_values(item, caps.variables.get((kind.name, item.name), 0)) for item in free}
    compared = {name: starts for (owner, name), starts in thresholds.items() if owner == kind.name and name in domains}
    for name, starts in compared.items():
        lowest = {start + offset for start in starts for offset in range(size)}
        domains[name] = [value for value in sorted(lowest) if value in domains[name]]
    per_process = list(product(*domains.values()))
    groups: dict[object, list[int]] = {}
    for number in range(size):
        key = number if kind.ordered else (number < founders, *(values[number] for values in chosen.values()))
        groups.setdefault(key, []).append(number)
    numbers = [number for group in groups.values() for number in group]

    def arrange(counts: Sequence[int]) -> Iterator[tuple[tuple[Value, ...], ...]]:
        for first in combinations_with_replacement(per_process, counts[0]):
            for others in arrange(counts[1:]) if counts[1:] else ((),):
                yield (*first, *others)

    for arrangement in arrange([len(group) for group in groups.values()]):
        rows = [arrangement[numbers.index(number)] for number in range(size)]
        columns = chosen | dict(zip((constant.name for constant in free), zip(*rows, strict=True), strict=True))
        if any(close_gaps(columns[name], starts) != columns[name] for name, starts in compared.items()):
            continue
        if all(len(set(columns[item.name])) == size for item in given if item.given is GivenConstraint.DISTINCT):
            yield tuple(((kind.name, constant.name), columns[constant.name]) for constant in given)


def close_gaps(values: Sequence[Value], starts: Sequence[int]) -> tuple[Value, ...]:
    """Return the lowest numbers that are in the same order as `values`, and in the same intervals between `starts`."""
    lowest = (starts[bisect_right(starts, value) - 1] for value in values)
    return tuple(
        start + len({other for other in values if start <= other < value})
        for start, value in zip(lowest, values, strict=True)
    )


def _take_all(assignments: Iterator[Beginning], limit: int, protocol: Protocol) -> list[Beginning]:
    taken = list(islice(assignments, limit + 1))
    if len(taken) > limit:
        (kind, name), _ = taken[0][0]
        message = f"the `given` constants have more than {limit:,} possible assignments"
        hint = "use a smaller range of values, or check fewer processes"
        span = protocol.kind(kind).variable(name).span
        raise SpecError(protocol.source, (Diagnostic("E0319", message, span, "too many combinations", hint),))
    return taken


def _range_of(kind: ProcessKind, variable: Variable, caps: Caps) -> str:
    if isinstance(variable.type, NatType):
        return f"{variable.name} <= {caps.variables[kind.name, variable.name]}"
    return str(variable.type)


def list_values(variable: Variable, limit: int) -> Sequence[Value]:
    """Return all values of a variable's type, with `limit` as the largest `nat`."""
    match variable.type:
        case BoolType():
            return (False, True)
        case EnumType(values):
            return values
        case IntType(low, high):
            return range(low, high + 1)
        case NatType():
            return range(limit + 1)
        case _:
            raise TypeError(f"{variable.type} is not given")
