"""Find inclusion dependencies: lemmas stating that every fact of one type is justified by a fact of another.

An example is that each member of a candidate's `votes` has sent it a vote for its current term. The handlers determine
which types are worth relating. The sampled states determine which columns are equal and which premises are needed.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cached_property
from itertools import combinations

import numpy as np

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.printing.clause_order import negate_condition
from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_all_fact_types
from oneleader.modelcheck.proof.invariants.relational.fact import (
    NONE,
    Fact,
    Form,
    Table,
    Tables,
    comparison_sort,
    encode_table_value,
    has_value,
    hash_rows,
    is_process,
    list_mode_values,
)
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.invariants.relational.number_families import may_equal
from oneleader.modelcheck.proof.trusted.effects import Effect, list_effects
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import (
    Assign,
    Broadcast,
    Compare,
    Constant,
    Entry,
    Expression,
    Member,
    Protocol,
    Quantifier,
    Read,
    Send,
)
from oneleader.spec.traversal import walk_nodes
from oneleader.spec.types import OptionType, is_number

type Ties = tuple[tuple[int, int], ...]
"""Pairs of a subject's column and a witness's column, by index, that are equal."""
MAX_MODE_PREMISES = 2
"""The maximum number of premises about a process's flags and roles."""


@immutable
class Inclusion:
    """The statement that each `subject` that satisfies the `premises` has a `witness` with equal columns."""

    subject: Fact
    premises: tuple[Expression, ...]
    witness: Fact
    ties: Ties

    @cached_property
    def lemma(self) -> Lemma:
        same = [equality(self.witness.columns[other], self.subject.columns[own]) for own, other in self.ties]
        exists = self.witness.quantified(Quantifier.EXISTS, conjoin_expressions(same))
        column = self.subject.columns[self.ties[0][0]]
        subject = column.variable if isinstance(column, Read) else self.subject.declared_name
        phrases = {
            Form.MEMBER: f"membership in {subject}",
            Form.MESSAGE: f"the {subject} message",
            Form.LED: "leadership",
        }
        phrase = subject if isinstance(column, Read) else phrases.get(self.subject.form, subject)
        if self.witness.form is Form.LED:
            name, role = f"{subject} from leader", f"{phrase} comes from a past or present leader"
        else:
            name, role = (
                f"{subject} from {self.witness.declared_name}",
                f"{phrase} requires a matching {self.witness.declared_name} message",
            )
        return Lemma(make_universal_implication([self.subject], list(self.premises), exists), name, role)


def find_inclusions(protocol: Protocol, tables: Tables, *, keeps_modes: bool = False) -> Iterator[Inclusion]:
    """Yield the inclusion dependencies that hold in `tables` and that some handler could establish.

    With `keeps_modes`, a dependency of a set is also yielded for each mode in which the set is filled. The samples may
    lack the rare states in which the set is out of date.
    """
    effects = list_effects(protocol)
    for subject in list_all_fact_types(protocol):
        for witness in list_all_fact_types(protocol, 1):
            if subject.request is not None or witness.is_current_grant:
                continue
            if witness.request is not None and subject.form is not Form.MEMBER:
                continue
            causes = [effect for effect in effects if _may_establish(effect, subject, witness)]
            if causes:
                search = _InclusionSearch(protocol, subject, witness, causes, tables)
                for inclusion in search.iter_inclusions():
                    yield inclusion
                    if keeps_modes and subject.form is Form.MEMBER:
                        yield from search.iter_restrictions(inclusion)


def _may_establish(effect: Effect, subject: Fact, witness: Fact) -> bool:
    """Return whether a statement creates a subject, at a time when the witness is known to exist."""
    statement, trigger = effect.statement, effect.trigger
    if witness.form is not Form.LED and (
        witness.form is not Form.MESSAGE or trigger is None or trigger.message != witness.declared_name
    ):
        return False
    if isinstance(statement, Send | Broadcast):
        return subject.form is Form.MESSAGE and subject.declared_name == statement.message
    if not isinstance(statement, Assign) or trigger is None:
        return False
    if subject.form is Form.MEMBER:
        return subject.declared_name == statement.variable and trigger.sender in walk_nodes(statement)
    is_stored = statement.value in (trigger.sender, *trigger.parameters) and is_process(statement.value)
    return subject.form is Form.PROCESS and subject.declared_name == effect.handler.kind and is_stored


