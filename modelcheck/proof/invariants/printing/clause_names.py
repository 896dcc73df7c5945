"""Describe and name inferred clauses, as in `a condition on term for each vote message and its sender`."""

import re
from collections.abc import Iterable, Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.proof.invariants.relational.fact import Fact, Form
from oneleader.modelcheck.proof.invariants.relational.frames import Clause
from oneleader.modelcheck.proof.invariants.relational.lease_timers import ClockType
from oneleader.modelcheck.proof.invariants.relational.lemmas import Lemma
from oneleader.modelcheck.proof.invariants.templates.shapes import Candidate
from oneleader.spec.protocol import Apply, Expression, IsArmed, LeaderQuantification, Local, Read
from oneleader.spec.traversal import find_nodes, walk_nodes
from oneleader.spec.types import MapType, ProcessType, kind_of

MAX_NAME_LENGTH = 60
STOP_WORDS = frozenset(("a", "an", "is", "it", "its", "one", "that", "the"))
"""Words that are omitted from names."""


def describe_part(part: Clause | Candidate | Lemma) -> tuple[str, str]:
    """Return a name and a description for a part of an invariant."""
    if isinstance(part, Lemma):
        return slugify(part.name), part.role
    if isinstance(part, Clause):
        names = [name for at in sorted(part.spoken) for name in _iter_names(part.frame.values[at])]
        facts = [fact.declared_name or "led" for fact in part.frame.facts if fact.form is not Form.PROCESS]
        is_pair = len({fact.name for fact in part.frame.facts}) < len(part.frame.facts)
        subjects = _describe_subjects(part)
    else:
        names, facts, subjects = _summarize_candidate(part)
        is_pair = len(set(facts)) < len(facts)
    words = (*dict.fromkeys(facts), "pair" if is_pair else "", " and ".join(dict.fromkeys(names)) or "processes")
    return slugify(" ".join(words)), f"a condition on {_join_words(names) or 'the processes'} for {subjects}"


def describe_data_clause(facts: Sequence[Fact], tests: Sequence[Expression], *, has_quorum: bool) -> tuple[str, str]:
    """Return a name and a description for a clause with some tests of its facts."""
    names = list(dict.fromkeys(name for test in tests for name in _iter_names(test)))
    subjects = _join_words(map(_describe_fact, facts))
    if len({fact.name for fact in facts}) == 1 < len(facts):
        subjects = f"{'pair' if len(facts) == 2 else 'triple'} of {subjects}s"
    relations = dict.fromkeys(fact.declared_name or "led" for fact in facts if fact.form is not Form.PROCESS)
    name = " ".join((*relations, " and ".join(names) or "processes", "quorum" if has_quorum else ""))
    description = f"a condition on {_join_words(names) or 'the processes'} for each {subjects}"
    return name, description + (", with a quorum" if has_quorum else "")


def slugify(text: str) -> str:
    """Convert text to an identifier of the spec language, which is truncated at a word boundary if it is too long."""
    tokens = re.findall(r"[A-Za-z0-9_]+", text.replace("'s", ""))
    name = "_".join(word for word in tokens if word not in STOP_WORDS) or "clause"
    name = f"clause_{name}" if name[0].isdigit() else name
    while len(name) > MAX_NAME_LENGTH and "_" in name.strip("_"):
        name = name.rpartition("_")[0]
    return name[:MAX_NAME_LENGTH]


def _join_words(words: Iterable[str]) -> str:
    return join_words(dict.fromkeys(words))


def _summarize_candidate(clause: Candidate) -> tuple[list[str], list[str], str]:
    """Return what a clause constrains, the messages and history that it quantifies over, and a phrase for these."""
    names, facts = [], []
    for atom, is_asserted in clause.parts:
        relations = ["led"] if isinstance(atom.expression, LeaderQuantification) else []
        if atom.carried is not None:
            relations = [atom.carried.message, *(atom.carried.later or ())[:1]]
        if not relations:
            names += [
                *_iter_names(atom.expression),
                *(p.definition for p in find_nodes(atom.expression, Apply)),
            ]
        elif is_asserted:
            names += ["past leaders" if atom.carried is None else f"{name} messages" for name in relations]
        else:
            facts += relations
    names = [name for name in names if all(name != number.name for number in clause.shape.numbers)] or [
        "numbers" for number in clause.shape.numbers if number in clause.used
    ]
    nouns = ["past leader" if name == "led" else f"{name} message" for name in facts]
    nouns = nouns or [kind_of(local.type) for local in clause.shape.processes if local in clause.used]
    return names, facts, "each " + _join_words(f"pair of {noun}s" if nouns.count(noun) > 1 else noun for noun in nouns)


def _iter_names(value: Expression) -> Iterator[str]:
    """Yield the names of the variables, timers and message fields that a value mentions."""
    if isinstance(value, Local) and not isinstance(value.type, ProcessType):
        yield value.name
    for part in walk_nodes(value):
        if isinstance(part, Read) and isinstance(part.type, ClockType):
            yield f"{part.type.clock.timer} timer"
        elif isinstance(part, Read) and isinstance(part.type, MapType) and isinstance(part.type.value, ClockType):
            yield f"{part.type.value.clock.timer} timer"
        elif isinstance(part, Read | IsArmed):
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
        return f"{pair} involving the same {kind_of(second.bound[0].type)}"
    if first.form is Form.MESSAGE:
        return f"each {_describe_fact(first)} and its {('sender', 'receiver')[joined]}"
    return f"each {_describe_fact(first)}"


def _describe_fact(fact: Fact) -> str:
    match fact.form:
        case Form.PROCESS:
            return fact.declared_name
        case Form.MESSAGE:
            prefix = "current " if fact.is_current_grant else ""
            return f"{prefix}{fact.declared_name} message"
        case Form.MEMBER if fact.is_session:
            return f"{kind_of(fact.bound[0].type)}'s {fact.declared_name}"
        case Form.MEMBER:
            return f"{'entry' if fact.is_map else 'member'} of {fact.declared_name}"
        case Form.LED:
            return "past leader"
        case _:
            assert_never(fact.form)
