"""Type-check a syntax tree and build the `Protocol`.

A first pass collects the declarations into a symbol table (`Names`). A second pass checks handlers, procedures,
properties and settings against it. Errors are accumulated, and a declaration that fails is skipped, so one run reports
many errors. Whole-protocol checks and lints run only if there were no earlier errors.
"""

from collections.abc import Callable
from dataclasses import replace
from functools import partial
from itertools import chain
from pathlib import Path

from oneleader.spec import protocol as ir
from oneleader.spec import syntax
from oneleader.spec.analysis.constants import reads_others
from oneleader.spec.analysis.exclusion import require_exclusion
from oneleader.spec.compound import CompoundType, Shape, flatten_parameters, parts_of, refer_to_part
from oneleader.spec.diagnostics import Diagnostic, SpecError
from oneleader.spec.linting.confirmation import find_unanswered_confirmations
from oneleader.spec.linting.lint import check_structure, find_warnings
from oneleader.spec.linting.timers import find_unreset_timers
from oneleader.spec.lowering.clock_limits import UnsupportedTimingError
from oneleader.spec.lowering.clocks import AGE, hidden_variables, with_clocks
from oneleader.spec.lowering.indexed_timers import lower_indexed_timers
from oneleader.spec.parsing.invisible_chars import find_code_hidden_in_comments
from oneleader.spec.parsing.parser import parse, read_spec_text
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, Span
from oneleader.spec.typechecking.claims import check_assumption, check_leader, check_property, check_refines, writes_of
from oneleader.spec.typechecking.declarations import bind_parameters, collect_kind, declare_record, resolve_shape
from oneleader.spec.typechecking.definitions import (
    OBSERVATIONS,
    check_definition,
    find_state_read,
    walk_with_definitions,
)
from oneleader.spec.typechecking.expressions import check_expression
from oneleader.spec.typechecking.flatten import definition_shape, extract_part, make_definition_context
from oneleader.spec.typechecking.handlers import check_handler, check_procedure
from oneleader.spec.typechecking.names import (
    AlreadyReportedError,
    Context,
    Names,
    declare_enumeration,
    reject_reserved_name,
)
from oneleader.spec.typechecking.process_inference import infer_process_types
from oneleader.spec.typechecking.requirements import restrict_to_defined
from oneleader.spec.typechecking.settings import check_fairness, check_faults, check_network, collect_checks
from oneleader.spec.typechecking.size_limits import check_size_limits
from oneleader.spec.typechecking.timing import CLOCK_WORDS, check_timing
from oneleader.spec.types import BOOL, NAT, MapType, SetType


def load(path: Path | str) -> tuple[Protocol, tuple[Diagnostic, ...]]:
    """Read, parse and type-check the spec at `path`.

    Returns:
        The protocol and its warnings.

    Raises:
        SpecError: The spec is invalid.
        TextDecodeError: The file is not a text file.
        OSError: The file cannot be read.
    """
    return check(Source(str(path), read_spec_text(Path(path))))


def check(source: Source) -> tuple[Protocol, tuple[Diagnostic, ...]]:
    """Parse and type-check the text of a spec.

    Returns:
        The protocol and its warnings.

    Raises:
        SpecError: The spec has syntax or type errors.
    """
    return check_file(parse(source))


def build_symbol_table(file: syntax.File) -> Names:
    """Build the symbol table of a file. Errors are recorded in its `problems` instead of being raised.

    The file must be a result of `infer_process_types`.
    """
    names = Names(file.source, check_expression, timed=bool(_select_items(file, syntax.TimedItem)))
    names.has_leader = bool(_select_items(file, syntax.LeaderItem))
    _collect_kinds(file, names)
    names.term = _find_term(file, names)
    _collect_messages(file, names)
    _collect_definitions(file, names)
    _collect_procedures(file, names)
    for name, item in names.definition_items.items():
        if name not in names.compound_definitions:
            _attempt(lambda item=item: check_definition(item.name, names))  # type: ignore[misc]
    names.leading = _find_leader_kind(file, names)
    return names


