"""Write a certificate: a directory that states what was proved, with all that another solver needs to check it.

- `spec.elect`: the original spec.
- `proof.elect`: the spec with the invariant, from which every obligation is generated.
- `manifest.json`: the claims, what the source check compared, the hypotheses that each goal needs, and the SHA-256 of
  every other file.
- `report.md`: the claims in prose.
- `3/NAME.smt2`: a self-contained obligation for 3 processes. Each of its queries must be `unsat`.
- `3/NAME.GOAL.drup`: a DRUP refutation for one of its goals, if the goal has a propositional encoding.
- `any/NAME.smt2`: an obligation for any number of processes.
- `recovery/3/`: the obligations of the recovery proofs, whose schedules are in the manifest.
- `guarantees/NAME/`: the obligations of a guarantee of the runtime, on its model and on the spec.
- `counters/`: a certificate that no sender is counted twice, if `proof.elect` has sets in place of vote counters.
- `without-pause/`: the same layout for the properties that assume that there are no pauses.
"""

from __future__ import annotations

import hashlib
import json
import tempfile
from collections.abc import Iterable, Iterator, Mapping
from contextlib import contextmanager
from dataclasses import asdict, replace
from errno import ENOTDIR
from os import strerror
from pathlib import Path
from typing import Any, NamedTuple

from oneleader.build_id import describe_build
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.system_files import has_user_files
from oneleader.modelcheck.proof.certificate.cnf import TOO_LARGE, estimate_size, obligation_to_cnf
from oneleader.modelcheck.proof.certificate.drup import write_dimacs, write_drup
from oneleader.modelcheck.proof.certificate.refutations import refute
from oneleader.modelcheck.proof.encode.errors import UnprovableError
from oneleader.modelcheck.proof.encode.obligations import Obligation, Uses
from oneleader.modelcheck.proof.encode.setting import Setting
from oneleader.modelcheck.proof.layers.basis import PLAIN
from oneleader.modelcheck.proof.layers.claims import describe_claim, list_assumptions
from oneleader.modelcheck.proof.layers.guarantees import Guarantee, build_guarantee_obligations
from oneleader.modelcheck.proof.layers.membership_theorem import MEMBERSHIP_THEOREM, THEOREM_TEXT, build_theorem_files
from oneleader.modelcheck.proof.parallel import map_forked
from oneleader.modelcheck.proof.recovery.claims import DISCLAIMER, describe_recovery
from oneleader.modelcheck.proof.recovery.extend import instantiate
from oneleader.modelcheck.proof.recovery.goals import write_queries
from oneleader.modelcheck.proof.result import Proof, describe_proof_claims
from oneleader.modelcheck.proof.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.scope import format_size
from oneleader.modelcheck.proof.size_problem import ObligationResult, SizeProof, build_size_obligations
from oneleader.modelcheck.proof.solvers import UNSAT
from oneleader.modelcheck.proof.statements import list_unproved_claims
from oneleader.modelcheck.render.report import time_to_json
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.modelcheck.source_check.result import SourceCheck
from oneleader.spec.constants import describe_assumption
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Fault, FaultKind, Network

FORMAT = "oneleader-proof"
VERSION = 5
MANIFEST = "manifest.json"
RECOVERY = "recovery/"
GUARANTEES = "guarantees/"
COUNTERS = "counters/"
MAX_REFUTED_SIZE_WITH_CONSTANTS = 3
"""The most processes for which goals get a SAT proof if `quorum` reads constants."""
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


def digest(content: bytes) -> str:
    return hashlib.sha256(content).hexdigest()


def network_to_json(network: Network) -> dict[str, bool]:
    return {"loss": network.loss, "duplication": network.duplication, "reordering": network.reordering}


def faults_to_json(faults: Iterable[Fault]) -> list[dict[str, Any]]:
    return [
        {"kind": fault.kind.value, "up_to": fault.up_to, **({} if fault.of is None else {"of": fault.of})}
        for fault in faults
    ]


def without_to_json(without: Iterable[FaultKind]) -> list[str]:
    return sorted(kind.value for kind in without)


def group_directory(without: Iterable[FaultKind]) -> str:
    """Return the directory prefix for the properties that exclude these faults. It is empty or ends in `/`."""
    words = [word.replace(" ", "-") for word in without_to_json(without)]
    return f"without-{'-'.join(words)}/" if words else ""


class PropositionalGoal(NamedTuple):
    """A goal that gets a DRUP refutation."""

    file_name: str
    title: str
    obligation: Obligation


