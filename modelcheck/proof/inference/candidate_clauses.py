"""Encode candidates for the SAT solver, both as hypotheses and as violations after a step or in the initial state.

The numbers and message positions that witness a violation are Skolem constants shared by all clauses, because the query
only asks whether some clause is violated. Within one clause, each witness has its own constant.
"""

from __future__ import annotations

from collections.abc import Iterable, Iterator, Mapping
from dataclasses import dataclass, field, replace
from itertools import permutations, product

from oneleader.modelcheck.proof.encode.claims import Claim
from oneleader.modelcheck.proof.encode.expressions import Scope, encode_condition, quantify_with_expansion
from oneleader.modelcheck.proof.encode.instantiation import Numbers, instantiate_numbers
from oneleader.modelcheck.proof.encode.logic import (
    NUMBER,
    POSITION,
    Term,
    apply,
    conjunction,
    equal,
    less,
    negation,
    rebuild,
    subterms,
    unfold_definitions,
)
from oneleader.modelcheck.proof.encode.propositional import TRUE_LITERAL, Clause, CnfBuilder, define_exact_quorums
from oneleader.modelcheck.proof.encode.propositional import define_abstract_quorums as intersecting
from oneleader.modelcheck.proof.encode.setting import Setting, View, fresh_variable
from oneleader.modelcheck.proof.encode.units import SymbolDefinition
from oneleader.modelcheck.proof.encode.values import coerce_to_type, encode_columns, from_constant
from oneleader.modelcheck.proof.inference.atom import Atom, Filling, MessagePattern
from oneleader.modelcheck.proof.inference.candidates import Candidate, rename_variables
from oneleader.spec.protocol import Local
from oneleader.spec.types import ProcessType

Values = tuple[Term, ...]
WitnessCounts = tuple[int, int]
"""The counts of shared number constants and shared position constants that are in use."""
NO_WITNESSES: WitnessCounts = (0, 0)

MAX_CLAUSE_NUMBERS = 2
"""The first shared constants, up to this count, stand for a clause's own number variables."""


def shared_constant(sort: str, index: int) -> Term:
    return apply(f"some.{sort}.{index}", sort)


class AtomTable:
    """A cache of the keys and witness counts of atoms."""

    def __init__(self, setting: Setting, view: View) -> None:
        self._setting = setting
        self._view = view
        self._meanings = define_exact_quorums(setting)
        self._keys: dict[int, tuple[Atom, str]] = {}  # Holding the atom prevents the reuse of its `id`.
        self._opens: dict[str, WitnessCounts] = {}

    def key(self, atom: Atom) -> str:
        """Return a key for an atom that ignores the names of its variables."""
        cached = self._keys.get(id(atom))
        if cached is None:
            cached = self._keys[id(atom)] = atom, _compute_key(atom)
        return cached[1]

    def count_witnesses(self, atom: Atom) -> WitnessCounts:
        """Return how many numbers and how many positions an atom quantifies existentially."""
        key = self.key(atom)
        cached = self._opens.get(key)
        if cached is None:
            cached = self._opens[key] = self._count_witnesses(atom)
        return cached

    def _count_witnesses(self, atom: Atom) -> WitnessCounts:
        values: dict[Local, Term] = {}
        for local in atom.variables:
            if isinstance(local.type, ProcessType):
                everyone = self._setting.processes[local.type.kind]
                values[local] = everyone[len(values) % len(everyone)]
            else:
                values[local] = shared_constant(NUMBER, len(values))
        witnesses: set[Term] = set()

        def make_witness(sort: str, index: int) -> Term:
            witnesses.add(witness := apply(f"one.{sort}.{index}", sort))
            return witness

        formula = unfold_definitions(encode_atom(self._setting, atom, self._view, values), self._meanings)
        instantiate_numbers(formula, {NUMBER: (), POSITION: ()}, make_witness, True)
        return sum(witness.sort == NUMBER for witness in witnesses), sum(
            witness.sort == POSITION for witness in witnesses
        )

    def witness_offsets(self, candidate: Candidate) -> list[WitnessCounts]:
        """Return the witnesses in use before each literal of a violated clause, followed by the total."""
        offsets = [(min(len(candidate.shape.numbers), MAX_CLAUSE_NUMBERS), 0)]
        for atom, sign in candidate.parts:
            more = NO_WITNESSES if sign else self.count_witnesses(atom)  # a violation makes negated atoms true
            offsets.append((offsets[-1][0] + more[0], offsets[-1][1] + more[1]))
        return offsets


