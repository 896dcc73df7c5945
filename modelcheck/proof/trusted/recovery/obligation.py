"""Build the proof obligation of a recovery strategy: no state that satisfies the invariant defeats every schedule."""

from collections.abc import Callable, Iterable, Iterator, Sequence
from functools import lru_cache
from itertools import combinations
from weakref import WeakKeyDictionary

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.claims import StatePredicate, claim_from_expression
from oneleader.modelcheck.proof.trusted.encode.constant_quorums import has_only_proper_quorums
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import (
    Scope,
    encode_condition,
    encode_expression,
    encode_is_quorum,
    encode_leadership,
)
from oneleader.modelcheck.proof.trusted.encode.minimal_quorums import minimal_quorums
from oneleader.modelcheck.proof.trusted.encode.setting import Setting, View, base_view
from oneleader.modelcheck.proof.trusted.encode.values import Members, as_term
from oneleader.modelcheck.proof.trusted.recovery.grounding import ground
from oneleader.modelcheck.proof.trusted.recovery.rounds import SymbolicRounds
from oneleader.modelcheck.proof.trusted.recovery.schedule import (
    CAN_ELECT_OR_HAS_LEADER,
    ELECTION_GOALS,
    Schedule,
    Strategy,
    find_unschedulable,
    list_callable_inputs,
    list_events,
    list_recovers,
    split_goal,
)
from oneleader.modelcheck.proof.trusted.recovery.smtlib import write_query
from oneleader.modelcheck.semantics.properties import quorum_definitions
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.founders import find_founder_variables
from oneleader.spec.analysis.own_quorum import find_local_quorum, list_progress_numbers
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import walk_nodes
from oneleader.spec.types import NatType, ProcessType

type Side = tuple[int, ...] | None
"""The numbers of the survivors. For any number of nodes, it is None: the goal says who survives."""

GREATEST_TOKEN = logic.apply("greatest-token", logic.NUMBER)
"""The greatest token with which any process has ever led, or -1 if none has."""


def find_claim(setting: Setting, goal: str) -> ir.Property | None:
    """Return the `recovers` property with this name, or None for an election goal.

    Raises:
        UnprovableError: The spec has no such goal, or recovery proofs do not support the spec.
    """
    protocol = setting.protocol
    if feature := find_unschedulable(protocol, setting.network):
        raise UnprovableError(feature)
    if find_local_quorum(protocol) is not None and (setting.crashes or setting.sizes[0] is None):
        raise UnprovableError("membership changes with permanent crashes, or for any number of nodes")
    goal, inputs = split_goal(goal)
    if unknown := set(inputs).difference(list_callable_inputs(protocol)):
        raise UnprovableError(f"calls of an input `{min(unknown)}`")
    if goal in ELECTION_GOALS and protocol.leader is not None and any(quorum_definitions(setting.model)):
        return None
    for claim in list_recovers(protocol):
        if claim.name == goal:
            return claim
    raise UnprovableError(f"the goal `{goal}`")


def list_sides(setting: Setting, goal: str) -> list[Side]:
    """Return the groups of survivors from which a goal must be reachable, up to symmetry.

    Raises:
        UnprovableError: Recovery proofs do not support the spec or the goal.
    """
    claim = find_claim(setting, goal)
    kind = setting.protocol.kinds[0]
    size = setting.sizes[0]
    if size is None:
        if any(definition.span != NOWHERE for _, definition in quorum_definitions(setting.model)):
            raise UnprovableError("a quorum other than the built-in majority, for any number of nodes")
        return [None]
    sides: list[tuple[int, ...]]
    if setting.constant_quorum is not None and not has_only_proper_quorums(setting):
        raise UnprovableError("a quorum definition that may accept the empty set, or no set")
    if claim is not None and claim.quorum_of is None:
        sides = [tuple(range(size))]
    elif claim is not None and claim.one_is_enough:
        sides = list(combinations(range(size), 1))
    elif (claim is not None and claim.quorum_is_own) or setting.constant_quorum is not None:
        # Which groups are quorums depends on the state.
        sides = [side for count in range(1, size + 1) for side in combinations(range(size), count)]
    else:
        sides = [tuple(sorted(quorum)) for quorum in minimal_quorums(setting, kind.name)]
    if not sides or not all(sides):
        raise UnprovableError("a quorum definition that accepts the empty set, or no set")
    return list(sides if kind.ordered else dict.fromkeys(tuple(range(len(side))) for side in sides))


