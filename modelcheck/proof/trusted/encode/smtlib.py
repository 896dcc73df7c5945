"""Print formulas, declarations and axioms as SMT-LIB 2.

Symbols have descriptive names. `node.term` is a process variable, and `led` is the leader history. `sent/vote` is the
relation of messages in flight, over the sender, the receiver, the position (if the network has positions) and the
arguments. Bound variables start with `?`, followed by their name in the spec if they have one.
"""

from collections import Counter
from collections.abc import Callable, Iterable, Iterator, Mapping
from contextlib import suppress

from oneleader.modelcheck.proof.trusted.encode.ballots import BALLOT, FIRST, OWNER, iter_ballot_axioms
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.literals import NO_LITERALS, Literals, declare_literals
from oneleader.modelcheck.proof.trusted.encode.logic import (
    BOOL,
    INTEGER,
    NUMBER,
    NUMERIC,
    POSITION,
    Term,
    at_most,
    equal,
    subterms,
)
from oneleader.modelcheck.proof.trusted.encode.member_majorities import (
    IN_ELECTORATE,
    IN_MAJORITY,
    build_near_axiom,
    majority_sort,
)
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.numbers import (
    PREDECESSOR,
    check_offset,
    compare_without_differences,
    has_difference,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort, set_sort
from oneleader.spec.protocol import Neighbour, OnInput
from oneleader.spec.traversal import contains_node
from oneleader.spec.types import OptionType, ProcessType, SetType, kind_of

LINE_WIDTH = 110
MAX_UNSHARED_CHARS = 100_000
"""The length in characters above which a formula's repeated subexpressions are shared with `let`."""

type Text = str | list["Text"]
"""An S-expression."""


def format_sort(setting: Setting, sort: str) -> str:
    return "Int" if sort == INTEGER or (sort in NUMERIC and not setting.any_number) else sort


class Printer:
    """Converts the terms of one setting to S-expressions. Numbers are integers or elements of a total order.

    Printers of the same setting can share a `cache` of the commands that they have rendered."""

    def __init__(self, setting: Setting, cache: dict[object, str] | None = None) -> None:
        self.setting = setting
        self.abstract = setting.any_number
        self._cache = {} if cache is None else cache

    def render_assertion(self, formula: Term, label: str = "") -> str:
        """Return a line that asserts a formula. A `label` names it in unsat cores."""
        key = ("assert", formula, label)
        if key not in self._cache:
            text = self.expression(formula)
            self._cache[key] = format_sexpr(["assert", ["!", text, ":named", label] if label else text]) + "\n"
        return self._cache[key]

    def render_definition(self, name: str, parameters: tuple[Term, ...], sort: str, body: Term) -> str:
        key = ("define-fun", name, parameters, sort, body)
        if key not in self._cache:
            names = {parameter: f"?x{index}" for index, parameter in enumerate(parameters, start=1)}
            binders: list[Text] = [[text, format_sort(self.setting, bound.sort)] for bound, text in names.items()]
            head: list[Text] = ["define-fun", name, binders, format_sort(self.setting, sort)]
            self._cache[key] = format_sexpr([*head, self.expression(body, names)])
        return self._cache[key]

    def expression(self, term: Term, parameters: Mapping[Term, str] | None = None) -> Text:
        """Convert `term` to an S-expression. `parameters` gives the names of variables that are already bound."""
        names: dict[Term, str] = dict(parameters or {})
        used = set(names.values())
        cache: dict[Term, Text] = {}

        def name_of(bound: Term) -> str:
            if bound not in names:
                base = "?" + bound.name.split("!")[0]
                number, name = 1, base
                while name in used:
                    number += 1
                    name = f"{base}.{number}"
                used.add(name)
                names[bound] = name
            return names[bound]

        def convert(part: Term) -> Text:
            result = cache.get(part)
            if result is None:
                result = cache[part] = self._convert(part, convert, name_of)
            return result

        return share_subexpressions(convert(term))

    def _convert(self, part: Term, convert: Callable[[Term], Text], name_of: Callable[[Term], str]) -> Text:
        match part.operator:
            case "variable":
                return name_of(part)
            case "number":
                return self._convert_literal(part)
            case "true" | "false":
                return part.operator
            case "constant":
                return part.name
            case "apply":
                return [part.name, *map(convert, part.arguments)] if part.arguments else part.name
            case "forall" | "exists":
                *bound, body = part.arguments
                binders: list[Text] = [[name_of(v), format_sort(self.setting, v.sort)] for v in bound]
                return [part.operator, binders, convert(body)]
            case "<=" | "+" | "-" | "*" if part.arguments[0].sort == INTEGER:
                return [part.operator, *map(convert, part.arguments)]
            case "<=" | "=" if self.abstract and _compares_difference(part):
                return convert(_move_differences(part))
            case "<=" if self.abstract:
                return [f"{part.arguments[0].sort}/at-most", *map(convert, part.arguments)]
            case "+" if self.abstract and part.arguments[1].operator == "number" and part.arguments[1].value > 0:
                check_offset(part.arguments[1].value)
                text = convert(part.arguments[0])
                for _ in range(part.arguments[1].value):
                    text = [f"{part.sort}/successor", text]
                return text
            case "+" | "-" | "*" if self.abstract:
                raise UnprovableError(f"`{part.operator}` other than adding a constant, for any number of processes")
            case operator:
                return [operator, *map(convert, part.arguments)]

    def _convert_literal(self, part: Term) -> Text:
        if self.abstract and part.sort != INTEGER:
            if part.value < 0:  # The order starts at zero.
                raise UnprovableError(f"the negative number {part.value}, for any number of processes")
            return f"{part.sort}/{part.value}"
        return str(part.value) if part.value >= 0 else ["-", str(-part.value)]


def _compares_difference(term: Term) -> bool:
    is_comparison = term.operator in ("<=", "=") and term.arguments[0].sort == NUMBER
    return is_comparison and any(map(has_difference, term.arguments))


def _move_differences(comparison: Term) -> Term:
    left, right = comparison.arguments
    return compare_without_differences(at_most if comparison.operator == "<=" else equal, left, right)


def share_subexpressions(formula: Text) -> Text:
    """Bind the repeated subexpressions of a long formula with `let`. A short formula is returned unchanged.

    After ten consecutive `if` statements, a variable's value can have a thousand cases that share their subterms.
    Raises UnprovableError if the formula is still too long.
    """
    lengths: dict[int, int] = {}  # This and the following tables are keyed by object identity.
    if _measure(formula, lengths) <= MAX_UNSHARED_CHARS:
        return formula
    use_counts = Counter(id(child) for part in _iter_lists(formula) for child in part)
    bound: set[int] = set()  # An expression that mentions a bound variable cannot move out of its quantifier.
    names: dict[int, str] = {}
    rewritten: dict[int, Text] = {}
    lines: list[str] = []
    for part in _iter_lists(formula):
        if any(child.startswith("?") if isinstance(child, str) else id(child) in bound for child in part):
            bound.add(id(part))
        short: Text = [
            child if isinstance(child, str) else names.get(id(child), rewritten[id(child)]) for child in part
        ]
        if use_counts[id(part)] > 1 and lengths[id(part)] > LINE_WIDTH and id(part) not in bound:
            names[id(part)] = f"part/{len(names) + 1}"
            lines.append(f"(let (({names[id(part)]} {format_sexpr(short)}))\n")
        rewritten[id(part)] = short
    shared = rewritten[id(formula)]
    if _measure(shared, {}) > 100 * MAX_UNSHARED_CHARS:
        raise UnprovableError("a formula of this size")
    return "".join(lines) + format_sexpr(shared) + ")" * len(lines)


def _measure(text: Text, known: dict[int, int]) -> int:
    if isinstance(text, str):
        return len(text) + 1
    length = known.get(id(text))
    if length is None:
        length = 2
        for child in text:
            length += len(child) + 1 if isinstance(child, str) else _measure(child, known)
        known[id(text)] = length
    return length


def _iter_lists(text: Text, seen: set[int] | None = None) -> Iterator[list[Text]]:
    """Yield each distinct list in `text` once, in post-order."""
    seen = set() if seen is None else seen
    if not isinstance(text, str) and id(text) not in seen:
        seen.add(id(text))
        for child in text:
            yield from _iter_lists(child, seen)
        yield text


def format_sexpr(text: Text, indent: int = 0) -> str:
    """Format an S-expression, breaking long ones into indented lines."""
    flats: dict[int, str] = {}  # Keyed by identity, because subexpressions are shared.

    def flatten(part: Text) -> str:
        if isinstance(part, str):
            return part
        result = flats.get(id(part))
        if result is None:
            words = [child if isinstance(child, str) else flatten(child) for child in part]
            result = flats[id(part)] = f"({' '.join(words)})"
        return result

    def wrap(part: Text, indent: int) -> str:
        line = flatten(part)
        if isinstance(part, str) or len(line) + indent <= LINE_WIDTH:
            return line
        head, *rest = part
        deeper = indent + 2
        lines = [" " * deeper + wrap(child, deeper) for child in rest]
        return f"({wrap(head, indent + 1)}\n" + "\n".join(lines) + ")"

    return wrap(text, indent)


def format_comment(text: str) -> str:
    return "".join(f"; {line}\n" for line in text.splitlines())


# Declarations and axioms ---------------------------------------------------------------------------------------------


def render_preamble(
    setting: Setting,
    literals: Literals = NO_LITERALS,
    with_ballots: tuple[str, ...] = (),
    with_majorities: tuple[str, ...] = (),
) -> str:
    """Render the sorts, the state symbols and the axioms.

    `literals` are the numbers in use, because a total order needs a declaration for each one.
    `with_ballots` and `with_majorities` list the process types whose ballots and majorities of a set are in use.
    """
    lines = [
        *_declare_sorts(setting),
        *_declare_numbers(setting, literals),
        *_declare_rings(setting),
        *_declare_ballots(setting, with_ballots),
    ]
    lines += [
        *_declare_quorums(setting),
        *_declare_majorities(setting, with_majorities),
        *_declare_payload_sorts(setting),
    ]
    lines.append("\n; a state")
    for symbol in setting.symbols.values():
        arguments: list[Text] = [format_sort(setting, sort) for sort in symbol.arguments]
        lines.append(format_sexpr(["declare-fun", symbol.name, arguments, format_sort(setting, symbol.result)]))
    return "\n".join(lines) + "\n"


def render_number_symbols(names: Iterable[str]) -> str:
    """Render the declarations of the symbols that `numbers.list_number_symbols` has found."""
    earlier = f"({PREDECESSOR} ?a)"
    inverse = f"(! (or (= ?a {NUMBER}/0) (= ({NUMBER}/successor {earlier}) ?a)) :pattern ({earlier}))"
    function = f"(declare-fun {PREDECESSOR} ({NUMBER}) {NUMBER})\n(assert (forall ((?a {NUMBER})) {inverse}))\n"
    return "".join(function if name == PREDECESSOR else f"(declare-fun {name} () {NUMBER})\n" for name in names)


def iter_process_declarations(setting: Setting) -> Iterator[str]:
    """Yield the declarations of the processes and their orders, which is all that a fixed group can mention."""
    yield from _declare_sorts(setting)
    yield from _declare_rings(setting)


def _declare_sorts(setting: Setting) -> Iterator[str]:
    yield "; processes and enumerations"
    for kind, size in setting.size.items():
        if size is None:
            yield f"(declare-sort {process_sort(kind)} 0)"
        else:
            constants: list[Text] = [[process.name] for process in setting.processes[kind]]
            yield format_sexpr(["declare-datatypes", [[process_sort(kind), "0"]], [constants]])
    for sort, members in setting.enumerations.items():
        values: list[Text] = [[value.name] for value in members]
        yield format_sexpr(["declare-datatypes", [[sort, "0"]], [values]])


def _declare_numbers(setting: Setting, literals: Literals) -> Iterator[str]:
    if not setting.any_number:
        return
    for sort in (NUMBER, POSITION) if setting.has_positions else (NUMBER,):
        order, successor = f"{sort}/at-most", f"{sort}/successor"
        yield f"\n; {sort}s: a total order with a least element and a successor"
        yield f"(declare-sort {sort} 0)"
        yield f"(declare-fun {order} ({sort} {sort}) Bool)"
        yield f"(declare-fun {successor} ({sort}) {sort})"
        yield from _axiomatize_total_order(sort, order)
        yield f"(assert (forall ((?a {sort})) (not ({order} ({successor} ?a) ?a))))"
        yield f"(assert (forall ((?a {sort}) (?b {sort})) (or ({order} ?b ?a) ({order} ({successor} ?a) ?b))))"
        yield f"(declare-fun {sort}/0 () {sort})"
        yield f"(assert (forall ((?a {sort})) ({order} {sort}/0 ?a)))"
        yield from declare_literals(sort, literals)


def _axiomatize_total_order(sort: str, relation: str) -> Iterator[str]:
    a, b, c = f"(?a {sort})", f"(?b {sort})", f"(?c {sort})"
    yield f"(assert (forall ({a} {b} {c}) (=> (and ({relation} ?a ?b) ({relation} ?b ?c)) ({relation} ?a ?c))))"
    yield f"(assert (forall ({a} {b}) (=> (and ({relation} ?a ?b) ({relation} ?b ?a)) (= ?a ?b))))"
    yield f"(assert (forall ({a} {b}) (or ({relation} ?a ?b) ({relation} ?b ?a))))"


def _declare_rings(setting: Setting) -> Iterator[str]:
    for kind in setting.protocol.kinds:
        if not kind.ordered or setting.size[kind.name] is not None:
            continue
        sort = process_sort(kind.name)
        order = f"order/{kind.name}"
        yield f"\n; the ring of {kind.name}: a total order; after the last comes the first"
        yield f"(declare-fun {order} ({sort} {sort}) Bool)"
        yield from _axiomatize_total_order(sort, order)
        if not contains_node(setting.protocol, Neighbour):
            continue  # These functions would give the solver endless terms to try.
        for name, forward in ((f"successor/{kind.name}", True), (f"predecessor/{kind.name}", False)):
            yield f"(declare-fun {name} ({sort}) {sort})"
            ahead = f"({order} ({name} ?a) ?a)" if forward else f"({order} ?a ({name} ?a))"
            ends = ("?b ?a", f"({name} ?a) ?b") if forward else ("?a ?b", f"?b ({name} ?a)")
            between = (f"({order} ?b ?a)", f"({order} ({name} ?a) ?b)")
            if not forward:
                between = (f"({order} ?a ?b)", f"({order} ?b ({name} ?a))")
            over = f"((?a {sort}) (?b {sort}))"
            yield f"(assert (forall {over} (=> (not {ahead}) (or {between[0]} {between[1]}))))"
            yield f"(assert (forall {over} (=> {ahead} (and ({order} {ends[0]}) ({order} {ends[1]})))))"


def _declare_ballots(setting: Setting, kinds: tuple[str, ...]) -> Iterator[str]:
    printer = Printer(setting)
    for kind in kinds:
        sort = process_sort(kind)
        size = setting.size[kind]
        if size is not None:
            yield f"\n; the owner of a ballot: the {kind} whose index is the ballot modulo the number of {kind}s"
            places = "".join(
                f"(ite (= ?p {process.name}) {rank} " for rank, process in enumerate(setting.processes[kind][1:], 1)
            )
            place = f"{places}0{')' * (size - 1)}"
            yield f"(define-fun {OWNER}{kind} ((?x Int) (?p {sort})) Bool (= (mod ?x {size}) {place}))"
            continue
        yield f"\n; ballots: pairs of a round and a {kind}, in lexicographic order"
        yield f"(declare-fun {FIRST}{kind} () {sort})"
        yield f"(declare-fun {BALLOT}{kind} ({NUMBER} {sort}) {NUMBER})"
        yield f"(declare-fun {OWNER}{kind} ({NUMBER} {sort}) Bool)"
        yield from (
            format_sexpr(["assert", _add_pattern(printer.expression(axiom))]) for axiom in iter_ballot_axioms(kind)
        )


def _add_pattern(axiom: Text) -> Text:
    """Give a defining axiom its left side as an E-matching pattern. Otherwise solvers compare all pairs of ballots."""
    match axiom:
        case ["forall", binders, ["=", left, right]]:
            return ["forall", binders, ["!", ["=", left, right], ":pattern", [left]]]
        case _:
            return axiom


def _declare_quorums(setting: Setting) -> Iterator[str]:
    for kind in quorum_kinds(setting):
        size = setting.size[kind]
        if size is not None:
            yield f"\n; a quorum of {size} {kind}s, as a function of membership"
            names = [f"?{kind}.{index + 1}" for index in range(size)]
            parameters: list[Text] = [[name, BOOL] for name in names]
            smallest: list[Text] = []
            for quorum in minimal_quorums(setting, kind):
                inside: list[Text] = [names[index] for index in sorted(quorum)]
                smallest.append(_join_operands("and", inside, empty="true"))
            body = _join_operands("or", smallest, empty="false")
            yield format_sexpr(["define-fun", f"quorum/{kind}", parameters, BOOL, body])
    for system in setting.quorum_systems.values():
        yield f"\n; {system.definition.name} of any number of {system.kind}s"
        yield f"(declare-sort {system.sort} 0)"
        yield f"(declare-fun member/{system.called} ({process_sort(system.kind)} {system.sort}) Bool)"
    for first, second in setting.meeting_quorums:
        yield f"; any {first.definition.name} and any {second.definition.name} have a {first.kind} in common"
        both = f"(and (member/{first.called} ?p ?a) (member/{second.called} ?p ?b))"
        exists = f"(exists ((?p {process_sort(first.kind)})) {both})"
        yield f"(assert (forall ((?a {first.sort}) (?b {second.sort})) {exists}))"


def _declare_majorities(setting: Setting, kinds: tuple[str, ...]) -> Iterator[str]:
    for kind in kinds:
        yield f"\n; a set of {kind}s, the electorate, together with a set that is more than half as large"
        yield f"(declare-sort {majority_sort(kind)} 0)"
        for relation in (IN_ELECTORATE, IN_MAJORITY):
            yield f"(declare-fun {relation}{kind} ({process_sort(kind)} {majority_sort(kind)}) Bool)"
        yield f"; majorities of two electorates that differ by at most one {kind} have a {kind} in common"
        yield Printer(setting).render_assertion(build_near_axiom(kind)).rstrip()


def _declare_payload_sorts(setting: Setting) -> Iterator[str]:
    """Declare the optional processes and process sets that messages and inputs carry, for types of any size."""
    types = {type_ for message in setting.protocol.messages for _, type_ in message.parameters}
    inputs = (handler.event for handler in setting.protocol.handlers if isinstance(handler.event, OnInput))
    types |= {item.type for event in inputs for item in event.parameters if isinstance(item.type, SetType)}
    for kind in (kind for kind, size in setting.size.items() if size is None):
        sort = set_sort(kind)
        process = process_sort(kind)
        if OptionType(ProcessType(kind)) in types:
            yield f"\n; the placeholder {kind} of a message argument that is `none`"
            yield f"(declare-fun none/{kind} () {process})"
        if SetType(ProcessType(kind)) in types:
            yield f"\n; sets of {kind}s, with extensionality"
            yield f"(declare-sort {sort} 0)"
            yield f"(declare-fun in/{kind} ({process} {sort}) Bool)"
            alike = f"(forall ((?p {process})) (= (in/{kind} ?p ?a) (in/{kind} ?p ?b)))"
            yield f"(assert (forall ((?a {sort}) (?b {sort})) (=> {alike} (= ?a ?b))))"


def quorum_kinds(setting: Setting) -> tuple[str, ...]:
    """Return the process types for which the protocol defines `quorum`, unless it reads constants."""
    kinds = []
    for definition in setting.protocol.definitions:
        if definition.name == "quorum" or definition.name.startswith("quorum:"):
            set_type = definition.parameters[0].type
            assert isinstance(set_type, SetType)
            kinds.append(kind_of(set_type))
    return tuple(kind for kind in dict.fromkeys(kinds) if not setting.has_constant_quorum(kind))


def iter_printed_terms(terms: Iterable[Term]) -> Iterator[Term]:
    """Yield `terms` and what the total order prints in their place, such as `x <= 5` for `x - 2 <= 3`."""
    for term in terms:
        yield term
        if _compares_difference(term):
            with suppress(UnprovableError):  # The printer reports it, if the formula is ever printed.
                yield from subterms(_move_differences(term))


def _join_operands(operator: str, operands: list[Text], *, empty: str) -> Text:
    """Apply an associative operator, which SMT-LIB allows only for two or more operands."""
    if not operands:
        return empty
    return operands[0] if len(operands) == 1 else [operator, *operands]
