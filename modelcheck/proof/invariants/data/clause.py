"""Define the atoms, frames and clauses of the search for clauses about data."""

from dataclasses import dataclass, field
from enum import IntEnum, IntFlag
from functools import cached_property
from typing import NamedTuple

from oneleader.modelcheck.proof.invariants.relational.fact import Form
from oneleader.spec import protocol as ir

PLAIN_COST = 2
"""The cost of most atoms. The search prefers cheap clauses, which are the most likely to be true."""


class Role(IntEnum):
    """What an atom says."""

    PLAIN = 0
    COMPARISON = 1
    """It compares two stored values."""
    EXISTENCE = 2
    """It concludes that a message or a quorum exists."""


class Sign(IntFlag):
    """The truth values that an atom may have in the situation that a clause excludes."""

    FALSE = 1
    TRUE = 2
    BOTH = 3


@dataclass(frozen=True, eq=False)
class DataAtom:
    """A condition on one or two members of a frame, whose variables are those of the first two places.

    Attributes:
        alternatives: The atoms of which exactly one holds, if it is among such. Denying another is a weaker condition.
    """

    expression: ir.Expression
    cost: int = PLAIN_COST
    signs: Sign = Sign.BOTH
    role: Role = Role.PLAIN
    alternatives: list[DataAtom] = field(default_factory=list)


class Subject(NamedTuple):
    """A process type, a type of message, or the past leaders."""

    form: Form
    name: str = ""

    @property
    def is_process(self) -> bool:
        return self.form is Form.PROCESS


class Member(NamedTuple):
    """Something that atoms are about: the fact at an index, or else the process that is its variable number `end`."""

    fact: int
    end: int | None
    subject: Subject


class Group(NamedTuple):
    """The atoms about some members of a frame, which are given by their indices."""

    atoms: list[DataAtom]
    members: tuple[int, ...]


class Condition(NamedTuple):
    atom: DataAtom
    members: tuple[int, ...]
    is_true: bool


@dataclass(frozen=True, eq=False)
class DataFrame:
    """Up to three facts, and the atoms about them."""

    facts: tuple[Subject, ...]
    cost: int
    members: tuple[Member, ...]
    groups: tuple[Group, ...]

    @cached_property
    def atoms(self) -> list[tuple[DataAtom, tuple[int, ...]]]:
        return [(atom, group.members) for group in self.groups for atom in group.atoms]


@dataclass(frozen=True)
class DataClause:
    """The statement that no facts satisfy all `literals`. A literal is twice an atom's index, plus 1 if it is true."""

    frame: DataFrame
    literals: tuple[int, ...]

    @cached_property
    def conditions(self) -> list[Condition]:
        return [Condition(*self.frame.atoms[literal // 2], bool(literal % 2)) for literal in self.literals]

    @cached_property
    def cost(self) -> int:
        return self.frame.cost + sum(condition.atom.cost for condition in self.conditions)


type Part = DataClause | str
"""A part of an invariant, or a goal. A property is represented by its name."""


def get_cost(part: Part) -> int:
    return part.cost if isinstance(part, DataClause) else 0
