"""Run an operation of a test cluster in asynchronous or in blocking code."""

import asyncio
import contextlib
import time
from collections.abc import Generator
from typing import Final

type Operation[Result] = Generator[float, None, Result]
"""Yields the real seconds for which the application should get to run, so that it can be awaited or block."""

LOOP_TURNS: Final = 8
"""Enough turns of an event loop for a woken task to enter or leave its leadership block."""


def run_blocking[Result](operation: Operation[Result]) -> Result:
    with contextlib.closing(operation):
        while True:
            try:
                time.sleep(next(operation))
            except StopIteration as end:
                result: Result = end.value
                return result


async def run_async[Result](operation: Operation[Result]) -> Result:
    with contextlib.closing(operation):
        while True:
            try:
                await asyncio.sleep(next(operation))
            except StopIteration as end:
                result: Result = end.value
                return result
            for _ in range(LOOP_TURNS):
                await asyncio.sleep(0)
