"""Generalize counterexamples to induction to the cheapest clauses of some shapes."""

from collections.abc import Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from itertools import islice, product

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.proof.invariants.common.atom import Sample, make_sample
from oneleader.modelcheck.proof.invariants.common.clause_source import (
    FIRST_SIZE,
    LARGER_SIZE,
    SINGLE_PROCESS,
    ClauseSource,
    InvariantPart,
    Rank,
)
from oneleader.modelcheck.proof.invariants.common.generalization import KnownRows, iter_bits, iter_hitting_sets, to_mask
from oneleader.modelcheck.proof.invariants.common.pair_tokens import mentions_past_leaders
from oneleader.modelcheck.proof.invariants.common.sampled_states import sample_initial_models, sample_reachable_states
from oneleader.modelcheck.proof.invariants.common.small_state import State
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.templates.grounding import EncodedShape, list_sampled_rows
from oneleader.modelcheck.proof.invariants.templates.quorum_lemmas import iter_quorum_lemmas
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate, Shape, build_shapes
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.transitions.clocks import clock_symbols
from oneleader.modelcheck.proof.trusted.parallel import map_distributed
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec.protocol import Compare, Constant, MessageQuantification, Protocol
from oneleader.spec.traversal import contains_node, find_nodes, walk_nodes
from oneleader.spec.types import IntType, is_number

SAMPLES_BY_SIZE = {1: 60, 2: 100, 3: 400, 4: 250, 5: 120}
LEMMA_SAMPLES = 80
"""The number of states per size that are used to refute quorum lemmas."""
SMALL_NUMBERS = range(5)
"""The numbers of every small world."""
CHEAP_COST = 2
"""The highest cost of a clause of the lowest rank. Each further unit of cost adds a rank."""
MAX_CLAUSES_PER_ROW = 6


