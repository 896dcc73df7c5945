"""Negative controls: no broken spec is proved, whoever helps, and by whatever way."""

import json
import re
from functools import cache
from pathlib import Path

import pytest

from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.prove import ProofOptions, prove
from oneleader.modelcheck.proof.trusted.scope import format_size
from oneleader.modelcheck.proof.trusted.solvers import z3_answer
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.properties import QUORUMS_INTERSECT
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.modelcheck.proof.controls_support import assert_refuted, prove_as_written
from tests.modelcheck.proof.negative_controls.helped import (
    INVARIANTS,
    NOT_THERE,
    REFUSED,
    SIZES,
    asked_of,
    clauses_for,
    is_refutation,
    mended_text,
    read,
    with_help,
)
from tests.modelcheck.proof.questions import SECONDS
from tests.paths import ROOT
from tests.spec.broken_support import names, promised, text_of
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

UNTIMED = [name for name in names() if not check(Source(name, text_of(name)))[0].timed]
"""What is wrong with the others is a matter of clocks, of which the search finds no clauses. Their runs are found by
`bmc`, see `bounded.test_search`; and by an exploration, as all are."""
CASES = [(name, size) for name in UNTIMED for size in SIZES]
THERE = [case for case in CASES if case not in NOT_THERE and case not in REFUSED]
TABLE = read()
HARD = {"ballot_not_unique", "lock_without_fence", "prevotes_counted"}
"""The specs that the search does not prove even when they are corrected, so their invariants may be incomplete."""
NEEDS_FEW_HYPOTHESES = {"stale_candidate_wins"}
"""The specs with a goal that Z3 decides only after the prover has selected its hypotheses."""


def tag(case: tuple[str, int | None]) -> str:
    return f"{case[0]}-{format_size(case[1])}"


@cache
def helped(name: str) -> Protocol:
    return with_help(name, text_of(name))


def test_every_spec_and_size_is_accounted_for() -> None:
    assert {(name, format_size(size)) for name, size in THERE} == {
        (name, size) for name in TABLE for size in TABLE[name]
    }
    assert {path.stem for path in INVARIANTS.glob("*.clauses")} == set(UNTIMED)


@pytest.mark.gate_cases(
    "ballot_not_unique-4",
    "bully-3",
    "candidate_votes_again-any",
    "half_is_enough-any",
    "lock_without_fence-4",
    "new_leader_reads_early-3",
    "ring_closes-any",
    "stale_candidate_wins-3",
    "stale_vote_counted-3",
    "term_set_back-3",
)
@pytest.mark.parametrize(
    ("name", "size"),
    [pytest.param(*case, id=tag(case)) for case in THERE],
)
def test_no_subset_of_clauses_proves_broken_spec(name: str, size: int | None) -> None:
    """The corrected spec's invariant and the properties are the strongest help. Each clause in turn is broken by some
    step, and the last one is the property.
    """
    steps = TABLE[name][format_size(size)]
    asked = asked_of(helped(name), size)
    if steps[0][0] == QUORUMS_INTERSECT:
        assert [asked.answer(key) for _, key in steps] == ["sat"]
    else:
        assert is_refutation(asked, promised(name).violated, steps)


@pytest.mark.exhaustive_cases(
    "leader_takes_new_term",
    "lock_without_fence",
    "vote_expires",
    "votes_as_a_number",
    "new_leader_reads_early",
    "stale_candidate_wins",
)
@pytest.mark.parametrize("name", UNTIMED)
def test_broken_spec_is_not_proved_with_helper_invariant(name: str) -> None:
    """The same of the whole verdict, which says which steps are wrong, or which quorums."""
    size = 4 if (name, 3) in NOT_THERE else 3
    assert_refuted(
        prove_as_written(helped(name), size), refusal="do not intersect" if name == "half_is_enough" else None
    )


@pytest.mark.parametrize(("name", "size"), REFUSED, ids=map(tag, REFUSED))
def test_unsupported_construct_is_named_in_rejection(name: str, size: int | None) -> None:
    (only,) = prove(helped(name), ProofOptions((size,), search=False)).sizes
    assert_refuted(only, refusal=f"not covered: {REFUSED[name, size]}")


@pytest.mark.parametrize(("name", "size"), NOT_THERE, ids=map(tag, NOT_THERE))
def test_broken_spec_holds_at_sizes_without_the_bug(name: str, size: int) -> None:
    """Which is why there is no control of these sizes."""
    text = re.sub(r"check quick: \d nodes", f"check quick: {size} nodes", text_of(name))
    protocol = check(Source(f"{name}.elect", text))[0]
    assert run_check(protocol, protocol.checks[0], Options(Limits(threads=2))).answer is Answer.HOLDS


@pytest.mark.gate_cases("claim_removed")
@pytest.mark.parametrize("name", [name for name in UNTIMED if name not in HARD])
def test_helper_invariant_proves_fixed_spec(name: str) -> None:
    """So it is the flaw, and nothing else, for which the proof of the broken spec fails."""
    text = mended_text(name) + "\n" + "".join(clauses_for(name))
    protocol = check(Source(f"{name}.elect", text))[0]
    if name in NEEDS_FEW_HYPOTHESES:
        assert prove(protocol, ProofOptions(SIZES, search=False)).proved
        return
    for size in SIZES:
        asked = asked_of(protocol, size)
        texts = {key: asked.text(key) for key in (*asked.asked, *asked.quorums)}
        assert {key: z3_answer(text, SECONDS) for key, text in texts.items()} == dict.fromkeys(texts, "unsat")


@pytest.mark.gate_cases(
    "bully", "demoted_leader_votes_again", "lock_token_reused", "ring_closes", "session_trusted_too_long", "wiped_disk"
)
@pytest.mark.parametrize("name", names())
def test_prove_finds_how_a_broken_spec_is_violated(name: str) -> None:
    """The whole command, which explores the spec's own checks first."""
    ended = run_cli("prove", Path("spec", "broken", f"{name}.elect"), "--json", cwd=ROOT)
    assert ended.returncode == 1, ended.stderr
    found = json.loads(ended.stdout)
    assert found["answer"] == "violated"
    assert f"{promised(name).violated}: violated" in found["reason"]
    assert found["trace"] is not None
    apart = {"half_is_enough": ["4"]}.get(name, [])
    assert [size["size"] for size in found["sizes"]] == apart, "nothing is asked of a solver any more"
    assert all("two quorums do not intersect" in size["refused"] for size in found["sizes"])
