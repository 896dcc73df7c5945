"""The record of what the build of a package has established, outside of which its nodes do not start."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import dataclass, field, replace
from enum import Enum
from typing import Final

type Counts = tuple[int | None, ...]
"""The number of processes of each type, in the order of the spec. None stands for any number."""

MAX_SIZE: Final = 15
"""The largest number that `--nodes` accepts."""


class Grade(Enum):
    """The evidence for one cluster size, from the strongest to the weakest."""

    PROVED = "safety is proved"
    CHECKED = "safety is checked within bounds"
    STANDARD = "one leader per term is established, but the spec's own properties are not"
    UNCHECKED = "nothing is established, because it was built with --allow-unsafe"


@dataclass(frozen=True)
class PackageScope:
    """The clusters for which a spec is safe with restarts, lost messages and messages of any delay.

    Attributes:
        spec: The name of the spec's file.
        sized: The process type whose number `--nodes` selects, or an empty string if there is none.
        proved: The sizes for which all safety properties are proved.
        checked: Those for which they are checked within bounds.
        standard: Those for which only the standard ones are proved or checked.
        refused: The sizes with a known problem, each with that problem.
        services: The process types that stand for outside services, because they were checked without restarts.
        overlap: Why the timers of a timed spec do not keep two leaders apart, or an empty string.
        upgrade: The sizes with which the upgrade from another spec was checked or tested, in words, if there is one.
        is_unchecked: Whether the package was built with `--allow-unsafe`, and so starts at any size.
    """

    spec: str
    sized: str = ""
    proved: tuple[Counts, ...] = ()
    checked: tuple[Counts, ...] = ()
    standard: tuple[Counts, ...] = ()
    refused: Mapping[Counts, str] = field(default_factory=dict)
    services: tuple[str, ...] = ()
    overlap: str = ""
    upgrade: str = ""
    is_unchecked: bool = False

    @property
    def sizes(self) -> tuple[Counts, ...]:
        return (*self.proved, *self.checked, *self.standard)

    def grade(self, counts: Counts) -> Grade | None:
        """Return the evidence for a cluster, or None if its nodes must not start."""
        if self.is_unchecked:
            return Grade.UNCHECKED
        if counts in self.refused:
            return None
        return next((grade for grade, sizes in self._list_grades() if covers(sizes, counts)), None)

    def narrow(
        self,
        clusters: Iterable[tuple[int, ...]],
        refused: Mapping[tuple[int, ...], str],
        upgrade: str,
        *,
        keeps_any: bool,
    ) -> PackageScope:
        """Return the scope of an upgrade: the sizes among `clusters` that are not `refused`.

        With `keeps_any`, a result for any number stays, for a cluster whose count says little about its real size.
        """
        kept = sorted(set(clusters) - set(refused))

        def select(grade: Grade, sizes: Sequence[Counts]) -> tuple[Counts, ...]:
            unlimited = tuple(size for size in sizes if keeps_any and None in size)
            return unlimited or tuple(cluster for cluster in kept if self.grade(cluster) is grade)

        return replace(
            self,
            proved=select(Grade.PROVED, self.proved),
            checked=select(Grade.CHECKED, self.checked),
            standard=select(Grade.STANDARD, self.standard),
            refused=dict(sorted(refused.items())),
            upgrade=upgrade,
        )

    def describe(self, kinds: Sequence[str]) -> str:
        """Return the sizes and their evidence, as in `3 or 4 nodes (safety is proved)`."""
        if self.is_unchecked:
            return f"any number of processes ({Grade.UNCHECKED.value})"
        graded = (f"{describe_sizes(kinds, sizes)} ({grade.value})" for grade, sizes in self._list_grades())
        return ", or with ".join(graded) + (self.upgrade and f"; the upgrade is {self.upgrade}")

    def explain_refusal(self, kinds: Sequence[str], counts: Counts) -> str:
        """Return why a cluster must not start and how to cover it, or an empty string if it may start."""
        if self.grade(counts) is not None:
            return ""
        cluster = describe_sizes(kinds, [counts])
        if counts in self.refused:
            return f"this package must not run with {cluster}, because {self.refused[counts]}"
        problem = f"this package is verified for {describe_sizes(kinds, self.sizes)}, but not for {cluster}"
        numbers = self._list_numbers_beside(kinds, counts)
        if not numbers:
            return f"{problem}. To cover that size, add it to a check of {self.spec}, and build the package again"
        if max(numbers) > MAX_SIZE:
            return f"{problem}. That size needs a proof for any number: see `oneleader prove {self.spec}`"
        return (
            f"{problem}. To cover that size, repeat the command `oneleader generate {self.spec}` or `bundle` that "
            f"built it, with `--nodes {','.join(map(str, numbers))}`"
        )

    def _list_numbers_beside(self, kinds: Sequence[str], counts: Counts) -> list[int]:
        """Return the value of `--nodes` that adds a size to those of the package, or nothing if no value does."""
        if self.sized not in kinds:
            return []
        index = kinds.index(self.sized)
        others = (*counts[:index], *counts[index + 1 :])
        similar = [size for size in self.sizes if covers([(*size[:index], *size[index + 1 :])], others)]
        return sorted(filter(None, {size[index] for size in (*similar, counts)})) if similar else []

    def _list_grades(self) -> Iterator[tuple[Grade, tuple[Counts, ...]]]:
        graded = ((Grade.PROVED, self.proved), (Grade.CHECKED, self.checked), (Grade.STANDARD, self.standard))
        return ((grade, sizes) for grade, sizes in graded if sizes)


def covers(sizes: Iterable[Counts], counts: Counts) -> bool:
    """Return whether one of some sizes includes a cluster."""
    return any(all(own in (None, other) for own, other in zip(size, counts, strict=True)) for size in sizes)


def describe_sizes(kinds: Sequence[str], sizes: Iterable[Counts]) -> str:
    """Describe alternative sizes, as in `3, 4 or 5 nodes` or `1 db and any number of workers`."""
    rows = sorted(set(sizes), key=lambda size: [(count is None, count or 0) for count in size])
    columns = [list(dict.fromkeys(column)) for column in zip(*rows, strict=True)]
    if sum(len(column) > 1 for column in columns) > 1:
        return "; or ".join(describe_sizes(kinds, [row]) for row in rows)
    return _join([_describe_numbers(kind, column) for kind, column in zip(kinds, columns, strict=True)], "and")


def _describe_numbers(kind: str, numbers: Sequence[int | None]) -> str:
    if None in numbers:
        return f"any number of {kind}s"
    return f"{_join(list(map(str, numbers)), 'or')} {kind}{'' if numbers == [1] else 's'}"


def _join(words: Sequence[str], conjunction: str) -> str:
    return f" {conjunction} ".join(filter(None, (", ".join(words[:-1]), words[-1])))
