"""The `init`, `reload`, `members`, `move-leader` and `confirm-restored` commands of a generated package.

They talk to the local node through a Unix socket (see `runtime.hosting.services.control_socket`).
"""

import argparse
import sys
from collections.abc import Callable
from pathlib import Path
from typing import Any

import msgspec

from oneleader.runtime.base.terminal import print_fitted
from oneleader.runtime.cluster.membership import MembershipChangeError, MembershipManager
from oneleader.runtime.cluster.removals import RemovedError
from oneleader.runtime.configuration.schema import MAX_FLOOR
from oneleader.runtime.hosting.services.control_socket import connect_to_node
from oneleader.runtime.hosting.services.founding import InitFailedError, InitRefusedError, found_cluster
from oneleader.runtime.hosting.services.reloading import reload_and_wait
from oneleader.runtime.hosting.services.restoring import ConfirmationRefusedError, confirm_and_wait
from oneleader.runtime.node.api import Node, NodeFailedError
from oneleader.runtime.node.leadership.leader_move import MoveFailedError, MoveRefusedError
from oneleader.runtime.protocol.process import Name

DONE, FAILED, REFUSED, INTERRUPTED = 0, 1, 2, 130
WARNING_PREFIX = "warning: "
"""Marks a line of a reply as a warning. It is part of the protocol, because the node may run another release."""


class MembersRequest(msgspec.Struct, frozen=True, forbid_unknown_fields=True, omit_defaults=True):
    """A request from the command to the node. Setting both `add` and `remove` replaces a member."""

    add: str | None = None
    address: str | None = None
    remove: str | None = None
    leader: str | None = None
    """The member to move the leadership to."""
    restored: dict[str, Any] | None = None
    """The values with which the node rejoins."""
    from_peers: bool = False
    """Whether the peers supply the register's entry, which `restored` then omits."""
    init: bool = False
    tokens_above: int | None = None
    reload: bool = False

    @property
    def subcommand(self) -> str:
        if self.init or self.reload:
            return "init" if self.init else "reload"
        if self.restored is not None:
            return "confirm-restored"
        return "members" if self.leader is None else "move-leader"


class MembersReply(msgspec.Struct, frozen=True):
    """One line of the node's reply. The last line has a `status`."""

    text: str
    status: int | None = None


async def handle_request(node: Node, line: bytes, reply: Callable[[str, int | None], None]) -> None:
    """Carry out a request in the node, and pass each line of the answer to `reply`."""

    def report(text: str) -> None:
        reply(text, None)

    try:
        request = msgspec.json.decode(line, type=MembersRequest)
        if request.reload:
            done, problems = await reload_and_wait(node)
            reply("\n".join(done + problems) or "the node has no files to reload", FAILED if problems else DONE)
            return
        if request.init:
            reply(await found_cluster(node, report, request.tokens_above), DONE)
            return
        if request.restored is not None:
            reply(await confirm_and_wait(node, request.restored, report, from_peers=request.from_peers), DONE)
            return
        if request.leader is not None and node.mover is not None:
            leader = await node.mover.move(request.leader)
            reply(f"{leader.node} is the leader, with token {leader.token}", DONE)
            return
        if (electorate := node.electorate) is None:
            raise MembershipChangeError(f"the running node's spec, {node.replica.process.protocol}, has fixed members")
        if isinstance(node.replica.failure, RemovedError):
            raise MembershipChangeError(str(node.replica.failure))
        if request.add is not None:
            await electorate.add(request.add, request.address, report, instead_of=request.remove)
            report(f"{request.add} is now a member")
        if request.remove is not None:
            if not await electorate.remove(request.remove, report):
                raise MembershipChangeError(
                    f"nothing was removed, because this cluster has never had a {request.remove}. Its members are "
                    f"{', '.join(map(str, electorate.members()))}"
                )
            report(f"{request.remove} was removed: stop it if it is still running")
        is_query = request.add is None and request.remove is None
        reply(_format_members(node, electorate, await electorate.find_unreachable() if is_query else set()), DONE)
    except (
        MembershipChangeError,
        InitRefusedError,
        MoveRefusedError,
        ConfirmationRefusedError,
        msgspec.MsgspecError,
    ) as problem:
        reply(str(problem), REFUSED)
    except (InitFailedError, MoveFailedError, NodeFailedError) as problem:
        reply(str(problem), FAILED)


