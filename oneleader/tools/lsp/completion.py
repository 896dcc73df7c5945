"""Compute completions at a position in a text that may be incomplete or invalid."""

import re
from collections.abc import Iterator
from dataclasses import dataclass

from oneleader.spec.compound import CompoundType
from oneleader.spec.parsing import expected
from oneleader.spec.parsing.error_recovery import HERE, complete_declaration, next_terminals
from oneleader.spec.parsing.parser import ItemText
from oneleader.spec.parsing.tokens import scan
from oneleader.spec.source import NOWHERE
from oneleader.spec.syntax import CheckItem, HandlerItem, Item, ProcedureItem, ProcessItem, Word
from oneleader.spec.typechecking.names import BUILT_IN
from oneleader.spec.typechecking.type_rules import is_assignable
from oneleader.spec.types import BOOL, NatType, OptionType, ProcessType, SetType, Type, find_numeric_type
from oneleader.tools.lsp.declaration_symbols import iter_declaration_names
from oneleader.tools.lsp.document import Analysis, Place
from oneleader.tools.lsp.expression_symbols import NAMED
from oneleader.tools.lsp.symbols import Declaration, NameUse, Symbol, SymbolKind, infer_type, make_top_level_scope

OF_PROPERTIES = ("next", "up", "armed", "elapsed", "paused")
"""The built-in functions that only properties may use."""
OF_TIME = ("elapsed", "paused")
OF_ORDER = ("successor", "predecessor")
LITERALS = ("true", "false", "none")
QUANTIFIERS = ("exists", "forall")
PROPERTY_WORDS = ("safety", "invariant", "step", "reachable")


@dataclass(frozen=True, slots=True)
class Proposal:
    """A completion item.

    `sort` is None for a keyword. `detail` is its type or syntax. `fits` is true if it has the expected type.
    """

    text: str
    sort: SymbolKind | None
    detail: str
    fits: bool = False


@dataclass(frozen=True, slots=True)
class _Context:
    """The context of a completion: the name slot at the cursor, if any, and the keywords that the grammar allows."""

    spot: NameUse | None
    words: tuple[str, ...]
    item: Item | None


def complete(reading: Analysis, place: Place, after_blank: bool = False) -> tuple[Proposal, ...]:
    """Return the completions at a position.

    `after_blank` means that a space triggered the request, so only short, specific lists are returned.
    """
    line = reading.source.line(place[0])[: place[1] - 1]
    begun = re.search(r"[A-Za-z_]\w*$", line)
    before = line[: begun.start()] if begun is not None else line
    if _is_silent(before) or (after_blank and begun is not None):
        return ()
    asked = _find_context(reading, place[0], before)
    proposals = dict.fromkeys((*_propose_names(asked, reading), *_propose_keywords(asked, reading)))
    if after_blank:
        few = asked.spot is not None and asked.spot.declares is None and FEW.issuperset(asked.spot.sorts)
        return tuple(proposal for proposal in proposals if proposal.fits or few)
    return tuple(proposals)


FEW = {SymbolKind.MESSAGE, SymbolKind.TIMER, SymbolKind.KIND, SymbolKind.TYPE}
"""The sorts with few enough names to offer without an explicit request."""


def _is_silent(before: str) -> bool:
    """Return whether the cursor is in a comment, a string or a number."""
    last = next((token for token in reversed(list(scan(before)))), None)
    return last is not None and last.kind in ("comment", "open text", "number")


def _find_context(reading: Analysis, line: int, before: str) -> _Context:
    beginning = _item_until(reading, line, before)
    words = tuple(word for terminal in sorted(next_terminals(beginning.text)) for word in _spell_terminal(terminal))
    item = complete_declaration(beginning, named=True)
    spots = iter_declaration_names(item, reading.names) if item is not None else iter(())
    spot = next((candidate for candidate in spots if HERE in candidate.word.text), None)
    if not words and item is None and before.strip():
        # If the declaration is invalid from its start, offer everything that an expression may contain.
        scope = make_top_level_scope(reading.names.sole_kind())
        spot = NameUse(Word(HERE, NOWHERE), NAMED, scope, scope.kind)
    return _Context(spot, words, item)


def _item_until(reading: Analysis, line: int, before: str) -> ItemText:
    """Return the text of the declaration that contains the line, up to the cursor."""
    first = line
    if not before or before[0] in " \t)}]":
        first = next((item.first_line for item, _ in reversed(reading.parsed.items) if item.first_line < line), line)
    if not before:
        first = line
    return ItemText(first, "\n".join((*reading.source.lines[first - 1 : line - 1], before)))


def _spell_terminal(terminal: str) -> tuple[str, ...]:
    """Return the keywords that a grammar terminal stands for."""
    if terminal in ("PROPERTY", "QUANTIFIER"):
        return PROPERTY_WORDS if terminal == "PROPERTY" else QUANTIFIERS
    spelling = expected.spelling(terminal)
    return (spelling,) if spelling.replace("_", "").isalpha() else ()


# Names ---------------------------------------------------------------------------------------------------------------


