"""Say how the runs of a spec are sorted, and write that as an entry among the clauses of an invariant."""

import re
from collections.abc import Iterable

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.spec.immutable import immutable

ENTRY_PREFIX = "sorted-runs "
"""No property has a space in its name. The clauses before such an entry are proved over the sorted runs."""
RULE_TEXT = (
    "the induction covers only the runs whose steps are sorted by term, which reach every state that any run does"
)
_ITEM = re.compile(r"(clock|layer|stamp|reply)=(\w+)(?:\.(\w+))?(?::([\w,]+))?")


@immutable
class Clock:
    """A `nat` variable of a process type that never falls."""

    kind: str
    variable: str

    @property
    def symbol(self) -> str:
        return f"{self.kind}.{self.variable}"


@immutable
class Layer:
    """Variables that share no step with the rest of their process, and are therefore sorted by a clock of their own."""

    clock: Clock
    variables: frozenset[str]


@immutable
class Order:
    """How the steps of a run are sorted. A message that is neither stamped nor a reply is free to arrive unsent.

    Attributes:
        clocks: The main clock of each process type.
        layers: The variables that have another clock.
        stamps: The messages that carry their sender's clock, each with the index of that field.
        replies: The messages without a stamp that answer a stamped one.
    """

    clocks: tuple[Clock, ...]
    layers: tuple[Layer, ...] = ()
    stamps: tuple[tuple[str, int], ...] = ()
    replies: tuple[str, ...] = ()

    @property
    def all_clocks(self) -> tuple[Clock, ...]:
        return (*self.clocks, *(layer.clock for layer in self.layers))

    def find_stamp(self, message: str) -> int | None:
        return dict(self.stamps).get(message)

    @property
    def entry(self) -> str:
        """The order as text, such as `sorted-runs clock=node.term stamp=vote:0`."""
        items = [f"clock={clock.symbol}" for clock in self.clocks]
        items += [f"layer={layer.clock.symbol}:{','.join(sorted(layer.variables))}" for layer in self.layers]
        items += [f"stamp={message}:{index}" for message, index in self.stamps]
        items += [f"reply={message}" for message in self.replies]
        return ENTRY_PREFIX + " ".join(items)


def is_order_entry(name: str) -> bool:
    return name.startswith(ENTRY_PREFIX)


def has_order_entry(clauses: Iterable[str]) -> bool:
    return any(map(is_order_entry, clauses))


def parse_order(entry: str) -> Order:
    """Read the text of an order, which may come from a certificate. Raises UnprovableError."""
    clocks: list[Clock] = []
    layers: list[Layer] = []
    stamps: list[tuple[str, int]] = []
    replies: list[str] = []
    for item in entry.removeprefix(ENTRY_PREFIX).split(" "):
        found = _ITEM.fullmatch(item)
        match found.groups() if found else None:
            case "clock", str(kind), str(variable), None:
                clocks.append(Clock(kind, variable))
            case "layer", str(kind), str(variable), str(variables):
                layers.append(Layer(Clock(kind, variable), frozenset(variables.split(","))))
            case "stamp", str(message), None, str(index) if re.fullmatch(r"[0-9]{1,4}", index):
                stamps.append((message, int(index)))
            case "reply", str(message), None, None:
                replies.append(message)
            case _:
                raise UnprovableError("sorted runs with an order that cannot be read")
    return Order(tuple(clocks), tuple(layers), tuple(stamps), tuple(replies))
