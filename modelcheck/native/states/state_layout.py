"""Define the bit layout of a packed state, which the generated C code and Python share.

Each process has a row of 64-bit words. It holds the process's variables, its armed timers, whether it is up, its side
of a partition, the tokens with which it has led, and the messages that it has sent. A final row holds the counters of
bounded faults. The packed state concatenates the used bits of all rows, and always has the top bit of its first word
set.
"""

from collections.abc import Iterable, Iterator
from functools import cached_property
from itertools import product
from math import prod
from typing import assert_never

from oneleader.modelcheck.native.errors import NativeUnavailableError
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.large_numbers import find_large_number
from oneleader.spec.environment import may_be_down, may_be_split
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Apply, Broadcast, Message, Send
from oneleader.spec.traversal import walk_nodes, walk_with_callees
from oneleader.spec.typechecking.type_rules import is_natural
from oneleader.spec.types import (
    BoolType,
    EnumType,
    IntType,
    MapType,
    NatType,
    NumberType,
    OptionType,
    ProcessType,
    SetType,
    Type,
    Value,
    is_number,
)

WORD_BITS = 64
OCCUPIED = 1 << 63
MAX_MAGNITUDE = 1 << 56
"""As in `check_magnitude` of `model.h`. The sum of two smaller numbers cannot wrap."""
MAX_CELLS = 1 << 14
"""The maximum number of bits in one block of a row."""


class UnsupportedModelError(NativeUnavailableError):
    """The packed representation cannot hold this model, so only the Python engine can explore it."""


# Values as codes -------------------------------------------------------------------------------------------------


def domain_size(model: Model, type_: Type, cap: int) -> int:
    """Return the number of codes that a type needs. `cap` is the largest `nat`."""
    match type_:
        case BoolType():
            return 2
        case EnumType(values):
            return len(values)
        case NatType():
            return cap + 1
        case IntType(low, high):
            return high - low + 1
        case ProcessType(kind):
            return model.size(kind)
        case OptionType(inner):
            return 1 + domain_size(model, inner, cap)
        case SetType(ProcessType(kind)):
            return 1 << min(model.size(kind), 20)
        case NumberType() | MapType():
            raise UnsupportedModelError(f"the native engine cannot store a value of type {type_}")
        case _:
            assert_never(type_)


def encode(type_: Type, value: Value) -> int:
    match type_:
        case EnumType(values):
            return values.index(value)
        case IntType(low, _):
            return int(value) - low
        case OptionType(inner):
            return 0 if value is None else 1 + encode(inner, value)
        case SetType():
            return sum(1 << member for member in value)
        case BoolType() | NatType() | NumberType() | ProcessType() | MapType():
            return int(value)
        case _:
            assert_never(type_)


def decode(type_: Type, code: int) -> Value:
    match type_:
        case BoolType():
            return bool(code)
        case EnumType(values):
            return values[code]
        case IntType(low, _):
            return code + low
        case OptionType(inner):
            return None if code == 0 else decode(inner, code - 1)
        case SetType():
            return frozenset(i for i in range(code.bit_length()) if code >> i & 1)
        case NatType() | NumberType() | ProcessType() | MapType():
            return code
        case _:
            assert_never(type_)


def bits_for(codes: int) -> int:
    return max(codes - 1, 0).bit_length()


# Blocks of a row -------------------------------------------------------------------------------------------------


@immutable
class Dim:
    """An axis of a block.

    If the axis ranges over processes of type `kind`, index `first + i` is process i, and `first` is 1 if index 0 is
    `none`. If `subset` is true, an index is a bitset of processes.
    """

    size: int
    kind: str | None = None
    first: int = 0
    subset: bool = False


@immutable
class PlainValue:
    """Cell content that does not refer to processes."""


@immutable
class ProcessCode:
    """Cell content that is the index of a process of type `kind`, plus `first`."""

    kind: str
    first: int


@immutable
class Members:
    """Cell content that is a bitset of processes of type `kind`."""

    kind: str


