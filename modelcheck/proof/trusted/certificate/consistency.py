"""Check that a certificate's files, specs and claims are consistent. Each check yields the problems that it finds."""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from itertools import filterfalse
from pathlib import Path

from oneleader.modelcheck.base.rounding import adopt_rounding
from oneleader.modelcheck.proof.trusted.certificate import legacy_v2, legacy_v4
from oneleader.modelcheck.proof.trusted.certificate.counters import rebuild_spec
from oneleader.modelcheck.proof.trusted.certificate.layout import MANIFEST, digest, without_to_json
from oneleader.modelcheck.proof.trusted.certificate.manifest import CertificateContents, ClaimGroup
from oneleader.modelcheck.proof.trusted.certificate.phrases import time_to_json
from oneleader.modelcheck.proof.trusted.certificate.report import render_report
from oneleader.modelcheck.proof.trusted.clauses import INFERRED_HEADING, USER_CLAUSES_HEADING
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import list_state_properties
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import is_order_entry, parse_order
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM
from oneleader.modelcheck.proof.trusted.scope import ANY, describe_sizes, find_singleton_kinds
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.modelcheck.proof.trusted.statements import (
    STEP_SUFFIX,
    describe_claims_under,
    extract_claim_names,
    list_unproved_claims,
)
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults, with_time
from oneleader.outputs.system_files import is_left_over
from oneleader.spec import syntax
from oneleader.spec.analysis.constants import describe_assumption
from oneleader.spec.analysis.exclusion import find_standard_exclusion, omit_standard_exclusion
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.parsing.parser import parse
from oneleader.spec.protocol import NO_ERRORS_SUFFIX, PropertyKind, Protocol
from oneleader.spec.source import Source, TextDecodeError, read_text
from oneleader.spec.traversal import renumber_locals
from oneleader.spec.typechecking.typecheck import check

TOTAL_SECONDS = re.compile(r"(?<=\| )[0-9]{1,9}\.[0-9]{2}(?= \|$)", re.MULTILINE)
"""The last cell in a row of the report's table of obligations."""
REQUIRED_FILES = ("spec.elect", "proof.elect", "report.md")
"""The files that every certificate has, in addition to its manifest and its obligations."""


def verify_file_hashes(folder: Path, files: dict[str, str]) -> Iterator[str]:
    """Check that exactly the listed files exist and match their hashes, ignoring files that the OS creates."""
    paths = {path.relative_to(folder) for path in folder.rglob("*") if path.is_file()}
    present = {path.as_posix() for path in paths if not is_left_over(path)} - {MANIFEST}
    yield from (f"{name} is not in the manifest" for name in sorted(present - set(files)))
    for name, expected in sorted(files.items()):
        if name not in present:
            yield f"{name} is missing"
        elif _digest_with_unix_newlines(folder / name) != expected:
            yield f"{name} does not match its hash in the manifest"
    yield from (f"{name} is not in the manifest" for name in REQUIRED_FILES if name not in files)


def _digest_with_unix_newlines(path: Path) -> str:
    """Hash a file whose line endings may have been converted, for example by git on Windows.

    Certificates are written with LF only, so any other change, including a stray CR, changes the hash.
    """
    return digest(path.read_bytes().replace(b"\r\n", b"\n"))


def verify_report(folder: Path, claimed: CertificateContents) -> Iterator[str]:
    """Check that the report matches the manifest."""
    render = legacy_v2.report_of if claimed.manifest.is_legacy else render_report
    try:
        stored = read_text(folder / "report.md")
        if stored != adopt_rounding(render(claimed.text), stored, TOTAL_SECONDS):
            yield "report.md does not match the manifest"
    except OSError, TextDecodeError:
        yield "report.md cannot be compared with the manifest"


@immutable
class Specs:
    """The original spec, and the `with_invariant` spec with the invariant.

    Either is None if it is unreadable or invalid under the claimed network and faults. `problems` gives the reasons.
    Both lack the standard properties in `unlisted`, which the author of the certificate did not know.
    """

    original: Protocol | None
    with_invariant: Protocol | None
    problems: tuple[str, ...]
    unlisted: tuple[str, ...] = ()


def load_certificate_specs(folder: Path, claimed: CertificateContents) -> Specs:
    """Load and type-check the two specs of a certificate."""
    specs: list[Protocol | None] = []
    problems: list[str] = []
    for name in ("spec.elect", "proof.elect"):
        try:
            specs.append(check(Source(name, read_text(folder / name)))[0])
        except (OSError, TextDecodeError, SpecError) as problem:
            specs.append(None)
            problems.append(f"{name} cannot be read as a spec: {problem}")
    original, whole = specs
    standard = original and find_standard_exclusion(original)
    unlisted = () if standard is None or standard.name in _list_mentioned_properties(claimed) else (standard.name,)
    if unlisted:
        original, whole = (spec and omit_standard_exclusion(spec) for spec in specs)
    try:
        if whole is not None:
            with_time(whole, claimed.network, claimed.faults)
    except SpecError as problem:
        return Specs(
            None, None, (*problems, f"the spec is invalid under the certificate's network and faults: {problem}")
        )
    return Specs(original, whole, tuple(problems), unlisted)


