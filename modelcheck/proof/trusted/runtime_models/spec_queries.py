"""Build the queries which show that a spec is an instance of the lease model or of the rejoin model.

The models constrain only the steps that a node really takes, so an obligation may assume any invariant of the runs that
the runtime allows. The invariant is about a single node, whose variables only its own steps change. It is therefore
inductive if each step preserves it for the node that takes the step, whatever message arrives.

A node starts in three ways: for the first time, from its disk, or by rejoining. Each is the spec's restart from some
durable values. By default, the obligations of a restart assume nothing about those values, so they cover all three. If
the basis `needs_disk`, they assume the invariant or the initial values, and the node must not rejoin.
"""

from collections.abc import Callable, Iterable, Iterator, Mapping, Sequence
from dataclasses import replace
from functools import lru_cache
from itertools import combinations

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.claims import (
    encode_unchanged,
    list_assumption_claims,
    list_constant_claims,
    list_well_formedness_claims,
)
from oneleader.modelcheck.proof.trusted.encode.counted_quorums import (
    QuorumObligation,
    build_intersection_obligation,
    build_majority_obligation,
)
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation, ObligationFile, render_obligation
from oneleader.modelcheck.proof.trusted.encode.outlines import Outliner
from oneleader.modelcheck.proof.trusted.encode.quorums import build_axiom_obligations, build_quorum_obligations
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.steps import encode_steps
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Functions, IntermediateState, Unit, actor_term
from oneleader.modelcheck.proof.trusted.encode.transitions.world import encode_state_loss
from oneleader.modelcheck.proof.trusted.encode.values import Members, at_most_one
from oneleader.modelcheck.proof.trusted.networks import WEAKEST_NETWORK
from oneleader.modelcheck.proof.trusted.runtime_models.basis import (
    Basis,
    find_roles,
    list_local_clauses,
    list_terms,
    select_clauses,
)
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import Gap, Query, UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.membership_obligations import (
    MembershipStep,
    is_stamped_consistently,
)
from oneleader.modelcheck.proof.trusted.runtime_models.membership_roles import MembershipRoles, find_membership_roles
from oneleader.modelcheck.proof.trusted.runtime_models.roles import ElectionRoles, find_token_variable
from oneleader.modelcheck.proof.trusted.runtime_models.spec_obligations import (
    Obligations,
    Requirement,
    require_election,
    require_token_order,
)
from oneleader.modelcheck.proof.trusted.runtime_models.spec_step import Contains, NodeState, SpecStep, conjoin, disjoin
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.own_quorum import QUORUM, find_local_quorum
from oneleader.spec.environment import StateLoss
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Fault, FaultKind, Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import find_reads, walk_with_callees

type Demand = tuple[str, Gap, logic.Term]
"""A goal: its name in the accounting, the gap that it leaves unless it is proved, and its formula."""

USE_MAJORITIES = "require more nodes in `quorum`, for example by adding the condition that they are a majority"


def changes_members(protocol: Protocol) -> bool:
    """Return whether the members of a spec can change while it runs."""
    return find_local_quorum(protocol) is not None or any(True for _ in find_founder_variables(protocol))


def build_lease_queries(protocol: Protocol, basis: Basis, size: int | None) -> Iterator[Query]:
    """Yield the obligations of one leader at a time. Raises UnmetError and UnprovableError."""
    setting = make_setting(protocol, size)
    if changes_members(protocol):
        yield from _build_membership_queries(setting)
        return
    if basis.has_refusals and not (basis.term or find_token_variable(protocol)):
        raise UnmetError("a variable holds the term")
    yield from _build_quorum_queries(setting, needs_majority=False)
    yield from _build_step_queries(
        setting, basis, lambda step: require_token_order(step, has_refusals=basis.has_refusals)
    )


