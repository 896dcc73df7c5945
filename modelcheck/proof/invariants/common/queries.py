"""Query a small world for steps that violate a goal although some parts of an invariant hold."""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from oneleader.modelcheck.proof.invariants.common.clause_source import ClauseSource, InvariantPart
from oneleader.modelcheck.proof.invariants.common.small_state import State, quantify_over_self
from oneleader.modelcheck.proof.invariants.common.small_world import SmallWorld, Truths
from oneleader.modelcheck.proof.invariants.printing.clause_text import candidate_to_expression
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate
from oneleader.modelcheck.proof.trusted.encode.claims import claim_from_expression, encode_unchanged
from oneleader.modelcheck.proof.trusted.encode.logic import disjunction, subterms
from oneleader.modelcheck.proof.trusted.encode.obligations import list_state_properties, list_step_goals
from oneleader.modelcheck.proof.trusted.encode.setting import base_view
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.immutable import immutable


@immutable
class Goal:
    """A property that the invariant must imply."""

    name: str


type ProofGoal = InvariantPart | Goal
ANY_STATE = ""
"""Used in place of a step name for a goal about states."""


class WorldQueries:
    """A small world, with a cache of the literals that have been queried in it. Only clauses need a `source`."""

    def __init__(self, world: SmallWorld, source: ClauseSource | None = None) -> None:
        self.world, self._source = world, source
        self.before, self.after = State(world, world.before), State(world, world.after)
        if source is not None:
            source.prepare(self.before)
            source.prepare(self.after)
        self._properties = {claim.name: claim for claim in list_state_properties(world.setting)}
        self._of_steps = {claim.name: claim for claim in list_step_goals(world.setting)}
        self._supposed: dict[InvariantPart, int] = {}
        self._broken: dict[InvariantPart, int] = {}
        self._read_symbols: dict[InvariantPart, frozenset[str]] = {}
        self._cores: dict[tuple[int, ...], list[set[int]]] = {}
        """The unsat cores found for each violation. Refuting one again can take as long as the first time."""

    def iter_violations(self, aim: ProofGoal) -> Iterator[tuple[int, str, list[int]]]:
        """Yield the index and name of each relevant step, with the assumptions under which it violates `aim`.

        A goal about states needs no step, so it yields a single entry with the index 0 and the name `ANY_STATE`.
        """
        world = self.world
        if isinstance(aim, Goal) and aim.name in self._properties:
            yield 0, ANY_STATE, [-self._holds(aim.name, self.before, is_asked=True)]
            return
        if isinstance(aim, Lemma) and aim.is_assumed:
            return
        if not isinstance(aim, Goal) and aim not in self._read_symbols:
            self._read_symbols[aim] = self._reads(aim)
        for at, step in enumerate(world.steps):
            if not isinstance(aim, Goal):
                if step.changes is None or step.changes & self._read_symbols[aim]:
                    yield at, step.name, [step.taken, -step.fails, self.broken(aim)]
            elif aim.name == FAILURE:
                yield at, step.name, [step.taken, step.fails]
            elif read := self._of_steps[aim.name].reads & (step.changes or frozenset()):
                satisfied = self._of_steps[aim.name].holds(world.before, world.after)
                satisfied = disjunction((satisfied, encode_unchanged(world.setting, read, world.before, world.after)))
                yield at, step.name, [step.taken, -step.fails, -world.literal(satisfied)]

    def core(self, wrong: list[int], supposed: Iterable[InvariantPart]) -> set[InvariantPart] | None:
        """Return the parts in an unsat core that rules out the violation, or None if all of them do not suffice."""
        parts = {self._selector(hypothesis): hypothesis for hypothesis in supposed}
        known = self._cores.setdefault(tuple(wrong), [])
        core = next((item for item in reversed(known) if item <= parts.keys()), None)
        if core is None and (core := self.world.core([*wrong, *parts])) is not None:
            core &= parts.keys()
            known.append(core)
        return None if core is None else {parts[member] for member in core}

    def broken(self, part: InvariantPart) -> int:
        """Return the literal that a part is false after the step."""
        if part not in self._broken:
            self._broken[part] = -self._holds(part, self.after, is_asked=True)
        return self._broken[part]

    def is_broken(self, part: InvariantPart, model: Truths) -> bool:
        """Return whether a part is violated in `model`. The part must have been encoded before the model was found."""
        return bool(model[abs(self._broken[part])] == (self._broken[part] > 0))

    def _selector(self, part: InvariantPart) -> int:
        if part not in self._supposed:
            self._supposed[part] = self.world.clauses.fresh()
            self.world.clauses.add(-self._supposed[part], self._holds(part, self.before, is_asked=False))
        return self._supposed[part]

    def _holds(self, part: InvariantPart, state: State, *, is_asked: bool) -> int:
        """Return the literal that a part holds in a state, as a goal if `is_asked` and otherwise as a hypothesis.

        The processes in `SmallWorld.further` are exempt from hypotheses that supply an existential witness
        (`Lemma.has_origin`), and from goals that may need one (properties with an expression, and `Lemma.is_deep`).
        """
        if isinstance(part, str):
            claim = self._properties[part]
            if is_asked and claim.expression is not None:
                return state.among_the_nearest(quantify_over_self(claim.expression, claim.about))
            return self.world.literal(claim.holds(state.view))
        if not isinstance(part, Lemma):
            assert self._source is not None
            return self._source.encode(part, state)
        is_spared = part.is_deep if is_asked else part.has_origin
        return state.among_the_nearest(part.expression) if is_spared else state.literal(part.expression)

    def _reads(self, part: InvariantPart) -> frozenset[str]:
        setting = self.world.setting
        if isinstance(part, str):
            claim = self._properties[part]
        else:
            expression = (
                candidate_to_expression(setting.protocol, part) if isinstance(part, Candidate) else part.expression
            )
            claim = claim_from_expression(replace(setting, quantified=True), "", expression, None)
        return frozenset(term.name for term in subterms(claim.holds(base_view(setting))))