def _list_mentioned_properties(claimed: CertificateContents) -> set[str]:
    stated = {name for group in claimed.groups for name in extract_claim_names(group.claims.properties)}
    return stated | {word for line in claimed.manifest.left_open for word in re.split("[, ]", line)}


def list_unclaimed_properties(original: Protocol, claimed: CertificateContents) -> tuple[str, ...]:
    """Describe the properties of the spec that the certificate does not claim."""
    proved = {group.assumptions.without: group.claims.proved for group in claimed.groups}
    return list_unproved_claims(original, claimed.network, claimed.faults, proved)


def verify_claims(
    claimed: CertificateContents, original: Protocol, whole: Protocol, spec: Protocol | None
) -> Iterator[str]:
    """Check that the certificate is about the spec that it names, and claims only what its obligations can prove.

    `whole` is the spec with the invariant. `spec`, if given, is the spec that the certificate must be about.
    """
    manifest = claimed.manifest
    if not any(claimed.sizes) and not manifest.guarantees:
        yield "the certificate has no obligations"
    if not any(group.claims.proved for group in claimed.groups) and not manifest.guarantees:
        yield "the certificate claims no proof for any size"
    if list_unclaimed_properties(original, claimed) != manifest.left_open:
        yield "the manifest's list of unproved properties is incorrect"
    for group in claimed.groups:
        yield from _verify_statement(group, original, claimed)
    if original.source.sha256 != manifest.spec_sha256:
        yield "spec.elect does not match the spec hash in the manifest"
    if not is_about(original, spec):
        yield f"the certificate is about another spec: {_describe_difference(original, spec)}"
    if manifest.assume != tuple(map(describe_assumption, original.assumptions)):
        yield "the manifest's list of assumptions about the constants differs from the spec"
    if original.name != manifest.protocol:
        yield f"the spec is `{original.name}`, not `{manifest.protocol}`"
    if (base := rebuild_spec(claimed, original)) is None:
        yield "the spec's counters cannot be rewritten as the manifest says"
    else:
        yield from verify_only_invariants_added(base.source.text, whole)
    for group in claimed.groups:
        yield from _verify_proved_sizes(group, whole)


def is_about(original: Protocol, spec: Protocol | None) -> bool:
    """Return whether a certificate for `original` also applies to `spec`. It does if `spec` is None.

    Layout, comments and bounded checks do not affect a proof, except that the checks determine the singleton types.
    """
    return spec is None or (
        _strip_presentation(spec) == _strip_presentation(original)
        and find_singleton_kinds(spec) == find_singleton_kinds(original)
    )


def _strip_presentation(spec: Protocol) -> tuple[object, ...]:
    # Protocols are equal however their variables are grouped into records, but that decides what a `step` watches.
    watched = [reads_of_step(spec, claim) for claim in spec.properties if claim.kind is PropertyKind.STEP]
    return replace(spec, source=Source("", ""), description="", checks=()), watched


def _describe_difference(original: Protocol, spec: Protocol | None) -> str:
    if spec is None or _strip_presentation(spec) != _strip_presentation(original):
        return "its spec and the given one differ in more than layout and comments"
    single = " and ".join(sorted(find_singleton_kinds(original) ^ find_singleton_kinds(spec)))
    return f"only one of them has a single {single} in all of its checks"


def _verify_statement(group: ClaimGroup, original: Protocol, claimed: CertificateContents) -> Iterator[str]:
    """Check that a group's properties and timing assumptions are those of the spec."""
    without = group.assumptions.without
    if without not in group_by_excluded_faults(original, claimed.faults):
        yield (
            "under these faults, no property of the spec is stated without exactly "
            f"{', '.join(without_to_json(without))}"
        )
    elif _list_properties(group, original, claimed) != group.claims.properties:
        yield f"{group.directory}the listed properties are not those of the spec"
    clocks = group.setting(original, ANY).protocol.clocks
    describe_time = legacy_v2.describe_time if claimed.manifest.is_legacy else time_to_json
    if tuple(describe_time(clocks, group.assumptions.left)) != group.claims.time:
        yield f"{group.directory}the listed timing assumptions are not those of the spec"


def _list_properties(group: ClaimGroup, original: Protocol, claimed: CertificateContents) -> tuple[str, ...]:
    """Return the properties that a group must list, in the wording of the certificate's version."""
    statements = describe_claims_under(original, group.assumptions)
    if claimed.manifest.version <= legacy_v4.VERSION:
        statements = tuple(_quote_as_listed(statements, original, group.claims.properties))
    return tuple(map(legacy_v2.reword_property, statements)) if claimed.manifest.is_legacy else statements


