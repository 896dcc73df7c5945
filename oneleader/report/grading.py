"""Read a report's findings. The first screen is derived from these alone, so a reader can derive it again."""

from collections.abc import Iterable, Sequence
from functools import cached_property

from oneleader.modelcheck.evidence.facts import Size
from oneleader.modelcheck.evidence.table import NO_DEAD_CODE, Answer, Cell, Mark, Table, sort_sizes
from oneleader.modelcheck.semantics.properties import FAILURE, property_names
from oneleader.report.deployed_sizes import DeployedSizes
from oneleader.report.evidence import NODE_FOLLOWS_SPEC, SOMEBODY_LEADS
from oneleader.report.model import Finding, Limit, Text, state
from oneleader.report.phrases import describe_sizes, join_statements, pair_backticks
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import LIVENESS_KINDS, Property, PropertyKind, Protocol

TITLED = (FAILURE, SOMEBODY_LEADS, NO_DEAD_CODE, NODE_FOLLOWS_SPEC)


@immutable
class Grading:
    """The findings about a spec, and the names of the properties that its author has `added` or `edited`."""

    protocol: Protocol
    findings: tuple[Finding, ...]
    deployed: DeployedSizes = DeployedSizes()
    added: frozenset[str] = frozenset()
    edited: frozenset[str] = frozenset()

    @cached_property
    def table(self) -> Table:
        """The table that the findings have stored. They keep only whether a cell lacks the grade that it needs."""
        cells = (
            Cell(own.name, own.size, own.mark, required=Mark.PROVED if own.is_open else Mark.UNKNOWN)
            for own in self.findings
            if own.size
        )
        unfinished = (own.name for own in self.findings if not own.size)
        return Table(self.protocol, tuple(cells), tuple(unfinished))

    @property
    def answer(self) -> Answer:
        return self.table.answer

    @cached_property
    def names(self) -> list[str]:
        """The properties that a reader asks about. A goal for coverage is one only if it has failed."""
        names = dict.fromkeys((*property_names(self.protocol), *(own.name for own in self.findings if own.size)))
        return [name for name in names if not self.is_goal(name) or self.grade(name) is Mark.VIOLATED]

    @cached_property
    def columns(self) -> list[Size]:
        """The deployed sizes, and then the others of the findings and the checks."""
        filled = (finding.size for finding in self.findings if finding.size)
        sizes = list_columns(self.protocol, (*filled, *self.deployed.named))
        return list(dict.fromkeys((*self.select_main(sizes), *DeployedSizes().select(sizes), *sizes)))

    def select_main(self, sizes: Sequence[Size]) -> list[Size]:
        """Return the deployed sizes. If no fixed size is one of them, the checks of the others are not secondary."""
        deployed = self.deployed.select(sizes)
        return deployed if any(None not in size for size in deployed) else list(sizes)

    def get_property(self, name: str) -> Property | None:
        return next((claim for claim in self.protocol.properties if claim.name == name), None)

    def is_goal(self, name: str) -> bool:
        claim = self.get_property(name)
        return name == SOMEBODY_LEADS or (claim is not None and claim.kind is PropertyKind.REACHABLE)

    def is_liveness(self, name: str) -> bool:
        claim = self.get_property(name)
        return claim is not None and claim.kind in LIVENESS_KINDS

    def get_row(self, name: str) -> list[Finding]:
        return [finding for finding in self.findings if finding.name == name]

    def select_deciding(self, name: str) -> list[Finding]:
        """Return the violations of a property, or else its findings for the deployed sizes."""
        row = self.get_row(name)
        sizes = self.deployed.select([finding.size for finding in row])
        return [own for own in row if own.mark is Mark.VIOLATED] or [own for own in row if own.size in sizes]

    def grade(self, name: str) -> Mark | None:
        return self.deployed.grade(self.table, name)

    def describe_sizes(self, findings: Sequence[Finding]) -> Text:
        """Describe the sizes of findings that have the same mark."""
        sizes = list(dict.fromkeys(finding.size for finding in findings))
        fixed = [size for size in sizes if None not in size]
        if findings[0].mark is not Mark.PROVED:  # A violation with one size also refutes any number.
            return describe_sizes(self.protocol, fixed or sizes)
        if fixed != sizes and any(self.is_liveness(finding.name) for finding in findings):
            return state("count.two_or_more", kind=self.protocol.kinds[0].name)
        return describe_sizes(self.protocol, sizes)

    def describe_scope(self, findings: Sequence[Finding]) -> Text:
        """Describe the sizes of findings that have the same mark, each with the limits of its searches."""
        groups = group_by_limit(findings)
        if not groups:
            return self.describe_sizes(findings)
        parts = []
        for limit, own in groups:
            text = self.describe_sizes(own)
            if limit.founders:
                text = state("count.with_founders", sizes=text, founders=limit.founders)
            parts.append(state("count.within_code", sizes=text, bounds=limit.bounds) if limit.bounds else text)
        return join_statements("semicolons", parts)


def list_columns(protocol: Protocol, filled: Iterable[Size]) -> list[Size]:
    """Return the sizes that have a result, and those of any check that has none, from the smallest upward."""
    declared = (sizes for check in protocol.checks for row in check.rows for sizes in row.sizes)
    return sort_sizes((*filled, *declared))


def group_by_limit(findings: Sequence[Finding]) -> list[tuple[Limit, list[Finding]]]:
    limits = list_distinct(limit for finding in findings for limit in finding.limits)
    return [(limit, [finding for finding in findings if limit in finding.limits]) for limit in limits]


def list_distinct[T](values: Iterable[T]) -> list[T]:
    """Remove repetitions from values that, like statements, have no hash."""
    distinct: list[T] = []
    for value in values:
        if value not in distinct:
            distinct.append(value)
    return distinct


def title_row(name: str) -> Text:
    return state(f"title.{name}") if name in TITLED else f"`{name}`"


def name_described(name: str, description: str) -> Text:
    return state("edit.described", description=pair_backticks(description), name=name) if description else f"`{name}`"
