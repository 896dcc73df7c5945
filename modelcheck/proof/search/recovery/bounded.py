"""Decide a `recovers` property for the model checker, when its state graph is too large to search.

The invariant consists of the safety properties that the model checker has just verified, and of lemmas that are
inductive relative to them. It therefore holds in all states within the bounds, which is all that the verdict claims.
"""

from collections.abc import Collection, Hashable, Iterator
from dataclasses import replace
from functools import lru_cache

from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.base.budgets import SMALL_SIZE
from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.survivors import list_crashable_groups
from oneleader.modelcheck.proof.search.recovery.goals import is_provable
from oneleader.modelcheck.proof.search.recovery.lemmas import derive_lemmas, to_claim
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate, claim_from_expression
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import build_invariant
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encoding_check.check import check_encoding
from oneleader.modelcheck.proof.trusted.recovery.confirmation import QUERY_SECONDS
from oneleader.modelcheck.proof.trusted.recovery.schedule import find_unschedulable, find_unsupported, name_goal
from oneleader.modelcheck.proof.trusted.solvers import MissingSolverError
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.modelcheck.semantics.initial_states import pick_given_values
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.analysis.own_quorum import find_local_quorum
from oneleader.spec.protocol import (
    IN_EVERY_STATE,
    Compare,
    Comparison,
    Constant,
    Property,
    PropertyKind,
    Protocol,
    Read,
    Self,
)
from oneleader.spec.types import NatType, ProcessType

OWN_QUORUM_SECONDS = 30.0
"""The query limit with per-process quorums. The queries are harder, and the search that they replace is far larger."""


def prove_recovers(
    model: Model,
    claim: Property,
    *,
    assumes_bounds: bool = False,
    inputs: Collection[str] = (),
    run: RunContext = DEFAULT_RUN,
) -> bool:
    """Return whether a `recovers` is proved for a model whose safety search has finished without a violation.

    With `assumes_bounds`, only states in which the variables are within the model's bounds need to recover. The
    recovery may call the `inputs`.
    """
    if find_unschedulable(model.protocol, model.network):
        return False
    if _fails_for_small_cluster(model, claim, assumes_bounds, inputs, run):
        return False
    # The property was selected for this model, so the model's faults are those under which it is stated.
    properties = tuple(
        replace(other, without=frozenset())
        for other in model.protocol.properties
        if other.kind is not PropertyKind.STAYS
    )
    setting = _share_setting(replace(model.protocol, properties=properties), model.sizes, model.network, model.faults)
    if setting.crashes and not any(list_crashable_groups(model, claim)):
        return False  # nodes would have to restart first, and the state after that may be beyond the bounds
    if claim.quorum_is_own:
        model = _verify_all_invariants(model, run)
    selected = [other for other in properties if model.only is None or other.name in model.only]
    verified = tuple(other.name for other in selected if other.kind in IN_EVERY_STATE)

    goal = name_goal(claim.name, inputs)
    seconds = QUERY_SECONDS if find_local_quorum(model.protocol) is None else OWN_QUORUM_SECONDS

    def is_proved(invariant: tuple[StatePredicate, ...]) -> bool:
        return is_provable(setting, invariant, goal, seconds, run)

    def attempt() -> bool:
        try:
            known = (*_encode_verified(setting, verified), *(_encode_bounds(setting, model) if assumes_bounds else ()))
            if is_proved(known):
                return True
            lemmas = _encode_lemmas(setting, verified, run)
            return bool(lemmas) and is_proved((*known, *lemmas))
        except UnprovableError, MissingSolverError:
            return False

    # The proof is for all constants at once, and each larger size asks for that of the small one.
    results = _list_results(
        setting.protocol,
        model.sizes,
        model.network,
        model.faults,
        verified,
        tuple(model.caps.declared.items()) if assumes_bounds else (),
    )
    if goal not in results:
        if not (has_succeeded := attempt()):
            run.check()  # An attempt with more time may succeed.
        results[goal] = has_succeeded
    return results[goal]


