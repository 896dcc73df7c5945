"""Supply the clauses from which the counting lemma is proved.

A reply is not counted twice because it exists only once. Either each request is sent once per round and turns into at
most one reply, or a voter replies once per round, or the counting process remembers whom it has heard from.
"""

from collections.abc import Iterator, Mapping, Sequence
from itertools import combinations, permutations, product
from typing import Any

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.common.atom import (
    conjoin_expressions,
    disjoin_expressions,
    equality,
    make_sample,
)
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE, ClauseSource, InvariantPart, Rank
from oneleader.modelcheck.proof.invariants.common.sampled_states import sample_initial_models, sample_reachable_states
from oneleader.modelcheck.proof.invariants.common.small_state import State
from oneleader.modelcheck.proof.invariants.common.small_world import Truths
from oneleader.modelcheck.proof.invariants.relational.election_lemmas import iter_armed_lemmas
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.relational.number_families import find_family
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.proof.trusted.rewrites.vote_counters import VoteCounter, find_counters, increments
from oneleader.modelcheck.semantics.evaluate import evaluate
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import substitute_locals, walk_nodes, walk_with_callees
from oneleader.spec.types import BoolType, EnumType, MapType, NatType, OptionType, ProcessType, SetType, Type, kind_of

SAMPLES = 300
SAMPLE_STRIDE = 5
"""Candidates are evaluated in every Nth sample. The small world refutes the other false ones faster."""
MAX_CANDIDATES = 5000
"""The most candidates that are tried. Sampling and encoding many more would take minutes."""
NUMBERS = range(5)
type Conditions = tuple[ir.Expression, ...]


class CountingClauses(ClauseSource):
    """The candidates for the counting lemma that hold in sampled states. They are fixed, so none is ever added."""

    templates = ()
    ranks = (Rank.NEAR,)
    sizes = (FIRST_SIZE,)

    def __init__(
        self,
        original: Protocol,
        counters: Sequence[VoteCounter],
        settings: Mapping[int, Setting],
        singletons: frozenset[str],
        has_history: bool,
        run: RunContext,
    ) -> None:
        rewritten = settings[FIRST_SIZE].protocol
        candidates = dict.fromkeys(item for counter in counters for item in _Candidates(original, counter, rewritten))
        if len(candidates) > MAX_CANDIDATES:
            raise UnprovableError("too many ways to identify a round")
        models = sample_initial_models(settings[FIRST_SIZE])
        wanted = SAMPLES // len(models) + 1
        samples = [make_sample(model, state) for model in models for state in sample_reachable_states(model, wanted)]
        self.sample_count = len(samples)
        self.lemmas = []
        for lemma in candidates:
            run.check()
            if all(evaluate(lemma.expression, sample.scope) for sample in samples[::-SAMPLE_STRIDE]):
                self.lemmas.append(lemma)

    def list_numbers(self, size: int) -> Sequence[int]:
        return NUMBERS

    def weigh(self, part: InvariantPart) -> tuple[Rank, int, int, int]:
        return Rank.NEAR, sum(1 for _ in walk_nodes(part.expression)) if isinstance(part, Lemma) else 0, 0, 0

    def prepare(self, state: State) -> None:
        pass

    def encode(self, clause: Any, state: State) -> int:
        raise AssertionError("this source has only lemmas")

    def find_excluding_clauses(self, state: State, model: Truths, rank: Rank) -> Sequence[InvariantPart]:
        return ()

    def learn(self, state: State, model: Truths, *, is_deep: bool) -> None:
        pass

    def holds(self, clause: Any) -> bool:
        raise AssertionError("this source has only lemmas")

    def save(self) -> object:
        return None

    def restore(self, saved: Any) -> None:
        pass


class _Pattern:
    """A message between the counting process and a voter, whose fields are variables.

    Two patterns in one lemma need different values of `group`, which gives them separate variables.
    """

    def __init__(self, message: ir.Message, sender: ir.Local, receiver: ir.Local, group: int = 0) -> None:
        self.name = message.name
        self.sender = sender
        self.receiver = receiver
        parts = message.parts or (None,) * len(message.parameters)
        self.fields = tuple(
            make_variable(
                Purpose.COUNTER_MESSAGE_FIELD, name, type_, at, group=group, part_of=part.of if part else None
            )
            for at, ((name, type_), part) in enumerate(zip(message.parameters, parts, strict=True))
        )
        self.rounds = [field for field in self.fields if isinstance(field.type, NatType)]

    def list_keys(self) -> list[tuple[ir.Local, ...]]:
        """Return the fields that may identify a round: one number, or a term and a number within it."""
        return [key for length in (1, 2) for key in combinations(self.rounds, length)]

    def list_filters(self) -> list[Conditions]:
        """Return the conditions that may distinguish the messages that count, such as that a vote is granted."""
        named = (equality(field, self.receiver) for field in self.fields if _may_hold(field.type, self.receiver.type))
        return [(), *((item,) for field in self.fields for item in _list_cases(field)), *((item,) for item in named)]

    def quantify(self, premises: Conditions, conclusion: ir.Expression, other: _Pattern | None = None) -> ir.Expression:
        """Return a statement about all such messages, or about all pairs with an `other` message on the same link."""
        return ir.MessageQuantification(
            ir.Quantifier.FORALL,
            self.name,
            self.fields,
            self.sender,
            self.receiver,
            _imply(premises, conclusion),
            None if other is None else (other.name, other.fields),
            is_beside=other is not None,
        )


