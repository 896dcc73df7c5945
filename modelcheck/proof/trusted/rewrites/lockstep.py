"""Run a spec beside the rewriting of its vote counters, to check that a proof of one applies to the other.

Both forms receive the same random events, including messages that nobody has sent. For each step of the original, some
outcome of the ignored tests must give the same step in the rewriting, or make its proof fail: with a runtime error, or
by violating the counting lemma. The properties must then have the same values.
"""

from collections.abc import Iterator, Sequence
from functools import lru_cache
from itertools import product
from random import Random

from oneleader.modelcheck.proof.trusted.rewrites.counter_sets import Rewriting, rewrite_counters
from oneleader.modelcheck.semantics import handlers, reference
from oneleader.modelcheck.semantics.evaluate import build_property_scope, evaluate
from oneleader.modelcheck.semantics.initial_states import pick_given_values
from oneleader.modelcheck.semantics.model import Model, Name, Packet, ProcessState, State, Step, StepKind
from oneleader.modelcheck.semantics.random_runs import draw_value
from oneleader.modelcheck.semantics.timed import with_time
from oneleader.modelcheck.source_check.result import SourceMismatchError, report_mismatch
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.founders import assign_founders
from oneleader.spec.formatting.show import show_value
from oneleader.spec.instance import Caps
from oneleader.spec.protocol import Protocol

SIZES = (1, 2, 3, 4, 5)
EVENTS_PER_SIZE = 400
FORM_NAME = "the prover's rewriting of vote counters"

type Outcome = tuple[ProcessState, tuple[Packet, ...]] | None
"""The state and the messages of a process after a step, or None after a runtime error."""


@lru_cache(maxsize=8)
def compare_counter_rewriting(original: Protocol, rewriting: Rewriting) -> None:
    """Raise SourceMismatchError if the rewriting loses a step of the spec, or changes the value of a property."""
    rewritten, lemma = (rewrite_counters(original, rewriting, is_lemma=is_lemma) for is_lemma in (False, True))
    assert rewritten is not None
    counters = {(counter.kind, counter.variable) for counter in (*rewriting.sets, *rewriting.ignored)}
    forms = [original, rewritten, *([lemma] if rewriting.sets and lemma is not None else [])]
    rng = Random(0)
    for size in SIZES:
        _Walk([_build_model(form, size) for form in forms], counters, rng).run()


def _build_model(protocol: Protocol, size: int) -> Model:
    sizes = (size,) * len(protocol.kinds)
    timed = with_time(assign_founders(protocol, sizes), protocol.network, protocol.faults)
    return Model(timed, sizes, Caps({}, {}, 0), protocol.network, (), 1, given=pick_given_values(protocol, sizes))


