"""State what the models of membership change assume about each step of a spec.

Each obligation has the clause that users see if it fails.
"""

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.values import as_members, as_term
from oneleader.modelcheck.proof.trusted.runtime_models.membership_roles import MembershipRoles, StampedMessage
from oneleader.modelcheck.proof.trusted.runtime_models.spec_obligations import (
    Obligations,
    Requirement,
    has_flags,
    require_election,
)
from oneleader.modelcheck.proof.trusted.runtime_models.spec_step import (
    Arguments,
    Contains,
    NodeState,
    SpecStep,
    conjoin,
    disjoin,
    unite,
)
from oneleader.modelcheck.semantics.model import StepKind

type Stamp = tuple[logic.Term, logic.Term]


class MembershipStep:
    """One kind of step of a spec, as a sequence of steps of the model `membership.MembershipChange`."""

    def __init__(self, step: SpecStep, roles: MembershipRoles) -> None:
        self._step, self._roles = step, roles
        before, after = step.before, step.after
        self._old, self._new = read_stamp(before, roles), read_stamp(after, roles)
        self._keeps_term = logic.equal(before.token, after.token)
        self._keeps_members = step.is_same_set(before.evaluate(roles.members), after.evaluate(roles.members))
        self._is_unchanged = conjoin(_is_same(self._old, self._new), self._keeps_members)
        self._stays_leader = conjoin(before.is_leader, after.is_leader, self._keeps_term)
        self._is_candidate = after.has_role(roles.election.is_candidate)

    def require_change(self) -> Obligations:
        """Require all that the model assumes, given that no configuration has a later term than its node."""
        step, roles = self._step, self._roles
        votes = self._list_votes()
        yield from require_election(step, roles.election, votes)
        yield Requirement(
            "stamp-is-reached",
            "no configuration has a later term than its node",
            logic.at_most(self._new[0], step.after.token),
        )
        yield Requirement(
            "change-has-cause",
            "members come from a heartbeat, or from a leader that changes one node after a quorum replied",
            disjoin(self._is_unchanged, conjoin(logic.negation(self._is_candidate), self._has_cause())),
        )
        yield Requirement(
            "heartbeat-has-stamp",
            f"`{roles.heartbeat.name}` carries its sender's configuration",
            step.sends_only(roles.heartbeat.name, lambda _, arguments: self._carries_configuration(arguments)),
        )
        yield from self._require_acknowledgements()
        yield from self._require_requests(*votes)

    def require_lease(self) -> Obligations:
        """Require what the model `reconfiguration.Reconfiguration` assumes in addition."""
        step, roles, old, new = self._step, self._roles, self._old, self._new
        is_input = logic.truth(step.unit.step is StepKind.INPUT)
        changes = conjoin(is_input, self._stays_leader, logic.negation(self._keeps_members))
        wins = conjoin(step.after.is_leader, logic.negation(self._stays_leader), logic.equal(old[1], new[1]))

        def is_own_stamp(message: StampedMessage) -> logic.Term:
            def carries(_: logic.Term, arguments: Arguments) -> logic.Term:
                token, stamp = _read_carried(message, arguments)
                return conjoin(logic.equal(token, step.after.token), logic.equal(token, new[0]), _is_same(stamp, new))

            return step.sends_only(message.name, carries)

        yield Requirement(
            "leader-is-stamped", "a leader's configuration has its term", is_stamped_consistently(step.after, roles)
        )
        yield Requirement(
            "change-is-current",
            "a configuration comes from the current term's leader, or from an input that changes the members",
            disjoin(self._is_unchanged, wins, changes, conjoin(self._adopts(), logic.equal(new[0], step.after.token))),
        )
        yield Requirement(
            "leader-sends-heartbeat",
            f"only a leader sends `{roles.heartbeat.name}`",
            conjoin(
                step.sends_only(roles.heartbeat.name, lambda *_: step.after.is_leader), is_own_stamp(roles.heartbeat)
            ),
        )
        yield Requirement(
            "reply-is-latest",
            f"`{roles.acknowledgement.name}` names its sender's latest version",
            is_own_stamp(roles.acknowledgement),
        )

    def _has_cause(self) -> logic.Term:
        """Return whether the node adopts a configuration, or restamps or changes its own as a leader."""
        step, roles, old, new = self._step, self._roles, self._old, self._new
        before, after = step.before, step.after
        has_own_term = logic.equal(new[0], after.token)
        restamps = conjoin(after.is_leader, logic.less(old[0], after.token), has_own_term, self._keeps_members)
        holders = unite(before.nodes(roles.holders), step.is_me)
        is_committed = logic.FALSE if roles.is_committed is None else before.has_role(roles.is_committed)
        changes = conjoin(
            before.is_leader,
            self._keeps_term,
            logic.equal(old[0], before.token),
            has_own_term,
            logic.less(old[1], new[1]),
            _differ_by_at_most_one(step, before.evaluate(roles.members), after.evaluate(roles.members)),
            disjoin(is_committed, before.is_quorum(holders)),
        )
        return disjoin(self._adopts(), restamps, changes)

    def _adopts(self) -> logic.Term:
        return conjoin(
            self._step.receives(self._roles.heartbeat.name, lambda _, carried: self._carries_configuration(carried)),
            _is_at_most(self._old, self._new),
            logic.negation(self._step.after.is_leader),
        )

    def _carries_configuration(self, arguments: Arguments) -> logic.Term:
        """Return whether a heartbeat has the configuration that the node holds after the step."""
        step, roles = self._step, self._roles
        members = as_members(arguments(roles.carried_members)).has
        _, stamp = _read_carried(roles.heartbeat, arguments)
        return conjoin(_is_same(stamp, self._new), step.is_same_set(members, step.after.evaluate(roles.members)))

    def _require_acknowledgements(self) -> Obligations:
        step, roles, message = self._step, self._roles, self._roles.acknowledgement
        before, after = step.before, step.after

        def is_positive(arguments: Arguments) -> logic.Term:
            token, stamp = _read_carried(message, arguments)
            return conjoin(has_flags(message.flags, arguments), logic.equal(token, stamp[0]))

        def is_true(_: logic.Term, arguments: Arguments) -> logic.Term:
            token, stamp = _read_carried(message, arguments)
            is_held = conjoin(logic.equal(token, after.token), _is_at_most(stamp, self._new))
            return logic.implication(is_positive(arguments), is_held)

        def has_acknowledged(node: logic.Term) -> logic.Term:
            def is_current(sender: logic.Term, arguments: Arguments) -> logic.Term:
                _, stamp = _read_carried(message, arguments)
                return conjoin(logic.equal(sender, node), is_positive(arguments), _is_same(stamp, self._old))

            return conjoin(
                continues, disjoin(before.nodes(roles.holders)(node), step.receives(message.name, is_current))
            )

        continues = conjoin(self._stays_leader, self._is_unchanged)
        holders = unite(step.is_me, has_acknowledged)
        yield Requirement(
            "reply-has-stamp",
            f"`{message.name}` names its sender's configuration",
            step.sends_only(message.name, is_true),
        )
        yield Requirement(
            "replies-are-current",
            "a leader counts only the acknowledgements of its current configuration",
            logic.implication(after.is_leader, step.is_subset(after.nodes(roles.holders), holders)),
        )
        is_earned = logic.TRUE
        if roles.is_committed is not None:
            is_justified = disjoin(conjoin(continues, before.has_role(roles.is_committed)), after.is_quorum(holders))
            is_earned = logic.implication(conjoin(after.is_leader, after.has_role(roles.is_committed)), is_justified)
        yield Requirement(
            "commit-has-quorum",
            "a leader allows the next change only after a quorum has acknowledged its configuration",
            is_earned,
        )

    def _list_votes(self) -> tuple[Contains, Contains]:
        """Return the node's vote before and after the step. A node that stores none votes only as it enters a term."""
        step, vote = self._step, self._roles.election.vote
        if vote is not None:
            return step.before.nodes(vote), step.after.nodes(vote)
        stands = disjoin(self._is_candidate, step.after.is_leader)

        def is_chosen(node: logic.Term) -> logic.Term:
            chosen = logic.choice(stands, step.is_me(node), self._grants_request(node))
            return conjoin(logic.negation(self._keeps_term), chosen)

        return lambda _: logic.FALSE, is_chosen

    def _grants_request(self, node: logic.Term) -> logic.Term:
        """Return whether the step handles a request from `node` for the new term, with a recent enough stamp."""
        step, request = self._step, self._roles.request

        def is_good(sender: logic.Term, arguments: Arguments) -> logic.Term:
            token, stamp = _read_carried(request, arguments)
            is_current = logic.equal(token, step.after.token)
            return conjoin(logic.equal(sender, node), is_current, self._is_unchanged, _is_at_most(self._old, stamp))

        return step.receives(request.name, is_good)

    def _require_requests(self, old_vote: Contains, new_vote: Contains) -> Obligations:
        step, request = self._step, self._roles.request
        continues = conjoin(step.before.has_role(self._roles.election.is_candidate), self._keeps_term)
        campaigns = conjoin(logic.negation(self._keeps_term), step.is_same_set(new_vote, step.is_me))

        def is_own_request(_: logic.Term, arguments: Arguments) -> logic.Term:
            token, stamp = _read_carried(request, arguments)
            return conjoin(
                disjoin(continues, campaigns), logic.equal(token, step.after.token), _is_same(stamp, self._old)
            )

        def may_vote_for(node: logic.Term) -> logic.Term:
            return disjoin(step.is_me(node), conjoin(self._keeps_term, old_vote(node)), self._grants_request(node))

        yield Requirement(
            "request-has-stamp",
            f"`{request.name}` names a candidate's configuration",
            step.sends_only(request.name, is_own_request),
        )
        yield Requirement(
            "vote-respects-stamp",
            "no node votes for an older configuration than its own",
            step.is_subset(new_vote, may_vote_for),
        )