def check_file(file: syntax.File) -> tuple[Protocol, tuple[Diagnostic, ...]]:
    """Type-check a syntax tree.

    Returns:
        The protocol and its warnings, sorted by location.

    Raises:
        SpecError: The spec is invalid. The exception holds all the errors that were found.
    """
    file = infer_process_types(file)
    names = build_symbol_table(file)
    name, description = _read_header(file, names)
    handlers = tuple(chain(*_check_items(file, syntax.HandlerItem, check_handler, names)))
    procedures = tuple(_check_items(file, syntax.ProcedureItem, check_procedure, names))
    leaders = _check_items(file, syntax.LeaderItem, check_leader, names)
    _require_at_most_one(file, syntax.LeaderItem, "leader", names)
    properties = tuple(chain(*_check_items(file, syntax.PropertyItem, check_property, names)))
    properties += tuple(chain.from_iterable(claims for _, claims in leaders))
    properties += tuple(_check_items(file, syntax.WritesItem, writes_of, names))
    _require_at_most_one(file, syntax.WritesItem, "writes", names)
    refinements = _check_items(file, syntax.RefinesItem, check_refines, names)
    _require_at_most_one(file, syntax.RefinesItem, "refines", names)
    _require_distinct([(p.name, p.span) for p in properties], "property", names)
    assumptions = tuple(_check_items(file, syntax.AssumeItem, check_assumption, names))
    _require_distinct([(item.name, item.span) for item in assumptions], "assumption", names)
    protocol = Protocol(
        name=name,
        description=description,
        source=file.source,
        types=tuple(enum for enum in names.enums.values()),
        kinds=tuple(names.kinds.values()),
        messages=tuple(names.messages.values()),
        definitions=tuple(names.definitions.values()),
        procedures=procedures,
        handlers=handlers,
        leader=leaders[0][0] if leaders else None,
        properties=properties,
        checks=collect_checks(file, names),
        network=check_network(file, names),
        faults=check_faults(file, names),
        timing=check_timing(file, names),
        points=tuple(names.points),
        fairness=check_fairness(file, names, handlers),
        refines=refinements[0] if refinements else None,
        assumptions=assumptions,
    )
    if not names.problems:
        protocol = require_exclusion(protocol, names.create_local)
        names.problems.extend(check_structure(protocol))
        protocol = lower_indexed_timers(protocol, names.create_local)
        names.problems.extend(_check_timed_spec(protocol))
    if not names.problems:
        names.problems.extend(check_size_limits(protocol))
    if names.problems:
        raise SpecError(file.source, tuple(sorted(dict.fromkeys(names.problems), key=lambda p: p.span)))
    warnings = (
        *find_warnings(protocol),
        *find_unreset_timers(protocol),
        *find_unanswered_confirmations(protocol),
        *find_code_hidden_in_comments(file.comments),
    )
    return protocol, tuple(sorted(warnings, key=lambda p: p.span))


def _check_timed_spec(protocol: Protocol) -> tuple[Diagnostic, ...]:
    """Report names that are reserved in a `timed` spec, and any error from translating its clocks to variables."""
    if protocol.timing is None:
        return ()
    label = "the name of a built-in time variable"
    reserved = {name for kind in protocol.kinds for name in hidden_variables(kind)}
    problems = [
        Diagnostic("E0209", f"`{variable.name}` is reserved in a `timed` spec", variable.span, label)
        for kind in protocol.kinds
        for variable in kind.variables
        if variable.name in reserved
    ]
    problems += [
        Diagnostic(
            "E0209", f"`{timer.name}` is reserved in a `timed` spec", timer.span, "the name of a `timed` setting"
        )
        for kind in protocol.kinds
        for timer in kind.timers
        if timer.name in CLOCK_WORDS
    ]
    template = f"the message `{{}}` has a field `{AGE}`, which is reserved in a `timed` spec"
    problems += [
        Diagnostic("E0209", template.format(message.name), message.span, "the name of the built-in message age")
        for message in protocol.messages
        if any(name == AGE for name, _ in message.parameters)
    ]
    try:
        with_clocks(protocol, protocol.faults)
    except UnsupportedTimingError as error:
        is_repeated = any(problem.span == error.problem.span for problem in problems)
        return tuple(problems) if is_repeated else (*problems, error.problem)
    return tuple(problems)


