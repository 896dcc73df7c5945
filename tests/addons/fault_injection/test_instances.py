"""Work that a program tells by what it prints."""

import asyncio
import re
import signal
import sys
import time
from pathlib import Path

from oneleader.addons.fault_injection.instances import ActivityPatterns, Copy
from oneleader.addons.fault_injection.listeners import Endpoint
from oneleader.addons.fault_injection.proxies import ExternalServer, ServerAddress

PROGRAM = """
import sys, time
from pathlib import Path
for word in ("wait", "lead", "lose", "lead"):
    print(word, flush=True)
    while not Path(sys.argv[1], word).exists():
        time.sleep(0.01)
"""


def test_copy_is_active_between_matching_lines_unless_paused_or_exited(tmp_path: Path) -> None:
    printed = ActivityPatterns(since=re.compile(b"lead"), until=re.compile(b"lose"))
    command = (sys.executable, "-c", PROGRAM, str(tmp_path))
    copy = Copy(1, command, ExternalServer(ServerAddress("127.0.0.1", 1), 1), Endpoint(), tmp_path, printed, "")

    def works() -> bool:
        before = len(copy.lines)
        copy.poll_activity()
        return len(copy.lines) > before

    async def until(wanted: bool) -> None:
        end = time.monotonic() + 60
        while works() is not wanted:
            assert time.monotonic() < end
            await asyncio.sleep(0.01)

    async def main() -> None:
        await copy.start()
        while "wait" not in copy.read_output():
            await asyncio.sleep(0.01)
        assert not works()
        (tmp_path / "wait").touch()
        await until(True)
        copy.signal(signal.SIGSTOP)
        assert not works()
        copy.signal(signal.SIGCONT)
        assert works()
        (tmp_path / "lead").touch()
        await until(False)
        (tmp_path / "lose").touch()  # and so it leads again, and ends
        assert copy.process is not None
        await copy.process.wait()
        assert not works()

    asyncio.run(main())