def build_rejoin_queries(protocol: Protocol, basis: Basis, size: int | None) -> Iterator[Query]:
    """Yield the obligations of rejoining that concern the election. Raises UnmetError and UnprovableError.

    With `confirmed by`, the runtime can test for a quorum, and waits for answers from a set that meets every quorum.
    Without it, the runtime waits for half of the nodes, which meet every quorum only if those are majorities.
    """
    assert protocol.leader is not None
    if basis.needs_disk:
        raise UnmetError("the invariant survives a lost disk")
    setting, roles = make_setting(protocol, size), find_roles(protocol, basis)

    def require(step: SpecStep) -> Obligations:
        assert roles.vote is not None
        return require_election(step, roles, (step.before.nodes(roles.vote), step.after.nodes(roles.vote)))

    # The built-in quorum is shown to be a majority in either case, because stored certificates list that query.
    is_built_in = all(item.span == NOWHERE for item in protocol.definitions if item.name == QUORUM)
    yield from _build_quorum_queries(setting, needs_majority=protocol.leader.confirmed_by is None or is_built_in)
    yield from _build_step_queries(setting, basis, require, lambda step: _assume_one_vote(step, roles))


@lru_cache(maxsize=16)
def _make_setting(protocol: Protocol, _: object, size: int | None) -> Setting:
    # The runtime restarts nodes and loses messages, whatever the spec assumes.
    return Setting(protocol, (size,) * len(protocol.kinds), WEAKEST_NETWORK, (Fault(FaultKind.RESTART),))


def make_setting(protocol: Protocol, size: int | None) -> Setting:
    """Return the setting in which the runtime runs a spec. Equal specs with different lines get different ones."""
    return _make_setting(protocol, protocol.source, size)


@lru_cache(maxsize=16)  # Each guess needs the same steps.
def list_units(setting: Setting) -> tuple[Unit, ...]:
    return encode_steps(setting, base_view(setting))


def name_query(setting: Setting, name: str) -> str:
    return f"spec-{setting.sizes[0] or 'any'}-{name}"


def render_query(setting: Setting, obligation: Obligation, gaps: Iterable[Gap], cache: dict[object, str]) -> Query:
    text = render_obligation(setting, obligation, {}, cache) if obligation.goals else ""
    goals = tuple(goal.text for goal in obligation.goals)
    outline = _make_outliner(setting).outline(obligation)
    file = ObligationFile(name_query(setting, obligation.name), obligation.title, text, goals, outline)
    return Query(file, tuple(gaps))


def render_demands(
    setting: Setting, obligation: Obligation, demands: Sequence[Demand], cache: dict[object, str]
) -> Query:
    """Render an obligation with these goals. If all are trivial, the query is empty and serves only the accounting."""
    goals = tuple(Goal("requirement", gap.text, formula, rule) for rule, gap, formula in demands)
    gaps = (gap for _, gap, formula in demands if formula is not logic.TRUE)
    return render_query(setting, replace(obligation, goals=goals).set_trivial_aside(), gaps, cache)


@lru_cache(maxsize=1)
def _make_outliner(setting: Setting) -> Outliner:
    return Outliner(setting, list_units(setting))


def _get_kind(setting: Setting) -> str:
    assert setting.protocol.leader is not None
    return setting.protocol.leader.kind


# Steps ---------------------------------------------------------------------------------------------------------------