def iter_propositional_goals(
    setting: Setting, clauses: tuple[str, ...], uses: Mapping[str, Uses]
) -> Iterator[PropositionalGoal]:
    """Yield (file name, title, obligation) for each goal of a fixed size that should get a DRUP refutation.

    Each obligation has one goal and only the hypotheses that it needs. A timed spec yields nothing, because the
    constants that clocks are compared with need too many integer axioms in CNF.
    """
    if not _is_propositional(setting):
        return
    for obligation in build_size_obligations(setting, clauses):
        for goal in obligation.goals:
            needed = uses.get(obligation.name, {}).get(goal.name)
            hypotheses = tuple(
                hypotheses for hypotheses in obligation.hypotheses if needed is None or hypotheses.name in needed
            )
            yield PropositionalGoal(
                f"{obligation.name}.{goal.name}",
                f"{obligation.title}: {goal.name}",
                replace(obligation, hypotheses=hypotheses, goals=(goal,)),
            )


def _is_propositional(setting: Setting) -> bool:
    return not setting.any_number and setting.protocol.clocks is None


def check_output_directory(folder: Path) -> None:
    """Raise FileExistsError if `folder` holds other files, or NotADirectoryError if it is not a directory."""
    if folder.exists() and not folder.is_dir():
        raise NotADirectoryError(ENOTDIR, strerror(ENOTDIR), str(folder))
    if folder.exists() and has_user_files(folder) and not (folder / MANIFEST).exists():
        raise FileExistsError(f"{folder} contains other files; use a new directory")