def _find_compared_pair(protocol: ir.Protocol) -> tuple[ir.Read, ir.Read] | None:
    """Return the first two numbers of a process that a handler compares as a pair, such as `(config_term, version)`."""
    for part in walk_nodes(protocol.handlers):
        if isinstance(part, ir.Logical) and isinstance(part.right, ir.Logical) and part.connective is ir.Connective.OR:
            major, minor = _find_compared_number(part.left), _find_compared_number(part.right.right)
            if major is not None and minor is not None and major != minor:
                return major, minor
    return None


def _find_compared_number(condition: ir.Expression) -> ir.Read | None:
    """Return the right operand of a comparison if it is a `nat` variable of the running process."""
    operand = condition.right if isinstance(condition, ir.Compare) else None
    if isinstance(operand, ir.Read) and isinstance(operand.process, ir.Self) and operand.type == NatType():
        return operand
    return None


class RecoveryObligation:
    """The formulas for one goal and one group of survivors. All survivors are assumed to be up."""

    def __init__(self, setting: Setting, invariant: Iterable[StatePredicate], goal: str, side: Side) -> None:
        """Encode the invariant, which must hold in every state that the proof is to cover.

        Raises:
            UnprovableError: Recovery proofs do not support the spec or the goal.
        """
        self.setting = setting
        self.invariant = tuple(invariant)
        self.goal = goal
        self.inputs = split_goal(goal)[1]
        self.accepts_old_leader = split_goal(goal)[0] == CAN_ELECT_OR_HAS_LEADER
        self.side = side
        self.claim = find_claim(setting, goal)
        self._kind = setting.protocol.kinds[0]
        self._processes = setting.processes.get(self._kind.name, ())
        self.rounds = SymbolicRounds(setting, self._survives) if side is None else _build_fixed_rounds(setting, side)
        if self.claim is not None:
            formula = self._encode_claim(self.claim, self.rounds.before)
            if any(part.name == "led" or part.name.startswith("sent/") for part in logic.subterms(formula)):
                raise UnprovableError("a goal that mentions messages or earlier leaders")
        self._successes: dict[tuple[Schedule, logic.Term], logic.Term] = {}
        self._facts = list(self._encode_facts(setting, self.invariant))

    def write(self, strategy: Strategy, values: Sequence[logic.Term] = (), *, is_shallow: bool = False) -> str:
        """Return an SMT-LIB query that is unsatisfiable only if the strategy succeeds from every state.

        The query also asks for `values` in a counterexample. See `ground` for `is_shallow`.

        Raises:
            UnprovableError: The strategy or the formulas are not supported.
        """
        events = list_events(self.rounds.setting.protocol, self.inputs)
        if any(round_.event not in events for schedule in strategy.schedules for round_ in schedule):
            raise UnprovableError("a schedule with a step that the spec does not have, or the goal does not allow")
        facts = list(self._facts)
        coordinators = [self._processes[index] for index in self.list_coordinators(strategy)] or [self._any_coordinator]
        if len(coordinators) == 1 and self.rounds.setting.protocol.leader is not None:
            # Some survivor has the highest rank. At a fixed size, symmetry lets us call it the first one.
            facts.append(self.rounds.all_survivors(lambda p: self._ranks_at_most(p, coordinators[0])))
        failures = [logic.negation(self.succeeds(schedule, c)) for schedule in strategy.schedules for c in coordinators]
        if self.side is None:
            is_alone = self.claim is not None and self.claim.one_is_enough
            facts.append(self._survives(coordinators[0]))
            if not is_alone:
                facts.append(encode_is_quorum(self.rounds.setting, Members(self._kind.name, self._survives)))
            if (token := self._token(coordinators[0])).sort == logic.NUMBER:
                facts.append(logic.at_most(logic.number(0), token))
            failures += self.rounds.definitions
            formulas = ground(
                self._kind.name, facts, failures, None if is_alone else self._survives, is_shallow=is_shallow
            )
        else:
            formulas = facts + failures
        title = [f"{self.goal}: one of these schedules reaches the goal from every state"]
        title += [f"  {', '.join(map(str, schedule)) or 'no steps'}" for schedule in strategy.schedules]
        return write_query(self.rounds.setting, "\n".join(title), formulas, values)

    def list_coordinators(self, strategy: Strategy) -> tuple[int, ...]:
        """Return the numbers of the survivors that can coordinate. There are none for any number of nodes."""
        side = self.side or ()
        return side if strategy.any_coordinator or self._kind.ordered else side[:1]

    @property
    def _any_coordinator(self) -> logic.Term:
        return logic.apply("coordinator", self.rounds.sort)

    def _survives(self, process: logic.Term) -> logic.Term:
        if self.side is not None:
            return self.rounds.survives(process)
        if self.claim is not None and self.claim.quorum_of is None:
            return logic.TRUE
        if self.claim is not None and self.claim.one_is_enough:
            return logic.equal(process, self._any_coordinator)
        return logic.apply("survives", logic.BOOL, process)

    def _token(self, process: logic.Term) -> logic.Term:
        if self.rounds.setting.protocol.leader is None:
            return logic.number(0)
        return encode_leadership(self.rounds.setting, self.rounds.before, process)[1]

    def _ranks_at_most(self, process: logic.Term, other: logic.Term) -> logic.Term:
        """Compare two processes by token, or by configuration and then membership if each has its own quorums.

        Any total preorder is sound. With per-process quorums, the survivor with the greatest token may not be a member.
        """
        setting = self.rounds.setting
        has_own_quorums = self.claim is not None and self.claim.quorum_is_own
        pair = _find_compared_pair(setting.protocol) if has_own_quorums else None
        if pair is None:
            return logic.at_most(self._token(process), self._token(other))
        (major, minor), (other_major, other_minor) = (
            [as_term(encode_expression(read, Scope(setting, self.rounds.before, p, {}))) for read in pair]
            for p in (process, other)
        )
        ranks = logic.implication(self._is_member(process), self._is_member(other))
        for left, right in ((minor, other_minor), (major, other_major)):
            ranks = logic.disjunction((logic.less(left, right), logic.conjunction((logic.equal(left, right), ranks))))
        return ranks

    def _is_member(self, process: logic.Term) -> logic.Term:
        """Return whether a process is in each of its own member sets."""
        setting, me = self.rounds.setting, ir.Self(ProcessType(self._kind.name))
        member_sets = (
            ir.Read(me, variable.name, variable.type) for variable in find_founder_variables(setting.protocol)
        )
        scope = Scope(setting, self.rounds.before, process, {})
        return logic.conjunction(encode_condition(ir.Member(me, members), scope) for members in member_sets)

    def _encode_facts(self, setting: Setting, invariant: Iterable[StatePredicate]) -> Iterator[logic.Term]:
        """Yield what is known about the state in which a schedule starts."""
        before = base_view(setting)
        last_leader = logic.apply("last-leader", self.rounds.sort)
        for claim in invariant:
            yield from _encode_clauses(setting, claim, last_leader)
        if setting.crashes:
            yield self.rounds.all_survivors(lambda p: before(f"{self._kind.name}/up", (p,)))
        if self.claim is not None and self.claim.quorum_is_own:
            yield from self._encode_minimal_quorum(setting)
        elif setting.constant_quorum is not None and self._needs_quorum:
            yield from self._encode_minimal_constant_quorum(setting)
        if setting.protocol.leader is not None:
            yield logic.disjunction(
                (logic.equal(GREATEST_TOKEN, logic.number(-1)), before("led", (last_leader, GREATEST_TOKEN)))
            )
            yield logic.negation(self._has_leader(self.rounds.start, is_new=True))

    def _encode_minimal_quorum(self, setting: Setting) -> Iterator[logic.Term]:
        """Yield the conditions of `is_least_quorum` in `modelcheck.liveness.models.survivors`."""
        quorum = find_local_quorum(setting.protocol)
        assert quorum is not None and self.side is not None
        survivors = [self._processes[index] for index in self.side]
        reads = list_progress_numbers(setting.protocol)
        numbers = {
            p: [as_term(encode_expression(read, Scope(setting, base_view(setting), p, {}))) for read in reads]
            for p in self._processes
        }

        def accepts(process: logic.Term, contains: Callable[[logic.Term], logic.Term]) -> logic.Term:
            given = {quorum.parameters[0].identity: Members(self._kind.name, contains)}
            return encode_condition(quorum.body, Scope(setting, base_view(setting), process, given))

        def agrees(process: logic.Term, group: Sequence[logic.Term]) -> logic.Term:
            return accepts(process, lambda p: logic.disjunction(logic.equal(p, other) for other in group))

        def is_unanimous(group: Sequence[logic.Term]) -> logic.Term:
            return logic.conjunction(agrees(p, group) for p in group)

        def is_level(process: logic.Term, other: logic.Term) -> logic.Term:
            return logic.conjunction(map(logic.equal, numbers[process], numbers[other]))

        def is_behind(process: logic.Term, other: logic.Term) -> logic.Term:
            at_most = map(logic.at_most, numbers[process], numbers[other])
            return logic.conjunction((*at_most, logic.negation(is_level(process, other))))

        def is_committed(process: logic.Term, group: Sequence[logic.Term]) -> logic.Term:
            holds = {p: logic.conjunction((is_level(p, process), agrees(p, group))) for p in self._processes}

            def is_holder(p: logic.Term) -> logic.Term:
                return logic.disjunction(logic.conjunction((logic.equal(p, other), holds[other])) for other in holds)

            return logic.conjunction((holds[process], accepts(process, is_holder)))

        def is_committed_quorum(group: Sequence[logic.Term]) -> logic.Term:
            committed = {p: is_committed(p, group) for p in group}

            def is_outdated(p: logic.Term) -> logic.Term:
                others = (other for other in group if other != p)
                return logic.disjunction(logic.conjunction((is_behind(p, q), committed[q])) for q in others)

            return logic.conjunction(logic.disjunction((agrees(p, group), is_outdated(p))) for p in group)

        def encode_least(is_enough: Callable[[Sequence[logic.Term]], logic.Term]) -> Iterator[logic.Term]:
            if len(survivors) < len(self._processes):  # If no group is a quorum, the whole cluster must recover.
                yield is_enough(survivors)
            if len(survivors) > 1:
                yield from (logic.negation(is_enough(group)) for group in combinations(survivors, len(survivors) - 1))

        if reads:
            yield logic.disjunction(logic.conjunction(encode_least(f)) for f in (is_unanimous, is_committed_quorum))
        else:
            yield from encode_least(is_unanimous)

    @property
    def _needs_quorum(self) -> bool:
        return self.claim is None or (self.claim.quorum_of is not None and not self.claim.one_is_enough)

    def _encode_minimal_constant_quorum(self, setting: Setting) -> Iterator[logic.Term]:
        """Yield that the survivors are a quorum under the state's constants, but not without one of them."""
        assert self.side is not None
        survivors = [self._processes[index] for index in self.side]

        def is_quorum(group: Sequence[logic.Term]) -> logic.Term:
            members = Members(self._kind.name, lambda p: logic.disjunction(logic.equal(p, other) for other in group))
            return encode_is_quorum(setting, members)

        yield is_quorum(survivors)
        yield from (logic.negation(is_quorum(group)) for group in combinations(survivors, len(survivors) - 1))

    def _has_leader(self, view: View, *, is_new: bool) -> logic.Term:
        return self.rounds.some_survivor(lambda p: self._leads(view, p, is_new=is_new))

    def _leads(self, view: View, process: logic.Term, *, is_new: bool) -> logic.Term:
        is_leader, token = encode_leadership(self.rounds.setting, view, process)
        return logic.conjunction(
            (is_leader, logic.less(GREATEST_TOKEN, token) if is_new else logic.equal(token, GREATEST_TOKEN))
        )

    def _encode_claim(self, claim: ir.Property, view: View) -> logic.Term:
        return claim_from_expression(self.rounds.setting, claim.name, claim.expression, claim.about).holds(view)

    def succeeds(self, schedule: Schedule, coordinator: logic.Term) -> logic.Term:
        """Return the condition that the goal holds after some prefix of a schedule."""
        if self.side is None:  # Each encoding has its own bound variables, which determine the text of the query.
            return self._encode_success(schedule, coordinator)
        if (schedule, coordinator) not in self._successes:
            self._successes[schedule, coordinator] = self._encode_success(schedule, coordinator)
        return self._successes[schedule, coordinator]

    def _encode_success(self, schedule: Schedule, coordinator: logic.Term) -> logic.Term:
        views = [self.rounds.run(schedule[:length], coordinator) for length in range(len(schedule) + 1)]
        if self.claim is not None:
            goals = [self._encode_claim(self.claim, view) for view in views]
            if self.side is None:
                goals = [goals[0], *(_choose_witness(goal, coordinator) for goal in goals)]
            return logic.disjunction(goals)
        if self.side is None:
            goals = [self._leads(view, coordinator, is_new=True) for view in views]
        else:
            goals = [self._has_leader(view, is_new=True) for view in views]
        accepts_old_leader = logic.truth(self.accepts_old_leader)
        return logic.disjunction(
            (*goals, logic.conjunction((accepts_old_leader, self._has_leader(views[0], is_new=False))))
        )


