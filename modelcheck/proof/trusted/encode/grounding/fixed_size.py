"""Ground formulas for a fixed number of processes.

Each state symbol becomes one constant per tuple of processes, and each quantifier over messages or the leader history
is expanded over the known entries.

A name includes the state that it refers to: `node.term@b/0` is the first node's term before a step, and `node.term@a/0`
its term afterwards. `insert_step_number` replaces these markers with step numbers.
"""

from collections.abc import Callable, Iterable, Mapping, Sequence
from dataclasses import dataclass

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.ballots import OWNER
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import process_number
from oneleader.modelcheck.proof.trusted.encode.logic import number
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, finite_values, is_message_symbol
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX

BEFORE, LATER = "@b", "@a"


@dataclass(frozen=True, slots=True)
class Entry:
    """An element that is in a relation if `present` holds.

    For a message, `columns` are its position (if it has one) and its arguments. For the leader history, it is a token.
    """

    present: logic.Term
    columns: tuple[logic.Term, ...]


type Entries = Mapping[str, Sequence[Entry]]
"""The entries of each relation, by its ground name, such as `sent/vote@b/0/1`."""
type Others = Callable[[str, tuple[logic.Term, ...]], logic.Term]
"""Returns the formula that a relation contains a tuple that is not among its known entries."""


def no_others(_relation: str, _columns: tuple[logic.Term, ...]) -> logic.Term:
    return logic.FALSE


def insert_step_number(text: str, before: int) -> str:
    """Replace the state markers in `text` with the step numbers `before` and `before + 1`."""
    return text.replace(BEFORE, f"@{before}").replace(LATER, f"@{before + 1}")


def cell_name(symbol: str, moment: str, processes: Iterable[int]) -> str:
    return symbol + moment + "".join(f"/{index}" for index in processes)


