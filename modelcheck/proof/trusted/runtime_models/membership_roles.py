"""Find the variables and messages with which a spec changes its members.

A role is only a guess from the spec's data flow. The obligations decide whether it is right.
"""

from collections.abc import Iterable, Iterator, Sequence
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.effects import Effect, list_effects
from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.modelcheck.proof.trusted.runtime_models.roles import (
    ElectionRoles,
    Flags,
    expand_call,
    find_token_variable,
    list_positions_sent,
    match_role_test,
)
from oneleader.modelcheck.proof.trusted.set_sizes import match_majority_of
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.conditions import conjuncts
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import contains_node, find_nodes, inline_definitions, list_free_locals, walk_nodes
from oneleader.spec.types import BOOL, NatType, OptionType, ProcessType, SetType


@immutable
class StampedMessage:
    """A message that carries the stamp of a configuration, and the positions of its arguments.

    `config_term` equals `token` if one argument serves as both. Only messages with the given `flags` play the role.
    """

    name: str
    token: int
    config_term: int
    version: int
    flags: Flags = ()


@immutable
class MembershipRoles:
    """The parts of a spec that handle configurations.

    Attributes:
        election: The parts that elect a leader.
        members: The set of which a candidate needs a majority, as an expression over its variables.
        config_term: The variable for the term in which the configuration was published.
        version: The variable for the version of the configuration.
        request: The message that asks for a vote.
        heartbeat: The message that publishes a configuration.
        carried_members: The position of the members in a heartbeat.
        acknowledgement: The reply to a heartbeat.
        holders: The variable in which a leader collects the senders of acknowledgements.
        is_committed: The condition with which a leader remembers that a majority has replied, if it has one.
    """

    election: ElectionRoles
    members: ir.Expression
    config_term: str
    version: str
    request: StampedMessage
    heartbeat: StampedMessage
    carried_members: int
    acknowledgement: StampedMessage
    holders: str
    is_committed: ir.Expression | None


def find_membership_roles(protocol: Protocol) -> MembershipRoles:
    """Return the roles of a membership change in the style of `members.elect`. Raises UnmetError."""
    leader, term = protocol.leader, find_token_variable(protocol)
    leading = None if leader is None else match_role_test(expand_call(protocol, leader.condition))
    if len(protocol.kinds) > 1 or leading is None or not term:
        raise UnmetError("the spec has one process type, and declares `leader if role == leader with token term`")
    effects = list_effects(protocol)
    wins = [effect for effect in _list_assignments(effects, {leading[0]}) if _get_constant(effect) == leading[1]]
    counted, members = _take_first(
        (majority for effect in wins for majority in list_majorities(protocol, effect.tests)),
        "a candidate wins with a majority of its members, as in `2 * size(votes & members) > size(members)`",
    )
    is_candidate = _take_first(
        (test for effect in wins for test in _list_role_tests(effect, leading[0]) if match_role_test(test) != leading),
        "a node wins only if `role == candidate`",
    )
    collecting = [effect for effect in effects if _collects_sender(effect)]
    counting = _take_first(
        (
            effect
            for effect in _list_assignments(collecting, _list_variables(counted))
            if is_candidate in _list_role_tests(effect, leading[0])
        ),
        "a candidate collects the senders of votes in a set",
    )
    votes = (item.name for item in protocol.kinds[0].variables if _holds_vote(protocol, item, _get_trigger(counting)))
    election = ElectionRoles(
        term,
        next(votes, None),
        _get_variable(counting),
        _get_trigger(counting).message,
        is_candidate,
        _list_flags(counting),
    )
    others = [effect for effect in collecting if _get_trigger(effect).message != election.ballot]
    return _find_configuration_roles(protocol, election, members, others)


