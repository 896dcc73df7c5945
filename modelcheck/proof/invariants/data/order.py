"""Guess the clocks by which runs can be sorted, and how each message relates to them. The proof confirms the guess."""

from collections.abc import Collection, Iterator, Sequence
from dataclasses import replace
from functools import lru_cache
from typing import NamedTuple

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.proof.invariants.common.atom import equality
from oneleader.modelcheck.proof.invariants.data.notices import list_written
from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.domain import UP
from oneleader.modelcheck.proof.invariants.data.world.gates import Bits
from oneleader.modelcheck.proof.invariants.data.world.solver import Solver
from oneleader.modelcheck.proof.invariants.data.world.sorting import Sorting
from oneleader.modelcheck.proof.invariants.data.world.state import Shapes
from oneleader.modelcheck.proof.invariants.data.world.step import Pace, Receivers, Step
from oneleader.modelcheck.proof.invariants.relational.fact import everyone
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import Clock, Layer, Order
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.latest import calls_latest
from oneleader.spec.traversal import find_reads, substitute_self, walk_nodes, walk_with_callees
from oneleader.spec.types import NAT, ProcessType

TRIAL_SIZE = 3
ELECTION = "/election"
"""It stands for everything that belongs to the main layer without being a variable, such as the timers."""


class _Group(NamedTuple):
    """Variables, and all the steps that use one of them."""

    variables: frozenset[str]
    steps: tuple[Step, ...]


class _Send(NamedTuple):
    step: Step
    payload: tuple[Bits, ...]
    receivers: Receivers


def extract_spec(setting: Setting) -> ir.Protocol:
    """Return the spec of a setting, with the faults that the proof assumes."""
    return replace(setting.protocol, faults=setting.happening)


def keep_all_messages(protocol: ir.Protocol) -> Sorting:
    return Sorting(tuple(message.name for message in protocol.messages), has_history=True)


@lru_cache(maxsize=8)
def find_sorting(protocol: ir.Protocol) -> Sorting | None:
    """Return None if a process type has no number that only grows, or a property mentions a pre-vote or the like.

    Raises:
        UnprovableError: The circuit does not support the spec.
    """
    return _Guess(protocol).find_sorting()


def list_possible_notices(protocol: ir.Protocol, sorting: Sorting) -> set[str]:
    """Return the free messages whose handlers leave the clocks and the leader alone."""
    election = find_reads(protocol, protocol.leader) | {(item.kind, item.variable) for item in sorting.order.all_clocks}
    free = (message.name for message in protocol.messages if message.name not in sorting.kept)
    return {name for name in free if election.isdisjoint(list_written(protocol, [name]))}