def _compute_key(atom: Atom) -> str:
    names = {
        local: replace(local, identity=-1 - at, name="_") for at, local in enumerate(dict.fromkeys(atom.variables))
    }
    return repr(rename_variables(atom.expression, names))


def iter_process_assignments(setting: Setting, candidate: Candidate) -> Iterator[dict[Local, Term]]:
    """Yield every assignment of distinct processes to the process variables of a clause."""
    kinds: dict[str, list[Local]] = {}
    for local in candidate.used:
        if isinstance(local.type, ProcessType):
            kinds.setdefault(local.type.kind, []).append(local)
    ranges = [permutations(setting.processes[kind], len(locals)) for kind, locals in kinds.items()]
    whole = [local for locals in kinds.values() for local in locals]
    for chosen in product(*ranges):
        yield dict(zip(whole, (process for part in chosen for process in part), strict=True))


# Formulas ------------------------------------------------------------------------------------------------------------


class LiteralEncoder:
    """An encoder from formulas to SAT literals, which unfolds definitions and instantiates quantifiers."""

    def __init__(self, setting: Setting, numbers: Numbers, any_quorums: bool) -> None:
        self.setting = setting
        self.numbers = numbers
        self.supposed = 0
        self.clauses = CnfBuilder(setting)
        self.meanings = define_exact_quorums(setting)
        if any_quorums:
            self.meanings, axioms = intersecting(setting)
            for axiom in axioms:
                self.clauses.require(axiom)

    def eliminate_quantifiers(self, formula: Term, asserted: bool, taken: WitnessCounts = NO_WITNESSES) -> Term:
        """Eliminate quantifiers and defined symbols from a goal, or from its negation if `asserted` is false.

        Existential witnesses are shared constants that are not yet `taken`.
        """
        counts = dict(zip((NUMBER, POSITION), taken, strict=True))
        known: dict[tuple[str, int], Term] = {}

        def next_shared(sort: str, index: int) -> Term:
            if (sort, index) not in known:
                known[sort, index] = shared_constant(sort, counts[sort])
                counts[sort] += 1
            return known[sort, index]

        return instantiate_numbers(unfold_definitions(formula, self.meanings), self.numbers, next_shared, asserted)

    def hypothesis(self, formula: Term) -> Term:
        """Instantiate a hypothesis, with fresh witnesses that are separate from those of the goals."""
        self.supposed += 1
        own = self.supposed
        spelled = unfold_definitions(formula, self.meanings)
        return instantiate_numbers(spelled, self.numbers, lambda sort, i: apply(f"other.{sort}.{own}.{i}", sort), True)

    def encode_violation(self, formula: Term) -> int:
        """Return the literal that is true if `formula` is false."""
        return self.clauses.literal(self.eliminate_quantifiers(formula, False))


class Literals:
    """The SAT literals of atoms in one state. Atoms that differ only in variable names share a `key` and a literal."""

    def __init__(self, making: LiteralEncoder, view: View) -> None:
        self.making = making
        self.view = view
        self._known: dict[tuple[str, bool, WitnessCounts], dict[Values, int]] = {}
        self._supposed: dict[tuple[str, bool], dict[Values, int]] = {}
        self._denied: dict[tuple[str, Values], int] = {}

    def of(self, key: str, atom: Atom, values: Values, asserted: bool, taken: WitnessCounts = NO_WITNESSES) -> int:
        """Return the literal that an atom is true, or that it is false if `asserted` is false."""
        table = self._known.setdefault((key, asserted, taken), {})
        literal = table.get(values)
        if literal is None:
            formula = encode_atom(self.making.setting, atom, self.view, dict(zip(atom.variables, values, strict=True)))
            literal = table[values] = self.making.clauses.literal(
                self.making.eliminate_quantifiers(formula, asserted, taken)
            )
        return literal

    def denial(self, key: str, atom: Atom, values: Values) -> int:
        """Return a literal that can be true only if an existential atom has no witness."""
        literal = self._denied.get((key, values))
        if literal is None:
            clauses = self.making.clauses
            literal = self._denied[key, values] = clauses.fresh()
            clauses.add(-literal, self.of(key, atom, values, False))
        return literal

    def supposed(self, key: str, atom: Atom, values: Values, asserted: bool, is_existential: bool) -> int:
        """Return the literal that an atom is true (or false), for use in a hypothesis.

        If the atom `is_existential` and is asserted, its witness is not one of the shared constants. Its literal is
        then constrained only by the atom's `denial`, so denials must be created first.
        """
        table = self.supposed_table(key, asserted)
        literal = table.get(values)
        if literal is None:
            if asserted and is_existential:
                literal = self.making.clauses.fresh()
                if (key, values) in self._denied:
                    self.making.clauses.add(-literal, -self._denied[key, values])
            else:
                literal = self.of(key, atom, values, asserted)
            table[values] = literal
        return literal

    def supposed_table(self, key: str, asserted: bool) -> dict[Values, int]:
        """Return the cache of hypothesis literals for an atom, for use in hot loops."""
        return self._supposed.setdefault((key, asserted), {})