@contextmanager
def replace_directory_atomically(folder: Path) -> Iterator[Path]:
    """Yield a staging directory that replaces `folder` when the block succeeds.

    An OSError names `folder` rather than the staging directory.
    """
    hidden = f".{folder.name}."
    try:
        target = folder.resolve()  # A symbolic link is kept, and its target is replaced.
        target.parent.mkdir(parents=True, exist_ok=True)
        with tempfile.TemporaryDirectory(dir=target.parent, prefix=hidden) as temporary:
            staging, old = Path(temporary) / "whole", Path(temporary) / "old"
            staging.mkdir()
            yield staging
            if target.exists():
                target.rename(old)
            try:
                staging.rename(target)
            except BaseException:
                if old.exists():
                    old.rename(target)
                raise
    except OSError as problem:
        if problem.filename is not None and hidden not in str(problem.filename):
            raise
        raise OSError(problem.errno, problem.strerror, str(folder)) from None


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
        FileExistsError: `folder` contains files that are not a certificate.
        MissingSolverError: The SAT solver is not installed.
        OSError: The directory cannot be written.
    """
    check_output_directory(folder)
    with replace_directory_atomically(folder) as staging:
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
    files["report.md"] = render_report(manifest).encode()
    manifest["files"] = {name: digest(content) for name, content in sorted(files.items())}
    return {**files, MANIFEST: (json.dumps(manifest, indent=2) + "\n").encode()}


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
    if not contents.refutations:
        scripts = [answer.file for answer in size.answers if answer.file.goals != (QUORUMS_INTERSECT,)]
        scripts = [script for script in scripts if script not in build_theorem_files()]
        names = [f"{script.name}.{goal}" for script in scripts for goal in script.goals if _is_propositional(setting)]
        return {}, dict.fromkeys(names, "no refutation was requested")
    goals = tuple(iter_propositional_goals(setting, proof.clauses, size.uses))
    refuted: dict[str, str] = {}
    left_out: dict[str, str] = {}
    if goals:
        conditions = f"{len(goals)} verification conditions"
        run.report(f"{size.description}: splitting the obligations into {conditions} for the certificate")
    named = {name: (title, obligation) for name, title, obligation in goals}
    about = "a refutation", setting, proof.clauses, size.uses, contents.clauses
    results = map_forked(
        lambda name: _refute_goal(setting, *named[name], contents), [name for name, _, _ in goals], run, about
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


def _refute_goal(
    setting: Setting, title: str, obligation: Obligation, contents: CertificateOptions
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
    steps = refute(clauses)
    if steps is None:
        return "the propositional encoding is satisfiable; it would need more instances of numbers"
    text = write_dimacs(clauses, (title, *meaning)).encode()
    return digest(text), text if contents.clauses else b"", write_drup(steps).encode()


def render_report(manifest: dict[str, Any]) -> str:
    """Return the text of `report.md`. `recheck` compares it exactly, so rewording it needs a new `VERSION`."""
    network = ", ".join(name for name, has in manifest["network"].items() if has) or "reliable"
    faults = ", ".join(map(_describe_fault, manifest["faults"]))
    beside = manifest.get("stated_without", [])
    proved = _list_proved_sizes(manifest)
    missing = manifest.get("left_open", [])
    compared = manifest.get("source_check")
    some = "some properties " if missing else ""
    named = "; ".join(dict.fromkeys(size for part in (manifest, *beside) for size in _list_proved_sizes(part)))
    named = named or "no cluster size"
    lines = [
        f"# {manifest['protocol']}: {some}proved for {named}" if proved or beside else f"# {manifest['protocol']}",
        "",
        f"- Spec: SHA-256 {manifest['spec_sha256']}",
        f"- Network: {network}. Faults: {faults or 'none'}. There is no bound on numbers, steps or messages.",
        *(f"- {line[:1].upper()}{line[1:]}." for line in manifest.get("time", [])),
        *(f"- Only for constants that satisfy {line}." for line in manifest.get("assume", [])),
        *_describe_counters(manifest.get("counters") or {}),
        f"- Proved for: {named}. Other sizes are not covered.",
        f"- Solver: {manifest['solver']}. Written by {manifest['made_by']}.",
        *(f"- {line}" for line in (SourceCheck(**compared).describe() if compared else ())),
        *(f"- NOT proved: {line}." for line in missing),
        "",
    ]
    if proved:
        lines += _render_group(manifest, f"Properties that hold in every reachable state with {' or '.join(proved)}")
    for part in beside:
        without = " or ".join(part["without"])
        sizes = " or ".join(_list_proved_sizes(part))
        lines += _render_group(part, f"Properties that hold without {without}, in every reachable state with {sizes}")
        lines += [f"In addition to the assumptions above, these properties assume that no {without} occurs.", ""]
        if part.get("time", []) != manifest.get("time", []):
            lines += [*(f"- {line[:1].upper()}{line[1:]}." for line in part.get("time", [])), ""]
    if recovery := manifest.get("recovery"):
        claims = describe_recovery([(recovery_proof["goal"], recovery_proof["size"]) for recovery_proof in recovery])
        lines += ["## Recovery", "", *(f"- {claim}" for claim in claims), "", f"In each case, {DISCLAIMER}.", ""]
    guarantees = {Guarantee(claimed["name"]): claimed["largest_size"] for claimed in manifest.get("guarantees", ())}
    for claimed in manifest.get("guarantees", ()):
        guarantee = Guarantee(claimed["name"])
        claim = f"In a generated node, {describe_claim(guarantee, claimed['largest_size'])}. This assumes that:"
        lines += [
            f"## Guarantee: {guarantee.value}",
            "",
            claim,
            "",
            *(f"- {line}" for line in list_assumptions(guarantee, guarantees)),
            "",
        ]
    scope = "It covers no other liveness property." if recovery else "It covers safety only, not liveness."
    lines += [
        "To verify this certificate with a second solver, run `oneleader recheck` on this directory.",
        "",
        "The proof covers the spec under the network and the faults above. It does not cover an implementation, or the",
        f"compiler, disk and machine that run it. {scope}",
    ]
    return "\n".join(lines) + "\n"


def _describe_counters(counters: dict[str, Any]) -> Iterator[str]:
    for name in counters.get("sets", ()):
        yield f"- `proof.elect` replaces `{name}` by a set. `{COUNTERS}` proves that no sender is counted twice."
    for name in counters.get("ignored", ()):
        yield f"- `proof.elect` lets each test of `{name}` have any outcome."


def _describe_fault(fault: dict[str, Any]) -> str:
    of = f" of {fault['of']}" if "of" in fault else ""
    return f"{fault['kind']}{of}" + ("" if fault["up_to"] is None else f" up to {fault['up_to']}")


def _list_proved_sizes(part: dict[str, Any]) -> list[str]:
    return [size["description"] for size in part["sizes"] if size["size"] in part["proved"]]


def _render_group(part: dict[str, Any], heading: str) -> list[str]:
    """Render the properties, the invariant and the obligations of one group."""
    clauses = ", ".join(f"`{name}`" for name in part["invariant"] if name != MEMBERSHIP_THEOREM)
    measured = all("seconds" in obligation for size in part["sizes"] for obligation in size["obligations"])
    lines = [
        f"## {heading}",
        "",
        *(f"- {line}" for line in part["properties"]),
        "",
        "## The invariant",
        "",
        *([f"The inductive invariant is in `proof.elect`. Its clauses are {clauses}."] if clauses else []),
        *([f"In addition, {THEOREM_TEXT}."] if MEMBERSHIP_THEOREM in part["invariant"] else []),
        "The encoding's well-formedness conditions (types, queue positions) are proved as part of the invariant.",
        "",
        "## Obligations",
        "",
        f"| size | obligations | goals | proved | with a DRUP refutation |{' seconds |' if measured else ''}",
        f"|---|---|---|---|---|{'---|' if measured else ''}",
    ]
    for size in part["sizes"]:
        answers = [goal["answer"] for obligation in size["obligations"] for goal in obligation["goals"]]
        cells: list[int | str] = [len(answers), answers.count(UNSAT), len(size["refuted_propositionally"])]
        if measured:
            cells.append(f"{sum(obligation['seconds'] for obligation in size['obligations']):.2f}")
        lines.append(f"| {size['description']} | {len(size['obligations'])} | {' | '.join(map(str, cells))} |")
    return [*lines, ""]
