"""Checkpoint a native search to a file while it runs, and resume from that file later."""

import hashlib
import json
from collections.abc import Callable
from pathlib import Path

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.base.signals import intercept_interrupts
from oneleader.modelcheck.evidence.outcome import Limits, Outcome, Progress, Status
from oneleader.modelcheck.native.bindings.engine import Explorer, NativeSearch, compile_model
from oneleader.modelcheck.native.generation.emit import ModelSource
from oneleader.modelcheck.native.source import declare_functions, read_c_source

SUFFIX = ".search"
HEADER = json.dumps({"format": "oneleader-search", "version": 1})
CHECKPOINT_INTERVAL_SECONDS = 300.0
"""The number of seconds between checkpoints. A checkpoint is written only at the end of a BFS level."""
RESUMED_REMARK = "resumed from depth"
RESTARTED_REMARK = (
    "restarted from scratch: a checkpoint made with --disk or --on cannot be used without them, and vice versa"
)
DAMAGED, TOO_LARGE = 1, 2


class CheckpointError(Exception):
    """A checkpoint cannot be written or read."""


def get_checkpoint_path(emitted: ModelSource, folder: Path) -> Path:
    """Return the path of a model's checkpoint.

    It is named after a hash of the C source, which determines the states.
    """
    return folder / (hashlib.sha256(emitted.text.encode()).hexdigest()[:32] + SUFFIX)


def add_checkpointing(emitted: ModelSource) -> ModelSource:
    return emitted.extend(read_c_source("checkpoint.c"))


def compile_with_checkpoints(emitted: ModelSource, run: RunContext = DEFAULT_RUN) -> Explorer:
    """Compile an explorer that supports checkpoints. Raises BuildError."""
    explorer = compile_model(add_checkpointing(emitted), run=run)
    declare_functions(explorer.core, "checkpoint.c")
    return explorer


class CheckpointedSearch(NativeSearch):
    """A search that resumes from its checkpoint in `folder`, if there is one.

    The constructor raises CheckpointError if the checkpoint cannot be loaded.
    """

    def __init__(
        self, explorer: Explorer, limits: Limits, folder: Path, every: float = CHECKPOINT_INTERVAL_SECONDS
    ) -> None:
        super().__init__(explorer, limits)
        self.file = get_checkpoint_path(explorer.emitted, folder)
        self._c_strings = str(self.file).encode(), HEADER.encode()  # The C code keeps pointers to these.
        explorer.core.search_kept_in(self._search, *self._c_strings, every)
        self.resumed_from: Progress | None = None
        if self.file.exists():
            try:
                self._load_checkpoint()
            except CheckpointError:
                explorer.core.search_free(self._search)
                raise
            self.resumed_from = self.progress()
            self.resume_remarks = (f"{RESUMED_REMARK} {self.resumed_from.depth}",)

    def _load_checkpoint(self) -> None:
        with self.file.open("rb") as file:
            header = file.readline(200)
        result = DAMAGED
        if header == HEADER.encode() + b"\n":
            result = self.explorer.core.search_read(self._search, self._c_strings[0], len(header))
        if result == TOO_LARGE:
            raise CheckpointError(f"the states in {self.file} do not fit in memory; raise --memory")
        if result:
            raise CheckpointError(f"{self.file} is corrupt; delete it to start from scratch")

    def run(self, watch: Callable[[Progress], None] | None = None, every: float = 0.2) -> Outcome:
        """Run the search, and save a checkpoint if it ends early."""
        outcome = super().run(watch, every)
        if outcome.status in (Status.MEMORY, Status.TIME, Status.CANCELLED, Status.DEPTH):
            with intercept_interrupts(lambda: None):
                is_saved = self.explorer.core.search_keep(self._search)
            self.remarks += (
                f"a checkpoint is saved in {self.file}"
                if is_saved
                else f"the checkpoint could not be saved to {self.file}",
            )
        return outcome