class _Candidates:
    """The candidates for one counter. `protocol` is the spec in which it is still a number, unlike in `rewritten`."""

    def __init__(self, protocol: Protocol, counter: VoteCounter, rewritten: Protocol) -> None:
        self._rewritten = rewritten
        self._protocol = protocol
        self._counter = counter
        self._owner = make_variable(Purpose.COUNTER_OWNER, "c", ProcessType(counter.kind))
        self._voter = make_variable(Purpose.COUNTER_VOTER, "v", ProcessType(counter.voters))
        self._counted = ir.Read(self._owner, counter.variable, SetType(ProcessType(counter.voters)))
        self._is_counted = ir.Member(self._voter, self._counted)
        self._apart = (_differ(self._voter, self._owner),) if counter.kind == counter.voters else ()
        self._others = {item.variable for item in find_counters(protocol) if item.kind == counter.kind}
        handlers = [(item.event.message, item) for item in protocol.handlers if isinstance(item.event, ir.OnMessage)]
        counting = [
            pair for pair in handlers if pair[1].kind == counter.kind and increments(protocol, counter, pair[1])
        ]
        replies = {name for name, _ in counting}
        nodes = walk_with_callees(protocol, tuple(item for _, item in counting))
        tested = {node.variable for node in nodes if isinstance(node, ir.Read)}
        modes = [read for read in self._list_reads(self._owner) if read.variable in tested]
        self._phases: list[Conditions] = [(), *((case,) for read in modes for case in _list_cases(read))]
        requests = {name for name, item in handlers if _sends(protocol, item, replies)}
        inward, outward = (counter.voters, counter.kind), (counter.kind, counter.voters)
        messages = protocol.messages
        self._replies = [item for item in messages if item.name in replies and (item.sender, item.receiver) == inward]
        self._requests = [
            item for item in messages if item.name in requests and (item.sender, item.receiver) == outward
        ]

    def __iter__(self) -> Iterator[Lemma]:
        for message in self._requests:
            yield from self._iter_unique(message, self._owner, self._voter)
        for message in self._replies:
            yield from self._iter_unique(message, self._voter, self._owner)
            reply = _Pattern(message, self._voter, self._owner)
            yield from self._iter_answered(reply)
            yield from self._iter_remembered(reply)
        yield from self._iter_counted()
        yield from self._iter_started()
        yield from _iter_positive_fields(self._rewritten)
        yield from iter_armed_lemmas(self._protocol)

    def _list_reads(self, process: ir.Local) -> list[ir.Read]:
        assert isinstance(process.type, ProcessType)
        variables = self._protocol.kind(process.type.kind).variables
        return [ir.Read(process, item.name, item.type) for item in variables if item.name not in self._others]

    def _list_rounds(self, process: ir.Local) -> list[ir.Read]:
        return [read for read in self._list_reads(process) if isinstance(read.type, NatType)]

    def _pair_rounds(self, message: _Pattern, process: ir.Local) -> list[tuple[ir.Local, ir.Read]]:
        """Return each number in a message with each variable that the spec copies it to or compares it with."""
        kind = kind_of(process.type)
        return [
            (field, read)
            for field, read in product(message.rounds, self._list_rounds(process))
            if (kind, read.variable) in find_family(self._protocol, (message.name, message.fields.index(field)))
        ]

    def _list_marks(self) -> list[ir.Expression]:
        """Return the conditions by which a voter may remember that it has replied."""
        reads = self._list_reads(self._voter)
        marks = [case for read in reads for case in _list_records(read)]
        options = (read for read in reads if isinstance(read.type, OptionType))
        return [*marks, *(_differ(read, ir.Constant(None, read.type)) for read in options)]

    def _iter_unique(self, message: ir.Message, sender: ir.Local, receiver: ir.Local) -> Iterator[Lemma]:
        """Yield that a message is in flight at most once per round, and only while its voter is not counted."""
        first, second = (_Pattern(message, sender, receiver, group) for group in (0, 1))
        name, uncounted = message.name, ir.Not(self._is_counted)
        for conditions in first.list_filters():
            for apart in self._apart:
                yield Lemma(first.quantify(conditions, apart), f"{name}_to_another", f"no process sends itself {name}")
            renaming = dict(zip(first.fields, second.fields, strict=True))
            both = (*conditions, *substitute_locals(conditions, renaming))
            for key in first.list_keys():
                once = first.quantify(both, _differ_somewhere(key, [renaming[field] for field in key]), second)
                yield Lemma(once, f"one_{name}_per_round", f"a link holds at most one {name} message per round")
            for field, current in self._pair_rounds(first, self._owner):
                begun = first.quantify(conditions, ir.Compare(ir.Comparison.LESS_EQUAL, field, current))
                yield Lemma(begun, f"{name}_round_has_begun", f"no {name} message belongs to a future round")
                for phase in self._phases:
                    premises = (*conditions, *phase)
                    early = first.quantify(premises, _differ(field, current))
                    yield Lemma(early, f"{name}_after_phase", f"a round has no {name} message before it needs one")
                    pending = first.quantify((*premises, equality(field, current)), uncounted)
                    yield Lemma(pending, f"{name}_not_counted", f"a voter with {name} in flight is not counted yet")
            yield from self._iter_nested(first, conditions)

    def _iter_nested(self, message: _Pattern, conditions: Conditions) -> Iterator[Lemma]:
        """Yield the like for rounds that are numbered within a term, and may start again in the next."""
        name, pairs = message.name, permutations(self._pair_rounds(message, self._owner), 2)
        for ((outer, term), (inner, current)), phase in product(pairs, self._phases):
            if outer == inner or term == current:
                continue
            premises = (*conditions, *phase, equality(outer, term))
            begun = message.quantify(premises, ir.Compare(ir.Comparison.LESS_EQUAL, inner, current))
            yield Lemma(begun, f"{name}_round_has_begun", f"no {name} message belongs to a future round")
            if message.fields.index(outer) < message.fields.index(inner):  # The other order gives the same lemma.
                pending = message.quantify((*premises, equality(inner, current)), ir.Not(self._is_counted))
                yield Lemma(pending, f"{name}_not_counted", f"a voter with {name} in flight is not counted yet")

    def _iter_answered(self, reply: _Pattern) -> Iterator[Lemma]:
        """Yield that a request is no longer in flight once its reply is."""
        sender = make_variable(Purpose.COUNTER_MESSAGE_SENDER, "p", self._owner.type)
        receiver = make_variable(Purpose.COUNTER_MESSAGE_RECEIVER, "q", self._voter.type)
        same_link = equality(sender, self._owner), equality(receiver, self._voter)
        for message, conditions in product(self._requests, reply.list_filters()):
            request = _Pattern(message, sender, receiver, group=1)
            for asked, kind in product(request.list_keys(), request.list_filters()):
                for answered in permutations(reply.rounds, len(asked)):
                    is_gone = request.quantify((*same_link, *kind), _differ_somewhere(asked, answered))
                    role = f"{reply.name} replaces its {request.name} message"
                    yield Lemma(reply.quantify(conditions, is_gone), f"{request.name}_is_consumed", role)

    def _iter_remembered(self, reply: _Pattern) -> Iterator[Lemma]:
        """Yield that a voter remembers the round in which it has replied."""
        role = f"the sender of {reply.name} remembers that it has replied"
        for conditions, (field, seen) in product(reply.list_filters(), self._pair_rounds(reply, self._voter)):
            reached = ir.Compare(ir.Comparison.LESS_EQUAL, field, seen)
            yield Lemma(reply.quantify(conditions, reached), f"{reply.name}_is_remembered", role)
            for mark in self._list_marks():
                marked = reply.quantify((*conditions, equality(field, seen)), mark)
                yield Lemma(marked, f"{reply.name}_is_remembered", role)

    def _iter_counted(self) -> Iterator[Lemma]:
        """Yield what the counting process and a counted voter remember about the vote."""
        facts: list[tuple[Conditions, ir.Expression]] = [((), apart) for apart in self._apart]
        for current, seen in product(self._list_rounds(self._owner), self._list_rounds(self._voter)):
            if (self._counter.voters, seen.variable) not in find_family(
                self._protocol, (self._counter.kind, current.variable)
            ):
                continue
            facts.append((self._apart, ir.Compare(ir.Comparison.LESS_EQUAL, current, seen)))
            facts += [((*self._apart, equality(current, seen)), mark) for mark in self._list_marks()]
        for read in self._list_reads(self._owner):
            is_listed = ir.Member(self._voter, read)  # The set holds those who have answered, or those who have not.
            records: list[ir.Expression] = [is_listed, ir.Not(is_listed)] if read.type == self._counted.type else []
            if isinstance(read.type, MapType) and read.type.key == self._voter.type:
                entry = ir.Entry(read, self._voter, read.type.value)
                records += _list_records(entry)
                if isinstance(entry.type, OptionType | NatType):  # A table of calls, or of their results.
                    unset = ir.Constant(0 if isinstance(entry.type, NatType) else None, entry.type)
                    records += [equality(entry, unset), _differ(entry, unset)]
            facts += product({(): None, self._apart: None}, records)
        everyone = ir.Everyone(SetType(ProcessType(self._counter.kind)))
        claims = [_imply((*phase, *premises), fact) for phase, (premises, fact) in product(self._phases, facts)]
        # A count may be reset in a phase before its round begins, and then stays empty or has only the own vote.
        claims += [_imply(apart, ir.Not(case)) for apart in ((), self._apart) for (case,) in self._phases[1:]]
        for claim in claims:
            body = ir.Quantification(ir.Quantifier.FORALL, self._voter, self._counted, claim)
            expression = ir.Quantification(ir.Quantifier.FORALL, self._owner, everyone, body)
            yield Lemma(expression, f"{self._counter.variable}_is_remembered", "a counted vote is remembered")

    def _iter_started(self) -> Iterator[Lemma]:
        """Yield that a countdown has been started in some phase, or as long as a reply is awaited."""
        kind, everyone = self._counter.kind, ir.Everyone(SetType(ProcessType(self._counter.kind)))
        own = {item.name for item in self._protocol.kind(kind).variables}
        flags = [item for item in self._rewritten.kind(kind).variables if item.name not in own]
        sets = [read for read in self._list_reads(self._owner) if read.type == self._counted.type]
        phases = [
            *self._phases,
            *((_differ(read, ir.SetOf((), read.type)),) for read in sets if isinstance(read.type, SetType)),
        ]
        name, role = f"{self._counter.variable}_is_started", "a countdown is started before it counts"
        for flag in flags if self._counter.countdown else ():
            is_started = ir.Read(self._owner, flag.name, flag.type)
            for phase in phases:
                body = _imply(phase, is_started)
                yield Lemma(ir.Quantification(ir.Quantifier.FORALL, self._owner, everyone, body), name, role)