@immutable
class MessageCode:
    """Cell content that is 0 or the code of a message between two process types. See `Layout.code_ranges`."""

    sender: str
    receiver: str


type Content = PlainValue | ProcessCode | Members | MessageCode


@immutable
class Block:
    """An array of equally wide cells in a row, which starts at `word` and `shift` and has `per_word` cells per word."""

    name: str
    dims: tuple[Dim, ...]
    width: int
    content: Content
    word: int = 0
    shift: int = 0
    per_word: int = 1

    @property
    def count(self) -> int:
        return prod(dim.size for dim in self.dims)

    def place(self, cell: int) -> tuple[int, int]:
        return self.word + cell // self.per_word, self.shift + cell % self.per_word * self.width

    def cell(self, indices: tuple[int, ...]) -> int:
        cell = 0
        for index, dim in zip(indices, self.dims, strict=True):
            cell = cell * dim.size + index
        return cell

    def cells(self) -> Iterator[tuple[int, tuple[int, ...]]]:
        return enumerate(product(*(range(dim.size) for dim in self.dims)))

    def get(self, row: list[int], cell: int) -> int:
        if self.width == 0:
            return 0
        word, shift = self.place(cell)
        return row[word] >> shift & ((1 << self.width) - 1)

    def put(self, row: list[int], cell: int, value: int) -> None:
        if self.width == 0:
            return
        word, shift = self.place(cell)
        mask = (1 << self.width) - 1
        row[word] = row[word] & ~(mask << shift) | (value & mask) << shift


EMPTY_BLOCK = Block("", (Dim(0),), 0, PlainValue())
"""A block without cells. It stands for a block that the layout omits, in code that is compiled but does not run."""


@immutable
class Row:
    """The layout of one row. `used` is the number of bits in use in each word."""

    blocks: dict[str, Block]
    used: tuple[int, ...]

    @property
    def words(self) -> int:
        return len(self.used)

    def get_block(self, name: str) -> Block:
        """Return a block, or `EMPTY_BLOCK` if the row has none of that name."""
        return self.blocks.get(name, EMPTY_BLOCK)


def _lay_out_row(blocks: Iterable[Block]) -> Row:
    placed: dict[str, Block] = {}
    used: list[int] = []
    for block in blocks:
        if block.width > WORD_BITS or block.count * block.width > MAX_CELLS:
            raise UnsupportedModelError(
                f"{block.name} needs {block.count * block.width} bits, too many for the native engine"
            )
        bits = block.count * block.width
        if bits <= WORD_BITS:
            word = next((i for i, taken in enumerate(used) if taken + bits <= WORD_BITS), len(used))
            if word == len(used):
                used.append(0)
            positioned = Block(
                block.name, block.dims, block.width, block.content, word, used[word], max(block.count, 1)
            )
            used[word] += bits
        else:
            per_word = WORD_BITS // block.width
            positioned = Block(
                block.name, block.dims, block.width, block.content, len(used), shift=0, per_word=per_word
            )
            remaining = block.count
            while remaining > 0:
                used.append(min(remaining, per_word) * block.width)
                remaining -= per_word
        placed[block.name] = positioned
    return Row(placed, tuple(used))


# The layout of a model -------------------------------------------------------------------------------------------


@immutable
class SentMessageType:
    """A message type that is sent. `broadcast_only` is true if it is never sent to a single receiver."""

    message: Message
    broadcast_only: bool


