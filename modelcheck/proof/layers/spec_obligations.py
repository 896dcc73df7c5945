"""State what the models assume about each step of a spec.

Every obligation is about a single step from an arbitrary state, so none needs an inferred invariant. Each is keyed by
the clause that users see if it fails.
"""

from __future__ import annotations

from collections.abc import Iterator

from oneleader.modelcheck.proof.encode import logic
from oneleader.modelcheck.proof.encode.values import as_term
from oneleader.modelcheck.proof.layers.roles import ElectionRoles, Flags, find_token_parameter, list_answered
from oneleader.modelcheck.proof.layers.spec_step import Arguments, Contains, SpecStep, conjoin, disjoin, unite

Obligations = Iterator[tuple[str, logic.Term]]


def _read_token(step: SpecStep, message: str, arguments: Arguments) -> logic.Term:
    return as_term(arguments(find_token_parameter(step.protocol, message)))


def has_flags(flags: Flags, arguments: Arguments) -> logic.Term:
    return conjoin(*(logic.equal(as_term(arguments(position)), logic.truth(value)) for position, value in flags))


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
            step.sends_only(message, lambda to, arguments: conjoin(carries_token(to, arguments), keeps_token)),  # noqa: B023
        )
        if step.received == message:
            has_token = step.receives(message, carries_token)
            yield (
                f"a node that acknowledges `{message}` takes its token",
                step.sends_only(acknowledgement, lambda *_: has_token),  # noqa: B023
            )


def require_election(step: SpecStep, roles: ElectionRoles, votes: tuple[Contains, Contains]) -> Obligations:
    """Require that the step is a sequence of the steps `campaign`, `adopt`, `vote`, `count`, `win` and `restart`.

    `votes` is the node's vote before and after the step.
    """
    before, after = step.before, step.after
    keeps_term = logic.equal(before.token, after.token)
    old_vote, new_vote = votes
    has_voted = logic.negation(step.every(lambda node: logic.negation(old_vote(node))))

    def is_recorded(to: logic.Term, arguments: Arguments) -> logic.Term:
        is_current = logic.equal(_read_token(step, roles.ballot, arguments), after.token)
        is_stored = conjoin(is_current, step.is_same_set(new_vote, lambda node: logic.equal(node, to)))
        return logic.implication(has_flags(roles.flags, arguments), is_stored)

    def is_voting(node: logic.Term) -> logic.Term:
        return step.receives(
            roles.ballot,
            lambda sender, arguments: conjoin(
                logic.equal(sender, node),
                logic.equal(_read_token(step, roles.ballot, arguments), before.token),
                has_flags(roles.flags, arguments),
            ),
        )

    counted = unite(before.nodes(roles.voters), is_voting, step.is_me)
    continues = conjoin(before.has_role(roles.is_candidate), keeps_term)
    campaigns = conjoin(logic.less(before.token, after.token), step.is_same_set(new_vote, step.is_me))
    voters = after.nodes(roles.voters)
    yield "the term never decreases", logic.at_most(before.token, after.token)
    yield (
        "a node keeps its vote for the rest of the term",
        logic.implication(conjoin(keeps_term, has_voted), step.is_same_set(old_vote, new_vote)),
    )
    yield f"`{roles.ballot}` is sent only for the stored term and vote", step.sends_only(roles.ballot, is_recorded)
    yield (
        "a candidate starts in a new term with its own vote, and counts only the votes for that term",
        logic.implication(
            after.has_role(roles.is_candidate),
            disjoin(
                conjoin(continues, step.is_subset(voters, counted)),
                conjoin(campaigns, step.is_subset(voters, step.is_me)),
            ),
        ),
    )
    wins = disjoin(conjoin(continues, before.is_quorum(counted)), conjoin(campaigns, before.is_quorum(step.is_me)))
    yield (
        "a node leads only in a term in which a quorum voted for it",
        logic.implication(after.is_leader, disjoin(conjoin(before.is_leader, keeps_term), wins)),
    )
