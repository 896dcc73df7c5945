"""Apply the accounting to the result of `prove`. Each function raises SourceMismatchError for an omission."""

from collections.abc import Collection, Iterator

from oneleader.modelcheck.proof.trusted.accounting.outline import reject_omissions
from oneleader.modelcheck.proof.trusted.accounting.safety import (
    SafetyClaim,
    find_network_gaps,
    find_safety_gaps,
    list_properties,
)
from oneleader.modelcheck.proof.trusted.encode.outlines import list_scripts
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solvers import UNSAT
from oneleader.spec.protocol import Fault, Network


def check_obligations(proof: Proof) -> None:
    """Check that the solver has proved everything on which the proved sizes and goals depend."""
    reject_omissions(proof.original, _find_gaps(proof))


def check_request(
    proof: Proof, sizes: Collection[int | None], network: Network | None, faults: tuple[Fault, ...] | None
) -> None:
    """Check that a proof answers what the user asked. None stands for the spec's own network or faults."""
    spec = proof.original
    reject_omissions(
        spec, _find_request_gaps(proof, sizes, network or spec.network, spec.faults if faults is None else faults)
    )


def _list_proved(proof: Proof) -> set[int | None]:
    return {size.size for size in proof.sizes if size.proved}


def _find_gaps(proof: Proof) -> Iterator[str]:
    for part in proof.parts:
        for size in (size for size in part.sizes if size.proved):
            scripts = list_scripts(result.file for result in size.answers if set(result.answers) == {UNSAT})
            claim = SafetyClaim(size.size, part.network, part.faults, part.without)
            gaps = find_safety_gaps(proof.original, part.protocol, claim, part.clauses, scripts)
            yield from (f"{gap}, for {size.description}" for gap in gaps)
            if proof.counters is not None and proof.counters.rewriting.sets:
                lemma = proof.counters.lemma
                if lemma is None or _list_proved(lemma).isdisjoint({None, size.size}):
                    yield f"that no sender is counted twice, for {size.description}"
    for recovery in proof.recovery:
        if recovery.size not in _list_proved(proof) or proof.ignored_counters:
            yield f"the invariant and the counters on which `{recovery.goal}` depends"
    bases = [result.basis for result in proof.guarantees if not result.unmet]
    if bases[1:] and any(basis.needs_disk or basis.term != bases[0].term for basis in bases):
        yield "one leader at a time for nodes that rejoin"


def _find_request_gaps(
    proof: Proof, sizes: Collection[int | None], network: Network, faults: tuple[Fault, ...]
) -> Iterator[str]:
    lemma = None if proof.counters is None else proof.counters.lemma
    for part in filter(_list_proved, filter(None, (*proof.parts, proof.reduced, lemma))):
        yield from (f"the fault `{fault}`" for fault in faults if fault not in part.faults)
        if part is not lemma:
            yield from find_network_gaps(part.original, network, part.network)
        elif not set(part.network.faults) >= set(network.faults):
            yield "that no sender is counted twice on the claimed network"
    if proof.recovery and not network.reordering:
        yield "recovery on a network that preserves the order of messages"
    for name, without in list_properties(proof.original, faults).items() if proof.is_sufficient else ():
        required = {size for size in sizes if size or proof.proved or not proof.is_any_optional}
        if not any(part.without == without and _list_proved(part) >= required for part in proof.parts):
            yield f"`{name}` for all requested sizes"
