"""A search for an invariant goes on where its time has ended."""

from itertools import count

import pytest

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.result_cache import open_result_cache
from oneleader.modelcheck.proof.invariants.common import backward_search
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.invariants.common.backward_search_support import ELECTION
from tests.modelcheck.proof.invariants.relational.kept_value import TEXT

pytestmark = pytest.mark.slow


class InterruptionError(Exception):
    """As BudgetExceededError, after which something else would be tried."""


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@pytest.mark.parametrize("text", [ELECTION, TEXT], ids=["templates", "frames"])
def test_repeatedly_interrupted_search_finishes_by_resuming(text, tmp_path, monkeypatch, request):
    if text == ELECTION:
        request.getfixturevalue("templates_only")
    protocol, show = check(Source("spec.elect", text))[0], backward_search.BackwardSearch._show

    def some(*given):
        if next(shown) == 12:
            raise InterruptionError
        return show(*given)

    monkeypatch.setattr(backward_search.BackwardSearch, "_show", some)
    for tries in range(20):
        shown = count()
        try:
            with open_result_cache(tmp_path / "pieces", b"") as cache:
                assert prove(
                    protocol, ProofOptions((3,), seconds=120.0, search_seconds=3600.0), RunContext(cache=cache)
                ).proved
        except InterruptionError:
            continue
        assert tries
        assert not cache.write_error
        return
    pytest.fail("it does not get on")
