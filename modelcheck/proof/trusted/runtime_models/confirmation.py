"""Solve the obligations of the runtime's guarantees, and confirm the results that a search reports."""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.base.signals import defer_interrupts
from oneleader.modelcheck.proof.trusted.encoding_check.check import check_encoding
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import Gap, Query, UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import (
    Guarantee,
    GuaranteeResult,
    build_general_obligations,
    build_spec_queries,
    is_compatible,
)
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import list_fixed_sizes, make_setting
from oneleader.modelcheck.proof.trusted.solvers import UNSAT, Z3Pool, open_z3_pool, z3_answers
from oneleader.spec.protocol import ElapsedTicks, IsPaused, Protocol
from oneleader.spec.traversal import walk_with_callees

SECONDS = 60.0
"""The time limit of a query that is expected to have an answer, in CPU seconds."""
INCOMPATIBLE = "the proof of one leader at a time covers nodes that rejoin"


def confirm_guarantees(
    pool: Z3Pool, protocol: Protocol, found: Iterable[GuaranteeResult]
) -> tuple[GuaranteeResult, ...]:
    """Solve the spec's obligations for each guarantee that a search has found, and withdraw it unless they all hold.

    A generated node acts on these results without a certificate, so they must not depend on the search being correct.
    """
    results = {result.guarantee: _confirm(pool, protocol, result) for result in found}
    bases = {guarantee: result.basis for guarantee, result in results.items() if not result.unmet}
    if len(bases) == len(Guarantee) and not is_compatible(bases[Guarantee.EXCLUSIVE], bases[Guarantee.REJOIN]):
        results[Guarantee.REJOIN] = replace(results[Guarantee.REJOIN], unmet=INCOMPATIBLE)
    return tuple(results.values())


def _confirm(pool: Z3Pool, protocol: Protocol, result: GuaranteeResult) -> GuaranteeResult:
    if result.unmet:
        return result
    try:
        queries = build_spec_queries(protocol, result.guarantee, result.largest, result.basis)
        gap = next(iter_gaps(pool, queries, SECONDS), None)
    except UnmetError as problem:
        gap = problem.gap
    if gap is not None:
        return replace(result, unmet=gap.text, line=gap.line, remedy=gap.remedy)
    check_guarantee_encoding(protocol, result.largest)
    return result


def check_guarantee_encoding(protocol: Protocol, largest: int | None) -> set[Skip]:
    """Run the encoding check on the steps that a proved guarantee is about. Raises SourceMismatchError."""
    protocol = _drop_clock_readers(protocol)
    steps = replace(protocol, properties=())  # Expanding a property for a larger size can take a minute.
    skips = set[Skip]()
    for size in (None,) if largest is None else list_fixed_sizes(protocol):
        skips |= check_encoding(
            replace(make_setting(protocol, size), protocol=protocol if size in (None, 2) else steps)
        )
    return skips


def _drop_clock_readers(protocol: Protocol) -> Protocol:
    """Remove the properties and definitions about time, because the setting of a guarantee has no clocks."""

    def is_untimed(item: object) -> bool:
        return not any(isinstance(node, ElapsedTicks | IsPaused) for node in walk_with_callees(protocol, item))

    properties, definitions = filter(is_untimed, protocol.properties), filter(is_untimed, protocol.definitions)
    return replace(protocol, properties=tuple(properties), definitions=tuple(definitions))


def iter_gaps(pool: Z3Pool, queries: Sequence[Query], seconds: float) -> Iterator[Gap]:
    """Yield the gap of each goal that is not proved, in order. Closing the iterator cancels the remaining queries."""
    futures = [pool.submit(z3_answers, query.file.text, seconds, True) for query in queries]
    try:
        for query, future in zip(queries, futures, strict=True):
            answers = [answer for answer, _ in pool.run.wait(future)]
            answers += ["no answer"] * (len(query.gaps) - len(answers))
            yield from (gap for gap, answer in zip(query.gaps, answers, strict=True) if answer != UNSAT)
    finally:
        with defer_interrupts():
            for future in futures:
                future.cancel()


def prove_models(protocol: Protocol, result: GuaranteeResult, jobs: int | None) -> GuaranteeResult:
    files = build_general_obligations(protocol, result.guarantee)
    with open_z3_pool(make_plain_run(jobs)) as pool:
        gap = next(iter_gaps(pool, [Query(file, tuple(map(Gap, file.goals))) for file in files], SECONDS), None)
    return result if gap is None else replace(result, unmet=gap.text)
