"""Torn, reordered and damaged writes of the copies, at any alignment with the disk's sectors."""

from random import Random

import pytest

from oneleader.runtime.persistence.copies import FRAME_BYTES, choose_layout, encode_fields, recover_fields
from oneleader.runtime.persistence.rows import CorruptRowsError
from tests.runtime.persistence.disk import SECTOR

STATES = [{"term": Random(number).randbytes(1500), "": b""} for number in range(4)]
LAYOUT = choose_layout(encode_fields(STATES[0]))
SHIFTS = [0, 1, 4, 127, 129, 300, 511]
"""Positions of the first copy within its sector."""


def write_states(last: int) -> bytes:
    """Return the copies after the write with the number `last`."""
    data = bytearray(LAYOUT.build_all(encode_fields(STATES[1])))
    for number in range(2, last + 1):
        for offset in LAYOUT.list_offsets(number):
            data[offset : offset + LAYOUT.copy_bytes] = LAYOUT.build_copy(number, encode_fields(STATES[number]))
    return bytes(data)


def split_into_sectors(data: bytes, shift: int) -> list[bytes]:
    return [data[max(0, start) : start + SECTOR] for start in range(-shift, len(data), SECTOR)]


def flip(data: bytes, *positions: int) -> bytes:
    damaged = bytearray(data)
    for position in positions:
        damaged[position] ^= 1
    return bytes(damaged)


@pytest.mark.parametrize("shift", SHIFTS)
@pytest.mark.parametrize("number", [2, 3])
def test_any_subset_of_written_sectors_gives_the_old_or_the_new_state(number: int, shift: int) -> None:
    random = Random(shift)
    old, new = (split_into_sectors(write_states(last), shift) for last in (number - 1, number))
    for probability in (0.1, 0.5, 0.9):
        for _ in range(20):
            sectors = [pair[random.random() < probability] for pair in zip(old, new, strict=True)]
            assert recover_fields(b"".join(sectors)) in STATES[number - 1 : number + 1]


@pytest.mark.parametrize("shift", SHIFTS)
def test_write_that_misses_one_sector_of_each_copy_is_not_taken_for_damage(shift: int) -> None:
    old, new = (split_into_sectors(write_states(last), shift) for last in (2, 3))
    changed = [index for index in range(len(new)) if old[index] != new[index]]
    half = len(changed) // 2
    for first in changed[:half]:
        for second in changed[half:]:
            sectors = [old[index] if index in (first, second) else new[index] for index in range(len(new))]
            assert recover_fields(b"".join(sectors)) in STATES[2:]


def test_one_lost_or_destroyed_sector_does_not_lose_a_completed_write() -> None:
    old, new = (split_into_sectors(write_states(last), 4) for last in (2, 3))
    for index, sector in enumerate(new):
        for replacement in (old[index], bytes(len(sector))):
            assert recover_fields(b"".join([*new[:index], replacement, *new[index + 1 :]])) == STATES[3]


@pytest.mark.parametrize("number", [2, 3])
def test_damage_to_both_latest_copies_does_not_bring_back_the_previous_state(number: int) -> None:
    data = write_states(number)
    first, second = LAYOUT.list_offsets(number)
    for position in range(FRAME_BYTES, LAYOUT.copy_bytes - FRAME_BYTES, 131):
        with pytest.raises(CorruptRowsError):
            recover_fields(flip(data, first + position, second + position))
    zeroed = bytearray(data)
    for offset in (first, second):
        zeroed[offset : offset + LAYOUT.copy_bytes] = bytes(LAYOUT.copy_bytes)
    with pytest.raises(CorruptRowsError):
        recover_fields(bytes(zeroed))


@pytest.mark.parametrize("data", [None, 7, b"", write_states(2)[:-1], bytes(len(write_states(2)))], ids=range(5))
def test_malformed_copies_are_rejected(data: object) -> None:
    with pytest.raises(CorruptRowsError):
        recover_fields(data)
