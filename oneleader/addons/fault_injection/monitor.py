"""Run the copies of a program against their server, poll their activity, and restart those that exit."""

import asyncio
import contextlib
import tempfile
import time
from collections.abc import AsyncIterator, Callable, Sequence
from pathlib import Path
from typing import assert_never

from oneleader.addons.fault_injection.faults import FaultTarget
from oneleader.addons.fault_injection.http_activity import serve_activity_reports
from oneleader.addons.fault_injection.instances import ActivityPatterns, Copy
from oneleader.addons.fault_injection.listeners import Endpoint, Server, listen_on_endpoint
from oneleader.addons.fault_injection.proxies import ExternalServer, Relay
from oneleader.spec.immutable import immutable

POLL_INTERVAL_SECONDS = 0.01
"""The poll interval in seconds."""
MIN_REPORTS_PER_LEASE = 6
"""The minimum number of reports per lease duration. With fewer, the gaps would split the periods of activity."""
RESTART_DELAY_LEASES = 0.1
"""The delay before an exited process is restarted, as Kubernetes would do, in lease durations."""
MAX_FAILED_STARTS = 5
"""A program that exits this often before any copy is active is considered broken."""


@immutable
class Program:
    command: tuple[str, ...]
    copies: int
    printed: ActivityPatterns | None
    start_timeout: float
    """The time limit in seconds for the first copy to become active."""
    external_server: ExternalServer | None = None
    """The user's own server, or None to use the mock Lease API."""


class UntestableProgramError(Exception):
    """The program cannot be tested. The message gives the reason, and `printed` holds the end of its output."""

    def __init__(self, message: str, printed: str = "") -> None:
        super().__init__(message)
        self.printed = printed


