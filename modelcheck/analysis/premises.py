"""Find the premises of a `safety` property: the conditions under which it claims anything.

A premise is the left side of an `implies`, the `A` of `not A or B`, or a set comprehension that `forall` ranges over.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial, reduce
from itertools import accumulate

from oneleader.spec import protocol as ir
from oneleader.spec.immutable import immutable
from oneleader.spec.source import NOWHERE, Span
from oneleader.spec.traversal import inline_definitions
from oneleader.spec.types import BOOL

_FALSE = ir.Constant(False, BOOL)
_Quantified = ir.Quantification | ir.MessageQuantification | ir.LeaderQuantification


@immutable
class Premise:
    """A premise of the property `name`, with its line and its words in the spec."""

    name: str
    line: int
    text: str


def deny_premises(protocol: ir.Protocol, claim: ir.Property) -> dict[Premise, ir.Property]:
    """Return each premise, from the outermost, with a safety property that says that it is never true."""
    if claim.kind is not ir.PropertyKind.SAFETY:
        return {}
    denials: dict[Premise, list[ir.Expression]] = {}  # A loop over a list repeats a premise for each position.
    for span, denial in _iter_denials(protocol, claim.expression):
        denials.setdefault(Premise(claim.name, span.line, _quote(protocol, span)), []).append(denial)
    conjoin = partial(ir.Logical, ir.Connective.AND)
    return {premise: replace(claim, expression=reduce(conjoin, parts)) for premise, parts in denials.items()}


def _iter_denials(protocol: ir.Protocol, claim: ir.Expression) -> Iterator[tuple[Span, ir.Expression]]:
    """Yield the place of each premise, and the claim with `false` instead of what follows from it."""
    if isinstance(claim, ir.Apply):
        others = [item.name for item in protocol.definitions if item.name != claim.definition]
        yield from _iter_denials(protocol, inline_definitions(claim, protocol, keep=others))
    elif isinstance(claim, _Quantified) and claim.quantifier is ir.Quantifier.FORALL:
        domain = claim.domain if isinstance(claim, ir.Quantification) else None
        if isinstance(domain, ir.Comprehension) and _is_written(domain, claim.body):
            yield domain.condition.span, replace(claim, body=_FALSE)
        yield from ((span, replace(claim, body=denial)) for span, denial in _iter_denials(protocol, claim.body))
    elif isinstance(claim, ir.Logical):
        left, right = claim.left, claim.right
        if claim.connective is ir.Connective.AND:
            yield from _iter_denials(protocol, left)
            yield from _iter_denials(protocol, right)
            return
        if _is_written(left, right):
            if claim.connective is ir.Connective.IMPLIES:
                yield left.span, replace(claim, right=_FALSE)
            elif isinstance(left, ir.Not):
                yield left.operand.span, replace(claim, right=_FALSE)
        yield from ((span, replace(claim, right=denial)) for span, denial in _iter_denials(protocol, right))


def _is_written(premise: ir.Expression, conclusion: ir.Expression) -> bool:
    """Return whether the author means the premise to occur. The parts of a generated implication overlap."""
    first, second = premise.span, conclusion.span
    is_before = (first.end_line, first.end_column) <= (second.line, second.column)
    return first != NOWHERE and is_before and conclusion != _FALSE


def _quote(protocol: ir.Protocol, span: Span) -> str:
    lines = [protocol.source.line(number) for number in range(span.line, span.end_line + 1)]
    lines[-1] = lines[-1][: span.end_column - 1]
    lines[0] = lines[0][span.column - 1 :]
    text = " ".join(line.partition("#")[0].strip() for line in lines)
    # A span omits the parentheses around its first and its last operand.
    depths = list(accumulate((character == "(") - (character == ")") for character in f" {text}"))
    return "(" * -min(depths) + text + ")" * (depths[-1] - min(depths))
