"""Rewrite spelled-out majority tests, such as `2 * size(votes) > size(node)`, as calls of the built-in `quorum`.

A proof for any number of processes cannot count the members of a set, and the search recognizes an election by its
quorum tests. Each rewritten condition has the same value as the original in every state.
"""

from collections.abc import Collection
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.proof.trusted.rewrites.named_counts import inline_counts
from oneleader.modelcheck.proof.trusted.set_sizes import (
    linearize,
    match_majority_of,
    match_peers,
    read_threshold,
    split_conditional,
)
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import NOWHERE
from oneleader.spec.traversal import (
    find_nodes,
    find_reads,
    inline_definitions,
    transform_tree,
    walk_nodes,
    walk_with_callees,
)
from oneleader.spec.typechecking.definitions import build_majority
from oneleader.spec.types import BOOL, SetType, is_number


def rewrite_majorities(protocol: Protocol) -> Protocol:
    """Rewrite the majority tests over each process type whose built-in `quorum` the protocol already uses.

    Declaring a quorum adds standard properties, which an invariant that never mentions one may not imply.
    """
    protocol = inline_counts(protocol)
    built_in = {item.name for item in protocol.definitions if item.span == NOWHERE and item.kind is None}
    if _counts_members(protocol):
        return _spell_out(protocol, built_in)

    def is_declared(test: ir.Expression) -> bool:
        return all(call.definition in built_in for call in _list_calls(test))

    def rewrite[CodeT](code: CodeT, kind: str | None) -> CodeT:
        def rewrite_test(node: object) -> object:
            test = _match_majority(protocol, node, kind)
            if test is None or not is_declared(test):
                return node
            # Inlining drops an unused argument, but a step property applies whenever a variable in its text changes.
            return test if _find_inputs(protocol, test) == _find_inputs(protocol, node) else node

        rewritten: CodeT = transform_tree(code, rewrite_test)
        return rewritten

    if not any(map(is_declared, _list_majority_tests(protocol))):
        return protocol
    return replace(
        rewrite(replace(protocol, definitions=(), handlers=(), procedures=()), None),
        definitions=tuple(
            item if _is_set_predicate(item) else rewrite(item, item.kind) for item in protocol.definitions
        ),
        handlers=tuple(rewrite(item, item.kind) for item in protocol.handlers),
        procedures=tuple(rewrite(item, item.kind) for item in protocol.procedures),
    )


def _find_inputs(protocol: Protocol, code: object) -> set[object]:
    """Return what some code reads, including the clocks, which have not become variables yet."""
    clocks = (node for node in walk_with_callees(protocol, code) if isinstance(node, ir.ElapsedTicks | ir.IsPaused))
    return {*find_reads(protocol, code), *((node.process.type, getattr(node, "timer", None)) for node in clocks)}


def declare_majorities(protocol: Protocol) -> Protocol:
    """Declare the built-in `quorum` where a protocol spells it out and has no other, and rewrite its tests."""
    protocol = inline_counts(protocol)
    if _counts_members(protocol):
        return rewrite_majorities(protocol)
    declared = {item.name.partition(":")[0] for item in protocol.definitions if item.span != NOWHERE}
    names = {item.name for item in protocol.definitions}
    calls = {call.definition: call for test in _list_majority_tests(protocol) for call in _list_calls(test)}
    added = [
        build_majority(name, make_variable(Purpose.QUORUM_PARAMETER, "s", call.arguments[0].type))
        for name, call in calls.items()
        if name not in names and QUORUM not in declared
    ]
    return rewrite_majorities(replace(protocol, definitions=(*protocol.definitions, *added)) if added else protocol)


