"""Work that the tested program reports through HTTP calls."""

import asyncio

import httpx

from oneleader.addons.fault_injection.http_activity import serve_activity_reports


def test_every_http_activity_report_is_received() -> None:
    paths: list[str] = []

    async def main() -> None:
        async with (
            serve_activity_reports(paths.append) as address,
            httpx.AsyncClient(trust_env=False, verify=False) as client,
        ):
            assert (await client.get(f"{address}/1/1")).status_code == 204
            assert (await client.post(f"{address}/2/1", content=b"at work")).status_code == 204
            assert (await client.get(f"{address}/2/2", headers={"Connection": "close"})).status_code == 204
            reader, writer = await asyncio.open_connection("127.0.0.1", int(address.rpartition(":")[2]))
            writer.write(b"what?\r\n\r\n")
            assert await reader.read() == b""
            writer.close()

    asyncio.run(main())
    assert paths == ["/1/1", "/2/1", "/2/2"]
