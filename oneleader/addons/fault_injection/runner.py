"""Run fault scenarios concurrently, and shrink failing ones."""

import asyncio
from collections.abc import AsyncIterator, Callable, Mapping, Sequence
from dataclasses import field

from oneleader.addons.fault_injection.faults import FaultKind, Reason, Schedule
from oneleader.addons.fault_injection.monitor import Program
from oneleader.addons.fault_injection.random_schedules import iter_smaller_scenarios
from oneleader.addons.fault_injection.trial import TrialResult, run_trial
from oneleader.spec.immutable import immutable


@immutable
class ScenarioRunner:
    program: Program
    jobs: int
    tell: Callable[[str], None]
    """A callback that receives progress messages."""
    _playing: dict[str, None] = field(default_factory=dict)
    _done: list[Schedule] = field(default_factory=list)

    async def run_scenarios(self, schedules: Sequence[Schedule]) -> AsyncIterator[TrialResult]:
        """Yield the results in the order of `schedules`.

        Raise `UntestableProgramError` if the program cannot be tested.
        """
        turns = asyncio.Semaphore(self.jobs)
        tasks = [asyncio.ensure_future(self._play(schedule, turns, len(schedules))) for schedule in schedules]
        try:
            for task in tasks:
                yield await task
        finally:
            for task in tasks:
                task.cancel()
            await asyncio.gather(*tasks, return_exceptions=True)

    async def _play(self, schedule: Schedule, turns: asyncio.Semaphore, of: int = 0) -> TrialResult:
        async with turns:
            self._playing[schedule.name] = None
            done = f"; {len(self._done)} of {of} done" if of > 1 else ""
            self.tell(f"running {', '.join(self._playing)}{done}")
            try:
                return await run_trial(self.program, schedule)
            finally:
                self._playing.pop(schedule.name, None)
                self._done.append(schedule)

    async def shrink(self, wrong: TrialResult, reasons: Mapping[FaultKind, Reason]) -> TrialResult:
        """Shrink a failing scenario greedily, for as long as a smaller one fails in the same way."""
        while True:
            for schedule in iter_smaller_scenarios(wrong.schedule, reasons):
                result = await self._play(schedule, asyncio.Semaphore())
                if _fails_alike(result, wrong):
                    wrong = result
                    break
            else:
                return wrong


def _fails_alike(result: TrialResult, other: TrialResult) -> bool:
    return bool(result.judgement.split_brain and other.judgement.split_brain) or (
        result.judgement.is_idle_at_end and other.judgement.is_idle_at_end
    )
