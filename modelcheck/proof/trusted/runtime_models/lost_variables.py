"""Decide whether a node may rejoin by itself although it loses durable variables other than its term and its vote.

Rejoining does not rebuild such a variable, which returns to its initial value or to that of a backup. The theorem of
rejoining is unaffected, because the obligations of a restart hold for any durable values. The loss can still break a
property of the spec. The queries here therefore prove every `safety`, `invariant` and `step` property, and the absence
of runtime errors, by induction over the spec's steps and one more: a restart in which these variables are lost.

Without that proof, a node rejoins only once its application or operator has confirmed a value for each variable.
"""

from collections import defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.claims import (
    StatePredicate,
    claim_from_expression,
    encode_unchanged,
    list_declared_claims,
    list_declared_step_claims,
)
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view
from oneleader.modelcheck.proof.trusted.encode.transitions.initial import initial_view
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Functions, IntermediateState, Unit, actor_term
from oneleader.modelcheck.proof.trusted.encode.transitions.world import encode_environment_steps
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.proof.trusted.runtime_models.basis import (
    Basis,
    find_roles,
    imply,
    list_local_clauses,
    select_clauses,
)
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import Gap, Query, UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.roles import (
    ElectionRoles,
    find_token_parameter,
    list_stored,
)
from oneleader.modelcheck.proof.trusted.runtime_models.spec_queries import (
    Demand,
    assume_constants,
    assume_types,
    is_new,
    list_units,
    locate,
    make_setting,
    render_demands,
)
from oneleader.modelcheck.proof.trusted.runtime_models.spec_step import NodeState, conjoin, disjoin
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.semantics.properties import FAILURE
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.renewal import list_answered
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Fault, FaultKind, Protocol
from oneleader.spec.traversal import contains_node, find_reads, list_operands, walk_nodes, walk_with_callees
from oneleader.spec.types import NAT, NatType, OptionType, ProcessType, SetType

BACKUP = "backup/"
"""The name prefix of the symbols of the state from which a node restores its variables."""


def list_lost_variables(protocol: Protocol, roles: ElectionRoles) -> list[ir.Variable]:
    """Return the durable variables that rejoining does not rebuild."""
    return [variable for variable in list_stored(protocol) if variable.name not in (roles.term, roles.vote)]


def name_lost_variables(protocol: Protocol, basis: Basis) -> tuple[str, ...]:
    """Return the names under which the spec declares those variables. Raises UnmetError."""
    lost = list_lost_variables(protocol, find_roles(protocol, basis))
    return tuple(dict.fromkeys(variable.whole or variable.name for variable in lost))


def list_lemmas(protocol: Protocol, basis: Basis) -> dict[str, ir.Expression]:
    """Return the clauses that may help to prove the spec's properties, by name. Raises UnmetError.

    Besides the clauses about a single node, they say that a candidate votes for itself and asks only others, and that
    votes and acknowledgements come from nodes that have reached their term.
    """
    assert protocol.leader is not None
    roles, node = find_roles(protocol, basis), ProcessType(protocol.leader.kind)
    me = ir.Self(node)
    voter = make_variable(Purpose.LOSS_SENDER, "sender", node)
    receiver = make_variable(Purpose.LOSS_RECEIVER, "receiver", node)
    voters = ir.Read(me, roles.voters, SetType(node))

    def has_reached(term: ir.Expression) -> ir.Expression:
        return ir.Compare(ir.Comparison.LESS_EQUAL, term, ir.Read(voter, roles.term, NAT))

    have_voted = ir.Quantification(ir.Quantifier.FORALL, voter, voters, has_reached(ir.Read(me, roles.term, NAT)))
    clauses = [imply(roles.is_candidate, have_voted), imply(roles.is_candidate, ir.Member(me, voters))]
    vote = ir.Read(me, roles.vote or "", OptionType(node))
    has_own_vote = ir.Compare(ir.Comparison.EQUAL, vote, me)
    clauses += (imply(role, has_own_vote) for role in (roles.is_candidate, protocol.leader.condition))

    def bind(message: str) -> tuple[ir.Local, ...]:
        fields = enumerate(protocol.message(message).parameters)
        return tuple(make_variable(Purpose.LOSS_MESSAGE_FIELD, name, type_, index) for index, (name, type_) in fields)

    def quantify(message: str, body: ir.Expression) -> ir.Expression:
        return ir.MessageQuantification(ir.Quantifier.FORALL, message, bind(message), voter, receiver, body)

    is_remote = ir.Compare(ir.Comparison.DIFFERENT, voter, receiver)
    clauses += (quantify(request, is_remote) for request in list_answered(protocol, roles.ballot))
    confirmation = protocol.leader.confirmed_by
    for message in map(protocol.message, (roles.ballot, *(() if confirmation is None else (confirmation.message,)))):
        if not any(isinstance(type_, NatType) for _, type_ in message.parameters):
            continue
        locals_ = bind(message.name)
        body = has_reached(locals_[find_token_parameter(protocol, message.name, roles.term)])
        for position, value in roles.flags if message.name == roles.ballot else ():
            flag = locals_[position]
            body = imply(ir.Compare(ir.Comparison.EQUAL, flag, ir.Constant(value, flag.type)), body)
        clauses.append(quantify(message.name, body))
    declared = {claim.name for claim in protocol.properties}
    local = {name: clause for name, clause in list_local_clauses(protocol, basis).items() if name not in declared}
    return local | {show(clause): clause for clause in clauses}


