"""Prove the runtime's guarantees for a test, which must not mistake a timeout for a broken obligation."""

from unittest.mock import patch

from oneleader.modelcheck.proof.search.guarantees import houdini, prove
from oneleader.modelcheck.proof.trusted.runtime_models import confirmation
from oneleader.modelcheck.proof.trusted.solvers import z3_answers


def decide_guarantees(protocol):
    """Return the result for each guarantee. An unmet one needs a `sat` answer, or a refusal that no query decides."""
    gaps, asked, refuted = {}, set(), set()
    iter_gaps = confirmation.iter_gaps

    def record_gaps(pool, queries, seconds):
        gaps.update((query.file.text, query.gaps) for query in queries)
        asked.update(gap.text for query in queries for gap in query.gaps)
        return iter_gaps(pool, queries, seconds)

    def record_answers(text, *options):
        responses = z3_answers(text, *options)
        refuted.update(gap.text for gap, (answer, _) in zip(gaps[text], responses, strict=True) if answer == "sat")
        return responses

    with (
        patch.object(houdini, "iter_gaps", record_gaps),
        patch.multiple(confirmation, iter_gaps=record_gaps, z3_answers=record_answers),
        patch.object(prove, "_check_spec", prove._check_spec.__wrapped__),
    ):
        results = prove.prove_guarantees(protocol, with_models=False)
    reasons = {result.unmet for result in results} | {result.loss.text for result in results if result.loss}
    assert reasons & asked <= refuted, f"not refuted: {reasons - refuted}"
    return {result.guarantee: result for result in results}
