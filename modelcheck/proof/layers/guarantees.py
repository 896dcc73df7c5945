"""Assemble the obligations of each guarantee for a spec, and discharge them."""

from __future__ import annotations

from collections.abc import Callable, Iterator, Sequence
from concurrent.futures import Future
from enum import Enum
from functools import lru_cache

from oneleader.modelcheck.proof.encode import logic
from oneleader.modelcheck.proof.encode.counted_quorums import build_intersection_obligation, build_majority_obligation
from oneleader.modelcheck.proof.encode.member_majorities import NEAR_LEMMA
from oneleader.modelcheck.proof.encode.obligations import Goal, Obligation, ObligationFile, render_obligation
from oneleader.modelcheck.proof.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.encode.setting import Setting, UnprovableError, base_view, process_sort
from oneleader.modelcheck.proof.encode.steps import encode_steps
from oneleader.modelcheck.proof.encode.units import Unit, actor_term
from oneleader.modelcheck.proof.encode.values import Members, at_most_one
from oneleader.modelcheck.proof.layers.lease import Lease, LeaseTiming
from oneleader.modelcheck.proof.layers.membership_obligations import MembershipStep, is_stamped_consistently
from oneleader.modelcheck.proof.layers.membership_roles import MembershipRoles, find_membership_roles
from oneleader.modelcheck.proof.layers.model import Model, build_model_obligations, make_lemma
from oneleader.modelcheck.proof.layers.reconfiguration import Reconfiguration
from oneleader.modelcheck.proof.layers.rejoin import Rejoin
from oneleader.modelcheck.proof.layers.roles import UnmetError, find_election_roles
from oneleader.modelcheck.proof.layers.spec_obligations import (
    Obligations,
    require_election,
    require_token_order,
)
from oneleader.modelcheck.proof.layers.spec_step import NodeState, SpecStep
from oneleader.modelcheck.proof.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.solvers import UNSAT, SolverResponse, open_z3_pool, z3_answers
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec.environment import StateLoss, find_state_losses
from oneleader.spec.founders import find_founder_variables
from oneleader.spec.immutable import immutable
from oneleader.spec.own_quorum import find_local_quorum
from oneleader.spec.protocol import Expression, Fault, FaultKind, Protocol, Read

MAX_CHANGING_SIZE = 5
"""The most nodes, members or not, for which the steps of a spec with changing members are checked."""
SAMPLE_SIZE = 3
"""The size at which to look for a counterexample. For any number of nodes, a false obligation only times out."""
QUICK_SECONDS, SECONDS = 0.5, 60.0
"""The time limits of a first attempt and of the final one. A query that holds takes milliseconds."""

DRIFT_LEMMA = """; clocks whose rates are within 1 +- drift differ by at most the ratio of the lease model
(set-logic ALL)
; In any period, a clock advances by at least `least`, which is (1 - drift) times the period, and by at most
; (1 + drift) times the period, which is ratio * least.
(declare-const ratio Real) (declare-const least Real) (declare-const fast Real) (declare-const slow Real)
(assert (and (<= 1 ratio) (<= least slow) (<= fast (* ratio least))))
(assert (not (<= fast (* ratio slow))))
(check-sat)
"""


class Guarantee(Enum):
    """A guarantee of the runtime. The values appear in certificates and in JSON."""

    EXCLUSIVE = "one-leader-at-a-time"
    REJOIN = "rejoin"


@immutable
class GuaranteeResult:
    """Whether a guarantee is proved for a spec.

    `unmet` is the first obligation that was not proved, or empty. `largest` is the largest number of nodes that the
    proof covers, or None for any number. `obstacle` says why no node can be generated, if that is what is unmet.
    """

    guarantee: Guarantee
    unmet: str
    largest: int | None
    obstacle: str = ""


def list_guarantees(protocol: Protocol) -> tuple[Guarantee, ...]:
    """Return the guarantees that the runtime could give for a spec. The lease layer needs `confirmed by`."""
    if protocol.leader is None:
        return ()
    return (Guarantee.REJOIN,) if protocol.leader.confirmed_by is None else tuple(Guarantee)


def find_largest_size(protocol: Protocol) -> int | None:
    """Return the largest number of nodes that the guarantees cover for a spec, or None for any number."""
    return MAX_CHANGING_SIZE if _changes_members(protocol) else None


