"""Build the obligations that derive `one_leader_per_token` from the model of membership change.

An invariant for such a spec would have to describe every configuration that may still win an election. The model proves
that part once, and the spec only has to show that each of its steps is a step of the model.
"""

import re
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import cache

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.member_majorities import NEAR_LEMMA
from oneleader.modelcheck.proof.trusted.encode.obligations import IMPLIED_PREFIX, Goal, Obligation, ObligationFile
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, base_view
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit, actor_term
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.membership import MembershipChange
from oneleader.modelcheck.proof.trusted.runtime_models.membership_obligations import MembershipStep, require_founding
from oneleader.modelcheck.proof.trusted.runtime_models.membership_roles import MembershipRoles, find_membership_roles
from oneleader.modelcheck.proof.trusted.runtime_models.model import build_model_obligations, make_lemma
from oneleader.modelcheck.proof.trusted.runtime_models.spec_obligations import Obligations
from oneleader.modelcheck.proof.trusted.runtime_models.spec_step import NodeState, SpecStep
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN

MEMBERSHIP_THEOREM = "one-change-at-a-time"
"""The entry among the clauses of an invariant that selects this proof. No property can have such a name."""
THEOREM_TEXT = "every step follows a model of membership change that is proved to have one leader per term"
REFINEMENT_PREFIX = "membership-spec-"
"""The name prefix of the obligations on the spec."""


@cache
def build_theorem_files() -> tuple[ObligationFile, ...]:
    """Return the obligations that do not mention the spec."""
    return make_lemma("membership-near-majorities", NEAR_LEMMA), *build_model_obligations(MembershipChange())


def apply_theorem(setting: Setting, obligations: Sequence[Obligation]) -> Iterator[Obligation]:
    """Replace the obligation that the invariant implies `one_leader_per_token`. Raises UnprovableError."""
    for obligation in obligations:
        if obligation.name != IMPLIED_PREFIX + ONE_LEADER_PER_TOKEN:
            yield obligation
            continue
        try:
            roles = find_membership_roles(setting.protocol)
            founding, *steps = map(
                Obligation.set_trivial_aside, _iter_refinement(setting, roles, obligations[0], obligation)
            )
        except UnmetError as problem:
            raise UnprovableError(f"a membership change, unless {problem}") from None
        if founding.goals:
            yield founding
        # The obligation on the initial state has no file if it is trivial, so the others record that.
        yield from (replace(step, trivial=(*step.trivial, *founding.trivial)) for step in steps if step.goals)


def _iter_refinement(
    setting: Setting, roles: MembershipRoles, initial: Obligation, implied: Obligation
) -> Iterator[Obligation]:
    """Yield the obligations on the spec. They have the hypotheses of the obligations `initial` and `implied`."""
    kind = setting.protocol.kinds[0].name
    actor, other = actor_term(kind), logic.apply("other", process_sort(kind))
    declarations = [(node.name, (), node.sort) for node in (actor, other)]
    start, _ = initial_view(setting)
    first, second = (NodeState(setting, start, kind, me=node) for node in (actor, other))
    goals = _make_goals(require_founding(first, second, roles))
    title = "the initial state is that of the model of membership change"
    functions = (*initial.functions, *declarations)
    yield Obligation(f"{REFINEMENT_PREFIX}initial", title, initial.hypotheses, None, goals, functions)
    for number, unit in enumerate(encode_steps(setting, base_view(setting)), start=1):
        step = MembershipStep(SpecStep(setting, unit, roles.members), roles)
        if _involves_node(unit, kind):
            goals = _make_goals(step.require_change())
            title = f"the model of membership change allows: {unit.name}"
            # A tick has no actor, and may change every node.
            functions = () if actor in unit.constants else (declarations[0],)
            yield Obligation(f"{REFINEMENT_PREFIX}{number:02}", title, implied.hypotheses, unit, goals, functions)


def _involves_node(unit: Unit, kind: str) -> bool:
    return bool(unit.sent) or any(symbol.startswith((f"{kind}.", f"{kind}/")) for symbol in unit.changes)


def _make_goals(requirements: Obligations) -> tuple[Goal, ...]:
    """Name each goal after its text, because a proof that fails at only some sizes reports the names of its goals."""
    return tuple(
        Goal("_".join(re.findall(r"\w+", text.replace("'", ""))), text, formula, rule)
        for rule, text, formula, *_ in requirements
    )
