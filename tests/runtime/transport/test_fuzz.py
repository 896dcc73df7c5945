"""A few thousand of the inputs of the fuzz harness."""

import asyncio

from tests.runtime.transport.fuzz_frames import SEEDS, throw, throw_mutated


def test_fuzzed_input_never_raises() -> None:
    asyncio.run(throw_mutated(seed=1, inputs=4000))


def test_fuzz_seeds_never_raise_with_any_chunking() -> None:
    async def all_cuts() -> None:
        for seed in SEEDS:
            for first in range(256):
                await throw(bytes((first,)) + seed)

    asyncio.run(all_cuts())
