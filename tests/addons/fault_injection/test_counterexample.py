"""The run that the spec of client-go has with somebody's durations, and writes that come in its order."""

import asyncio

import pytest

from oneleader.addons.fault_injection.activity import Line, evaluate_activity
from oneleader.addons.fault_injection.counterexample import explain_cause, find_split_brain_order
from oneleader.addons.fault_injection.write_order import Order, Turn
from tests.compiler import needs_compiler

pytestmark = pytest.mark.slow

LATE = (Turn(1, False), Turn(2, False), Turn(2, True), Turn(1, True))


@needs_compiler
def test_split_brain_order_delays_reply_until_takeover() -> None:
    assert find_split_brain_order(15, 2, 60) == LATE


@needs_compiler
def test_no_split_brain_order_if_no_request_outlasts_lease() -> None:
    assert find_split_brain_order(60, 10, 20) == ()


def test_explain_cause_says_whether_late_instance_worked() -> None:
    lines = [Line(copy, 1, at, at + 0.1) for copy in (1, 2) for at in (5.0, 5.2, 5.4, 5.6)]
    late = "copy-1 received its reply only after copy-2 had taken over the lease"
    assert explain_cause(LATE, evaluate_activity(lines, 0.5, 6, 9), 4) == f"{late}, but it started working anyway"
    assert explain_cause(LATE, evaluate_activity(lines[4:], 0.5, 6, 9), 4) == late


def test_order_blocks_events_until_their_turn() -> None:
    done: list[str] = []

    async def write(order: Order, copy: int) -> None:
        assert await order.may_write(copy)
        done.append(f"{copy} writes")
        order.consume_write(copy)
        assert await order.may_answer(copy, 60)
        done.append(f"{copy} is answered")

    async def main() -> None:
        order = Order(LATE)
        first = asyncio.ensure_future(write(order, 2))
        await asyncio.sleep(0)
        assert not await order.may_write(3)
        await asyncio.gather(first, write(order, 1))
        assert await order.may_write(3)

    asyncio.run(main())
    assert done == ["1 writes", "2 writes", "2 is answered", "1 is answered"]


def test_held_reply_times_out_or_is_released() -> None:
    async def main() -> None:
        order = Order(LATE)
        assert await order.may_write(1) and order.consume_write(1)
        assert not await order.may_answer(1, 0)
        order.release()
        assert await order.may_answer(1, 0)

    asyncio.run(main())
