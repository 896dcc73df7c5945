"""State what the models assume about each step of a spec.

Every obligation is about a single step from an arbitrary state, so none needs an inferred invariant. Each is keyed by
the clause that users see if it fails.
"""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.proof.encode import logic
from oneleader.modelcheck.proof.encode.values import as_members, as_term
from oneleader.modelcheck.proof.layers.roles import (
    ElectionRoles,
    MembershipRoles,
    find_parameter,
    find_token_variable,
    list_answered,
)
from oneleader.modelcheck.proof.layers.spec_step import Arguments, Contains, NodeState, SpecStep, unite
from oneleader.modelcheck.semantics.model import StepKind

Obligations = Iterator[tuple[str, logic.Term]]
Stamp = tuple[logic.Term, logic.Term]


def _all(*parts: logic.Term) -> logic.Term:
    return logic.conjunction(parts)


def _any(*parts: logic.Term) -> logic.Term:
    return logic.disjunction(parts)


def _read_token(step: SpecStep, message: str, arguments: Arguments) -> logic.Term:
    name = find_token_variable(step.protocol)
    return as_term(arguments(find_parameter(step.protocol, message, name, is_token=True)))


def _name_acknowledgement(step: SpecStep) -> str:
    assert step.protocol.leader is not None
    assert step.protocol.leader.confirmed_by is not None
    return step.protocol.leader.confirmed_by.message


def require_token_order(step: SpecStep) -> Obligations:
    """Require that a node never acknowledges, or leads with, a lower token than it did before.

    The runtime grants only for an acknowledged message, and to the node itself while it leads. This is therefore the
    condition on `rank` in the lease model.
    """
    before = step.before
    after = step.after
    acknowledgement = _name_acknowledgement(step)
    yield "the token never decreases, even across a restart", logic.at_most(before.token, after.token)
    for message in list_answered(step.protocol, acknowledgement):

        def carries_token(_: logic.Term, arguments: Arguments, message: str = message) -> logic.Term:
            return logic.equal(_read_token(step, message, arguments), after.token)

        keeps_token = logic.implication(before.is_leader, logic.equal(before.token, after.token))
        yield (
            f"`{message}` carries its sender's token",
            step.sends_only(message, lambda to, arguments: _all(carries_token(to, arguments), keeps_token)),  # noqa: B023
        )
        if step.received == message:
            has_token = step.receives(message, carries_token)
            yield (
                f"a node that acknowledges `{message}` takes its token",
                step.sends_only(acknowledgement, lambda *_: has_token),  # noqa: B023
            )


def require_election(step: SpecStep, roles: ElectionRoles) -> Obligations:
    """Require that the step is a sequence of the steps `campaign`, `adopt`, `vote`, `count`, `win` and `restart`."""
    before, after = step.before, step.after
    keeps_term = logic.equal(before.token, after.token)
    old_vote, new_vote = before.nodes(roles.vote), after.nodes(roles.vote)
    has_voted = logic.negation(step.every(lambda node: logic.negation(old_vote(node))))

    def is_recorded(to: logic.Term, arguments: Arguments) -> logic.Term:
        is_current = logic.equal(_read_token(step, roles.ballot, arguments), after.token)
        return _all(is_current, step.is_same_set(new_vote, lambda node: logic.equal(node, to)))

    def is_voting(node: logic.Term) -> logic.Term:
        return step.receives(
            roles.ballot,
            lambda sender, arguments: _all(
                logic.equal(sender, node), logic.equal(_read_token(step, roles.ballot, arguments), before.token)
            ),
        )

    counted = unite(before.nodes(roles.voters), is_voting, step.is_me)
    continues = _all(before.has_role(roles.is_candidate), keeps_term)
    campaigns = _all(logic.less(before.token, after.token), step.is_same_set(new_vote, step.is_me))
    voters = after.nodes(roles.voters)
    yield "the term never decreases", logic.at_most(before.token, after.token)
    yield (
        "a node keeps its vote for the rest of the term",
        logic.implication(_all(keeps_term, has_voted), step.is_same_set(old_vote, new_vote)),
    )
    yield f"`{roles.ballot}` is sent only for the stored term and vote", step.sends_only(roles.ballot, is_recorded)
    yield (
        "a candidate starts in a new term with its own vote, and counts only the votes for that term",
        logic.implication(
            after.has_role(roles.is_candidate),
            _any(_all(continues, step.is_subset(voters, counted)), _all(campaigns, step.is_subset(voters, step.is_me))),
        ),
    )
    wins = _any(_all(continues, before.is_quorum(counted)), _all(campaigns, before.is_quorum(step.is_me)))
    yield (
        "a node leads only in a term in which a quorum voted for it",
        logic.implication(after.is_leader, _any(_all(before.is_leader, keeps_term), wins)),
    )


def is_stamped_consistently(state: NodeState, roles: MembershipRoles) -> logic.Term:
    """Return the one fact about a node that the obligations on changing members assume. They also preserve it."""
    config_term = state.number(roles.config_term)
    return _all(
        logic.at_most(config_term, state.token),
        logic.implication(state.is_leader, logic.equal(config_term, state.token)),
    )


