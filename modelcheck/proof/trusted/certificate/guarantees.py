"""Verify the runtime's guarantees in a certificate with cvc5.

The manifest only names them, with their sizes and bases. Their obligations are rebuilt from this version's models and
from the spec, and they prove every clause of a basis.
"""

from dataclasses import replace
from pathlib import Path

from oneleader.build_id import is_this_build
from oneleader.modelcheck.proof.trusted.certificate.layout import GUARANTEES
from oneleader.modelcheck.proof.trusted.certificate.manifest import Manifest
from oneleader.modelcheck.proof.trusted.certificate.verify_size import (
    Cvc5Options,
    SizeCheckResult,
    check_scripts,
    read_or_empty,
)
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import check_guarantee_encoding
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import (
    Guarantee,
    build_guarantee_obligations,
    is_compatible,
)
from oneleader.spec.protocol import Protocol


def check_guarantees(folder: Path, manifest: Manifest, spec: Protocol, solving: Cvc5Options) -> list[SizeCheckResult]:
    """Verify each guarantee that the manifest claims for `spec`, and that it lists no files of others."""
    results = []
    rebuilt = dict[str, str]()
    stored = {path: read_or_empty(folder / path) for path in manifest.files if path.startswith(GUARANTEES)}
    for claimed in manifest.guarantees:
        directory = f"{GUARANTEES}{claimed.name.value}"
        try:
            scripts = build_guarantee_obligations(spec, claimed.name, claimed.largest_size, claimed.basis)
        except UnmetError as problem:
            results.append(SizeCheckResult(directory, (f"{directory}: it is not true that {problem}",)))
            stored = {path: text for path, text in stored.items() if not path.startswith(f"{directory}/")}
            continue
        rebuilt |= {f"{directory}/{script.name}.smt2": script.text for script in scripts}
        results.append(check_scripts(directory, scripts, solving))
        if not results[-1].wrong and not results[-1].open:
            results[-1] = replace(results[-1], skips=frozenset(check_guarantee_encoding(spec, claimed.largest_size)))
    bases = {claimed.name: claimed.basis for claimed in manifest.guarantees}
    if len(bases) == len(Guarantee) and not is_compatible(bases[Guarantee.EXCLUSIVE], bases[Guarantee.REJOIN]):
        mismatch = f"{GUARANTEES}: the proof of one leader at a time does not cover nodes that rejoin"
        results.append(SizeCheckResult(GUARANTEES, (mismatch,)))
    if differing := [path for path in sorted({*stored, *rebuilt}) if stored.get(path) != rebuilt.get(path)]:
        wrong = (f"{path} is not the obligation that follows from the spec" for path in differing)
        results.append(
            SizeCheckResult(GUARANTEES, tuple(wrong) * is_this_build(manifest.made_by), matches_stored=False)
        )
    return results
