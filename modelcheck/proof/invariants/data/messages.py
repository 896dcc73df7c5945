"""Find out which variables matter to the data of an election, and what part each message plays."""

from collections.abc import Collection, Iterator
from functools import cache, cached_property, partial

from oneleader.modelcheck.proof.invariants.relational.number_families import TOKEN, Place, find_family
from oneleader.modelcheck.proof.trusted.effects import Effect, list_effects
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.traversal import (
    contains_node,
    find_nodes,
    find_reads,
    inline_definitions,
    list_free_locals,
    substitute_locals,
    walk_expression,
    walk_nodes,
    walk_with_callees,
)
from oneleader.spec.types import BOOL, SetType

type Family = frozenset[Place]


class DataFlow:
    """The flow of data through a spec with a leader.

    Clauses may mention only the messages that are `kept`, and none of the `noticed` variables.
    """

    def __init__(self, protocol: ir.Protocol, kept: Collection[str], noticed: Collection[tuple[str, str]] = ()) -> None:
        assert protocol.leader is not None
        self.protocol = protocol
        self.leader = protocol.leader
        self.kept = kept
        self._noticed = noticed
        self.claims = tuple(
            claim for claim in protocol.properties if claim.kind in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP)
        )
        self.find_family = cache(partial(find_family, protocol))
        self.terms = self.find_family(TOKEN)
        self.election = find_reads(protocol, self.leader)
        """The variables that the `leader` declaration reads."""

    @cached_property
    def effects(self) -> list[Effect]:
        """The effects of the handlers, without the sending of other messages."""
        return [item for item in list_effects(self.protocol) if _name_sent(item) in (None, *self.kept)]

    @cached_property
    def ballots(self) -> set[str]:
        """The messages with which a process becomes the leader."""
        wanted = {(item.left, item.right) for item in find_nodes(self.leader.condition, ir.Compare)}
        values = {(left.variable, right) for left, right in wanted if isinstance(left, ir.Read)}
        flags = (read for read in find_nodes(self.leader.condition, ir.Read) if read.type == BOOL)
        values |= {(read.variable, ir.Constant(True, BOOL)) for read in flags}
        stores = ((effect.trigger, effect.statement) for effect in self.effects)
        return {
            trigger.message
            for trigger, store in stores
            if trigger is not None and isinstance(store, ir.Assign) and (store.variable, store.value) in values
        }

    @cached_property
    def campaign_data(self) -> set[str]:
        """The variables, other than those of the election, that a vote or its request carries."""
        requests = {item.trigger.message for item in self.effects if item.trigger and _name_sent(item) in self.ballots}
        sends = tuple(item.statement for item in self.effects if _name_sent(item) in self.ballots | requests)
        return {name for _, name in find_reads(self.protocol, sends) - self.election}

    @cached_property
    def messages_without_term(self) -> list[str]:
        """The messages that have no field which is compared with a term, or copied from one."""
        with_term = {owner for owner, field in self.terms if isinstance(field, int)}
        return [message.name for message in self.protocol.messages if message.name not in with_term]

    @cached_property
    def conditions(self) -> tuple[ir.Expression, ...]:
        """The properties, and the tests that guard the effects, with their definitions inlined."""
        quorums = [item.name for item in self.protocol.definitions if item.name.partition(":")[0] == QUORUM]
        tests = dict.fromkeys((*(item.expression for item in self.claims), *(t for e in self.effects for t in e.tests)))
        return tuple(inline_definitions(test, self.protocol, quorums) for test in tests)

    def list_set_tests(self, kind: str) -> list[ir.Compare | ir.Subset]:
        """Return the guards that compare several sets of a process, such as a confirmed one and a pending one."""
        guards = tuple(effect.tests for effect in self.effects if effect.handler.kind == kind)
        tests = (node for node in walk_nodes(guards) if isinstance(node, ir.Compare | ir.Subset))
        about_sets = (
            test for test in tests if isinstance(test.left.type, SetType) and not contains_node(test, ir.Local)
        )
        return list(dict.fromkeys(test for test in about_sets if len(find_reads(self.protocol, test)) > 1))

    def iter_claim_tests(self, process: ir.Local) -> Iterator[ir.Expression]:
        """Yield the parts of safety properties that describe one process with a quantifier, which no other atom has."""
        for claim in (claim for claim in self.claims if claim.kind is ir.PropertyKind.SAFETY):
            if not find_reads(self.protocol, claim).isdisjoint(self._noticed):
                continue
            for test in _iter_inner_tests(claim.expression):
                free = list_free_locals(test)
                is_about_one = [local.type for local in free] == [process.type] and not contains_node(test, ir.Self)
                nodes = walk_with_callees(self.protocol, test)
                if is_about_one and any(isinstance(node, ir.Quantification) for node in nodes):
                    yield substitute_locals(test, {free[0]: process})

    def is_live(self, kind: str, variable: ir.Variable) -> bool:
        """Return whether clauses may mention a variable."""
        location = kind, variable.name
        return location not in self._noticed and (variable.type != BOOL or location in self._reads)

    @cached_property
    def _reads(self) -> set[tuple[str, str]]:
        code = tuple((item.tests, item.statement) for item in self.effects)
        return find_reads(self.protocol, (self.claims, self.leader, code))


def _iter_inner_tests(expression: ir.Expression) -> Iterator[ir.Expression]:
    """Yield the quantifications and the calls that follow the leading universal quantifiers of a condition."""
    while isinstance(expression, ir.Quantification) and expression.quantifier is ir.Quantifier.FORALL:
        expression = expression.body
    nodes = (node for node in walk_expression(expression) if node is not expression and node.type == BOOL)
    return (node for node in nodes if isinstance(node, ir.Quantification | ir.Apply))


def _name_sent(effect: Effect) -> str | None:
    return effect.statement.message if isinstance(effect.statement, ir.Send | ir.Broadcast) else None
