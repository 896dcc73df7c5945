"""Compare a model with partial-order reduction with the reference semantics.

A stored state must report the hits of every state that it represents. Each successor of such a state must be covered by
the stored state or by one of its successors. `native.partial_order` defines these terms.
"""

from collections.abc import Callable, Hashable, Iterable, Iterator, Sequence
from contextlib import contextmanager
from operator import le

from oneleader.modelcheck.compilation_check.comparison import iter_targets
from oneleader.modelcheck.compilation_check.compiled import join_words
from oneleader.modelcheck.compilation_check.plain import PlainComparison
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.native.bindings.probe import Observation
from oneleader.modelcheck.native.generation.partial_order import TOO_MUCH
from oneleader.modelcheck.native.partial_order.local_states import Choices, open_choice_reader
from oneleader.modelcheck.native.states.packing import pack_rows
from oneleader.modelcheck.native.states.state_layout import Layout
from oneleader.modelcheck.semantics.model import State, Successor

COMBINATIONS = 3
"""The number of represented states in which the properties are evaluated when a stored state is screened."""
WHERE = "in a state that this one represents"


class PartialOrderComparison(PlainComparison):
    """The comparison for a search with partial-order reduction. Symmetry is off, so processes keep their names."""

    def __init__(self, explorer: Explorer) -> None:
        super().__init__(explorer)
        layout = explorer.emitted.layout
        self._local_masks = list(_iter_masks(layout, of_messages=False))
        self._message_mask = sum(_iter_masks(layout, of_messages=True))
        self._choices: dict[Words, Choices | None] = {}
        self._examples: dict[str, Words] = {}
        self._read_choices: Callable[[Words], Choices | None]

    @contextmanager
    def open(self) -> Iterator[None]:
        with super().open(), open_choice_reader(self.explorer) as self._read_choices:
            try:
                self.explorer.core.probe_set_symmetric(0)
                yield
            finally:
                self.explorer.core.probe_set_symmetric(1)

    def compare_start(self) -> None:
        self.require_start(self._is_covered(self.start, self.explorer.successors(None)))

    def observe(self, words: Words) -> Observation | None:
        found = super().observe(words)
        return None if self._get_choices(words) is None or found is None or TOO_MUCH.name in found.step_hits else found

    def screen(self, state: State) -> Iterable[Hashable]:
        source = self.reduce(state)
        if (found := self.observe(source)) is None:
            return ()
        here = self.find_state_hits(self.model, state)
        others = {self._draw_represented(source) for _ in range(COMBINATIONS)}
        # A random combination rarely hits a property that needs several processes in particular states.
        others |= {self._imitate(source, self._examples[name]) for name in self._examples.keys() - found.step_hits}
        others.discard(source)
        self._examples |= dict.fromkeys(here, source)
        hits = here.union(*(self.find_state_hits(self.model, self.decode(words)) for words in others))
        self.require_same_hits(state, hits, hits & found.step_hits, WHERE)
        return (*sorted(found.covered), *((name, name in here) for name in sorted(found.step_hits)))

    def compare(self, state: State) -> Sequence[Successor]:
        source = self.reduce(state)
        if (found := self.observe(source)) is None:
            return ()
        steps: list[Successor] = []
        for origin in dict.fromkeys((self.decode(self._draw_represented(source)), state)):
            steps = self.take_steps(self.model, origin)
            hits = self.find_step_hits(self.model, origin, steps)
            self.require_same_hits(state, hits, hits & found.step_hits, WHERE)
            for step, after in iter_targets(steps):
                if after != origin and not self._is_covered(after, (source, *found.successors)):
                    raise self.report_lost_step(origin, step)
        return steps

    def _get_choices(self, stored: Words) -> Choices | None:
        if stored not in self._choices:
            choices = self._read_choices(stored)
            self._choices[stored] = None if self.has_overflowed() else choices
            count = self.explorer.core.search_most_local_states() if choices is None else sum(map(len, choices))
            self.work += 1 + count // 5
        return self._choices[stored]

    def _draw_represented(self, stored: Words) -> Words:
        bits = join_words(stored)
        for mask, own in zip(self._local_masks, self._get_choices(stored) or (), strict=False):
            bits = bits & ~mask | self.rng.choice(sorted(own))
        return self.split_bits(bits)

    def _imitate(self, stored: Words, example: Words) -> Words:
        """Return the represented state in which as many processes as possible are as in `example`."""
        bits, wanted = join_words(stored), join_words(example)
        for mask, own in zip(self._local_masks, self._get_choices(stored) or (), strict=False):
            if wanted & mask in own:
                bits = bits & ~mask | wanted & mask
        return self.split_bits(bits)

    def _is_covered(self, state: State, candidates: Iterable[Words]) -> bool:
        bits = join_words(self.reduce(state))
        for stored in candidates:
            if bits & self._message_mask & ~join_words(stored):
                continue
            if (choices := self._get_choices(stored)) is None:
                return True  # The search would abandon the reduction.
            has_processes = all(bits & mask in own for mask, own in zip(self._local_masks, choices, strict=False))
            if has_processes and (not state.spent or all(map(le, self.decode(stored).spent, state.spent))):
                return True
        return False


def _iter_masks(layout: Layout, *, of_messages: bool) -> Iterator[int]:
    """Yield for each process the bits of a packed state that hold its sent messages, or else all its other bits."""
    nothing = join_words(pack_rows(layout, [0] * layout.row_words))
    for row, offset, size in zip(layout.rows, layout.offsets, layout.model.sizes, strict=False):
        own = [0] * row.words
        for name, block in row.blocks.items():
            for cell in range(block.count) if name.startswith("sent_") == of_messages else ():
                block.put(own, cell, -1)
        for number in range(size):
            rows = [0] * (offset + number * row.words) + own
            yield join_words(pack_rows(layout, rows + [0] * (layout.row_words - len(rows)))) ^ nothing
