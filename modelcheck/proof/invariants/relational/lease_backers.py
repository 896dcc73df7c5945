"""Record the quorum behind a renewed lease in a ghost variable for the duration of the search.

A holder that has started its next round no longer knows who granted its running lease. The search therefore works on a
protocol that keeps this set, and finds ordinary clauses about its members. `merge_backer_clauses` then eliminates the
variable: the processes that satisfy all these clauses include the set, so they are a quorum whenever it is.
"""

from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import count

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions
from oneleader.modelcheck.proof.invariants.relational.data_flow import GHOST_PREFIX, is_ghost, list_quorum_tests
from oneleader.modelcheck.proof.invariants.relational.fact import (
    Form,
    everyone,
    has_value,
    list_fact_types,
    list_mode_values,
)
from oneleader.modelcheck.proof.invariants.relational.lease_timers import list_timer_pairs, resets
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec import protocol as ir
from oneleader.spec.lowering.clock_limits import NOT_ARMED
from oneleader.spec.protocol import Protocol, TimerClock
from oneleader.spec.traversal import find_nodes, substitute_locals, transform_tree
from oneleader.spec.types import SetType


def add_backers(protocol: Protocol) -> Protocol:
    """Add a ghost variable for each lease timer that is reset after a test for a quorum."""
    for clock in dict.fromkeys(pair.lease for pair in list_timer_pairs(protocol)):
        protocol = _BackerRecorder(protocol, clock).rewrite()
    return protocol


class _BackerRecorder:
    """A rewriter that copies the tested set when a timer is reset, and empties the copy when the timer stops."""

    def __init__(self, protocol: Protocol, clock: TimerClock) -> None:
        self._protocol, self._clock, self._name = protocol, clock, GHOST_PREFIX + clock.timer
        self._indices = count()
        self._type: SetType | None = None

    def rewrite(self) -> Protocol:
        protocol, kind = self._protocol, self._clock.kind
        handlers = tuple(
            replace(item, body=self._rewrite_guarded(item.guard, item.body, None)) if item.kind == kind else item
            for item in protocol.handlers
        )
        procedures = tuple(
            replace(item, body=self._rewrite_guarded(None, item.body, None)) if item.kind == kind else item
            for item in protocol.procedures
        )
        if self._type is None:
            return protocol
        ghost = ir.Variable(self._name, self._type, frozenset(), False)
        kinds = tuple(
            replace(item, variables=(*item.variables, ghost)) if item.name == kind else item for item in protocol.kinds
        )
        recorded = replace(protocol, kinds=kinds, handlers=handlers, procedures=procedures)
        cleared: Protocol = transform_tree(replace(recorded, written=None), self._clear_on_stop)
        return replace(cleared, written=protocol.written)

    def _rewrite_guarded(
        self, condition: ir.Expression | None, body: tuple[ir.Statement, ...], tested: ir.Local | None
    ) -> tuple[ir.Statement, ...]:
        """Rewrite a block. `tested` holds the set of the innermost test for a quorum that encloses it."""
        if not resets(self._protocol, body, self._clock):
            return body
        statements: list[ir.Statement] = []
        for test in list_quorum_tests(self._protocol, condition)[:1]:
            members = test.arguments[0]
            if isinstance(members.type, SetType) and self._type in (None, members.type):
                self._type = members.type
                tested = make_variable(Purpose.TESTED_BACKERS, "tested", members.type, next(self._indices))
                statements.append(ir.Let(tested, members))
        for statement in body:
            if isinstance(statement, ir.If):
                statements.append(replace(statement, arms=tuple(self._rewrite_arms(statement.arms, tested))))
            elif tested is not None and resets(self._protocol, statement, self._clock):
                statements += [statement, ir.Assign(self._name, None, tested)]
            else:
                statements.append(statement)
        return tuple(sorted(statements, key=lambda statement: not isinstance(statement, ir.Choose)))

    def _rewrite_arms(self, arms: Sequence[ir.Arm], tested: ir.Local | None) -> Iterator[ir.Arm]:
        condition = None
        for arm in arms:  # A branch may also depend on the failure of an earlier test.
            condition = arm.condition if list_quorum_tests(self._protocol, arm.condition) else condition
            yield replace(arm, body=self._rewrite_guarded(condition, arm.body, tested))

    def _clear_on_stop(self, node: object) -> object:
        if not isinstance(node, ir.Handler | ir.Procedure) or node.kind != self._clock.kind:
            return node

        def clear(block: object) -> object:
            if not isinstance(block, ir.Handler | ir.Procedure | ir.Arm):
                return block
            return replace(block, body=tuple(new for statement in block.body for new in self._iter_cleared(statement)))

        return transform_tree(node, clear)

    def _iter_cleared(self, statement: ir.Statement) -> Iterator[ir.Statement]:
        assert self._type is not None
        yield statement
        is_on_clock = isinstance(statement, ir.Assign) and statement.variable == self._clock.variable
        if is_on_clock and any(constant.value == NOT_ARMED for constant in find_nodes(statement, ir.Constant)):
            yield ir.Assign(self._name, None, ir.Constant(frozenset(), self._type))


def iter_backer_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield lemmas stating that the backers of a lease are a quorum while its holder is in some mode."""
    tests = list_quorum_tests(protocol, protocol.routines)
    for fact in (fact for fact in list_fact_types(protocol) if fact.form is Form.PROCESS):
        modes = [has_value(column, value) for column in fact.columns for value in list_mode_values(column)]
        for variable in (item for item in protocol.kind(fact.declared_name).variables if is_ghost(item.name)):
            backers, timer = ir.Read(fact.bound[0], variable.name, variable.type), variable.name[len(GHOST_PREFIX) :]
            applicable = (test for test in tests if test.arguments[0].type == variable.type)
            for is_quorum in dict.fromkeys(replace(test, arguments=(backers,)) for test in applicable):
                role = f"a quorum keeps its promise while the {timer} timer runs"
                for mode in modes:
                    yield Lemma(make_universal_implication([fact], [mode], is_quorum), f"{timer} is backed", role)


def find_backers(expression: ir.Expression) -> ir.Read | None:
    """Return the read of a ghost variable in a clause, if it has one."""
    return next((read for read in find_nodes(expression, ir.Read) if is_ghost(read.variable)), None)


def merge_backer_clauses(lemma: Lemma, clauses: Sequence[ir.Expression]) -> Lemma:
    """Replace the ghost variable of a lemma with the set of processes that satisfy the `clauses` about its members."""
    assert isinstance(lemma.expression, ir.Quantification)
    holder = lemma.expression.variable  # The clauses may bind the same variable.
    renamed = make_variable(Purpose.LEASE_HOLDER, holder.name, holder.type)
    expression = substitute_locals(lemma.expression, {holder: renamed})
    backers = find_backers(expression)
    assert backers is not None and isinstance(backers.type, SetType)
    member = make_variable(Purpose.LEASE_BACKER, "m", backers.type.of)

    def instantiate(node: object) -> object:
        match node:
            case ir.Quantification(_, owner, _, ir.Quantification(_, each, ir.Read(_, backers.variable), body)):
                return substitute_locals(body, {owner: backers.process, each: member})
        return node

    conditions = [transform_tree(clause, instantiate) for clause in clauses]
    members = ir.Comprehension(member, everyone(member), conjoin_expressions(conditions), backers.type)
    return replace(lemma, expression=transform_tree(expression, lambda node: members if node == backers else node))
