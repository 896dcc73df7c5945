"""Build the conditions that range over the indices of a list, such as a log.

A list has a fixed capacity, so each condition is a conjunction with one part for each index.
"""

from dataclasses import dataclass

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.spec import protocol as ir


@dataclass(frozen=True, eq=False)
class ListValue:
    """The parts of a list in a variable or in a message."""

    size: ir.Expression
    entries: tuple[ir.Expression, ...]

    def read_last(self) -> ir.Expression:
        """Build the last entry, which is 0 for an empty list."""
        last: ir.Expression = ir.Constant(0, self.entries[0].type)
        for index, entry in enumerate(self.entries, 1):
            last = ir.Conditional(equality(self.size, ir.Constant(index, self.size.type)), entry, last, entry.type)
        return last

    def test_padding(self) -> ir.Expression:
        """Build the condition that the entries after the end are 0. The spec's comparisons of lists rely on it."""
        parts = []
        for index, entry in enumerate(self.entries, 1):
            is_used = ir.Compare(ir.Comparison.GREATER_EQUAL, self.size, ir.Constant(index, self.size.type))
            parts.append(ir.Logical(ir.Connective.OR, is_used, equality(entry, ir.Constant(0, entry.type))))
        return conjoin_expressions(parts)

    def test_agreement(self, other: ListValue, count: ir.Expression) -> ir.Expression:
        """Build the condition that both lists have `count` entries or more, and that these entries are equal."""
        sizes = (size for size in (self.size, other.size) if size is not count)
        parts: list[ir.Expression] = [ir.Compare(ir.Comparison.LESS_EQUAL, count, size) for size in sizes]
        for index, entries in enumerate(zip(self.entries, other.entries, strict=False), 1):
            is_beyond = ir.Compare(ir.Comparison.LESS, count, ir.Constant(index, count.type))
            parts.append(ir.Logical(ir.Connective.OR, is_beyond, equality(*entries)))
        return conjoin_expressions(parts)

    def test_prefix(self, other: ListValue) -> ir.Expression:
        """Build the condition that `other` starts with this list."""
        return self.test_agreement(other, self.size)