def require_founding(first: NodeState, second: NodeState, roles: MembershipRoles) -> Obligations:
    """Require that two arbitrary nodes start as those of the model do."""
    setting, election = first.setting, roles.election
    members, others = first.evaluate(roles.members), second.evaluate(roles.members)
    stamp = read_stamp(first, roles)
    yield Requirement(
        "founders-agree",
        "all nodes start with the same configuration",
        conjoin(
            _is_same(stamp, read_stamp(second, roles)),
            logic.at_most(stamp[0], first.token),
            setting.every(first.kind, lambda node: logic.equal(members(node), others(node))),
        ),
    )
    has_vote = logic.FALSE if election.vote is None else first.nodes(election.vote)(second.me)
    names = election.ballot, roles.request.name, roles.heartbeat.name, roles.acknowledgement.name
    is_active = disjoin(first.is_leader, first.has_role(election.is_candidate), has_vote, *map(first.has_sent, names))
    yield Requirement(
        "nodes-start-idle",
        "every node starts as a follower that has neither voted nor sent a message",
        logic.negation(is_active),
    )


def read_stamp(state: NodeState, roles: MembershipRoles) -> Stamp:
    return state.number(roles.config_term), state.number(roles.version)


def is_stamped_consistently(state: NodeState, roles: MembershipRoles) -> logic.Term:
    """Return the one fact about a node that the obligations of a lease assume. They also preserve it."""
    config_term = state.number(roles.config_term)
    return conjoin(
        logic.at_most(config_term, state.token),
        logic.implication(state.is_leader, logic.equal(config_term, state.token)),
    )


def _read_carried(message: StampedMessage, arguments: Arguments) -> tuple[logic.Term, Stamp]:
    """Return the token and the stamp in a message."""
    token, config_term, version = (
        as_term(arguments(at)) for at in (message.token, message.config_term, message.version)
    )
    return token, (config_term, version)


def _is_same(left: Stamp, right: Stamp) -> logic.Term:
    return conjoin(*map(logic.equal, left, right))


def _is_at_most(left: Stamp, right: Stamp) -> logic.Term:
    return disjoin(
        logic.less(left[0], right[0]), conjoin(logic.equal(left[0], right[0]), logic.at_most(left[1], right[1]))
    )


def _differ_by_at_most_one(step: SpecStep, nodes: Contains, others: Contains) -> logic.Term:
    def agrees(node: logic.Term) -> logic.Term:
        return logic.equal(nodes(node), others(node))

    return step.every(
        lambda one: step.every(lambda other: disjoin(agrees(one), agrees(other), logic.equal(one, other)))
    )
