"""Prove the remaining properties of a spec if some of its own have kept the proof from succeeding."""

from __future__ import annotations

import time
from collections.abc import Callable, Collection
from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.proof.attempts import ProofOptions, count_proved_sizes
from oneleader.modelcheck.proof.result import Proof
from oneleader.spec import syntax
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.parser import parse
from oneleader.spec.protocol import PropertyKind, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typecheck import check

MAX_SECONDS = 60.0
"""The time limit of the second proof, which only adds detail to a verdict that stays unknown."""
PROVABLE_KINDS = (PropertyKind.SAFETY, PropertyKind.STEP, PropertyKind.INVARIANT)


def prove_other_properties(
    failed: Proof, options: ProofOptions, run: RunContext, prove: Callable[[Protocol, ProofOptions, RunContext], Proof]
) -> Proof:
    """Add to a proof that failed at every size a complete proof of the spec without its own open properties."""
    protocol = failed.original
    own = [claim for claim in protocol.properties if claim.kind in PROVABLE_KINDS]
    omitted = [claim for claim in own if claim.name in failed.unproved or claim.without]
    is_to_blame = any(claim.kind is not PropertyKind.INVARIANT and not claim.without for claim in omitted)
    has_others = protocol.leader is not None or len(omitted) < len(own)
    if not (options.search and is_to_blame and has_others) or count_proved_sizes(failed) or failed.reduced:
        return failed
    deadline = min(time.monotonic() + MAX_SECONDS, options.search_deadline + options.overtime_seconds)
    names = [claim.name for claim in omitted]
    with suppress(SpecError, OutOfTimeError):
        run.report(f"proving the properties other than {', '.join(names)}")
        proof = prove(
            _omit_properties(protocol, names), replace(options, search_deadline=deadline), run.until(deadline)
        )
        return replace(failed, reduced=proof) if proof.proved else failed
    return failed


def _omit_properties(protocol: Protocol, names: Collection[str]) -> Protocol:
    """Remove declarations from the text of a spec, to which a proof appends its clauses. Raises SpecError."""
    source = protocol.source
    lines, items = list(source.lines), parse(source).items
    ends = [*(item.span.line for item in items[1:]), len(lines) + 1]
    for item, end in zip(items, ends, strict=True):
        if isinstance(item, syntax.PropertyItem) and item.name.text in names:
            lines[item.span.line - 1 : end - 1] = [""] * (end - item.span.line)
    return check(Source(source.name, "\n".join(lines) + "\n"))[0]
