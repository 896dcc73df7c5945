"""Type-check definitions, provide the built-in majority quorum, and traverse expressions.

A definition is checked on first use, so definitions can appear in any order.
"""

from collections.abc import Collection, Iterator

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.analysis.constants import reads_others
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.compound import PART_SEPARATOR, PartWord, spell
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import walk_expression
from oneleader.spec.typechecking.declarations import bind_parameters
from oneleader.spec.typechecking.names import AlreadyReportedError, Context, Names
from oneleader.spec.typechecking.narrowing import isolate_unwraps, reject_unbound_options
from oneleader.spec.types import NAT, ProcessType, SetType, kind_of

OBSERVATIONS = ir.IsUp | ir.IsArmed | ir.ElapsedTicks | ir.IsPaused
"""The functions that only properties may use."""


def find_definition(word: syntax.Word, names: Names) -> syntax.Word | None:
    """Return the key of the definition that `word` names, or None if there is none.

    The flattened name of a part, such as `best_round`, refers to that part unless the spec defines the name itself.
    """
    if word.text in names.definition_items:
        return word
    if isinstance(word, PartWord):
        raise AlreadyReportedError()  # The whole definition is invalid.
    return next((PartWord(key, word.span) for key in names.definition_items if spell(key) == word.text), None)


def reject_forbidden_reads(word: syntax.Word, context: Context, names: Names) -> None:
    """Report a definition that reads more than its caller may. A record or a list counts with all its parts."""
    whole = word.text.partition(PART_SEPARATOR)[0]
    keys = (key for key in names.definition_items if key.partition(PART_SEPARATOR)[0] == whole)
    bodies = [
        check_definition(PartWord(key, word.span), names).body for key in keys if key not in names.compound_definitions
    ]
    parts = [part for body in bodies for part in walk_with_definitions(body, names)]
    # Any code may call `quorum`, whose own declaration is checked to read only constants of other processes.
    outside_quorum = (part for body in bodies for part in walk_with_definitions(body, names, (QUORUM,)))
    if not context.others and whole != QUORUM and any(map(reads_others, outside_quorum)):
        raise names.report(
            "E0307", f"`{word}` reads the variables of other processes, which is not allowed here", word.span, "here"
        )
    if not context.observes and any(isinstance(part, OBSERVATIONS) for part in parts):
        raise names.report("E0310", f"`{word}` uses a function that is only allowed in properties", word.span, "here")


def declare_majority(type_: ProcessType, names: Names) -> ir.Definition:
    """Return the built-in quorum definition for a process type (more than half), declaring it on first use."""
    name = "quorum" if names.sole_kind() else f"quorum:{type_.kind}"
    if name not in names.definitions:
        names.definitions[name] = build_majority(name, names.create_local(syntax.Word("s", NOWHERE), SetType(type_)))
    return names.definitions[name]


def build_majority(name: str, members: ir.Local) -> ir.Definition:
    """Build the definition that the set `members` contains more than half of the processes of its type."""
    assert isinstance(members.type, SetType)
    twice = ir.Arithmetic(ir.Operator.TIMES, ir.Constant(2, NAT), ir.Size(members, NAT), NAT)
    body = ir.Compare(ir.Comparison.GREATER, twice, ir.Size(ir.Everyone(members.type), NAT))
    return ir.Definition(name, None, (members,), body)


def check_definition(word: syntax.Word, names: Names) -> ir.Definition:
    """Return the named definition, type-checking it on first use.

    Raise `AlreadyReportedError` if it is recursive or invalid.
    """
    name = word.text
    if name in names.definitions:
        return names.definitions[name]
    if name in names.broken:
        raise AlreadyReportedError()
    if name in names.definitions_begun:
        cycle = " -> ".join([*names.definitions_begun[names.definitions_begun.index(name) :], name])
        raise names.report(
            "E0401",
            f"`{word}` is defined recursively",
            word.span,
            spell(cycle),
            "definitions cannot be recursive; use `exists`, `forall` or a set filter",
        )
    item = names.definition_items[name]
    names.definitions_begun.append(name)
    try:
        kind = names.resolve_kind(item.kind) if item.kind else names.sole_kind()
        context = Context(kind, {}, others=True, observes=True)
        parameters, context = bind_parameters(item.parameters, context, names)
        with isolate_unwraps(names):
            body = names.check_expression(item.body, context, names)
            reject_unbound_options(names)
        about = kind if any(isinstance(part, ir.Self) for part in walk_expression(body)) else None
        definition = ir.Definition(name, about, parameters, body, item.name.span)
    except AlreadyReportedError:
        names.broken.add(name)
        raise
    except RecursionError:
        names.broken.add(name)
        if len(names.definitions_begun) > 1:
            raise  # Only the outermost definition has enough stack left to report the error.
        raise names.report("E0109", f"the definitions that `{word}` uses are nested too deeply", word.span) from None
    finally:
        names.definitions_begun.pop()
    names.definitions[name] = definition
    return definition


def find_state_read(expression: ir.Expression, names: Names) -> ir.Expression | None:
    """Return the first part of an expression, or of a definition that it calls, that can change during a run."""
    for part in walk_with_definitions(expression, names):
        if isinstance(part, OBSERVATIONS | ir.MessageQuantification | ir.LeaderQuantification):
            return part
        if isinstance(part, ir.Read) and not names.kinds[kind_of(part.process.type)].variable(part.variable).given:
            return part
    return None


def walk_with_definitions(
    expression: ir.Expression, names: Names, skipped: Collection[str] = ()
) -> Iterator[ir.Expression]:
    """Yield `expression` and all its subexpressions, entering each definition that it calls once unless `skipped`."""
    pending = [expression]
    seen = set(skipped)
    while pending:
        for part in walk_expression(pending.pop()):
            yield part
            if isinstance(part, ir.Apply) and part.definition not in seen:
                seen.add(part.definition)
                pending.append(names.definitions[part.definition].body)