@lru_cache(maxsize=8)
def _build_fixed_rounds(setting: Setting, side: tuple[int, ...]) -> SymbolicRounds:
    """Return the same rounds for all goals with these survivors, because their schedules have common prefixes."""
    survivors = [setting.processes[setting.protocol.kinds[0].name][index] for index in side]
    return SymbolicRounds(
        setting, lambda process: logic.disjunction(logic.equal(process, survivor) for survivor in survivors)
    )


_clauses_by_claim: WeakKeyDictionary[StatePredicate, tuple[logic.Term, ...]] = WeakKeyDictionary()
"""A claim belongs to one setting, so all goals and groups of survivors can share its clauses."""


def _encode_clauses(setting: Setting, claim: StatePredicate, last_leader: logic.Term) -> tuple[logic.Term, ...]:
    """Return the clauses that do not mention messages, with those about past leaders applied to the last one."""
    if _mentions_messages_throughout(claim.expression):
        return ()  # Expanding it for every pair of links can take a minute, and none of its clauses would remain.
    if claim not in _clauses_by_claim:
        formula = claim.holds(base_view(setting))
        clauses = formula.arguments if formula.operator == "and" else (formula,)
        _clauses_by_claim[claim] = tuple(
            fact
            for fact in (_instantiate_history(clause, last_leader) for clause in clauses)
            if not any(part.name.startswith("sent/") or _is_number_variable(part) for part in logic.subterms(fact))
        )
    return _clauses_by_claim[claim]