@dataclass
class PostState:
    """The state after a step, or the initial state.

    `touched` holds the atoms that the step changes and `literals` their new literals. Both cover only the first `known`
    ground atoms.
    """

    changes: Mapping[str, SymbolDefinition] | None
    start: Literals | None
    literals: dict[tuple[int, bool], int] = field(default_factory=dict)
    touched: dict[int, None] = field(default_factory=dict)
    known: int = 0


class Violations:
    """The ground instances of candidates that may be violated, for every choice of processes, over shared numbers."""

    def __init__(
        self, making: LiteralEncoder, candidates: tuple[Candidate | Claim, ...], table: AtomTable, before: View
    ) -> None:
        self.making = making
        self.before = before
        self.then = Literals(making, before)
        self.claims = {owner: entry for owner, entry in enumerate(candidates) if isinstance(entry, Claim)}
        self.instances: list[tuple[int, tuple[tuple[int, bool], ...]]] = []
        """For each instance, the index of its candidate and its literals as (ground atom index, polarity)."""
        self.placed: list[tuple[str, Atom, Values, WitnessCounts]] = []
        """The ground atoms, each with the witnesses that earlier literals of its clause use."""
        self.opens: list[bool] = []
        self.inside: list[list[int]] = []
        """For each ground atom, the instances that contain it."""
        self.formulas: list[Term] = []
        self._table = table
        self._numbers: dict[tuple[str, Values, WitnessCounts], int] = {}
        for owner, candidate in enumerate(candidates):
            if not isinstance(candidate, Claim):
                self.place(owner, candidate)
        self.supposed = {owner: claim.holds(before) for owner, claim in self.claims.items()}
        self._reads: dict[Term, frozenset[str]] = {}

    def place(self, owner: int, candidate: Candidate) -> range:
        """Add the instances of a clause and return their indices."""
        setting, table = self.making.setting, self._table
        began = len(self.instances)
        bound = tuple(shared_constant(NUMBER, index) for index in range(MAX_CLAUSE_NUMBERS))
        fixed = dict(zip(candidate.shape.numbers, bound, strict=False))
        parts = []
        for (atom, sign), taken in zip(candidate.parts, table.witness_offsets(candidate), strict=False):
            opens = table.count_witnesses(atom) != NO_WITNESSES
            parts.append((table.key(atom), atom, sign, taken if opens and not sign else NO_WITNESSES, opens))
        for choice in iter_process_assignments(setting, candidate):
            values = {**choice, **fixed}
            literals = []
            for key, atom, sign, taken, opens in parts:
                chosen = tuple([values[local] for local in atom.variables])
                number = self._numbers.setdefault((key, chosen, taken), len(self._numbers))
                if number == len(self.placed):
                    self.placed.append((key, atom, chosen, taken))
                    self.opens.append(opens)
                    self.inside.append([])
                    of = dict(zip(atom.variables, chosen, strict=True))
                    self.formulas.append(encode_atom(setting, atom, self.before, of))
                self.inside[number].append(len(self.instances))
                literals.append((number, sign))
            self.instances.append((owner, tuple(literals)))
        return range(began, len(self.instances))

    def reads(self, formula: Term) -> frozenset[str]:
        """Return the symbols that occur in a formula."""
        symbols = self._reads.get(formula)
        if symbols is None:
            names = (part.name for part in subterms(formula) if part.operator == "apply")
            symbols = self._reads[formula] = frozenset(names)
        return symbols

    def initial_state(self, start: View) -> PostState:
        """Return the initial state."""
        return PostState(None, Literals(self.making, start))

    def after(self, changes: Mapping[str, SymbolDefinition]) -> PostState:
        """Return the state after a step."""
        return PostState(changes, None)

    def broken(self, after: PostState) -> dict[int, list[int]]:
        """Map each candidate that may be violated in `after` to literals whose disjunction means that it is."""
        making = self.making
        violations: dict[int, list[int]] = {}
        if after.changes is None:
            assert after.start is not None
            for owner, claim in self.claims.items():
                violations[owner] = [making.encode_violation(claim.holds(after.start.view))]
            return violations | self.encode_instance_violations(after, range(len(self.instances)))
        names = frozenset(after.changes)
        for owner, formula in self.supposed.items():
            if names & self.reads(formula) and (changed := _apply_step(formula, after.changes)) is not formula:
                violations[owner] = [making.encode_violation(changed)]
        self._update_changed_atoms(after)
        touched = {index: None for number in after.touched for index in self.inside[number]}
        return violations | self.encode_instance_violations(after, touched)

    def encode_instance_violations(self, after: PostState, indices: Iterable[int]) -> dict[int, list[int]]:
        """Return the violation literals of the given instances, grouped by candidate."""
        self._update_changed_atoms(after)
        violations: dict[int, list[int]] = {}
        for index in indices:
            owner, literals = self.instances[index]
            if after.changes is not None and not any(number in after.touched for number, _ in literals):
                continue  # An unchanged instance holds by hypothesis.
            violation = self.making.clauses.all_of(
                self._literal_after(after, number, not sign) for number, sign in literals
            )
            if violation != -TRUE_LITERAL:
                violations.setdefault(owner, []).append(violation)
        return violations

    def _update_changed_atoms(self, after: PostState) -> None:
        """Record in `after` which atoms the step changes."""
        if after.changes is None:
            return
        names = frozenset(after.changes)
        for number in range(after.known, len(self.formulas)):
            formula = self.formulas[number]
            if not names & self.reads(formula) or (changed := _apply_step(formula, after.changes)) is formula:
                continue
            for asserted in (True, False):
                new = self.making.clauses.literal(
                    self.making.eliminate_quantifiers(changed, asserted, self.placed[number][-1])
                )
                if new != self._literal(self.then, number, asserted):
                    after.literals[number, asserted] = new
                    after.touched[number] = None
        after.known = len(self.formulas)

    def _literal_after(self, after: PostState, number: int, asserted: bool) -> int:
        """Return the literal that an atom is true (or false) in `after`."""
        if after.start is not None:
            return self._literal(after.start, number, asserted)
        return after.literals.get((number, asserted)) or self._unchanged_literal(number, asserted)

    def _literal(self, literals: Literals, number: int, asserted: bool) -> int:
        key, atom, values, taken = self.placed[number]
        return literals.of(key, atom, values, asserted, taken)

    def _unchanged_literal(self, number: int, asserted: bool) -> int:
        """Return the literal that an atom which the step does not change is true (or false)."""
        key, atom, values, taken = self.placed[number]
        if self.opens[number] and not asserted:
            return self.then.denial(key, atom, values)
        return self.then.of(key, atom, values, asserted, taken)


