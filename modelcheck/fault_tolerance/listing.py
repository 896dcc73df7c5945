"""Check that the results of a size leave out no scenario. This shares no code with the enumeration in `scenarios`."""

from collections.abc import Iterable, Sequence
from itertools import combinations

from oneleader.modelcheck.fault_tolerance.scenarios import Answer, ScenarioResult
from oneleader.modelcheck.semantics.model import Name
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.protocol import ProcessKind, Protocol

type Shape = tuple[tuple[str, ...], ...]
"""The sides of a scenario, sorted. A process appears as `a node` if it is interchangeable, and otherwise by name."""


def are_interchangeable(kind: ProcessKind) -> bool:
    return not (kind.ordered or any(variable.given for variable in kind.variables))


def report_bug(protocol: Protocol, reason: str) -> SourceMismatchError:
    return SourceMismatchError(
        f"{protocol.source.name}: no verdict, because {reason}\n"
        "This is a bug in Oneleader. Please report it, with the spec and this message."
    )


def check_all_listed(protocol: Protocol, sizes: tuple[int, ...], results: Sequence[ScenarioResult]) -> None:
    """Raise SourceMismatchError unless every set of crashes and every partition has a result."""
    labels = _label_processes(protocol, sizes)
    partitions: set[Shape] = {()}
    for label in labels.values():
        partitions = {
            _sort((*sides[:index], (*side, label), *sides[index + 1 :]))
            for sides in partitions
            for index, side in enumerate((*sides, ()))
        }
    _require(protocol, labels, partitions | _list_crashes(labels, len(labels)), results, "was not examined")


def check_crash_count(
    protocol: Protocol, sizes: tuple[int, ...], results: Sequence[ScenarioResult], count: int | None
) -> None:
    """Raise SourceMismatchError unless every set of up to `count` crashes has a positive result."""
    labels = _label_processes(protocol, sizes)
    positive = [result for result in results if result.answer in (Answer.SURVIVES, Answer.KEEPS)]
    if count is not None:
        _require(protocol, labels, _list_crashes(labels, count), positive, "counts as tolerated without evidence")


def _label_processes(protocol: Protocol, sizes: tuple[int, ...]) -> dict[Name, str]:
    return {
        Name(kind.name, number): f"a {kind.name}" if are_interchangeable(kind) else f"{kind.name}{number + 1}"
        for kind, size in zip(protocol.kinds, sizes, strict=True)
        for number in range(size)
    }


def _list_crashes(labels: dict[Name, str], most: int) -> set[Shape]:
    counts = range(max(len(labels) - most, 0), len(labels) + 1)
    return {_sort([side] if side else []) for count in counts for side in set(combinations(labels.values(), count))}


def _sort(sides: Iterable[Iterable[str]]) -> Shape:
    return tuple(sorted(tuple(sorted(side)) for side in sides))


def _require(
    protocol: Protocol, labels: dict[Name, str], required: set[Shape], results: Sequence[ScenarioResult], problem: str
) -> None:
    listed = {
        _sort([labels[name] for name in side] for side in scenario.sides)
        for scenario in (result.scenario for result in results)
        if sorted(name for group in (scenario.down, *scenario.sides) for name in group) == sorted(labels)
    }
    if missing := required - listed:
        survivors = " | ".join(map(", ".join, min(missing))) or "none"
        raise report_bug(protocol, f"the scenario with the survivors `{survivors}` {problem}")
