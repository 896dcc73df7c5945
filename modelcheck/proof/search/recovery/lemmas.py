"""Derive the invariant clauses that recovery needs and safety does not.

Two kinds of candidate are tried: that a timer is armed, always or in some role, and that a quorum has reached every
token with which a node has led. Houdini keeps the candidates that are inductive together with the known invariant.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.base.run import DEFAULT_RUN, RunContext, make_plain_run
from oneleader.modelcheck.liveness.reference.recovers import holds
from oneleader.modelcheck.proof.invariants.common.sampled_states import sample_initial_models, sample_reachable_states
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate, claim_from_expression
from oneleader.modelcheck.proof.trusted.encode.logic import conjunction, disjunction, subterms
from oneleader.modelcheck.proof.trusted.encode.obligations import (
    Goal,
    Invariant,
    Obligation,
)
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.values import make_founders_set
from oneleader.modelcheck.proof.trusted.encoding_check.check import check_encoding
from oneleader.modelcheck.proof.trusted.recovery.confirmation import confirm_lemmas, find_unproved
from oneleader.modelcheck.proof.trusted.solvers import Z3Pool, open_z3_pool
from oneleader.modelcheck.semantics.properties import quorum_definitions
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Property, Read, Self
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import BoolType, EnumType, NatType, kind_of

SAMPLED_STATES = 60
TOKEN_LEMMA = "quorum_knows_led_tokens"


def derive_lemmas(
    setting: Setting, invariant: Invariant, *, about_tokens: bool, run: RunContext = DEFAULT_RUN
) -> tuple[Property, ...]:
    """Return new clauses that hold wherever the invariant has held so far, at the fixed size of the setting.

    Raises:
        UnprovableError: The encoding does not support the spec.
    """
    setting = replace(setting, quantified=True)
    candidates = _drop_refuted(setting, parse_candidates(setting, about_tokens=about_tokens))
    claims = {lemma.name: to_claim(setting, lemma) for lemma in candidates}
    # Recovery proofs ignore clauses about messages, so a lemma that follows only from those is still needed.
    usable = [claim for claim in invariant.claims if not _mentions_messages(setting, claim)]
    with open_z3_pool(run) as pool:
        lemmas = _drop_implied(pool, setting, usable, list(claims.values()))
        lemmas = confirm_lemmas(pool, setting, invariant, lemmas)
        names = {lemma.name for lemma in _drop_implied(pool, setting, usable, lemmas, keeps_earlier=True)}
    return tuple(lemma for lemma in candidates if lemma.name in names)


def select_inductive(
    setting: Setting, invariant: Invariant, candidates: Sequence[StatePredicate], jobs: int
) -> list[StatePredicate]:
    """Return the candidates that are inductive together, relative to an invariant that is known to hold.

    Unlike a safety proof, this assumes that there is at least one founder, as every check and configuration requires.
    """
    kinds = dict.fromkeys(kind_of(variable.type) for variable in find_founder_variables(setting.protocol))
    founded = conjunction(disjunction(map(make_founders_set(kind).has, setting.processes[kind])) for kind in kinds)
    check_encoding(setting)
    with open_z3_pool(make_plain_run(jobs)) as pool:
        return confirm_lemmas(pool, setting, invariant, list(candidates), (Goal("has-founder", "", founded),))


def to_claim(setting: Setting, lemma: Property) -> StatePredicate:
    return claim_from_expression(setting, lemma.name, lemma.expression, lemma.about)


def parse_candidates(setting: Setting, *, about_tokens: bool) -> list[Property]:
    source = setting.protocol.source
    words = set(re.findall(r"\w+", re.sub(r'#.*|".*"', "", source.text)))
    texts = {name: text for name, text in _list_candidates(setting, about_tokens=about_tokens) if name not in words}
    declarations = "".join(f"\ninvariant {name} {text}\n" for name, text in texts.items())
    try:
        extended, _ = check(replace(source, text=f"{source.text}\n{declarations}"))
    except SpecError:  # one of the bound variables has the same name as something in the spec
        return []
    return [lemma for lemma in extended.properties if lemma.name in texts]


def _list_candidates(setting: Setting, *, about_tokens: bool) -> Iterator[tuple[str, str]]:
    """Yield the name and the text of each candidate, with the more general ones first."""
    kind, leader = setting.protocol.kinds[0], setting.protocol.leader
    token = None if leader is None else leader.token
    is_variable = isinstance(token, Read) and isinstance(token.process, Self) and isinstance(token.type, NatType)
    if about_tokens and is_variable and any(quorum_definitions(setting.model)):
        assert isinstance(token, Read)
        description = f"a quorum has reached each {token.variable} that has had a leader"
        reached = f"{{voter in {kind.name} if voter.{token.variable} >= led_token}}"
        yield TOKEN_LEMMA, f'"{description}": forall past led with led_token: quorum({reached})'
    is_up = ["up(each)"] if setting.crashes else []
    cases: list[tuple[str, str, list[str]]] = [("", "", is_up)]
    for variable in kind.variables:
        values = variable.type.values if isinstance(variable.type, EnumType) else ()
        for value in ("true", "false") if isinstance(variable.type, BoolType) else values:
            suffix, condition = f"_if_{variable.name}_is_{value}", f"each.{variable.name} == {value}"
            if variable.name.isidentifier():
                cases.append((suffix, f" if {variable.name} is {value}", [*is_up, condition]))
    for suffix, remark, conditions in cases:
        for timer in (timer for timer in kind.timers if timer.index is None):
            premise = f"{' and '.join(conditions)} implies " if conditions else ""
            formula = f"forall each in {kind.name}: {premise}each.armed({timer.name})"
            yield f"{timer.name}_is_armed{suffix}", f'"the {timer.name} timer is running{remark}": {formula}'


def _drop_refuted(setting: Setting, lemmas: list[Property]) -> list[Property]:
    """Remove the lemmas that are false in a sampled state. The solver takes much longer to refute them."""
    model = sample_initial_models(setting)[0]
    for state in sample_reachable_states(model, SAMPLED_STATES):
        lemmas = [lemma for lemma in lemmas if holds(model, lemma, lemma.expression, state)]
    return lemmas


def _mentions_messages(setting: Setting, claim: StatePredicate) -> bool:
    return any(part.name.startswith("sent/") for part in subterms(claim.holds(base_view(setting))))


def _drop_implied(
    pool: Z3Pool,
    setting: Setting,
    known: Sequence[StatePredicate],
    lemmas: Sequence[StatePredicate],
    *,
    keeps_earlier: bool = False,
) -> list[StatePredicate]:
    """Remove the lemmas that follow from the known clauses and, with `keeps_earlier`, from the lemmas before them."""

    def to_goal(claim: StatePredicate) -> Goal:
        return Goal(claim.name, claim.text, claim.holds(base_view(setting)))

    hypotheses = [to_goal(claim) for claim in known]
    remaining = []
    texts: dict[object, str] = {}
    for batch in [[lemma] for lemma in lemmas] if keeps_earlier else [list(lemmas)]:
        obligation = Obligation("implied", "the lemma is implied", tuple(hypotheses), None, tuple(map(to_goal, batch)))
        unproved = find_unproved(pool, setting, obligation, {lemma.name for lemma in batch}, texts)
        remaining += [lemma for lemma in batch if lemma.name in unproved]
        hypotheses += [goal for goal in obligation.goals if goal.name in unproved]
    return remaining
