"""Store the clauses and hints of a proof with learned clauses, so that the next command need not search again.

Unlike other invariants, they are used only for the same spec, because they are too slow to prove without their hints.
"""

import base64
import lzma
from dataclasses import replace

import msgspec

from oneleader import __version__
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.base.store.earlier_runs import RESULTS
from oneleader.modelcheck.base.store.serialization import digest
from oneleader.modelcheck.proof.search.attempts import ONLY_FIXED_SIZES, Attempts, list_unfinished_sizes, make_proof
from oneleader.modelcheck.proof.trusted.clauses import (
    INFERRED_HEADING,
    extract_clause,
    format_clause_prefix,
    format_clauses,
    list_omitted_properties,
    omit_properties,
)
from oneleader.modelcheck.proof.trusted.networks import covers_network
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Network
from oneleader.spec.typechecking.typecheck import check


class _Outline(msgspec.Struct):
    """What the checker needs to repeat a proof of the spec without the `omitted` properties."""

    omitted: tuple[str, ...]
    text: str
    clauses: tuple[str, ...]
    network: tuple[bool, bool, bool]
    uses: list[tuple[int | None, dict[str, dict[str, tuple[str, ...]]]]]


def save_proof(attempts: Attempts, proof: Proof) -> None:
    """Save a proof and its reduced proof, with the sizes that were tried."""
    outlines = [
        _Outline(
            list_omitted_properties(proof.original, part.original),
            format_clauses(part.inferred),
            part.clauses,
            (part.network.loss, part.network.duplication, part.network.reordering),
            [(size.size, {name: dict(uses) for name, uses in size.uses.items()}) for size in part.sizes if size.proved],
        )
        for part in filter(None, (proof, proof.reduced))
    ]
    content = lzma.compress(msgspec.json.encode((attempts.options.required_sizes, outlines)))
    RESULTS.save(_make_key(attempts), base64.b64encode(content).decode())


def has_stored_proof(attempts: Attempts) -> bool:
    return attempts.options.reuses_invariant and RESULTS.load(_make_key(attempts)) is not None


def repeat_stored_proof(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Prove the stored clauses again, if they were found in an attempt at all the requested sizes."""
    try:
        content = lzma.decompress(base64.b64decode(RESULTS.load(_make_key(attempts)) or ""))
        tried, outlines = msgspec.json.decode(content, type=tuple[set[int | None], list[_Outline]])
        if not tried.issuperset(attempts.options.required_sizes) or not any(attempts.options.sizes):
            return Reason.NOT_APPLICABLE
        whole, *others = (_repeat(outline, attempts, run) for outline in outlines)
    except lzma.LZMAError, msgspec.DecodeError, SpecError:
        return Reason.NOT_APPLICABLE
    is_covered = all(covers_network(part.original, attempts.assumptions, part.network) for part in (whole, *others))
    if not whole.proved or not is_covered:
        return Reason.INCONCLUSIVE
    solved = {size.size: size for size in whole.sizes}
    requested = list_unfinished_sizes(attempts.protocol, attempts.options, attempts.assumptions)
    sizes = (solved.get(size.size) or replace(size, refused=ONLY_FIXED_SIZES) for size in requested)
    return replace(whole, sizes=tuple(sizes), reduced=next((part for part in others if part.proved), None))


def _repeat(outline: _Outline, attempts: Attempts, run: RunContext) -> Proof:
    original = omit_properties(attempts.protocol, outline.omitted) if outline.omitted else attempts.protocol
    text = format_clause_prefix(original, INFERRED_HEADING) + outline.text
    extended = check(replace(original.source, text=text))[0] if outline.text else original
    own = {claim.name for claim in original.properties}
    added = (claim for claim in extended.properties if claim.name not in own)
    inferred = tuple(extract_clause(extended, claim) for claim in added)
    proof = make_proof(extended, outline.clauses, (), replace(attempts.assumptions, network=Network(*outline.network)))
    sizes = (
        discharge({size: proof.setting(size)}, outline.clauses, attempts.options.seconds, run, known_uses=uses)[0]
        for size, uses in outline.uses
        if size in attempts.options.sizes
    )
    return replace(proof, original=original, inferred=inferred, sizes=tuple(sizes))


def _make_key(attempts: Attempts) -> str:
    subject = digest((attempts.protocol, attempts.assumptions), ignores_layout=True)
    return f"learned clauses of {subject} by {__version__}"