# Helpers -------------------------------------------------------------------------------------------------------------


def _select_items[Item: syntax.Item](file: syntax.File, kind: type[Item]) -> list[Item]:
    return [item for item in file.items if isinstance(item, kind)]


def _attempt[Made](make: Callable[[], Made]) -> Made | None:
    """Return `make()`, or None if it reported an error."""
    try:
        return make()
    except AlreadyReportedError:
        return None


def _check_items[Item: syntax.Item, Made](
    file: syntax.File, kind: type[Item], make: Callable[[Item, Names], Made], names: Names
) -> list[Made]:
    """Apply `make` to each declaration of the given class, omitting those for which it reports an error."""
    results = (_attempt(lambda item=item: make(item, names)) for item in _select_items(file, kind))  # type: ignore[misc]
    return [result for result in results if result is not None]


def _require_at_most_one[Item: syntax.Item](file: syntax.File, kind: type[Item], what: str, names: Names) -> None:
    for duplicate in _select_items(file, kind)[1:]:
        names.report("E0209", f"`{what}` is declared twice", duplicate.span, "remove this duplicate")


def _require_distinct(declarations: list[tuple[str, Span]], what: str, names: Names) -> None:
    seen: dict[str, Span] = {}
    for name, span in declarations:
        if name in seen:
            names.report(
                "E0209", f"the {what} `{name}` is declared twice", span, f"first declared on line {seen[name].line}"
            )
        seen.setdefault(name, span)


# Declarations --------------------------------------------------------------------------------------------------------


def _read_header(file: syntax.File, names: Names) -> tuple[str, str]:
    """Return the protocol's name and description, and report a missing, misplaced or duplicate header."""
    titles = _select_items(file, syntax.ProtocolItem)
    _require_at_most_one(file, syntax.ProtocolItem, "protocol", names)
    if not titles:
        first_span = file.items[0].span if file.items else Span(1, 1, 1, 2)
        span = Span(first_span.line, first_span.column, first_span.line, first_span.column + 1)
        names.report("E0107", "the spec has no `protocol` declaration", span, "expected `protocol NAME`")
    elif file.items[0] is not titles[0]:
        names.report(
            "E0107", "`protocol` must be the first declaration", titles[0].span, "expected at the beginning of the file"
        )
    descriptions = _select_items(file, syntax.DescriptionItem)
    for extra in descriptions[1:]:
        names.report("E0209", "the protocol has two descriptions", extra.span, "expected one, right after `protocol`")
    return titles[0].name.text if titles else "", descriptions[0].text if descriptions else ""


