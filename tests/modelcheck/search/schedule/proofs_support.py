"""Make up the proofs that the model checker's schedule takes."""

from collections.abc import Iterable

from oneleader.modelcheck.evidence.facts import Method, Proved, Scope
from oneleader.modelcheck.search.schedule.evidence import SafetyProof
from oneleader.spec.protocol import Protocol


def make_safety_proof(protocol: Protocol, sizes: tuple[int, ...], names: Iterable[str]) -> SafetyProof:
    scope = Scope.of_spec(protocol, sizes)
    return SafetyProof(protocol, tuple(Proved(name, scope, Method.INDUCTION) for name in names))