def build_loss_queries(protocol: Protocol, basis: Basis, size: int | None) -> Iterator[Query]:
    """Yield the obligations that the loss of further variables is harmless. Raises UnmetError and UnprovableError."""
    roles = find_roles(protocol, basis)
    if basis.restored:
        if basis.restored != name_lost_variables(protocol, basis):
            raise UnmetError("exactly the durable variables other than the term and the vote are restored")
    elif lost := list_lost_variables(protocol, roles):
        _reject_election_data(protocol, roles, lost)
        yield from _LossProof(_make_own_setting(protocol, lost, size), basis, roles, lost).build_queries()


def _reject_election_data(protocol: Protocol, roles: ElectionRoles, lost: Sequence[ir.Variable]) -> None:
    """Raise UnmetError for a variable on which the choice of the leader depends, even if no property says so.

    If voters compare a variable with the candidate's, as with the index of the last entry, it describes data that the
    spec may not model.
    """
    assert protocol.leader is not None
    relied_on = _trace_sources(protocol, roles, protocol.leader.elected_by or ())
    for request in _list_election_messages(protocol, roles.ballot):
        nodes = walk_nodes(protocol.routines)
        sends = (node for node in nodes if isinstance(node, ir.Send | ir.Broadcast) and node.message == request)
        handlers = (
            item for item in protocol.handlers if isinstance(item.event, ir.OnMessage) and item.event.message == request
        )
        relied_on |= _trace_sources(protocol, roles, tuple(sends)) & _trace_sources(protocol, roles, tuple(handlers))
    for variable in lost:
        if variable.name in relied_on:
            raise UnmetError(
                f"a node can lose `{variable.whole or variable.name}`, on which its votes depend",
                line=variable.span.line,
            )


def _list_election_messages(protocol: Protocol, ballot: str) -> list[str]:
    """Return the messages of the vote, and those of each earlier round that a timeout starts, such as a pre-vote."""
    timeouts = tuple(item for item in protocol.handlers if isinstance(item.event, ir.OnTimeout))
    nodes = walk_with_callees(protocol, timeouts)
    probes = {node.message for node in nodes if isinstance(node, ir.Send | ir.Broadcast)}
    requests = list_answered(protocol, ballot)
    messages = [ballot, *requests]
    for request in requests:
        for reply in list_answered(protocol, request):
            if earlier := probes.intersection(list_answered(protocol, reply)):
                messages += (reply, *earlier)
    return messages


