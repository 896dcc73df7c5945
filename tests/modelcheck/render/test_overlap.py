"""The warning that nothing forbids two leaders at once."""

import pytest

from oneleader import api
from oneleader.modelcheck.render.overlap import format_exclusion, warn_of_overlap
from oneleader.modelcheck.search.advice.overlap import Overlap, find_overlap
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Protocol, Timing
from tests.modelcheck.render.lease_support import EXCLUSION, TAKEOVER

pytestmark = pytest.mark.slow


def list_models(protocol: Protocol, **options: object) -> list[Model]:
    return build_models(protocol, protocol.checks[0], Options(**options), merges_orders=True)


@pytest.mark.parametrize(
    ("addition", "expected"),
    [
        ("", Overlap.POSSIBLE),
        ("safety counted at worker: active implies epoch > 0", Overlap.POSSIBLE),
        ("safety distinct: forall a, b in worker: a.active and b.active implies a.epoch != b.epoch or a == b",
         Overlap.POSSIBLE),
        (EXCLUSION, None),
        ("safety few: size({w in worker if w.active}) <= 1", None),
        ("safety owns: forall w in worker: w.active implies forall d in db: d.owner == w", None),
        ("faults: restart\n" + EXCLUSION.replace("one_at_a_time", "calm without restart"), None),
        ("timed: tick 1 s, delay 1 s", None),
    ],
    ids=["no property", "one process", "tokens", "pairs", "count", "owner", "without a fault", "timed"],
)  # fmt: skip
def test_overlap_is_reported_unless_a_property_forbids_it(addition: str, expected: Overlap | None) -> None:
    assert find_overlap(list_models(api.parse(f"{TAKEOVER}{addition}\n"))) is expected


def test_walks_find_an_overlap_if_an_option_adds_time() -> None:
    protocol = api.parse(TAKEOVER.replace("giveup: 10 s", "giveup: 60 s"))
    models = list_models(protocol, timing=Timing(tick=1000, delay=1000))
    assert find_overlap(models) is Overlap.POSSIBLE
    assert "timed:" not in warn_of_overlap(protocol, models).text


@pytest.mark.parametrize("addition", ["", "timed: tick 1 s, delay 1 s\n"])
def test_accepted_overlap_needs_no_warning(addition: str) -> None:
    protocol = api.parse(TAKEOVER.replace("token epoch", "token epoch, may overlap") + addition)
    assert warn_of_overlap(protocol, list_models(protocol)) is None


@pytest.mark.parametrize(("old", "new"), [("token epoch", "token 1"), ("2 workers", "1 worker")])
def test_one_token_or_one_candidate_needs_no_warning(old: str, new: str) -> None:
    assert find_overlap(list_models(api.parse(TAKEOVER.replace(old, new)))) is None


def test_selected_properties_need_no_warning() -> None:
    assert find_overlap(list_models(api.parse(TAKEOVER), only=frozenset({"one_leader_per_token"}))) is None


@pytest.mark.parametrize("name", ["production", "raft", "lease", "kubernetes_lease", "ring"])
def test_built_in_spec_with_one_leader_at_a_time_gets_no_warning(name: str) -> None:
    protocol = api.load(name)
    assert warn_of_overlap(protocol, list_models(protocol)) is None


@pytest.mark.parametrize("name", ["witness", "viewstamped", "redis_sentinel"])
def test_suggested_property_silences_the_warning(name: str) -> None:
    protocol = api.load(name)
    extended = api.parse(f"{protocol.source.text}\n{warn_of_overlap(protocol, list_models(protocol)).declaration}\n")
    assert warn_of_overlap(extended, list_models(extended)) is None


def test_suggested_property_avoids_used_names_and_skips_crashed_processes() -> None:
    protocol = api.parse(
        "protocol p\nprocess node:\n    durable a: bool = false\n    durable b: bool = false\nfaults: crash\n"
        "action go:\n    a := true\n    b := true\nleader if a or b with token 1\nsafety one_at_a_time: a == b\n"
    )
    declaration = format_exclusion(protocol, protocol.leader)
    assert declaration == (
        "safety one_at_a_time_2: forall a_2, b_2 in node: "
        "up(a_2) and (a_2.a or a_2.b) and up(b_2) and (b_2.a or b_2.b) implies a_2 == b_2"
    )
    assert len(api.parse(f"{protocol.source.text}{declaration}\n").properties) == 2


def test_suggested_property_skips_a_crashed_process_whose_reset_variables_make_it_lead() -> None:
    text = (
        "protocol p\nprocess node:\n    durable won: bool = false\n    resigned: bool = false\nfaults: crash\n"
        "action win: won := true\naction resign: resigned := true\nleader if won and not resigned with token 1\n"
    )
    protocol = api.parse(text)
    assert "up(a) and" in format_exclusion(protocol, protocol.leader)


@pytest.mark.parametrize("condition", ["rank == 7", "rank > 6", "rank + rank == 14"])
def test_rare_leader_is_reported_only_without_the_suggested_property(condition: str) -> None:
    protocol = api.parse(
        "protocol p\nprocess node:\n    term: nat = 0\n    rank: nat = 0\naction age: term := term + 1\n"
        f"leader if {condition} with token term\ncheck quick: 2 nodes, term <= 1, rank <= 9\n"
    )
    declaration = warn_of_overlap(protocol, list_models(protocol)).declaration
    assert find_overlap(list_models(api.parse(f"{protocol.source.text}{declaration}\n"))) is None
