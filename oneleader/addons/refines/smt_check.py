"""Prove refinement with one SMT query per step: from any state, the step must match a step of the core."""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import cached_property, partial

import z3

from oneleader.addons.refines.formulas import FlatValue, Formula, NonLocalFormulaError, TermTranslator
from oneleader.addons.refines.moves import FIRST, UP, Move, Own, Process, SymbolicSend, name_timer_flag
from oneleader.addons.refines.pair import Pair
from oneleader.addons.refines.reference import (
    UnmatchedStep,
    build_model_pair,
    embed_process,
    extract_effect,
    initialize_process,
)
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.check import check_encoding
from oneleader.modelcheck.proof.trusted.solvers import set_z3_timeout
from oneleader.modelcheck.semantics.model import Name, Packet, ProcessState, StepKind
from oneleader.modelcheck.semantics.reference import iter_candidate_steps
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE
from oneleader.spec.types import BOOL, ProcessType, Type, Value, kind_of


class SolverTimeoutError(Exception):
    """The solver did not answer within the time limit."""


@immutable
class SizeResult:
    """The result for `size` processes of each type.

    `steps` counts the steps proved to match the core, assuming the `invariants`, which were proved as well. `unmatched`
    is an unmatched step, whose source state may be unreachable.
    """

    size: int
    steps: int
    invariants: tuple[str, ...]
    unmatched: UnmatchedStep | None = None
    undecided: bool = False


def check_refinement_at_size(pair: Pair, size: int, seconds: float, run: RunContext = DEFAULT_RUN) -> SizeResult:
    """Check refinement at one size, with `seconds` per query. Raises UnprovableError if a spec cannot be encoded."""
    cache_key = run.cache.digest(("a refinement", pair, size))
    work = partial(_check_size, pair, size, min(seconds, run.seconds_left), cache_key, run)
    return run.cache.compute(cache_key, work, lambda result: result.unmatched is None and not result.undecided)


def _check_size(pair: Pair, size: int, seconds: float, cache_key: str, run: RunContext) -> SizeResult:
    steps, invariants = 0, list[str]()
    for kind in pair.full.kinds:
        queries = _RefinementQueries(pair, size, kind.name, seconds)
        try:
            invariants += queries.invariants
            for move in (queries.full.first, *queries.full.moves):
                run.check()
                unmatched = run.cache.compute(
                    (cache_key, kind.name, steps, move.step),
                    partial(queries.find_counterexample, move),
                    lambda result: result is None,
                )
                if unmatched is not None:
                    return SizeResult(size, steps, tuple(invariants), unmatched)
                steps += 1
        except SolverTimeoutError:
            return SizeResult(size, steps, tuple(invariants), undecided=True)
    for protocol in (pair.full, pair.core):
        check_encoding(Setting(protocol, pair.sizes(size), protocol.network, protocol.faults, quantified=True))
    return SizeResult(size, steps, tuple(invariants))


