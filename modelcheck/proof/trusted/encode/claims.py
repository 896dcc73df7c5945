"""Encode the claims that are proved about states and steps.

These are the clauses of the invariant, the spec's own properties, the standard properties, and the well-formedness
conditions that the encoding itself assumes.
"""

from collections.abc import Callable, Iterator
from dataclasses import replace
from functools import partial

from oneleader.modelcheck.proof.trusted.encode.ballots import BALLOT, owns_ballot
from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.expressions import (
    Scope,
    encode_condition,
    encode_expression,
    encode_is_quorum,
    encode_leadership,
    quantify_over_messages,
    quantify_with_expansion,
)
from oneleader.modelcheck.proof.trusted.encode.logic import (
    FALSE,
    NUMBER,
    POSITION,
    TRUE,
    Term,
    apply,
    at_most,
    conjunction,
    disjunction,
    equal,
    for_all,
    implication,
    less,
    negation,
    number,
)
from oneleader.modelcheck.proof.trusted.encode.message_ages import is_mentioned, list_timed_messages, make_clock_bound
from oneleader.modelcheck.proof.trusted.encode.setting import (
    Setting,
    View,
    base_view,
    cut_symbol,
    fresh_variable,
    spent_symbol,
)
from oneleader.modelcheck.proof.trusted.encode.smtlib import Printer
from oneleader.modelcheck.proof.trusted.encode.sorts import process_sort
from oneleader.modelcheck.proof.trusted.encode.transitions.clocks import encode_clock_matches_timer
from oneleader.modelcheck.proof.trusted.encode.values import (
    Entries,
    Members,
    Symbolic,
    as_members,
    as_term,
    at_most_one,
    encode_in_range,
    read_variable,
)
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.modelcheck.semantics.initial_states import find_given_values
from oneleader.modelcheck.semantics.properties import (
    LEADER_HOLDS_QUORUM,
    ONE_LEADER_PER_TOKEN,
    STANDARD_TEXTS,
    TOKEN_NEVER_GOES_BACKWARDS,
)
from oneleader.spec.analysis.own_quorum import find_local_quorum, is_own_quorum
from oneleader.spec.analysis.step_properties import reads_of_step
from oneleader.spec.formatting.show import show
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Expression, GivenConstraint, Property, PropertyKind
from oneleader.spec.types import MapType, OptionType, ProcessType, Type, find_numeric_type

LEADERS_ARE_RECORDED = "leaders_are_recorded"
MINORITY_CANNOT_ELECT = "minority_cannot_elect"
ASSUMED_PREFIX = "assumed_"
MINORITY_TEXT = "a partition that contains no quorum cannot elect a leader on its own"


@immutable
class StatePredicate:
    """A predicate that must hold in every state.

    `text` states it in the spec's language or in prose. `expression` is its source, if it has one, and applies to every
    process of the type `about` if that is given.
    """

    name: str
    text: str
    holds: Callable[[View], Term]
    expression: Expression | None = None
    about: str | None = None


@immutable
class StepClaim:
    """A predicate that must hold for every step that changes one of the symbols in `reads`."""

    name: str
    text: str
    holds: Callable[[View, View], Term]
    reads: frozenset[str]


def claim_from_expression(
    setting: Setting, name: str, expression: Expression, about: str | None, text: str = ""
) -> StatePredicate:
    """Build a claim from a state condition, quantified over the processes of type `about` if that is given."""

    def holds(view: View) -> Term:
        if about is None:
            return encode_condition(expression, Scope(setting, view, None, {}))
        return setting.every(about, lambda p: encode_condition(expression, Scope(setting, view, p, {})), "self")

    return StatePredicate(name, text or show(expression), holds, expression, about)


# The spec's properties -----------------------------------------------------------------------------------------------


def list_declared_claims(setting: Setting, kinds: tuple[PropertyKind, ...]) -> tuple[StatePredicate, ...]:
    """Return the spec's state properties of the given kinds."""
    return tuple(
        claim_from_expression(setting, p.name, p.expression, p.about)
        for p in setting.protocol.properties
        if p.kind in kinds
    )


def list_declared_step_claims(setting: Setting) -> tuple[StepClaim, ...]:
    """Return the spec's step properties."""
    return tuple(_step(setting, p) for p in setting.protocol.properties if p.kind is PropertyKind.STEP)