def _collect_kinds(file: syntax.File, names: Names) -> None:
    """Declare the process types, enumerations and records."""
    kinds = _select_items(file, syntax.ProcessItem)
    _require_distinct([(kind.name.text, kind.name.span) for kind in kinds], "process type", names)
    for item in kinds:
        _attempt(lambda item=item: reject_reserved_name(item.name, names))  # type: ignore[misc]
        names.ordered[item.name.text] = item.ordered
    if not kinds:
        end = max(len(file.source.lines), 1)
        names.report(
            "E0110", "the spec declares no process", Span(end, 1, end, 2), "expected at least one `process NAME:`"
        )
    for declared in _select_items(file, syntax.TypeItem):
        try:
            if declared.name.text in names.enums or declared.name.text in names.ordered:
                raise names.report(
                    "E0209", f"`{declared.name}` is declared twice", declared.name.span, "duplicate declaration"
                )
            names.enums[declared.name.text] = declare_enumeration(
                declared.name.text, declared.values, declared.span, names
            )
        except AlreadyReportedError:
            names.broken |= {declared.name.text, *(value.text for value in declared.values)}
    for record in _select_items(file, syntax.RecordItem):
        _attempt(lambda record=record: _collect_record(record, names))  # type: ignore[misc]
    for item in kinds:
        collect_kind(item, names)
    for kind in names.kinds.values():
        members: list[ir.Variable | ir.Timer] = [*kind.variables, *kind.timers]
        for member in members:
            if member.name in names.values:
                names.report(
                    "E0209",
                    f"`{member.name}` is also a value of `{names.values[member.name]}`",
                    member.span,
                    "choose another name",
                )


def _collect_record(item: syntax.RecordItem, names: Names) -> None:
    try:
        reject_reserved_name(item.name, names)
        if item.name.text in names.enums or item.name.text in names.ordered or item.name.text in names.records:
            raise names.report("E0209", f"`{item.name}` is declared twice", item.name.span, "duplicate declaration")
        declare_record(item, names)
    except AlreadyReportedError:
        names.broken.add(item.name.text)
        raise


def _collect_messages(file: syntax.File, names: Names) -> None:
    for item in _select_items(file, syntax.MessageItem):
        try:
            reject_reserved_name(item.name, names)
            if item.name.text in names.messages:
                raise names.report("E0209", f"`{item.name}` is declared twice", item.name.span, "duplicate declaration")
            fields = "..." if item.parameters else ""
            hint = (
                f"name the sender and the receiver: `message {item.name}({fields}) from PROCESS_TYPE to PROCESS_TYPE`"
            )
            sender = names.resolve_optional_kind(item.sender, item.name.span, "message", hint)
            receiver = names.resolve_optional_kind(item.receiver, item.name.span, "message", hint)
            payload: list[tuple[str, Shape]] = []
            spans: list[tuple[str, Span]] = []
            for parameter in item.parameters:
                shape = resolve_shape(parameter.type, names)
                if isinstance(shape, MapType) or (isinstance(shape, CompoundType) and shape.entry is not None):
                    raise names.report(
                        "E0206",
                        "a message cannot contain a map",
                        parameter.type.span,
                        "expected a type other than a map",
                    )
                payload.append((parameter.name.text, shape))
                spans += [(name, parameter.name.span) for name, _ in flatten_parameters(payload[-1:])]
            _require_distinct(spans, "parameter", names)
            names.message_parameters[item.name.text] = tuple(payload)
            parts = tuple(part for name, shape in payload for part in parts_of(name, shape))
            names.messages[item.name.text] = ir.Message(
                item.name.text,
                flatten_parameters(payload),
                sender,
                receiver,
                item.name.span,
                parts if any(parts) else (),
            )
        except AlreadyReportedError:
            names.broken.add(item.name.text)


def _collect_definitions(file: syntax.File, names: Names) -> None:
    for item in _select_items(file, syntax.DefinitionItem):
        try:
            if item.name.text != "quorum":
                reject_reserved_name(item.name, names)
            if item.name.text in names.definition_items:
                raise names.report("E0209", f"`{item.name}` is defined twice", item.name.span, "duplicate declaration")
            names.definition_items[item.name.text] = item
        except AlreadyReportedError:
            names.broken.add(item.name.text)
    _flatten_definitions(names)
    quorum = names.definition_items.get("quorum")
    if quorum is not None:
        try:
            definition = check_definition(quorum.name, names)
        except AlreadyReportedError:
            return
        parameter_types = [p.type for p in definition.parameters]
        is_nonlocal = any(
            isinstance(node, OBSERVATIONS) or (reads_others(node) and _reads_state(node, names))
            for node in walk_with_definitions(definition.body, names)
        )
        if (
            len(parameter_types) != 1
            or not isinstance(parameter_types[0], SetType)
            or definition.body.type != BOOL
            or is_nonlocal
        ):
            names.report(
                "E0313",
                "invalid definition of `quorum`",
                quorum.name.span,
                "expected `define quorum(s: set of PROCESS_TYPE): CONDITION` that reads no other process's variables",
                "it may read the `given` constants of other processes" if is_nonlocal else "",
            )
        else:
            names.definitions["quorum"] = _attempt(lambda: restrict_to_defined(definition, names)) or definition


