"""Advice for operators about a lost state or a changed member list, for use in error messages."""

from dataclasses import dataclass
from typing import Final

from oneleader.runtime.protocol.process import Name

KEEP_FILE: Final = (
    "Do not delete the file or use a backup: a node that forgets its votes can help elect a second leader."
)
UNUSED_FILE: Final = (
    "This file has never been used in an election. If `cluster`, [members], [given] and the package are right now, "
    "move the file away, with its `-journal` file if there is one."
)
CHECK_PATH: Final = "Check the `state` path and that its disk is mounted."
KEEP_TOKENS: Final = "Starting over erases the durable state of all nodes, and can reset the fencing tokens."
START_OVER: Final = 'Without a majority, follow "Start over after too many losses" in the manual.'
CHANGE_MEMBERS: Final = (
    "Restore the previous [members] on all nodes.\n"
    "If this file was created with a wrong list, with which the node stayed out of elections, move it away instead.\n"
    'To resize the cluster, follow "Change the number of nodes" in the manual, which keeps the fencing tokens rising.'
)


@dataclass(frozen=True)
class Recovery:
    """What a spec offers to a node that has lost its state, and does not rejoin by itself."""

    restored: tuple[str, ...] = ()
    """The variables whose confirmed values let the node rejoin."""
    members_change: bool = False
    has_register: bool = False
    follows_clock: bool = False
    """Whether a new cluster takes its tokens from the clock."""


def format_steps(problem: str, *steps: str) -> str:
    """Return `problem` followed by numbered steps, each on its own line."""
    lines = (f"{number}. {step}".replace("\n", "\n   ") for number, step in enumerate(steps, 1))
    return "\n".join((problem, *lines))


def advise_on_lost_state(node: Name | None = None, recovery: Recovery | None = None) -> str:
    """Return how to recover a member whose state is lost. `recovery` is None if the caller does not know the spec."""
    replace = f"start a node with a new name and run `members replace {node or 'OLD'} NEW ADDRESS`."
    if recovery is None:
        return (
            "If the state is lost and the members are fixed, move the file and any `-journal` file away.\n"
            "Restart the node while its peers are running. It rejoins, or reports what it needs.\n"
            f"If the members can change, {replace}\n{KEEP_TOKENS}"
        )
    if recovery.members_change:
        return f"If the state is lost, {replace}\n{START_OVER}"
    if recovery.restored and recovery.has_register:
        return (
            "If the state is lost, run `confirm-restored CONFIG --from-peers` while the node is running.\n"
            "It then rejoins with the newest entry of the other members."
        )
    if recovery.restored:
        values = " ".join(f"{name}=VALUE" for name in recovery.restored)
        return (
            "If the state is lost, restore the node's data, including everything that it had acknowledged.\n"
            f"Then run `confirm-restored CONFIG {values}` while the node is running, and it rejoins."
        )
    start_over = "If the state is lost, start over: stop all nodes, and move every state file and `-journal` file away."
    if recovery.follows_clock:
        return start_over
    return f"{start_over}\nRaise `tokens-above` before you start them. Omitting it would reset the fencing tokens."


def advise_on_cluster_name(configured: str, stored: str) -> str:
    """Return what to do about a state file that was written under another cluster name."""
    return (
        f"If this node has been a working member of `{stored}`, change `cluster` back.\n{KEEP_TOKENS}\n"
        "If the file belongs to another cluster's node, correct this node's `state` path.\n"
        f"If `{stored}` was a mistake, move the file away, with its `-journal` file if there is one.\n"
        f"Do that only if this node has never taken part in `{configured}` with another state file:\n"
        "a node that forgets its votes can help elect a second leader."
    )


def advise_on_previous_spec(configured: str | None) -> str:
    """Return what to do about a state file that has another spec identity, and does not record its spec's text."""
    change = "build the wheel with `oneleader bundle NEW_SPEC --upgrades OLD_SPEC`."
    if configured is not None:
        return (
            f"`previous-spec` is `{configured}`, but this package was built from another text.\n"
            f"Build it from the unchanged text. To change the spec, {change}"
        )
    # The expected hash is left out, because copying it from here would verify nothing.
    return (
        "This file records only the spec's identity, which a fix in Oneleader can change for an unchanged spec.\n"
        "Set `previous-spec` to the spec hash that the previous package prints for `--version` and logs at startup.\n"
        "If that is the hash of the same text, the node starts with all of its state.\n"
        f"If you have changed the spec, also {change}"
    )
