"""State what the models assume about each step of a spec.

Every obligation is about a single step of a single node. The node's *term* is a durable variable or the token itself.
"""

from collections.abc import Iterator
from typing import NamedTuple

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.values import as_term
from oneleader.modelcheck.proof.trusted.runtime_models.roles import (
    ElectionRoles,
    Flags,
    find_token_parameter,
    find_token_variable,
)
from oneleader.modelcheck.proof.trusted.runtime_models.spec_step import (
    Arguments,
    Contains,
    SpecStep,
    conjoin,
    disjoin,
    unite,
)
from oneleader.spec.analysis.renewal import list_answered


class Requirement(NamedTuple):
    """An obligation, with its name in the accounting, and the clause and the remedy that users see if it fails.

    `subjects` are the variables and messages whose statements can break it, and `stored` those that must be durable.
    """

    rule: str
    text: str
    formula: logic.Term
    remedy: str = ""
    subjects: tuple[str, ...] = ()
    stored: tuple[str, ...] = ()


type Obligations = Iterator[Requirement]


def _read_token(step: SpecStep, message: str, arguments: Arguments) -> logic.Term:
    return as_term(arguments(find_token_parameter(step.protocol, message, step.term)))


def has_flags(flags: Flags, arguments: Arguments) -> logic.Term:
    def has_value(argument: logic.Term, value: bool | str) -> logic.Term:
        expected = logic.truth(value) if isinstance(value, bool) else logic.constant(f"value/{value}", argument.sort)
        return logic.equal(argument, expected)

    return conjoin(*(has_value(as_term(arguments(position)), value) for position, value in flags))


def _name_acknowledgement(step: SpecStep) -> str:
    assert step.protocol.leader is not None
    assert step.protocol.leader.confirmed_by is not None
    return step.protocol.leader.confirmed_by.message


def _require_token_is_term(step: SpecStep) -> Requirement:
    """Require that a leader's token is its term. The models use a token only while its node leads."""
    after, token = step.after, find_token_variable(step.protocol)
    return Requirement(
        "token-is-term",
        f"a leader's token is its `{step.term}`",
        logic.implication(after.is_leader, logic.equal(after.token, after.term)),
        f"set the token to `{step.term}` when a node becomes the leader, and step down before either changes",
        (token, step.term),
    )


def require_token_order(step: SpecStep, *, has_refusals: bool = False) -> Obligations:
    """Require that a node never grants to a lower token than it did before, which is the model's condition on `rank`.

    The runtime grants only for an acknowledged message, and to the node itself while it leads. In both cases, the token
    is the node's term after the step, and the term never decreases.

    With `has_refusals`, a node may also answer a message with a lower token, if it does not act on it. The runtime
    then withholds the grant, so every grant is still for the node's own term.
    """
    assert step.protocol.leader is not None
    before, after, term = step.before, step.after, step.term or "the token"
    acknowledgement = _name_acknowledgement(step)
    yield Requirement(
        "token-grows",
        "the token never decreases, even across a restart",
        logic.at_most(before.term, after.term),
        f"assign only higher values to `{term}`",
        stored=(step.term,),
    )
    yield _require_token_is_term(step)
    for message in list_answered(step.protocol, acknowledgement):

        def carries_token(_: logic.Term, arguments: Arguments, message: str = message) -> logic.Term:
            return logic.equal(_read_token(step, message, arguments), after.term)

        def is_old(_: logic.Term, arguments: Arguments, message: str = message) -> logic.Term:
            return logic.less(_read_token(step, message, arguments), after.term)

        keeps_token = logic.implication(before.is_leader, logic.equal(before.term, after.term))
        yield Requirement(
            f"{message}-carries-token",
            f"`{message}` carries its sender's token",
            step.sends_only(message, carries_token),
            f"send `{message}` with the current value of `{term}`",
            (message,),
        )
        yield Requirement(
            f"{message}-keeps-token",
            f"a leader keeps its token in a step that sends `{message}`",
            step.sends_only(message, lambda *_: keeps_token),  # noqa: B023
            f"exclude a leader in the handler's guard, or let it step down in an earlier step before `{term}` changes",
        )
        if step.received == message:
            is_justified = step.receives(message, carries_token)
            if has_refusals:
                keeps_role = logic.equal(before.is_leader, after.is_leader)
                is_justified = disjoin(is_justified, conjoin(step.receives(message, is_old), keeps_role))
            yield Requirement(
                "token-is-taken",
                f"a node that acknowledges `{message}` takes its token",
                step.sends_only(acknowledgement, lambda *_: is_justified),  # noqa: B023
                f"raise `{term}` to the token of `{message}` before sending `{acknowledgement}`, and do not follow a "
                "lower token",
            )


