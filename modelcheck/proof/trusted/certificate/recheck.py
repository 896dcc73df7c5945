"""Verify a certificate independently of the search that produced it.

The files are compared with the manifest and the obligations with the spec. A second solver, cvc5, proves every
obligation again, and the built-in DRUP checker verifies every refutation.

The obligations are rebuilt from the stored spec and invariant, so later versions can verify a certificate. If this copy
of Oneleader is identical to the one that wrote the certificate, any difference between stored and rebuilt obligations
is an error. Otherwise, differences are listed, and are an error only if cvc5 refutes a stored obligation. The DRUP
proof of an obligation that is now encoded differently is skipped.
"""

from collections.abc import Callable, Iterator, Sequence
from dataclasses import asdict, field, replace
from itertools import chain
from pathlib import Path

import msgspec

from oneleader.build_id import is_this_build
from oneleader.modelcheck.proof.trusted.answers import HOLDS, NOT_CONFIRMED, WRONG
from oneleader.modelcheck.proof.trusted.certificate.consistency import (
    is_about,
    list_unclaimed_properties,
    load_certificate_specs,
    verify_claims,
    verify_file_hashes,
    verify_report,
    verify_size_descriptions,
)
from oneleader.modelcheck.proof.trusted.certificate.counters import (
    read_rewriting,
    rebuild_spec,
    verify_counter_assumptions,
)
from oneleader.modelcheck.proof.trusted.certificate.directory import replace_directory_atomically
from oneleader.modelcheck.proof.trusted.certificate.guarantees import check_guarantees
from oneleader.modelcheck.proof.trusted.certificate.layout import COUNTERS, RECOVERY, REDUCED, without_to_json
from oneleader.modelcheck.proof.trusted.certificate.manifest import FIELDS_ADDED, CertificateContents, read_manifest
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_faults, describe_network
from oneleader.modelcheck.proof.trusted.certificate.recovery import check_recovery
from oneleader.modelcheck.proof.trusted.certificate.reduced import verify_reduced_claims
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options, SizeCheckResult, check_size
from oneleader.modelcheck.proof.trusted.clauses import omit_properties
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.networks import covers_unlisted_partitions
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_rewrites, check_size_encoding, rebuild_base
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import GuaranteeResult
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import changes_members
from oneleader.modelcheck.proof.trusted.scope import ANY, format_size
from oneleader.modelcheck.proof.trusted.solvers import cvc5_version
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names
from oneleader.modelcheck.semantics.properties import property_names
from oneleader.modelcheck.source_check.background import check_source
from oneleader.outputs import kinds
from oneleader.spec.analysis.exclusion import omit_standard_exclusion
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

TRUSTS_MEMBERSHIP = "The proof trusts the model of membership change, and the rules that relate the spec's steps to it."
TRUSTS_SORTING = "The proof trusts the rule that the runs whose steps are sorted by term reach every state."
ERRATA = (
    "{author} may have proved a false claim about this spec; see the errata in "
    "the manual, and run `oneleader check` and `oneleader prove` again"
)


@immutable
class CertifiedClaims:
    """The properties, sizes and timing assumptions that a certificate claims for one set of excluded faults."""

    without: tuple[str, ...]
    sizes: tuple[str, ...]
    properties: tuple[str, ...]
    time: tuple[str, ...]


@immutable
class RecheckCounts:
    """How much was verified. The times are wall-clock seconds."""

    obligations: int
    goals: int
    refutations: int
    solver_seconds: float
    refutation_seconds: float


