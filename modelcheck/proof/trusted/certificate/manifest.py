"""Read a certificate's manifest, and validate its structure."""

import json
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from typing import Annotated, Any, Literal

import msgspec

from oneleader.modelcheck.proof.trusted.certificate import legacy_v2
from oneleader.modelcheck.proof.trusted.certificate.layout import FORMAT, MANIFEST, VERSION, group_directory
from oneleader.modelcheck.proof.trusted.encode.obligations import Uses
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.recovery.schedule import RecoveryProof
from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN, Basis
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import Guarantee
from oneleader.modelcheck.proof.trusted.scope import (
    ANY,
    MAX_SIZE,
    Assumptions,
    describe_sizes,
    expand_size,
    make_proof_setting,
)
from oneleader.modelcheck.proof.trusted.statements import format_fault_kinds
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol
from oneleader.spec.source import TextDecodeError, read_text

FIELDS_ADDED = {
    "recovery": 3,
    "guarantees": 4,
    "counters": 4,
    "source_check": 5,
    "assume": 5,
    "reduced": 6,
    "unused_in_recovery": 6,
}
"""The first version of the format that allows each field."""
BASIS_ADDED = 5
INPUT_ROUNDS_ADDED = 6
RESTORED_ADDED = 7
SORTED_RUNS_ADDED = 9
FIXED_ACTOR_ADDED = 9
"""From this version on, the first process takes the step in an obligation for a fixed size."""


class InvalidCertificateError(Exception):
    """The directory contains no readable certificate."""


