"""The claims of a job in a single Redis server."""

from oneleader.runtime.coordination.common.records import Snapshot
from oneleader.runtime.coordination.drivers.redis_server import MICROSECONDS_PER_SECOND, Endpoint, Server
from oneleader.runtime.coordination.service import UnavailableError

KEY_PREFIX = "oneleader:job:"
# A server that is durable now may not have been so when it restarted. The key in ARGV[2] keeps the time before
# which claims may be lost. It ends with `+` until a client sees the server durable, because until then any later
# restart counts too. An ACL may not allow that key.
READ = """
local time, lost_before, is_durable = redis.call('TIME'), ARGV[1], ARGV[3] == '1'
local noted = redis.pcall('GET', ARGV[2])
local since, is_open = string.match(type(noted) == 'string' and noted or '', '^(%d+)(%+?)$')
if is_durable and is_open ~= '+' then
  lost_before = since and tonumber(since) <= time[1] * 1000000 + time[2] and since or ''
elseif since or not noted then
  local note = lost_before .. (is_durable and '' or '+')
  if note ~= noted then redis.pcall('SET', ARGV[2], note) end
end
return {redis.call('GET', KEYS[1]) or '', time[1], time[2], lost_before}
"""
# A server that has restarted since the record was read may have lost a write that came in between.
SWAP = """
local time, started_at = redis.call('TIME'), tonumber(ARGV[1])
if ARGV[5] == '0' and tonumber(ARGV[4]) < started_at and started_at <= time[1] * 1000000 + time[2] then return 0 end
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
        self._restart_key = prefix + KEY_PREFIX  # No job has an empty name.

    async def read(self) -> Snapshot:
        match await self._server.get().evaluate(READ, self._key, self._restart_key):
            case [str(text), str(seconds), str(microseconds), str(lost_before)]:
                now = int(seconds) * MICROSECONDS_PER_SECOND + int(microseconds)
                repair = f"delete the key {self._key!r} or, if it is not Oneleader's, add ?prefix= to the URL"
                restarted_at = int(lost_before) / MICROSECONDS_PER_SECOND if lost_before else None
                return Snapshot(
                    text, now / MICROSECONDS_PER_SECOND, min_token=now, repair=repair, restarted_at=restarted_at
                )
            case other:
                raise UnavailableError(f"unexpected reply from Redis: {other}")

    async def swap(self, expected: Snapshot, text: str) -> bool:
        read_at = round(expected.now * MICROSECONDS_PER_SECOND)
        return await self._server.get().evaluate(SWAP, self._key, expected.text, text, read_at) == 1

    def disconnect(self) -> None:
        self._server.release()
