"""Build scalar Murphi expressions, with constant folding and minimal parentheses."""

from collections.abc import Iterable

from oneleader.spec.immutable import immutable

ATOM, SUM, COMPARISON, CONJUNCTION, DISJUNCTION, OTHER = range(6)


@immutable
class Code:
    """The source of a scalar expression and its precedence level. A higher level binds less tightly."""

    text: str
    level: int = ATOM

    def as_operand(self) -> str:
        """Return the source, parenthesized if necessary, for use as any operand."""
        return self.text if self.level == ATOM else f"({self.text})"


TRUE, FALSE = Code("true"), Code("false")


# Operators -----------------------------------------------------------------------------------------------------------


def all_of(parts: Iterable[Code]) -> Code:
    return _chain(parts, "&", CONJUNCTION, TRUE, FALSE)


def any_of(parts: Iterable[Code]) -> Code:
    """Return a disjunction. Evaluation short-circuits, so a leading negation of an earlier disjunct is dropped."""
    operands: list[Code] = []
    for part in parts:
        for earlier in operands:
            prefix = f"!{earlier.text} & "
            # `!` binds only to an atom: `!a & b` is not the negation of `a & b`.
            if earlier.level == ATOM and part.level == CONJUNCTION and part.text.startswith(prefix):
                rest = part.text.removeprefix(prefix)
                part = Code(rest, CONJUNCTION if " & " in rest else COMPARISON)
        operands.append(part)
    return _chain(operands, "|", DISJUNCTION, FALSE, TRUE)


def _chain(parts: Iterable[Code], sign: str, level: int, neutral: Code, absorbing: Code) -> Code:
    operands = [part for part in parts if part != neutral]
    if absorbing in operands:
        return absorbing
    if len(operands) < 2:
        return operands[0] if operands else neutral
    bare_levels = (ATOM, COMPARISON, level)
    return Code(
        f" {sign} ".join(part.text if part.level in bare_levels else f"({part.text})" for part in operands), level
    )


def negate(part: Code) -> Code:
    if part in (TRUE, FALSE):
        return FALSE if part == TRUE else TRUE
    if part.text.startswith("!") and part.level == ATOM:
        return Code(part.text[1:])
    return Code(f"!{part.as_operand()}")


def implies(left: Code, right: Code) -> Code:
    if left == TRUE or right == TRUE:
        return right
    if left == FALSE:
        return TRUE
    if right == FALSE:
        return negate(left)
    return Code(f"{left.as_operand()} -> {right.as_operand()}", OTHER)


def conditional(condition: Code, yes: Code, no: Code) -> Code:
    if condition in (TRUE, FALSE):
        return yes if condition == TRUE else no
    if yes == no:
        return yes
    return Code(f"({condition.as_operand()} ? {yes.as_operand()} : {no.as_operand()})")


def compare(sign: str, left: Code, right: Code) -> Code:
    if sign == "=" and TRUE in (left, right):
        return right if left == TRUE else left
    if left == right and sign in ("=", "!="):
        return TRUE if sign == "=" else FALSE
    return Code(f"{operand(left)} {sign} {operand(right)}", COMPARISON)


def operand(part: Code) -> str:
    """Return the source, parenthesized if necessary, for use in a comparison or a sum."""
    return part.text if part.level == SUM else part.as_operand()