def _fails_for_small_cluster(
    model: Model, claim: Property, assumes_bounds: bool, inputs: Collection[str], run: RunContext
) -> bool:
    """Return whether the same attempt fails for fewer nodes. That takes seconds instead of minutes."""
    if model.sizes[0] <= SMALL_SIZE or find_unsupported(model.protocol, model.network):
        return False
    sizes = (SMALL_SIZE,)
    small = replace(model, sizes=sizes, given=pick_given_values(model.protocol, sizes))
    return any(list_crashable_groups(small, claim)) == any(list_crashable_groups(model, claim)) and not prove_recovers(
        small, claim, assumes_bounds=assumes_bounds, inputs=inputs, run=run
    )


def add_verified_lemmas(model: Model, lemmas: Protocol, run: RunContext) -> Model | None:
    """Return the model with those invariants of `lemmas` that hold within its bounds, or None if none do.

    `lemmas` is the model's protocol with further invariants.
    """
    if find_unschedulable(model.protocol, model.network):
        return None
    known = model.protocol.properties
    candidates = [claim for claim in lemmas.properties if claim.name not in {other.name for other in known}]
    candidates = [claim for claim in candidates if not observes_network((claim,))]
    defined = {definition.name for definition in model.protocol.definitions}
    definitions = (*model.protocol.definitions, *(extra for extra in lemmas.definitions if extra.name not in defined))
    while candidates:
        protocol = replace(model.protocol, definitions=definitions, properties=(*known, *candidates))
        names = frozenset(claim.name for claim in candidates)
        exploration = explore(replace(model, protocol=protocol, only=names), Options().with_run(run))
        if exploration.is_interrupted:
            raise KeyboardInterrupt
        run.check()
        if exploration.answer is Answer.HOLDS:
            return replace(model, protocol=protocol, only=None if model.only is None else model.only | names)
        violation = exploration.trace.violation if exploration.trace is not None else None
        if violation is None or violation.property not in names:
            return None
        candidates = [claim for claim in candidates if claim.name != violation.property]
    return None


def _verify_all_invariants(model: Model, run: RunContext) -> Model:
    """Return the model with all its invariants selected, if a search shows that they hold.

    With per-process quorums, that search is far smaller than the one for recovery, which the invariants can replace.
    """
    claims = (claim for claim in model.protocol.properties if not observes_network((claim,)))
    names = frozenset(claim.name for claim in claims if claim.kind in IN_EVERY_STATE)
    if model.only is None or names <= model.only:
        return model
    exploration = explore(replace(model, only=names), Options().with_run(run))
    if exploration.is_interrupted:
        raise KeyboardInterrupt
    run.check()
    return replace(model, only=model.only | names) if exploration.answer is Answer.HOLDS else model


# A model usually has several `recovers` properties, and they need the same encoding and the same lemmas.
_share_setting = lru_cache(maxsize=1)(Setting)


@lru_cache(maxsize=8)
def _list_results(*_: Hashable) -> dict[str, bool]:
    """Return the table in which the attempts with the same setting, invariants and bounds record their results."""
    return {}


@lru_cache(maxsize=1)
def _encode_verified(setting: Setting, verified: tuple[str, ...]) -> tuple[StatePredicate, ...]:
    return build_invariant(setting, verified).claims


@lru_cache(maxsize=1)
def _encode_lemmas(setting: Setting, verified: tuple[str, ...], run: RunContext) -> tuple[StatePredicate, ...]:
    quantified = replace(setting, quantified=True)
    lemmas = derive_lemmas(quantified, build_invariant(quantified, verified), about_tokens=False, run=run)
    if lemmas:
        check_encoding(quantified)
    return tuple(to_claim(setting, lemma) for lemma in lemmas)


def _encode_bounds(setting: Setting, model: Model) -> Iterator[StatePredicate]:
    """Yield a claim for each bound that the check declares on a `nat` variable."""
    for kind in model.protocol.kinds:
        for variable in kind.variables:
            limit = model.caps.declared.get((kind.name, variable.name))
            if limit is not None and isinstance(variable.type, NatType):
                value = Read(Self(ProcessType(kind.name)), variable.name, variable.type)
                is_within = Compare(Comparison.LESS_EQUAL, value, Constant(limit, variable.type))
                yield claim_from_expression(setting, f"{variable.name}-bound", is_within, kind.name)
