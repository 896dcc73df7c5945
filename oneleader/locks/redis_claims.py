"""The claims of a job in a single Redis server."""

from __future__ import annotations

import functools
import logging
import ssl
from collections.abc import Callable

from oneleader.runtime.coordination.records import Snapshot
from oneleader.runtime.coordination.redis import connect_to_database, is_durable, read_info
from oneleader.runtime.coordination.redis_wire import Connection, Reply
from oneleader.runtime.coordination.service import UnavailableError
from oneleader.runtime.transport.addresses import Address

log = logging.getLogger("oneleader")

KEY_PREFIX = "oneleader:job:"
READ = "local time = redis.call('TIME') return {redis.call('GET', KEYS[1]) or '', time[1], time[2]}"
SWAP = """
if (redis.call('GET', KEYS[1]) or '') ~= ARGV[1] then return 0 end
redis.call('SET', KEYS[1], ARGV[2])
return 1
"""


class RedisRecord:
    """The `Record` of the job `name`. The other arguments are those of `RedisLock`."""

    def __init__(
        self,
        server: Address,
        name: str,
        tls: ssl.SSLContext | None,
        user: Callable[[], tuple[str, str]] | None,
        database: int,
    ) -> None:
        self._server, self._key = server, KEY_PREFIX + name
        self._tls, self._user, self._database = tls, user, database
        self._connection: Connection | None = None

    async def read(self) -> Snapshot:
        match await self._evaluate(READ):
            case [str(text), str(seconds), str(microseconds)]:
                return Snapshot(text, int(seconds) + int(microseconds) / 1e6)
            case other:
                raise UnavailableError(f"unexpected reply from Redis: {other}")

    async def swap(self, expected: Snapshot, text: str) -> bool:
        return await self._evaluate(SWAP, expected.text, text) == 1

    def disconnect(self) -> None:
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    async def _evaluate(self, script: str, *arguments: str) -> Reply:
        try:
            if self._connection is None:
                self._connection = await connect_to_database(self._server, self._tls, self._user, self._database)
                await read_info(self._connection, self._server)
                if not await is_durable(self._connection):
                    _warn_once_about_persistence(self._server)
            return await self._connection.ask("EVAL", script, 1, self._key, *arguments)
        except BaseException:  # includes cancellation, since the reply would be mistaken for the next one
            self.disconnect()
            raise


@functools.cache
def _warn_once_about_persistence(server: Address) -> None:
    log.warning(
        "Redis at %s may lose claims when it restarts, and a job may then run again. To avoid this, set "
        "`appendonly yes`, `appendfsync always` and `no-appendfsync-on-rewrite no`, and let the client run "
        "`CONFIG GET`",
        server,
    )
