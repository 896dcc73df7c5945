"""Hash compaction gives the same search in less memory, and omits states at the reported rate."""

from dataclasses import replace
from pathlib import Path

import pytest

from oneleader.modelcheck.analysis.reductions import Reductions
from oneleader.modelcheck.evidence.outcome import Limits, Status, describe_probability
from oneleader.modelcheck.native.bindings.checkpoint import compile_with_checkpoints
from oneleader.modelcheck.native.bindings.engine import NativeSearch, build_explorer
from oneleader.modelcheck.native.generation.emit import emit
from oneleader.modelcheck.native.states import fingerprints
from tests.compiler import needs_compiler
from tests.modelcheck.native import models
from tests.modelcheck.native.bindings.checkpoint_support import figures, run_checkpointed, whole

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

MODEL = models.model(models.VOTING, (3,), {"term": 2})


def test_fingerprint_search_matches_exact_in_less_memory(tmp_path: Path) -> None:
    native, exact = (
        compile_with_checkpoints(emit(MODEL, Reductions(fingerprints=1))),
        whole(build_explorer(MODEL, Reductions())),
    )
    assert native.emitted.layout.words > 1
    with NativeSearch(native, Limits(threads=2)) as search:
        outcome = search.run()
        assert all(search.trace(hit) for hit in outcome.hits)
    assert figures(outcome) == figures(exact)
    assert whole(native).bytes < exact.bytes
    assert run_checkpointed(native, tmp_path, Limits(max_depth=7)).status is Status.DEPTH
    assert figures(run_checkpointed(native, tmp_path, Limits())) == figures(exact)


def test_omission_rate_respects_collision_probability_bound(monkeypatch: pytest.MonkeyPatch) -> None:
    """With so few bits that it can be seen."""
    exact = whole(build_explorer(MODEL, Reductions())).states
    monkeypatch.setattr(fingerprints, "FINGERPRINT_BITS", 2 * exact.bit_length())
    searches = [whole(build_explorer(MODEL, replace(Reductions(), fingerprints=seed))) for seed in range(40)]
    assert 0 < sum(one.states < exact for one in searches) <= 1.5 * 40 * fingerprints.bound_collision_probability(exact)


@pytest.mark.parametrize(
    ("chance", "said"), [(1.0, "1"), (0.3, "3"), (1 / 1299.5, "1,200"), (2.9e-10, "3,400,000,000")]
)
def test_describe_probability_rounds_conservatively(chance: float, said: str) -> None:
    assert describe_probability(chance) == f"the probability is at most 1 in {said}"