@immutable
class _RefinementQueries:
    """The refinement queries for one process type."""

    pair: Pair
    size: int
    kind: str
    seconds: float

    @cached_property
    def _words(self) -> list[TermTranslator]:
        specs = {"full ": self.pair.full, "core ": self.pair.core}
        settings = {
            name: Setting(item, self.pair.sizes(self.size), item.network, item.faults) for name, item in specs.items()
        }
        named = (
            value.name
            for item in settings.values()
            for enumeration in item.enumerations.values()
            for value in enumeration
        )
        values = tuple(sorted({name.removeprefix("value/") for name in named}))
        return [TermTranslator(setting, self.kind, name, values) for name, setting in settings.items()]

    @cached_property
    def full(self) -> Process:
        return Process(self._words[0])

    @cached_property
    def core(self) -> Process:
        return Process(self._words[1])

    @cached_property
    def _seen(self) -> Own:
        """The state before the step, under the refinement mapping."""
        full, core = self.full, self.core
        mapped = {name: full.read(self.pair.mapping[self.kind, name], of) for name, of in core.types.items()}
        mapped |= {name: full.before[name] for name in core.before.keys() - mapped.keys()}
        return mapped if core.may_be_down else mapped | {UP: (z3.BoolVal(True),)}

    def _map_state(self, state: Own) -> Own:
        return {
            name: tuple(self.full.substitute_state(part, state) for part in held) for name, held in self._seen.items()
        }

    # Assumptions about the state before a step

    def _iter_parameters(self, move: Move) -> Iterator[tuple[FlatValue, Type]]:
        """Yield a step's typed parameters: its process and, for a delivery, the sender and the message's arguments."""
        full, words = self.full, self.full.words
        yield (words.translate(words.me),), ProcessType(self.kind)
        if move.step.kind is StepKind.DELIVER:
            message = words.setting.messages[move.step.name]
            yield (words.translate(full.sender(message)),), ProcessType(message.sender)
            for value, (_, of) in zip(full.make_arguments(message), message.parameters, strict=True):
                yield words.flatten(value, of), of

    def _build_assumptions(self, move: Move, invariants: list[Formula]) -> list[Formula]:
        """Return the assumptions for a step: it is enabled, values are well-typed, and the invariants hold."""
        full, words = self.full, self.full.words
        assumptions = [words.is_of(iter(held), of) for held, of in self._iter_parameters(move)]
        assumptions += [full.is_state(full.before), move.enabled]
        assumptions += [full.unknown[UP][0]] if not full.may_be_down else []
        if not find_founder_variables(
            self.pair.full
        ):  # With static membership, the core sees every process as an initial member.
            assumptions += [
                is_founder
                for variable in find_founder_variables(self.pair.core)
                for is_founder in words.founders(kind_of(variable.type))
            ]
        return assumptions if move.step is FIRST else [*assumptions, *invariants]

    @cached_property
    def invariants(self) -> dict[str, Formula]:
        """The largest inductive subset of the spec's single-process invariants, for arbitrary messages (Houdini)."""
        full, claims = self.full, {}
        for declared in self.pair.full.properties:
            if declared.kind in IN_EVERY_STATE and declared.about == self.kind:
                try:
                    (claims[declared.name],) = full.read(declared.expression, BOOL)
                except NonLocalFormulaError:
                    continue

        def is_preserved(claim: Formula, move: Move) -> bool:
            broken = [z3.Not(move.fails), z3.Not(full.substitute_state(claim, move.after))]
            return self._solve([*self._build_assumptions(move, list(claims.values())), *broken]) is None

        while refuted := [
            n for n, claim in claims.items() if not all(is_preserved(claim, m) for m in (full.first, *full.moves))
        ]:
            claims = {name: claim for name, claim in claims.items() if name not in refuted}
        return claims

    # Matching steps of the core

    def _iter_candidates(self, move: Move) -> Iterator[Move]:
        if move.step is FIRST:
            yield self.core.first
            return
        yield Move(move.step, z3.BoolVal(True), z3.BoolVal(False), self.core.before, ())
        for option in self.core.moves:
            if option.step.kind is StepKind.DELIVER and option.step[:3] != move.step[:3]:
                continue
            if option.fault is None or self.pair.may_suffer(option.fault, move.step.kind.value):
                yield option

    def find_counterexample(self, move: Move) -> UnmatchedStep | None:
        """Return a counterexample in which the core cannot match `move`, or None. Raises SolverTimeoutError."""
        full = self.full
        core = self.core
        after = self._map_state(move.after)
        sent = [send for send in move.sent if self.pair.declares_message(send.message)]

        def encode_match(option: Move) -> Formula:
            same = [_encode_equality(after[name], held) for name, held in option.after.items()]
            same += [z3.Implies(send.when, _encode_membership(send, option.sent)) for send in sent]
            return z3.And(option.enabled, option.fails == move.fails, z3.Or(move.fails, z3.And(same)))

        goals = [z3.Or([encode_match(option) for option in self._iter_candidates(move)])]
        if self.pair.core.leader is not None:
            goals.append(
                z3.Or(
                    move.fails,
                    full.substitute_state(full.token, move.after) == core.substitute_state(core.token, after),
                )
            )
        assumptions = self._build_assumptions(move, [*self.invariants.values(), core.is_state(self._seen)])
        assumptions += [_encode_equality(core.unknown[name], held) for name, held in self._seen.items()]
        solution = self._solve([*assumptions, z3.Not(z3.And(goals))])
        return None if solution is None else self._replay(move, solution)

    def _solve(self, claims: list[Formula]) -> Callable[[Formula], int] | None:
        """Return an evaluator for a model of `claims`, or None if they are unsatisfiable. Raises SolverTimeoutError."""
        solver = z3.Solver()
        set_z3_timeout(solver, self.seconds)
        solver.add(claims)
        answer = solver.check()
        if answer == z3.unsat:
            return None
        if answer != z3.sat:
            if "keyboard" in solver.reason_unknown():  # Z3 intercepted the Ctrl-C signal.
                raise KeyboardInterrupt
            raise SolverTimeoutError
        model = solver.model()

        def value(formula: Formula) -> int:
            result = model.eval(formula, model_completion=True)
            return int(z3.is_true(result) if z3.is_bool(result) else result.as_long())

        return value

    def _replay(self, move: Move, evaluate: Callable[[Formula], int]) -> UnmatchedStep:
        """Replay the step from a solver model on the reference semantics, and confirm that it is unmatched."""
        full, words = self.full, self.full.words

        def value(held: FlatValue, of: Type) -> Value:
            return words.decode(map(evaluate, held), of)

        founding = (words.founders(kind_of(variable.type)) for variable in find_founder_variables(self.pair.full))
        founders = next((frozenset(n for n, item in enumerate(held) if evaluate(item)) for held in founding), None)
        models = build_model_pair(self.pair, self.size, founders)
        me, *parameters = (value(held, of) for held, of in self._iter_parameters(move))
        name = Name(self.kind, me)
        timers = words.setting.kinds[self.kind].timers
        before = ProcessState(
            tuple(value(full.before[variable], of) for variable, of in full.types.items()),
            tuple(value(full.before[name_timer_flag(timer.name)], BOOL) for timer in timers),
            value(full.before[UP], BOOL),
        )
        step = move.step._replace(process=name)
        if parameters:
            sender = Name(words.setting.messages[step.name].sender, parameters[0])
            step = step._replace(name="", packet=Packet(step.name, sender, name, tuple(parameters[1:])))
        if move.step is FIRST:
            unmatched = UnmatchedStep(models, name, before, None, initialize_process(models.full, name, before))
        else:
            model = replace(models.full, network=models.core.network)
            offer = next(
                item
                for item in iter_candidate_steps(model, embed_process(model, name, before, step.packet))
                if item.step == step
            )
            unmatched = UnmatchedStep(models, name, before, step, extract_effect(model, name, offer.taken()))
        assert not models.is_of_core(name, before, unmatched.step, unmatched.effect), (
            "the solver and the reference differ"
        )
        return unmatched


def _encode_equality(first: FlatValue, second: FlatValue) -> Formula:
    return z3.And([left == right for left, right in zip(first, second, strict=True)])


def _encode_membership(send: SymbolicSend, candidates: tuple[SymbolicSend, ...]) -> Formula:
    alike = (other for other in candidates if (other.message, other.to) == (send.message, send.to))
    return z3.Or([z3.And(other.when, _encode_equality(send.carries, other.carries)) for other in alike])
