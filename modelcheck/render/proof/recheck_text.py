"""Format the result of `recheck` as lines of text."""

from collections.abc import Callable, Iterator
from functools import partial

from oneleader.modelcheck.base.words import COLUMNS, count, format_section
from oneleader.modelcheck.proof.trusted.answers import HOLDS, NOT_CONFIRMED, WRONG
from oneleader.modelcheck.proof.trusted.certificate.recheck import CertificateVerdict, CertifiedClaims, recheck_answer
from oneleader.modelcheck.proof.trusted.encoding_check.skips import describe_skips
from oneleader.modelcheck.render.labels import (
    describe_property,
    name_property,
)
from oneleader.modelcheck.render.proof.wording import (
    NEEDS_CHECK,
    PARTITIONS,
    describe_guarantees,
    join_sizes,
    list_recovery,
)
from oneleader.spec.formatting.render import sanitize_line
from oneleader.spec.protocol import LIVENESS_KINDS, PropertyKind

MAX_PROBLEMS = 20
"""The number of problems of a certificate that are listed."""
NOTHING_CHECKED = "The certificate was rejected before any obligation was checked."
FOR_OTHER_SPEC = "the certificate is for another spec, and was not verified"
RECHECK_VERDICTS = {
    HOLDS: "the certificate holds",
    WRONG: "the certificate does NOT hold",
    NOT_CONFIRMED: "the certificate is not confirmed",
}


def describe_recheck(result: CertificateVerdict, seconds: float, width: int = COLUMNS) -> Iterator[str]:
    """Describe the verification of a certificate, and end with the verdict."""
    counted = result.counted
    yield f"{result.protocol} (spec {result.spec_sha256[:12]})"
    spec = result.spec
    describe = name_property if spec is None else partial(describe_property, spec)
    for claim in result.claims:
        yield from format_section("Claims", map(sanitize_line, _list_claim(claim, describe)), width)
    recovery = list_recovery(result.recovery, describe)
    yield from format_section("Recovery", map(sanitize_line, recovery), width)
    yield from format_section("At run time", describe_guarantees(result.guarantees), width)
    timing = (line for claim in result.claims for line in claim.time)
    partitions = [PARTITIONS] if result.holds and result.claims and result.covers_partitions else []
    yield from format_section("Assumptions", [result.assumptions, *partitions, *timing, *result.trusted], width)
    yield from format_section("Not claimed", _list_unclaimed(result), width)
    obligations, sat_proofs = count(counted.obligations, "obligation"), count(counted.refutations, "SAT proof")
    refutations = f"Oneleader's own checker verified {sat_proofs} step by step (DRUP format)."
    method = [
        f"{result.solver} checked {obligations} that were rebuilt from the spec ({seconds:.1f} s).",
        *([refutations] if counted.refutations else []),
        *(() if result.wrong else (*result.method, *describe_skips(result.skips))),
    ]
    is_unchecked = result.wrong and not counted.obligations and not counted.refutations
    yield from format_section("Method", [NOTHING_CHECKED] if is_unchecked else map(sanitize_line, method), width)
    problems = (*result.wrong, *result.open)
    more = [f"and {len(problems) - MAX_PROBLEMS} more"] if len(problems) > MAX_PROBLEMS else []
    yield from format_section("Problems", [*problems[:MAX_PROBLEMS], *more], width)
    verdict = f"{result.protocol}: {RECHECK_VERDICTS[recheck_answer(result)]}"
    if result.is_for_other_spec:
        verdict = f"{result.protocol}: {FOR_OTHER_SPEC}"
    elif result.holds and not result.claims:
        verdict += ", but covers none of the spec's own properties"
    elif result.holds and result.left_open:
        verdict += ", but covers only some properties"
    yield verdict


def _list_unclaimed(result: CertificateVerdict) -> Iterator[str]:
    """List the properties that a certificate does not claim, grouped by the reason."""
    yield from result.left_open
    if (spec := result.spec) is None:
        return
    kinds = {claim.name: claim.kind for claim in spec.properties}
    partly_proved = {goal for goal, _ in result.recovery}
    by_reason: dict[str, list[str]] = {}
    for name in result.not_decided:
        if name in partly_proved:
            reason = "these properties, which are proved only for the cluster sizes listed above:"
        elif kinds.get(name) in (*LIVENESS_KINDS, PropertyKind.REACHABLE):
            reason = NEEDS_CHECK
        else:
            reason = "these properties, for which the certificate has no proof:"
        by_reason.setdefault(reason, []).append(name)
    for reason, names in by_reason.items():
        yield reason
        yield from (f"  {describe_property(spec, name)}" for name in names)


def _list_claim(claim: CertifiedClaims, describe: Callable[[str], str]) -> Iterator[str]:
    restriction = f", without {', '.join(claim.without)}" if claim.without else ""
    yield f"for {join_sizes(claim.sizes)}{restriction}:"
    yield from (f"  {describe(name)}" for name in claim.properties)
