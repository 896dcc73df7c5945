"""Keep the facts about one spec, pass them on to later commands, and judge them in the table."""

from collections.abc import Callable, Iterable, Mapping, Sequence
from types import MappingProxyType
from typing import assert_never

from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Proved, Refuted, Searched, Tested
from oneleader.modelcheck.evidence.scopes import contradicts
from oneleader.modelcheck.evidence.table import Cell, Mark, Table, join_cases, merge_tables
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec.protocol import Protocol

type Grades = Mapping[Method, Mark]
"""The grade that a command requires of each cell on which it has tried a method. Any other method is optional."""

ONLY_VIOLATIONS: Grades = MappingProxyType({})
"""The grades of a command that fails for a violation, but need not decide anything."""


class Ledger:
    """The facts of one command. `keep` receives each new one at once, and stores it for later commands."""

    def __init__(
        self, protocol: Protocol, facts: Iterable[Fact] = (), keep: Callable[[Sequence[Fact]], None] = lambda _: None
    ) -> None:
        self.protocol = protocol
        self._facts = list(facts)
        self._keep = keep

    def add(self, *facts: Fact) -> None:
        new = [fact for fact in facts if not any(_is_same_run(fact, known) for known in self.violations)]
        self._facts += new
        is_trusted = not self.contradictions
        self._keep([fact for fact in new if is_trusted or not isinstance(fact, Proved)])

    def add_stored(self, *facts: Fact) -> None:
        """Add facts that another ledger has already passed on."""
        self._facts += facts

    @property
    def facts(self) -> list[Fact]:
        """The facts in their order. If one proof is contradicted, the prover has a bug, so all are left out."""
        is_trusted = not self.contradictions
        return [fact for fact in self._facts if is_trusted or not isinstance(fact, Proved)]

    @property
    def violations(self) -> list[Refuted]:
        return [fact for fact in self._facts if isinstance(fact, Refuted)]

    @property
    def proofs(self) -> list[Proved]:
        return [fact for fact in self.facts if isinstance(fact, Proved)]

    @property
    def contradictions(self) -> list[Refuted]:
        """The violations of properties that are also proved."""
        proofs = [fact for fact in self._facts if isinstance(fact, Proved)]
        return [violation for violation in self.violations if any(contradicts(violation, proof) for proof in proofs)]

    def tabulate(self, required: Grades = ONLY_VIOLATIONS) -> Table:
        """Return the table. A cell is as weak as the weakest case of a method, and as strong as the best method."""
        cases: dict[Method, list[Cell]] = {}
        unfinished = []
        for fact in filter(_counts, self.facts):
            if isinstance(fact, Open) and not fact.name:
                if fact.method in required:
                    unfinished.append(fact.reason)
            else:
                cases.setdefault(fact.method, []).append(_make_cell(fact, required.get(fact.method, Mark.UNKNOWN)))
        tables = (join_cases(self.protocol, cells) for cells in cases.values())
        return merge_tables(Table(self.protocol, unfinished=tuple(unfinished)), *tables)


def _is_same_run(fact: Fact, known: Refuted) -> bool:
    if not isinstance(fact, Refuted) or fact.run is None:
        return False
    return fact.run is known.run and (fact.name, fact.is_optional) == (known.name, known.is_optional)


def _counts(fact: Fact) -> bool:
    return fact.method is not Method.ELECTION_PROOF and not (isinstance(fact, Refuted) and fact.is_optional)


def _make_cell(fact: Fact, required: Mark) -> Cell:
    name, size = fact.name or FAILURE, fact.scope.sizes
    match fact:
        case Refuted():
            return Cell(name, size, Mark.VIOLATED, reason=fact.reason)
        case Open():
            required = Mark.UNKNOWN if fact.is_optional else required
            return Cell(name, size, Mark.UNKNOWN, reason=fact.reason, required=required)
        case Proved():
            mark = Mark.PROVED
        case Searched():
            mark = Mark.CHECKED
        case Tested():
            mark = Mark.TESTED  # A search that can only test a property has then done all that is required of it.
        case _:
            assert_never(fact)
    bounds = (fact.scope.bounds,) if fact.scope.bounds else ()
    return Cell(name, size, mark, fact.conditions, bounds, required=min(mark, required, key=lambda item: item.rank))