def _step(setting: Setting, step_property: Property) -> StepClaim:
    places = reads_of_step(setting.protocol, step_property)
    symbols = frozenset(symbol for kind, place in places for symbol in _symbols(setting, kind, place))

    def holds(before: View, after: View) -> Term:
        def holds_for(process: Term | None) -> Term:
            return encode_condition(
                step_property.expression, Scope(setting, before, process, locals={}, own=None, after=after)
            )

        if step_property.about is None:
            return holds_for(None)
        return setting.every(step_property.about, holds_for, "self")

    return StepClaim(step_property.name, show(step_property.expression), holds, symbols)


def _symbols(setting: Setting, kind: str, place: str) -> Iterator[str]:
    process_kind = setting.kinds[kind]
    if any(v.name == place for v in process_kind.variables):
        yield from (cell.name for cell in setting.cells(f"{kind}.{place}", process_kind.variable(place).type))
    elif any(timer.name == place for timer in process_kind.timers):
        yield f"{kind}/armed/{place}"
    elif setting.crashes:
        yield f"{kind}/up"


def encode_unchanged(setting: Setting, symbols: frozenset[str], before: View, after: View) -> Term:
    """Return the formula that none of `symbols` changes, for any arguments."""
    parts = []
    for name in sorted(symbols):
        variables = tuple(fresh_variable("x", sort) for sort in setting.symbols[name].arguments)
        same = equal(after(name, variables), before(name, variables))
        if f"{name}.given" in setting.symbols:
            same = implication(after(f"{name}.given", variables), same)  # The payload of an empty option is irrelevant.
        parts.append(_quantify_universally(setting, variables, same))
    return conjunction(parts)


def _quantify_universally(setting: Setting, variables: tuple[Term, ...], body: Term) -> Term:
    return quantify_with_expansion(setting, variables, body, True)


# Standard properties -------------------------------------------------------------------------------------------------


def list_standard_claims(setting: Setting) -> tuple[StatePredicate, ...]:
    """Return the standard properties that every protocol with a leader must satisfy."""
    leader = setting.protocol.leader
    if leader is None:
        return ()
    claims = [
        StatePredicate(
            ONE_LEADER_PER_TOKEN,
            STANDARD_TEXTS[ONE_LEADER_PER_TOKEN],
            lambda v: _encode_one_leader_per_token(setting, v),
        ),
        StatePredicate(
            TOKEN_NEVER_GOES_BACKWARDS,
            STANDARD_TEXTS[TOKEN_NEVER_GOES_BACKWARDS],
            lambda v: _encode_monotonic_tokens(setting, v),
        ),
    ]
    if leader.elected_by is not None:
        claims.append(
            StatePredicate(
                LEADER_HOLDS_QUORUM,
                STANDARD_TEXTS[LEADER_HOLDS_QUORUM],
                lambda v: _encode_leader_holds_quorum(setting, v),
            )
        )
        if find_local_quorum(setting.protocol) is None:
            claims.append(
                StatePredicate(
                    MINORITY_CANNOT_ELECT, MINORITY_TEXT, lambda v: _encode_minority_cannot_elect(setting, v)
                )
            )
    return tuple(claims)


def make_history_claim(setting: Setting) -> StatePredicate | None:
    """Return the claim that every current leader is in the history. It holds by construction, but is still proved."""
    leader = setting.protocol.leader
    if leader is None:
        return None

    def holds(view: View) -> Term:
        def holds_for(process: Term) -> Term:
            is_leader, token = encode_leadership(setting, view, process)
            return implication(is_leader, view("led", (process, token)))

        return setting.every(leader.kind, holds_for, "leader")

    return StatePredicate(
        LEADERS_ARE_RECORDED, "every current leader is recorded in the history of leaders and tokens", holds
    )


def _encode_one_leader_per_token(setting: Setting, view: View) -> Term:
    leader = setting.protocol.leader
    assert leader is not None
    token = fresh_variable("token", NUMBER)
    kind = leader.kind

    def are_same_leader(first: Term, second: Term) -> Term:
        led = conjunction((view("led", (first, token)), view("led", (second, token))))
        return implication(led, equal(first, second))

    return for_all((token,), setting.every(kind, lambda a: setting.every(kind, lambda b: are_same_leader(a, b), "q")))


