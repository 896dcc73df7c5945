"""Create the variables that the prover adds to expressions, with identities that no other variable has.

Variables are looked up by identity, so a quantifier captures every variable in its body that has the same one. In a
rewritten spec or in the encoding, that could give a false proof. This module is therefore trusted.

An identity is a pure function of a purpose, a group and an index. It is the same in every process and thread, whatever
was created before, so equal expressions stay equal in caches and in work that is sent elsewhere. Different arguments
give different identities. The caller must still use different indices for variables of one purpose if one of them
occurs free in the scope of the other.
"""

from enum import Enum, auto

from oneleader.spec.protocol import Local
from oneleader.spec.types import Type

IDENTITY_SPACING = (1 << 32) + 1
"""Every identity is a negative multiple of this number.

The type checker's identities are small and not negative. Other code derives identities from existing ones, by adding
`spec.lowering.pairs.FRESH_LOCAL_OFFSET` or by negating them. The spacing keeps those apart from the ones that are made
here. It is odd, because the keys of a dictionary collide if their low bits are equal.
"""


class Purpose(Enum):
    """What a variable stands for. Each purpose has its own identities."""

    # Rewriting and encoding a spec
    QUORUM_PARAMETER = auto()
    MAJORITY_MEMBER = auto()
    """The process that is added to a set, or removed from it, before the test for a majority."""
    COUNTED_MEMBER = auto()
    """One of the few members that a test of a set's size names."""
    TYPED_MESSAGE_FIELD = auto()
    TIMED_MESSAGE_PART = auto()
    """The sender, the receiver or a field of a message whose sender's clock is bounded."""

    # Lemmas about lost variables
    LOSS_SENDER = auto()
    LOSS_RECEIVER = auto()
    LOSS_MESSAGE_FIELD = auto()

    # Lemmas about vote counters
    COUNTER_OWNER = auto()
    COUNTER_VOTER = auto()
    COUNTER_MESSAGE_SENDER = auto()
    COUNTER_MESSAGE_RECEIVER = auto()
    COUNTER_MESSAGE_FIELD = auto()

    # The search for an invariant
    AGREEING_PROCESS = auto()
    """A process that must agree with the others on who the members are."""
    COLUMN_VALUE = auto()
    FURTHER_PROCESSES = auto()
    """The set of processes that a universal condition exempts."""
    QUANTIFIED_SELF = auto()
    ATOM_PLACEHOLDER = auto()
    PRINTED_VARIABLE = auto()

    # Templates
    SHAPE_PROCESS = auto()
    SHAPE_NUMBER = auto()
    ATOM_SENDER = auto()
    ATOM_RECEIVER = auto()
    ATOM_MESSAGE_FIELD = auto()
    ATOM_LEADER = auto()
    ATOM_TOKEN = auto()
    SUPPORTED_LEADER = auto()
    SUPPORTED_TOKEN = auto()
    SUPPORTER = auto()

    # Frames and their lemmas
    FACT_VARIABLE = auto()
    COMPARED_PROCESS = auto()
    """The value of an optional process in a comparison."""
    LEMMA_MEMBER = auto()
    BROADCAST_RECEIVER = auto()
    QUORUM_VOTER = auto()
    LEASE_HOLDER = auto()
    LEASE_BACKER = auto()
    TESTED_BACKERS = auto()
    SUCCESSOR = auto()
    TRANSFER_TOKEN = auto()

    # Clauses about data
    DATA_VARIABLE = auto()


def make_variable(
    purpose: Purpose, name: str, type_: Type, index: int = 0, *, group: int = 0, part_of: str | None = None
) -> Local:
    """Return a variable whose identity depends only on `purpose`, `group` and `index`.

    Args:
        purpose: What the variable stands for.
        name: The name under which it is printed.
        type_: Its type.
        index: Distinguishes the variables of one purpose, such as the fields of a message.
        group: Distinguishes several series of indices, such as those of two messages in one clause.
        part_of: The name of the record or list that the variable is a part of.

    Raises:
        ValueError: `index` or `group` is negative.
    """
    if index < 0 or group < 0:
        raise ValueError(f"negative index or group of a variable: {index}, {group}")
    number = 1 + _encode_pair(purpose.value, _encode_pair(group, index))
    return Local(-number * IDENTITY_SPACING, name, type_, part_of=part_of)


def _encode_pair(first: int, second: int) -> int:
    """Apply Cantor's pairing function, which maps different pairs of natural numbers to different natural numbers."""
    return (first + second) * (first + second + 1) // 2 + second
