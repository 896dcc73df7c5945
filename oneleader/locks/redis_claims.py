"""The claims of a job in a single Redis server."""

from __future__ import annotations

from oneleader.runtime.coordination.common.records import Snapshot
from oneleader.runtime.coordination.drivers.redis_server import MICROSECONDS_PER_SECOND, Endpoint, Server
from oneleader.runtime.coordination.service import UnavailableError

KEY_PREFIX = "oneleader:job:"
READ = "local time = redis.call('TIME') return {redis.call('GET', KEYS[1]) or '', time[1], time[2]}"
SWAP = """
local stored = redis.call('GET', KEYS[1]) or ''
if stored ~= ARGV[2] then return 0 end
redis.call('SET', KEYS[1], ARGV[3])
return 1
"""


class RedisRecord:
    """The `Record` of the job `name`. Its tokens follow the server's clock, so they survive a loss of data."""

    def __init__(self, endpoint: Endpoint, prefix: str, name: str) -> None:
        self._server = Server.share(endpoint)
        self._key = prefix + KEY_PREFIX + name

    async def read(self) -> Snapshot:
        match await self._server.get().evaluate(READ, self._key):
            case [str(text), str(seconds), str(microseconds)]:
                now = int(seconds) * MICROSECONDS_PER_SECOND + int(microseconds)
                repair = f"delete the key {self._key!r} or, if it is not Oneleader's, add ?prefix= to the URL"
                return Snapshot(text, now / MICROSECONDS_PER_SECOND, min_token=now, repair=repair)
            case other:
                raise UnavailableError(f"unexpected reply from Redis: {other}")

    async def swap(self, expected: Snapshot, text: str) -> bool:
        return await self._server.get().evaluate(SWAP, self._key, expected.text, text) == 1

    def disconnect(self) -> None:
        self._server.release()