class Grounder:
    """Grounds the formulas of one fixed-size setting."""

    def __init__(self, setting: Setting) -> None:
        self.setting = setting
        self.values = {sort: tuple(value.name for value in members) for sort, members in setting.enumerations.items()}
        self._cache: dict[logic.Term, logic.Term] = {}

    def list_finite_values(self, sort: str) -> tuple[logic.Term, ...] | None:
        """Return all values of a sort, or None for a numeric sort."""
        return finite_values(self.setting, sort)

    def ground(self, term: logic.Term, values: Mapping[logic.Term, logic.Term] | None = None) -> logic.Term:
        """Substitute `values`, and replace the state symbols with ground constants. Quantifiers are left in place."""
        return logic.map_bottom_up(logic.substitute(term, values) if values else term, self._ground_term, self._cache)

    def _ground_term(self, part: logic.Term, arguments: tuple[logic.Term, ...]) -> logic.Term:
        if part.operator != "apply":
            return logic.rebuild(part, arguments)
        name = part.name
        moment = LATER if name.startswith(POST_STATE_PREFIX) else BEFORE
        symbol = name.removeprefix(POST_STATE_PREFIX)
        if symbol in self.setting.symbols:
            count = 1 if symbol == "led" else 2 if is_message_symbol(symbol) else len(arguments)
            return self._ground(symbol, moment, part.sort, (), arguments[:count], arguments[count:])
        if symbol.startswith("chosen/"):
            return self._ground(symbol, BEFORE, part.sort, done=(), left=arguments, rest=())
        if symbol.startswith("quorum/"):
            smallest = minimal_quorums(self.setting, symbol.removeprefix("quorum/"))
            return logic.disjunction(
                logic.conjunction(arguments[member] for member in sorted(quorum)) for quorum in smallest
            )
        if symbol.startswith(OWNER):
            everyone = self.setting.processes[symbol.removeprefix(OWNER)]
            residue = logic.remainder(arguments[0], len(everyone))
            return logic.disjunction(
                logic.conjunction((logic.equal(arguments[1], member), logic.equal(residue, number(rank))))
                for rank, member in enumerate(everyone)
            )
        assert not arguments, f"`{name}` has no spelled-out form"
        return logic.apply(f"{name}!{part.sort}{BEFORE}", part.sort)

    def _ground(
        self,
        symbol: str,
        moment: str,
        sort: str,
        done: tuple[int, ...],
        left: tuple[logic.Term, ...],
        rest: tuple[logic.Term, ...],
    ) -> logic.Term:
        """Ground a symbol at the processes in `left`, with a case split for each process that is not a constant."""
        if not left:
            return logic.apply(cell_name(symbol, moment, done), sort, *rest)
        first, *others = left
        if first.operator == "constant":
            return self._ground(symbol, moment, sort, (*done, process_number(first)), tuple(others), rest)
        everyone = self.setting.processes[first.sort.removeprefix("process/")]
        cases = [
            (process, self._ground(symbol, moment, sort, (*done, number), tuple(others), rest))
            for number, process in enumerate(everyone)
        ]
        result = cases[-1][1]
        for process, value in reversed(cases[:-1]):
            result = logic.choice(logic.equal(first, process), value, result)
        return result

    # Quantifiers

    def without_quantifiers(self, term: logic.Term, entries: Entries, others: Others = no_others) -> logic.Term:
        """Expand the quantifiers over messages and tokens in a ground term over the known `entries`.

        A quantifier over numbers that no relation guards remains. So does a residual one for the tuples in `others`.
        """

        def expand(part: logic.Term, arguments: tuple[logic.Term, ...]) -> logic.Term:
            if part.operator == "forall":
                return self._expand_forall(arguments[:-1], arguments[-1], entries, others)
            if part.operator == "exists":
                return logic.negation(
                    self._expand_forall(arguments[:-1], logic.negation(arguments[-1]), entries, others)
                )
            return logic.rebuild(part, arguments)

        return logic.map_bottom_up(term, expand, {})

    def _expand_forall(
        self, variables: tuple[logic.Term, ...], body: logic.Term, entries: Entries, others: Others
    ) -> logic.Term:
        inside = set(logic.subterms(body))
        variables = tuple(variable for variable in variables if variable in inside)
        if not variables:
            return body
        parts = _conjuncts(body)
        if len(parts) > 1:
            return logic.conjunction(self._expand_forall(variables, part, entries, others) for part in parts)
        guards = [g for g in find_guards(body) if g.name in entries and any(v in g.arguments for v in variables)]
        if guards:
            guard = max(guards, key=lambda g: len({v for v in variables if v in g.arguments}))
            instances = [
                self._expand_forall(*_instantiate_entry(variables, body, guard, entry), entries, others)
                for entry in entries[guard.name]
            ]
            other = others(guard.name, guard.arguments)
            if other is not logic.FALSE:
                instances.append(
                    self._expand_forall(variables, logic.substitute(body, {guard: other}), entries, others)
                )
            return logic.conjunction(instances)
        for variable in variables:
            values = self.list_finite_values(variable.sort)
            if values is not None:
                rest = tuple(v for v in variables if v is not variable)
                # An inner quantifier over the messages of this process has a guard only now.
                cases = (
                    self.without_quantifiers(logic.substitute(body, {variable: v}), entries, others) for v in values
                )
                return logic.conjunction(self._expand_forall(rest, case, entries, others) for case in cases)
        return logic.for_all(variables, body)


def _instantiate_entry(
    variables: tuple[logic.Term, ...], body: logic.Term, guard: logic.Term, entry: Entry
) -> tuple[tuple[logic.Term, ...], logic.Term]:
    """Instantiate `body` for one entry of its guard relation. Return the remaining variables and the instance."""
    chosen, same = logic.match_arguments(variables, guard, entry.columns)
    instance = logic.substitute(body, {guard: logic.TRUE, **chosen})
    remaining = tuple(variable for variable in variables if variable not in chosen)
    return remaining, logic.implication(logic.conjunction((entry.present, same)), instance)


def _conjuncts(body: logic.Term) -> tuple[logic.Term, ...]:
    """Split `body` into formulas whose conjunction is equivalent to it."""
    if body.operator == "and":
        return tuple(part for argument in body.arguments for part in _conjuncts(argument))
    if body.operator == "=>":
        inner = _conjuncts(body.arguments[1])
        return tuple(logic.implication(body.arguments[0], part) for part in inner) if len(inner) > 1 else (body,)
    if body.operator == "not":
        operand = body.arguments[0]
        if operand.operator == "or":
            return tuple(part for argument in operand.arguments for part in _conjuncts(logic.negation(argument)))
        if operand.operator == "=>":
            return (*_conjuncts(operand.arguments[0]), *_conjuncts(logic.negation(operand.arguments[1])))
    return (body,)


