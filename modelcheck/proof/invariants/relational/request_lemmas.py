"""Generate candidate lemmas stating that an identifier names one request."""

from collections.abc import Iterator
from dataclasses import replace
from itertools import product

from oneleader.modelcheck.proof.invariants.common.atom import conjoin_expressions, disjoin_expressions, equality
from oneleader.modelcheck.proof.invariants.relational.derived_facts import (
    list_collections,
    list_request_joins,
    list_sends,
)
from oneleader.modelcheck.proof.invariants.relational.fact import (
    WIDE,
    Fact,
    Form,
    comparison_sort,
    has_value,
    list_fact_types,
    list_mode_values,
)
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma, make_universal_implication
from oneleader.modelcheck.proof.invariants.relational.number_families import are_related
from oneleader.spec import protocol as ir
from oneleader.spec.protocol import Protocol
from oneleader.spec.traversal import list_free_locals, substitute_locals, substitute_self, walk_nodes
from oneleader.spec.types import BOOL


def iter_request_lemmas(protocol: Protocol) -> Iterator[Lemma]:
    """Yield the lemmas about each reply that is joined with its request."""
    by_reply: dict[Fact, list[Fact]] = {}
    lemmas: list[Lemma] = []
    for joined in list_request_joins(protocol):
        reply = next(fact for fact in list_fact_types(protocol) if fact.name == joined.name)
        by_reply.setdefault(replace(reply, flags=joined.flags), []).append(joined)
        lemmas += (*_iter_key_lemmas(protocol, joined), *_iter_awaited_lemmas(protocol, joined))
    lemmas += (lemma for reply, joins in by_reply.items() for lemma in _iter_origin_lemmas(protocol, reply, joins))
    yield from {lemma.expression: lemma for lemma in lemmas}.values()


def _get_request(joined: Fact) -> Fact:
    assert joined.request is not None
    return replace(joined.request, flags=())


def _iter_origin_lemmas(protocol: Protocol, reply: Fact, joins: list[Fact]) -> Iterator[Lemma]:
    """Yield that a reply answers one of its requests. An inclusion covers an immediate reply to a single one."""
    options: dict[ir.Expression, None] = {}
    for joined in joins:
        request = _get_request(joined)
        same = [equality(request.columns[other], reply.columns[own]) for own, other in joined.ties]
        options[request.quantified(ir.Quantifier.EXISTS, conjoin_expressions(same))] = None
    if len(options) > 1 or any(send.trigger is None for send in list_sends(protocol, reply.declared_name)):
        expression = make_universal_implication([reply], [], disjoin_expressions(list(options)))
        yield Lemma(
            expression, f"{reply.declared_name} was requested", f"every {reply.declared_name} answers a request"
        )


def _iter_key_lemmas(protocol: Protocol, joined: Fact) -> Iterator[Lemma]:
    """Yield that an identifier of several parts determines the other fields of a request."""
    name = _get_request(joined).name
    first, second = (next(fact for fact in list_fact_types(protocol, at) if fact.name == name) for at in (0, 1))
    same = list(map(equality, first.columns, second.columns))
    key = {0, *(at for _, at in joined.ties[2:])}
    others = [same[at] for at in range(2, len(same)) if at not in key]
    if len(key) > 2 and others:
        premises = [same[at] for at in sorted(key)]
        expression = make_universal_implication([first, second], premises, conjoin_expressions(others))
        role = f"no two {first.declared_name} messages of a sender share an identifier"
        yield Lemma(expression, f"{first.declared_name} is identified", role)


def _iter_awaited_lemmas(protocol: Protocol, joined: Fact) -> Iterator[Lemma]:
    """Yield that a request whose reply would be accepted has its flags and the current numbers of its sender."""
    request = _get_request(joined)
    sender = request.bound[0]
    owner = next(
        fact for fact in list_fact_types(protocol) if fact.form is Form.PROCESS and fact.bound[0].type == sender.type
    )
    variables = [column for column in owner.columns if isinstance(column, ir.Read)]
    modes = [[has_value(column, value)] for column in variables for value in list_mode_values(column)]
    echoed = {at for _, at in joined.ties}
    fields = [
        item for at, item in enumerate(request.columns) if at not in echoed and comparison_sort(item.type) == WIDE
    ]
    assert joined.request is not None
    flags = [has_value(request.columns[at], value) for at, value in joined.request.flags]
    current = [
        equality(field, variable)
        for field, variable in product(fields, variables)
        if comparison_sort(variable.type) == WIDE and are_related(protocol, (request, field), (owner, variable))
    ]
    conclusions = [ir.Constant(False, BOOL), *flags, *current]  # The first states that another message is awaited.
    name, role = f"awaited {request.declared_name}", f"the {request.declared_name} whose reply is awaited is up to date"
    for awaited, mode, conclusion in product(_list_acceptance_tests(protocol, joined), ([], *modes), conclusions):
        premises = list(dict.fromkeys((*mode, *awaited)))
        expression = make_universal_implication([request], premises, conclusion)
        yield Lemma(substitute_locals(expression, {owner.bound[0]: sender}), name, role)


def _list_acceptance_tests(protocol: Protocol, joined: Fact) -> list[tuple[ir.Expression, ...]]:
    """Return the conditions under which a reply is collected, in terms of its request."""
    request = _get_request(joined)
    ways = []
    for effect in list_collections(protocol):
        if effect.trigger is not None and effect.trigger.message == joined.declared_name:
            fields = dict(zip(joined.bound[2:], effect.trigger.parameters, strict=True))
            echoed = {
                fields[item]: request.columns[at]
                for own, at in joined.ties
                for item in fields
                if item == joined.columns[own]
            }
            renaming = {**echoed, effect.trigger.sender: request.bound[1]}
            tests = tuple(part for part in effect.path if renaming.keys() >= set(list_free_locals(part)))
            if any(node in echoed for node in walk_nodes(tests)):
                ways.append(substitute_self(substitute_locals(tests, renaming), request.bound[0]))
    return list(dict.fromkeys(ways))
