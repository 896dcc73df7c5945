"""Carry out the `init` command, which founds a cluster with `bootstrap = "command"`."""

import asyncio
from collections.abc import Callable

from oneleader.runtime.cluster.rejoin.rejoiner import FIRST_WARNING_SECONDS, RETRY_SECONDS
from oneleader.runtime.configuration.schema import MAX_FLOOR
from oneleader.runtime.coordination.drivers.hosted_table import MAX_TERM
from oneleader.runtime.node.api import Node

WAIT_SECONDS = 30.0


class InitRefusedError(Exception):
    """This node cannot found a cluster."""


class InitFailedError(Exception):
    """A member was missing for too long, the node has stopped, or the tokens may be lower than was asked for."""


async def found_cluster(node: Node, report: Callable[[str], None], floor: int | None = None) -> str:
    """Found the cluster unless it exists, with tokens above `floor`, and describe the result.

    This may raise the two errors of this module.
    """
    settings, admission = node.settings, node.admission
    me, cluster = settings.me, settings.config.cluster
    if admission is None or settings.config.bootstrap != "command":
        raise InitRefusedError(f"{me} needs no `init`, because its settings let a new cluster start by itself")
    if node.replica.failure is not None:
        raise InitRefusedError(str(node.replica.failure))
    if settings.founders and me.number not in settings.founders:
        raise InitRefusedError(f"{me} is not a founder: run `init` on a founder's host, and only for a new cluster")
    if not admission.can_found:
        raise InitRefusedError(f"{me} has no durable state: run `init` on the host of a member that has")
    _check_floor(node, floor, is_new=admission.may_be_new)
    had_founded, started_at, reported = admission.has_founded, node.loop.time(), ""
    with admission.permit_founding(floor or 0):
        while admission.may_be_new and not node.replica.failure:
            waited, reason = node.loop.time() - started_at, admission.dispute or node.assess_readiness().reason
            if waited >= WAIT_SECONDS:
                raise InitFailedError(f"nothing was changed: {reason}")
            if waited >= FIRST_WARNING_SECONDS and reason != reported:
                report(reported := reason)
            await asyncio.sleep(RETRY_SECONDS)
    await node.disk.flush()
    _require_running(node)
    if floor is not None and floor > admission.token_floor:
        raise InitFailedError(
            f"--tokens-above {floor} had no effect, because cluster {cluster} was already bootstrapped, and {me} knows "
            f"only that its tokens exceed {admission.token_floor}. To raise them, see "
            '"Start over after too many losses" in the manual'
        )
    if had_founded or not admission.has_founded:
        waiting = "" if (status := node.describe_rejoining()) is None else f". {status.reason}"
        return f"cluster {cluster} was bootstrapped earlier, so nothing was changed{waiting}"
    return f"cluster {cluster} is bootstrapped"


def _check_floor(node: Node, floor: int | None, *, is_new: bool) -> None:
    process, config = node.replica.process, node.settings.config
    highest = MAX_FLOOR if config.locks is None else MAX_TERM // 2
    if floor is None and is_new and node.settings.lacks_floor:
        raise InitRefusedError(
            f"{process.protocol} cannot take its tokens from the clock, so `init` needs `--tokens-above NUMBER`. Pass "
            "0 if this cluster has never run, and otherwise a number well above its highest token"
        )
    if floor is not None and not 0 <= floor <= highest:
        raise InitRefusedError(f"--tokens-above: invalid value {floor}; expected a number from 0 to {highest}")


def _require_running(node: Node) -> None:
    if node.replica.failure is not None:
        raise InitFailedError(str(node.replica.failure))
