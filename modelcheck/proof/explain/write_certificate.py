"""Write a certificate. A mistake here cannot make a claim true, because `recheck` rebuilds every obligation."""

import json
from dataclasses import asdict, replace
from pathlib import Path
from typing import Any

from oneleader.build_id import describe_build
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import count_learned
from oneleader.modelcheck.proof.search.drup.refutations import refute
from oneleader.modelcheck.proof.search.recovery.extend import instantiate, list_recovery_clauses
from oneleader.modelcheck.proof.trusted.certificate.consistency import verify_only_invariants_added
from oneleader.modelcheck.proof.trusted.certificate.directory import replace_directory_atomically
from oneleader.modelcheck.proof.trusted.certificate.drup import write_dimacs, write_drup
from oneleader.modelcheck.proof.trusted.certificate.layout import (
    COUNTERS,
    FORMAT,
    GUARANTEES,
    MANIFEST,
    RECOVERY,
    REDUCED,
    VERSION,
    digest,
    faults_to_json,
    group_directory,
    is_propositional,
    iter_propositional_goals,
    network_to_json,
    without_to_json,
)
from oneleader.modelcheck.proof.trusted.certificate.phrases import time_to_json
from oneleader.modelcheck.proof.trusted.certificate.report import render_report
from oneleader.modelcheck.proof.trusted.clauses import list_omitted_properties, omit_properties
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.grounding.cnf import (
    TOO_LARGE,
    count_state_numbers,
    estimate_size,
    obligation_to_cnf,
)
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation, Uses
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.recovery.queries import write_queries
from oneleader.modelcheck.proof.trusted.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.trusted.runtime_models.basis import PLAIN
from oneleader.modelcheck.proof.trusted.runtime_models.guarantees import build_guarantee_obligations
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import build_theorem_files
from oneleader.modelcheck.proof.trusted.scope import format_size
from oneleader.modelcheck.proof.trusted.solving.size_problem import ObligationResult, SizeProblem, SizeProof
from oneleader.modelcheck.proof.trusted.solving.size_solver import SMALL_SIZE
from oneleader.modelcheck.proof.trusted.statements import extract_claim_names, list_unproved_claims
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.outputs import kinds
from oneleader.spec.analysis.constants import describe_assumption
from oneleader.spec.immutable import immutable

TOO_MANY = "learned clauses have too many goals to refute each"
MAX_REFUTED_SIZE_WITH_CONSTANTS = 3
"""The most processes for which goals get a SAT proof if `quorum` reads constants."""
MAX_REFUTED_NUMBERS = 25
"""The numbers in a state above which more than three processes get no SAT proofs."""
MAX_REFUTED_TERMS = 30_000
"""The estimated size above which a goal gets no DRUP refutation, which would take many seconds. The largest goal of
`production` with five nodes has about half that size.
"""
MAX_REFUTED_CONGRUENCES = 20_000
"""The same limit for the pairs of applications of one function, which dominate if messages have several numbers. The
largest goal of `priority` with five nodes has about 8,000.
"""


@immutable
class CertificateOptions:
    """The optional parts of a certificate.

    `refutations` adds DRUP refutations, which are slow to build, and `clauses` the CNF that they refute. `times` adds
    the solver times. Without it, the same proof always produces the same bytes.
    """

    refutations: bool = True
    clauses: bool = False
    times: bool = True


def save_certificate(
    proof: Proof,
    folder: Path,
    version: str,
    run: RunContext,
    contents: CertificateOptions = CertificateOptions(),
) -> None:
    """Write a certificate for the proved sizes to `folder`, either completely or not at all.

    Args:
        proof: The proof to certify.
        folder: The output directory. An existing certificate there is replaced.
        version: The version of Oneleader to record as the author.
        run: The run that provides the workers and receives progress.
        contents: The optional parts to include.

    Raises:
        ForeignFileError: `folder` contains files that are not a certificate.
        MissingSolverError: The SAT solver is not installed.
        OSError: The directory cannot be written.
    """
    with replace_directory_atomically(folder, kinds.CERTIFICATE) as staging:
        for name, content in _build_files(proof, version, run, contents).items():
            path = staging / name
            path.parent.mkdir(exist_ok=True, parents=True)
            path.write_bytes(content)


