"""Translate between atoms and the literals of a system, and find the weaker and the symmetric forms of a literal."""

from collections import defaultdict
from collections.abc import Hashable, Iterator, Mapping, Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.proof.invariants.ic3.atoms import (
    Atom,
    Filter,
    Lemma,
    OrderAtom,
    PivotAtom,
    Relation,
    RowAtom,
    SlotAtom,
    list_processes,
    rename,
)
from oneleader.modelcheck.proof.invariants.ic3.domains import FIRST_FIELD
from oneleader.modelcheck.proof.invariants.ic3.expressions import Row, SymbolicState
from oneleader.modelcheck.proof.invariants.ic3.gates import FALSE
from oneleader.modelcheck.proof.invariants.ic3.system import System
from oneleader.modelcheck.semantics.model import Name

type Cube = frozenset[int]
"""A conjunction of literals about the state. As a lemma, it is false in every reachable state."""


class Vocabulary:
    """The literals of which cubes consist.

    Attributes:
        next: The value of each literal after the step.
        absences: The literals that say that a table lacks a row.
    """

    def __init__(self, system: System) -> None:
        self.system = system
        self.next: dict[int, int] = {}
        self._literals: dict[Atom, int] = {}
        self._atoms: dict[int, tuple[Atom, bool]] = {}
        self._orbits: dict[Cube, dict[Cube, list[Name]]] = {}
        self._passing: dict[tuple[str, Filter], set[int]] = {}
        self._rows = {table: list(rows) for table, rows in system.before.rows.items()}
        self._generators: list[tuple[dict[Hashable, Name], dict[int, int]]] = [
            (dict(zip(cycle, (*cycle[1:], cycle[0]), strict=True)), {})
            for names in system.domains.processes.values()
            for cycle in dict.fromkeys((names[:2], names))
        ]
        for atom, literal in self._iter_variables():
            self._register(atom, literal, system.next[abs(literal)] * (1 if literal > 0 else -1))
        self.absences = {-literal for atom, literal in self._literals.items() if isinstance(atom, RowAtom)}

    def describe(self, cube: Cube) -> Lemma:
        return tuple(self._atoms[literal] for literal in sorted(cube, key=abs))

    def translate(self, lemma: Lemma) -> Cube | None:
        """Return the cube of a lemma from another size, or None if this system lacks one of its atoms."""
        processes = self.system.domains.processes
        if all(name in processes[name.kind] for name in list_processes(lemma)):
            with suppress(KeyError):
                return frozenset(self._find_literal(atom, truth) for atom, truth in lemma)
        return None

    def list_images(self, cube: Cube) -> Mapping[Cube, Sequence[Name]]:
        """Return a cube under all permutations of the processes, each with the processes that replace its own."""
        if cube not in self._orbits:
            images, seen = [cube], {cube: list_processes(self.describe(cube))}
            for image in images:
                for names, moved in self._generators:
                    for literal in image.difference(moved):
                        atom, truth = self._atoms[literal]
                        moved[literal] = self._find_literal(rename(atom, names), truth)
                    if (other := frozenset(map(moved.__getitem__, image))) not in seen:
                        self.system.gates.run.check()
                        seen[other] = [names.get(name, name) for name in seen[image]]
                        images.append(other)
            self._orbits[cube] = seen
        return self._orbits[cube]

    def iter_weaker(self, literal: int) -> Iterator[tuple[Hashable, int]]:
        """Yield the literals that say a little less, each with a key for what it leaves out."""
        atom, truth = self._atoms[literal]
        if isinstance(atom, RowAtom) and truth:
            if atom.is_double:
                yield None, self._find_literal(replace(atom, is_double=False), truth)
            for dropped in reversed(atom.filters):
                fewer = replace(atom, filters=tuple(item for item in atom.filters if item != dropped))
                if (weaker := self._find_literal(fewer, truth)) != literal:
                    yield dropped, weaker
        elif isinstance(atom, SlotAtom) and atom.predicate.relation is not Relation.HAS:
            domain = self.system.places[atom.slot.process.kind, atom.slot.variable]
            cells = [cell for cell in domain.cells if atom.predicate.accepts(cell) == truth]
            for other in domain.predicates:
                if other != atom.predicate and len(results := set(map(other.accepts, cells))) == 1:
                    yield other, self._find_literal(SlotAtom(atom.slot, other), *results)

    def _iter_variables(self) -> Iterator[tuple[Atom, int]]:
        system = self.system
        for pivot, tests in system.pivot_tests.items():
            yield from ((PivotAtom(pivot, predicate.operand), literal) for predicate, literal in tests.items())
        for slot, tests in system.slot_tests.items():
            yield from ((SlotAtom(slot, predicate), literal) for predicate, literal in tests.items())
        yield from ((OrderAtom(*pair), literal) for pair, literal in system.algebra.precedes.items())
        for is_double, tables in ((False, system.before.rows), (True, system.before.doubles)):
            for table, rows in tables.items():
                for row, literal in rows.items():
                    yield RowAtom(table, tuple(self._iter_filters(table, row)), is_double), literal

    def _iter_filters(self, table: str, row: Row) -> Iterator[Filter]:
        for column, cell in enumerate(row):
            tests = [Filter(column, item, item.accepts(cell)) for item in self.system.places[table, column].predicates]
            yield from [item for item in tests if item.result and item.predicate.relation is Relation.IS] or tests

    def _register(self, atom: Atom, literal: int, after: int) -> None:
        self._literals[atom] = literal
        if literal not in self._atoms:
            self._atoms |= {literal: (atom, True), -literal: (atom, False)}
            self.next |= {literal: after, -literal: -after}

    def _find_literal(self, atom: Atom, truth: bool) -> int:
        if isinstance(atom, RowAtom) and atom not in self._literals:
            rows = self._rows[atom.table]
            passing = [self._find_passing(atom.table, item) for item in atom.filters] or [set(range(len(rows)))]
            rows = [rows[index] for index in sorted(set.intersection(*passing))]
            before, after = (self._encode_rows(atom, rows, state) for state in (self.system.before, self.system.after))
            self._register(atom, before, after)
        return self._literals[atom] if truth else -self._literals[atom]

    def _find_passing(self, table: str, test: Filter) -> set[int]:
        if (table, test) not in self._passing:
            if test.predicate not in self.system.places[table, test.column].predicates:
                raise KeyError(test)
            results = (test.predicate.accepts(row[test.column]) for row in self._rows[table])
            self._passing[table, test] = {index for index, result in enumerate(results) if result == test.result}
        return self._passing[table, test]

    def _encode_rows(self, atom: RowAtom, rows: list[Row], state: SymbolicState) -> int:
        gates, present = self.system.gates, state.rows[atom.table]
        if not atom.is_double:
            return gates.disjoin(*(present[row] for row in rows))
        earlier: dict[Row, int] = defaultdict(lambda: FALSE)
        pairs = []
        for row in rows:
            link = row[:FIRST_FIELD]
            pairs += [state.doubles[atom.table][row], gates.conjoin(earlier[link], present[row])]
            earlier[link] = gates.disjoin(earlier[link], present[row])
        return gates.disjoin(*pairs)