def _build_step_queries(
    setting: Setting,
    basis: Basis,
    require: Callable[[SpecStep], Obligations],
    assume: Callable[[SpecStep], Iterable[Goal]] = lambda _: (),
    members: ir.Expression | None = None,
) -> Iterator[Query]:
    protocol = setting.protocol
    if basis.term not in list_terms(protocol):
        raise UnmetError(f"{basis.term!r} is a durable term")
    clauses = select_clauses(list_local_clauses(protocol, basis), basis.invariant) if basis.invariant else {}
    view, cache = base_view(setting), dict[object, str]()
    facts = assume_types(setting, view) if clauses else assume_constants(setting)
    for index, unit in enumerate(list_units(setting), 1):
        if unit.actor != _get_kind(setting):
            continue
        step = SpecStep(setting, unit, members, basis.term)
        # A step that breaks the invariant is blamed only for that.
        is_preserved = conjoin(*map(step.after.satisfies, clauses.values()))
        required = [
            (item.rule, _describe_gap(step, item), logic.implication(is_preserved, item.formula))
            for item in require(step)
        ]
        required += _require_invariant(step, basis, clauses)
        hypotheses = (*assume(step), *facts, *_assume_invariant(step, basis, clauses))
        title = f"the spec meets the requirements in: {unit.name}"
        yield render_demands(setting, Obligation(f"step-{index:02}", title, hypotheses, unit, ()), required, cache)


def assume_constants(setting: Setting) -> tuple[Goal, ...]:
    """Return what is known about the `given` constants, which a node checks before it starts.

    This includes assumptions that no values satisfy at a fixed size, because no cluster of that size can run.
    """
    view = base_view(setting)
    claims = (*list_constant_claims(setting), *(() if setting.any_number else list_assumption_claims(setting)))
    return tuple({claim.name: Goal(claim.name, claim.text, claim.holds(view)) for claim in claims}.values())


def assume_types(setting: Setting, view: View) -> tuple[Goal, ...]:
    """Return that every variable has its type, which no step can change, and what is known about the constants."""
    names = {f"type_of_{kind.name}_{variable.name}" for kind in setting.protocol.kinds for variable in kind.variables}
    claims = (claim for claim in list_well_formedness_claims(setting) if claim.name in names)
    types = {claim.name: Goal(claim.name, claim.text, claim.holds(view)) for claim in claims}
    return tuple((types | {goal.name: goal for goal in assume_constants(setting)}).values())


def _assume_one_vote(step: SpecStep, roles: ElectionRoles) -> Iterator[Goal]:
    if roles.vote is not None:
        vote = Members(step.unit.actor, step.before.nodes(roles.vote))
        yield Goal("type", "the vote is one node or none", at_most_one(step.setting, vote))


def _assume_invariant(step: SpecStep, basis: Basis, clauses: Mapping[str, ir.Expression]) -> Iterator[Goal]:
    holds = conjoin(*map(step.before.satisfies, clauses.values()))
    text = "; ".join(clauses)
    if clauses and step.unit.step is not StepKind.RESTART:
        yield Goal("invariant", text, holds)
    elif clauses and basis.needs_disk:
        yield Goal(
            "invariant", f"the node is new, or: {text}", disjoin(holds, is_new(step.setting, base_view(step.setting)))
        )


def is_new(setting: Setting, view: View) -> logic.Term:
    """Return whether the variables of the node that takes the step have their initial values."""
    kind = setting.kinds[_get_kind(setting)]
    state = IntermediateState(setting, view)
    reset = encode_state_loss(state, kind, actor_term(kind.name), StateLoss.DISK)
    return encode_unchanged(setting, frozenset(reset), view, state.after(reset).view)


def _require_invariant(step: SpecStep, basis: Basis, clauses: Mapping[str, ir.Expression]) -> Iterator[Demand]:
    is_start = step.unit.step is StepKind.RESTART
    for name, clause in clauses.items():
        holds = step.after.satisfies(clause)
        if is_start:
            when = "when a node starts" if basis.needs_disk else "when a node starts, even after a lost disk"
            gap = Gap(f"`{name}` holds {when}", "assign the variables in `on start` so that it holds", clause=name)
            yield name, replace(gap, line=_find_line(step, ())), holds
        elif holds is (held := step.before.satisfies(clause)):
            yield name, Gap(f"`{name}` is unaffected", clause=name), logic.equal(held, holds)
        else:
            line = _find_line(step, [place for _, place in find_reads(step.protocol, clause)])
            remedy = "change the variables together, so that it still holds"
            yield name, Gap(f"`{name}` stays true ({locate(step.unit)})", remedy, line, name), holds


