"""Say in the result of `prove` what is proved to recover, and for which sizes."""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.proof.trusted.recovery.claims import ELECTION_CLAIMS, describe_inputs, group_goals_by_sizes
from oneleader.modelcheck.proof.trusted.recovery.schedule import split_goal
from oneleader.modelcheck.render.claims import Claim, start_sentence, state_group
from oneleader.spec.protocol import Protocol


def list_recovery_claims(protocol: Protocol, proved: Sequence[tuple[str, int | None]]) -> Iterator[Claim]:
    """State the election first, and then the spec's own goals. Those with the same sizes and inputs form one group."""
    elections_first = sorted(proved, key=lambda item: split_goal(item[0])[0] not in ELECTION_CLAIMS)
    groups: dict[tuple[str, ...], list[str]] = {}
    for sizes, names in group_goals_by_sizes(elections_first).items():
        for goal, inputs in map(split_goal, names):
            notes = f"always possible with {sizes}{describe_inputs(inputs)}", "no deadline"
            groups.setdefault(notes, []).append(goal)
    for shared, goals in groups.items():
        first, *elections = [start_sentence(ELECTION_CLAIMS[goal]) for goal in goals if goal in ELECTION_CLAIMS] or [""]
        declared = [goal for goal in goals if goal not in ELECTION_CLAIMS]
        yield from (Claim(text, shared) for text in (*state_group(protocol, declared, "recovery", first), *elections))
