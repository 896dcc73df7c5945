"""The generated elections are valid, deterministic specs, and the reported figures are those of held-out seeds."""

from random import Random

import pytest

from bench import saved
from bench.generality import COMMAND, ELECTIONS, PAGE, UNSAFE, Attempt, format_table, generate_variant, load_election
from bench.rewrites import REWRITES
from bench.tables import RESULTS, read_block
from oneleader import api

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("rewrite", REWRITES, ids=lambda rewrite: rewrite.__name__)
def test_rewrite_changes_some_election_and_keeps_all_valid(rewrite):
    originals = {election: load_election(election) for election in ELECTIONS}
    rewritten = [rewrite(text, election, Random(0)) for election, text in originals.items()]
    assert rewritten != list(originals.values())
    assert all(api.parse(text).leader is not None for text in rewritten)


def test_seed_determines_the_variant():
    assert generate_variant(2) == generate_variant(2) != generate_variant(4)


def test_refuted_variants_do_not_count_as_failures():
    attempts = [Attempt("1", "raft", (), "proved", 4.0), Attempt("3", "raft", (), UNSAFE, 1.0)]
    cells = [cell.strip() for cell in format_table(attempts).splitlines()[-1].split("|")[1:-1]]
    assert cells == ["all", "1", "1", "1", "4.0"]


def test_results_page_matches_saved_held_out_results():
    attempts = saved.read(RESULTS / "generality.json", Attempt)
    assert all(int(attempt.name) % 2 for attempt in attempts)
    assert read_block(PAGE.read_text(encoding="utf-8"), COMMAND).strip("\n") == format_table(attempts).strip("\n")
