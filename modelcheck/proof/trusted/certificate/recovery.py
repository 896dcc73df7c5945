"""Verify the recovery proofs of a certificate with cvc5.

The manifest holds the schedules. The verdict depends on queries that are rebuilt from them, from the spec and from the
invariant. The stored queries are there for other solvers.
"""

from collections.abc import Iterator, Sequence
from itertools import repeat
from pathlib import Path

from oneleader.build_id import is_this_build
from oneleader.modelcheck.base.executor import portable_pool
from oneleader.modelcheck.proof.trusted.certificate.layout import RECOVERY
from oneleader.modelcheck.proof.trusted.certificate.manifest import CertificateContents
from oneleader.modelcheck.proof.trusted.certificate.query_core import answer_with_core
from oneleader.modelcheck.proof.trusted.certificate.verify_size import Cvc5Options, SizeCheckResult, read_or_empty
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant
from oneleader.modelcheck.proof.trusted.encoding_check.skips import Skip
from oneleader.modelcheck.proof.trusted.recovery.confirmation import check_schedules, check_survivors
from oneleader.modelcheck.proof.trusted.recovery.obligation import list_sides
from oneleader.modelcheck.proof.trusted.recovery.queries import write_queries
from oneleader.modelcheck.proof.trusted.scope import format_size
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.spec.protocol import Protocol


def check_recovery(
    folder: Path, claimed: CertificateContents, whole: Protocol, solving: Cvc5Options
) -> SizeCheckResult:
    """Verify the recovery claims of a certificate. The caller verifies the invariant for each proved size."""
    manifest, group = claimed.manifest, claimed.groups[0]
    queries: dict[str, str] = {}
    wrong = []
    skips = frozenset[Skip]()
    clauses = set(manifest.invariant).difference(manifest.unused_in_recovery)
    for proof in manifest.recovery:
        size = format_size(proof.size)
        if size not in manifest.proved:
            wrong.append(f"{RECOVERY}{size}: {proof.goal} depends on an invariant that is not proved for this size")
            continue
        setting = group.setting(whole, size)
        try:
            for name, text in write_queries(setting, build_invariant(setting, clauses).claims, proof):
                if queries.setdefault(f"{RECOVERY}{size}/{name}.smt2", text) is not text:
                    wrong.append(f"{RECOVERY}{size}: {proof.goal} is claimed twice")
            sides, stem = list_sides(setting, proof.goal), f"{RECOVERY}{size}/{proof.goal}"
            queried = [side for number, side in enumerate(sides, 1) if f"{stem}-{number}.smt2" in queries]
            check_survivors(setting, proof, queried)
            skips |= check_schedules(setting, proof)
        except UnprovableError as problem:
            wrong.append(f"{RECOVERY}{size}: recovery proofs do not support {problem.reason}")
    differences = list(
        _compare_queries(folder, [path for path in manifest.files if path.startswith(RECOVERY)], queries)
    )
    with portable_pool(solving.run.jobs, solving.run) as pool:
        answers = dict(zip(queries, pool.map(answer_with_core, queries.values(), repeat(solving.seconds)), strict=True))
    wrong += differences if is_this_build(manifest.made_by) else []
    wrong += [f"{path}: cvc5 found a state from which all schedules fail" for path in answers if answers[path] == "sat"]
    return SizeCheckResult(
        description="recovery",
        wrong=tuple(wrong),
        open=tuple(
            f"{path}: cvc5 answered {answer}" for path, answer in answers.items() if answer not in ("sat", UNSAT)
        ),
        obligations=len(queries),
        confirmed=list(answers.values()).count(UNSAT),
        goals=len(queries),
        matches_stored=not differences,
        skips=skips,
    )


def _compare_queries(folder: Path, listed: Sequence[str], queries: dict[str, str]) -> Iterator[str]:
    for path in sorted({*listed, *queries}):
        if path not in listed or read_or_empty(folder / path) != queries.get(path):
            yield f"{path} is not the obligation that follows from the spec and the schedules"