@immutable
class Layout:
    """The layout of a model's states.

    `armed` lists the (process type, timer) pairs that are armed whenever their process is up, and so need no bit.
    """

    model: Model
    armed: frozenset[tuple[str, str]] = frozenset()

    @cached_property
    def sendings(self) -> tuple[SentMessageType, ...]:
        """The messages that some handler sends."""
        sent: dict[str, bool] = {}
        protocol = self.model.protocol
        for statement in walk_nodes(protocol.routines):
            if isinstance(statement, Send):
                sent[statement.message] = False
            elif isinstance(statement, Broadcast):
                sent.setdefault(statement.message, True)
        return tuple(SentMessageType(m, sent[m.name]) for m in protocol.messages if m.name in sent)

    def sending(self, message: str) -> SentMessageType | None:
        return next((s for s in self.sendings if s.message.name == message), None)

    @cached_property
    def has_sides(self) -> bool:
        return may_be_split(self.model.faults)

    @cached_property
    def has_crash(self) -> bool:
        return may_be_down(self.model.faults)

    @cached_property
    def rows(self) -> tuple[Row, ...]:
        """The row layout of each process type, followed by that of the fault counters."""
        if (large := find_large_number(self.model.protocol, MAX_MAGNITUDE)) is not None:
            raise UnsupportedModelError(f"the number {large[0]} is too large for the native engine")
        kinds = tuple(_lay_out_row(self._blocks(index)) for index in range(len(self.model.protocol.kinds)))
        spent = _lay_out_row(
            Block(f"spent{i}", (), bits_for((fault.up_to or 0) + 1), PlainValue())
            for i, fault in enumerate(self.model.bounded_faults)
        )
        return (*kinds, spent)

    def _blocks(self, index: int) -> Iterator[Block]:
        model = self.model
        kind = model.protocol.kinds[index]
        for variable in kind.variables:
            cap = model.caps.variables.get((kind.name, variable.name), 0)
            dims: tuple[Dim, ...] = ()
            type_ = variable.type
            if isinstance(type_, MapType):
                dims = (Dim(model.size(type_.key.kind), type_.key.kind),)
                type_ = type_.value
            yield Block(f"var_{variable.name}", dims, *self._content(type_, cap))
        for timer in kind.timers:
            if (kind.name, timer.name) not in self.armed:
                yield Block(f"armed_{timer.name}", (), 1, PlainValue())
        if self.has_crash:
            yield Block("up", (), 1, PlainValue())
        if self.has_sides:
            yield Block("side", (), 1, PlainValue())
        leader = model.protocol.leader
        if leader is not None and leader.kind == kind.name:
            # The argument of a definition is not checked against its type, so even a `nat` result can be negative.
            calls = (node for node in walk_with_callees(model.protocol, leader.token) if isinstance(node, Apply))
            if any(is_number(item.type) and not is_natural(item) for call in calls for item in call.arguments):
                raise UnsupportedModelError("the native engine cannot store a token that may be negative")
            yield Block("led", (Dim(model.caps.token + 1),), 1, PlainValue())
        if model.network.is_growing_set:
            for sending in self.sendings:
                if sending.message.sender == kind.name:
                    yield Block(f"sent_{sending.message.name}", self.message_dims(sending), 1, PlainValue())
        else:
            for receiver in model.protocol.kinds:
                if codes := self.codes(kind.name, receiver.name):
                    dims = (Dim(model.size(receiver.name), receiver.name), Dim(model.channel))
                    content = MessageCode(kind.name, receiver.name)
                    yield Block(f"link_{receiver.name}", dims, bits_for(codes), content)

    def _content(self, type_: Type, cap: int) -> tuple[int, Content]:
        match type_:
            case SetType(ProcessType(kind)):
                return self.model.size(kind), Members(kind)
            case ProcessType(kind):
                return bits_for(self.model.size(kind)), ProcessCode(kind, 0)
            case OptionType(ProcessType(kind)):
                return bits_for(self.model.size(kind) + 1), ProcessCode(kind, 1)
            case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | MapType():
                return bits_for(domain_size(self.model, type_, cap)), PlainValue()
            case _:
                assert_never(type_)

    def argument_size(self, message: Message, position: int) -> int:
        cap = self.model.caps.arguments.get((message.name, position), 0)
        return domain_size(self.model, message.parameters[position][1], cap)

    def message_dims(self, sending: SentMessageType) -> tuple[Dim, ...]:
        """Return one axis per argument, plus one for the receiver unless the message is only ever broadcast."""
        message = sending.message
        dims = []
        for position, (_, type_) in enumerate(message.parameters):
            size = self.argument_size(message, position)
            match type_:
                case ProcessType(kind):
                    dims.append(Dim(size, kind))
                case OptionType(ProcessType(kind)):
                    dims.append(Dim(size, kind, 1))
                case SetType(ProcessType(kind)):
                    dims.append(Dim(size, kind, 0, True))
                case BoolType() | EnumType() | NatType() | IntType() | NumberType() | OptionType() | MapType():
                    dims.append(Dim(size))
                case _:
                    assert_never(type_)
        if not sending.broadcast_only:
            dims.append(Dim(self.model.size(message.receiver), message.receiver))
        return tuple(dims)

    # Message codes on links ---------------------------------------------------------------------------------------

    def code_ranges(self, sender: str, receiver: str) -> tuple[tuple[Message, int, int], ...]:
        """Return (message, first code, number of codes) for each message type on a link. Code 0 is an empty cell."""
        if (sender, receiver) not in self._code_ranges:
            self._code_ranges[sender, receiver] = self._compute_code_ranges(sender, receiver)
        return self._code_ranges[sender, receiver]

    @cached_property
    def _code_ranges(self) -> dict[tuple[str, str], tuple[tuple[Message, int, int], ...]]:
        """The results of `code_ranges`, which is called for every link of every state that is packed."""
        return {}

    def _compute_code_ranges(self, sender: str, receiver: str) -> tuple[tuple[Message, int, int], ...]:
        ranges = []
        first = 1
        for sending in self.sendings:
            message = sending.message
            if (message.sender, message.receiver) == (sender, receiver):
                count = prod(self.argument_size(message, i) for i in range(len(message.parameters)))
                ranges.append((message, first, count))
                first += count
        if first > 1 << 16:
            raise UnsupportedModelError(
                f"a {sender} can send {first - 1} different messages to a {receiver}, too many for the native engine"
            )
        return tuple(ranges)

    def codes(self, sender: str, receiver: str) -> int:
        """Return the number of codes that a link's cells need, or 0 if nothing is ever sent on it."""
        ranges = self.code_ranges(sender, receiver)
        return ranges[-1][1] + ranges[-1][2] if ranges else 0

    def argument_codes(self, message: Message, index: int) -> tuple[int, ...]:
        codes = []
        for position in reversed(range(len(message.parameters))):
            index, code = divmod(index, self.argument_size(message, position))
            codes.append(code)
        return tuple(reversed(codes))

    def message_index(self, message: Message, codes: tuple[int, ...]) -> int:
        index = 0
        for position, code in enumerate(codes):
            index = index * self.argument_size(message, position) + code
        return index

    def arguments(self, message: Message, codes: tuple[int, ...]) -> tuple[Value, ...]:
        return tuple(decode(type_, code) for (_, type_), code in zip(message.parameters, codes, strict=True))

    # Row offsets and sizes ----------------------------------------------------------------------------------------

    @cached_property
    def offsets(self) -> tuple[int, ...]:
        """The word offset of each process type's rows, followed by that of the fault counters."""
        offsets = [0]
        for row, size in zip(self.rows, self.model.sizes, strict=False):
            offsets.append(offsets[-1] + row.words * size)
        return tuple(offsets)

    @property
    def row_words(self) -> int:
        """The total number of words in all rows."""
        return self.offsets[-1] + self.rows[-1].words

    @cached_property
    def used(self) -> tuple[int, ...]:
        """The number of bits in use in each word of the rows."""
        of_kinds = (row.used * size for row, size in zip(self.rows, self.model.sizes, strict=False))
        return (*(bits for used in of_kinds for bits in used), *self.rows[-1].used)

    @property
    def bits(self) -> int:
        """The number of bits in a packed state, excluding the one that is always set."""
        return sum(self.used)

    @property
    def words(self) -> int:
        return (self.bits + 1 + WORD_BITS - 1) // WORD_BITS
