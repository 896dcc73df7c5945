"""Explain why a demo ended before its script finished or a leader was elected."""

from collections.abc import Collection

from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.tools.demo.cluster import Member
from oneleader.tools.demo.script import Action, Step, Wait, format_step


@immutable
class DemoOutcome:
    """The outcome of a demo: a description of the unfinished script step, if any, and whether any node ever led."""

    stuck: str | None
    led: bool


def describe_stuck_step(step: Step, members: Collection[Member]) -> str:
    """Describe the step at which a script was stuck, and what it was waiting for."""
    match step:
        case Wait(float()):
            return f"`{format_step(step)}` was still running"
        case Action(whom=whom) if whom != "leader":
            return f"`{format_step(step)}` was still running"
        case _:
            awaited = "a leader" if isinstance(step, Action) else "a new leader"
            return f"`{format_step(step)}` was still waiting for {awaited}{_describe_unavailable(members)}"


def _describe_unavailable(members: Collection[Member]) -> str:
    """Describe the unavailable nodes. A missing majority is mentioned only if there is a single process type."""
    unavailable = [
        f"{node.name} {'cut off' if node.condition == 'runs' else node.condition}"
        for node in members
        if _is_unavailable(node)
    ]
    if not unavailable:
        return ""
    one_kind = len({node.name.rstrip("0123456789") for node in members}) == 1
    no_majority = one_kind and 2 * (len(members) - len(unavailable)) <= len(members)
    return f"; {'no majority is up: ' if no_majority else ''}{', '.join(unavailable)}"


def _is_unavailable(member: Member) -> bool:
    return member.cut or member.condition != "runs"


def explain_no_leader(protocol: Protocol) -> str:
    """Explain that no leader was elected, with the possible reasons."""
    leader = protocol.leader
    if leader is None:
        return "no leader was elected: the spec has no `leader` declaration"
    if leader.confirmed_by is None:
        return "no leader was elected: either an election needs more time, or the spec never completes one"
    return (
        "no leader was elected: either an election needs more time, or no quorum replied to the leader with "
        f"`{leader.confirmed_by.message}`, as the spec's `confirmed by` requires"
    )