def prove_guarantees(protocol: Protocol, *, with_models: bool = True) -> tuple[GuaranteeResult, ...]:
    """Check a spec's obligations for each guarantee. Unless `with_models` is false, also prove the models.

    Raises:
        MissingSolverError: Z3 is not installed.
    """
    results = []
    for guarantee in list_guarantees(protocol):
        unmet = _check_spec(protocol, guarantee)
        if with_models and not unmet:
            unmet = _find_unproved(list(_build_general_obligations(protocol, guarantee)), lambda: ())
        results.append(GuaranteeResult(guarantee, unmet, find_largest_size(protocol)))
    return tuple(results)


def build_guarantee_obligations(protocol: Protocol, guarantee: Guarantee) -> tuple[ObligationFile, ...]:
    """Return every obligation of a guarantee. Raises UnmetError if the spec does not even have the required form."""
    if guarantee not in list_guarantees(protocol):
        raise UnmetError("the `leader` declaration has `confirmed by`")
    return (*_build_general_obligations(protocol, guarantee), *_build_spec_obligations(protocol, guarantee))


def _changes_members(protocol: Protocol) -> bool:
    return find_local_quorum(protocol) is not None or any(True for _ in find_founder_variables(protocol))


# Solving -------------------------------------------------------------------------------------------------------------


@lru_cache(maxsize=8)  # `report` both generates and proves.
def _check_spec(protocol: Protocol, guarantee: Guarantee) -> str:
    try:
        files = _build_spec_obligations(protocol, guarantee)
        return _find_unproved(files, lambda: _build_spec_obligations(protocol, guarantee, (SAMPLE_SIZE,)))
    except UnmetError as problem:
        return str(problem)


def _find_unproved(files: Sequence[ObligationFile], build_samples: Callable[[], Sequence[ObligationFile]]) -> str:
    """Return the first goal that is not proved, or an empty string. The speed of the machine does not affect it."""
    with open_z3_pool() as pool:

        def submit(file: ObligationFile, seconds: float) -> Future[list[SolverResponse]]:
            return pool.executor.submit(z3_answers, file.text, seconds, True)

        def list_failures(file: ObligationFile, future: Future[list[SolverResponse]]) -> list[str]:
            answers = [answer for answer, _ in pool.run.wait(future)]
            answers += ["no answer"] * (len(file.goals) - len(answers))
            return [goal for goal, answer in zip(file.goals, answers, strict=True) if answer != UNSAT]

        futures = [submit(file, QUICK_SECONDS) for file in files]
        first = next((index for index, file in enumerate(files) if list_failures(file, futures[index])), None)
        for future in futures:
            future.cancel()
        for file in () if first is None else (*build_samples(), *files[first:]):
            for goal in list_failures(file, submit(file, SECONDS)):
                return goal
    return ""


# Obligations ---------------------------------------------------------------------------------------------------------


def _build_general_obligations(protocol: Protocol, guarantee: Guarantee) -> Iterator[ObligationFile]:
    """Yield the obligations that do not mention the spec."""
    models: tuple[Model, ...] = (Rejoin(),)
    if guarantee is Guarantee.EXCLUSIVE:
        yield make_lemma("drift", DRIFT_LEMMA)
        models = (Lease(),)
        if _changes_members(protocol):
            yield make_lemma("near-majorities", NEAR_LEMMA)
            models = LeaseTiming(), Reconfiguration()
    for model in models:
        yield from build_model_obligations(model)


def _build_spec_obligations(
    protocol: Protocol, guarantee: Guarantee, sizes: Sequence[int | None] = ()
) -> list[ObligationFile]:
    """Return the obligations on a spec, by default for all the sizes that a guarantee covers. Raises UnmetError."""
    assert protocol.leader is not None
    if StateLoss.DISK in find_state_losses(protocol.faults, protocol.leader.kind):
        # The runtime leaves that fault to the spec: the node neither rejoins nor waits out the promises that it forgot.
        raise UnmetError("nodes notice a lost disk; remove `disk loss` from `faults` to let the runtime handle it")
    largest = find_largest_size(protocol)
    files: list[ObligationFile] = []
    try:
        for size in sizes or ((None,) if largest is None else range(1, largest + 1)):
            # The runtime restarts nodes and loses messages, whatever the spec assumes.
            setting = Setting(protocol, (size,) * len(protocol.kinds), WEAKEST_NETWORK, (Fault(FaultKind.RESTART),))
            files += _build_size_obligations(setting, guarantee, f"spec-{size or 'any'}")
    except UnprovableError as problem:
        raise UnmetError(f"the spec avoids {problem.reason}, which this proof does not support") from None
    return files


