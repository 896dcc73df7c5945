"""Write quantifier-free formulas as an SMT-LIB query. The formulas are deep, so each subterm is defined only once."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.logic import BOOL, NUMERIC, Term
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.smtlib import format_comment
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort

_OPERATORS = frozenset({"not", "and", "or", "=>", "=", "ite", "<=", "+"})
_FIXED_SIZE_OPERATORS = frozenset({"-", "*", "mod"})
"""The encoding for any number of nodes omits the checks that a `nat` is not negative, so it must not subtract."""


def write_query(setting: Setting, title: str, formulas: Sequence[Term], values: Sequence[Term] = ()) -> str:
    """Return a query that asserts the formulas and asks for some values of a model. Numbers are integers.

    Raises:
        UnprovableError: A formula has a quantifier or an unsupported operator.
    """
    finite = {process_sort(kind): members for kind, members in setting.processes.items()} | setting.enumerations
    sorts = {
        name: f"(declare-datatypes (({name} 0)) (({' '.join(f'({member.name})' for member in members)})))"
        for name, members in finite.items()
    }
    functions: dict[str, str] = {}
    definitions: list[str] = []
    names: dict[Term, str] = {}
    for term in _sort_topologically((*formulas, *values)):
        sort = _write_sort(term.sort)
        if sort not in (BOOL, "Int") and sort not in sorts:
            sorts[sort] = f"(declare-sort {sort} 0)"
        arguments = [names[argument] for argument in term.arguments]
        if term.operator == "apply" and not _is_quorum(setting, term):
            parameters = " ".join(_write_sort(argument.sort) for argument in term.arguments)
            functions[term.name] = f"(declare-fun {term.name} ({parameters}) {sort})"
        names[term] = _write_term(setting, term, arguments)
        if term.arguments and (term.operator != "apply" or any(argument.arguments for argument in term.arguments)):
            name = f"t/{len(definitions)}"
            definitions.append(f"(declare-const {name} {sort}) (assert (= {name} {names[term]}))")
            names[term] = name
    lines = [format_comment(title) + "(set-logic ALL)", *sorts.values(), *functions.values(), *definitions]
    lines += [*(f"(assert {names[formula]})" for formula in formulas), "(check-sat)"]
    lines += [f"(eval {names[value]} :completion true)" for value in values]
    return "\n".join(lines) + "\n"


def _write_sort(sort: str) -> str:
    return "Int" if sort in NUMERIC else sort


def _is_quorum(setting: Setting, term: Term) -> bool:
    return term.name.startswith("quorum/") and not setting.any_number


def _write_term(setting: Setting, term: Term, arguments: list[str]) -> str:
    if term.operator == "number":
        return str(term.value) if term.value >= 0 else f"(- {-term.value})"
    if term.operator in ("true", "false"):
        return term.operator
    if term.operator == "apply" and _is_quorum(setting, term):
        quorums = minimal_quorums(setting, term.name.removeprefix("quorum/"))
        cases = (f"(and true true {' '.join(arguments[index] for index in sorted(quorum))})" for quorum in quorums)
        return f"(or false false {' '.join(cases)})"
    if term.operator in ("apply", "constant"):
        return f"({term.name} {' '.join(arguments)})" if arguments else term.name
    if term.operator in _OPERATORS or (term.operator in _FIXED_SIZE_OPERATORS and not setting.any_number):
        return f"({term.operator} {' '.join(arguments)})"
    raise UnprovableError(f"`{term.operator}` in a recovery proof")


def _sort_topologically(roots: Sequence[Term]) -> Iterator[Term]:
    """Yield each subterm once, after its arguments."""
    seen: set[Term] = set()
    stack: list[tuple[Term | None, Iterator[Term]]] = [(None, iter(roots))]
    while stack:
        term, arguments = stack[-1]
        for argument in arguments:
            if argument not in seen:
                seen.add(argument)
                stack.append((argument, iter(argument.arguments)))
                break
        else:
            stack.pop()
            if term is not None:
                yield term
