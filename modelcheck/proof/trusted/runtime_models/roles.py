"""Find the variables and messages of a spec that play the parts of an abstract election.

A role is only a guess from the spec's syntax. The obligations decide whether it is right.
"""

from collections.abc import Iterator, Sequence

from oneleader.modelcheck.proof.trusted.runtime_models.gaps import UnmetError
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import find_nodes, walk_nodes
from oneleader.spec.types import BoolType, EnumType, NatType, OptionType, ProcessType, SetType, Type

type Flags = tuple[tuple[int, bool | str], ...]
"""The positions and values of some Boolean or enumerated arguments of a message."""


@immutable
class ElectionRoles:
    """The names of the variables for the term, the vote and the voters, and of the message that carries a vote.

    Only a `ballot` with the given `flags` grants a vote. `is_elected` holds in the further roles in which a node has
    won its term, but does not lead.
    """

    term: str
    vote: str | None
    voters: str
    ballot: str
    is_candidate: ir.Expression
    flags: Flags = ()
    is_elected: tuple[ir.Expression, ...] = ()


def find_election_roles(
    protocol: Protocol, term: str = "", vote: str = "", elected: Sequence[str] = ()
) -> ElectionRoles:
    """Return the roles of an election in the style of Raft. Raises UnmetError.

    By default, the term is the token, and the vote is the first durable variable that can hold one. `elected`
    names the roles between a candidate and the leader.
    """
    leader = protocol.leader
    if leader is None or len(protocol.kinds) > 1:
        line = protocol.kinds[-1].span.line
        remedy = "express the process types as one, with a `given` constant that tells them apart"
        text = "rejoining is safe in a cluster with several process types, even if only one of them votes"
        raise UnmetError(text, remedy, line)
    variables, optional = protocol.kinds[0].variables, OptionType(ProcessType(leader.kind))
    stored = {variable.name: variable for variable in list_stored(protocol)}
    term = term or find_token_variable(protocol)
    if term not in stored or not isinstance(stored[term].type, NatType) or stored[term].initial != 0:
        line = next((variable.span.line for variable in variables if variable.name == term), leader.span.line)
        remedy = f"declare `durable {term or 'term'}: nat = 0`, and use it as the token"
        raise UnmetError("the token is a durable term that starts at 0", remedy, line)
    votes = [name for name, variable in stored.items() if variable.type == optional and vote in ("", name)]
    if not votes:
        line = next((variable.span.line for variable in variables if variable.type == optional), leader.span.line)
        raise UnmetError("a durable variable holds the vote", f"keep the vote in a `durable` `{optional}`", line)
    vote = votes[0]
    if (leading := match_role_test(expand_call(protocol, leader.condition))) is not None:
        role, winners = leading[0], (leading[1], *elected)
        is_elected = tuple(_build_role_test(protocol.kinds[0], role, value) for value in elected)
        for handler in protocol.handlers:
            nodes = list(_walk_handler(protocol, handler))
            wins = any(_may_assign(node, role, elected) if elected else _assigns(node, *leading) for node in nodes)
            if not isinstance(handler.event, ir.OnMessage) or not wins:
                continue
            tests = [
                node
                for node in nodes
                if isinstance(node, ir.Compare | ir.OneOf)
                and (test := match_role_test(node))
                and test[0] == role
                and test[1] not in winners
            ]
            counted = [
                part.variable
                for node in nodes
                if isinstance(node, ir.Apply) and node.definition == QUORUM
                for part in walk_nodes(node.arguments)
                if isinstance(part, ir.Read) and isinstance(part.type, SetType)
            ]
            if tests and counted:
                return ElectionRoles(term, vote, counted[0], handler.event.message, tests[0], (), is_elected)
    raise UnmetError(
        "a candidate wins as in the spec `raft`, where the leader's condition is `role == leader` and the handler of a "
        "vote tests `role == candidate` and `quorum(votes)`",
        "write the leader's condition and the handler of a vote in that form",
        leader.span.line,
    )


def list_elected_roles(protocol: Protocol) -> tuple[str, ...]:
    """Return the roles from which a node becomes the leader, directly or not, and that it enters in an old term."""
    assert protocol.leader is not None
    if (leading := match_role_test(expand_call(protocol, protocol.leader.condition))) is None:
        return ()
    role, winners = leading[0], [leading[1]]
    numbers = {variable.name for variable in list_stored(protocol) if isinstance(variable.type, NatType)}
    bodies = (list(find_nodes(routine.body, ir.Assign)) for routine in protocol.routines)
    with_new_term = [node for body in bodies if any(item.variable in numbers for item in body) for node in body]
    for winner in winners:  # The list grows.
        for handler in protocol.handlers:
            nodes = list(_walk_handler(protocol, handler))
            tests = map(match_role_test, nodes) if any(_may_assign(node, role, [winner]) for node in nodes) else ()
            for variable, value in filter(None, tests):
                is_new = variable == role and value not in winners
                if is_new and not any(_may_assign(node, role, [value]) for node in with_new_term):
                    winners.append(value)
    return tuple(value for value in winners[1:] if isinstance(value, str))