def _format_members(node: Node, electorate: MembershipManager, silent: set[Name]) -> str:
    leader = node.announcer.leader()
    lines = []
    for member in electorate.members():
        if member == node.settings.me and isinstance(node.replica.failure, RemovedError):
            continue  # It stopped before the protocol told it.
        address = node.settings.addresses.get(member)
        is_reachable = member == node.settings.me or (node.transport.connected(member) and member not in silent)
        if leader is not None and leader.node == str(member):
            role = "leader"
        elif is_reachable:
            role = ""
        else:
            role = "unreachable"
        lines.append(f"{member}  {address or 'address unknown'}  {role}".rstrip())
    return "\n".join(lines)


# The command ---------------------------------------------------------------------------------------------------------


def parse_members(name: str, line: list[str]) -> tuple[argparse.Namespace, MembersRequest]:
    """Parse the arguments of the `members` command. Exit the program if they are invalid."""
    parser = argparse.ArgumentParser(
        prog=f"{name} members",
        description="List or change the members through the node that runs on this host. It is safe to interrupt the "
        "command.",
        usage=f"{name} members [--node NAME] [CONFIG] [add NODE HOST:PORT | remove NODE | replace OLD NEW HOST:PORT]",
    )
    add_node_arguments(parser)
    parser.add_argument("change", nargs="*", help=argparse.SUPPRESS)
    options = parser.parse_intermixed_args(line)
    if str(options.config) in ("add", "remove", "replace") and not options.config.is_file():
        options.config, options.change = None, [str(options.config), *options.change]
    match options.change:
        case []:
            request = MembersRequest()
        case ["add", new]:
            request = MembersRequest(add=new)
        case ["add", new, address]:
            request = MembersRequest(add=new, address=address)
        case ["remove", old]:
            request = MembersRequest(remove=old)
        case ["replace", old, new, address] if old != new:
            request = MembersRequest(add=new, address=address, remove=old)
        case ["replace", old, _, _]:
            parser.error(f"the replacement of {old} needs a name that this cluster has never used")
        case _:
            parser.error("expected `add NODE HOST:PORT`, `remove NODE`, `replace OLD NEW HOST:PORT`, or no change")
    return options, request


def parse_move_leader(name: str, line: list[str]) -> tuple[argparse.Namespace, MembersRequest]:
    """Parse the arguments of the `move-leader` command. Exit the program if they are invalid."""
    parser = argparse.ArgumentParser(
        prog=f"{name} move-leader",
        description="Move the leadership to a member through the node that runs on this host, and wait for the result.",
    )
    add_node_arguments(parser)
    parser.add_argument("member", help="the name of the next leader")
    options = parser.parse_intermixed_args(line)
    if options.config is None and options.member.endswith(".toml"):
        parser.error("missing member: name the next leader after the configuration file")
    return options, MembersRequest(leader=options.member)