def _encode_monotonic_tokens(setting: Setting, view: View) -> Term:
    leader = setting.protocol.leader
    assert leader is not None
    earlier_token = fresh_variable("token", NUMBER)

    def holds_for(process: Term) -> Term:
        is_leader, token = encode_leadership(setting, view, process)
        return implication(
            conjunction((is_leader, view("led", (process, earlier_token)))), at_most(earlier_token, token)
        )

    return for_all((earlier_token,), setting.every(leader.kind, holds_for))


def encode_voters(setting: Setting, view: View, process: Term) -> Members:
    leader = setting.protocol.leader
    assert leader is not None
    assert leader.elected_by is not None
    return as_members(encode_expression(leader.elected_by, Scope(setting, view, process, {})))


def _encode_leader_holds_quorum(setting: Setting, view: View) -> Term:
    leader = setting.protocol.leader
    assert leader is not None and leader.elected_by is not None
    own = is_own_quorum(setting.protocol, leader.elected_by)

    def has_quorum(process: Term) -> Term:
        if own is not None:
            return encode_condition(own, Scope(setting, view, process, {}))
        return encode_is_quorum(setting, encode_voters(setting, view, process))

    return setting.every(
        leader.kind, lambda p: implication(encode_leadership(setting, view, p)[0], has_quorum(p)), "leader"
    )


def _encode_minority_cannot_elect(setting: Setting, view: View) -> Term:
    """Encode that every leader has a voter outside the arbitrary set `minority`, if that set contains no
    quorum.
    """
    leader = setting.protocol.leader
    assert leader is not None

    def holds_for(process: Term) -> Term:
        voters = encode_voters(setting, view, process)
        inside = make_minority_set(voters.kind)
        outside = setting.some(voters.kind, lambda p: conjunction((voters.has(p), negation(inside.has(p)))))
        return implication(
            conjunction((encode_leadership(setting, view, process)[0], negation(encode_is_quorum(setting, inside)))),
            outside,
        )

    return setting.every(leader.kind, holds_for, "leader")


def make_minority_set(kind: str) -> Members:
    return Members(kind, lambda p: apply(f"minority/{kind}", "Bool", p))


# Well-formedness ---------------------------------------------------------------------------------------------------


def list_well_formedness_claims(setting: Setting) -> tuple[StatePredicate, ...]:
    """Return the well-formedness conditions that hold in every reachable state by construction of the encoding.

    For example, numbers are within their types, an optional process has at most one member, and the messages on a link
    have distinct positions. Every proof assumes these conditions, so each is proved like a clause of the invariant.
    """
    claims: dict[str, StatePredicate] = {}
    for claim in _iter_well_formedness_claims(setting):
        if claim.holds(_make_probe_view(setting)) is not TRUE:
            name = claim.name
            while name in claims:  # `x_y` of a `node` collides with `y` of a `node_x`.
                name += "_too"
            claims[name] = replace(claim, name=name)
    return tuple(claims.values())


def list_constant_claims(setting: Setting) -> tuple[StatePredicate, ...]:
    """Return the well-formedness conditions on `given` constants, which are assumed of the initial
    state.
    """
    constants = {
        f"{kind.name}_{variable.name}"
        for kind in setting.protocol.kinds
        for variable in kind.variables
        if variable.given
    }
    names = {f"{word}_{name}" for name in constants for word in ("type_of", "distinct")}
    names |= {ASSUMED_PREFIX + assumption.name for assumption in setting.protocol.assumptions}
    return tuple(claim for claim in list_well_formedness_claims(setting) if claim.name in names)


def _make_probe_view(setting: Setting) -> View:
    symbols = setting.symbols
    return lambda symbol, arguments: apply(symbol, symbols[symbol].result, *arguments)