def _counts_members(protocol: Protocol) -> bool:
    """Return whether a spec tests for a majority of some set other than all processes, outside a quorum system.

    All majorities are then encoded as those of a set, because only majorities of the same kind are known to intersect.
    """
    definitions = tuple(item for item in protocol.definitions if not _is_set_predicate(item))
    tests = find_nodes((protocol.handlers, protocol.procedures, definitions), ir.Compare)
    majorities = (match_majority_of(protocol, test) for test in tests)
    return any(majority is not None and not isinstance(majority.electorate, ir.Everyone) for majority in majorities)


def _spell_out(protocol: Protocol, names: Collection[str]) -> Protocol:
    """Replace the calls of some definitions with their bodies."""
    others = [item.name for item in protocol.definitions if item.name not in names]

    def inline(node: object) -> object:
        return inline_definitions(node, protocol, others) if isinstance(node, ir.Apply) else node

    spelled: Protocol = transform_tree(protocol, inline) if names else protocol
    return spelled


def _is_set_predicate(definition: ir.Definition) -> bool:
    """Return whether a definition may be a quorum system of its own, whose counting the prover understands."""
    takes_set = [isinstance(parameter.type, SetType) for parameter in definition.parameters] == [True]
    return definition.kind is None and definition.body.type == BOOL and takes_set


def _list_majority_tests(protocol: Protocol) -> list[ir.Expression]:
    definitions = tuple(item for item in protocol.definitions if not _is_set_predicate(item))
    code = protocol.handlers, protocol.procedures, protocol.properties, protocol.leader, definitions
    return [test for node in walk_nodes(code) if (test := _match_majority(protocol, node)) is not None]


def _list_calls(test: ir.Expression) -> list[ir.Apply]:
    """Return the calls of `quorum` in a rewritten test, which may count several process types."""
    return [call for call in find_nodes(test, ir.Apply) if call.definition.partition(":")[0] == QUORUM]


def _match_majority(protocol: Protocol, test: object, kind: str | None = None) -> ir.Expression | None:
    """Return an equivalent condition on the built-in `quorum`, or None if there is none.

    `kind` is the type of the process that evaluates the test, if there is one.
    """
    if isinstance(test, ir.Apply) and _may_test_a_count(protocol, protocol.definition(test.definition)):
        return _match_call(protocol, test, kind)
    if isinstance(test, ir.OneOf | ir.Logical):
        return _match_smallest_majority(protocol, test)
    if not isinstance(test, ir.Compare):
        return None
    if (cases := split_conditional(protocol, test)) is None:
        return _match_threshold(protocol, test, kind)
    yes, no = (_match_majority(protocol, case, kind) for case in (cases.yes, cases.no))
    return None if yes is None or no is None else replace(cases, yes=yes, no=no)


def _match_call(protocol: Protocol, call: ir.Apply, kind: str | None) -> ir.Expression | None:
    """Inline a call and rewrite the majority tests in it, or return None if it has none."""
    names = {item.name for item in protocol.definitions}

    def rewrite(part: object) -> object:
        # Matching inlines the calls in a test, and an inner test may have become a call that is not declared yet.
        is_resolved = all(inner.definition in names for inner in find_nodes(part, ir.Apply))
        return (_match_majority(protocol, part, kind) if is_resolved else None) or part

    inlined = inline_definitions(call, protocol)
    rewritten: ir.Expression = transform_tree(inlined, rewrite)
    return None if rewritten is inlined else rewritten


def _may_test_a_count(protocol: Protocol, definition: ir.Definition) -> bool:
    """Return whether a definition is one such as `is_majority(n: nat)`, and not a quorum system of its own."""
    if not _is_set_predicate(definition):
        return any(is_number(parameter.type) for parameter in definition.parameters)
    # A test for exactly a majority is no quorum system, because a larger set fails it. Nor is one that adds a vote.
    body = definition.body
    threshold = read_threshold(protocol, body) if isinstance(body, ir.Compare) else None
    is_no_system = isinstance(body, ir.OneOf | ir.Logical) or (threshold is not None and threshold[1] == -1)
    return definition.name.partition(":")[0] != QUORUM and is_no_system


