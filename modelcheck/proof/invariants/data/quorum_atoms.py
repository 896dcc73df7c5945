"""Build the atoms that the processes which satisfy another atom are a quorum."""

from collections.abc import Callable, Iterator, Sequence
from functools import cache

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.data.atoms import DEAR_COST, iter_quorum_tests
from oneleader.modelcheck.proof.invariants.data.clause import PLAIN_COST, DataAtom, Role, Sign, Subject
from oneleader.modelcheck.proof.invariants.data.facts import WITNESS_PLACE, Facts
from oneleader.modelcheck.proof.invariants.printing.clause_order import negate_condition
from oneleader.modelcheck.proof.invariants.relational.derived_facts import list_collections
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form, everyone
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM, find_local_quorum
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import contains_node, find_nodes, substitute_locals, transform_tree
from oneleader.spec.types import BOOL, SetType


class QuorumAtoms:
    """The atoms about quorums. `relate` returns the other atoms about two facts."""

    def __init__(self, facts: Facts, relate: Callable[[Subject, Subject], Sequence[DataAtom]]) -> None:
        self._facts = facts
        self._relate = relate
        self._list_conditions = cache(self._find_conditions)

    def iter_own(self, subject: Subject) -> Iterator[DataAtom]:
        """Yield the atoms that a quorum relates to a fact in some way, or that those who do not are no quorum."""
        for kind in self._facts.protocol.kinds:
            for condition in self._list_conditions(subject, kind.name):
                yield from self._iter_quorums(subject, kind.name, condition, DEAR_COST)
                if self._has_own_definition and not contains_node(condition, ir.MessageQuantification):
                    yield from self._iter_blockades(subject, kind.name, condition, DEAR_COST + 1)

    def iter_handovers(self, subject: Subject, candidate: Subject) -> Iterator[DataAtom]:
        """Yield the atoms that a quorum has some data, and passes it on with each vote for a candidate.

        They are needed if a follower's data can grow after its vote.
        """
        facts = self._facts
        owner = facts.get(candidate, 1).bound[0]
        for effect in list_collections(facts.protocol):
            assert effect.trigger is not None and isinstance(effect.statement, ir.Assign)
            name = effect.trigger.message
            counted = facts.protocol.kind(effect.handler.kind).variable(effect.statement.variable)
            is_ballot = name in facts.flow.ballots & facts.sorting.closed and effect.handler.kind == candidate.name
            if not is_ballot or not isinstance(counted.type, SetType):
                continue
            kind = facts.protocol.message(name).sender
            voter = facts.get_process(kind, WITNESS_PLACE)
            vote = facts.get(Subject(Form.MESSAGE, name), WITNESS_PLACE)
            is_uncounted = ir.Not(ir.Member(voter, ir.Read(owner, counted.name, counted.type)))
            for condition in self._list_conditions(subject, kind):
                if (reads := _list_reads(condition, voter)) and reads <= facts.flow.campaign_data:
                    body = ir.Logical(
                        ir.Connective.IMPLIES,
                        facts.test_link(vote, voter, owner),
                        self._pass_on(condition, voter, vote),
                    )
                    whole = conjoin_expressions([condition, is_uncounted, vote.quantified(ir.Quantifier.FORALL, body)])
                    yield from self._iter_quorums(subject, kind, whole, DEAR_COST + 1)
                    if self._has_own_definition:
                        yield from self._iter_blockades(subject, kind, whole, DEAR_COST + 1)

    @property
    def _has_own_definition(self) -> bool:
        """Whether the spec defines `quorum`. Fewer processes than a quorum may then meet every quorum."""
        return any(item.name == QUORUM and item.span != NOWHERE for item in self._facts.protocol.definitions)

    def _pass_on(self, condition: ir.Expression, voter: ir.Local, vote: Fact) -> ir.Expression:
        """Return the condition on the fields of a vote instead of the voter's variables, or false if it lacks one."""
        sends = (
            item for item in find_nodes(self._facts.protocol.routines, ir.Send) if item.message == vote.declared_name
        )
        arguments = (pair for send in sends for pair in zip(send.arguments, vote.bound[2:], strict=True))
        carried = {argument.variable: field for argument, field in arguments if isinstance(argument, ir.Read)}
        if not _list_reads(condition, voter) <= carried.keys():
            return ir.Constant(False, BOOL)
        passed: ir.Expression = transform_tree(
            condition,
            lambda node: carried[node.variable] if isinstance(node, ir.Read) and node.process == voter else node,
        )
        return passed

    def _iter_quorums(self, subject: Subject, kind: str, condition: ir.Expression, cost: int) -> Iterator[DataAtom]:
        for test in self._iter_tests(subject, kind, condition):
            # A process may also know that its own definition still accepts some voters.
            yield DataAtom(test, cost, Sign.FALSE if test.process is None else Sign.BOTH, Role.EXISTENCE)

    def _iter_blockades(self, subject: Subject, kind: str, condition: ir.Expression, cost: int) -> Iterator[DataAtom]:
        for test in self._iter_tests(subject, kind, negate_condition(condition)):
            yield DataAtom(ir.Not(test), cost, Sign.FALSE, Role.EXISTENCE)

    def _iter_tests(self, subject: Subject, kind: str, condition: ir.Expression) -> Iterator[ir.Apply]:
        voter = self._facts.get_process(kind, WITNESS_PLACE)
        members = ir.Comprehension(voter, everyone(voter), condition, everyone(voter).type)
        return iter_quorum_tests(self._facts, subject, members)

    def _find_conditions(self, subject: Subject, kind: str) -> list[ir.Expression]:
        """Return the ways in which the lasting state of a voter may relate to a fact."""
        facts = self._facts
        peer = facts.get_process(kind, 1)
        lasting = {item.name: item.type for item in facts.protocol.kind(kind).variables if item.durable or item.given}
        conditions: list[ir.Expression] = []
        for atom in self._relate(subject, Subject(Form.PROCESS, kind)):
            reads = _list_reads(atom.expression, peer)
            is_simple = atom.cost <= PLAIN_COST + (not atom.alternatives) and not contains_node(
                atom.expression, ir.Entry
            )
            if atom.role is not Role.EXISTENCE and is_simple and reads and reads <= lasting.keys():
                conditions += self._iter_forms(atom, peer)
        if find_local_quorum(facts.protocol) is not None:  # A process would still accept these voters.
            orders = [
                test for test in conditions if isinstance(test, ir.Compare) and test.comparison is ir.Comparison.LESS
            ]
            conditions += map(negate_condition, orders)
        if subject.is_process:
            conditions += self._iter_answers(facts.get(subject, 0).bound[0], peer)
        if subject.form is Form.LED and not facts.sorting.is_sorted:
            leader, token = facts.get(subject, 0).bound
            conditions += self._iter_answers(leader, peer, token)
        if subject == Subject(Form.PROCESS, kind):
            flags = (ir.Read(peer, name, type_) for name, type_ in lasting.items() if type_ == BOOL)
            conditions += (test for flag in flags for test in (flag, ir.Not(flag)))
        return [
            substitute_locals(condition, {peer: facts.get_process(kind, WITNESS_PLACE)}) for condition in conditions
        ]

    def _iter_forms(self, atom: DataAtom, voter: ir.Local) -> Iterator[ir.Expression]:
        if not atom.alternatives:
            yield atom.expression
            if self._facts.sorting.is_sorted and atom.role is Role.PLAIN:
                yield conjoin_expressions([self._facts.test_current(voter), atom.expression])
        elif atom is atom.alternatives[0]:  # The voter has more than some value.
            yield atom.expression
        elif atom is not atom.alternatives[-1]:  # It has at least that value.
            yield negate_condition(atom.expression)

    def _iter_answers(self, owner: ir.Local, voter: ir.Local, token: ir.Local | None = None) -> Iterator[ir.Expression]:
        """Yield the conditions that the voter has sent a message to a process, which may count itself without one."""
        sends = list(find_nodes(self._facts.protocol.routines, ir.Send))
        for name, test in self._facts.iter_sent_tests(voter, owner, token):
            is_sent_to_self = any(send.message == name and isinstance(send.receiver, ir.Self) for send in sends)
            counts_itself = owner.type == voter.type and not is_sent_to_self
            yield ir.Logical(ir.Connective.OR, equality(voter, owner), test) if counts_itself else test


def _list_reads(expression: ir.Expression, process: ir.Local) -> set[str]:
    return {read.variable for read in find_nodes(expression, ir.Read) if read.process == process}
