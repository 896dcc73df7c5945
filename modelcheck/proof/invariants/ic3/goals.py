"""Split each property into the ways to violate it, and list the numbers that the pivots could stand for in each.

Lemmas hold for all pivots. It is therefore enough to exclude the violations in which each pivot equals some chosen
number, its *anchor*. Every choice is sound, but the abstraction is precise only near the right one.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from dataclasses import replace
from functools import partial
from itertools import combinations, islice, product

from oneleader.modelcheck.proof.invariants.ic3.atoms import ARMED_PREFIX, UP
from oneleader.modelcheck.proof.invariants.ic3.domains import Domains, Place, iter_places
from oneleader.modelcheck.proof.invariants.ic3.expressions import (
    Binder,
    Scope,
    decide,
    evaluate,
    iter_bindings,
    list_row_locals,
)
from oneleader.modelcheck.proof.invariants.ic3.gates import FALSE, TRUE
from oneleader.modelcheck.proof.invariants.ic3.system import System
from oneleader.modelcheck.proof.invariants.ic3.values import make_known
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.semantics.evaluate import compare
from oneleader.modelcheck.semantics.properties import (
    FAILURE,
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.spec import protocol as ir
from oneleader.spec import types
from oneleader.spec.analysis.own_quorum import QUORUM, is_own_quorum
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.immutable import immutable
from oneleader.spec.traversal import (
    find_nodes,
    inline_definitions,
    iter_subexpressions,
    list_bound_locals,
    list_free_locals,
    walk_expression,
)

MAX_CASES = 8
"""The most cases into which a conjunction is multiplied out."""
MAX_ANCHORINGS = 12

type Anchors = tuple[ir.Expression, ...]


@immutable
class Violation:
    """One way to violate `claim`: the `conditions` hold for some values of the variables that the `binders` declare."""

    claim: ir.Property
    binders: tuple[Binder, ...] = ()
    conditions: tuple[ir.Expression, ...] = ()

    @property
    def is_step(self) -> bool:
        return self.claim.kind is ir.PropertyKind.STEP

    @property
    def variables(self) -> list[ir.Local]:
        return [local for binder in self.binders for local in list_bound_locals(binder)]


def list_claims(protocol: ir.Protocol) -> list[ir.Property]:
    """Return all safety properties. The absence of runtime errors is a step property of each process type."""
    never = ir.Constant(False, types.BOOL)
    errors = (ir.Property(ir.PropertyKind.STEP, FAILURE, "", kind.name, never) for kind in protocol.kinds)
    own = (claim for claim in protocol.properties if claim.kind in (*ir.IN_EVERY_STATE, ir.PropertyKind.STEP))
    return [*_iter_standard_claims(protocol), *own, *errors]


def _iter_standard_claims(protocol: ir.Protocol) -> Iterator[ir.Property]:
    if (leader := protocol.leader) is None:
        return
    me, declare = ir.Self(types.ProcessType(leader.kind)), partial(ir.Property, ir.PropertyKind.SAFETY)
    first, second = (make_variable(Purpose.SUPPORTED_LEADER, "n", me.type, index) for index in range(2))
    token, other = (make_variable(Purpose.SUPPORTED_TOKEN, "t", types.NAT, index) for index in range(2))
    implies, equal = partial(ir.Logical, ir.Connective.IMPLIES), partial(ir.Compare, ir.Comparison.EQUAL)
    for_all = partial(ir.LeaderQuantification, ir.Quantifier.FORALL)
    leads = ir.Logical(ir.Connective.AND, ir.IsUp(me), leader.condition)
    rises = for_all(first, token, implies(equal(first, me), ir.Compare(ir.Comparison.LESS_EQUAL, token, leader.token)))
    yield declare(TOKEN_NEVER_GOES_BACKWARDS, "", leader.kind, implies(leads, rises))
    if leader.elected_by is not None:
        yield declare(LEADER_HOLDS_QUORUM, "", leader.kind, implies(leads, _test_quorum(protocol, leader.elected_by)))
    unique = for_all(first, token, for_all(second, other, implies(equal(token, other), equal(first, second))))
    yield declare(ONE_LEADER_PER_TOKEN, "", None, unique)


def _test_quorum(protocol: ir.Protocol, voters: ir.Expression) -> ir.Expression:
    for item in protocol.definitions:
        if item.name.partition(":")[0] == QUORUM and item.parameters[0].type == voters.type:
            return is_own_quorum(protocol, voters) or ir.Apply(item.name, None, (voters,), types.BOOL)
    assert isinstance(voters.type, types.SetType)
    others = ir.SetOperation(ir.SetOperator.DIFFERENCE, ir.Everyone(voters.type), voters, voters.type)
    return ir.Compare(ir.Comparison.GREATER, ir.Size(voters, types.NAT), ir.Size(others, types.NAT))


def list_violations(protocol: ir.Protocol, claim: ir.Property) -> list[Violation]:
    """Return cases that together cover every violation of a property."""

    def split(condition: ir.Expression, truth: bool) -> list[Violation]:
        if isinstance(condition, ir.Not):
            return split(condition.operand, not truth)
        if isinstance(condition, Binder) and (condition.quantifier is ir.Quantifier.EXISTS) == truth:
            return [replace(case, binders=(condition, *case.binders)) for case in split(condition.body, truth)]
        if isinstance(condition, ir.Logical):
            left = split(condition.left, truth != (condition.connective is ir.Connective.IMPLIES))
            right = split(condition.right, truth)
            if (condition.connective is ir.Connective.AND) != truth:
                if any(isinstance(part, Binder) or any(iter_places(part)) for part in walk_expression(condition)):
                    return left + right
            elif len(left) * len(right) <= MAX_CASES:
                cases = [
                    Violation(claim, a.binders + b.binders, a.conditions + b.conditions) for a in left for b in right
                ]
                # A definition that is used twice declares the same variables twice.
                if all(len(set(case.variables)) == len(case.variables) for case in cases):
                    return cases
        return [Violation(claim, (), (condition if truth else ir.Not(condition),))]

    return split(inline_definitions(claim.expression, protocol), False)


def list_anchorings(violation: Violation, domains: Domains) -> list[Anchors]:
    """Return choices of an anchor for each pivot, the most promising first."""
    columns: dict[Place, Place] = {}
    for binder in (item for item in violation.binders if not isinstance(item, ir.Quantification)):
        table, variables = list_row_locals(binder)
        columns |= {("", local.identity): (table, column) for column, local in enumerate(variables)}
    scores = _score_numbers(violation, domains.protocol)
    by_pivot = defaultdict(list)
    for number, _ in scores.most_common():
        place = next(iter_places(number), None)
        if place is not None and (pivot := domains.find_pivot(columns.get(place, place))):
            by_pivot[pivot].append(number)
    for numbers in by_pivot.values():
        # If a property treats two processes alike, the argument starts from the one with the lower number.
        alike = [pair for pair in combinations(numbers, 2) if _are_alike(*pair)]
        at = sum(scores[number] >= 1 for number in numbers)
        numbers[at:at] = [ir.Arithmetic(ir.Operator.MINIMUM, *pair, types.NUMBER) for pair in alike]
    choices = islice(product(*(enumerate(numbers) for numbers in by_pivot.values())), MAX_ANCHORINGS**3)
    best = sorted(choices, key=lambda choice: sum(rank for rank, _ in choice))[:MAX_ANCHORINGS]
    return [tuple(number for _, number in choice) for choice in best]


def _are_alike(first: ir.Expression, second: ir.Expression) -> bool:
    is_same_variable = [*iter_places(first)] == [*iter_places(second)] or isinstance(first, ir.Local)
    return (
        type(first) is type(second) and is_same_variable and types.is_number(first.type) and first.type == second.type
    )


def _score_numbers(violation: Violation, protocol: ir.Protocol) -> Counter[ir.Expression]:
    """Count the comparisons of each number that has one value in a violation. The unmentioned ones get 0."""
    bound = {local.identity for local in violation.variables}

    def iter_numbers(part: ir.Expression) -> Iterator[ir.Expression]:
        if isinstance(part, ir.Next):
            yield from (ir.Next(number, number.type) for number in iter_numbers(part.operand))
        elif isinstance(part, ir.Read | ir.Entry | ir.Local):
            if not isinstance(part.type, types.MapType) and bound >= {item.identity for item in list_free_locals(part)}:
                yield part
        else:
            yield from (number for child in iter_subexpressions(part) for number in iter_numbers(child))

    # Among equally frequent numbers, the lower side of a comparison is the earlier event, where an argument starts.
    lower = (side for condition in violation.conditions for side in _iter_lower_sides(condition))
    scores = Counter({number: 0 for side in lower for number in iter_numbers(side)})
    scores.update(number for condition in violation.conditions for number in iter_numbers(condition))
    about = violation.claim.about
    owners: list[ir.Expression] = [*([ir.Self(types.ProcessType(about))] if about else []), *violation.variables]
    tokens = {read.variable for read in find_nodes(protocol.leader.token, ir.Read)} if protocol.leader else set()
    reads = [
        ir.Read(owner, variable.name, variable.type)
        for owner in owners
        if isinstance(owner.type, types.ProcessType)
        for variable in protocol.kind(owner.type.kind).variables
        if not isinstance(variable.type, types.MapType)
    ]
    scores.update(dict.fromkeys((*owners, *sorted(reads, key=lambda read: read.variable not in tokens)), 0))
    return scores


def _iter_lower_sides(condition: ir.Expression) -> Iterator[ir.Expression]:
    test = condition.operand if isinstance(condition, ir.Not) else condition
    if isinstance(test, ir.Compare):
        is_ascending = compare(test.comparison, 0, 1) == (test is condition)
        yield test.left if is_ascending else test.right


def encode_violation(system: System, violation: Violation, anchors: Anchors) -> int:
    """Return the condition that the state or the step may be such a violation. Raises UnprovableError."""
    gates, claim = system.gates, violation.claim

    def encode(binders: Sequence[Binder], scope: Scope) -> int:
        if binders:
            bindings = iter_bindings(binders[0], scope)
            return gates.disjoin(*(gates.conjoin(exists, encode(binders[1:], inner)) for exists, inner in bindings))
        cases = (case for anchor in anchors for case in evaluate(anchor, scope).cases.items())
        result = gates.conjoin(*(-holds for cell, holds in cases if cell and not cell.least <= 0 <= cell.most))
        for condition in violation.conditions:
            result = FALSE if result == FALSE else gates.conjoin(result, decide(condition, scope))
        return result

    if claim.name == FAILURE:
        (effects,) = (item for item in system.effects if item.kind == claim.about)
        return gates.conjoin(gates.disjoin(*effects.errors), encode((), replace(system.scope, me=effects.me)))
    violated = gates.disjoin(*(encode(violation.binders, scope) for scope in _list_scopes(system, claim)))
    return gates.conjoin(violated, _encode_change(system, claim) if violation.is_step else TRUE)


def encode_hypothesis(system: System, claim: ir.Property) -> int:
    """Return a condition that holds in the abstraction of every state that has a property. Raises UnprovableError."""
    return system.gates.conjoin(*(decide(claim.expression, scope, TRUE) for scope in _list_scopes(system, claim)))


def count_instances(system: System, expression: ir.Expression) -> int:
    """Estimate how often the innermost part of a condition has to be evaluated."""
    inner = max((count_instances(system, part) for part in iter_subexpressions(expression)), default=1)
    if isinstance(expression, ir.MessageQuantification | ir.LeaderQuantification):
        return inner * len(system.before.rows[list_row_locals(expression)[0]])
    if isinstance(expression, ir.Quantification | ir.Comprehension):
        return inner * len(system.domains.processes[types.kind_of(expression.variable.type)])
    return inner


def _list_scopes(system: System, claim: ir.Property) -> list[Scope]:
    scope = replace(system.scope, after=system.after)
    if claim.about is None:
        return [scope]
    return [replace(scope, me=make_known(name)) for name in system.domains.processes[claim.about]]


def _encode_change(system: System, claim: ir.Property) -> int:
    """Return the condition that the step may change something that a step property reads."""
    watched, changes = reads_of_step(system.protocol, claim), []
    for slot, old in system.before.slots.items():
        kind, name = slot.process.kind, slot.variable
        if (kind, "up" if name == UP else name.removeprefix(ARMED_PREFIX)) in watched:
            changes.append(-system.algebra.equate(old, system.after.slots[slot], system.places[kind, name].type))
    return system.gates.disjoin(*changes)
