"""Prove a spec whose members change from the theorem in `runtime_models.membership_theorem`.

The obligations of the theorem are about single steps, so they need only a few simple clauses. This module guesses those
clauses, and keeps the ones that are inductive.
"""

from collections.abc import Collection, Iterator
from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.scheduler import Reason
from oneleader.modelcheck.proof.invariants.common.atom import equality
from oneleader.modelcheck.proof.invariants.common.clause_source import FIRST_SIZE
from oneleader.modelcheck.proof.invariants.common.inferred_clauses import ProposedInvariant, phrase_invariant
from oneleader.modelcheck.proof.invariants.common.search import Invariant
from oneleader.modelcheck.proof.invariants.relational.fact import Form, list_fact_types
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.search.attempts import (
    Attempts,
    discharge_sizes,
    list_open_goals,
    make_proof,
    make_setting,
)
from oneleader.modelcheck.proof.trusted.clauses import append_clauses, omit_properties, omit_voters
from oneleader.modelcheck.proof.trusted.effects import list_effects
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.membership_roles import (
    MembershipRoles,
    find_membership_roles,
    list_majorities,
)
from oneleader.modelcheck.proof.trusted.runtime_models.membership_theorem import MEMBERSHIP_THEOREM, REFINEMENT_PREFIX
from oneleader.modelcheck.proof.trusted.solving.discharge import discharge
from oneleader.modelcheck.proof.trusted.solving.size_problem import SizeProof, build_size_obligations
from oneleader.modelcheck.proof.trusted.statements import describe_claims_under
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN
from oneleader.spec import protocol as ir
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, substitute_self
from oneleader.spec.types import NAT, SetType


def changes_members(attempts: Attempts) -> bool:
    """Return whether the spec elects a leader with a majority of a set that it stores."""
    if attempts.protocol.leader is None or attempts.assumptions.without:
        return False
    tests = [test for effect in list_effects(attempts.protocol) for test in effect.tests]
    return any(
        isinstance(read.type, SetType)
        for _, electorate in list_majorities(attempts.protocol, tests)
        for read in find_nodes(electorate, ir.Read)
    )