def _trace_sources(protocol: Protocol, roles: ElectionRoles, root: object) -> set[str | int]:
    """Return the names of the variables and the identities of the locals whose values can reach `root`.

    The trace ends at the term and the vote, because rejoining rebuilds them.
    """
    values = defaultdict[str | int, list[ir.Expression]](list)
    for node in walk_nodes(protocol.routines):
        if isinstance(node, ir.Assign) and node.variable not in (roles.term, roles.vote):
            values[node.variable] += list_operands(node)
        elif isinstance(node, ir.Let):
            values[node.local.identity].append(node.value)
        elif isinstance(node, ir.For):
            values[node.variable.identity].append(node.domain)
        elif isinstance(node, ir.Call):
            for parameter, argument in zip(protocol.procedure(node.procedure).parameters, node.arguments, strict=True):
                values[parameter.identity].append(argument)
    sources, pending = set[str | int](), [root]
    while pending:
        for node in walk_with_callees(protocol, pending.pop()):
            if isinstance(node, ir.Read | ir.Local):
                source = node.variable if isinstance(node, ir.Read) else node.identity
                sources.add(source)
                pending += values.pop(source, ())
    return sources


def _make_own_setting(protocol: Protocol, lost: Sequence[ir.Variable], size: int | None) -> Setting:
    """Return the runtime's setting, with those of the spec's own assumptions that its properties can observe."""
    setting = make_setting(protocol, size)
    claims = tuple(claim for claim in protocol.properties if claim.kind in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP))
    nodes = tuple(walk_with_callees(protocol, claims))
    if any(isinstance(node, ir.ElapsedTicks | ir.IsPaused) for node in nodes):
        raise UnmetError(f"the properties about time survive the loss of {_name(lost)}", line=lost[0].span.line)
    if not protocol.network.is_growing_set and any(isinstance(node, ir.MessageQuantification) for node in nodes):
        setting = replace(setting, network=protocol.network)
    if any(isinstance(node, ir.IsUp) for node in nodes):
        setting = replace(setting, faults=(*setting.faults, Fault(FaultKind.CRASH)))
    return setting


def _name(lost: Sequence[ir.Variable]) -> str:
    return " and ".join(dict.fromkeys(f"`{variable.whole or variable.name}`" for variable in lost))


