"""Say in the verdict of `prove` what is proved to recover, and for which sizes."""

from __future__ import annotations

from collections.abc import Sequence

from oneleader.modelcheck.proof.trusted.recovery.claims import describe_inputs, group_goals_by_sizes
from oneleader.modelcheck.proof.trusted.recovery.schedule import ELECTION_GOALS, split_goal
from oneleader.modelcheck.render.layout import join_words

MAX_NAMED = 3


def summarize_recovery(proved: Sequence[tuple[str, int | None]]) -> str:
    """Name the election first, and then the spec's own goals. Those with the same sizes and inputs form one group."""
    elections_first = sorted(proved, key=lambda item: split_goal(item[0])[0] not in ELECTION_GOALS)
    groups: dict[str, list[str]] = {}
    for sizes, names in group_goals_by_sizes(elections_first).items():
        for goal, inputs in map(split_goal, names):
            groups.setdefault(sizes + describe_inputs(inputs), []).append(goal)
    parts = [f"of {_name_goals(goals)} ({scope})" for scope, goals in groups.items()]
    return f"proved the recovery {join_words(parts)}" if parts else ""


def _name_goals(goals: Sequence[str]) -> str:
    own = [goal for goal in goals if goal not in ELECTION_GOALS]
    election = ["leader election"] if len(own) < len(goals) else []
    return join_words([*election, *(own if len(own) <= MAX_NAMED else [f"{len(own)} `recovers` goals"])])