class _Walk:
    """One run of the original model, of the rewritten one, and of that of the counting lemma, in this order."""

    def __init__(self, models: Sequence[Model], counters: set[tuple[str, str]], rng: Random) -> None:
        self._models = models
        self._original = models[0]
        self._counters = counters
        self._rng = rng
        self._names = [name for names in self._original.names for name in names]
        self._states = [{name: reference.process_at_first(model, name) for name in self._names} for model in models]

    def run(self) -> None:
        if not all(self._take(Step(StepKind.RESTART, name), name) for name in self._names):
            return
        counting = [name for name in self._names if any(kind == name.kind for kind, _ in self._counters)]
        for _ in range(EVENTS_PER_SIZE):
            name = self._rng.choice(self._names) if self._rng.random() < 0.2 else self._rng.choice(counting[:2])
            step = self._draw_step(name)
            if step is not None:
                self._take(step, name)

    def _draw_step(self, name: Name) -> Step | None:
        rng, model, state = self._rng, self._original, self._states[0][name]
        own = [handler.event for handler in model.protocol.handlers if handler.kind == name.kind]
        if not own or rng.random() < 0.01:
            return Step(rng.choice((StepKind.RESTART, StepKind.RESTART, StepKind.DISK_LOSS)), name)
        # Most other events start a new round of counting.
        event = rng.choices(own, [4 if isinstance(event, ir.OnMessage) else 1 for event in own])[0]
        if isinstance(event, ir.OnMessage):
            message = model.messages[event.message]
            sender = Name(message.sender, rng.randrange(model.size(message.sender)))
            fields = tuple(self._draw(type_, name, state) for _, type_ in message.parameters)
            return Step(StepKind.DELIVER, name, packet=Packet(message.name, sender, name, fields))
        if isinstance(event, ir.OnTimeout):
            is_armed = state.armed[model.timer_index[name.kind, event.timer]]
            return Step(StepKind.TIMEOUT, name, event.timer) if is_armed else None
        if isinstance(event, ir.OnStart):
            return None
        parameters = event.parameters if isinstance(event, ir.OnInput) else ()
        return Step(
            StepKind.INPUT, name, event.name, tuple(self._draw(local.type, name, state) for local in parameters)
        )

    def _draw(self, type_: types.Type, name: Name, state: ProcessState) -> types.Value:
        """Return a value of a type. Prefer numbers that the process holds, because guards compare fields to them."""
        rng, model = self._rng, self._original
        variables = zip(model.kinds[name.kind].variables, state.values, strict=True)
        held = [
            value
            for item, value in variables
            if item.type == type_ and isinstance(value, int) and (name.kind, item.name) not in self._counters
        ]

        def draw_number(range_: types.IntType | None) -> int:
            if range_ is not None:
                return rng.choice([*held, rng.randint(range_.low, range_.high)])
            number = rng.choice(held or [0])
            return number if rng.random() < 0.8 else max(number + rng.choice((-1, 1)), 0)

        return draw_value(model, type_, rng, draw_number, none_share=0.2)

    def _take(self, step: Step, name: Name) -> bool:
        """Take a step in all models, and return whether they can go on together."""
        before = [states[name] for states in self._states]
        reactions = _react(self._original, name, before[0], step)
        if not reactions:
            return False
        chosen, expected = self._rng.choice(list(reactions.items()))
        possible = [
            [_react(model, name, start, step).get(chosen, (start, ())) for start in self._decide(model, name, state)]
            for model, state in zip(self._models[1:], before[1:], strict=True)
        ]
        agreed = [] if expected is None else [expected[0]]
        for model, outcomes in zip(self._models[1:], possible, strict=True):
            same = next(
                (item for item in outcomes if item and expected and self._agree(model, name, item, expected)), None
            )
            if same is None and any(None in outcomes for outcomes in possible):
                return False
            if same is None:
                raise self._report_step(step, name, expected, model, outcomes[0])
            agreed.append(same[0])
        earlier = [self._to_state(index) for index in (0, 1)]
        for states, state in zip(self._states, agreed, strict=True):
            states[name] = state
        if agreed[:2] != before[:2]:
            self._compare_claims(earlier, name)
        return True

    def _decide(self, model: Model, name: Name, state: ProcessState) -> Iterator[ProcessState]:
        """Yield the state after each choice of arguments for the inputs that the rewriting has added."""
        known = {event.name for event in self._original.spontaneous[name.kind]}
        added = [event for event in model.spontaneous[name.kind] if event.name not in known]
        for values in product((False, True), repeat=len(added)):
            decided = state
            for event, value in zip(added, values, strict=True):
                decided = handlers.on_request(model, name, decided, event, (value,)).process or decided
            yield decided

    def _view(self, model: Model, name: Name, state: ProcessState) -> dict[str, str]:
        """Return the variables and timers that all models have, as text."""
        kind = self._original.kinds[name.kind]
        shared = (item for item in kind.variables if (name.kind, item.name) not in self._counters)
        view = {
            item.name: show_value(state.values[model.variable_index[name.kind, item.name]], item.type)
            for item in shared
        }
        return view | {timer.name: "armed" for timer, armed in zip(kind.timers, state.armed, strict=True) if armed}

    def _agree(self, model: Model, name: Name, outcome: Outcome, expected: Outcome) -> bool:
        assert outcome is not None and expected is not None
        return outcome[1] == expected[1] and self._view(model, name, outcome[0]) == self._view(
            self._original, name, expected[0]
        )

    def _to_state(self, index: int) -> State:
        processes = tuple(tuple(self._states[index][name] for name in names) for names in self._original.names)
        return State(processes, frozenset(), frozenset(), (), (), frozenset())

    def _compare_claims(self, earlier: Sequence[State], name: Name) -> None:
        """Compare the leader's token and the properties, for the process that has just taken a step."""
        sides = [(self._models[index], earlier[index], self._to_state(index)) for index in (0, 1)]
        protocol = self._original.protocol
        if protocol.leader is not None:
            tokens = [reference.get_leader_token(model, state, name) for model, _, state in sides]
            if tokens[0] != tokens[1]:
                raise self._report(protocol.leader.span.line, name, *(f"the token {token}" for token in tokens))
        for position, claim in enumerate(protocol.properties):
            if claim.about not in (None, name.kind):
                continue
            values = []
            for model, before, after in sides:
                now = before if claim.kind is ir.PropertyKind.STEP else after
                expression = model.protocol.properties[position].expression
                values.append(str(evaluate(expression, build_property_scope(model, now, name, after))).lower())
            if values[0] != values[1]:
                raise self._report(claim.span.line, name, *values)

    def _report_step(
        self, step: Step, name: Name, expected: Outcome, model: Model, actual: Outcome
    ) -> SourceMismatchError:
        def describe(of: Model, outcome: Outcome) -> str:
            if outcome is None:
                return "a runtime error"
            values = ", ".join(f"{key} = {value}" for key, value in self._view(of, name, outcome[0]).items())
            return f"{values}, sends {', '.join(packet.message for packet in outcome[1]) or 'nothing'}"

        candidates = _list_candidates(self._original, name, step)
        line = candidates[0][0].span.line if candidates else 1
        event = step.name or step.kind.value
        if step.packet is not None:
            event = f"{step.packet.message}{step.packet.arguments} from {step.packet.sender}"
        return self._report(line, name, describe(self._original, expected), describe(model, actual), event)

    def _report(self, line: int, name: Name, by_text: str, by_form: str, event: str = "") -> SourceMismatchError:
        state = [f"self = {name}" + (f", on {event}" if event else "")]
        for other, process in self._states[0].items():
            variables = zip(self._original.kinds[other.kind].variables, process.values, strict=True)
            state.append(
                f"{other}: " + ", ".join(f"{item.name} = {show_value(value, item.type)}" for item, value in variables)
            )
        return report_mismatch(self._original.protocol.source, line, by_text, by_form, state, FORM_NAME)