def require_election(step: SpecStep, roles: ElectionRoles, votes: tuple[Contains, Contains]) -> Obligations:
    """Require that the step is a sequence of the steps `campaign`, `adopt`, `vote`, `count`, `win` and `restart`.

    `votes` is the node's vote before and after the step. A reply without the `flags` of the roles is a refusal. It is
    no message of the model, which is sound because no candidate counts it. The step `win` is the one in which a node
    becomes the leader or enters an elected role, so a later step from such a role to the leader's is none of the model.
    """
    before, after = step.before, step.after
    keeps_term = logic.equal(before.term, after.term)
    old_vote, new_vote = votes
    has_voted = logic.negation(step.every(lambda node: logic.negation(old_vote(node))))

    def is_recorded(to: logic.Term, arguments: Arguments) -> logic.Term:
        is_current = logic.equal(_read_token(step, roles.ballot, arguments), after.term)
        is_stored = conjoin(is_current, step.is_same_set(new_vote, lambda node: logic.equal(node, to)))
        return logic.implication(has_flags(roles.flags, arguments), is_stored)

    def is_voting(node: logic.Term) -> logic.Term:
        return step.receives(
            roles.ballot,
            lambda sender, arguments: conjoin(
                logic.equal(sender, node),
                logic.equal(_read_token(step, roles.ballot, arguments), before.term),
                has_flags(roles.flags, arguments),
            ),
        )

    counted = unite(before.nodes(roles.voters), is_voting, step.is_me)
    continues = conjoin(before.has_role(roles.is_candidate), keeps_term)
    campaigns = conjoin(logic.less(before.term, after.term), step.is_same_set(new_vote, step.is_me))
    voters = after.nodes(roles.voters)
    term, vote = roles.term, roles.vote or "the vote"
    yield Requirement(
        "term-grows",
        "the term never decreases",
        logic.at_most(before.term, after.term),
        f"assign only higher values to `{term}`",
        (term,),
    )
    yield _require_token_is_term(step)
    yield Requirement(
        "vote-is-kept",
        "a node keeps its vote for the rest of the term",
        logic.implication(conjoin(keeps_term, has_voted), step.is_same_set(old_vote, new_vote)),
        f"change `{vote}` only while it is `none`, or together with a higher `{term}`",
        (vote,),
    )
    yield Requirement(
        "vote-is-stored",
        f"`{roles.ballot}` is sent only for the stored term and vote",
        step.sends_only(roles.ballot, is_recorded),
        f"store the message's term in `{term}` and its receiver in `{vote}` in the same step, or mark the reply as a "
        "refusal that no candidate counts",
        (roles.ballot,),
    )
    yield Requirement(
        "votes-are-current",
        "a candidate starts in a new term with its own vote, and counts only the votes for that term",
        logic.implication(
            after.has_role(roles.is_candidate),
            disjoin(
                conjoin(continues, step.is_subset(voters, counted)),
                conjoin(campaigns, step.is_subset(voters, step.is_me)),
            ),
        ),
        f"start with a higher `{term}`, `{vote} := self` and `{roles.voters} := {{self}}`, and add only the senders "
        f"that grant a `{roles.ballot}` for that term",
    )
    wins = disjoin(conjoin(continues, before.is_quorum(counted)), conjoin(campaigns, before.is_quorum(step.is_me)))
    had_won, has_won = (disjoin(state.is_leader, *map(state.has_role, roles.is_elected)) for state in (before, after))
    yield Requirement(
        "leader-has-quorum",
        "a node leads only in a term in which a quorum voted for it",
        logic.implication(has_won, disjoin(conjoin(had_won, keeps_term), wins)),
        f"let only a candidate with `quorum({roles.voters})` become the leader, and step down when `{term}` changes",
    )