def _build_files(proof: Proof, version: str, run: RunContext, contents: CertificateOptions) -> dict[str, bytes]:
    files: dict[str, bytes] = {
        "spec.elect": proof.original.source.text.encode(),
        "proof.elect": proof.protocol.source.text.encode(),
    }
    first = _build_group(proof, files, run, contents)
    beside = [
        {"without": without_to_json(part.without), **_build_group(part, files, run, contents)}
        for part in proof.restricted
        if any(size.proved for size in part.sizes)
    ]
    proved = {part.without: [format_size(size.size) for size in part.sizes if size.proved] for part in proof.parts}
    missing = list_unproved_claims(proof.original, proof.claimed_network, proof.faults, proved)
    manifest: dict[str, Any] = {
        "format": FORMAT,
        "version": VERSION,
        "made_by": f"oneleader {describe_build(version)}",
        "protocol": proof.original.name,
        "spec_sha256": proof.original.source.sha256,
        "network": network_to_json(proof.claimed_network),
        "faults": faults_to_json(proof.faults),
        **({"assume": assumed} if (assumed := list(map(describe_assumption, proof.original.assumptions))) else {}),
        "solver": proof.solver,
        "source_check": asdict(check_proof_against_text(proof)),
        **first,
        **({"stated_without": beside} if beside else {}),
        **({"left_open": list(missing)} if missing else {}),
        **({"recovery": [asdict(recovery_proof) for recovery_proof in proof.recovery]} if proof.recovery else {}),
    }
    for result in (result for result in proof.guarantees if not result.unmet):
        basis = {} if result.basis == PLAIN else {"basis": asdict(result.basis)}
        claimed = {"name": result.guarantee.value, "largest_size": result.largest, **basis}
        manifest.setdefault("guarantees", []).append(claimed)
        for script in build_guarantee_obligations(proof.original, result.guarantee, result.largest, result.basis):
            files[f"{GUARANTEES}{result.guarantee.value}/{script.name}.smt2"] = script.text.encode()
    if proof.recovery and (unused := set(proof.clauses).difference(list_recovery_clauses(proof))):
        manifest["unused_in_recovery"] = sorted(unused)
    for recovery_proof in proof.recovery:
        for name, text in write_queries(*instantiate(proof, recovery_proof.size), recovery_proof):
            files[f"{RECOVERY}{format_size(recovery_proof.size)}/{name}.smt2"] = text.encode()
    if proof.counters is not None:
        manifest["counters"] = {
            "sets": [counter.name for counter in proof.counters.rewriting.sets],
            "ignored": [counter.name for counter in proof.counters.rewriting.ignored],
            "network": network_to_json(proof.network),
        }
        lemma = {} if proof.counters.lemma is None else _build_files(proof.counters.lemma, version, run, contents)
        files |= {COUNTERS + name: content for name, content in lemma.items()}
    if (reduced := _select_reduced(proof)) is not None:
        manifest["reduced"] = {
            "omitted": list(list_omitted_properties(proof.original, reduced.original)),
            "properties": extract_claim_names(describe_proof_claims(reduced)),
            "sizes": {format_size(size.size): size.description for size in reduced.sizes},
        }
        files |= {REDUCED + name: content for name, content in _build_files(reduced, version, run, contents).items()}
    files["report.md"] = render_report(manifest).encode()
    manifest["files"] = {name: digest(content) for name, content in sorted(files.items())}
    return {**files, MANIFEST: (json.dumps(manifest, indent=2) + "\n").encode()}


def _select_reduced(proof: Proof) -> Proof | None:
    """Return the reduced proof for the sizes that it adds, if it has the same assumptions."""
    reduced, proved = proof.reduced, {size.size for size in proof.sizes if size.proved}
    if (
        reduced is None
        or not proved
        or reduced.counters
        or reduced.uses_membership_theorem
        or has_order_entry(reduced.clauses)
    ):
        return None
    sizes = tuple(size for size in reduced.sizes if size.size not in proved)
    # This leaves out the clauses that the user has given, which `reduced.original` includes.
    original = omit_properties(proof.original, list_omitted_properties(proof.original, reduced.original))
    is_extension = not any(verify_only_invariants_added(original.source.text, reduced.protocol))
    is_usable = sizes and is_extension and reduced.network == proof.claimed_network
    return replace(reduced, original=original, sizes=sizes, restricted=()) if is_usable else None