def _find_configuration_roles(
    protocol: Protocol, election: ElectionRoles, members: ir.Expression, collecting: Sequence[Effect]
) -> MembershipRoles:
    effects = list_effects(protocol)
    updates = _list_assignments(effects, _list_variables(members))
    adoption = _take_first(
        (effect for effect in updates if _copies_parameter(effect) and _get_value(effect).type == members.type),
        "a node takes its members from a message",
    )
    heartbeat = _get_trigger(adoption)
    numbers = {item.name for item in protocol.kinds[0].variables if isinstance(item.type, NatType)} - {election.term}
    adopted = {
        _get_variable(effect): heartbeat.parameters.index(_get_value(effect))
        for effect in _list_assignments(effects, numbers)
        if effect.handler is adoption.handler and _get_value(effect) in heartbeat.parameters
    }
    versions = {
        _get_variable(effect)
        for effect in _list_assignments(effects, adopted)
        if _get_variable(effect) in _list_variables(_get_value(effect))
    }
    if (len(adopted), len(versions)) != (2, 1):
        raise UnmetError("changing members have a term and a version, as in the spec `members`")
    (version,), (config_term,) = versions, adopted.keys() - versions
    variables = election.term, config_term, version
    requests = (effect.trigger.message for effect in effects if effect.trigger and _is_send(effect, election.ballot))
    request = _take_first(
        _list_stamped(protocol, requests, variables, 3), "a vote request carries a term and a version"
    )
    replies = {_get_trigger(effect).message: effect for effect in collecting}
    acknowledgement = _take_first(
        _list_stamped(protocol, replies, variables, 2), "a leader collects acknowledgements of its term and version"
    )
    collection = replies[acknowledgement.name]
    token = _take_first(
        _list_stamped(protocol, [heartbeat.message], variables, 2),
        f"`{heartbeat.message}` carries a term and a version of type `nat`",
    ).token
    changes = [effect for effect in updates if effect.trigger is None]
    return MembershipRoles(
        election,
        members,
        config_term,
        version,
        request,
        StampedMessage(heartbeat.message, token, adopted[config_term], adopted[version]),
        heartbeat.parameters.index(_get_value(adoption)),
        replace(acknowledgement, flags=_list_flags(collection)),
        _get_variable(collection),
        _find_commit_test(protocol, election, changes),
    )


def _list_stamped(
    protocol: Protocol, names: Iterable[str], variables: tuple[str, str, str], fewest: int
) -> Iterator[StampedMessage]:
    """Yield the messages that have at least `fewest` numbers. By default, these are in the order of `variables`."""
    for name in names:
        parameters = protocol.message(name).parameters
        numbers = [index for index, (_, type_) in enumerate(parameters) if isinstance(type_, NatType)]
        if len(numbers) >= fewest:
            unused = list(numbers)
            found: dict[str, int] = {}
            for variable in variables:
                named = (index for index in numbers if parameters[index][0] == variable)
                for index in (*named, *list_positions_sent(protocol, name, variable)):
                    if variable not in found and index in unused:
                        found[variable] = unused.pop(unused.index(index))
            term, config_term, version = variables
            token = found[term] if term in found else unused.pop(0) if unused else numbers[0]
            last = found[version] if version in found else unused.pop() if unused else numbers[-1]
            yield StampedMessage(name, token, found.get(config_term, next(iter(unused), token)), last)


def _find_commit_test(protocol: Protocol, election: ElectionRoles, changes: Sequence[Effect]) -> ir.Expression | None:
    """Return what a change tests, such as `not pending`, if it does not test for a majority itself."""
    role = _list_variables(election.is_candidate)
    for effect in changes:
        if not list_majorities(protocol, effect.tests):
            parts = (inline_definitions(part, protocol) for test in effect.tests for part in conjuncts(test))
            tests = [part for part in parts if _is_about_scalars(part) and _list_variables(part) - role]
            for test in tests[1:]:
                tests[0] = ir.Logical(ir.Connective.AND, tests[0], test)
            return next(iter(tests), None)
    return None


