"""Run bounded model checking (BMC) and k-induction, at fixed sizes and with unbounded numbers.

The transition relation is unrolled from the initial state. After each step, Z3 is asked for a run that ends in a
violation there, so the first one found is a shortest. It is reported only after the reference semantics has replayed
it.

k-induction proves that no violation is reachable. It requires that no run of fewer than k steps has a violation, and
that no k steps through non-violating states, whether reachable or not, lead to one.

Any step may call an input with any argument. The bounds of the checks do not apply.
"""

import math
import time
from dataclasses import replace
from enum import Enum
from functools import partial

from oneleader.modelcheck.analysis.number_bounds import compute_caps
from oneleader.modelcheck.base.run import DEFAULT_RUN, OutOfTimeError, RunContext
from oneleader.modelcheck.base.store.result_cache import CacheEntry, ResultCache
from oneleader.modelcheck.proof.bmc.step_templates import GroundStep
from oneleader.modelcheck.proof.bmc.unroll import Unrolling
from oneleader.modelcheck.proof.bmc.z3_session import Reply, Session
from oneleader.modelcheck.proof.trusted.encode.claims import (
    MINORITY_CANNOT_ELECT,
    StatePredicate,
    StepClaim,
    list_declared_claims,
    list_declared_step_claims,
    list_standard_claims,
    list_well_formedness_claims,
    make_history_claim,
)
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import (
    Raw,
    decode_arguments,
    decode_state,
    evaluate_ground_term,
)
from oneleader.modelcheck.proof.trusted.encode.grounding.fixed_size import BEFORE, cell_name, insert_step_number
from oneleader.modelcheck.proof.trusted.encode.logic import NUMBER, Term
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.check import check_encoding
from oneleader.modelcheck.proof.trusted.solvers import z3_version
from oneleader.modelcheck.semantics.likely_arguments import combine_arguments
from oneleader.modelcheck.semantics.model import (
    Link,
    Model,
    Name,
    Packet,
    State,
    Step,
    StepKind,
    Successor,
    packet_order,
)
from oneleader.modelcheck.semantics.properties import (
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.semantics.reference import (
    attempt_step,
    iter_candidate_steps,
    take_initial_step,
)
from oneleader.modelcheck.traces.explain import explain, explain_failure, explain_standard
from oneleader.modelcheck.traces.trace import Trace, Violation, fit_input_bounds
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import IN_EVERY_STATE, Bound, OnAction, OnInput, OnTimeout
from oneleader.spec.types import is_nat

INDUCTION_SECONDS = 20.0
"""The default time limit of one induction step. A solver may not terminate on quantified formulas."""


class ReplayMismatchError(Exception):
    """The solver's run cannot be replayed, so either the encoding or the reference semantics is wrong."""


class BmcStatus(Enum):
    VIOLATED = "violated"
    CLEAN = "no violation"
    PROVED = "proved"
    UNKNOWN = "unknown"
    TIME = "out of time"
    INTERRUPTED = "interrupted"


@immutable
class BmcResult:
    """The result of a search.

    `steps` is the depth up to which there is no violation, or -1 if no depth was completed. `k` is the depth of the
    induction that proves that there is none at all, and `tried` is the largest k that was attempted. `reason` is the
    solver's explanation if it gave up.
    """

    ended: BmcStatus
    steps: int
    queries: int
    seconds: float
    solver: str
    trace: Trace | None = None
    k: int | None = None
    tried: int = 0
    reason: str = ""


@immutable
class Limits:
    depth: int = 10
    induction: bool = False
    run: RunContext = DEFAULT_RUN


def state_claims(setting: Setting, only: frozenset[str] | None) -> tuple[StatePredicate, ...]:
    """Return the state properties to check: the spec's own and the standard ones."""
    claims = (*list_declared_claims(setting, IN_EVERY_STATE), *list_standard_claims(setting))
    return tuple(c for c in claims if c.name != MINORITY_CANNOT_ELECT and (only is None or c.name in only))


def step_claims(setting: Setting, only: frozenset[str] | None) -> tuple[StepClaim, ...]:
    return tuple(c for c in list_declared_step_claims(setting) if only is None or c.name in only)


def search(setting: Setting, limits: Limits, only: frozenset[str] | None = None) -> BmcResult:
    """Search for a shortest violation of at most `limits.depth` steps.

    Args:
        setting: The protocol at a fixed size.
        limits: The depth, whether to try k-induction, and the run with the time limit.
        only: If given, the names of the properties to check. Runtime errors are always checked.

    Raises:
        MissingSolverError: Z3 is not installed.
        UnprovableError: The encoding does not support the spec.
        ReplayMismatchError: The reference semantics cannot replay the solver's run.
        SourceMismatchError: The formulas differ from the reference semantics.
        ValueError: Initialization fails with a runtime error.
    """
    result = _Search(setting, limits, only).run()
    if result.trace is None and result.steps >= 0:  # A counterexample has been replayed instead.
        check_encoding(replace(setting, quantified=True, founders=None))
    return result


class _UnrolledSolver:
    """An unrolling, and the solver session in which it is asserted."""

    def __init__(
        self,
        unrolling: Unrolling,
        claims: tuple[StatePredicate, ...],
        steps: tuple[StepClaim, ...],
        session: Session,
        cache: ResultCache,
        cache_key: str,
    ):
        self._cache = cache
        self._cache_key = cache_key
        self.unrolling = unrolling
        self.session = session
        self._claims, self._steps = claims, steps
        self.moment = 0
        session.add_assertions(unrolling.begin())
        self._bad: str = self._format_disjunction([f"(not holds/{claim.name}@0)" for claim in claims])

    def ask(self, max_seconds: float | None = None) -> Reply:
        """Ask whether some run has its first violation at the current depth."""
        query = f"query@{self.moment}"
        self.session.add_assertions([f"(declare-fun {query} () Bool)\n(assert (=> {query} {self._bad}))"])
        entry = CacheEntry[Reply](self._cache, (self._cache_key, self.moment))
        if entry.found:
            self.session.queries += 1
            return entry.found[0]
        reply = self.session.ask(query, max_seconds)
        # A violation from the initial state is not cached, because the solver's model is needed to decode it.
        if reply is Reply.IMPOSSIBLE or (reply is Reply.POSSIBLE and self.unrolling.start is None):
            entry.save(reply)
        return reply

    def next(self) -> None:
        """Assert that the current depth has no violation, and unroll one more step."""
        self.session.add_assertions([f"(assert (not {self._bad}))"])
        if self.moment >= 2 and self.unrolling.start is not None:
            self.session.add_assertions([self.unrolling.render_order_constraint(self.moment - 2)])
        self.session.add_assertions(self.unrolling.next())
        at_step, self.moment = self.moment, self.moment + 1
        self._bad = self._format_disjunction(
            [
                f"fails@{at_step}",
                *(f"(not holds/{claim.name}@{self.moment})" for claim in self._claims),
                *(f"(not holds/{claim.name}@{at_step})" for claim in self._steps),
            ]
        )

    def _format_disjunction(self, parts: list[str]) -> str:
        return f"(or {' '.join(parts)} false)"


class _Search:
    def __init__(self, setting: Setting, limits: Limits, only: frozenset[str] | None) -> None:
        self.began = time.monotonic()
        self.solver = z3_version()
        self.setting = setting
        self.limits = limits
        self.only = only
        seconds_left = min(limits.run.seconds_left, limits.run.cpu_seconds_left)
        self.induction_seconds = INDUCTION_SECONDS if seconds_left == math.inf else seconds_left / 4
        self.claims = state_claims(setting, only)
        self.steps = step_claims(setting, only)
        self.clean = -1
        self.tried = 0
        self.sessions: list[Session] = []

    def run(self) -> BmcResult:
        try:
            return self._run()
        except KeyboardInterrupt:
            return self._outcome(BmcStatus.INTERRUPTED)
        except OutOfTimeError:
            return self._outcome(BmcStatus.TIME)

    def _run(self) -> BmcResult:
        for kind in self.setting.protocol.kinds:
            for variable in kind.variables:
                if variable.given is not None:  # The search would cover only one of the initial states.
                    raise UnprovableError("`given` constants", variable.span)
        start = take_initial_step(self.setting.model)
        if start.state is None:
            raise ValueError(start.failure.reason if start.failure is not None else "")
        base_case = self._start_solver(start.state)
        induction_step = self._start_solver(None) if self.limits.induction else None
        while True:
            reply = base_case.ask()
            if reply is Reply.POSSIBLE:
                return self._outcome(BmcStatus.VIOLATED, trace=_TraceDecoder(base_case, self.only).trace())
            if reply is not Reply.IMPOSSIBLE:
                return self._outcome(BmcStatus.UNKNOWN, reason=base_case.session.why)
            self.clean = base_case.moment
            self.limits.run.report(f"no violation within {self.clean} steps")
            if induction_step is not None:
                induction_step.next()
                reply = induction_step.ask(self.induction_seconds)
                self.tried = self.clean + 1
                if reply is Reply.IMPOSSIBLE:
                    return self._outcome(BmcStatus.PROVED, k=self.clean + 1)
            if self.clean >= self.limits.depth:
                return self._outcome(BmcStatus.CLEAN)
            base_case.next()

    def _start_solver(self, start: State | None) -> _UnrolledSolver:
        session = Session(self.limits.run)
        self.sessions.append(session)
        claims = self.claims
        if start is None:
            history = make_history_claim(self.setting)
            claims = (*list_well_formedness_claims(self.setting), *((history,) if history is not None else ()), *claims)
        unrolling = Unrolling(self.setting, claims, self.steps, start, symmetric=start is not None)
        cache = self.limits.run.cache
        key = cache.digest(("unrolled steps", self.solver, self.setting, self.only, start))
        return _UnrolledSolver(unrolling, claims, self.steps, session, cache, key)

    def _outcome(
        self, ended: BmcStatus, *, trace: Trace | None = None, k: int | None = None, reason: str = ""
    ) -> BmcResult:
        queries = sum(session.queries for session in self.sessions)
        seconds = time.monotonic() - self.began
        return BmcResult(
            ended, self.clean, queries, seconds, self.solver, trace=trace, k=k, tried=self.tried, reason=reason
        )


# Decoding ------------------------------------------------------------------------------------------------------------


class _TraceDecoder:
    """Converts a model of an unrolled run to a run of the reference semantics."""

    def __init__(self, run: _UnrolledSolver, only: frozenset[str] | None) -> None:
        self.unrolling = run.unrolling
        self.setting = run.unrolling.setting
        self.length = run.moment
        values = run.unrolling.speller.values
        self._read = run.session.make_model_reader(
            lambda sort: (
                None if sort.startswith("process/") else tuple(value.removeprefix("value/") for value in values[sort])
            )
        )
        self.model = replace(self.setting.model, only=only)

    def trace(self) -> Trace:
        """Replay the run with the reference semantics, and attach its final violation. Raises ReplayMismatchError."""
        start = take_initial_step(self.model).state
        assert start is not None
        taken: list[Successor] = []
        state = start
        for moment in range(self.length):
            successor = self._step(moment, state)
            taken.append(successor)
            if successor.state is None:
                break
            state = successor.state
        trace = fit_bounds_to_trace(Trace(self.model, start, tuple(taken)))
        violation = find_final_violation(trace)
        if len(taken) != self.length or violation is None:
            raise ReplayMismatchError(
                f"the run of {self.length} steps that the solver found violates nothing at its end"
            )
        return replace(trace, violation=violation)

    def _step(self, moment: int, state: State) -> Successor:
        chosen = next(c for c in self.unrolling.choices if self._read(insert_step_number(c.name, moment), "Bool"))
        fails = bool(self._read(f"fails@{moment}", "Bool"))
        after = None if fails else self.state(moment + 1)
        expected = self._decode_step(chosen, moment)
        constants = (self.unrolling.speller.ground(item, {}) for item in chosen.unit.constants if item.sort == NUMBER)
        numbers = sorted({int(self._evaluate(constant, moment)) for constant in constants})
        for offer in iter_candidate_steps(self.model, state, partial(combine_arguments, self.model, numbers)):
            successor = offer.taken()
            if successor.state == after and _steps_match(successor.step, expected):
                return successor
        raise ReplayMismatchError(
            f"step {moment + 1}: the reference semantics does not take `{chosen.unit.name}` as found"
        )

    def _decode_step(self, chosen: GroundStep, moment: int) -> Step:
        """Decode the step of a choice, omitting input arguments and partition sides, which the next state implies."""
        unit = chosen.unit
        process = Name(unit.actor, chosen.processes["actor"]) if "actor" in chosen.processes else None
        packet = None
        if unit.step in (StepKind.DELIVER, StepKind.DELIVER_AND_KEEP, StepKind.LOSE):
            packet = self._decode_packet(chosen, moment)
        event = unit.handler.event if unit.handler is not None else None
        name = ""
        if isinstance(event, OnTimeout):
            name = event.timer
        elif isinstance(event, OnAction | OnInput):
            name = event.name
        return Step(unit.step, process, name, (), packet)

    def _decode_packet(self, chosen: GroundStep, moment: int) -> Packet:
        sent = chosen.message
        assert sent is not None
        symbol, _, places = sent.name.partition(BEFORE)
        message = self.setting.messages[symbol.removeprefix("sent/")]
        sender, receiver = (int(place) for place in places.split("/")[1:])
        columns = [self._evaluate(column, moment) for column in sent.arguments]
        if self.setting.has_positions:
            columns = columns[1:]
        return Packet(
            message.name,
            Name(message.sender, sender),
            Name(message.receiver, receiver),
            decode_arguments(self.setting, message.name, columns),
        )

    def _evaluate(self, term: Term, moment: int) -> Raw:
        return evaluate_ground_term(term, lambda name, sort: self._read(insert_step_number(name, moment), sort))

    def state(self, moment: int) -> State:
        """Decode the state after `moment` steps."""

        def read(symbol: str, places: tuple[int, ...]) -> Raw:
            return self._read(
                insert_step_number(cell_name(symbol, BEFORE, places), moment), self.setting.symbols[symbol].result
            )

        packets: set[Packet] = set()
        queues: dict[tuple[Name, Name], list[tuple[Raw, Packet]]] = {}
        led: set[tuple[int, int]] = set()
        for relation, entries in self.unrolling.entries[moment].items():
            symbol, _, places = relation.partition(BEFORE)
            numbers = [int(place) for place in places.split("/")[1:]]
            for entry in entries:
                if not self._evaluate(entry.present, moment):
                    continue
                columns = [self._evaluate(column, moment) for column in entry.columns]
                if symbol == "led":
                    led.add((numbers[0], int(columns[0])))
                    continue
                message = self.setting.messages[symbol.removeprefix("sent/")]
                ends = Name(message.sender, numbers[0]), Name(message.receiver, numbers[1])
                carried = columns[1:] if self.setting.has_positions else columns
                packet = Packet(message.name, *ends, decode_arguments(self.setting, message.name, carried))
                if self.setting.has_positions:
                    queues.setdefault(ends, []).append((columns[0], packet))
                else:
                    packets.add(packet)
        return with_messages(self.setting, decode_state(self.setting, read), packets, queues)._replace(
            led=frozenset(led)
        )


def with_messages(
    setting: Setting,
    state: State,
    packets: set[Packet],
    queues: dict[tuple[Name, Name], list[tuple[Raw, Packet]]],
) -> State:
    """Return `state` with messages in flight, given as a set or by their positions on each link."""
    links = set()
    for (sender, receiver), positioned in queues.items():
        if setting.network.reordering:
            queue = sorted((packet for _, packet in positioned), key=packet_order)
        else:
            queue = [packet for _, packet in sorted(positioned, key=lambda pair: pair[0])]
        if queue:
            links.add(Link(sender, receiver, tuple(queue)))
    return state._replace(packets=frozenset(packets), links=frozenset(links))


def _steps_match(step: Step, expected: Step) -> bool:
    named = expected.name or step.name
    return step._replace(arguments=(), sides=(), name=named) == expected._replace(name=named)


def find_final_violation(trace: Trace) -> Violation | None:
    """Return the first property, in declaration order, that is violated at the end of `trace`, or None."""
    last = trace.steps[-1] if trace.steps else None
    if last is not None and last.failure is not None:
        return explain_failure(trace.model, last.failure)
    return next(
        (_explain_violation(trace, item) for item in list_checked_properties(trace.model) if _is_violated(trace, item)),
        None,
    )


def _is_violated(trace: Trace, item: CheckedProperty) -> bool:
    if not item.is_violation:
        return False
    if item.in_step:
        return bool(trace.steps) and is_hit_in_step(trace.model, item, *trace.states[-2:])
    return is_hit_in_state(trace.model, item, trace.states[-1])


def _explain_violation(trace: Trace, item: CheckedProperty) -> Violation:
    if item.declared is None:
        return explain_standard(trace.model, item.name, trace.states[-1])
    return explain(trace.model, item.declared, *(trace.states[-2:] if item.in_step else trace.states[-1:]))


# Bounds --------------------------------------------------------------------------------------------------------------


def fit_bounds_to_trace(trace: Trace, headroom: int = 0) -> Trace:
    """Give the trace's model the tightest bounds that contain it, so that its trace file can be replayed.

    `headroom` is added to every bound, for a step whose intermediate values exceed those of all states.
    The trace is returned unchanged if the bound of a message argument does not follow from those of the variables.
    """
    model = trace.model
    bounds = tuple(
        Bound(kind.name, variable.name, _find_largest_value(trace, kind.name, variable.name) + headroom)
        for kind in model.protocol.kinds
        for variable in kind.variables
        if is_nat(variable.type)
    )
    longest = max((len(link.queue) for state in trace.states for link in state.links), default=0)
    try:
        caps = compute_caps(model.protocol, model.sizes, (*bounds, *fit_input_bounds(trace)))
    except SpecError:
        return trace
    bounded = replace(model, caps=caps, channel=max(longest, 1) + headroom)
    return replace(trace, model=bounded) if _fits(bounded, trace) else trace


def _find_largest_value(trace: Trace, kind: str, variable: str) -> int:
    model = trace.model
    place = model.variable_index[kind, variable]
    initially = model.kinds[kind].variable(variable).initial
    values = [p.values[place] for state in trace.states for p in state.processes[model.kind_index[kind]]]
    flat = [entry for value in values for entry in (value if isinstance(value, tuple) else (value,))]
    return max(int(entry or 0) for entry in (*flat, initially))


def _fits(model: Model, trace: Trace) -> bool:
    """Return whether every step of `trace` stays within the bounds of `model`."""
    states = trace.states
    return all(step in attempt_step(model, state, step.step) for state, step in zip(states, trace.steps, strict=False))