@immutable
class CertificateVerdict:
    """The result of verifying a certificate.

    `wrong` lists the reasons to reject it, and `open` the goals that the solver could not decide.
    """

    protocol: str
    spec_sha256: str
    proved: tuple[str, ...]
    assumptions: str
    solver: str
    counted: RecheckCounts
    wrong: tuple[str, ...]
    open: tuple[str, ...]
    claims: tuple[CertifiedClaims, ...]
    left_open: tuple[str, ...]
    """Descriptions of the spec's properties that the certificate does not claim."""
    not_decided: tuple[str, ...]
    """The names of the properties that the certificate proves for no size, such as liveness properties."""
    made_by: str
    matches_stored: bool
    """Whether the stored obligations and refutations are identical to the rebuilt ones."""
    matches_titles: bool
    """Whether the manifest describes the obligations in this build's words."""
    recovery: tuple[tuple[str, int | None], ...]
    """The recovery goals that the certificate claims, each with a size."""
    guarantees: tuple[GuaranteeResult, ...]
    """The guarantees of the runtime that the certificate claims."""
    trusted: tuple[str, ...]
    """A sentence for each model of a protocol that the proof relies on."""
    is_for_other_spec: bool
    """Whether the only reason to reject it is that it is not about the given spec."""
    covers_partitions: bool
    """Whether the network covers partitions for every claim, although they are not among the faults."""
    spec: Protocol | None = field(compare=False, repr=False)
    """The spec in the certificate, or None if it could not be loaded."""
    skips: frozenset[Skip] = frozenset()
    """The subjects for which the encoding check has skipped states."""

    @property
    def holds(self) -> bool:
        return not self.wrong and not self.open

    @property
    def method(self) -> tuple[str, ...]:
        """The sentences that explain how an accepted certificate was verified."""
        if self.matches_stored:
            matching = "The certificate's files match their checksums, and its stored obligations match the spec."
            titles = f"NOT verified: the titles that {self.made_by} gave them, which differ from this version's."
            return (matching,) if self.matches_titles else (matching, titles)
        return (
            "The certificate's files match their checksums. The verdict depends only on the rebuilt obligations.",
            f"NOT verified: the stored obligations, which differ from this version's. Their author: {self.made_by}.",
        )


type Tell = Callable[[SizeCheckResult], None]
"""Receives the result for each size as soon as it is verified."""


def recheck(folder: Path, spec: Protocol | None, solving: Cvc5Options, notify: Tell) -> CertificateVerdict:
    """Verify the certificate in `folder`.

    Args:
        folder: The certificate directory.
        spec: If given, the spec that the certificate must be about.
        solving: The options for cvc5.
        notify: Receives the result for each size.

    Raises:
        InvalidCertificateError: The manifest is missing or malformed.
        MissingSolverError: A solver is not installed.
        SourceMismatchError: This build's typed form or encoding of the spec differs from the text.
        FileExistsError: The directory for cvc5's proofs is inside `folder` or contains other files.
        OSError: A file cannot be read or written.
    """
    proofs = solving.proofs
    if proofs is None:
        return _verify_certificate(folder, spec, solving, notify)
    if proofs.resolve().is_relative_to(folder.resolve()):
        raise FileExistsError(f"{proofs} is inside the certificate directory; use a directory outside it")
    with replace_directory_atomically(proofs, kinds.SOLVER_PROOFS) as staging:
        return _verify_certificate(folder, spec, replace(solving, proofs=staging), notify)