def _is_about_scalars(test: ir.Expression) -> bool:
    has_sets = any(isinstance(getattr(node, "type", None), SetType) for node in walk_nodes(test))
    return not has_sets and not list_free_locals(test) and not contains_node(test, ir.IsArmed)


def list_majorities(protocol: Protocol, tests: Sequence[ir.Expression]) -> list[tuple[ir.Expression, ir.Expression]]:
    """Return the counted set and the electorate of each majority test whose electorate depends only on variables."""
    comparisons = find_nodes(tuple(inline_definitions(test, protocol) for test in tests), ir.Compare)
    return [
        (majority.counted, majority.electorate)
        for majority in filter(None, (match_majority_of(protocol, comparison) for comparison in comparisons))
        if _list_variables(majority.electorate) and not list_free_locals(majority.electorate)
    ]


def _holds_vote(protocol: Protocol, variable: ir.Variable, ballot: ir.OnMessage) -> bool:
    """Return whether a variable stores the sender of a message that is answered with a vote."""
    effects = list_effects(protocol)
    voting = [effect.handler for effect in effects if effect.trigger and _is_send(effect, ballot.message)]
    return variable.type == OptionType(ProcessType(protocol.kinds[0].name)) and any(
        effect.handler in voting and _get_trigger(effect).sender in walk_nodes(_get_value(effect))
        for effect in _list_assignments(effects, {variable.name})
    )


def _copies_parameter(effect: Effect) -> bool:
    return effect.trigger is not None and _get_value(effect) in effect.trigger.parameters


def _collects_sender(effect: Effect) -> bool:
    statement = effect.statement
    if effect.trigger is None or not isinstance(statement, ir.Assign) or not isinstance(statement.value.type, SetType):
        return False
    reads = find_nodes(statement.value, ir.Read)
    is_extended = any(read.variable == statement.variable and isinstance(read.type, SetType) for read in reads)
    return is_extended and effect.trigger.sender in walk_nodes(statement.value)


def _list_flags(effect: Effect) -> Flags:
    """Return the Boolean arguments that are tested on the way to a statement, such as `granted`."""
    tests = [part for test in effect.tests for part in conjuncts(test)]
    return tuple(
        (index, parameter in tests)
        for index, parameter in enumerate(_get_trigger(effect).parameters)
        if parameter.type == BOOL and (parameter in tests or ir.Not(parameter) in tests)
    )


def _list_role_tests(effect: Effect, role: str) -> list[ir.Expression]:
    """Return the tests of the role on the way to a statement, innermost first."""
    parts = (part for test in reversed(effect.tests) for part in conjuncts(test))
    return [part for part in parts if (test := match_role_test(part)) is not None and test[0] == role]


def _list_assignments(effects: Iterable[Effect], variables: Iterable[str]) -> list[Effect]:
    names = set(variables)
    return [item for item in effects if isinstance(item.statement, ir.Assign) and item.statement.variable in names]


def _list_variables(expression: ir.Expression) -> set[str]:
    return {read.variable for read in find_nodes(expression, ir.Read)}


def _is_send(effect: Effect, message: str) -> bool:
    return isinstance(effect.statement, ir.Send | ir.Broadcast) and effect.statement.message == message


def _get_trigger(effect: Effect) -> ir.OnMessage:
    assert effect.trigger is not None
    return effect.trigger


def _get_variable(effect: Effect) -> str:
    assert isinstance(effect.statement, ir.Assign)
    return effect.statement.variable


def _get_value(effect: Effect) -> ir.Expression:
    assert isinstance(effect.statement, ir.Assign)
    return effect.statement.value


def _get_constant(effect: Effect) -> object:
    value = _get_value(effect)
    return value.value if isinstance(value, ir.Constant) else None


def _take_first[ItemT](items: Iterable[ItemT], requirement: str) -> ItemT:
    for item in items:
        return item
    raise UnmetError(requirement)