def _iter_positive_fields(protocol: Protocol) -> Iterator[Lemma]:
    """Yield that a number in a message is not 0, because the lemma also has to exclude an underflow in `term - 1`."""
    for handler in protocol.handlers:
        nodes = tuple(node for node in walk_with_callees(protocol, handler) if isinstance(node, ir.Arithmetic))
        if isinstance(handler.event, ir.OnMessage) and any(node.operator is ir.Operator.MINUS for node in nodes):
            message = protocol.message(handler.event.message)
            sender = make_variable(Purpose.COUNTER_MESSAGE_SENDER, "p", ProcessType(message.sender))
            receiver = make_variable(Purpose.COUNTER_MESSAGE_RECEIVER, "q", ProcessType(message.receiver))
            pattern = _Pattern(message, sender, receiver)
            for field in pattern.rounds:
                is_positive = pattern.quantify((), _differ(field, ir.Constant(0, field.type)))
                yield Lemma(is_positive, f"{message.name}_is_positive", f"`{field.name}` in {message.name} is never 0")


def _sends(protocol: Protocol, handler: ir.Handler, messages: set[str]) -> bool:
    nodes = walk_with_callees(protocol, handler)
    return any(isinstance(node, ir.Send | ir.Broadcast) and node.message in messages for node in nodes)


