"""Each mutant is a spec that differs from the original in one place, and reports that place."""

from functools import cache

import pytest

from oneleader.addons.mutate.mutants import Mutation, generate_mutants
from oneleader.addons.mutate.operators import MutationOperator
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SMALL = """protocol small

process node:
    durable term: nat = 0
    voted: node? = none
    votes: set of node = {}
    timer patience: 1 s

message ask(number: nat)
message yes(number: nat)

on start:
    reset patience

on timeout patience if voted == none and not quorum(votes):
    term := term + 1                      # a comment `and more`
    votes := votes + {self}
    broadcast ask(term)

on ask(t) from other if t >= term
        and voted in {none, other}:
    if t > term or votes == {}:
        term := t
    send yes(t) to other

on yes(t) from other if t == term: votes := votes + {other}

leader if quorum(votes) with token term

check quick: 3 nodes, term <= 2
"""


@cache
def protocol(text: str = SMALL) -> Protocol:
    return check(Source("small.elect", text))[0]


@cache
def mistakes(text: str = SMALL) -> dict[str, Mutation]:
    return {str(one): one for one in generate_mutants(protocol(text))}


@pytest.mark.parametrize(
    ("description", "after"),
    [
        ("line 4: remove `durable` from `term`", "term: nat = 0"),
        ("line 13: remove `reset patience`", "pass"),
        ("line 15: remove `voted == none and`", "on timeout patience if not quorum(votes):"),
        ("line 15: remove `and not quorum(votes)`", "on timeout patience if voted == none:"),
        (
            "line 15: remove `not` from `not quorum(votes)`",
            "on timeout patience if voted == none and quorum(votes):",
        ),
        (
            "line 15: accept one member too few in `quorum(votes)`",
            "on timeout patience if voted == none and not (exists anybody in node: quorum(votes + {anybody})):",
        ),
        ("line 16: remove `+ 1`", None),
        ("line 17: remove `votes +`", "votes := {self}"),
        ("line 17: remove `+ {self}`", None),
        ("line 20: replace `>=` with `>` in `t >= term`", "on ask(t) from other if t > term"),
        ("line 21: remove `and voted in {none, other}`", "on ask(t) from other if t >= term:"),
        ("line 21: remove `none,`", "and voted in {other}:"),
        ("line 22: remove `or votes == {}`", "if t > term:"),
        ("line 23: replace `t` with `term`", None),
        ("line 24: replace `t` with `term`", "send yes(term) to other"),
        ("line 26: remove `if t == term`", "on yes(t) from other: votes := votes + {other}"),
        ("line 26: remove `votes := votes + {other}`", "on yes(t) from other if t == term: pass"),
        ("line 26: remove `on yes(t) from other if t == term`", ""),
    ],
)
def test_mutant_description_matches_replacement_text(description: str, after: str | None) -> None:
    """None: there is none, for it would be another one in other words."""
    found = mistakes().get(description)
    assert (None if found is None else found.after) == after


def test_mutant_protocol_matches_its_source() -> None:
    for one in mistakes().values():
        assert check(one.protocol.source)[0] == one.protocol


def test_mutants_are_distinct() -> None:
    texts = [one.protocol.source.text for one in mistakes().values()]
    assert len({SMALL, *texts}) == len(texts) + 1


def test_ill_formed_mutants_are_skipped() -> None:
    """Without its guard, the first of two handlers would take every such event."""
    text = SMALL.replace("on yes(t) from other if t == term: votes := votes + {other}\n", "").replace(
        "leader if",
        "on yes(t) from other if t == term: votes := votes + {other}\n\non yes(t) from other: pass\n\nleader if",
    )
    assert not any("remove `if t == term`" in description for description in mistakes(text))


def test_mutants_are_ordered_by_operator() -> None:
    order = [list(MutationOperator).index(one.sort) for one in mistakes().values()]
    assert order == sorted(order)
    assert len(set(order)) > 5


def test_removing_handler_preserves_line_numbers() -> None:
    found = mistakes()["line 20: remove `on ask(t) from other if t >= term and voted in {none, other}`"]
    assert found.protocol.source.line(26) == protocol().source.line(26)


def test_bom_and_crlf_do_not_change_mutants() -> None:
    """With a byte order mark, and the line ends of another system."""
    assert list(mistakes("\ufeff" + SMALL.replace("\n", "\r\n"))) == list(mistakes())


def test_mutant_records_new_warnings() -> None:
    found = mistakes()["line 26: remove `on yes(t) from other if t == term`"]
    assert "W0602" in [warning.code for warning in found.warnings]


def test_durations_are_mutated_only_in_timed_specs() -> None:
    timed = SMALL.replace("on start:", "timed: tick 500 ms\n\non start:", 1).replace(
        "timer patience: 1 s", "timer patience: 2 s"
    )
    assert not any(one.sort is MutationOperator.TIME for one in mistakes().values())
    found = [one.after for one in mistakes(timed).values() if one.sort is MutationOperator.TIME]
    assert found == ["timer patience: 4 s", "timer patience: 1 s"]


def test_mutants_include_bugs_of_broken_specs() -> None:
    """What was broken in earnest comes of a small mistake in Raft."""
    text = (ROOT / "spec" / "protocols" / "raft.elect").read_text(encoding="utf-8")
    description = set(mistakes(text))
    assert "line 13: remove `durable` from `voted_for`" in description  # vote_forgotten
    assert "line 12: remove `durable` from `term`" in description  # term_forgotten
    assert "line 65: remove `and t == term`" in description  # stale_vote_counted
    assert "line 67: accept one member too few in `quorum(votes)`" in description  # half_is_enough
    assert "line 39: remove `voted_for := self`" in description  # candidate_votes_again