class _Guess:
    """The queries about the steps of a cluster in which any message may arrive."""

    def __init__(self, protocol: ir.Protocol) -> None:
        self._protocol = protocol
        self._cluster = Cluster(protocol, TRIAL_SIZE, Sorting(()), Shapes())
        self._circuit = self._cluster.circuit
        self._solver = Solver(self._circuit, DEFAULT_RUN)
        self._solver.require(self._cluster.valid)
        self._lemmas = self._keep_inductive(list(_iter_candidate_lemmas(protocol)))
        self._solver.require(self._cluster.before.evaluate(lemma, {}) for lemma in self._lemmas)

    def find_sorting(self) -> Sorting | None:
        clocks: list[Clock] = []
        layers: list[Layer] = []
        stamps: dict[str, int] = {}
        event_clocks: dict[str, Clock] = {}
        sender_clocks: dict[str, Clock] = {}
        for kind in self._protocol.kinds:
            steps = [step for step in self._cluster.steps if step.kind == kind.name]
            names = {variable.name for variable in kind.variables}
            for group in self._list_separate_groups(kind, steps):
                if (found := self._choose_clock(kind, group.variables, group.steps)) is not None and found[1]:
                    layers.append(Layer(found[0], group.variables))
                    stamps |= found[1]
                    event_clocks |= {step.name: found[0] for step in group.steps}
                    sender_clocks |= dict.fromkeys(found[1], found[0])
                    steps = [step for step in steps if step not in group.steps]
                    names -= group.variables
            if (found := self._choose_clock(kind, names, steps)) is None:
                return None
            clocks.append(found[0])
            stamps |= found[1]
        order = Order(tuple(clocks), tuple(layers), tuple(sorted(stamps.items())))
        return self._classify_messages(Sorting((), order, frozenset(), event_clocks, sender_clocks, self._lemmas))

    def _classify_messages(self, draft: Sorting) -> Sorting | None:
        order = draft.order
        stamped = {name for name, _ in order.stamps}
        others = (message.name for message in self._protocol.messages if message.name not in stamped)
        answers = (name for name in others if all(self._is_reply(draft, send) for send in self._iter_sends(name)))
        replies = () if order.layers else tuple(answers)
        claims = [
            claim for claim in self._protocol.properties if claim.kind in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP)
        ]
        notices = frozenset(self._list_mentioned(claims) - {*stamped, *replies})
        if not notices <= list_possible_notices(self._protocol, draft):
            return None
        kept = tuple(item.name for item in self._protocol.messages if item.name in (*stamped, *replies, *notices))
        about_old_terms = self._list_mentioned([claim for claim in claims if not self._is_about_latest(claim)])
        deliveries = self._cluster.steps[: len(self._protocol.messages)]
        closed = (
            step.name for step in deliveries if step.name in stamped - about_old_terms and self._is_closed(draft, step)
        )
        return replace(
            draft,
            kept=kept,
            order=replace(order, replies=replies),
            closed=frozenset(closed),
            notices=notices,
            noticed=list_written(self._protocol, notices),
        )

    def _keep_inductive(self, lemmas: Sequence[ir.Expression]) -> tuple[ir.Expression, ...]:
        """Return those of some conditions that hold initially, and that each step preserves."""
        cluster = self._cluster

        def is_inductive(lemma: ir.Expression) -> bool:
            held = cluster.before.evaluate(lemma, {})
            is_broken = (self._may_occur(step, held, step.state.evaluate(lemma, {}) ^ 1) for step in cluster.steps)
            return not self._solver.is_possible(cluster.initial.evaluate(lemma, {}) ^ 1) and not any(is_broken)

        return tuple(filter(is_inductive, lemmas))

    def _is_about_latest(self, claim: ir.Property) -> bool:
        """Return whether a clause probably loses nothing if the messages of earlier terms are left out."""
        parts = walk_with_callees(self._protocol, claim)
        quantifiers = [part for part in parts if isinstance(part, ir.MessageQuantification)]
        has_latest = any(calls_latest(self._protocol, other) for other in self._protocol.properties)
        is_universal = all(item.quantifier is ir.Quantifier.FORALL for item in quantifiers)
        return (
            claim.kind is ir.PropertyKind.INVARIANT
            and has_latest
            and (is_universal or calls_latest(self._protocol, claim))
        )

    def _list_mentioned(self, claims: Sequence[ir.Property]) -> set[str]:
        parts = walk_with_callees(self._protocol, tuple(claims))
        return {part.message for part in parts if isinstance(part, ir.MessageQuantification)}

    def _list_separate_groups(self, kind: ir.ProcessKind, steps: Sequence[Step]) -> list[_Group]:
        """Return each group of durable variables that shares no step with the election."""
        leader = self._cluster.domain.leader
        if kind.name != leader.kind:
            return []
        constants = {variable.name for variable in kind.variables if variable.given}
        election = {variable.name for variable in kind.variables if not variable.durable}
        election |= {ELECTION, *(name for _, name in find_reads(self._protocol, leader))}
        groups = [_Group(frozenset(election - constants), ())]
        for step in steps:
            code = list(walk_with_callees(self._protocol, tuple(step.handlers)))
            used = {node.variable for node in code if isinstance(node, ir.Read | ir.Assign)} - constants
            has_timer = any(isinstance(node, ir.Reset | ir.Stop | ir.OnTimeout) for node in code)
            if step.pace is Pace.FAULT or UP in step.own or has_timer or not used:
                used.add(ELECTION)
            touched = [group for group in groups if group.variables & used]
            variables = frozenset(used).union(*(group.variables for group in touched))
            groups = [group for group in groups if group not in touched]
            groups.append(_Group(variables, (step, *(other for group in touched for other in group.steps))))
        return [group for group in groups if ELECTION not in group.variables]

    def _choose_clock(
        self, kind: ir.ProcessKind, names: Collection[str], steps: Sequence[Step]
    ) -> tuple[Clock, dict[str, int]] | None:
        """Return the number that only grows and stamps the most messages of some steps, with those stamps."""
        old = self._cluster.before.cells[kind.name][0]
        numbers = (item.name for item in kind.variables if item.type == NAT and not item.given and item.name in names)
        rising = [
            name
            for name in numbers
            if not any(self._may_occur(step, self._circuit.less(step.own[name], old[name])) for step in steps)
        ]
        sent = {name for step in steps for name, _ in step.sends}
        messages = [
            message
            for message in self._protocol.messages
            if message.name in sent and all(send.step in steps for send in self._iter_sends(message.name))
        ]
        stamps = {name: self._find_stamps(messages, name) for name in rising}
        token = self._cluster.domain.leader.token
        term = token.variable if isinstance(token, ir.Read) else None
        best = max(rising, key=lambda name: (len(stamps[name]), name == term), default=None)
        return None if best is None else (Clock(kind.name, best), stamps[best])

    def _find_stamps(self, messages: Sequence[ir.Message], clock: str) -> dict[str, int]:
        """Return the first field of each message that always holds the sender's clock."""
        circuit = self._circuit

        def may_differ(send: _Send, at: int) -> bool:
            differs = circuit.equal(send.payload[at], send.step.own[clock]) ^ 1
            return self._may_occur(send.step, circuit.any(send.receivers.values()), differs)

        stamps: dict[str, int] = {}
        for message in messages:
            for at, (_, type_) in enumerate(message.parameters):
                if type_ == NAT and not any(may_differ(send, at) for send in self._iter_sends(message.name)):
                    stamps.setdefault(message.name, at)
        return stamps

    def _is_reply(self, draft: Sorting, send: _Send) -> bool:
        """Return whether a message only goes back to the sender of a stamped one, from a process that is not ahead."""
        circuit = self._circuit
        step = send.step
        index = draft.order.find_stamp(step.name)
        if index is None or not step.sender or None in send.receivers:
            return False
        is_late = circuit.less(step.arguments[index], step.own[draft.get_main_clock(step.kind).variable])
        pairs = zip(send.receivers.values(), step.sender, strict=False)
        return not self._may_occur(
            step, circuit.any(circuit.both(bit, circuit.implies(is_sender, is_late)) for bit, is_sender in pairs)
        )

    def _is_closed(self, draft: Sorting, delivery: Step) -> bool:
        """Return whether a message of an earlier term changes nothing at its receiver."""
        circuit = self._circuit
        old = self._cluster.before.cells[delivery.kind][0]
        key = delivery.own[draft.get_event_clock(delivery.kind, delivery.name).variable]
        is_stale = circuit.less(delivery.arguments[draft.order.find_stamp(delivery.name) or 0], key)
        changes = circuit.any(circuit.equal(old[name], new) ^ 1 for name, new in delivery.own.items())
        return not self._may_occur(delivery, is_stale, changes)

    def _may_occur(self, step: Step, *literals: int) -> bool:
        return self._solver.is_possible(step.enabled, step.fails ^ 1, *literals)

    def _iter_sends(self, name: str) -> Iterator[_Send]:
        for step in self._cluster.steps:
            yield from (
                _Send(step, payload, receivers) for (sent, payload), receivers in step.sends.items() if sent == name
            )


def _iter_candidate_lemmas(protocol: ir.Protocol) -> Iterator[ir.Expression]:
    """Yield the conditions that a leader's copy of its term, which it sends in place of that term, is up to date."""
    leader = protocol.leader
    assert leader is not None
    process = make_variable(Purpose.DATA_VARIABLE, "p", ProcessType(leader.kind))
    sends = (node for node in walk_nodes(protocol.routines) if isinstance(node, ir.Send | ir.Broadcast))
    reads = (item for send in sends for item in send.arguments if isinstance(item, ir.Read) and item.type == NAT)
    for copy in dict.fromkeys(read for read in reads if read.process.type == process.type and read != leader.token):
        body = ir.Logical(ir.Connective.IMPLIES, leader.condition, equality(copy, leader.token))
        yield ir.Quantification(ir.Quantifier.FORALL, process, everyone(process), substitute_self(body, process))