def _match_smallest_majority(protocol: Protocol, test: ir.OneOf | ir.Logical) -> ir.Expression | None:
    """Match `size(s) == size(node) / 2 + 1`, which is written `2 * size(s) in {size(node) + 1, size(node) + 2}`."""
    if isinstance(test, ir.OneOf):
        equations = [(test.value, alternative) for alternative in test.alternatives]
    elif test.connective is ir.Connective.OR:
        sides = (side for side in (test.left, test.right) if isinstance(side, ir.Compare))
        equations = [(side.left, side.right) for side in sides if side.comparison is ir.Comparison.EQUAL]
    else:
        return None
    if len(equations) != 2 or not all(is_number(side.type) for equation in equations for side in equation):
        return None
    for (value, low), (same, high) in (equations, equations[::-1]):
        gap = linearize(protocol, ir.Arithmetic(ir.Operator.MINUS, high, low, high.type))
        if value == same and gap is not None and {key: factor for key, factor in gap.items() if factor} == {None: 1}:
            at_least = _match_threshold(protocol, ir.Compare(ir.Comparison.GREATER_EQUAL, value, low, test.span))
            at_most = _match_threshold(protocol, ir.Compare(ir.Comparison.LESS_EQUAL, value, high, test.span))
            if at_least is not None and at_most is not None:
                return ir.Logical(ir.Connective.AND, at_least, at_most, test.span)
    return None


def _match_threshold(protocol: Protocol, test: ir.Compare, kind: str | None = None) -> ir.Expression | None:
    threshold = read_threshold(protocol, test)
    if threshold is None or not isinstance(everyone := threshold[0].electorate, ir.Everyone):
        return None
    (counted, _, is_negated), margin = threshold
    members, set_type = counted, everyone.type
    if margin == 0:  # A set has at least half of the processes unless the others are a majority.
        members, is_negated = ir.SetOperation(ir.SetOperator.DIFFERENCE, everyone, members, set_type), not is_negated
    elif margin not in (-1, 1, 3):
        return None
    name = QUORUM if len(protocol.kinds) == 1 else f"{QUORUM}:{set_type.of.kind}"
    call: ir.Expression = ir.Apply(name, None, (members,), BOOL, test.span)
    # If `counted` contains another rewritten test, that test binds this variable itself, so nothing is captured.
    member = make_variable(Purpose.MAJORITY_MEMBER, "m", set_type.of)

    def add(process: ir.Expression) -> ir.Expression:
        larger = ir.SetOperation(ir.SetOperator.UNION, counted, ir.SetOf((process,), set_type), set_type)
        return ir.Apply(name, None, (larger,), BOOL, test.span)

    own = ir.Self(set_type.of)
    if margin == -1:  # The set is a majority with one more process, which is usually the one that counts.
        call = ir.Quantification(ir.Quantifier.EXISTS, member, everyone, add(member))
        if kind == set_type.of.kind:
            call = ir.Conditional(ir.Member(own, counted), call, add(own), BOOL)
    elif margin == 0 and kind == set_type.of.kind and _counts_peers(protocol, test):
        # Half of the processes and one more are a majority, which does not follow from the intersection of quorums.
        is_short = ir.Logical(ir.Connective.AND, ir.Not(ir.Member(own, counted)), ir.Not(add(own)))
        call = ir.Logical(ir.Connective.OR, call, is_short)
    elif margin == 3:  # The set is still a majority without one of its members.
        rest = ir.SetOperation(ir.SetOperator.DIFFERENCE, members, ir.SetOf((member,), set_type), set_type)
        call = ir.Quantification(ir.Quantifier.EXISTS, member, members, ir.Apply(name, None, (rest,), BOOL, test.span))
    return ir.Not(call) if is_negated else call


def _counts_peers(protocol: Protocol, test: ir.Compare) -> bool:
    return any(match_peers(size.set) for size in find_nodes(inline_definitions(test, protocol), ir.Size))
