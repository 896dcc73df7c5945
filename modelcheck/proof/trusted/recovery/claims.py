"""State in words what a set of recovery proofs claims."""

from collections.abc import Callable, Iterator, Sequence

from oneleader.modelcheck.proof.trusted.recovery.schedule import CAN_ELECT, CAN_ELECT_OR_HAS_LEADER, split_goal

DISCLAIMER = "the goal can be reached from every reachable state, but the proof sets no deadline"
"""Part of a certificate's `report.md`, which `recheck` compares exactly."""
ELECTION_CLAIMS = {
    CAN_ELECT: "any surviving quorum can elect a new leader",
    CAN_ELECT_OR_HAS_LEADER: "any surviving quorum can elect a leader, unless one of its nodes already leads",
}


def describe_recovery(proved: Sequence[tuple[str, int | None]], label: Callable[[str], str] = str) -> Iterator[str]:
    """Yield one line for each goal, with the sizes for which it is proved. `label` formats the name of a property."""
    for goal, sizes in _group_sizes_by_goal(proved).items():
        yield f"{describe_goal(goal, label)} ({_format_sizes(sizes)})"


def describe_goal(name: str, label: Callable[[str], str] = str) -> str:
    """Return what a goal claims, with the inputs on which that depends."""
    goal, inputs = split_goal(name)
    return (ELECTION_CLAIMS.get(goal) or label(goal)) + describe_inputs(inputs)


def describe_inputs(inputs: Sequence[str]) -> str:
    names = " and the input ".join(f"`{item}`" for item in inputs)
    return f", if the application calls the input {names}" if inputs else ""


def group_goals_by_sizes(proved: Sequence[tuple[str, int | None]]) -> dict[str, list[str]]:
    """Return the proved goals for each description of sizes, such as `2 or more nodes`."""
    groups: dict[str, list[str]] = {}
    for goal, sizes in _group_sizes_by_goal(proved).items():
        groups.setdefault(_format_sizes(sizes), []).append(goal)
    return groups


def _group_sizes_by_goal(proved: Sequence[tuple[str, int | None]]) -> dict[str, list[int | None]]:
    return {goal: [size for name, size in proved if name == goal] for goal, _ in proved}


def _format_sizes(sizes: Sequence[int | None]) -> str:
    return f"{'2 or more' if None in sizes else ', '.join(map(str, sizes))} nodes"