def require_membership(step: SpecStep, election: ElectionRoles, roles: MembershipRoles) -> Obligations:
    """Require that the step handles configurations as the reconfiguration model does."""
    before = step.before
    after = step.after
    acknowledgement = _name_acknowledgement(step)
    old, new = ((state.number(roles.config_term), state.number(roles.version)) for state in (before, after))
    old_members, new_members = before.nodes(roles.members), after.nodes(roles.members)
    keeps_term = logic.equal(before.token, after.token)
    keeps_members = step.is_same_set(old_members, new_members)
    is_unchanged = _all(logic.equal(old[0], new[0]), logic.equal(old[1], new[1]), keeps_members)
    stays_leader = _all(before.is_leader, after.is_leader, keeps_term)
    is_candidate = after.has_role(election.is_candidate)

    def read(message: str, arguments: Arguments, variable: str) -> logic.Term:
        return as_term(arguments(find_parameter(step.protocol, message, variable)))

    def read_stamp(message: str, arguments: Arguments) -> Stamp:
        return _read_token(step, message, arguments), read(message, arguments, roles.version)

    def is_own_configuration(_: logic.Term, arguments: Arguments) -> logic.Term:
        members = as_members(arguments(find_parameter(step.protocol, roles.heartbeat, roles.members))).has
        return _all(
            _is_current(after, new, read_stamp(roles.heartbeat, arguments)), step.is_same_set(members, new_members)
        )

    def read_request(arguments: Arguments) -> tuple[logic.Term, Stamp]:
        stamp = read(roles.request, arguments, roles.config_term), read(roles.request, arguments, roles.version)
        return logic.equal(_read_token(step, roles.request, arguments), after.token), stamp

    def is_own_request(_: logic.Term, arguments: Arguments) -> logic.Term:
        is_current, stamp = read_request(arguments)
        return _all(is_candidate, is_current, *map(logic.equal, stamp, new))

    def may_vote_for(node: logic.Term) -> logic.Term:
        def is_good_request(sender: logic.Term, arguments: Arguments) -> logic.Term:
            is_current, stamp = read_request(arguments)
            return _all(logic.equal(sender, node), is_current, is_unchanged, _is_at_most(old, stamp))

        is_repeated = _all(keeps_term, before.nodes(election.vote)(node))
        return _any(step.is_me(node), is_repeated, step.receives(roles.request, is_good_request))

    def has_acknowledged(node: logic.Term) -> logic.Term:
        is_acknowledging = step.receives(
            acknowledgement,
            lambda sender, arguments: _all(
                logic.equal(sender, node), *map(logic.equal, read_stamp(acknowledgement, arguments), old)
            ),
        )
        return _all(stays_leader, is_unchanged, _any(before.nodes(election.voters)(node), is_acknowledging))

    wins = _all(after.is_leader, logic.negation(stays_leader), logic.equal(old[1], new[1]), keeps_members)
    adopts = _all(
        step.receives(roles.heartbeat, is_own_configuration),
        _is_at_most(old, new),
        logic.negation(_any(after.is_leader, is_candidate)),
    )
    changes = _all(
        logic.truth(step.unit.step is StepKind.INPUT),
        stays_leader,
        logic.less(old[1], new[1]),
        logic.negation(keeps_members),
        _differ_by_at_most_one(step, old_members, new_members),
        before.is_quorum(unite(before.nodes(election.voters), step.is_me)),
    )
    yield (
        "a leader's configuration has its term, and no configuration has a later one",
        is_stamped_consistently(after, roles),
    )
    yield (
        "members come from a heartbeat, or from a leader's input that changes one node after a quorum replied",
        _any(is_unchanged, wins, adopts, changes),
    )
    yield (
        f"`{roles.heartbeat}` carries a leader's configuration",
        step.sends_only(
            roles.heartbeat, lambda to, arguments: _all(after.is_leader, is_own_configuration(to, arguments))
        ),
    )
    yield (
        f"`{acknowledgement}` names its sender's configuration",
        step.sends_only(
            acknowledgement, lambda _, arguments: _is_current(after, new, read_stamp(acknowledgement, arguments))
        ),
    )
    yield (
        "a leader counts only the acknowledgements of its current configuration",
        logic.implication(
            after.is_leader, step.is_subset(after.nodes(election.voters), unite(step.is_me, has_acknowledged))
        ),
    )
    yield f"`{roles.request}` names a candidate's configuration", step.sends_only(roles.request, is_own_request)
    yield (
        "no node votes for an older configuration than its own",
        step.is_subset(after.nodes(election.vote), may_vote_for),
    )


def _is_current(state: NodeState, stamp: Stamp, carried: Stamp) -> logic.Term:
    """Return whether a message's token and version are the node's term and the stamp of its configuration."""
    return _all(logic.equal(carried[0], state.token), *map(logic.equal, carried, stamp))


def _is_at_most(left: Stamp, right: Stamp) -> logic.Term:
    return _any(logic.less(left[0], right[0]), _all(logic.equal(left[0], right[0]), logic.at_most(left[1], right[1])))


def _differ_by_at_most_one(step: SpecStep, nodes: Contains, others: Contains) -> logic.Term:
    def agrees(node: logic.Term) -> logic.Term:
        return logic.equal(nodes(node), others(node))

    return step.every(lambda one: step.every(lambda other: _any(agrees(one), agrees(other), logic.equal(one, other))))
