"""Describe a clause in a short sentence, such as `vote sent, so its term is at least that`, and derive its name."""

from __future__ import annotations

import re
from dataclasses import dataclass

from oneleader.modelcheck.proof.inference.printing.clause_order import ArrangedClause
from oneleader.modelcheck.proof.inference.printing.condition_prose import Phrase, PhraseBuilder
from oneleader.spec.protocol import (
    Apply,
    Compare,
    Comparison,
    Comprehension,
    Expression,
    LeaderQuantification,
    Local,
    Logical,
    Protocol,
)

MAX_NAME_LENGTH = 60
"""The maximum length of a name. A name that would be longer mentions only the first premise."""
STOP_WORDS = frozenset(("a", "an", "is", "it", "its", "one", "that", "the"))
"""Words that are omitted from names."""
LED = Phrase("led with a token", "led")


@dataclass(frozen=True)
class ClauseDescription:
    """The description of a clause and the names derived from it, best first."""

    text: str
    names: tuple[str, ...]


def describe_clause(protocol: Protocol, clause: ArrangedClause) -> ClauseDescription:
    speaker = PhraseBuilder(protocol, clause)
    opened, rest = list(clause.opened), list(clause.supposed)
    impossible = opened.pop() if opened and not clause.concluded else None
    supposed = [speaker.opening(atom) for atom in opened]
    rest = [item for item in rest if item.condition not in speaker.told]
    exception = rest.pop() if rest and rest[-1].otherwise is not None and (opened or len(rest) > 1) else None
    supposed += [speaker.condition(item.condition) for item in rest]
    speaker.following = True
    if impossible is not None:
        conclusion = speaker.never(impossible)
    else:
        conclusions = [speaker.condition(item) for item in clause.concluded]
        conclusion = Phrase(
            " or ".join(item.text for item in conclusions), " or ".join(item.short for item in conclusions)
        )
        if not supposed:
            conclusion = Phrase(f"always {conclusion.text}", f"always {conclusion.short}")
    speaker.following = False
    unless = exception.otherwise if exception is not None else None
    return _build_description(supposed, conclusion, speaker.condition(unless).text if unless is not None else "")


def describe_quorum_lemma(protocol: Protocol, claim: Expression) -> ClauseDescription:
    """Describe a lemma about the quorum behind a past leader."""
    empty_clause = ArrangedClause((), (), (), (), (), (), None)
    speaker = PhraseBuilder(protocol, empty_clause)
    conclusion = Phrase("backed by a quorum")
    match claim:
        case LeaderQuantification(_, who, token, Apply(_, _, (Comprehension(member, _, condition),))):
            speaker.numbers[token] = "that token"
        case _:
            return _build_description([LED], conclusion, "")
    match condition:
        case Logical(_, Compare(Comparison.EQUAL, Local() as first, Local() as other), atom) if {first, other} == {
            who,
            member,
        }:
            condition = atom
    if not isinstance(condition, Logical):
        speaker.subject = who
        speaker.spoken[member] = "a quorum"
        conclusion = speaker.condition(condition)
    return _build_description([LED], conclusion, "")


def _build_description(premises: list[Phrase], conclusion: Phrase, unless: str) -> ClauseDescription:
    """Build the sentence `PREMISES, so CONCLUSION unless UNLESS`, and the names derived from it."""
    text = f"{' and '.join(phrase.text for phrase in premises)}, so {conclusion.text}" if premises else conclusion.text
    text += f" unless {unless}" if unless else ""
    whole = _make_name([phrase.short for phrase in premises], conclusion.short)
    brief = _make_name([phrase.short for phrase in premises[:1]], conclusion.short)
    return ClauseDescription(
        text,
        tuple(
            dict.fromkeys(truncate_name(name) for name in (whole, brief, slugify(text)) if len(name) <= MAX_NAME_LENGTH)
        )
        or (truncate_name(brief),),
    )


def _make_name(premises: list[str], conclusion: str) -> str:
    return slugify(f"{' and '.join(premises)} so {conclusion}" if premises else conclusion)


def slugify(text: str) -> str:
    """Convert text to an identifier of the spec language."""
    tokens = re.findall(r"[A-Za-z0-9_]+", text.replace("'s", ""))
    name = "_".join(word for word in tokens if word not in STOP_WORDS) or "clause"
    return f"clause_{name}" if name[0].isdigit() else name


def truncate_name(name: str) -> str:
    """Truncate a name to the maximum length, at a word boundary if possible."""
    while len(name) > MAX_NAME_LENGTH and "_" in name.strip("_"):
        name = name.rpartition("_")[0]
    return name[:MAX_NAME_LENGTH]
