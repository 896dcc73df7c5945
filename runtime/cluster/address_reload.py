"""Apply new addresses from `[members]` to a running node. Addresses are not part of a cluster's identity."""

import asyncio
import logging
from collections.abc import Mapping

from oneleader.runtime.cluster.membership import MembershipChangeError, MembershipManager
from oneleader.runtime.cluster.wanted_members import WantedMembersReconciler
from oneleader.runtime.configuration.reading import ConfigError, Settings, read_config
from oneleader.runtime.configuration.validation import parse_addresses
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address
from oneleader.runtime.transport.tcp import TcpTransport

log = logging.getLogger("oneleader")


def read_members(settings: Settings) -> Mapping[str, str]:
    """Return the `[members]` that the node's configuration file has now. May raise `ConfigError`."""
    if (file := settings.origin.file) is None:
        raise ConfigError("members: this node has no configuration file, so pass the addresses")
    config = read_config(file, settings.config.node)
    if config.cluster != settings.config.cluster:
        raise ConfigError(f"{file}: cluster: it is now {config.cluster}, but this node is in {settings.config.cluster}")
    return config.members


class AddressReloader:
    """Updates the addresses at which one node dials its peers. Use it only from the node's event loop."""

    def __init__(self, settings: Settings, transport: TcpTransport, electorate: MembershipManager | None) -> None:
        self._settings, self._transport, self._electorate = settings, transport, electorate
        self._listed = dict(settings.config.members)
        self._moves: dict[Name, asyncio.Task[str | None]] = {}
        self.reconciler: WantedMembersReconciler | None = None
        """Applies `wanted-members` along with the addresses. Only a standalone node has one."""

    def reload(self, members: Mapping[str, str]) -> None:
        """Apply a table of members, or raise `ConfigError` and apply none of it."""
        current, me = self._settings.addresses, self._settings.me
        names = {str(name): name for name in current}
        if self._electorate is None and members.keys() != names.keys():
            raise ConfigError(
                f"members: only the addresses can change, so list exactly {', '.join(names)}. To resize the cluster, "
                'follow "Change the number of nodes" in the manual'
            )
        listed = parse_addresses({text: where for text, where in members.items() if text in names}, names)
        if listed.get(me, current[me]) != current[me] and self._settings.config.listen is None:
            raise ConfigError(f"members.{me}: this node listens on {current[me]}; restart it to change its own address")
        for peer, where in listed.items():
            if self._electorate is None:
                if where != current[peer] and peer != me:
                    self._transport.move(peer, where)
                    log.info("%s now calls %s at %s", me, peer, where)
                current[peer] = where
            elif peer != me and members[str(peer)] != self._listed.get(str(peer)):
                # An unchanged line may be older than the address that the cluster has stored.
                if peer in self._moves:
                    self._moves[peer].cancel()
                self._moves[peer] = asyncio.create_task(self._move(self._electorate, peer, where))
        self._listed = dict(members)

    async def wait_for_moves(self, seconds: float) -> list[str]:
        """Wait for the peers that have yet to answer at their new addresses, and return the problems."""
        moves = {move: peer for peer, move in self._moves.items() if not move.done()}
        if not moves:
            return []
        ended, pending = await asyncio.wait(moves, timeout=seconds)
        problems = [problem for move in ended if not move.cancelled() and (problem := move.result())]
        return problems + [f"the new address of {moves[move]} applies only once it answers there" for move in pending]

    async def _move(self, electorate: MembershipManager, peer: Name, where: Address) -> str | None:
        try:
            await electorate.place(peer, where, lambda text: log.warning("%s", text))
        except MembershipChangeError as problem:
            self._listed.pop(str(peer), None)  # The next reload tries again.
            log.error("%s", text := f"cannot apply the new address of {peer}: {problem}")
            return text
        log.info("%s now calls %s at %s", self._settings.me, peer, where)
        return None

    def close(self) -> None:
        """Stop waiting for peers to answer at their new addresses."""
        for move in self._moves.values():
            move.cancel()
