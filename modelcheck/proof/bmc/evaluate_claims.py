"""Evaluate claims in concrete states, and explain their violations."""

from collections.abc import Iterator, Sequence
from functools import cached_property, lru_cache, partial
from itertools import product
from weakref import WeakKeyDictionary

from oneleader.modelcheck.proof.bmc.unroll import iter_relation_entries
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.grounding.concrete_states import (
    Raw,
    evaluate_ground_term,
    state_to_cells,
)
from oneleader.modelcheck.proof.trusted.encode.grounding.fixed_size import BEFORE, Entry, Grounder, cell_name
from oneleader.modelcheck.proof.trusted.encode.logic import Term, conjunction, disjunction, equal, rebuild, subterms
from oneleader.modelcheck.proof.trusted.encode.obligations import Invariant
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view, is_link_end_symbol
from oneleader.modelcheck.semantics.model import Name, State, Successor
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    CheckedProperty,
    is_hit_in_state,
    is_hit_in_step,
    list_checked_properties,
)
from oneleader.modelcheck.traces.explain import explain, explain_failure, explain_standard
from oneleader.modelcheck.traces.trace import Violation
from oneleader.spec.protocol import Property, PropertyKind

_ground_formulas: WeakKeyDictionary[StatePredicate, tuple[Term, tuple[str, ...]]] = WeakKeyDictionary()
"""Each claim's ground formula, and the names of the cells and relations in it.

A claim belongs to one setting, so all evaluators can share them."""


class ClaimEvaluator:
    """Evaluates claims with the reference semantics if it knows them, and otherwise with their formulas."""

    def __init__(self, setting: Setting, invariant: Invariant) -> None:
        self.setting = setting
        self.model = setting.model
        self.claims = invariant.claims
        self._trial_order = list(self.claims)
        """The claims that were false most recently come first, because similar states violate the same claims."""
        self.speller = Grounder(setting)
        self._results: dict[object, bool] = {}
        self._encode_state = lru_cache(maxsize=2)(partial(_encode_state, setting, self.speller))

    @cached_property
    def standard(self) -> dict[str, CheckedProperty]:
        return {
            item.name: item
            for item in list_checked_properties(self.model)
            if item.declared is None and not item.in_step
        }

    def holds(self, claim: StatePredicate, state: State) -> bool:
        if claim.expression is not None:
            item = CheckedProperty(claim.name, True, False, as_property(claim))
            return not is_hit_in_state(self.model, item, state)
        if claim.name in self.standard:
            return not is_hit_in_state(self.model, self.standard[claim.name], state)
        return self._formula_holds(claim, state)

    def has_invariant(self, state: State) -> bool:
        for index, claim in enumerate(self._trial_order):
            if not self.holds(claim, state):
                self._trial_order.insert(0, self._trial_order.pop(index))
                return False
        return True

    def find_violated_claim(self, before: State, after: Successor, properties: Sequence[StatePredicate]) -> str | None:
        """Return the name of what a step violates (`failure`, a step property, a clause or a property), or None."""
        if after.state is None:
            return FAILURE
        for item in list_checked_properties(self.model):
            if item.in_step and item.declared is not None and is_hit_in_step(self.model, item, before, after.state):
                return item.name
        claims = (*self.claims, *properties)
        return next((claim.name for claim in claims if not self.holds(claim, after.state)), None)

    def explain_violation(
        self, name: str, states: Sequence[State], last: Successor | None, claims: Sequence[StatePredicate]
    ) -> Violation:
        """Explain why the claim `name` is false at the end of `states`."""
        if last is not None and last.failure is not None:
            return explain_failure(self.model, last.failure)
        for item in list_checked_properties(self.model):
            if item.name == name and item.in_step and item.declared is not None:
                return explain(self.model, item.declared, *states[-2:])
        if name in self.standard:
            return explain_standard(self.model, name, states[-1])
        claim = next(claim for claim in (*self.claims, *claims) if claim.name == name)
        if claim.expression is not None:
            return explain(self.model, as_property(claim), states[-1])
        return Violation(name, claim.text, (f"`{claim.text}` is false",))

    def _formula_holds(self, claim: StatePredicate, state: State) -> bool:
        """Evaluate a claim's formula, unless its value is known from a state that agrees on all that it reads."""
        if claim not in _ground_formulas:
            formula = self.speller.ground(claim.holds(base_view(self.setting)))
            names = tuple({part.name for part in subterms(formula) if part.operator == "apply"})
            _ground_formulas[claim] = formula, names
        formula, names = _ground_formulas[claim]
        entries, cells = self._encode_state(state)
        key = formula, state.links, *(tuple(entries[name]) if name in entries else cells.get(name) for name in names)
        if key not in self._results:
            self._results[key] = self._evaluate(formula, state)
        return self._results[key]

    def _evaluate(self, formula: Term, state: State) -> bool:
        entries, cells = self._encode_state(state)
        formula = self.speller.without_quantifiers(formula, entries)
        ends = {(link.sender, link.receiver): len(link.queue) for link in state.links}

        def read(name: str, _: str) -> Raw:
            if is_link_end_symbol(name):
                symbol, _, places = name.partition(BEFORE)
                (_, sender_kind, receiver_kind), (sender, receiver) = symbol.split("/"), map(int, places.split("/")[1:])
                return ends.get((Name(sender_kind, sender), Name(receiver_kind, receiver)), 0)
            return cells[name]

        return bool(evaluate_ground_term(_expand_relations(formula, entries), read))


def _encode_state(setting: Setting, speller: Grounder, state: State) -> tuple[dict[str, list[Entry]], dict[str, Raw]]:
    """Return the entries of a state's relations, and the values of its cells."""
    cells = {cell_name(symbol, BEFORE, places): raw for (symbol, places), raw in state_to_cells(setting, state).items()}
    return entries_by_relation(setting, speller, state), cells


def as_property(claim: StatePredicate) -> Property:
    """Convert a clause to a property, as if the spec had declared it."""
    assert claim.expression is not None
    return Property(PropertyKind.INVARIANT, claim.name, claim.text, claim.about, claim.expression)


def entries_by_relation(setting: Setting, speller: Grounder, state: State) -> dict[str, list[Entry]]:
    """Return the entries of every relation in `state`, including the empty relations."""
    by_relation: dict[str, list[Entry]] = {}
    for name in relation_names(setting):
        by_relation[name] = []
    for name, entry in iter_relation_entries(setting, state, 0):
        by_relation[name].append(entry)
    return by_relation


def relation_names(setting: Setting) -> Iterator[str]:
    for message in setting.protocol.messages:
        ranges = range(len(setting.processes[message.sender])), range(len(setting.processes[message.receiver]))
        for places in product(*ranges):
            yield cell_name(f"sent/{message.name}", BEFORE, places)
    if setting.protocol.leader is not None:
        for index in range(len(setting.processes[setting.protocol.leader.kind])):
            yield cell_name("led", BEFORE, (index,))


def _expand_relations(term: Term, entries: dict[str, list[Entry]]) -> Term:
    """Replace each application of a relation with a disjunction over its entries."""
    if not term.arguments:
        return term if term.name not in entries else disjunction(entry.present for entry in entries[term.name])
    arguments = tuple(_expand_relations(argument, entries) for argument in term.arguments)
    if term.operator == "apply" and term.name in entries:
        return disjunction(
            conjunction(equal(value, column) for value, column in zip(arguments, entry.columns, strict=True))
            for entry in entries[term.name]
        )
    return rebuild(term, arguments)
