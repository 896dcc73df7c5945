"""Explain why each clause of an invariant is needed, with a counterexample to induction.

The counterexample starts in an unreachable state that satisfies all other clauses. Either a step from that state breaks
one of them, or a property is false in it.
"""

from collections.abc import Iterator
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.bmc.counterexample import Counterexample, DecodeError, find_induction_counterexample
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import LEARNED_ROLE
from oneleader.modelcheck.proof.trusted.certificate.manifest import ClaimedSize, ClaimGroup
from oneleader.modelcheck.proof.trusted.encode.claims import MINORITY_CANNOT_ELECT
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    IMPLIED_PREFIX,
    Invariant,
    Obligation,
    build_invariant,
    build_obligations,
    list_state_goals,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.sorted_runs.order import has_order_entry
from oneleader.modelcheck.proof.trusted.parallel import map_forked
from oneleader.modelcheck.proof.trusted.scope import ANY, describe_sizes
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProblem
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import PropertyKind, Protocol

QUERY_TIMEOUT_SECONDS = 5.0
MAX_OBLIGATIONS_PER_CLAUSE = 8
"""The maximum number of obligations to try per clause."""
MIN_CLAUSES_TO_FORK = 8
"""With fewer clauses, worker processes cost more time than they save."""


@immutable
class ClauseJustification:
    """A counterexample that shows why a clause is needed, or a remark on why there is none."""

    counterexample: Counterexample | None
    remark: str = ""


def justify_clauses(group: ClaimGroup, protocol: Protocol, run: RunContext) -> dict[str, ClauseJustification]:
    """Explain each auxiliary clause at the smallest fixed size that is proved.

    `protocol` is the certificate's spec, which includes the clauses. The result is keyed by clause name. It is empty if
    links are queues or bags, because decoding a state from the solver's model then takes hours. It is also empty if
    there are learned clauses, which a counterexample would refer to although the report does not show them.
    """
    size = next((size for size in group.claims.sizes if size.size != ANY), None)
    invariants = {claim.name for claim in protocol.properties if claim.kind is PropertyKind.INVARIANT}
    clauses = [name for name in group.claims.invariant if name in invariants]
    has_learned = any(claim.description == LEARNED_ROLE for claim in protocol.properties)
    if size is None or not clauses or has_learned or not group.assumptions.network.is_growing_set:
        return {}
    setting = group.setting(protocol, size.size)
    problem = SizeProblem(int(size.size), setting, group.claims.invariant)
    if problem.has_quorums_of_messages or has_order_entry(problem.clauses):
        return {}  # With such clauses, the solver takes minutes over these examples.
    run.report(f"finding out why each of {len(clauses)} clauses is needed")
    try:
        invariant = build_invariant(setting, group.claims.invariant)
        by_name = {item.name: item for item in build_obligations(setting, invariant)}
    except UnprovableError:
        return {}

    formula_cache: dict[object, str] = {}

    def explain(clause: str) -> ClauseJustification:
        dependents = list(_weaken_obligations(size, by_name, clause))
        return _explain_clause(setting, invariant, dependents, clause, formula_cache)

    cache_key = "why a clause is needed", setting, group.claims.invariant, size.uses
    if len(clauses) >= MIN_CLAUSES_TO_FORK:
        justifications = map_forked(explain, clauses, run, cache_key, _has_counterexample)
    else:
        justifications = list(run.cache.map(cache_key, clauses, partial(map, explain), _has_counterexample))
    return dict(zip(clauses, justifications, strict=True))


def _has_counterexample(justification: ClauseJustification) -> bool:
    return justification.counterexample is not None


def _weaken_obligations(size: ClaimedSize, by_name: dict[str, Obligation], clause: str) -> Iterator[Obligation]:
    """Yield the obligations whose proofs used `clause`, with that hypothesis removed.

    Obligations for properties come first, because they matter most to the reader.
    """
    dependents = [
        (name, goal)
        for name, uses in size.uses.items()
        for goal, used in uses.items()
        if clause in used and goal != clause and MINORITY_CANNOT_ELECT not in (goal, name.removeprefix(IMPLIED_PREFIX))
    ]
    for name, goal in sorted(dependents, key=lambda entry: not entry[0].startswith(IMPLIED_PREFIX)):
        if (entry := by_name.get(name)) is not None:
            goals = tuple(candidate for candidate in entry.goals if candidate.name == goal)
            yield replace(
                entry, goals=goals, hypotheses=tuple(used for used in entry.hypotheses if used.name != clause)
            )


def _explain_clause(
    setting: Setting, invariant: Invariant, dependents: list[Obligation], clause: str, formula_cache: dict[object, str]
) -> ClauseJustification:
    remaining = replace(invariant, clauses=tuple(claim for claim in invariant.clauses if claim.name != clause))
    properties = tuple(
        claim for claim in list_state_goals(setting) if claim.name not in (MINORITY_CANNOT_ELECT, clause)
    )
    others_suffice = len(dependents) <= MAX_OBLIGATIONS_PER_CLAUSE
    for obligation in dependents[:MAX_OBLIGATIONS_PER_CLAUSE]:
        try:
            example = find_induction_counterexample(
                setting, obligation, remaining, properties, QUERY_TIMEOUT_SECONDS, formula_cache
            )
            if example is not None:
                begins = f"a state that satisfies every clause except {clause}"
                return ClauseJustification(replace(example, trace=replace(example.trace, begins=begins)))
        except DecodeError, ValueError:
            others_suffice = False
    if others_suffice:
        return ClauseJustification(None, f"For {describe_sizes(setting)}, the other clauses suffice.")
    return ClauseJustification(None, "No counterexample to induction was found without this clause.")
