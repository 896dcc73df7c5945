"""Encode the spec's own properties and the standard ones in the circuit of a cluster."""

from collections.abc import Iterator
from itertools import combinations

from oneleader.modelcheck.proof.invariants.data.world.cluster import Cluster
from oneleader.modelcheck.proof.invariants.data.world.domain import ARMED, UP
from oneleader.modelcheck.proof.invariants.data.world.gates import TRUE
from oneleader.modelcheck.proof.invariants.data.world.state import SELF, State
from oneleader.modelcheck.semantics.properties import (
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM, is_own_quorum
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.types import BOOL, kind_of


def encode_properties(state: State) -> dict[str, int]:
    """Return the literal of each property about states."""
    domain = state.domain
    circuit = domain.circuit
    claims = (claim for claim in domain.protocol.properties if claim.kind in ir.IN_EVERY_STATE)
    holds = {claim.name: _encode_claim(claim, state) for claim in claims}
    shared = (circuit.any(map(circuit.both, one, other)) for one, other in combinations(state.led, 2))
    holds[ONE_LEADER_PER_TOKEN] = circuit.any(shared) ^ 1
    holds[TOKEN_NEVER_GOES_BACKWARDS] = circuit.any(_iter_fallen_tokens(state)) ^ 1
    if (voters := domain.leader.elected_by) is not None:
        name = QUORUM if QUORUM in domain.definitions else f"{QUORUM}:{kind_of(voters.type)}"
        test = is_own_quorum(domain.protocol, voters) or ir.Apply(name, None, (voters,), BOOL)
        everyone = enumerate(domain.processes[domain.leader.kind])
        cases = (circuit.implies(state.leads(at), state.evaluate(test, {SELF: process})) for at, process in everyone)
        holds[LEADER_HOLDS_QUORUM] = circuit.all(cases)
    return holds


def encode_step_violation(cluster: Cluster, claim: ir.Property) -> int:
    """Return the literal that the step changes something that a step property watches, and violates it."""
    circuit = cluster.circuit
    unchanged = []
    for kind, place in sorted(reads_of_step(cluster.protocol, claim)):
        name = next((name for name in (place, ARMED + place) if name in cluster.domain.cells[kind]), UP)
        old, new = (state.cells[kind][0].get(name, TRUE) for state in (cluster.before, cluster.after))
        unchanged.append(circuit.equal(old, new))
    return circuit.either(circuit.all(unchanged), _encode_claim(claim, cluster.before)) ^ 1


def _encode_claim(claim: ir.Property, state: State) -> int:
    if claim.about is None:
        holds: int = state.evaluate(claim.expression, {})
        return holds
    everyone = state.domain.processes[claim.about]
    return state.domain.circuit.all(state.evaluate(claim.expression, {SELF: process}) for process in everyone)


def _iter_fallen_tokens(state: State) -> Iterator[int]:
    for number, bits in enumerate(state.led):
        for earlier, has_led in enumerate(bits):
            is_lower = state.read_token(number).at_least(earlier) ^ 1
            yield state.domain.circuit.all((state.leads(number), has_led, is_lower))
