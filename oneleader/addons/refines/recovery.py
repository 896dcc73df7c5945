"""Prove the `recovers` properties of a refining spec, which it cannot inherit, from the invariants that it can.

The recovery prover may assume two kinds of invariant. Some are stated identically in the abstract spec, and so are
inherited. The others are proved here to be inductive relative to those.
"""

from collections.abc import Sequence
from contextlib import suppress
from dataclasses import replace

from oneleader.addons.refines.inheritance import list_shared_invariants
from oneleader.addons.refines.pair import Pair
from oneleader.addons.refines.verdict import Recovery
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.proof.search.recovery.goals import prove_goal
from oneleader.modelcheck.proof.search.recovery.lemmas import select_inductive
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.recovery.schedule import find_unschedulable, list_recovers
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Apply, Protocol
from oneleader.spec.source import Source
from oneleader.spec.traversal import contains_node
from oneleader.spec.typechecking.typecheck import check

TEMPLATE_SPEC = "production_members"
"""The built-in spec whose stored clauses are tried for every spec in which they are well-typed."""


def prove_recovery(pair: Pair, sizes: Sequence[int], seconds: float, run: RunContext) -> tuple[Recovery, ...]:
    """Return the `recovers` properties that are proved for any of the sizes, at which refinement must be proved.

    `pair.full` is the refining spec, and `pair.core` the abstract one. `seconds` limits each solver query.
    """
    goals = [claim.name for claim in list_recovers(pair.full)]
    if not goals or find_unschedulable(pair.full, pair.full.network):
        return ()
    protocol = _add_stored_clauses(pair.full)
    # A definition can expand to a costly hypothesis, so an invariant that uses one is left to the induction.
    inherited = [claim.name for claim in list_shared_invariants(pair) if not contains_node(claim.expression, Apply)]
    instances: dict[int | None, tuple[Setting, Sequence[StatePredicate]]] = {}

    def instantiate(size: int | None) -> tuple[Setting, Sequence[StatePredicate]]:
        if size not in instances:
            run.report(f"proving that {size} nodes can recover")
            instances[size] = _build_invariant(make_untimed_setting(protocol, size), inherited, run.jobs)
        return instances[size]

    results = []
    for goal in goals:
        proved = tuple(
            proof.size for proof in prove_goal(instantiate, goal, sizes, seconds, run) if proof.size is not None
        )
        if proved:
            results.append(Recovery(goal, proved))
    return tuple(results)


def _build_invariant(setting: Setting, inherited: list[str], jobs: int) -> tuple[Setting, Sequence[StatePredicate]]:
    """Return the inherited invariants, and those of the others that are inductive."""
    quantified = replace(setting, quantified=True)
    others = [claim.name for claim in setting.protocol.properties if claim.name not in inherited]
    candidates = build_invariant(quantified, others).clauses
    inductive = select_inductive(quantified, build_invariant(quantified, inherited), candidates, jobs)
    return setting, build_invariant(setting, [*inherited, *(claim.name for claim in inductive)]).claims


def _add_stored_clauses(protocol: Protocol) -> Protocol:
    """Return the spec with the clauses of `TEMPLATE_SPEC`, or unchanged if any of them is ill-typed in it."""
    clauses = list_builtin_specs()[TEMPLATE_SPEC].with_suffix(".invariant").read_text(encoding="utf-8")
    with suppress(SpecError):
        return check(Source(protocol.source.name, f"{protocol.source.text}\n\n{clauses}"))[0]
    return protocol
