"""Verify the runtime's guarantees in a certificate with cvc5.

The manifest only names them. Their obligations are rebuilt from this version's models and from the spec.
"""

from __future__ import annotations

from pathlib import Path

from oneleader.build_id import is_this_build
from oneleader.modelcheck.proof.certificate.manifest import Manifest
from oneleader.modelcheck.proof.certificate.verify_size import (
    Cvc5Options,
    SizeCheckResult,
    check_scripts,
    read_or_empty,
)
from oneleader.modelcheck.proof.certificate.write import GUARANTEES
from oneleader.modelcheck.proof.layers.guarantees import build_guarantee_obligations, find_largest_size
from oneleader.modelcheck.proof.layers.roles import UnmetError
from oneleader.spec.protocol import Protocol


def check_guarantees(folder: Path, manifest: Manifest, spec: Protocol, solving: Cvc5Options) -> list[SizeCheckResult]:
    """Verify each guarantee that the manifest claims for `spec`, and that it lists no files of others."""
    results = []
    rebuilt = dict[str, str]()
    for claimed in manifest.guarantees:
        directory = f"{GUARANTEES}{claimed.name.value}"
        try:
            scripts = build_guarantee_obligations(spec, claimed.name)
        except UnmetError as problem:
            results.append(SizeCheckResult(directory, (f"{directory}: it is not true that {problem}",)))
            continue
        rebuilt |= {f"{directory}/{script.name}.smt2": script.text for script in scripts}
        results.append(check_scripts(directory, scripts, solving))
        if claimed.largest_size != find_largest_size(spec):
            results.append(SizeCheckResult(directory, (f"{directory}: the claimed number of nodes is incorrect",)))
    stored = {path: read_or_empty(folder / path) for path in manifest.files if path.startswith(GUARANTEES)}
    if differing := [path for path in sorted({*stored, *rebuilt}) if stored.get(path) != rebuilt.get(path)]:
        wrong = (f"{path} is not the obligation that follows from the spec" for path in differing)
        results.append(
            SizeCheckResult(GUARANTEES, tuple(wrong) * is_this_build(manifest.made_by), matches_stored=False)
        )
    return results