def _iter_well_formedness_claims(setting: Setting) -> Iterator[StatePredicate]:
    for kind in setting.protocol.kinds:
        for variable in kind.variables:
            name = f"{kind.name}.{variable.name}"

            def of_variable(view: View, kind: str = kind.name, name: str = name, type_: Type = variable.type) -> Term:
                return setting.every(
                    kind, lambda p: encode_well_formed(setting, read_variable(setting, view, name, type_, (p,)), type_)
                )

            yield StatePredicate(
                f"type_of_{kind.name}_{variable.name}", f"{name} is a value of `{variable.type}`", of_variable
            )
            if variable.given is GivenConstraint.DISTINCT:

                def are_distinct(
                    view: View, kind: str = kind.name, name: str = name, type_: Type = variable.type
                ) -> Term:
                    def value_at(p: Term) -> Term:
                        return as_term(read_variable(setting, view, name, type_, (p,)))

                    def differ(p: Term, q: Term) -> Term:
                        return disjunction((equal(p, q), negation(equal(value_at(p), value_at(q)))))

                    return setting.every(kind, lambda p: setting.every(kind, lambda q: differ(p, q)))

                yield StatePredicate(
                    f"distinct_{kind.name}_{variable.name}", f"no two {kind.name}s have the same {name}", are_distinct
                )
    yield from _iter_usable_assumptions(setting)
    for clock in setting.protocol.clocks.timers if setting.protocol.clocks is not None else ():
        yield StatePredicate(
            f"clock_of_{clock.kind}_{clock.timer}",
            f"the clock of a {clock.kind}'s {clock.timer} runs exactly while the timer is armed",
            partial(encode_clock_matches_timer, setting, clock=clock),
        )
    yield from _iter_age_claims(setting)
    for message in setting.protocol.messages:
        if message.parameters:
            yield StatePredicate(
                f"types_in_{message.name}",
                f"the arguments of {message.name} have their declared types",
                lambda view, name=message.name: _encode_message_types(setting, view, name),  # type: ignore[misc]
            )
    if setting.has_positions:
        for link in setting.links:
            yield StatePredicate(
                f"positions_{link[0]}_{link[1]}",
                f"messages from a {link[0]} to a {link[1]} have distinct positions before the end of the queue",
                lambda view, link=link: _encode_distinct_positions(setting, view, link),  # type: ignore[misc]
            )
    for fault in setting.counted:
        yield StatePredicate(
            f"times_of_{fault.kind.value.replace(' ', '_')}",
            f"{fault.kind.value} has happened at most {fault.up_to} times",
            lambda view, f=fault: _encode_in_range(setting, view(spent_symbol(f), ()), 0, f.up_to or 0),  # type: ignore[misc]
        )
    first = setting.protocol.kinds[0].name
    if setting.splits and first in setting.processes:
        yield StatePredicate(
            "first_is_not_cut_off",
            f"in a partition, the first {first} is on the side that is not marked as cut off",
            lambda view: negation(view(cut_symbol(first), (setting.processes[first][0],))),
        )
    leader = setting.protocol.leader
    if leader is not None:

        def tokens(view: View) -> Term:
            token = fresh_variable("token", NUMBER)
            led = setting.every(
                leader.kind, lambda p: implication(view("led", (p, token)), _encode_in_range(setting, token, 0, None))
            )
            return for_all((token,), led)

        yield StatePredicate("tokens_are_numbers", "tokens are natural numbers", tokens)
        if _tokens_are_ballots(setting):
            yield StatePredicate(
                "tokens_are_their_own",
                f"a {leader.kind} has led only with its own ballots",
                lambda view: _encode_token_ownership(setting, leader.kind, view),
            )


def list_assumption_claims(setting: Setting) -> tuple[StatePredicate, ...]:
    """Return a claim for each `assume` declaration."""
    return tuple(
        claim_from_expression(setting, ASSUMED_PREFIX + item.name, item.expression, None)
        for item in setting.protocol.assumptions
    )


def _iter_usable_assumptions(setting: Setting) -> Iterator[StatePredicate]:
    """Yield the assumptions that a proof may rely on. Leaving one out is sound, because it covers more assignments.

    For any number of processes, those that the encoding cannot express are left out. At a fixed size, all are left out
    unless some assignment satisfies them, so that neither a proof nor a search for an invariant is vacuous.
    """
    if not setting.protocol.assumptions:
        return
    if not setting.any_number and find_given_values(setting.protocol, setting.model.sizes) is None:
        return
    for claim in list_assumption_claims(setting):
        try:
            Printer(setting).expression(claim.holds(base_view(setting)))
        except UnprovableError:
            continue
        yield claim


def _iter_age_claims(setting: Setting) -> Iterator[StatePredicate]:
    clocks = setting.protocol.clocks
    if clocks is None or clocks.delay is None:
        return
    for timed in list_timed_messages(setting.protocol, setting.faults):
        message, timer = timed.message.name, timed.clock.timer
        for age in range(timed.delay + 1) if is_mentioned(setting.protocol, timed) else ():
            text = f"the sender of a {message} message of age {age} has reset its {timer} timer since then"
            bound = claim_from_expression(setting, "", make_clock_bound(timed, age, has_age=True), None)
            yield StatePredicate(f"{timer}_at_age_{age}_of_{message}", text, bound.holds)