def _verify_certificate(folder: Path, spec: Protocol | None, solving: Cvc5Options, notify: Tell) -> CertificateVerdict:
    claimed = read_manifest(folder)
    solver = cvc5_version()
    specs = load_certificate_specs(folder, claimed)
    if spec is not None and specs.unlisted:
        spec = omit_standard_exclusion(spec)
    wrong = [*verify_file_hashes(folder, claimed.manifest.files), *verify_report(folder, claimed), *specs.problems]
    checked: list[SizeCheckResult] = []
    if specs.original is not None and specs.with_invariant is not None:
        wrong += verify_claims(claimed, specs.original, specs.with_invariant, spec)
        if spec is not None:
            check_source(spec)  # A wrong typed form could make it pass for the spec in the certificate.
        if not wrong:
            wrong += _verify_source_check(claimed, specs.original, specs.with_invariant)
        mismatches = list(verify_counter_assumptions(folder, claimed, specs.original))
        wrong += mismatches
        if not mismatches and is_about(specs.original, spec):
            inner = folder, claimed, specs.original, solving
            for result in chain(_check_counting_lemma(*inner), _check_reduced(*inner)):
                checked.append(result)
                notify(result)
        if is_about(specs.original, spec):
            for group, size in claimed.sizes:
                checked.append(check_size(folder, group, size, specs.with_invariant, claimed.manifest, solving))
                if not wrong and size.size in group.claims.proved and not checked[-1].wrong and not checked[-1].open:
                    base = rebuild_base(specs.original, read_rewriting(claimed, specs.original))
                    setting = group.setting(specs.with_invariant, size.size)
                    is_main = size.size == (ANY if ANY in group.claims.proved else group.claims.proved[0])
                    skips = check_size_encoding(
                        setting, base, specs.with_invariant, group.claims.invariant, is_main=is_main
                    )
                    checked[-1] = replace(checked[-1], skips=frozenset(skips))
                notify(checked[-1])
        has_recovery = claimed.manifest.recovery or any(path.startswith(RECOVERY) for path in claimed.manifest.files)
        if has_recovery and is_about(specs.original, spec):
            checked.append(check_recovery(folder, claimed, specs.with_invariant, solving))
            notify(checked[-1])
        if is_about(specs.original, spec):
            for result in check_guarantees(folder, claimed.manifest, specs.original, solving):
                checked.append(result)
                notify(result)
    wrong += [problem for result in checked for problem in result.wrong]
    if specs.with_invariant is not None:
        wrong += verify_size_descriptions(claimed, specs.with_invariant)
    is_rebuilt = specs.original is not None and all(size.matches_stored for size in checked)
    if wrong and not is_rebuilt and _has_errata(claimed):
        wrong.append(ERRATA.format(author=claimed.manifest.made_by))
    declared = [] if specs.original is None else [*property_names(specs.original), *specs.unlisted]
    claimed_names = {name for claim in _iter_claims(claimed) for name in claim.properties}
    recovery = tuple((proof.goal, proof.size) for proof in claimed.manifest.recovery)
    claimed_names |= {
        goal
        for goal, _ in recovery
        if {format_size(size) for name, size in recovery if name == goal} >= {*claimed.manifest.proved}
    }
    return CertificateVerdict(
        recovery=recovery,
        skips=frozenset(skip for result in checked for skip in result.skips),
        guarantees=tuple(
            GuaranteeResult(entry.name, "", entry.largest_size, basis=entry.basis)
            for entry in claimed.manifest.guarantees
        ),
        trusted=(
            *([TRUSTS_MEMBERSHIP] if _uses_membership_model(claimed, specs.original) else []),
            *([TRUSTS_SORTING] if any(has_order_entry(group.claims.invariant) for group in claimed.groups) else []),
        ),
        is_for_other_spec=len(wrong) == 1 and specs.original is not None and not is_about(specs.original, spec),
        covers_partitions=specs.original is not None and _covers_partitions(claimed, specs.original),
        spec=specs.original,
        protocol=claimed.manifest.protocol,
        spec_sha256=claimed.manifest.spec_sha256,
        proved=tuple(_describe_proved_sizes(claimed, specs.with_invariant)),
        assumptions=_describe_assumptions(claimed, specs.with_invariant),
        solver=solver,
        counted=_sum_counts(checked),
        wrong=tuple(wrong),
        open=tuple(problem for result in checked for problem in result.open),
        claims=tuple(_iter_claims(claimed)),
        left_open=()
        if specs.original is None or specs.with_invariant is None
        else list_unclaimed_properties(specs.original, claimed),
        not_decided=tuple(name for name in declared if name not in claimed_names),
        made_by=claimed.manifest.made_by,
        matches_stored=all(size.matches_stored for size in checked),
        matches_titles=all(size.matches_titles for size in checked),
    )


def _has_errata(claimed: CertificateContents) -> bool:
    """Return whether the certificate's author is a release that is known to have proved false claims."""
    manifest = claimed.manifest
    is_listed = manifest.made_by.startswith(("oneleader 0.4.0 ", "oneleader 0.5.0 "))
    return manifest.version < FIELDS_ADDED["source_check"] or (is_listed and not is_this_build(manifest.made_by))


def _verify_source_check(claimed: CertificateContents, original: Protocol, whole: Protocol) -> Iterator[str]:
    """Compare the typed forms with the text. Another build may choose other states, and so report other figures."""
    compared = check_rewrites(original, whole, read_rewriting(claimed, original))
    stated = claimed.manifest.source_check
    if is_this_build(claimed.manifest.made_by) and (
        stated is None or msgspec.structs.asdict(stated) != asdict(compared)
    ):
        yield "the manifest's account of the source check is incorrect"


def _uses_membership_model(claimed: CertificateContents, original: Protocol | None) -> bool:
    """Return whether a claim follows from that model."""
    has_theorem = any(MEMBERSHIP_THEOREM in group.claims.invariant for group in claimed.groups)
    return has_theorem or (bool(claimed.manifest.guarantees) and original is not None and changes_members(original))