def _list_cases(value: ir.Expression) -> list[ir.Expression]:
    """Return a condition for each value of a boolean or an enumeration, and none for other types."""
    if isinstance(value.type, EnumType):
        return [equality(value, ir.Constant(name, value.type)) for name in value.type.values]
    return [value, ir.Not(value)] if isinstance(value.type, BoolType) else []


def _list_records(value: ir.Expression) -> list[ir.Expression]:
    """Return the conditions on a boolean or an enumeration that may record a vote.

    The value may move on after the vote. Any set of values is a conjunction of conditions that each exclude one value.
    """
    names = value.type.values if isinstance(value.type, EnumType) and len(value.type.values) > 2 else ()
    return [*_list_cases(value), *(_differ(value, ir.Constant(name, value.type)) for name in names)]


def _may_hold(declared: Type, value: Type) -> bool:
    return declared == value or (isinstance(declared, OptionType) and declared.of == value)


def _differ(left: ir.Expression, right: ir.Expression) -> ir.Expression:
    return ir.Compare(ir.Comparison.DIFFERENT, left, right)


def _differ_somewhere(left: Sequence[ir.Expression], right: Sequence[ir.Expression]) -> ir.Expression:
    return disjoin_expressions([*map(_differ, left, right)])


def _imply(premises: Conditions, conclusion: ir.Expression) -> ir.Expression:
    return ir.Logical(ir.Connective.IMPLIES, conjoin_expressions([*premises]), conclusion) if premises else conclusion
