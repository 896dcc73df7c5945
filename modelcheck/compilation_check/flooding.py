"""Compare a flooded model with the reference semantics of the real one.

Each sampled state is flooded before the compiled code sees it. That code must still report the violations of the real
state and cover its successors, which tests the argument in `analysis.flooding` together with the other reductions.
"""

from oneleader.modelcheck.compilation_check.compiled import join_words
from oneleader.modelcheck.compilation_check.partial_order import PartialOrderComparison
from oneleader.modelcheck.native.bindings.engine import Explorer, Words
from oneleader.modelcheck.semantics.model import State


class FloodingComparison(PartialOrderComparison):
    """The comparison for a search that starts with more messages than the real model."""

    def __init__(self, explorer: Explorer) -> None:
        super().__init__(explorer)
        self._flood = join_words(explorer.emitted.program.start) & self._message_mask

    def reduce(self, state: State) -> Words:
        return self.explorer.canonicalise(self.split_bits(join_words(self.encode(state)) | self._flood))