class _Part(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The base class of the manifest's parts, which rejects unknown fields."""


OneLine = Annotated[str, msgspec.Meta(pattern=r"\A[^\r\n]*\Z")]
# `recheck` and reports quote these two fields, so they have no room for a sentence.
Author = Annotated[str, msgspec.Meta(pattern=r"\Aoneleader [0-9][0-9a-z.+]*( \(build [0-9a-f]{12}\))?\Z")]
Solver = Annotated[str, msgspec.Meta(pattern=r"\A(z3 [0-9][0-9.]*)?\Z")]
Natural = Annotated[int, msgspec.Meta(ge=0)]


class ClaimedGoal(_Part, frozen=True):
    name: str
    answer: OneLine
    uses: tuple[str, ...] | msgspec.UnsetType = msgspec.UNSET
    """The hypotheses that the goal claims to need. The default is all of them."""


class ClaimedObligation(_Part, frozen=True):
    name: str
    title: OneLine
    goals: tuple[ClaimedGoal, ...]
    seconds: float | msgspec.UnsetType = msgspec.UNSET


class ClaimedSize(_Part, frozen=True):
    size: str
    description: OneLine
    obligations: tuple[ClaimedObligation, ...]
    refuted_propositionally: dict[str, str]
    not_propositional: dict[str, str]

    @property
    def uses(self) -> dict[str, Uses]:
        """The hypotheses that each goal claims to need, by obligation and goal.

        Soundness does not depend on this list, because omitting hypotheses cannot prove more.
        """
        return {
            obligation.name: {
                goal.name: goal.uses for goal in obligation.goals if not isinstance(goal.uses, msgspec.UnsetType)
            }
            for obligation in self.obligations
        }


class _Network(_Part, frozen=True):
    loss: bool
    duplication: bool
    reordering: bool


class _Fault(_Part, frozen=True):
    kind: str
    up_to: Natural | None
    of: str | None = None


class _ClaimGroup(_Part, frozen=True):
    """The claims about the properties that exclude some faults."""

    without: tuple[str, ...]
    proved: tuple[str, ...]
    properties: tuple[str, ...]
    invariant: tuple[str, ...]
    sizes: tuple[ClaimedSize, ...]
    time: tuple[OneLine, ...] = ()


class ClaimedGuarantee(_Part, frozen=True):
    name: Guarantee
    largest_size: Natural | None
    basis: Basis = PLAIN


class _Counters(_Part, frozen=True):
    """How the spec's vote counters are rewritten in `proof.elect`, and the network that its obligations assume."""

    sets: tuple[OneLine, ...]
    ignored: tuple[OneLine, ...]
    network: _Network


class _Reduced(_Part, frozen=True):
    """The names of the properties that the inner certificate omits and proves, and the description of each size."""

    omitted: tuple[OneLine, ...]
    properties: tuple[OneLine, ...]
    sizes: dict[str, OneLine]


class _SourceCheck(_Part, frozen=True):
    """What the author compared with the text of the spec. See `source_check.result.SourceCheck`."""

    declarations: Natural
    states: Natural
    largest_size: Natural
    conditions: Natural
    one_way_lines: tuple[Natural, ...]
    rewrites: tuple[Literal["vote counters", "majority tests", "sums"], ...]


class Manifest(_Part, frozen=True):
    format: str
    version: int
    made_by: Author
    protocol: OneLine
    spec_sha256: OneLine
    network: _Network
    faults: tuple[_Fault, ...]
    solver: Solver
    proved: tuple[str, ...]
    properties: tuple[str, ...]
    invariant: tuple[str, ...]
    sizes: tuple[ClaimedSize, ...]
    files: dict[str, str]
    time: tuple[OneLine, ...] = ()
    stated_without: tuple[_ClaimGroup, ...] = ()
    left_open: tuple[OneLine, ...] = ()
    recovery: tuple[RecoveryProof, ...] = ()
    guarantees: tuple[ClaimedGuarantee, ...] = ()
    counters: _Counters | None = None
    source_check: _SourceCheck | None = None
    assume: tuple[OneLine, ...] = ()
    reduced: _Reduced | None = None
    unused_in_recovery: tuple[str, ...] = ()
    """Clauses that the recovery proofs do not assume. Omitting hypotheses cannot prove more."""

    @property
    def is_legacy(self) -> bool:
        """Whether the certificate has the wording of version 2."""
        return self.version == legacy_v2.VERSION


@immutable
class ClaimGroup:
    """The claims about the properties that exclude the same faults."""

    claims: Manifest | _ClaimGroup
    assumptions: Assumptions
    fixes_actor: bool

    @property
    def directory(self) -> str:
        """The directory prefix of the group's files. It is empty or ends in `/`."""
        return group_directory(self.assumptions.without)

    def setting(self, whole: Protocol, size: str) -> Setting:
        number = None if size == ANY else int(size)
        setting = make_proof_setting(whole, expand_size(whole, number), self.assumptions)
        return replace(setting, fixes_actor=self.fixes_actor)

    def describe_size(self, whole: Protocol, size: str) -> str:
        without = self.assumptions.without
        return describe_sizes(self.setting(whole, size)) + (
            f", without {format_fault_kinds(without)}" if without else ""
        )


@immutable
class CertificateContents:
    """A parsed manifest. The first group covers the properties under all faults. `text` is the raw JSON object."""

    manifest: Manifest
    text: dict[str, Any]
    network: Network
    faults: tuple[Fault, ...]
    groups: tuple[ClaimGroup, ...]

    @property
    def sizes(self) -> Iterator[tuple[ClaimGroup, ClaimedSize]]:
        return ((group, size) for group in self.groups for size in group.claims.sizes)


def read_manifest(folder: Path) -> CertificateContents:
    """Read and validate the manifest in `folder`. Raises InvalidCertificateError."""
    path = folder / MANIFEST
    if folder.is_file():
        raise InvalidCertificateError(
            f"{folder} is not a certificate, which is a directory; to verify a report, use `oneleader report --check`"
        )
    if not path.is_file():
        raise InvalidCertificateError(
            f"{folder} is not a certificate: it has no {MANIFEST}; write one with `oneleader prove --out DIR`"
        )
    try:
        text = json.loads(read_text(path))
        manifest = msgspec.convert(text, Manifest)
        faults = tuple(Fault(FaultKind(fault.kind), fault.up_to, of=fault.of) for fault in manifest.faults)
        excluded_faults = [frozenset(map(FaultKind, part.without)) for part in manifest.stated_without]
    except TextDecodeError as problem:
        raise InvalidCertificateError(str(problem)) from None
    except (json.JSONDecodeError, RecursionError) as problem:
        raise InvalidCertificateError(f"{path} is not valid JSON: {problem}") from None
    except (msgspec.ValidationError, ValueError) as problem:
        raise InvalidCertificateError(f"{path} has a missing or invalid field: {problem}") from None
    _check_version(manifest, path)
    if len({claimed.name for claimed in manifest.guarantees}) < len(manifest.guarantees):
        raise InvalidCertificateError(f"{path} lists a guarantee twice")
    parts: tuple[Manifest | _ClaimGroup, ...] = (manifest, *manifest.stated_without)
    for part in parts:
        names = [size.size for size in part.sizes]
        if len(set(names)) < len(names) or not all(map(_is_size, names)):
            raise InvalidCertificateError(f"{path} lists an invalid or duplicate size: {', '.join(names)}")
    if len(set(excluded_faults)) < len(excluded_faults) or frozenset() in excluded_faults:
        raise InvalidCertificateError(f"{path} has an empty or duplicate `without` in `stated_without`")
    network, assumed = (
        Network(**msgspec.to_builtins(part.network)) for part in (manifest, manifest.counters or manifest)
    )
    groups = (
        ClaimGroup(part, Assumptions(assumed, faults, without), manifest.version >= FIXED_ACTOR_ADDED)
        for without, part in zip((frozenset[FaultKind](), *excluded_faults), parts, strict=True)
    )
    return CertificateContents(manifest, text, network, faults, tuple(groups))


def _check_version(manifest: Manifest, path: Path) -> None:
    """Raise InvalidCertificateError if the version is unknown, or does not allow everything in the manifest."""
    if manifest.format != FORMAT or not legacy_v2.VERSION <= manifest.version <= VERSION:
        raise InvalidCertificateError(f"{path} is not in the format {FORMAT}, version {legacy_v2.VERSION} to {VERSION}")
    for field, first_version in FIELDS_ADDED.items():
        if getattr(manifest, field) and manifest.version < first_version:
            raise InvalidCertificateError(
                f"{path} has the field `{field}`, which version {manifest.version} does not allow"
            )
    if manifest.version < BASIS_ADDED and any(claimed.basis != PLAIN for claimed in manifest.guarantees):
        raise InvalidCertificateError(f"{path} has the field `basis`, which version {manifest.version} does not allow")
    if manifest.version < RESTORED_ADDED and any(claimed.basis.restored for claimed in manifest.guarantees):
        raise InvalidCertificateError(
            f"{path} has the field `restored`, which version {manifest.version} does not allow"
        )
    invariants = (manifest.invariant, *(part.invariant for part in manifest.stated_without))
    if manifest.version < SORTED_RUNS_ADDED and any(map(has_order_entry, invariants)):
        raise InvalidCertificateError(f"{path} relies on sorted runs, which version {manifest.version} does not allow")
    schedules = (steps for proof in manifest.recovery for strategy in proof.strategies for steps in strategy.schedules)
    if manifest.version < INPUT_ROUNDS_ADDED and any(step.kind == "input" for steps in schedules for step in steps):
        raise InvalidCertificateError(f"{path} has an `input` round, which version {manifest.version} does not allow")


def _is_size(name: str) -> bool:
    return name == ANY or (name.isdecimal() and str(int(name)) == name and 1 <= int(name) <= MAX_SIZE)