def _apply_step(formula: Term, changes: Mapping[str, SymbolDefinition]) -> Term:
    """Rewrite a formula about the post-state of a step as a formula about its pre-state."""
    cache: dict[Term, Term] = {}

    def rewrite(part: Term) -> Term:
        result = cache.get(part)
        if result is None:
            arguments = tuple(map(rewrite, part.arguments))
            changed = changes.get(part.name) if part.operator == "apply" else None
            result = cache[part] = changed.at(arguments) if changed is not None else rebuild(part, arguments)
        return result

    return rewrite(formula)


def encode_atom(setting: Setting, atom: Atom, view: View, values: Mapping[Local, Term]) -> Term:
    """Encode an atom for one assignment of its variables."""
    carried = atom.carried
    if carried is None:
        return encode_condition(
            atom.expression, Scope(setting, view, None, {local.identity: values[local] for local in atom.variables})
        )
    message = setting.messages[carried.message]
    sender = values[carried.sender] if carried.sender is not None else None
    receiver = values[carried.receiver] if carried.receiver is not None else None
    if sender is None and receiver is not None:
        return setting.some(message.sender, lambda p: _encode_in_flight(setting, carried, view, values, (p, receiver)))
    assert sender is not None
    if receiver is None:
        return setting.some(message.receiver, lambda p: _encode_in_flight(setting, carried, view, values, (sender, p)))
    return _encode_in_flight(setting, carried, view, values, (sender, receiver))