class World:
    def __init__(self, server: Server, copies: Sequence[Copy]) -> None:
        self.server, self.copies = server, copies
        self.began = time.monotonic()
        self.first = 0.0
        """The seconds until the first copy became active."""
        self._ended: dict[int, float] = {}
        """The exit times of the copies that are waiting for a restart."""

    async def watch(self, seconds: float, until: Callable[[], bool] = lambda: False) -> None:
        """Poll the copies for `seconds` or until `until()` is true, restarting those that exit."""
        end = time.monotonic() + seconds
        while time.monotonic() < end and not until():
            for copy in self.copies:
                copy.poll_activity()
                if not copy.is_running():
                    await self._restart_when_due(copy)
            await asyncio.sleep(POLL_INTERVAL_SECONDS)

    async def _restart_when_due(self, copy: Copy) -> None:
        """Restart an exited copy once its restart delay has passed."""
        if copy.number not in self._ended:
            self._ended[copy.number] = time.monotonic()
            await copy.kill()  # also kill its leftover children
        elif time.monotonic() - self._ended[copy.number] >= RESTART_DELAY_LEASES * (
            self.server.get_lease_seconds() or 1
        ):
            del self._ended[copy.number]
            copy.poll_activity()
            await copy.start()

    def is_any_active(self, apart: float) -> bool:
        """Return whether any copy is currently active."""
        return any(copy.lines and time.monotonic() - copy.lines[-1].by < apart for copy in self.copies)

    async def wait_until_active(self, patience: float) -> None:
        def begun() -> bool:
            return any(copy.lines for copy in self.copies) and all(copy.front.requests for copy in self.copies)

        def ends() -> Copy | None:
            return next((copy for copy in self.copies if not copy.lines and copy.starts > MAX_FAILED_STARTS), None)

        def lost() -> Relay | None:
            fronts = (copy.front for copy in self.copies)
            return next((front for front in fronts if isinstance(front, Relay) and front.unreachable), None)

        await self.watch(patience, until=lambda: begun() or ends() is not None or lost() is not None)
        self.first = time.monotonic() - self.began
        printed = "".join(
            f"{copy.name}: {line}\n" for copy in self.copies for line in copy.read_output().splitlines()[-5:]
        )
        if (relay := lost()) is not None:
            raise UntestableProgramError(f"cannot reach {relay.address}: {relay.unreachable}")
        if not begun() and (ending := ends()) is not None:
            raise UntestableProgramError(
                (
                    f"{ending.name} exited {MAX_FAILED_STARTS} times, and no copy started "
                    f"working{self._explain_idleness()}"
                ),
                printed,
            )
        silent = [copy.name for copy in self.copies if not copy.front.requests]
        if silent:
            raise UntestableProgramError(self._explain_no_requests(silent, patience), printed)
        if not begun():
            cause = self._explain_idleness() or ": the leader must append lines to the file $ONELEADER_WORK"
            raise UntestableProgramError(f"no copy started working within {patience:g} s{cause}", printed)

    def _explain_idleness(self) -> str:
        """Return the likely reason why no copy has worked, after a colon, or an empty string."""
        for copy in self.copies:
            if copy.front.rejected:
                return f": the Lease API rejected {copy.name}'s {copy.front.rejected}"
            if "please specify LeaderElectionNamespace" in copy.read_output():
                return ": outside a pod, controller-runtime needs LeaderElectionNamespace; set it to $POD_NAMESPACE"
        if (printed := self.copies[0].printed) is not None and not any(copy.lines for copy in self.copies):
            for option, pattern in (("--work-pattern", printed.now), ("--work-from", printed.since)):
                if pattern is not None:
                    return f": no output matched {option} '{pattern.pattern.decode()}'"
        return ""

    def _explain_no_requests(self, silent: Sequence[str], patience: float) -> str:
        who = "no copy has" if len(silent) == len(self.copies) else f"{', '.join(silent)} has not"
        if isinstance(self.server, ExternalServer):
            what, where = "connected to its proxy", "$ONELEADER_SERVER or a {server} argument"
        else:
            what, where = "requested a Lease", "KUBECONFIG"
        return f"{who} {what} within {patience:g} s; check that the program reads the server's address from {where}"

    def lease(self) -> float:
        seconds = self.server.get_lease_seconds()
        if seconds is None and isinstance(self.server, ExternalServer):
            raise UntestableProgramError("cannot detect the lease duration from the program's requests; pass --lease")
        if seconds is None:
            raise UntestableProgramError(
                "the program is working, but has not written a Lease with leaseDurationSeconds"
            )
        return seconds

    def refuse_one_identity(self) -> None:
        """Raise `UntestableProgramError` if two copies share an identity, which would cause split brain without any
        fault.
        """
        seen: dict[object, Copy] = {}
        for copy in self.copies:
            for taken in copy.front.identities:
                if seen.setdefault(taken, copy) is not copy:
                    raise UntestableProgramError(
                        f"{seen[taken].name} and {copy.name} both use the identity {taken[1]!r} in the Lease; "
                        "give each copy its own, such as $POD_NAME"
                    )

    def refuse_silence(self, since: float, lease: float) -> None:
        """Raise `UntestableProgramError` if the leader reports too rarely for split brain to be detectable."""
        times = sum(line.by >= since for copy in self.copies for line in copy.lines)
        if times < MIN_REPORTS_PER_LEASE:
            raise UntestableProgramError(
                f"the program reported work {times} times in one lease duration ({lease:g} s); the leader "
                "must report at least ten times per lease duration"
            )

    def resolve_targets(self, target: FaultTarget) -> Sequence[Copy]:
        """Return the copies that a fault targets. The leader is the copy that was active last."""
        leader = max(self.copies, key=lambda copy: copy.lines[-1].by if copy.lines else 0)
        match target:
            case FaultTarget.LEADER:
                return [leader]
            case FaultTarget.OTHER:
                return [next(copy for copy in self.copies if copy is not leader)]
            case FaultTarget.ALL:
                return self.copies
            case _:
                assert_never(target)


@contextlib.asynccontextmanager
async def start_world(program: Program, server: Server) -> AsyncIterator[World]:
    """Start the program's copies, and remove all processes and files when the context exits."""
    copies: list[Copy] = []

    def called(path: str) -> None:
        number, _, start = path.strip("/").partition("/")
        if number.isdigit() and start.isdigit() and 0 < int(number) <= len(copies):
            copies[int(number) - 1].record_report(int(start))

    async with contextlib.AsyncExitStack() as stack:
        folder = Path(stack.enter_context(tempfile.TemporaryDirectory(prefix="oneleader-try-")))
        calls = await stack.enter_async_context(serve_activity_reports(called))
        fronts: list[Endpoint] = [
            await stack.enter_async_context(listen_on_endpoint(server.create_endpoint())) for _ in range(program.copies)
        ]
        copies += [
            Copy(number, program.command, server, front, folder, program.printed, calls)
            for number, front in enumerate(fronts, 1)
        ]
        try:
            world = World(server, copies)
            for copy in copies:
                await copy.start()
            yield world
        finally:
            for copy in copies:
                await copy.kill()
