"""File records behind a TCP port, so that the contract tests can delay, lose and interrupt their reads and writes."""

import asyncio
import json
import sys
from pathlib import Path
from typing import Any

from bench.support.servers import Server, send_request
from oneleader.runtime.coordination.common.records import RecordLock, Snapshot
from oneleader.runtime.coordination.file import FileRecord
from oneleader.runtime.coordination.service import UnavailableError


class FileServer(Server):
    needs = "nothing"

    def command(self) -> list[str]:
        return [sys.executable, "-m", __name__, str(self.folder), str(self.port)]

    def ready(self) -> bool:
        return send_request(self.port, b'["ready"]\n') != b""

    @staticmethod
    def create_lock(port: int, name: str, timeout: float) -> RecordLock:
        return RecordLock(_RemoteRecord(port, name), timeout=timeout)


class _RemoteRecord:
    def __init__(self, port: int, name: str) -> None:
        self._port, self._name = port, name

    async def read(self) -> Snapshot:
        return Snapshot(*await self._call())

    async def swap(self, expected: Snapshot, text: str) -> bool:
        return await self._call(expected, text)

    def disconnect(self) -> None:
        """Each call has its own connection."""

    async def _call(self, *arguments: object) -> Any:
        try:
            reader, writer = await asyncio.open_connection("127.0.0.1", self._port)
            try:
                writer.write(json.dumps([self._name, *arguments]).encode() + b"\n")
                return json.loads(await reader.readuntil())
            finally:
                writer.transport.abort()
        except (OSError, EOFError) as error:
            raise UnavailableError(str(error)) from error


async def _serve(directory: Path, port: int) -> None:
    async def answer(reader: asyncio.StreamReader, writer: asyncio.StreamWriter) -> None:
        if line := await reader.readline():
            name, *arguments = json.loads(line)
            record = FileRecord(directory, name, "lock")
            result = await (record.swap(Snapshot(*arguments[0]), arguments[1]) if arguments else record.read())
            writer.write(json.dumps(result).encode() + b"\n")
        writer.close()

    await (await asyncio.start_server(answer, "127.0.0.1", port)).serve_forever()


if __name__ == "__main__":
    asyncio.run(_serve(Path(sys.argv[1]), int(sys.argv[2])))