def _tokens_are_ballots(setting: Setting) -> bool:
    """Return whether each leader's fencing tokens are its own ballots, as with `token (n, self)`."""
    leader = setting.protocol.leader
    assert leader is not None
    if setting.any_number and setting.size[leader.kind] is not None:
        return False
    any_size = replace(setting, sizes=(None,) * len(setting.sizes))
    process = fresh_variable("p", process_sort(leader.kind))
    try:
        token = as_term(encode_expression(leader.token, Scope(any_size, base_view(any_size), process, {})))
    except UnprovableError:
        return False
    return token.name == BALLOT + leader.kind and token.arguments[1] is process


def _encode_token_ownership(setting: Setting, kind: str, view: View) -> Term:
    token = fresh_variable("token", NUMBER)
    return for_all(
        (token,), setting.every(kind, lambda p: implication(view("led", (p, token)), owns_ballot(kind, token, p)))
    )


def _encode_in_range(setting: Setting, value: Term, low: int, high: int | None) -> Term:
    above = TRUE if setting.any_number and low == 0 else at_most(number(low, value.sort), value)
    return above if high is None else conjunction((above, at_most(value, number(high, value.sort))))


def encode_well_formed(setting: Setting, value: Symbolic, type_: Type) -> Term:
    match type_, value:
        case OptionType(ProcessType()), Members():
            return at_most_one(setting, value)
        case MapType(key, inner), Entries(_, at):
            return setting.every(key.kind, lambda p: encode_well_formed(setting, at(p), inner))
        case _ if find_numeric_type(type_):
            return encode_in_range(setting, value, type_)
        case _:
            return TRUE


def _encode_message_types(setting: Setting, view: View, name: str) -> Term:
    message = setting.messages[name]
    parameters = tuple(
        make_variable(Purpose.TYPED_MESSAGE_FIELD, parameter, type_, at)
        for at, (parameter, type_) in enumerate(message.parameters)
    )

    def well_formed(_: tuple[Term, ...], scope: Scope) -> Term:
        return conjunction(encode_well_formed(setting, scope.locals[p.identity], p.type) for p in parameters)

    empty = Scope(setting, view, None, {})
    return setting.every(
        message.sender,
        lambda sender: setting.every(
            message.receiver,
            lambda receiver: quantify_over_messages(
                setting, name, parameters, sender, receiver, universal=True, scope=empty, body=well_formed
            ),
            "receiver",
        ),
        "sender",
    )


def _encode_distinct_positions(setting: Setting, view: View, link: tuple[str, str]) -> Term:
    """Encode that every message is before the end of its link, and that no two messages share a position."""
    messages = [m for m in setting.protocol.messages if (m.sender, m.receiver) == link]

    def holds_on_link(sender: Term, receiver: Term) -> Term:
        end = view(f"end/{link[0]}/{link[1]}", (sender, receiver))
        parts = [_encode_in_range(setting, end, 0, None)]
        for index, message in enumerate(messages):
            position = fresh_variable("k", POSITION)
            sorts = [sort for _, kind in message.parameters for sort in setting.columns(kind)]
            arguments = tuple(fresh_variable("x", sort) for sort in sorts)
            sent = view(f"sent/{message.name}", (sender, receiver, position, *arguments))
            inside = conjunction((_encode_in_range(setting, position, 0, None), less(position, end)))
            parts.append(_quantify_universally(setting, (position, *arguments), implication(sent, inside)))
            for other in messages[index:]:
                other_sorts = [sort for _, kind in other.parameters for sort in setting.columns(kind)]
                other_arguments = tuple(fresh_variable("y", sort) for sort in other_sorts)
                both = conjunction((sent, view(f"sent/{other.name}", (sender, receiver, position, *other_arguments))))
                same = (
                    conjunction(equal(a, b) for a, b in zip(arguments, other_arguments, strict=True))
                    if other is message
                    else FALSE
                )
                if same is not TRUE:
                    parts.append(
                        _quantify_universally(
                            setting, (position, *arguments, *other_arguments), implication(both, same)
                        )
                    )
        return conjunction(parts)

    return setting.every(link[0], lambda s: setting.every(link[1], lambda r: holds_on_link(s, r), "receiver"), "sender")