def find_guards(body: logic.Term) -> list[logic.Term]:
    """Return the guards of `body`: the applications whose falsity makes it true."""
    match body.operator:
        case "=>":
            return [*_required_applications(body.arguments[0]), *find_guards(body.arguments[1])]
        case "or":
            return [guard for part in body.arguments for guard in find_guards(part)]
        case "not":
            return _required_applications(body.arguments[0])
        case _:
            return []


def _required_applications(condition: logic.Term) -> list[logic.Term]:
    if condition.operator == "and":
        return [guard for part in condition.arguments for guard in _required_applications(part)]
    return [condition] if condition.operator == "apply" else []


# Text ----------------------------------------------------------------------------------------------------------------


class GroundTermWriter:
    """Prints ground terms as SMT-LIB. Shared subterms are named once, in `definitions`."""

    def __init__(self, speller: Grounder, prefix: str) -> None:
        self.speller = speller
        self.prefix = prefix
        self.definitions: list[str] = []
        self.names: dict[str, tuple[str, ...]] = {}
        """The constants and functions that were used, each with its argument sorts followed by its result sort."""
        self._cache: dict[logic.Term, str] = {}
        self._use_counts: dict[logic.Term, int] = {}

    def count(self, roots: Iterable[logic.Term]) -> None:
        """Count the uses of each subterm of `roots`, to decide which ones get a definition."""
        waiting = list(roots)
        while waiting:
            part = waiting.pop()
            self._use_counts[part] = self._use_counts.get(part, 0) + 1
            if self._use_counts[part] == 1:
                waiting.extend(part.arguments)

    def sort(self, sort: str) -> str:
        if sort in logic.NUMERIC:
            return "Int"
        return logic.BOOL if sort == logic.BOOL else f"(_ BitVec {self._width(sort)})"

    def _width(self, sort: str) -> int:
        values = self.speller.list_finite_values(sort)
        assert values is not None
        return max(1, (len(values) - 1).bit_length())

    def constant(self, term: logic.Term) -> str:
        values = self.speller.list_finite_values(term.sort)
        assert values is not None
        return f"#b{values.index(term):0{self._width(term.sort)}b}"

    def text(self, term: logic.Term) -> str:
        result = self._cache.get(term)
        if result is None:
            result = self._format_term(term)
            if len(result) > 40 and self._use_counts.get(term, 1) > 1 and not logic.collect_variables(term):
                name = f"{self.prefix}{len(self.definitions)}{BEFORE}"
                self.definitions.append(f"(define-fun {name} () {self.sort(term.sort)} {result})")
                result = name
            self._cache[term] = result
        return result

    def _format_term(self, term: logic.Term) -> str:
        match term.operator:
            case "variable":
                return "?" + term.name
            case "number":
                return str(term.value) if term.value >= 0 else f"(- {-term.value})"
            case "true" | "false":
                return term.operator
            case "constant":
                return self.constant(term)
            case "apply":
                self.names[term.name] = (*(argument.sort for argument in term.arguments), term.sort)
                if not term.arguments:
                    return term.name
                return f"({term.name} {' '.join(map(self.text, term.arguments))})"
            case "forall" | "exists":
                *bound, body = term.arguments
                binders = " ".join(f"(?{v.name} {self.sort(v.sort)})" for v in bound)
                return f"({term.operator} ({binders}) {self.text(body)})"
            case operator:
                return f"({operator} {' '.join(map(self.text, term.arguments))})"

    def format_declaration(self, name: str, sorts: tuple[str, ...]) -> str:
        *arguments, result = map(self.sort, sorts)
        return f"(declare-fun {name} ({' '.join(arguments)}) {result})"

    def format_range_assertion(self, name: str, sort: str) -> str | None:
        """Return an assertion that a bit vector is a value of its sort, or None if every bit pattern is."""
        values = self.speller.list_finite_values(sort)
        if values is None or len(values) == 1 << self._width(sort) or sort == logic.BOOL:
            return None
        return f"(assert (bvult {name} #b{len(values):0{self._width(sort)}b}))"
