"""Detect quantifier alternations between processes and quorums, on which instantiation may not terminate."""

from functools import lru_cache

from oneleader.modelcheck.proof.trusted.encode.logic import Term, subterms


@lru_cache(maxsize=1024)
def has_quorum_alternation(formula: Term) -> bool:
    return formula.operator == "forall" and any(
        part.operator == "exists" and _is_about_quorums(part) for part in subterms(formula)
    )


def only_denies_quorums(formula: Term) -> bool:
    """Return whether a formula quantifies over quorums but never asserts that one exists.

    Such a formula leads from quorums to processes but not back, so it creates no cycle of sorts.
    """
    return has_quorum_alternation(formula) and not _claims_a_quorum(formula, True)


def _claims_a_quorum(part: Term, positive: bool) -> bool:
    match part.operator:
        case "not":
            return _claims_a_quorum(part.arguments[0], not positive)
        case "=>":
            condition, consequence = part.arguments
            return _claims_a_quorum(condition, not positive) or _claims_a_quorum(consequence, positive)
        case "and" | "or":
            return any(_claims_a_quorum(term, positive) for term in part.arguments)
        case "forall" | "exists":
            is_existential = (part.operator == "exists") == positive and _is_about_quorums(part)
            return is_existential or _claims_a_quorum(part.arguments[-1], positive)
        case _:  # Both polarities apply, for example on either side of an equation.
            return any(_is_about_quorums(term) for term in subterms(part))


def _is_about_quorums(part: Term) -> bool:
    return part.operator in ("forall", "exists") and any(
        term.sort.startswith("quorum/") for term in part.arguments[:-1]
    )