class _LossProof:
    """The induction over the spec's steps and the loss of the variables `lost`."""

    def __init__(self, setting: Setting, basis: Basis, roles: ElectionRoles, lost: Sequence[ir.Variable]) -> None:
        protocol = setting.protocol
        self._setting, self._roles, self._lost = setting, roles, lost
        self._kind = protocol.kinds[0].name
        self._view, self._cache = base_view(setting), dict[object, str]()
        lemmas = select_clauses(list_lemmas(protocol, basis), basis.lemmas)
        exempt = {claim.name for claim in protocol.properties if FaultKind.RESTART in claim.without}
        self._lemmas = {
            name: claim_from_expression(
                setting, f"lemma-{index}", clause, self._kind if contains_node(clause, ir.Self) else None
            )
            for index, (name, clause) in enumerate(lemmas.items(), 1)
        }
        self._claims = [claim for claim in list_declared_claims(setting, ir.IN_EVERY_STATE) if claim.name not in exempt]
        self._step_claims = [claim for claim in list_declared_step_claims(setting) if claim.name not in exempt]
        proved = {*lemmas, *(claim.name for claim in self._claims)}
        self._local = [clause for name, clause in list_local_clauses(protocol, basis).items() if name in proved]

    def build_queries(self) -> Iterator[Query]:
        setting, view = self._setting, self._view
        invariant = (*self._lemmas.values(), *self._claims)
        hypotheses = (
            *assume_types(setting, view),
            *(Goal(claim.name, claim.text, claim.holds(view)) for claim in invariant),
        )
        # The loss comes first, because a property that it breaks explains more than one that is merely not inductive.
        unit, restored, backup = self._encode_loss()
        goals = self._require(unit.after(restored), unit.fails, "", is_step=True)
        yield self._render(Obligation("loss", unit.name, (*hypotheses, *backup), unit, (), self._declare()), goals)
        start, fails = initial_view(setting)
        goals = self._require(start, fails, "initially", is_step=False)
        yield self._render(Obligation("loss-initial", "initially", assume_constants(setting), None, ()), goals)
        for index, unit in enumerate(list_units(setting), 1):
            goals = self._require(unit.after_named(setting), unit.fails, locate(unit), is_step=True, unit=unit)
            yield self._render(Obligation(f"loss-step-{index:02}", unit.name, hypotheses, unit, ()), goals)

    def _encode_loss(self) -> tuple[Unit, View, list[Goal]]:
        """Return the restart from a backup, the state from which it starts, and what is known about the backup.

        The backup is a state of the node that is new, or that satisfies the invariant and has no later term.
        """
        setting, view, kind = self._setting, self._view, self._kind
        cells = {cell.name for item in self._lost for cell in setting.cells(f"{kind}.{item.name}", item.type)}
        constants = {
            cell.name
            for item in setting.kinds[kind].variables
            for cell in setting.cells(f"{kind}.{item.name}", item.type)
            if item.given is not None
        }

        def read_backup(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
            name = symbol if symbol in constants else BACKUP + symbol
            return logic.apply(name, setting.symbols[symbol].result, *arguments)

        def restore(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
            if symbol not in cells:
                return view(symbol, arguments)
            is_actor = logic.equal(arguments[0], actor_term(kind))
            return logic.choice(is_actor, read_backup(symbol, arguments), view(symbol, arguments))

        steps = encode_environment_steps(IntermediateState(setting, restore))
        unit = next(unit for unit in steps if unit.step is StepKind.RESTART)
        old, now = (NodeState(setting, state, kind, term=self._roles.term) for state in (read_backup, view))
        is_earlier = conjoin(logic.at_most(old.term, now.term), *map(old.satisfies, self._local))
        is_typed = conjoin(*(goal.formula for goal in assume_types(setting, read_backup)))
        text = "the backup is empty, or an earlier state of the node"
        known = Goal("the-backup", text, conjoin(is_typed, disjoin(is_earlier, is_new(setting, read_backup))))
        return replace(unit, name=f"a {kind} loses {_name(self._lost)}"), restore, [known]

    def _declare(self) -> Functions:
        return tuple((BACKUP + item.name, item.arguments, item.result) for item in self._setting.symbols.values())

    def _require(
        self, after: View, fails: logic.Term, where: str, *, is_step: bool, unit: Unit | None = None
    ) -> Iterator[Demand]:
        """Yield the goals for the state `after`. `where` is empty for the loss itself."""
        for claim in self._claims:
            if self._is_affected(claim, unit):
                yield claim.name, self._describe_gap(claim.name, where), claim.holds(after)
        for step_claim in self._step_claims if is_step else ():
            if unit is None or step_claim.reads & set(unit.changes):
                is_same = encode_unchanged(self._setting, step_claim.reads, self._view, after)
                holds = disjoin(step_claim.holds(self._view, after), is_same)
                yield step_claim.name, self._describe_gap(step_claim.name, where), holds
        yield FAILURE, self._describe_gap("no_runtime_errors", where), logic.negation(fails)
        for name, claim in self._lemmas.items():
            if self._is_affected(claim, unit):
                gap = Gap(f"`{claim.text}` holds ({where or 'after the loss'})", clause=name)
                yield claim.name, gap, claim.holds(after)

    def _is_affected(self, claim: StatePredicate, unit: Unit | None) -> bool:
        reads = set[str]()

        def record(symbol: str, arguments: tuple[logic.Term, ...]) -> logic.Term:
            reads.add(symbol)
            return self._view(symbol, arguments)

        claim.holds(record)
        return unit is None or not reads.isdisjoint(unit.changes)

    def _describe_gap(self, name: str, where: str) -> Gap:
        protocol = self._setting.protocol
        reads = find_reads(protocol, tuple(claim for claim in protocol.properties if claim.name == name))
        lost = [variable for variable in self._lost if (self._kind, variable.name) in reads] or self._lost
        text = f"`{name}` survives the loss of {_name(lost)}"
        if not where:
            return Gap(text, line=lost[0].span.line)
        remedy = f"add the `invariant` declarations that make `{name}` inductive"
        return Gap(f"{text} ({where})", remedy, lost[0].span.line)

    def _render(self, obligation: Obligation, demands: Iterator[Demand]) -> Query:
        titled = replace(obligation, title=f"the spec's properties hold: {obligation.title}")
        return render_demands(self._setting, titled, list(demands), self._cache)