def _list_candidates(model: Model, name: Name, step: Step) -> list[handlers.Candidate]:
    if step.packet is not None:
        return handlers.match_receivers(model, step.packet)
    event: ir.Event = ir.OnTimeout(step.name) if step.kind is StepKind.TIMEOUT else ir.OnStart()
    if step.kind is StepKind.INPUT:
        event = next(item for item in model.spontaneous[name.kind] if item.name == step.name)
    return handlers.match_handlers(model, name, event, step.arguments)


def _react(model: Model, name: Name, state: ProcessState, step: Step) -> dict[tuple[Name, ...], Outcome]:
    """Return the outcome of a step for each choice of processes that its handler can make."""
    if step.kind in (StepKind.RESTART, StepKind.DISK_LOSS):
        state = reference.crash_process(
            model, model.kinds[name.kind], state, disk=step.kind is StepKind.DISK_LOSS, up=True
        )
    elif step.kind is StepKind.TIMEOUT:
        fired = model.timer_index[name.kind, step.name]
        state = state._replace(armed=tuple(armed and index != fired for index, armed in enumerate(state.armed)))
    outcomes: dict[tuple[Name, ...], Outcome] = {}
    for chosen, bound in reference.resolve_choices(model, name, state, _list_candidates(model, name, step)):
        after, sent, *_ = handlers.run_handlers(model, name, state, bound)
        outcomes[chosen] = None if after is None else (after, sent)
    return outcomes
