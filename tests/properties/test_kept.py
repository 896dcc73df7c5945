"""Searches of random protocols that are interrupted and resumed."""

from dataclasses import replace
from pathlib import Path
from tempfile import TemporaryDirectory

import pytest
from hypothesis import given, settings

from oneleader.modelcheck.analysis.reductions import compute_reductions
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.native.bindings.checkpoint import CheckpointedSearch, compile_with_checkpoints
from oneleader.modelcheck.native.bindings.engine import NativeSearch
from oneleader.modelcheck.native.generation.emit import emit
from tests.compiler import needs_compiler
from tests.properties.engines_support import drawn
from tests.properties.protocols import Explored, models
from tests.support.profiles import examples

pytestmark = pytest.mark.usefixtures("quickly_compiled")


@needs_compiler
@settings(drawn, max_examples=examples(6))
@given(models())
def test_resumed_search_matches_uninterrupted_search(found: Explored) -> None:
    explorer = compile_with_checkpoints(emit(found.model, compute_reductions(found.model)))
    with NativeSearch(explorer, Limits()) as search:
        whole = search.run()
    with TemporaryDirectory() as folder:
        for depth in (1, 2, 4, None):
            with CheckpointedSearch(explorer, Limits(threads=2, max_depth=depth), Path(folder)) as search:
                last = search.run()
    assert replace(last, seconds=0, bytes=0) == replace(whole, seconds=0, bytes=0)
