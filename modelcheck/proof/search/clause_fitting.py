"""Read the clauses that were written for one version of a spec as a guess for another version."""

import re
from dataclasses import replace
from functools import lru_cache
from itertools import count

from oneleader.modelcheck.proof.trusted.clauses import ClauseDeclaration, extract_clause
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import Protocol
from oneleader.spec.syntax import MessageItem
from oneleader.spec.typechecking.typecheck import check

MIN_FITTING_SHARE = 0.7
"""If fewer clauses fit, they were written for another election, and trying them would only delay the search."""
_MESSAGE_PATTERN = re.compile(r"\b(forall|exists|before|beside) (\w+)\(([^()]*)\)")
_DECLARATION_START = re.compile(r"^(?=invariant )", re.MULTILINE)


def has_enough_messages(protocol: Protocol, text: str) -> bool:
    """Return whether enough clauses name only messages of a spec. This is much cheaper than fitting them."""
    known = {message.name for message in protocol.messages}
    named = [{match[2] for match in _MESSAGE_PATTERN.finditer(part)} for part in _DECLARATION_START.split(text)[1:]]
    return sum(names <= known for names in named) >= MIN_FITTING_SHARE * len(named)


def parse_clauses(protocol: Protocol, text: str) -> tuple[ClauseDeclaration, ...]:
    """Return the clauses of `text` if all of them are well-typed for a spec."""
    return _check_clauses(protocol, text)[0]


def fit_clauses(protocol: Protocol, text: str) -> tuple[ClauseDeclaration, ...]:
    """Return the clauses that are well-typed once they ignore new fields of messages, if most of them are."""
    if clauses := parse_clauses(protocol, text):
        return clauses
    declarations = _DECLARATION_START.split(_add_new_fields(protocol, text))[1:]
    wrong_lines = _check_clauses(protocol, "".join(declarations))[1]
    fitting, first_line = [], 1
    for declaration in declarations:
        next_line = first_line + declaration.count("\n")
        if wrong_lines.isdisjoint(range(first_line, next_line)):
            fitting.append(declaration)
        first_line = next_line
    return parse_clauses(protocol, "".join(fitting)) if len(fitting) >= MIN_FITTING_SHARE * len(declarations) else ()


def _add_new_fields(protocol: Protocol, text: str) -> str:
    """Extend each message pattern that has too few names, assuming that the new fields come last."""
    messages = (item for item in parse(protocol.source).items if isinstance(item, MessageItem))
    fields = {message.name.text: message.parameters for message in messages}
    numbers = count(1)

    def extend(match: re.Match[str]) -> str:
        keyword, message, names = match[1], match[2], re.findall(r"\w+", match[3])
        names += [f"{field.name.text}_{next(numbers)}" for field in fields.get(message, ())[len(names) :]]
        return f"{keyword} {message}({', '.join(names)})"

    return _MESSAGE_PATTERN.sub(extend, text) + "\n"


@lru_cache(maxsize=16)
def _check_clauses(protocol: Protocol, text: str) -> tuple[tuple[ClauseDeclaration, ...], frozenset[int]]:
    """Return the clauses of `text`, or else the numbers of its lines that have an error."""
    prefix = f"{protocol.source.text}\n\n"
    try:
        extended, _ = check(replace(protocol.source, text=prefix + text))
    except SpecError as error:
        return (), frozenset(problem.span.line - prefix.count("\n") for problem in error.diagnostics)
    own_names = {claim.name for claim in protocol.properties}
    clauses = (claim for claim in extended.properties if claim.name not in own_names)
    return tuple(extract_clause(extended, claim) for claim in clauses), frozenset()