def _describe_gap(step: SpecStep, requirement: Requirement) -> Gap:
    text = f"{requirement.text} ({locate(step.unit)})"
    if step.unit.step is StepKind.RESTART:
        for variable in step.protocol.kind(step.unit.actor).variables:
            if variable.name in requirement.stored and not variable.survives(disk_loss=False):
                return Gap(text, f"declare `{variable.name}` as `durable`", variable.span.line)
    return Gap(text, requirement.remedy, _find_line(step, (*requirement.stored, *requirement.subjects)))


def locate(unit: Unit) -> str:
    if unit.handler is None or unit.step is StepKind.RESTART:
        return f"when {unit.name}"
    return f"in the handler on line {unit.handler.span.line}"


def _find_line(step: SpecStep, subjects: Sequence[str]) -> int:
    """Return the line of the step's only statement that assigns or sends a subject, or else that of its handler."""
    handler = step.unit.handler
    if handler is None:
        return step.protocol.kind(step.unit.actor).span.line
    lines = {
        node.span.line
        for node in walk_with_callees(step.protocol, handler.body)
        if (isinstance(node, ir.Assign) and node.variable in subjects)
        or (isinstance(node, ir.Send | ir.Broadcast) and node.message in subjects)
    }
    return min(lines) if len(lines) == 1 else handler.span.line


# Quorums -------------------------------------------------------------------------------------------------------------


def _build_quorum_queries(setting: Setting, *, needs_majority: bool) -> Iterator[Query]:
    """Yield what the encoding assumes about quorums, and what the guarantee needs of the leader's."""
    protocol, kind = setting.protocol, _get_kind(setting)
    assert protocol.leader is not None
    definitions = [item for item in protocol.definitions if item.name in (QUORUM, f"{QUORUM}:{kind}")]
    systems = [system for system in setting.quorum_systems.values() if system.is_built_in and system.kind == kind]
    if not (systems if setting.any_number else definitions):
        raise UnmetError(
            f"the spec uses a `quorum` of {kind}s", "elect the leader with `quorum`", protocol.leader.span.line
        )
    line = definitions[0].span.line if definitions else 0
    obligations: list[QuorumObligation] = list(build_quorum_obligations(setting))
    if setting.any_number:
        obligations.insert(0, build_intersection_obligation(setting, systems[0], systems[0]))
        obligations += [build_majority_obligation(setting, systems[0])] if needs_majority else []
    else:  # The last query states this under all assumptions.
        obligations = [item for item in obligations if item.name != f"quorums-of-{kind}-intersect"]
    for name, title, script in dict.fromkeys(obligations):
        gap = Gap(title, USE_MAJORITIES, line)
        yield Query(ObligationFile(name_query(setting, name), title, script, (title,)), (gap,))
    if not setting.any_number:
        yield _build_fixed_quorum_query(setting, line, needs_majority=needs_majority)