def _build_group(
    proof: Proof, files: dict[str, bytes], run: RunContext, contents: CertificateOptions
) -> dict[str, Any]:
    """Return the manifest's entry for one group of properties, and add its obligations to `files`."""
    sizes: list[dict[str, Any]] = []
    prefix = group_directory(proof.without)
    for size in proof.sizes:
        if not size.proved:
            continue
        name = format_size(size.size)
        for obligation in size.answers:
            files[f"{prefix}{name}/{obligation.file.name}.smt2"] = obligation.file.text.encode()
        refuted, left_out = _build_refutations(proof, size, files, run, contents)
        sizes.append(
            {
                "size": name,
                "description": size.description,
                "obligations": [
                    {
                        "name": obligation.file.name,
                        "title": obligation.file.title,
                        "goals": _goals_to_json(obligation, size.uses.get(obligation.file.name, {})),
                        **({"seconds": round(obligation.seconds, 3)} if contents.times else {}),
                    }
                    for obligation in size.answers
                ],
                "refuted_propositionally": refuted,
                "not_propositional": left_out,
            }
        )
    time = time_to_json(proof.setting(None).protocol.clocks, proof.assumptions.left)
    return {
        **({"time": time} if time else {}),
        "proved": [format_size(size.size) for size in proof.sizes if size.proved],
        "properties": list(describe_proof_claims(proof)),
        "invariant": list(proof.clauses),
        "sizes": sizes,
    }


def _goals_to_json(obligation: ObligationResult, uses: Uses) -> list[dict[str, Any]]:
    return [
        {"name": goal, "answer": answer, **({"uses": list(uses[goal])} if goal in uses else {})}
        for goal, answer in zip(obligation.file.goals, obligation.answers, strict=True)
    ]


def _build_refutations(
    proof: Proof, size: SizeProof, files: dict[str, bytes], run: RunContext, contents: CertificateOptions
) -> tuple[dict[str, str], dict[str, str]]:
    """Add the refutations of one size to `files`.

    Return the CNF hash of each refuted goal, and why others have none.
    """
    setting = proof.setting(size.size)
    if not contents.refutations or count_learned(proof.inferred):
        scripts = [answer.file for answer in size.answers if answer.file.goals != (QUORUMS_INTERSECT,)]
        scripts = [script for script in scripts if script not in build_theorem_files()]
        names = [f"{script.name}.{goal}" for script in scripts for goal in script.goals if is_propositional(setting)]
        return {}, dict.fromkeys(names, TOO_MANY if contents.refutations else "no refutation was requested")
    goals = tuple(iter_propositional_goals(setting, proof.clauses, size.uses))
    if goals and _has_large_goals(SizeProblem(size.size, setting, proof.clauses)):
        return {}, {goal.file_name: TOO_LARGE for goal in goals}  # Hundreds of them would take a second each.
    refuted: dict[str, str] = {}
    left_out: dict[str, str] = {}
    if goals:
        conditions = f"{len(goals)} verification conditions"
        run.report(f"{size.description}: splitting the obligations into {conditions} for the certificate")
    named = {name: (title, obligation) for name, title, obligation in goals}
    about = "a refutation", setting, proof.clauses, size.uses, contents.clauses
    results = map_forked(
        lambda name: _refute_goal(setting, *named[name], contents, run), [name for name, _, _ in goals], run, about
    )
    for (name, _, _), result in zip(goals, results, strict=True):
        if isinstance(result, str):
            left_out[name] = result
            continue
        refuted[name], text, steps = result
        place = f"{group_directory(proof.without)}{format_size(size.size)}/{name}"
        files[f"{place}.drup"] = steps
        if contents.clauses:
            files[f"{place}.cnf"] = text
    if refuted:
        run.report(f"{size.description}: {len(refuted)} of {len(goals)} verification conditions have a SAT proof")
    return refuted, left_out


def _has_large_goals(problem: SizeProblem) -> bool:
    if has_order_entry(problem.clauses):
        return True
    is_wide = problem.has_quorums_of_messages or count_state_numbers(problem.setting) > MAX_REFUTED_NUMBERS
    return is_wide and (problem.size or 0) > SMALL_SIZE


def _refute_goal(
    setting: Setting, title: str, obligation: Obligation, contents: CertificateOptions, run: RunContext
) -> tuple[str, bytes, bytes] | str:
    """Return a goal's CNF hash, its CNF (if requested) and its refutation, or the reason why it has none."""
    # A SAT proof that weighted sets intersect has to go through the cases, and takes minutes for five nodes.
    has_many_cases = setting.constant_quorum is not None and max(setting.model.sizes) > MAX_REFUTED_SIZE_WITH_CONSTANTS
    if has_many_cases or estimate_size(setting, obligation) > MAX_REFUTED_TERMS:
        return TOO_LARGE
    try:
        clauses, meaning = obligation_to_cnf(setting, obligation, MAX_REFUTED_CONGRUENCES)
    except UnprovableError as problem:
        return problem.reason
    steps = refute(clauses, run)
    if steps is None:
        return "the propositional encoding is satisfiable; it would need more instances of numbers"
    text = write_dimacs(clauses, (title, *meaning)).encode()
    return digest(text), text if contents.clauses else b"", write_drup(steps).encode()
