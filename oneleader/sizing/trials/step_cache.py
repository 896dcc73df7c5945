"""Compute the steps of generated code for `cluster.c`, which asks for each pair of a state and an event only once."""

from array import array
from collections.abc import Hashable, Mapping
from typing import Any, assert_never

import msgspec

from oneleader.runtime.protocol.process import Everyone, Name, Process
from oneleader.runtime.protocol.steps import Impossible, Reset, Send, Step, Stop
from oneleader.runtime.protocol.wire import Letter, NumberTooLargeError, codec_of, fields_of

# These constants are repeated in cluster.c.
MAX_TIMERS, NONE = 8, -1
QUORUM_TEST, START, RESTART, FIRST_TIMEOUT = range(4)
SEND, SEND_ACKNOWLEDGEMENT, RESET, STOP = range(4)
FAILS, DISABLED, LEADS, WRITES, IGNORED, ONLY_REPLIES, ACKNOWLEDGED, CHANGES_MEMBERS, IS_QUORUM = (
    1 << bit for bit in range(9)
)


class Numbering[KeyT: Hashable]:
    """Consecutive numbers for values, in the order of their first use."""

    def __init__(self, first: int = 0) -> None:
        self._first = first
        self._numbers: dict[KeyT, int] = {}
        self._values: list[KeyT] = []

    def add(self, value: KeyT) -> int:
        """Return the number of `value`, which may be new."""
        number = self._numbers.setdefault(value, len(self._values))
        if number == len(self._values):
            self._values.append(value)
        return self._first + number

    def get(self, number: int) -> KeyT:
        return self._values[number - self._first]


class StepCache:
    """The steps of the processes of one cluster, each encoded as a `Step` of `cluster.c`."""

    def __init__(self, processes: Mapping[Name, Process[Any, Any]], everyone: Everyone) -> None:
        self.processes = processes
        self.names = tuple(processes)
        self.indices = {name: index for index, name in enumerate(processes)}
        self.timers = {name: tuple(process.timers) for name, process in processes.items()}
        self.states = Numbering[tuple[Name, Any]]()
        self.events = Numbering[Any](FIRST_TIMEOUT + MAX_TIMERS)
        """Messages, and the names of inputs and actions."""
        self.initial_states = [self.states.add((name, processes[name].initial(everyone))) for name in processes]
        self.everyone = everyone
        self._encoders = {name: (codec_of(own).encode, fields_of(own).encode) for name, own in processes.items()}
        self._records: list[array[int]] = []

    def __len__(self) -> int:
        return len(self._records)

    def compute_step(self, state: int, event: int, argument: int) -> int:
        """Return the address of a step. `argument` is the index of the sender, or the bit set of a quorum test."""
        try:
            record = array("q", self._take_step(*self.states.get(state), event, argument))
        except Impossible, NumberTooLargeError, OverflowError:
            record = array("q", (FAILS, 0, 0, 0))
        self._records.append(record)
        return record.buffer_info()[0]

    def _take_step(self, name: Name, state: Any, event: int, argument: int) -> list[int]:
        process, everyone, me = self.processes[name], self.everyone, name.number
        confirmation = process.confirmation
        if event == QUORUM_TEST:
            numbers = frozenset(number for number in range(argument.bit_length()) if argument >> number & 1)
            return [IS_QUORUM * (confirmation is not None and confirmation.holds(everyone, numbers, state)), 0, 0, 0]
        if event == RESTART:
            durable = {variable: getattr(state, variable) for variable in process.durable}
            state = process.restarted(everyone, msgspec.structs.replace(process.initial(everyone), **durable))
        if event in (START, RESTART):
            return self._encode(name, state, process.start(me, everyone, state))
        if event < FIRST_TIMEOUT + MAX_TIMERS:
            timer = self.timers[name][event - FIRST_TIMEOUT]
            return self._encode(name, state, process.timeout(me, everyone, state, timer))
        message = self.events.get(event)
        if argument == NONE:
            step = (process.inputs.get(message) or process.actions[message])(me, everyone, state)
            record = [DISABLED, 0, 0, 0] if step is None else self._encode(name, state, step)
            # Whether a leader may change the members depends on its lease, in a way that cluster.c does not know.
            return [FAILS, 0, 0, 0] if record[0] & CHANGES_MEMBERS else record
        sender, tag = self.names[argument], message.__struct_config__.tag
        if process.receives.get(tag) != sender.kind:
            return [DISABLED, 0, 0, 0]
        record = self._encode(name, state, process.receive(me, everyone, state, sender.number, message), sender)
        record[0] |= ACKNOWLEDGED * (confirmation is not None and tag == confirmation.message)
        return record

    def _encode(self, name: Name, before: Any, step: Step[Any, Any], sender: Name | None = None) -> list[int]:
        process, (after, effects) = self.processes[name], step
        encode_letter, encode_value = self._encoders[name]
        acknowledgement = None if process.confirmation is None else process.confirmation.message
        token = process.leader(name.number, self.everyone, after)
        flags = LEADS * (token is not None)
        if sender is not None:
            flags |= ONLY_REPLIES | IGNORED * (not effects and after == before)
        if process.founders is not None and getattr(before, process.founders) != getattr(after, process.founders):
            flags |= CHANGES_MEMBERS
        for variable in process.durable:
            if (value := getattr(after, variable)) != getattr(before, variable):
                encode_value(value)  # raises if a number is too large, as does `encode_letter`
                flags |= WRITES
        timers = self.timers[name]
        words: list[int] = []
        for effect in effects:
            match effect:
                case Send(kind, number, message):
                    encode_letter(Letter(0, 0, message))
                    receiver = Name(kind, number)
                    flags &= ~ONLY_REPLIES if receiver != sender else flags
                    acknowledges = receiver == sender and message.__struct_config__.tag == acknowledgement
                    how = SEND_ACKNOWLEDGEMENT if acknowledges else SEND
                    words += how, self.indices[receiver], self.events.add(message)
                case Reset(timer, since):
                    words += RESET, timers.index(timer), NONE if since is None else timers.index(since)
                case Stop(timer):
                    words += STOP, timers.index(timer), NONE
                case _:
                    assert_never(effect)
        return [flags, self.states.add((name, after)), token or 0, len(effects), *words]
