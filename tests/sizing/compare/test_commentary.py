"""Sentences follow from the figures, and change with them."""

import re
from dataclasses import replace

from oneleader.modelcheck.evidence.facts import Method, Refuted, Scope
from oneleader.modelcheck.fault_tolerance.scenarios import Answer
from oneleader.sizing.compare.commentary import build_commentary, describe_unmodelled_options
from oneleader.sizing.compare.tolerance import Availability
from oneleader.sizing.trials.distributions import Constant
from oneleader.sizing.trials.estimates import Estimate
from oneleader.sizing.trials.world import World
from oneleader.spec.protocol import Timing
from tests.paths import ROOT
from tests.sizing.compare.made import LOCKS, RAFT, comparison, of_size, tolerance

THREE = of_size(RAFT, 3, tolerance(RAFT, 3, 1, 1))
FOUR = of_size(RAFT, 4, tolerance(RAFT, 4, 1, 1), writes=1.2, messages=1.5)
FIVE = of_size(RAFT, 5, tolerance(RAFT, 5, 2, 3), messages=2.0)
LESS = replace(FOUR, availability=Availability(0.998, 0.998))


def test_commentary_says_four_nodes_cost_more_with_same_tolerance() -> None:
    (said,) = build_commentary(comparison(THREE, LESS))
    assert said == (
        "4 nodes tolerate the same number of crashes as 3 nodes (1). Extra costs: 2 acknowledgements per write "
        "instead of 1, a mean write latency of 2.4 ms instead of 2 ms, 60.0 messages per second when idle instead of "
        "40.0, 6.0 messages per election instead of 4.0 and an availability of 99.800 % instead of 99.900 %"
    )


def test_commentary_says_five_nodes_tolerate_more_crashes() -> None:
    (said,) = build_commentary(comparison(FOUR, FIVE))
    assert said.startswith("5 nodes tolerate 2 crashes, while 4 nodes tolerate 1. Costs: ")
    assert said.endswith("Benefits: a mean write latency of 2 ms instead of 2.4 ms")


def test_commentary_is_derived_from_results() -> None:
    """If the engine's answers make four nodes the better choice, the commentary says so."""
    good = replace(of_size(RAFT, 4, tolerance(RAFT, 4, 2)), quorum=THREE.quorum)
    (said,) = build_commentary(comparison(THREE, good))
    assert said == "4 nodes tolerate 2 crashes, while 3 nodes tolerate 1. No additional cost was measured"


def test_commentary_compares_adjacent_sizes_in_any_input_order() -> None:
    assert build_commentary(comparison(FIVE, THREE, FOUR)) == build_commentary(comparison(THREE, FOUR, FIVE))
    assert len(build_commentary(comparison(THREE, FOUR, FIVE))) == 2
    assert build_commentary(comparison(THREE)) == ()


def test_commentary_omits_differences_within_confidence_intervals() -> None:
    assert THREE.writes is not None
    unsure = replace(FOUR, writes=replace(THREE.writes, mean=Estimate(0.0024, 0.0018, 0.003)))
    (said,) = build_commentary(comparison(THREE, unsure))
    assert "write latency" not in said


def test_commentary_reports_unknown_tolerance() -> None:
    unknown = of_size(RAFT, 4, tolerance(RAFT, 4, 1, beyond=Answer.UNKNOWN))
    (said,) = build_commentary(comparison(THREE, unknown))
    assert said.startswith("It is unknown whether 4 nodes tolerate more crashes than 3 nodes. Costs: ")


def test_commentary_reports_size_that_cannot_elect() -> None:
    (said,) = build_commentary(comparison(THREE, of_size(RAFT, 4, tolerance(RAFT, 4, -1))))
    assert said.startswith("4 nodes cannot elect a leader")


def test_warnings_come_first() -> None:
    made = tolerance(RAFT, 4, 1, 2)
    both = replace(made.partitions[1], winners=(0, 1))
    split = replace(made, partitions=(made.partitions[0], both, *made.partitions[2:]))
    kept = replace(split, crashes=(replace(split.crashes[0], answer=Answer.KEEPS), *split.crashes[1:]))
    wrong = Refuted("", Scope.of_model(FOUR.model), Method.SEARCH, "one_leader_per_token: violated after 6 steps")
    said = build_commentary(comparison(replace(FOUR, tolerance=kept, searched=(wrong,), problem="nobody led")))
    assert len(said) == 4
    assert said[0].startswith(
        "4 nodes: the protocol violates a property (one_leader_per_token: violated after 6 steps); "
    )
    assert said[1] == "4 nodes: split brain in the partition 2 nodes | 2 nodes: both sides can elect a leader"
    assert said[2].startswith(
        "4 nodes: with no process down, some states keep their current leader, and no way was found to replace"
    )
    assert said[3] == "4 nodes: failover and message load were not measured: nobody led"


def test_commentary_names_process_type_that_varies() -> None:
    two = of_size(LOCKS, 2, tolerance(LOCKS, 2, 0))
    three = of_size(LOCKS, 3, tolerance(LOCKS, 3, 0))
    (said,) = build_commentary(comparison(two, three, protocol=LOCKS))
    assert said.startswith("3 clients tolerate the same number of crashes as 2 clients (0)")


def test_commentary_hardcodes_no_cluster_size() -> None:
    text = (ROOT / "oneleader/sizing/compare/commentary.py").read_text(encoding="utf-8")
    assert not re.search(r"\b[4-9]\b|\bfour\b", text.replace("95 %", ""))


def test_options_that_contradict_a_timed_spec_are_named() -> None:
    timed = comparison(THREE, protocol=replace(RAFT, timing=Timing(10, delay=50)))

    def count(**assumptions) -> int:
        changed = replace(timed, assumptions=replace(timed.assumptions, **assumptions))
        return len(list(describe_unmodelled_options(changed)))

    assert (count(timers={}), count(), count(world=World(Constant(0.06)))) == (0, 1, 2)
