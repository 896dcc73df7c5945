"""What the comparisons of all compiled models share: packing states, and matching their successors."""

import sys
from array import array
from collections.abc import Iterable, Iterator, Sequence
from contextlib import contextmanager
from dataclasses import replace

from oneleader.modelcheck.compilation_check.comparison import Comparison, DifferenceError, get_start
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.native.source import declare_functions
from oneleader.modelcheck.semantics.model import Link, Packet, ProcessState, State


class CompiledComparison(Comparison):
    """A comparison with a compiled model. `model` has the bounds that apply while faults occur."""

    def __init__(self, explorer: Explorer) -> None:
        model = explorer.model
        faulty = replace(model, caps=model.faulty_caps, channel=model.lower_channel or model.channel)
        super().__init__(faulty, explorer.reductions.armed)
        self.explorer = explorer
        self.start = get_start(model)
        self._width = explorer.emitted.layout.words
        self._bits_of_cores: dict[State, int] = {}
        self._bits_of_processes: dict[tuple[int, int, ProcessState], int] = {}
        self._bits_of_messages: dict[Packet | Link, int] = {}

    def check(self, budget: int, first: Sequence[State] = ()) -> None:
        """Compare the initial state, and then call `run` if there is a budget. Raises DifferenceError."""
        core = self.explorer.core
        declare_functions(core, "probe.c")
        had_overflow = core.probe_swap_overflow(0)
        try:
            with self.open():
                self.compare_start()
                if budget:
                    self.run(budget, first)
        finally:
            core.probe_swap_overflow(had_overflow)

    @contextmanager
    def open(self) -> Iterator[None]:
        """Hold the native resources of the comparison."""
        yield

    def compare_start(self) -> None:
        """Raise DifferenceError unless a search starts in the initial state."""
        self.require_start(self.explorer.successors(None) == [self.explorer.canonicalise(self.encode(self.start))])

    def require_start(self, is_same: bool) -> None:
        self.require_storable(self.start)
        if not is_same:
            raise DifferenceError(self.start, "this initial state", "another one")

    def has_overflowed(self) -> bool:
        """Return whether a number has overflowed since the last call. A search would then give no verdict either."""
        return bool(self.explorer.core.probe_swap_overflow(0))

    def encode(self, state: State) -> Words:
        """Pack a state. Its parts occupy disjoint bits, and most of them recur, so each is packed only once."""
        # A step from an unreachable state can give a token that no run has. The compiled code does not record it.
        led = frozenset(entry for entry in state.led if 0 <= entry[1] <= self.explorer.model.caps.token)
        core = State(state.processes, frozenset(), frozenset(), state.sides, state.spent, led)
        if (core_bits := self._bits_of_cores.get(core)) is None:
            core_bits = self._bits_of_cores[core] = self._pack_core(core)
        bits = core_bits
        parts: Iterable[Packet | Link] = state.packets or state.links
        for part in parts:
            if (own := self._bits_of_messages.get(part)) is None:
                if isinstance(part, Link):
                    alone = core._replace(links=frozenset((part,)))
                else:
                    alone = core._replace(packets=frozenset((part,)))
                own = self._bits_of_messages[part] = self._pack(alone) ^ core_bits
            bits |= own
        self.work += 1
        return self.split_bits(bits)

    def _pack_core(self, core: State) -> int:
        """Pack a state without messages, as the initial processes and the bits in which each process differs."""
        initial = self.start.processes
        base = core._replace(processes=initial)
        if (base_bits := self._bits_of_cores.get(base)) is None:
            base_bits = self._bits_of_cores[base] = self._pack(base)
        bits = base_bits
        for kind, group in enumerate(core.processes):
            for number, process in enumerate(group):
                if (own := self._bits_of_processes.get((kind, number, process))) is None:
                    changed = (*initial[kind][:number], process, *initial[kind][number + 1 :])
                    alone = base._replace(processes=(*initial[:kind], changed, *initial[kind + 1 :]))
                    own = self._bits_of_processes[kind, number, process] = self._pack(alone) ^ base_bits
                bits ^= own
        return bits

    def _pack(self, state: State) -> int:
        self.work += 2
        try:
            return join_words(self.explorer.encode(state))
        except AssertionError, LookupError, ValueError:
            raise DifferenceError(state, "this state", "no way to store it") from None

    def decode(self, words: Words) -> State:
        self.work += 3 + 2 * self._width
        return self.explorer.decode(words)

    def split_bits(self, bits: int) -> Words:
        return tuple(array("Q", bits.to_bytes(8 * self._width, sys.byteorder)))

    def require_storable(self, state: State) -> None:
        """Raise DifferenceError if packing loses a part of a state."""
        if (stored := self.decode(self.encode(state))) != state:
            raise DifferenceError(state, "this state", f"another one ({self.describe_change(state, stored)})")

    def is_idle(self, source: Words, target: Words) -> bool:
        """Return whether a step at most uses up a fault. Dead variables and messages decide whether that happens."""
        if source == target:
            return True
        before, after = self.decode(source), self.decode(target)
        return sum(after.spent) > sum(before.spent) and after._replace(spent=before.spent) == before

    def report_invented_step(self, state: State, source: Words, target: Words) -> DifferenceError:
        change = self.describe_change(self.decode(source), self.decode(target))
        return DifferenceError(state, "no step with this result", f"a step ({change}, up to the names of processes)")


def join_words(words: Sequence[int]) -> int:
    """Return a packed state as one number."""
    return int.from_bytes(array("Q", words).tobytes(), sys.byteorder)
