"""Describe and name relational clauses, as in `a condition on term for each vote message and its sender`."""

from __future__ import annotations

from collections.abc import Iterator
from typing import assert_never

from oneleader.modelcheck.proof.inference.atom import get_process_kind
from oneleader.modelcheck.proof.inference.printing.clause_names import ClauseDescription, slugify, truncate_name
from oneleader.modelcheck.proof.inference.relational.fact import Fact, Form
from oneleader.modelcheck.proof.inference.relational.frames import Clause
from oneleader.modelcheck.proof.inference.relational.lemmas import Lemma
from oneleader.spec.lint import walk_nodes
from oneleader.spec.protocol import Expression, IsArmed, Local, Read
from oneleader.spec.types import ProcessType


def describe_invariant_part(part: Clause | Lemma) -> ClauseDescription:
    if isinstance(part, Lemma):
        return ClauseDescription(part.role, (truncate_name(slugify(part.name)),))
    names = list(dict.fromkeys(name for at in sorted(part.spoken) for name in _iter_names(part.frame.values[at])))
    listed = " and ".join(filter(None, (", ".join(names[:-1]), *names[-1:]))) or "the processes"
    text = f"a condition on {listed} for {_describe_subjects(part)}"
    facts = dict.fromkeys(fact.of or "led" for fact in part.frame.facts if fact.form is not Form.PROCESS)
    is_pair = len({fact.name for fact in part.frame.facts}) < len(part.frame.facts)
    words = (*facts, "pair" if is_pair else "", " and ".join(names) or "processes")
    return ClauseDescription(text, (truncate_name(slugify(" ".join(words))),))


def _iter_names(value: Expression) -> Iterator[str]:
    """Yield the names of the variables, timers and message fields that a value mentions."""
    if isinstance(value, Local) and not isinstance(value.type, ProcessType):
        yield value.name
    for part in walk_nodes(value):
        if isinstance(part, Read | IsArmed):
            yield part.variable if isinstance(part, Read) else f"{part.timer} timer"


def _describe_subjects(clause: Clause) -> str:
    first, *others = clause.frame.facts
    if not others:
        return f"each {_describe_fact(first)}"
    (second,), joined = others, clause.frame.joined
    one, other = _describe_fact(first), _describe_fact(second)
    pair = f"each pair of {one}s" if one == other and first.form is not Form.MEMBER else f"each {one} and {other}"
    if joined is None:
        return pair
    if second.form is not Form.PROCESS:
        return f"{pair} involving the same {get_process_kind(second.bound[0])}"
    if first.form is Form.MESSAGE:
        return f"each {_describe_fact(first)} and its {('sender', 'receiver')[joined]}"
    return f"each {_describe_fact(first)}"


def _describe_fact(fact: Fact) -> str:
    match fact.form:
        case Form.PROCESS:
            return fact.of
        case Form.MESSAGE:
            return f"{fact.of} message"
        case Form.MEMBER:
            return f"member of {fact.of}"
        case Form.LED:
            return "past leader"
        case _:
            assert_never(fact.form)