class TemplateClauses(ClauseSource):
    """The clauses of a spec's shapes. Creating it samples states.

    Args:
        settings: The setting for each size.
        singletons: The kinds that have exactly one process.
        has_history: Whether clauses may mention past leaders.
        has_long_clauses: Add shapes with more literals and more variables.
        tolerates_loss: Omit clauses that assert that a message is in flight, so that the rest hold on any network.

    Raises:
        UnprovableError: The spec limits the delay of messages.
    """

    sizes = (FIRST_SIZE, SINGLE_PROCESS, 2, LARGER_SIZE)

    def __init__(
        self,
        settings: Mapping[int, Setting],
        singletons: frozenset[str],
        has_history: bool,
        run: RunContext = DEFAULT_RUN,
        *,
        has_long_clauses: bool,
        tolerates_loss: bool,
    ) -> None:
        first = settings[FIRST_SIZE]
        protocol = replace(first.protocol, network=first.network)  # The spec may declare another network.
        if protocol.clocks is not None and protocol.clocks.delay is not None:
            raise UnprovableError("a message `delay`", protocol.clocks.timing.span)
        self.templates = shapes = [
            replace(
                shape, atoms=tuple(a for a in shape.atoms if has_history or not mentions_past_leaders(a.expression))
            )
            for shape in build_shapes(protocol, singletons, has_long_clauses=has_long_clauses)
        ]
        self._trackers = {shape: _Tracker(shape, tolerates_loss) for shape in shapes if shape.atoms}
        self._encoded: dict[tuple[Shape, State], EncodedShape] = {}
        self._numbers = _list_numbers(protocol, clock_symbols(first))
        lemmas = [
            lemma
            for lemma in (iter_quorum_lemmas(protocol) if has_history else ())
            if not tolerates_loss or not contains_node(lemma.expression, MessageQuantification)
        ]

        def sample_size(size: int) -> tuple[int, list[set[int]], list[bool]]:
            samples = _sample_states(settings[size], SAMPLES_BY_SIZE[size])
            sizes = {kind: len(everyone) for kind, everyone in settings[size].processes.items()}
            led = [sample for sample in samples if sample.led]
            checked = led[:: len(led) // LEMMA_SAMPLES + 1]
            lemma_holds = [all(evaluate(lemma.expression, sample.scope) for sample in checked) for lemma in lemmas]
            return len(samples), [list_sampled_rows(shape, sizes, samples) for shape in self._trackers], lemma_holds

        cache_key = "sampled rows", settings, singletons, has_history, has_long_clauses, tolerates_loss
        results = map_distributed(sample_size, sorted(settings, reverse=True), run, cache_key)
        for _, rows, _ in results:
            self.restore(rows)
        self.sample_count = sum(count for count, _, _ in results)
        self.lemmas = [
            lemma for at, lemma in enumerate(lemmas) if all(lemma_holds[at] for _, _, lemma_holds in results)
        ]
        highest_cost = max((shape.longest + 2 * len(shape.numbers[:1]) + 1 for shape in shapes), default=0)
        self.ranks = [rank for rank in Rank if rank <= max(highest_cost - CHEAP_COST, Rank.JOINED)]

    def list_numbers(self, size: int) -> Sequence[int]:
        return self._numbers

    def weigh(self, part: InvariantPart) -> tuple[Rank, int, int, int]:
        if isinstance(part, Candidate):
            return Rank(max(part.cost - CHEAP_COST, 0)), part.cost, len(part.used), sum(part.literals)
        return Rank.NEAR if isinstance(part, str) else Rank.JOINED, 0, 0, 0

    def prepare(self, state: State) -> None:
        self._encoded |= {(shape, state): EncodedShape(shape, state) for shape in self._trackers}

    def encode(self, clause: Candidate, state: State) -> int:
        return self._encoded[clause.shape, state].encode(clause)

    def find_excluding_clauses(self, state: State, model: Truths, rank: Rank) -> list[Candidate]:
        problems = [
            (tracker, *problem)
            for shape, tracker in self._trackers.items()
            for problem in tracker.list_problems(self._encoded[shape, state].read_rows(model, has_renamings=False))
        ]
        for cost in range(1, rank + CHEAP_COST + 1):
            if clauses := [candidate for tracker, *problem in problems for candidate in tracker.solve(cost, *problem)]:
                return list(dict.fromkeys(clauses))
        return []

    def learn(self, state: State, model: Truths, *, is_deep: bool) -> None:
        self.restore([self._encoded[shape, state].read_rows(model, has_renamings=True) for shape in self._trackers])

    def add_sample(self, sample: Sample) -> None:
        sizes = {kind: len(processes) for kind, processes in sample.values.items()}
        self.restore([list_sampled_rows(shape, sizes, [sample]) for shape in self._trackers])

    def holds(self, clause: Candidate) -> bool:
        return self._trackers[clause.shape].known.holds(clause.literals)

    def save(self) -> object:
        return [tracker.known.rows for tracker in self._trackers.values()]

    def restore(self, saved: Sequence[Iterable[int]]) -> None:
        for tracker, rows in zip(self._trackers.values(), saved, strict=True):
            tracker.known.add(rows)


class _Tracker:
    """The known rows of one shape, and the ways in which a clause can bind its numbers."""

    def __init__(self, shape: Shape, tolerates_loss: bool) -> None:
        self.shape = shape
        self.known = KnownRows()
        atoms = list(enumerate(shape.atoms))
        self._existential = to_mask(2 * at for at, atom in atoms if atom.carried is not None)
        self._seeds: dict[int, int] = {}
        """For each mask of literals that bind the first few numbers, the mask of the literals that may join them."""
        for count in range(len(shape.numbers) + 1):
            bound = shape.numbers[:count]
            unbound = set(shape.numbers[count:])
            usable = [(at, atom) for at, atom in atoms if unbound.isdisjoint(atom.variables)]
            allowed = to_mask(2 * at + sign for at, _ in usable for sign in (0, 1))
            allowed &= ~self._existential if tolerates_loss else -1
            holders = [(at, atom) for at, atom in usable if atom.binds and not isinstance(atom.expression, Compare)]
            guards = [[2 * at + 1 for at, atom in holders if number in atom.variables] for number in bound]
            seeds = [to_mask(set(chosen)) for chosen in product(*guards)]
            if count == 1:  # An equation binds a number only so that the clause can assert something that holds it.
                equations = [at for at, atom in usable if atom.binds and isinstance(atom.expression, Compare)]
                seeds += [to_mask((2 * at + 1, 2 * other)) for at in equations for other, _ in holders]
            self._seeds |= {seed: allowed for seed in seeds if seed & allowed == seed}

    def list_problems(self, rows: Sequence[int]) -> list[tuple[int, int]]:
        """Return each seed that is false in a row of a state, with the other literals that are false in that row."""
        seeds = self._seeds.items()
        return list(dict.fromkeys((seed, allowed & ~row) for row in rows for seed, allowed in seeds if not seed & row))

    def solve(self, cost: int, seed: int, false: int) -> Iterator[Candidate]:
        """Yield clauses that consist of a seed and `false` literals, hold in the known rows, and have a given cost."""
        choices = None
        for has_existential in (False, True):
            size = cost - has_existential - seed.bit_count()
            allowed = false if has_existential else false & ~self._existential
            is_possible = (seed | false) & self._existential if has_existential else not seed & self._existential
            if is_possible and 0 <= size <= self.shape.longest - bool(seed):
                choices = choices or self.known.list_choices(seed, self._seeds[seed], false)
                for rest in islice(iter_hitting_sets(choices, size, allowed), MAX_CLAUSES_PER_ROW):
                    if seed | rest:
                        yield Candidate(self.shape, tuple(iter_bits(seed | rest)))


def _sample_states(setting: Setting, count: int) -> list[Sample]:
    models = sample_initial_models(setting)
    return [
        make_sample(model, state)
        for model in models
        for state in sample_reachable_states(model, count // len(models) + 1)
    ]


def _list_numbers(protocol: Protocol, clocks: frozenset[str]) -> list[int]:
    """Return the small numbers, and those next to the other constants of a spec. Clocks have their own values."""
    variables = tuple(
        variable
        for kind in protocol.kinds
        for variable in kind.variables
        if f"{kind.name}.{variable.name}" not in clocks
    )
    code = protocol.handlers, protocol.procedures, protocol.definitions, protocol.properties
    constants = {item.value for item in walk_nodes(code) if isinstance(item, Constant) and is_number(item.type)}
    constants |= {variable.initial for variable in variables if is_number(variable.type)}
    ranges = list(find_nodes((variables, protocol.messages), IntType))
    constants |= {bound for int_type in ranges for bound in (int_type.low, int_type.high)}
    others = (constant for constant in constants if isinstance(constant, int) and constant not in SMALL_NUMBERS[:-1])
    return sorted({*SMALL_NUMBERS, *(constant + offset for constant in others for offset in (-1, 0, 1))})