def _reads_state(part: ir.Expression, names: Names) -> bool:
    """Return whether a read or a call takes more than constants from the process that it names."""
    if isinstance(part, ir.Apply):
        return find_state_read(names.definitions[part.definition].body, names) is not None
    return find_state_read(part, names) is part


def _flatten_definitions(names: Names) -> None:
    """Split each record- or list-valued definition into one definition per part.

    One definition can take its value from another, so this iterates to a fixed point.
    """
    while pending := _find_compound_definitions(names):
        found = list(pending)
        while found:  # The branches of a conditional can be compared only when the types of all calls are known.
            names.compound_definitions.update((item.name.text, shape) for item, shape in found)
            pending += (found := _find_compound_definitions(names))
        for item, shape in pending:
            _attempt(partial(_declare_parts, item, shape, names))


def _declare_parts(item: syntax.DefinitionItem, shape: CompoundType, names: Names) -> None:
    context = make_definition_context(item, names)
    words = [refer_to_part(item.name, name) for name, _ in shape.fields]
    try:
        bodies = [extract_part(item.body, position, context, names) for position in range(len(words))]
    except AlreadyReportedError:
        names.broken.update(word.text for word in words)
        raise
    for word, body in zip(words, bodies, strict=True):
        names.definition_items[word.text] = replace(item, name=word, body=body)


def _find_compound_definitions(names: Names) -> list[tuple[syntax.DefinitionItem, CompoundType]]:
    """Return the record- and list-valued definitions that have not been flattened yet, with their types."""
    definitions = []
    for name, item in names.definition_items.items():
        if name in names.compound_definitions:
            continue
        try:
            shape = definition_shape(item, names)
        except AlreadyReportedError:
            continue
        if shape is not None:
            definitions.append((item, shape))
    return definitions


def _collect_procedures(file: syntax.File, names: Names) -> None:
    for item in _select_items(file, syntax.ProcedureItem):
        try:
            reject_reserved_name(item.name, names)
            if item.name.text in names.procedures:
                raise names.report("E0209", f"`{item.name}` is declared twice", item.name.span, "duplicate declaration")
            kind = names.resolve_optional_kind(item.kind, item.name.span, "procedure")
            parameters, scope = bind_parameters(item.parameters, Context(kind, {}), names)
            names.procedure_scopes[item.name.text] = scope
            names.procedures[item.name.text] = (item, kind, parameters)
        except AlreadyReportedError:
            names.broken.add(item.name.text)


def _find_term(file: syntax.File, names: Names) -> tuple[str, str] | None:
    kind = names.kinds.get(_find_leader_kind(file, names) or "")
    tokens = (item.token for item in _select_items(file, syntax.LeaderItem))
    named = {token.word.text for token in tokens if isinstance(token, syntax.NameOf)}
    if kind is None:
        return None
    return next(((kind.name, item.name) for item in kind.variables if item.name in named and item.type == NAT), None)


def _find_leader_kind(file: syntax.File, names: Names) -> str | None:
    """Return the process type of the first `leader` clause. Errors are reported later, when the clause is checked."""
    for item in _select_items(file, syntax.LeaderItem):
        if item.kind is not None:
            return item.kind.text if item.kind.text in names.ordered else None
        return names.sole_kind()
    return None