class _InclusionSearch:
    """The search for dependencies between two fact types."""

    def __init__(
        self, protocol: Protocol, subject: Fact, witness: Fact, causes: Sequence[Effect], tables: Tables
    ) -> None:
        self.protocol, self.subject, self.witness, self.causes = protocol, subject, witness, causes
        self.rows, self.witness_rows = subject.select_rows(tables), witness.select_rows(tables)

    def iter_inclusions(self) -> Iterator[Inclusion]:
        for first in self._list_first_columns():
            if comparison_sort(self.subject.columns[first].type) == comparison_sort(self.witness.columns[0].type):
                results = list(self._extend(((first, 0),), 1, self._list_premises(first)))
                if self.witness.request is not None:  # Otherwise the reply alone says as much.
                    columns, own = self.witness.columns, self.witness.bound
                    results = [item for item in results if any(columns[at] not in own for _, at in item.ties)]
                yield from (
                    inclusion for inclusion in results if not any(self._replaces(other, inclusion) for other in results)
                )

    def iter_restrictions(self, inclusion: Inclusion) -> Iterator[Inclusion]:
        """Yield the dependency under each mode, unless it has one already."""
        modes = [mode for mode, rows in self._iter_modes(self.rows[:, 1:]) if rows.any()]
        if set(modes).isdisjoint(inclusion.premises):
            yield from (replace(inclusion, premises=(mode, *inclusion.premises)) for mode in modes)

    def _list_first_columns(self) -> list[int]:
        """Return the subject's columns that may name the process behind the witness."""
        if self.subject.form is Form.MESSAGE:  # A leader sends or is named. A requester receives or is named.
            return [0 if self.witness.form is Form.LED else 1, *range(2, len(self.subject.columns))]
        if self.subject.form is Form.MEMBER:
            return [0]
        assigned = {effect.statement.variable for effect in self.causes if isinstance(effect.statement, Assign)}
        return [
            at
            for at, expression in enumerate(self.subject.columns)
            if isinstance(expression, Read) and expression.variable in assigned
        ]

    def _list_premises(self, first: int) -> list[tuple[tuple[Expression, ...], Truths]]:
        """Return the candidate premises, weakest first, each with the rows that satisfy it."""
        columns, rows = self.subject.columns, self.rows[:, 1:]
        required: tuple[Expression, ...] = ()
        if isinstance(columns[first].type, OptionType):
            required = (negate_condition(equality(columns[first], Constant(None, columns[first].type))),)
        bases = [(required, rows[:, first] != NONE)]
        owner = 1 if self.subject.form is Form.MEMBER else 0
        if owner != first and comparison_sort(columns[owner].type) == comparison_sort(columns[first].type):
            differs = negate_condition(equality(columns[first], columns[owner]))
            bases.append(((*required, differs), bases[0][1] & (rows[:, first] != rows[:, owner])))
        modes = list(self._iter_modes(rows))
        return [
            ((*(mode for mode, _ in chosen), *base), np.logical_and.reduce([satisfied, *(held for _, held in chosen)]))
            for count in range(MAX_MODE_PREMISES + 1)
            for chosen in combinations(modes, count)
            for base, satisfied in bases
        ]

    def _iter_modes(self, rows: Table) -> Iterator[tuple[Expression, Truths]]:
        """Yield conditions on map entries, and on the flags and roles tested before the subject is created."""
        tests = walk_nodes(tuple(effect.tests for effect in self.causes))
        tested = {part.variable for part in tests if isinstance(part, Read)}
        for at, column in enumerate(self.subject.columns):
            if isinstance(column, Entry) and is_number(column.type):
                yield negate_condition(equality(column, Constant(0, column.type))), rows[:, at] != 0
            elif isinstance(column, Compare) and self.subject.form is Form.MEMBER:  # An optional number is set.
                yield column, rows[:, at] != 0
            elif isinstance(column, Entry | Member) or (isinstance(column, Read) and column.variable in tested):
                for constant in list_mode_values(column):
                    yield has_value(column, constant), rows[:, at] == encode_table_value(constant.value, column.type)

    def _extend(
        self, ties: Ties, start: int, premises: list[tuple[tuple[Expression, ...], Truths]]
    ) -> Iterator[Inclusion]:
        """Yield the dependencies with `ties`, and those that also tie the witness's columns from index `start` on."""
        own, other = ([0, *(1 + tie[side] for tie in ties)] for side in (0, 1))
        is_missing = ~np.isin(hash_rows(self.rows[:, own]), hash_rows(self.witness_rows[:, other]))
        valid = [(premise, rows) for premise, rows in premises if rows.any() and not (rows & is_missing).any()]
        for at, (premise, rows) in enumerate(valid):
            if not any(not (rows & ~weaker).any() for _, weaker in valid[:at]):
                yield Inclusion(self.subject, premise, self.witness, ties)
        for at in range(start, len(self.witness.columns)) if valid else ():
            sort = comparison_sort(self.witness.columns[at].type)
            # Columns that are equal in all samples are each tried, because they may differ in a reachable state.
            for source, column in enumerate(self.subject.columns):
                if (self.subject.form, self.witness.form, at) == (Form.MEMBER, Form.MESSAGE, 1) and source != 1:
                    continue  # The owner of the set has received the message.
                if comparison_sort(column.type) == sort and (is_process(column) or self._may_equal(column, at)):
                    yield from self._extend((*ties, (source, at)), at + 1, valid)

    def _may_equal(self, column: Expression, at: int) -> bool:
        sides = (self.subject, column), (self.witness, self.witness.columns[at])
        return is_number(column.type) and may_equal(self.protocol, *sides)

    def _replaces(self, stronger: Inclusion, weaker: Inclusion) -> bool:
        """Return whether one dependency makes another not worth trying.

        An equality of two numbers may hold only in the samples, so a dependency with a single number is retained.
        """
        extra = set(stronger.ties) - set(weaker.ties)
        if not extra or not set(weaker.ties) < set(stronger.ties):
            return False
        numbers = [tie for tie in weaker.ties if is_number(self.witness.columns[tie[1]].type)]
        adds_processes = all(is_process(self.witness.columns[other]) for _, other in extra)
        return set(stronger.premises) <= set(weaker.premises) and (adds_processes or not numbers)
