"""Look for a cluster size at which two quorums do not intersect. No invariant can make up for that."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import combinations, islice, product

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.proof.explain.counterexamples import ProofFailure
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.scope import describe_sizes, make_untimed_setting
from oneleader.modelcheck.proof.trusted.solving.size_problem import describe_disjoint_quorums
from oneleader.modelcheck.search.models import describe_given_constants
from oneleader.modelcheck.semantics.evaluate import Scope, evaluate
from oneleader.modelcheck.semantics.initial_states import (
    find_given_values,
    find_violated_assumption,
    iter_candidates,
    make_constant_reader,
)
from oneleader.modelcheck.semantics.model import Model, Name
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.protocol import Definition
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_reads
from oneleader.spec.types import kind_of

LARGEST_SIZE = 8
MAX_ASSIGNMENTS = 20
"""The number of assignments of the constants that are tried for each size, if each process has its own quorums."""


def find_disjoint_size(proof: Proof, run: RunContext) -> ProofFailure | Reason:
    """Describe two disjoint quorums at one of the unproved sizes.

    They violate `quorums_intersect`, unless each process has quorums of its own, for which there is no such property.
    """
    protocol, own = proof.original, find_local_quorum(proof.original)
    if all(item.name != "quorum" or item.span == NOWHERE for item in protocol.definitions):
        return Reason.NOT_APPLICABLE
    unproved = {size.size for size in proof.sizes if not size.proved}
    for size in (size for size in range(1, LARGEST_SIZE + 1) if unproved & {size, None}):
        run.check()
        setting = make_untimed_setting(protocol, size)
        if not setting.has_enough_values or find_given_values(protocol, setting.model.sizes) is None:
            continue
        if own is None and (text := describe_disjoint_quorums(setting)):
            return ProofFailure(None, f"{describe_sizes(setting)}: {text}", True, (QUORUMS_INTERSECT,))
        for text in () if own is None else _iter_own_disjoint_quorums(setting.model, own, run):
            return ProofFailure(None, f"{describe_sizes(setting)}: {text}", False, has_disjoint_quorums=True)
    return Reason.INCONCLUSIVE


def _iter_own_disjoint_quorums(model: Model, quorum: Definition, run: RunContext) -> Iterator[str]:
    protocol, kind = model.protocol, kind_of(quorum.parameters[0].type)
    constants = {(item.name, variable.name) for item in protocol.kinds for variable in item.variables if variable.given}
    if quorum.kind is None or not find_reads(protocol, quorum.body) <= constants:
        return
    everyone = frozenset(range(model.size(kind)))
    subsets = [frozenset(subset) for size in range(len(everyone) + 1) for subset in combinations(everyone, size)]
    for given in dict.fromkeys(islice(iter_candidates(protocol, model.sizes), MAX_ASSIGNMENTS)):
        run.check()
        if find_violated_assumption(protocol, model.sizes, given) is not None:
            continue
        read, owners = make_constant_reader(given), model.names[model.kind_index[quorum.kind]]
        accepted = {
            (owner, subset): f"{{{', '.join(str(Name(kind, at)) for at in sorted(subset))}}} for {owner}"
            for owner, subset in product(owners, subsets)
            if (owner.kind != kind or owner.number in subset)  # A candidate votes for itself.
            and evaluate(quorum.body, Scope(model, read, owner, {quorum.parameters[0].identity: subset}))
        }
        for (first, subset), second in product(accepted, owners):
            if first != second and (rest := accepted.get((second, everyone - subset))):
                values = describe_given_constants(replace(model, given=given), protocol.kind(kind))
                yield f"two quorums do not intersect{values}: {accepted[first, subset]} and {rest}"