def _quote_as_listed(statements: Sequence[str], original: Protocol, listed: Sequence[str]) -> Iterator[str]:
    """Yield the statements with the formulas of an earlier version, and without the properties that it did not add."""
    conditions = {claim.name: claim.expression for claim in original.properties}
    for name, statement in zip(extract_claim_names(statements), statements, strict=True):
        formulas = legacy_v4.list_earlier_formulas(conditions[name]) if name in conditions else []
        suffix = STEP_SUFFIX if statement.endswith(STEP_SUFFIX) else ""
        earlier = (f"{name}: {formula}{suffix}" for formula in formulas if statement not in listed)
        if not name.endswith(NO_ERRORS_SUFFIX):
            yield next(
                (text for text in earlier if text in listed or legacy_v2.reword_property(text) in listed), statement
            )


def _verify_proved_sizes(group: ClaimGroup, whole: Protocol) -> Iterator[str]:
    """Check that the invariant's clauses exist, and that each claimed size has obligations that are all proved."""
    claims, prefix = group.claims, group.directory
    known = {claim.name for claim in list_state_properties(group.setting(whole, ANY))}
    for name in sorted(filterfalse(is_order_entry, set(claims.invariant) - known - {MEMBERSHIP_THEOREM})):
        yield f"{prefix}the invariant names `{name}`, which the spec does not define under these faults"
    try:
        for entry in filter(is_order_entry, claims.invariant):
            parse_order(entry)
    except UnprovableError as problem:
        yield f"{prefix}the invariant selects {problem.reason}"
    listed_sizes = {size.size for size in claims.sizes}
    yield from (
        f"{prefix}the certificate claims a proof for {size}, but has no obligations for it"
        for size in claims.proved
        if size not in listed_sizes
    )
    for size in claims.sizes:
        answers = {goal.answer for obligation in size.obligations for goal in obligation.goals}
        if size.size in claims.proved and answers != {UNSAT}:
            yield f"{prefix}the certificate claims a proof for {size.size}, but lists unproved goals"


def verify_only_invariants_added(original: str, with_invariant: Protocol) -> Iterator[str]:
    """Check that the proof's spec is the original followed by nothing but invariants and their definitions."""
    text = with_invariant.source.text
    if text == original:
        return
    prefixes = [original.rstrip("\n") + f"\n\n{heading}\n" for heading in (INFERRED_HEADING, USER_CLAUSES_HEADING)]
    prefix = next((prefix for prefix in prefixes if text.startswith(prefix)), None)
    if prefix is None:
        yield "proof.elect does not begin with the text of spec.elect"
        return
    # The added text must start a declaration in the first column, so that it cannot extend the last declaration.
    first = next((line for line in text[len(prefix) :].split("\n") if line.strip() and not line.startswith("#")), "")
    lines = prefix.count("\n")
    added = [item for item in parse(with_invariant.source).items if item.span.line > lines]
    if not first.startswith(("invariant ", "define ")) or not all(map(_is_invariant_or_definition, added)):
        yield "proof.elect adds more than invariants to spec.elect"
        return
    before = check(replace(with_invariant.source, text=original))[0]
    stripped = replace(
        with_invariant, properties=tuple(claim for claim in with_invariant.properties if claim.span.line <= lines)
    )
    # A clause may bring in the built-in majority. Any other new definition of a quorum would change what is claimed.
    defines_quorum = any(
        definition.name.partition(":")[0] == QUORUM and definition.span.line > lines
        for definition in with_invariant.definitions
    )
    keeps_definitions = set(map(renumber_locals, before.definitions)) <= set(
        map(renumber_locals, with_invariant.definitions)
    )
    if defines_quorum or not keeps_definitions or _comparison_key(before) != _comparison_key(stripped):
        yield "proof.elect is not spec.elect with invariants added"


def _is_invariant_or_definition(item: syntax.Item) -> bool:
    is_invariant = isinstance(item, syntax.PropertyItem) and item.keyword == PropertyKind.INVARIANT.value
    return is_invariant or isinstance(item, syntax.DefinitionItem)


def _comparison_key(protocol: Protocol) -> tuple[object, ...]:
    """Return a key for comparing protocols that omits definitions and the numbering of locals."""
    properties = [
        (
            p.kind,
            p.name,
            p.description,
            p.about,
            p.without,
            p.span,
            *(show(expression) for expression in (p.expression, p.then) if expression),
        )
        for p in protocol.properties
    ]
    parts = (protocol.name, protocol.description, protocol.types, protocol.kinds, protocol.messages)
    steps = (protocol.handlers, protocol.procedures, protocol.leader, protocol.timing)
    return (*parts, renumber_locals(steps), protocol.network, protocol.faults, protocol.checks, properties)


def verify_size_descriptions(claimed: CertificateContents, whole: Protocol) -> Iterator[str]:
    """Check that the description of each size is correct."""
    for group, size in claimed.sizes:
        if size.description != describe_sizes(group.setting(whole, size.size)):
            yield f"{group.directory}{size.size}: the size is wrongly described as `{size.description}`"