def parse_confirm_restored(name: str, line: list[str]) -> tuple[argparse.Namespace, MembersRequest]:
    """Parse the arguments of the `confirm-restored` command. Exit the program if they are invalid."""
    parser = argparse.ArgumentParser(
        prog=f"{name} confirm-restored",
        description="Confirm that the data of this host's node is restored after a lost disk, and wait until the node "
        "has rejoined. The data must include everything that the node had acknowledged.",
    )
    add_node_arguments(parser)
    parser.add_argument(
        "--from-peers", action="store_true", help="take a register's entry from the other members instead of typing it"
    )
    parser.add_argument(
        "values", nargs="*", metavar="VARIABLE=VALUE", help="a durable variable's value, as /status would show it"
    )
    options = parser.parse_intermixed_args(line)
    if "=" in str(options.config) and options.config.suffix != ".toml":
        options.config, options.values = None, [str(options.config), *options.values]
    values: dict[str, Any] = {}
    for assignment in options.values:
        variable, _, text = assignment.partition("=")
        if not text or variable in values:
            parser.error(f"invalid argument {assignment!r}: expected VARIABLE=VALUE, once for each variable")
        try:
            values[variable] = msgspec.json.decode(text)
        except msgspec.DecodeError:
            values[variable] = None if text == "none" else text
    return options, MembersRequest(restored=values, from_peers=options.from_peers)


def parse_init(name: str, line: list[str]) -> tuple[argparse.Namespace, MembersRequest]:
    """Parse the arguments of the `init` command. Exit the program if they are invalid."""
    parser = argparse.ArgumentParser(
        prog=f"{name} init",
        description="Bootstrap a new cluster whose nodes are all running, and wait for `init`. Run this once, on "
        "one host, and never from a unit or a manifest.",
    )
    add_node_arguments(parser)
    parser.add_argument(
        "--tokens-above",
        type=int,
        metavar="NUMBER",
        help="a number that all tokens must exceed, which a spec that cannot take them from the clock needs",
    )
    options = parser.parse_args(line)
    if not 0 <= (options.tokens_above or 0) <= MAX_FLOOR:
        parser.error("--tokens-above: expected a number from 0 to 2^62")
    return options, MembersRequest(init=True, tokens_above=options.tokens_above)


def parse_reload(name: str, line: list[str]) -> tuple[argparse.Namespace, MembersRequest]:
    """Parse the arguments of the `reload` command. Exit the program if they are invalid."""
    parser = argparse.ArgumentParser(
        prog=f"{name} reload",
        description="Make this host's node reload its certificates, the addresses in [members] and wanted-members, and "
        "report the result. The command of `run` gets no signal.",
    )
    add_node_arguments(parser)
    return parser.parse_args(line), MembersRequest(reload=True)


def add_node_arguments(parser: argparse.ArgumentParser) -> None:
    parser.add_argument(
        "config",
        type=Path,
        nargs="?",
        help="the TOML configuration file of this host's node (default: the ONELEADER_* variables)",
    )
    parser.add_argument(
        "--node", metavar="NAME", help="the name of that node (default: the `node` key in the configuration)"
    )


def ask(state: Path, request: MembersRequest) -> int:
    """Send a request to the node that owns `state`, print its reply, and return the exit status."""
    try:
        connection = connect_to_node(state)
    except OSError as problem:
        print_fitted(f"cannot reach a running node at {state}: {problem.strerror or problem}", sys.stderr)
        return REFUSED
    with connection:
        try:
            connection.sendall(msgspec.json.encode(request) + b"\n")
            for line in connection.makefile("rb"):
                reply = msgspec.json.decode(line, type=MembersReply)
                if reply.status == REFUSED and "unknown field `" in reply.text:
                    command = "--from-peers" if request.from_peers else request.subcommand
                    command = command if request.tokens_above is None else "--tokens-above"
                    reply = MembersReply(f"the running node is older than `{command}`: restart it first", REFUSED)
                is_warning = reply.text.startswith(WARNING_PREFIX)
                print_fitted(reply.text, sys.stderr if reply.status or is_warning else sys.stdout)
                if reply.status is not None:
                    return reply.status
        except KeyboardInterrupt:
            print_fitted(
                "stopped waiting: the change may still take effect; `members` or /status shows whether it has",
                sys.stderr,
            )
            return INTERRUPTED
        except OSError, msgspec.DecodeError:  # the node was killed while reading or replying
            pass
    alternative = ", or on another node" if request.subcommand in ("members", "move-leader") else ""
    print_fitted(f"the node has stopped: repeat the command after it restarts{alternative}", sys.stderr)
    return FAILED