def _build_fixed_quorum_query(setting: Setting, line: int, *, needs_majority: bool) -> Query:
    """Return the axioms of the models about quorums, for the encoding of `quorum` that the steps use."""
    kind = _get_kind(setting)
    node, everyone = NodeState(setting, base_view(setting), kind), setting.processes[kind]
    one, other = _choose("chosen"), _choose("other")
    is_quorum = node.is_quorum(one)
    share = setting.some(kind, lambda p: conjoin(one(p), other(p)))
    is_superset = setting.every(kind, lambda p: logic.implication(one(p), other(p)))
    required = {
        ("intersect", f"any two quorums of {len(everyone)} {kind}s have a {kind} in common"): logic.implication(
            node.is_quorum(other), share
        ),
        ("grow", "every superset of a quorum is a quorum"): logic.implication(is_superset, node.is_quorum(other)),
    }
    if needs_majority:
        majorities = combinations(everyone, len(everyone) // 2 + 1)
        required["are-majorities", "every quorum is a majority"] = disjoin(
            *(conjoin(*map(one, nodes)) for nodes in majorities)
        )
    goals = tuple(
        Goal("requirement", text, logic.implication(is_quorum, holds), f"quorums-of-{kind}-{law}")
        for (law, text), holds in required.items()
    )
    remedies = USE_MAJORITIES, USE_MAJORITIES, "add `confirmed by` to the `leader` declaration"
    title = "the quorums are those of the model"
    obligation = Obligation("quorums", title, assume_constants(setting), None, goals, _declare(kind, "chosen", "other"))
    gaps = (Gap(goal.text, remedy, line) for goal, remedy in zip(goals, remedies, strict=False))
    return render_query(setting, obligation, gaps, {})


def _choose(name: str) -> Contains:
    return lambda node: logic.apply(name, logic.BOOL, node)


def _declare(kind: str, *sets: str) -> Functions:
    """Declare some arbitrary sets of nodes, and a node that takes a step."""
    sort = process_sort(kind)
    return *((name, (sort,), logic.BOOL) for name in sets), (actor_term(kind).name, (), sort)


# Changing members ----------------------------------------------------------------------------------------------------


def _build_membership_queries(setting: Setting) -> Iterator[Query]:
    roles = _find_leased_membership(setting.protocol)

    def require(step: SpecStep) -> Obligations:
        yield from require_token_order(step)
        yield from MembershipStep(step, roles).require_lease()
        yield from MembershipStep(step, roles).require_change()

    def assume(step: SpecStep) -> Iterator[Goal]:
        yield from _assume_one_vote(step, roles.election)
        yield Goal("stamp", "the stamp fits the term", is_stamped_consistently(step.before, roles))

    for name, title, script in dict.fromkeys(build_axiom_obligations(setting)):
        yield Query(ObligationFile(name_query(setting, name), title, script, (title,)), (Gap(title),))
    yield _build_own_majority_query(setting, roles.members)
    yield from _build_step_queries(setting, Basis(), require, assume, roles.members)


def _find_leased_membership(protocol: Protocol) -> MembershipRoles:
    """Return the roles of a spec whose members the runtime can read. Raises UnmetError."""
    roles = find_membership_roles(protocol)
    founders = [variable.name for variable in find_founder_variables(protocol)]
    durable = [variable for variable in protocol.kinds[0].variables if variable.durable and variable.given is None]
    zeros = {variable.name for variable in durable if variable.initial == 0}
    has_members = isinstance(roles.members, ir.Read) and [roles.members.variable] == founders
    if not has_members or not zeros >= {roles.election.term, roles.config_term, roles.version}:
        raise UnmetError("the members start as `founders`, and their term and version as 0")
    return roles


def _build_own_majority_query(setting: Setting, members: ir.Expression) -> Query:
    kind, view = setting.protocol.kinds[0].name, base_view(setting)
    is_quorum, is_majority = (
        NodeState(setting, view, kind, members=of).is_quorum(_choose("chosen")) for of in (None, members)
    )
    title = "every quorum is a majority of the node's members"
    goal = Goal("requirement", title, logic.implication(is_quorum, is_majority))
    definition = find_local_quorum(setting.protocol)
    remedy = f"define `quorum(s)` as `2 * size(s & {show(members)}) > size({show(members)})`"
    gap = Gap(title, remedy, 0 if definition is None else definition.span.line)
    return render_query(setting, Obligation("majority", title, (), None, (goal,), _declare(kind, "chosen")), (gap,), {})


MAX_FIXED_SIZE = 5
"""The most nodes for which a guarantee is proved if it is not proved for any number. `generate` covers as many."""


def list_fixed_sizes(protocol: Protocol) -> tuple[int, ...]:
    """Return the fixed sizes for which the `given` constants can have values. No node starts at any other size."""
    return tuple(size for size in range(1, MAX_FIXED_SIZE + 1) if make_setting(protocol, size).has_enough_values)
