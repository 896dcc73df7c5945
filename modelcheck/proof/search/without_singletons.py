"""Extend a proof to any number of the processes of which every check has only one.

One lock server is part of a design, but one worker only keeps a check small. The invariant tells them apart: if it is
still inductive with several, the proof needs no such limit.
"""

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base.run import OutOfTimeError, RunContext
from oneleader.modelcheck.base.words import count
from oneleader.modelcheck.proof.search.attempts import (
    TRIAL_SECONDS,
    ProofOptions,
    discharge_sizes,
    make_setting,
)
from oneleader.modelcheck.proof.search.open_obligations import guess_inductive
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.rewrite_checks import check_proof_against_text
from oneleader.modelcheck.proof.trusted.scope import find_singleton_kinds
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.spec.typechecking.typecheck import check

SEVERAL = 2


def may_drop_singletons(proof: Proof) -> bool:
    """Return whether only the singleton types keep a proof from covering every cluster."""
    is_general = proof.proved and any(size.size is None for size in proof.sizes)
    own = proof.original.source.text.rstrip("\n")
    is_extension = proof.counters is None and all(part.protocol.source.text.startswith(own) for part in proof.parts)
    return is_general and is_extension and bool(find_singleton_kinds(proof.original))


def prove_without_singletons(proof: Proof, options: ProofOptions, run: RunContext) -> Proof | None:
    """Return a checked proof for any number of each type, or None if the same invariant does not suffice."""
    options, parts = ProofOptions(sizes=(None,), seconds=options.seconds), list[Proof]()
    with suppress(OutOfTimeError, SpecError, UnprovableError):
        for part in proof.parts:
            protocol = _add_larger_check(part.protocol, proof.original)
            setting = make_setting(protocol, SEVERAL, part.assumptions)
            if guess_inductive(setting, part.clauses, TRIAL_SECONDS, run) is False:
                return None
            sizes = discharge_sizes(protocol, part.clauses, options, part.assumptions, run)
            if not all(size.proved for size in sizes):
                return None
            original = _add_larger_check(proof.original, proof.original)
            parts.append(replace(part, original=original, protocol=protocol, sizes=sizes, restricted=(), recovery=()))
        wider = replace(parts[0], restricted=tuple(parts[1:]))
        check_proof_against_text(wider)
        return wider
    return None


def _add_larger_check(protocol: Protocol, original: Protocol) -> Protocol:
    """Insert a check with several processes of each type after the text of `original`, with which `protocol` starts."""
    own = original.source.text.rstrip("\n")
    name = "_".join([*(item.name for item in original.checks), "larger"])
    sizes = ", ".join(count(SEVERAL, kind.name) for kind in original.kinds)
    text = f"{own}\ncheck {name}: {sizes}{protocol.source.text.removeprefix(own)}"
    return check(replace(protocol.source, text=text))[0]