def try_theorem(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Record whether the theorem applies, and return a proof if the spec has no properties that it leaves open."""
    protocol = attempts.protocol
    try:
        lemmas = list(_iter_lemmas(protocol, find_membership_roles(protocol)))
    except UnmetError as problem:
        attempts.report_limit(f"the theorem about membership change applies only if {problem}", run)
        return Reason.INCONCLUSIVE
    while True:
        phrased = phrase_invariant(protocol, Invariant(tuple(lemmas), {}), attempts.assumptions.without)
        theorem = ProposedInvariant(phrased.declarations, (*phrased.clauses, MEMBERSHIP_THEOREM))
        reduced = _omit_other_properties(append_clauses(protocol, theorem.declarations), theorem.clauses)
        # At a fixed size, the solver refutes a false goal quickly.
        setting = make_setting(reduced, FIRST_SIZE, attempts.assumptions)
        setting = replace(setting, goals=frozenset({ONE_LEADER_PER_TOKEN}))
        (trial,) = discharge({FIRST_SIZE: setting}, theorem.clauses, attempts.options.seconds, run.quiet())
        failed = list_open_goals([trial])
        kept = [lemma for lemma, name in zip(lemmas, phrased.clauses, strict=True) if name not in failed]
        if kept == lemmas:
            break
        lemmas = kept
    if unmet := trial.refused or next(_iter_unmet(setting, theorem, trial), ""):
        attempts.report_limit(f"the theorem about membership change does not apply: {unmet}", run)
        return Reason.INCONCLUSIVE
    attempts.theorem = theorem
    original = _omit_other_properties(protocol, ())
    if describe_claims_under(original, attempts.assumptions) == describe_claims_under(protocol, attempts.assumptions):
        return add_own_clauses(attempts, run)
    sizes = discharge_sizes(reduced, theorem.clauses, attempts.options, attempts.assumptions, run.quiet())
    proof = replace(make_proof(reduced, theorem.clauses, sizes, attempts.assumptions), original=original)
    if proof.proved:
        attempts.reduced = proof
        attempts.options.observer.on_proof(replace(make_proof(protocol, (), (), attempts.assumptions), reduced=proof))
    return Reason.INCONCLUSIVE


def add_own_clauses(attempts: Attempts, run: RunContext) -> Proof | Reason:
    """Try the clauses of the theorem together with those of the spec."""
    own = (claim for claim in attempts.protocol.properties if claim.kind in ir.IN_EVERY_STATE and not claim.without)
    proof = attempts.prove(ProposedInvariant((), tuple(claim.name for claim in own)), attempts.assumptions, run)
    return proof if attempts.is_finished else Reason.INCONCLUSIVE


def _omit_other_properties(protocol: Protocol, kept: Collection[str]) -> Protocol:
    """Edit the text, with which the source check compares every proof. A spec that would be invalid stays whole."""
    try:
        return omit_voters(omit_properties(protocol, {claim.name for claim in protocol.properties}.difference(kept)))
    except SpecError:
        return protocol


def _iter_unmet(setting: Setting, theorem: ProposedInvariant, trial: SizeProof) -> Iterator[str]:
    """Describe each requirement of the theorem that was not proved."""
    open_goals = {result.file.name: result.open for result in trial.answers if result.open}
    for obligation in build_size_obligations(setting, theorem.clauses) if open_goals else ():
        handler = None if obligation.unit is None else obligation.unit.handler
        step = "initially" if obligation.unit is None else f"when {obligation.unit.name}"
        place = step if handler is None else f"in the handler on line {handler.span.line}"
        for goal in obligation.goals if obligation.name.startswith(REFINEMENT_PREFIX) else ():
            if goal.name in open_goals.get(obligation.name, ()):
                yield f"it is not proved that {goal.text} ({place})"


def _iter_lemmas(protocol: Protocol, roles: MembershipRoles) -> Iterator[Lemma]:
    assert protocol.leader is not None
    facts = list_fact_types(protocol)
    node, led = (next(fact for fact in facts if fact.form is form) for form in (Form.PROCESS, Form.LED))
    process = node.bound[0]
    members = substitute_self(roles.members, process)
    assert isinstance(members.type, SetType)
    term, config_term = (ir.Read(process, name, NAT) for name in (roles.election.term, roles.config_term))
    is_leader, is_candidate = substitute_self((protocol.leader.condition, roles.election.is_candidate), process)

    def require(name: str, role: str, premises: list[ir.Expression], holds: ir.Expression) -> Lemma:
        return Lemma(make_universal_implication([node], premises, holds), name, role)

    is_reached = ir.Compare(ir.Comparison.LESS_EQUAL, config_term, term)
    yield require("configuration term is reached", "no configuration has a later term than its node", [], is_reached)
    yield require(
        "leader is stamped", "a leader's configuration has its term", [is_leader], equality(config_term, term)
    )
    for role, has_role, counted in (
        ("candidate", is_candidate, roles.election.voters),
        ("leader", is_leader, roles.holders),
    ):
        yield require(f"{role} is member", f"a {role} is one of its members", [has_role], ir.Member(process, members))
        is_within = ir.Subset(ir.Read(process, counted, members.type), members)
        yield require(f"{role} counts members", f"a {role} counts only its members", [has_role], is_within)
    leader, token = led.bound
    has_token = ir.Compare(ir.Comparison.LESS_EQUAL, token, ir.Read(leader, roles.election.term, NAT))
    yield Lemma(
        make_universal_implication([led], [], has_token), "token is reached", "no token exceeds its leader's term"
    )
    if not isinstance(roles.members, ir.Read):  # The empty set may stand for the initial members.
        heartbeat = next(fact for fact in facts if fact.declared_name == roles.heartbeat.name)
        carried = heartbeat.bound[2 + roles.carried_members]
        is_filled = ir.Compare(ir.Comparison.DIFFERENT, carried, ir.Constant(frozenset(), members.type))
        yield Lemma(make_universal_implication([heartbeat], [], is_filled), "members are sent", "no empty set is sent")