def _propose_names(context: _Context, reading: Analysis) -> Iterator[Proposal]:
    """Yield the declared names that are valid at the cursor."""
    spot = context.spot
    if spot is None or spot.declares is not None:
        return
    wanted = _infer_expected_type(spot, reading)
    elsewhere = (entry for entry in reading.declarations.values() if entry.meaning.sort is not SymbolKind.LOCAL)
    for declared in (*spot.scope.locals.values(), *elsewhere):
        meaning = declared.meaning
        of = _type(declared, reading)
        if (
            meaning.sort not in spot.sorts
            or not meaning.name.isidentifier()
            or not _is_accessible(meaning, spot, reading)
        ):
            continue
        if isinstance(context.item, CheckItem) and of is not None and not isinstance(find_numeric_type(of), NatType):
            continue  # only natural numbers have bounds
        right = wanted is not None and of is not None and is_assignable(of, wanted)
        yield Proposal(meaning.name, meaning.sort, _detail(declared, of, reading), right)


def _is_accessible(meaning: Symbol, spot: NameUse, reading: Analysis) -> bool:
    """Return whether a name is accessible from the current process type."""
    names, kind = reading.names, spot.scope.kind
    if meaning.sort in (SymbolKind.VARIABLE, SymbolKind.TIMER, SymbolKind.PART):
        return spot.owner is None or meaning.owner == spot.owner
    if meaning.sort is SymbolKind.MESSAGE and meaning.name in names.messages:
        return kind in (None, names.messages[meaning.name].sender)
    if meaning.sort is SymbolKind.PROCEDURE and meaning.name in names.procedures:
        return kind in (None, names.procedures[meaning.name][1])
    return True


def _infer_expected_type(spot: NameUse, reading: Analysis) -> Type | None:
    if spot.expected_type is None or isinstance(spot.expected_type, Type):
        return spot.expected_type
    return infer_type(spot.expected_type, spot.scope, reading.names)


def _type(declared: Declaration, reading: Analysis) -> Type | None:
    """Return the type of a declared name."""
    names, meaning = reading.names, declared.meaning
    if meaning.sort is SymbolKind.VARIABLE:
        variables = names.kinds[meaning.owner].variables if meaning.owner in names.kinds else ()
        return next((variable.type for variable in variables if variable.name == meaning.name), None)
    if meaning.sort is SymbolKind.VALUE:
        return names.values.get(meaning.name)
    if meaning.sort is SymbolKind.KIND:
        return SetType(ProcessType(meaning.name))
    if meaning.sort is SymbolKind.DEFINITION:
        return names.definitions[meaning.name].body.type if meaning.name in names.definitions else None
    return declared.type if not isinstance(declared.type, CompoundType) else None


def _detail(declared: Declaration, of: Type | None, reading: Analysis) -> str:
    """Return a name's type, or the signature of a message, timer, procedure or definition."""
    sort = declared.meaning.sort
    if sort not in (SymbolKind.MESSAGE, SymbolKind.PROCEDURE, SymbolKind.DEFINITION, SymbolKind.TIMER):
        return str(of) if of is not None else sort.value
    text = reading.names.text(reading.without_end(declared.text)).partition(" ")[2]
    head = text if sort in (SymbolKind.MESSAGE, SymbolKind.TIMER) else text.partition(")")[0] + ")"
    return f"{head}: {of}" if sort is SymbolKind.DEFINITION and of is not None else head


# Words ---------------------------------------------------------------------------------------------------------------


def _propose_keywords(context: _Context, reading: Analysis) -> Iterator[Proposal]:
    """Yield the keywords and built-in functions that are valid at the cursor."""
    for word in _fitting_words(context):
        yield Proposal(word, None, _form(word, context), _is_wanted(word, context, reading))
    spot = context.spot
    if spot is None or spot.declares is not None:
        return
    written = spot.word.text.partition(HERE)[0]
    for word in spot.words:
        if word.startswith(written) and _is_builtin_allowed(word, context.item, reading):
            yield Proposal(word.removeprefix(written), None, "", not set(spot.sorts) & {*NAMED})


def _fitting_words(context: _Context) -> tuple[str, ...]:
    """Return the keywords that the grammar allows and that are also meaningful here."""
    words = tuple(word for word in context.words if word != "while")
    if "true" not in words:
        return words
    if context.spot is not None and set(context.spot.sorts).isdisjoint(NAMED):
        return ()  # this argument is a timer, not an expression
    return tuple(word for word in words if word in LITERALS) if isinstance(context.item, ProcessItem) else words


def _form(word: str, context: _Context) -> str:
    """Return the syntax of the declaration or statement that a keyword starts."""
    if "protocol" in context.words:
        return expected.ITEM_FORMS.get(word, "")
    return expected.STATEMENT_FORMS.get(word, "") if "pass" in context.words else ""


def _is_wanted(word: str, context: _Context, reading: Analysis) -> bool:
    """Return whether a literal has the expected type."""
    wanted = _infer_expected_type(context.spot, reading) if context.spot is not None else None
    match word:
        case "true" | "false":
            return wanted == BOOL
        case "none":
            return isinstance(wanted, OptionType)
        case "self":
            kind = context.spot.scope.kind if context.spot is not None else None
            return kind is not None and wanted is not None and is_assignable(ProcessType(kind), wanted)
        case _:
            return False


def _is_builtin_allowed(word: str, item: Item | None, reading: Analysis) -> bool:
    """Return whether a built-in function is allowed in a declaration."""
    names = reading.names
    if word not in BUILT_IN:
        return True
    if word in OF_PROPERTIES and isinstance(item, HandlerItem | ProcedureItem):
        return False
    return (names.timed or word not in OF_TIME) and (any(names.ordered.values()) or word not in OF_ORDER)
