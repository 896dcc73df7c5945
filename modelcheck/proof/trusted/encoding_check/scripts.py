"""Obtain the SMT-LIB of a setting from the functions that print it for the solver."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from functools import cache, cached_property, partial

from oneleader.modelcheck.proof.trusted.encode import claims, logic, obligations
from oneleader.modelcheck.proof.trusted.encode.ballots import kinds_with_ballots
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import Scope, encode_condition
from oneleader.modelcheck.proof.trusted.encode.literals import Literals, collect_literals, merge_literals
from oneleader.modelcheck.proof.trusted.encode.member_majorities import list_kinds_with_majorities
from oneleader.modelcheck.proof.trusted.encode.numbers import list_number_symbols
from oneleader.modelcheck.proof.trusted.encode.obligations import Invariant, Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer, render_number_symbols, render_preamble
from oneleader.modelcheck.proof.trusted.encode.transitions.handler_paths import begin_handler
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import POST_STATE_PREFIX, Unit, actor_term
from oneleader.modelcheck.proof.trusted.encode.values import Members
from oneleader.modelcheck.proof.trusted.encoding_check.evaluation import LITERAL
from oneleader.modelcheck.proof.trusted.encoding_check.formulas import Formula, Script, read_script
from oneleader.modelcheck.proof.trusted.solvers import BEGIN
from oneleader.spec import protocol as ir
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.types import BOOL, ProcessType, SetType, kind_of

LITERALS = Literals(frozenset((20, 21, 24, 26, 1_000, 1_001, 2**40)))
"""Literals of the total order at each kind of distance. Their declarations are compared, with those of the spec."""
ARGUMENT = "the-set"
"""The membership function of the set that a definition such as `quorum` is applied to."""
ASSUMED_PREFIXES = ("type_of_", "types_in_", "positions_", "times_of_", claims.LEADERS_ARE_RECORDED)
"""The well-formedness conditions that hold in every sampled state. Some proofs assume them without induction."""


class Scripts:
    """The formulas of a setting. A property that the encoder rejects is left out, because no proof has used it.

    Attributes:
        units: The kinds of step.
        claims: The formula of each property and assumption, by name. A step property also reads the post-state.
        well_formedness: The formulas that must hold in every well-typed state, by name.
        set_tests: Each call of a definition on `ARGUMENT`, with its formula in a handler or in a property.

    Raises:
        UnprovableError: The encoder does not support the spec's steps.
    """

    def __init__(self, setting: Setting) -> None:
        self.setting = setting
        self._texts: dict[object, str] = {}
        self._printer = Printer(setting, self._texts)
        self._terms: list[logic.Term] = []
        self._before = before = base_view(setting)
        self.units = encode_steps(setting, before)
        self.claims: dict[str, Formula] = {}
        self.well_formedness: dict[str, Formula] = {}
        constants = (claim for claim in claims.list_constant_claims(setting) if claim.name.startswith("distinct_"))
        for claim in (*constants, *claims.list_assumption_claims(setting), *obligations.list_state_properties(setting)):
            self._add(self.claims, claim.name, partial(claim.holds, before))
        for step_claim in claims.list_declared_step_claims(setting):
            self._add(self.claims, step_claim.name, partial(self._encode_step_claim, step_claim))
        for claim in obligations.build_invariant(setting, ()).assumed:
            if claim.name.startswith(ASSUMED_PREFIXES):
                self._add(self.well_formedness, claim.name, partial(claim.holds, before))
        self.set_tests = list(dict.fromkeys(self._iter_set_tests()))
        self.read_step = cache(self._read_step)
        self.read_goal = cache(self._read_goal)

    def _add(self, formulas: dict[str, Formula], name: str, encode: Callable[[], logic.Term]) -> None:
        with suppress(UnprovableError):
            formulas[name] = self._read(encode())

    def _read(self, term: logic.Term) -> Formula:
        (formula,) = read_script(self._printer.render_assertion(term)).assertions
        self._terms.append(term)
        return formula

    def _encode_step_claim(self, claim: claims.StepClaim) -> logic.Term:
        def after(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
            return logic.apply(POST_STATE_PREFIX + symbol, self.setting.symbols[symbol].result, *arguments)

        is_unchanged = claims.encode_unchanged(self.setting, claim.reads, self._before, after)
        return logic.disjunction((claim.holds(self._before, after), is_unchanged))

    def _iter_set_tests(self) -> Iterator[tuple[ir.Apply, Formula]]:
        setting, protocol = self.setting, self.setting.protocol
        calls = (node for node in walk_with_callees(protocol, protocol.handlers) if isinstance(node, ir.Apply))
        in_handlers = {call.definition for call in calls}
        for definition in protocol.definitions:
            if definition.body.type != BOOL or [type(item.type) for item in definition.parameters] != [SetType]:
                continue
            (parameter,), kind = definition.parameters, definition.kind
            members = Members(kind_of(parameter.type), partial(logic.apply, ARGUMENT, logic.BOOL))
            call = ir.Apply(definition.name, ir.Self(ProcessType(kind)) if kind else None, (parameter,), BOOL)
            kind = kind or protocol.kinds[0].name
            scopes = [Scope(setting, self._before, actor_term(kind), {})]
            if definition.name in in_handlers:
                scopes.append(begin_handler(setting, self._before, kind, actor_term(kind)).scope())
            for scope in scopes:
                with suppress(UnprovableError):
                    yield call, self._read(encode_condition(call, scope.bind(parameter, members)))

    @cached_property
    def initial(self) -> Script:
        """The definition of each symbol in the initial state, and the assertion that a start handler fails."""
        view, fails = initial_view(self.setting)
        lines = []
        for name, symbol in self.setting.symbols.items():
            parameters = tuple(logic.variable(f"x{at}!", sort) for at, sort in enumerate(symbol.arguments))
            body = view(name, parameters)
            lines.append(self._printer.render_definition(POST_STATE_PREFIX + name, parameters, symbol.result, body))
            self._terms.append(body)
        return read_script("\n".join(lines))._replace(assertions=(self._read(fails),))

    @cached_property
    def preamble(self) -> Script:
        """The definitions and the axioms that any of these formulas needs."""
        with suppress(UnprovableError):
            _ = self.initial
        terms = [*self._terms, *(goal.formula for item in self._obligations.values() for goal in item.goals)]
        for unit in self.units:
            terms += [unit.enabled, unit.fails, *(change.body for change in unit.changes.values())]
        parts = list(logic.subterms(logic.apply("", logic.BOOL, *terms)))
        numbers = merge_literals((LITERALS, collect_literals(parts)))
        text = render_preamble(self.setting, numbers, kinds_with_ballots(parts), list_kinds_with_majorities(parts))
        _, definitions, axioms = read_script(text + render_number_symbols(list_number_symbols(parts)))
        # The evaluator knows the literals of the total order, so their definitions only have to be true.
        literals = [
            Formula("=", (Formula(name), item.body)) for name, item in definitions.items() if LITERAL.match(name)
        ]
        others = {name: item for name, item in definitions.items() if not LITERAL.match(name)}
        return Script((), others, (*axioms, *([Formula("and", tuple(literals))] if literals else [])))

    def _read_step(self, index: int) -> tuple[Script, Formula]:
        """Return a step, and the condition under which it fails. Raises UnprovableError."""
        unit = self.units[index]
        return self.read_unit(unit), self._read(unit.fails)

    def read_unit(self, unit: Unit) -> Script:
        return read_script(obligations.render_step(self.setting, self._printer, unit))

    @cached_property
    def _obligations(self) -> dict[str, Obligation]:
        """The obligations that the state properties are inductive, and that the step properties hold."""
        setting = replace(self.setting, goals=frozenset(self.claims))
        clauses = tuple(claim for claim in obligations.list_state_properties(setting) if claim.name in self.claims)
        with suppress(UnprovableError):
            return {item.name: item for item in obligations.build_obligations(setting, Invariant((), clauses))}
        return {}

    def _read_goal(self, obligation_name: str, goal: str) -> Script | None:
        """Return the negation of a goal, or None if the obligation omits it. Raises UnprovableError."""
        if not self._obligations:
            raise UnprovableError("the obligations of this spec")
        obligation = self._obligations.get(obligation_name)
        if obligation is None or not (goals := tuple(item for item in obligation.goals if item.name == goal)):
            return None
        alone = replace(obligation, hypotheses=(), unit=None, goals=goals)
        return read_script(
            obligations.render_obligation(self.setting, alone, {}, self._texts).partition(f"\n{BEGIN}")[2]
        )
