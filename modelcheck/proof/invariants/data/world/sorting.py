"""Say which messages a state of the circuit holds, and by which clock each step is sorted."""

from collections.abc import Mapping
from dataclasses import field

from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Clock, Order
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import find_reads, walk_with_callees

NO_ORDER = Order(())


@immutable
class Sorting:
    """An order, with what the search has found out about it. With `NO_ORDER`, every run counts.

    Attributes:
        kept: The messages that a state holds. Any other may arrive at any time.
        closed: Those of them that have an effect only in their own term. A state holds only those of the latest term.
        event_clocks: The clock of each event that belongs to a layer.
        sender_clocks: The same for the steps that send each message.
        lemmas: Inductive conditions on single processes, without which a stamp might differ from the clock.
        notices: The kept messages without a term. They may arrive unsent, but do not affect the election.
        noticed: The variables that their handlers assign, each with its process type.
        has_history: Whether atoms may refer to the messages and the leaders of earlier terms.
    """

    kept: tuple[str, ...]
    order: Order = NO_ORDER
    closed: frozenset[str] = frozenset()
    event_clocks: Mapping[str, Clock] = field(default_factory=dict)
    sender_clocks: Mapping[str, Clock] = field(default_factory=dict)
    lemmas: tuple[ir.Expression, ...] = ()
    notices: frozenset[str] = frozenset()
    noticed: frozenset[tuple[str, str]] = frozenset()
    has_history: bool = False

    @property
    def is_sorted(self) -> bool:
        return bool(self.order.clocks)

    def get_main_clock(self, kind: str) -> Clock:
        return next(clock for clock in self.order.clocks if clock.kind == kind)

    def get_event_clock(self, kind: str, event: str) -> Clock:
        clock = self.event_clocks.get(event)
        return clock if clock is not None and clock.kind == kind else self.get_main_clock(kind)

    def get_sender_clock(self, message: ir.Message) -> Clock:
        return self.sender_clocks.get(message.name) or self.get_main_clock(message.sender)

    def find_implied_field(self, message: str) -> int | None:
        """Return the index of a closed message's stamp, which a state need not store."""
        return self.order.find_stamp(message) if message in self.closed else None

    def list_late(self, protocol: ir.Protocol, kind: ir.PropertyKind) -> tuple[str, ...]:
        """Return the properties of a kind that read a noticed variable, and so are false in sorted runs.

        An `invariant` among them needs an ordinary induction, and a `safety` property must follow from the invariant.
        """
        claims = (claim for claim in protocol.properties if claim.kind is kind)
        return tuple(claim.name for claim in claims if self.noticed & find_reads(protocol, claim))

    def is_local(self, protocol: ir.Protocol, claim: ir.Property) -> bool:
        """Predict whether the rule lets a step property assume that the step is in order."""
        nodes = list(walk_with_callees(protocol, claim.expression))
        reads = (node for node in nodes if isinstance(node, ir.Read | ir.IsArmed | ir.IsUp | ir.Apply))
        is_own = all(isinstance(read.process, ir.Self | None) for read in reads)
        is_shared = any(isinstance(node, ir.MessageQuantification | ir.LeaderQuantification) for node in nodes)
        names = {name for _, name in reads_of_step(protocol, claim)}
        has_one_layer = all(
            names <= layer.variables or names.isdisjoint(layer.variables) for layer in self.order.layers
        )
        return claim.about is not None and is_own and not is_shared and has_one_layer