def _check_counting_lemma(
    folder: Path, claimed: CertificateContents, original: Protocol, solving: Cvc5Options
) -> Iterator[SizeCheckResult]:
    """Verify the certificate that no sender is counted twice, if the proof depends on one."""
    if claimed.manifest.counters is None or not claimed.manifest.counters.sets:
        return
    description = "no sender is counted twice"
    if (lemma := rebuild_spec(claimed, original, is_lemma=True)) is None:
        yield SizeCheckResult(description, (f"{COUNTERS} cannot be derived from the spec",))
        return
    yield _check_inner(description, folder, COUNTERS, lemma, solving)


def _check_reduced(
    folder: Path, claimed: CertificateContents, original: Protocol, solving: Cvc5Options
) -> Iterator[SizeCheckResult]:
    """Verify the certificate of fewer properties for further sizes, if there is one."""
    if (listed := claimed.manifest.reduced) is None:
        return
    description = "some properties for further sizes"
    try:
        smaller = omit_properties(original, listed.omitted)
    except SpecError:
        yield SizeCheckResult(description, (f"{REDUCED} cannot be derived from the spec",))
        return
    wrong = tuple(verify_reduced_claims(folder, claimed))
    yield SizeCheckResult(description, wrong) if wrong else _check_inner(description, folder, REDUCED, smaller, solving)


def _check_inner(description: str, folder: Path, under: str, spec: Protocol, solving: Cvc5Options) -> SizeCheckResult:
    """Verify the certificate in the subdirectory `under`, which must be about `spec`."""
    sizes: list[SizeCheckResult] = []
    solving = replace(solving, proofs=solving.proofs and solving.proofs / under)
    verdict = _verify_certificate(folder / under, spec, solving, sizes.append)
    return SizeCheckResult(
        description,
        wrong=tuple(under + problem for problem in verdict.wrong),
        open=tuple(under + problem for problem in verdict.open),
        confirmed=sum(size.confirmed for size in sizes),
        matches_stored=verdict.matches_stored,
        matches_titles=verdict.matches_titles,
        skips=verdict.skips,
        **asdict(verdict.counted),
    )


def _sum_counts(checked: Sequence[SizeCheckResult]) -> RecheckCounts:
    return RecheckCounts(
        obligations=sum(result.obligations for result in checked),
        goals=sum(result.goals for result in checked),
        refutations=sum(result.refutations for result in checked),
        solver_seconds=sum(result.solver_seconds for result in checked),
        refutation_seconds=sum(result.refutation_seconds for result in checked),
    )


def _describe_proved_sizes(claimed: CertificateContents, whole: Protocol | None) -> Iterator[str]:
    """Describe each size that the certificate claims to prove."""
    for group, size in claimed.sizes:
        if whole is not None and size.size in group.claims.proved:
            yield group.describe_size(whole, size.size)


def _describe_assumptions(claimed: CertificateContents, whole: Protocol | None) -> str:
    faults = describe_faults(claimed.faults, timed=whole is not None and whole.timed)
    description = f"network: {describe_network(claimed.network)}; faults: {faults}"
    is_other = whole is not None and (claimed.network, claimed.faults) != (whole.network, whole.faults)
    if is_other:
        description += " (NOT the spec's own assumptions)"
    return "; ".join((description, *(f"assume {line}" for line in claimed.manifest.assume)))


def _covers_partitions(claimed: CertificateContents, original: Protocol) -> bool:
    excluded = {kind for group in claimed.groups for kind in group.assumptions.without}
    return covers_unlisted_partitions(original, claimed.network, claimed.faults, excluded)


def _iter_claims(claimed: CertificateContents) -> Iterator[CertifiedClaims]:
    for group in claimed.groups:
        claims = group.claims
        if sizes := tuple(size.description for size in claims.sizes if size.size in claims.proved):
            without = tuple(without_to_json(group.assumptions.without))
            yield CertifiedClaims(without, sizes, tuple(extract_claim_names(claims.properties)), claims.time)
    if (reduced := claimed.manifest.reduced) is not None:
        yield CertifiedClaims((), tuple(reduced.sizes.values()), reduced.properties, claimed.manifest.time)


def recheck_answer(result: CertificateVerdict) -> str:
    """Return the verdict on a certificate. An error takes precedence over an undecided goal."""
    if result.wrong:
        return WRONG
    return NOT_CONFIRMED if result.open else HOLDS