def _build_role_test(kind: ir.ProcessKind, role: str, value: str) -> ir.Expression:
    type_ = kind.variable(role).type
    if not isinstance(type_, EnumType) or value not in type_.values:
        raise UnmetError(f"{value!r} is a value of `{role}`")
    return ir.Compare(
        ir.Comparison.EQUAL, ir.Read(ir.Self(ProcessType(kind.name)), role, type_), ir.Constant(value, type_)
    )


def find_token_variable(protocol: Protocol) -> str:
    """Return the variable that is the leader's token, or an empty string if the token is another expression."""
    token = None if protocol.leader is None else expand_call(protocol, protocol.leader.token)
    return token.variable if isinstance(token, ir.Read) else ""


def find_token_parameter(protocol: Protocol, message: str, term: str = "") -> int:
    """Return the position of the token in a message. Raises UnmetError.

    It is the parameter that is named after the token's variable or after `term`, or the argument for which the spec
    sends such a variable, or else the first natural number.
    """
    variables, parameters = (term, find_token_variable(protocol)), protocol.message(message).parameters
    named = (index for variable in variables for index, (name, _) in enumerate(parameters) if name == variable)
    sent = (index for variable in variables for index in list_positions_sent(protocol, message, variable))
    guesses: list[int] = [*named, *sent, *range(len(parameters))]
    for index in guesses:
        if isinstance(parameters[index][1], NatType):
            return index
    raise UnmetError(
        f"`{message}` carries the token", "add a field of type `nat` for it", protocol.message(message).span.line
    )


def list_flags(protocol: Protocol, message: str) -> list[Flags]:
    """Return each value of a single argument that could distinguish an acceptance from a refusal."""
    flags: list[Flags] = []
    for position, (_, type_) in enumerate(protocol.message(message).parameters):
        values = type_.values if isinstance(type_, EnumType) else (True, False) * isinstance(type_, BoolType)
        flags += (((position, value),) for value in values)
    return flags


def list_stored(protocol: Protocol, of: Type | None = None) -> list[ir.Variable]:
    """Return the durable variables of the process type that leads, or only the plain ones of the type `of`."""
    assert protocol.leader is not None
    stored = (item for item in protocol.kind(protocol.leader.kind).variables if item.durable and item.given is None)
    return [variable for variable in stored if of is None or (variable.type == of and variable.whole is None)]


def list_positions_sent(protocol: Protocol, message: str, variable: str) -> Iterator[int]:
    """Yield each position at which a statement sends the value of a variable in a message."""
    for node in walk_nodes((protocol.handlers, protocol.procedures)):
        if isinstance(node, ir.Send | ir.Broadcast) and node.message == message:
            for index, argument in enumerate(node.arguments):
                if isinstance(value := expand_call(protocol, argument), ir.Read) and value.variable == variable:
                    yield index


def expand_call(protocol: Protocol, expression: ir.Expression) -> ir.Expression:
    """Replace a call of a definition without parameters by its body."""
    while isinstance(expression, ir.Apply) and not expression.arguments:
        expression = protocol.definition(expression.definition).body
    return expression


def match_role_test(node: object) -> tuple[str, object] | None:
    """Return the variable and the value of a test such as `role == leader`."""
    match node:
        case (
            ir.Compare(ir.Comparison.EQUAL, ir.Read(_, variable), ir.Constant(value))
            | ir.Compare(ir.Comparison.EQUAL, ir.Constant(value), ir.Read(_, variable))
            | ir.OneOf(ir.Read(_, variable), (ir.Constant(value),))
        ):
            return variable, value
        case _:
            return None


def _assigns(node: object, variable: str, value: object) -> bool:
    if not isinstance(node, ir.Assign) or node.variable != variable:
        return False
    return isinstance(node.value, ir.Constant) and node.value.value == value


def _may_assign(node: object, variable: str, values: Sequence[object]) -> bool:
    if not isinstance(node, ir.Assign) or node.variable != variable:
        return False
    return any(constant.value in values for constant in find_nodes(node.value, ir.Constant))


def _walk_handler(protocol: Protocol, code: object) -> Iterator[object]:
    """Yield the nodes of a handler, and of the procedures and definitions that it calls."""
    for node in walk_nodes(code):
        yield node
        if isinstance(node, ir.Call):
            yield from _walk_handler(protocol, protocol.procedure(node.procedure).body)
        elif isinstance(node, ir.Apply) and node.definition != QUORUM:
            yield from _walk_handler(protocol, protocol.definition(node.definition).body)