def _mentions_messages_throughout(expression: ir.Expression | None) -> bool:
    """Return whether a condition is a quantification over messages, or a quorum of processes that satisfy one.

    It may follow universal quantifiers and premises, or be an alternative to the process itself.
    """
    match expression:
        case ir.Quantification(ir.Quantifier.FORALL, _, _, body) | ir.LeaderQuantification(
            ir.Quantifier.FORALL, _, _, body
        ):
            return _mentions_messages_throughout(body)
        case ir.Logical(ir.Connective.IMPLIES | ir.Connective.OR, _, body) | ir.Apply(
            _, _, (ir.Comprehension(_, _, body),)
        ):
            return _mentions_messages_throughout(body)
        case _:
            return isinstance(expression, ir.MessageQuantification)


def _is_number_variable(term: logic.Term) -> bool:
    return term.operator == "variable" and term.sort == logic.NUMBER


def _instantiate_history(clause: logic.Term, last_leader: logic.Term) -> logic.Term:
    """Instantiate a clause of the form `forall p, t: ... led(p, t) ...` with the last leader and its token."""
    if clause.operator != "forall":
        return clause
    *variables, body = clause.arguments
    records = [part for part in logic.subterms(body) if part.name == "led" and part.arguments[1] in variables]
    values = {record.arguments[1]: GREATEST_TOKEN for record in records}
    values |= {record.arguments[0]: last_leader for record in records if record.arguments[0] in variables}
    return logic.for_all(variables, logic.substitute(body, values))


def _choose_witness(goal: logic.Term, coordinator: logic.Term) -> logic.Term:
    """Strengthen a goal of the form `exists n: ...` by requiring that the coordinator is that node."""
    if goal.operator != "exists" or goal.arguments[0].sort != coordinator.sort:
        return goal
    return logic.exists(goal.arguments[1:-1], logic.substitute(goal.arguments[-1], {goal.arguments[0]: coordinator}))