def _build_size_obligations(setting: Setting, guarantee: Guarantee, prefix: str) -> Iterator[ObligationFile]:
    protocol = setting.protocol
    assert protocol.leader is not None
    kind = protocol.leader.kind
    election = membership = None
    if guarantee is Guarantee.REJOIN:
        election = find_election_roles(protocol)
        durable = {item.name for item in protocol.kind(kind).variables if item.durable and not item.given}
        if _changes_members(protocol) or durable != {election.term, election.vote}:
            raise UnmetError("the members are fixed, and only the term and the vote are durable")
    elif _changes_members(protocol):
        membership = _find_leased_membership(protocol)
        election = membership.election

    def require(step: SpecStep) -> Obligations:
        if guarantee is Guarantee.EXCLUSIVE:
            yield from require_token_order(step)
        if membership is not None:
            yield from MembershipStep(step, membership).require_lease()
            yield from MembershipStep(step, membership).require_change()
        elif election is not None and election.vote is not None:
            yield from require_election(
                step, election, (step.before.nodes(election.vote), step.after.nodes(election.vote))
            )

    cache: dict[object, str] = {}

    def render(obligation: Obligation) -> ObligationFile:
        text = render_obligation(setting, obligation, {}, cache)
        return ObligationFile(obligation.name, obligation.title, text, tuple(goal.text for goal in obligation.goals))

    if membership is not None:
        yield render(_require_own_majority(setting, membership.members, prefix))
    elif setting.any_number:
        yield from _build_quorum_obligations(setting, guarantee, prefix)
    for index, unit in enumerate(encode_steps(setting, base_view(setting)), 1):
        if unit.actor != kind:
            continue
        step = SpecStep(setting, unit, None if membership is None else membership.members)
        required = (Goal("requirement", f"{text} ({_locate(unit)})", formula) for text, formula in require(step))
        hypotheses = []
        if election is not None and election.vote is not None:
            vote = Members(kind, step.before.nodes(election.vote))
            hypotheses.append(Goal("type", "the vote is one node or none", at_most_one(setting, vote)))
        if membership is not None:
            hypotheses.append(
                Goal("stamp", "the stamp fits the term", is_stamped_consistently(step.before, membership))
            )
        if goals := tuple(goal for goal in required if goal.formula is not logic.TRUE):
            title = f"the spec meets the requirements in: {unit.name}"
            yield render(Obligation(f"{prefix}-step-{index:02}", title, tuple(hypotheses), unit, goals))


def _locate(unit: Unit) -> str:
    if unit.handler is None or unit.step is StepKind.RESTART:
        return f"when {unit.name}"
    return f"in the handler on line {unit.handler.span.line}"


def _build_quorum_obligations(setting: Setting, guarantee: Guarantee, prefix: str) -> Iterator[ObligationFile]:
    """Yield what the encoding assumes about quorums, and what the guarantee needs of the leader's."""
    assert setting.protocol.leader is not None
    kind = setting.protocol.leader.kind
    systems = [system for system in setting.quorum_systems.values() if system.is_built_in and system.kind == kind]
    if not systems:
        raise UnmetError(f"the spec uses a `quorum` of {kind}s")
    obligations = [build_intersection_obligation(setting, systems[0], systems[0]), *build_quorum_obligations(setting)]
    if guarantee is Guarantee.REJOIN:
        obligations.append(build_majority_obligation(setting, systems[0]))
    for name, title, script in dict.fromkeys(obligations):
        yield ObligationFile(f"{prefix}-{name}", title, script, (title,))


def _find_leased_membership(protocol: Protocol) -> MembershipRoles:
    """Return the roles of a spec whose members the runtime can read. Raises UnmetError."""
    roles = find_membership_roles(protocol)
    founders = [variable.name for variable in find_founder_variables(protocol)]
    durable = [variable for variable in protocol.kinds[0].variables if variable.durable and variable.given is None]
    zeros = {variable.name for variable in durable if variable.initial == 0}
    has_members = isinstance(roles.members, Read) and [roles.members.variable] == founders
    if not has_members or not zeros >= {roles.election.term, roles.config_term, roles.version}:
        raise UnmetError("the members start as `founders`, and their term and version as 0")
    return roles


def _require_own_majority(setting: Setting, members: Expression, prefix: str) -> Obligation:
    kind, view = setting.protocol.kinds[0].name, base_view(setting)

    def is_chosen(node: logic.Term) -> logic.Term:
        return logic.apply("chosen", logic.BOOL, node)

    is_quorum, is_majority = (NodeState(setting, view, kind, members=of).is_quorum(is_chosen) for of in (None, members))
    title = "every quorum is a majority of the node's members"
    goal = Goal("requirement", title, logic.implication(is_quorum, is_majority))
    functions = (("chosen", (process_sort(kind),), logic.BOOL), (actor_term(kind).name, (), process_sort(kind)))
    return Obligation(f"{prefix}-majority", title, (), None, (goal,), functions)
