"""Reconcile the cluster's members with `wanted-members` when a node reloads its configuration.

Each list is applied only once, and the list that the node started with is not applied at all, because a forgotten line
would undo later changes.
"""

import asyncio
import logging
from collections.abc import Callable, Mapping

from oneleader.runtime.cluster.membership import MembershipChangeError, MembershipManager
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.settings import Settings
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.addresses import Address

log = logging.getLogger("oneleader")


class WantedMembersReconciler:
    """Applies one node's `wanted-members`, which `read` loads. Use it only from the node's event loop."""

    def __init__(self, electorate: MembershipManager, own: Settings, read: Callable[[], Settings]) -> None:
        self._electorate, self._own, self._read = electorate, own, read
        self._applied = set(own.config.wanted_members)
        self._task: asyncio.Task[None] | None = None

    def reload(self) -> bool:
        """Reread the file, and return whether it has a new list, which then replaces the old one.

        Raises:
            ConfigError: The file is unusable. The old list stays in force.
        """
        settings = self._read()
        if (settings.cluster, settings.me) != (self._own.cluster, self._own.me):
            raise ConfigError(f"the configuration now belongs to {settings.me} of cluster {settings.cluster}")
        if self._applied == set(settings.config.wanted_members):
            if self._applied:
                log.info("wanted-members is unchanged, so no membership change was requested")
            return False
        self._applied = set(settings.config.wanted_members)
        self.close()
        wanted = {
            member: address
            for member, address in settings.addresses.items()
            if str(member) in settings.config.wanted_members
        }
        if wanted:
            self._task = asyncio.create_task(self._reconcile(wanted))
        return bool(wanted)

    def close(self) -> None:
        """Stop requesting changes."""
        if self._task is not None:
            self._task.cancel()

    async def _reconcile(self, wanted: Mapping[Name, Address]) -> None:
        """Add members before removing any, so that the cluster is never smaller than its old or new size."""
        electorate, known = self._electorate, self._own.addresses

        def report(text: str) -> None:
            log.info("%s", text)

        try:
            for member in wanted:
                electorate.parse_new_name(str(member))
            for member in sorted(wanted.keys() - electorate.members()):
                leaving = (other for other in electorate.members() if other not in wanted)
                replaced = next((str(other) for other in leaving if known.get(other) == wanted[member]), None)
                await electorate.add(str(member), str(wanted[member]), report, instead_of=replaced)
            for member in sorted(
                set(electorate.members()) - wanted.keys(), key=lambda member: (member == self._own.me, member)
            ):
                await electorate.remove(str(member), report)
        except MembershipChangeError as problem:
            log.error("cannot finish applying wanted-members: %s; continue with the `members` command", problem)
        else:
            log.info("finished applying wanted-members")