def _encode_in_flight(
    setting: Setting, carried: MessagePattern, view: View, values: Mapping[Local, Term], ends: tuple[Term, Term]
) -> Term:
    """Encode that a message matching `carried` is in flight between `ends`, the sender and the receiver.

    If the pattern has a `later` message, that one must be on the same link too.
    """
    place = fresh_variable("k", POSITION)
    arguments, opened = _encode_arguments(setting, carried.message, carried.pattern, values)
    at = (place,) if setting.has_positions else ()
    sent = view(f"sent/{carried.message}", (*ends, *at, *arguments))
    if carried.later is not None:
        # Each message's arguments get their own quantifier, so they are instantiated per message and not per pair.
        behind = fresh_variable("k", POSITION)
        more, also = _encode_arguments(setting, *carried.later, values)
        apart = negation(equal(place, behind)) if carried.is_beside else less(place, behind)
        ahead = quantify_with_expansion(setting, tuple(opened), sent, False)
        other = quantify_with_expansion(
            setting, tuple(also), view(f"sent/{carried.later[0]}", (*ends, behind, *more)), False
        )
        return quantify_with_expansion(setting, (place, behind), conjunction((ahead, other, apart)), False)
    return quantify_with_expansion(setting, (*at, *opened), sent, False)


def _encode_arguments(
    setting: Setting, name: str, pattern: tuple[Filling, ...], values: Mapping[Local, Term]
) -> tuple[list[Term], list[Term]]:
    """Return the argument terms of a message pattern, and those among them that are wildcards."""
    arguments: list[Term] = []
    wildcards: list[Term] = []
    for filling, (parameter, of) in zip(pattern, setting.messages[name].parameters, strict=True):
        if filling is None:
            free = [fresh_variable(parameter, sort) for sort in setting.columns(of)]
            wildcards += free
            arguments += free
        else:
            value = values[filling] if isinstance(filling, Local) else from_constant(filling.value, filling.type)
            arguments += encode_columns(setting, coerce_to_type(value, of), of)
    return arguments, wildcards


def hypotheses(
    making: LiteralEncoder, candidate: Candidate | Claim, literals: Literals, table: AtomTable
) -> Iterator[Clause]:
    """Yield the SAT clauses of a candidate, instantiated as a hypothesis."""
    if isinstance(candidate, Claim):
        yield from making.clauses.clauses_of(making.hypothesis(candidate.holds(literals.view)))
        return
    processes = [local for local in candidate.used if isinstance(local.type, ProcessType)]
    numbers = [local for local in candidate.used if local in candidate.shape.numbers]
    place = {local: at for at, local in enumerate((*processes, *numbers))}
    parts = []
    for atom, sign in candidate.parts:
        key, places = table.key(atom), [place[local] for local in atom.variables]
        known = literals.supposed_table(key, sign)
        parts.append((key, atom, sign, places, table.count_witnesses(atom) != NO_WITNESSES, known))
    for choice in iter_process_assignments(making.setting, candidate):
        chosen = tuple(choice[local] for local in processes)
        for more in product(making.numbers[NUMBER], repeat=len(numbers)):
            whole = (*chosen, *more)
            clause = []
            for key, atom, sign, places, opens, known in parts:
                values = tuple([whole[at] for at in places])
                literal = known.get(values)
                if literal is None:
                    literal = literals.supposed(key, atom, values, sign, opens)
                if literal == TRUE_LITERAL:
                    break
                clause.append(literal)
            else:
                yield tuple(clause)
