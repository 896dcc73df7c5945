"""Describe one step of a spec from the view of the node that takes it."""

from collections.abc import Callable, Sequence

from oneleader.modelcheck.proof.trusted.encode.expressions import (
    Scope,
    encode_condition,
    encode_expression,
    encode_is_quorum,
    encode_leadership,
    quantify_with_expansion,
)
from oneleader.modelcheck.proof.trusted.encode.logic import FALSE, Term, conjunction, disjunction, equal, implication
from oneleader.modelcheck.proof.trusted.encode.member_majorities import encode_majority
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view, fresh_variable
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit, actor_term
from oneleader.modelcheck.proof.trusted.encode.values import (
    Members,
    Symbolic,
    as_members,
    as_term,
    from_columns,
    read_variable,
)
from oneleader.modelcheck.proof.trusted.runtime_models.roles import find_token_variable
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.protocol import Expression, OnMessage

type Contains = Callable[[Term], Term]
"""A set of nodes, as a membership test."""
type Arguments = Callable[[int], Symbolic]
"""The arguments of a message, by position."""
type MessageTest = Callable[[Term, Arguments], Term]
"""A condition on a message, given the node at its other end and its arguments."""


class NodeState:
    """The variables of a node in one state.

    Args:
        setting: The setting of the spec.
        view: The state.
        kind: The process type.
        me: The node. By default, it is the one that takes the step.
        members: If given, a quorum is a majority of this set, whatever the spec calls a quorum.
        term: The variable that holds the term. By default, the token is the term.
        has_role: False if the variables are about to be lost in a restart.
    """

    def __init__(
        self,
        setting: Setting,
        view: View,
        kind: str,
        *,
        me: Term | None = None,
        members: Expression | None = None,
        term: str = "",
        has_role: bool = True,
    ) -> None:
        self.setting = setting
        self.kind = kind
        self.me = actor_term(kind) if me is None else me
        self._view, self._members, self._has_role = view, members, has_role
        assert setting.protocol.leader is not None
        _, self.token = encode_leadership(setting, view, self.me)
        self.term = self.number(term) if term else self.token
        self.is_leader = self.has_role(setting.protocol.leader.condition)
        """Whether the leader's condition holds, even if the node is down."""

    def number(self, variable: str) -> Term:
        return as_term(self._read(variable))

    def nodes(self, variable: str) -> Contains:
        """Return a set variable, or an optional node as a set."""
        return as_members(self._read(variable)).has

    def evaluate(self, nodes: Expression) -> Contains:
        """Return the value of a set expression over the node's variables."""
        return as_members(encode_expression(nodes, Scope(self.setting, self._view, self.me, {}))).has

    def has_sent(self, message: str) -> Term:
        """Return whether a message of this type from the node is in flight."""
        symbol = self.setting.symbols[f"sent/{message}"]
        others = tuple(fresh_variable("x", sort) for sort in symbol.arguments[1:])
        return quantify_with_expansion(self.setting, others, self._view(symbol.name, (self.me, *others)), False)

    def has_role(self, test: Expression) -> Term:
        return self.satisfies(test) if self._has_role else FALSE

    def satisfies(self, condition: Expression) -> Term:
        return encode_condition(condition, Scope(self.setting, self._view, self.me, {}))

    def is_quorum(self, nodes: Contains) -> Term:
        if self._members is not None:
            is_member = self.evaluate(self._members)
            counted = Members(self.kind, lambda node: conjunction((is_member(node), nodes(node))))
            return encode_majority(self.setting, counted, Members(self.kind, is_member))
        members = Members(self.kind, nodes)
        own = find_local_quorum(self.setting.protocol)
        if own is None:
            return encode_is_quorum(self.setting, members)
        return encode_condition(
            own.body, Scope(self.setting, self._view, self.me, {own.parameters[0].identity: members})
        )

    def _read(self, variable: str) -> Symbolic:
        of = self.setting.kinds[self.kind].variable(variable).type
        return read_variable(self.setting, self._view, f"{self.kind}.{variable}", of, (self.me,))


class SpecStep:
    """One kind of step of a node, with its states `before` and `after`. Both get `members` and `term`."""

    def __init__(self, setting: Setting, unit: Unit, members: Expression | None = None, term: str = "") -> None:
        self.setting, self.protocol, self.unit = setting, setting.protocol, unit
        self.term = term or find_token_variable(self.protocol)
        """The name of the variable that holds the term, or an empty string if there is none."""
        view = base_view(setting)
        has_role = unit.step is not StepKind.RESTART
        self.before = NodeState(setting, view, unit.actor, members=members, term=term, has_role=has_role)
        self.after = NodeState(setting, unit.after(view), unit.actor, members=members, term=term)
        event = None if unit.handler is None else unit.handler.event
        self.received = event.message if isinstance(event, OnMessage) else None

    def is_me(self, node: Term) -> Term:
        return equal(node, self.before.me)

    def every(self, holds: Contains) -> Term:
        return self.setting.every(self.unit.actor, holds)

    def is_subset(self, nodes: Contains, others: Contains) -> Term:
        return self.every(lambda node: implication(nodes(node), others(node)))

    def is_same_set(self, nodes: Contains, others: Contains) -> Term:
        return self.every(lambda node: equal(nodes(node), others(node)))

    def receives(self, message: str, test: MessageTest) -> Term:
        """Return whether the step handles a message of this type that passes the test."""
        if self.received != message:
            return FALSE
        _, sender, *columns = self.unit.constants
        return test(sender, self._split_columns(message, columns))

    def sends_only(self, message: str, test: MessageTest) -> Term:
        """Return whether every message of this type that the step sends passes the test."""
        return conjunction(
            self.setting.every(
                self.setting.messages[message].receiver,
                lambda to, sent=sent: implication(
                    sent.to(to), test(to, self._split_columns(message, sent.carries(to)))
                ),  # type: ignore[misc]
            )
            for sent in self.unit.sent
            if sent.message == message
        )

    def _split_columns(self, message: str, columns: Sequence[Term]) -> Arguments:
        types = [of for _, of in self.setting.messages[message].parameters]

        def read(position: int) -> Symbolic:
            start = sum(len(self.setting.columns(of)) for of in types[:position])
            end = start + len(self.setting.columns(types[position]))
            return from_columns(self.setting, tuple(columns[start:end]), types[position])

        return read


def conjoin(*parts: Term) -> Term:
    return conjunction(parts)


def disjoin(*parts: Term) -> Term:
    return disjunction(parts)


def unite(*sets: Contains) -> Contains:
    return lambda node: disjunction(contains(node) for contains in sets)
