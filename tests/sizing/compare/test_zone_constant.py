"""A placement sets the spec's own constant for zones, or asks for it."""

import pytest

from oneleader import api
from oneleader.given_values import GivenValuesError, parse_given_lists
from oneleader.modelcheck.semantics.initial_states import make_consecutive_values
from oneleader.sizing.compare.zone_constant import derive_zone_values
from oneleader.sizing.compare.zones import Layout
from tests.compiler import needs_compiler
from tests.paths import ROOT

pytestmark = pytest.mark.slow

SPEC = """\
protocol placed

process node:
    given {name}: {type}
    durable voted_for: node? = none
    votes: set of node = {{}}
    leads: bool = false

message ask()
message vote()

define quorum(s: set of node): 2 * size(s) > size(node) and {spans}

action stand if voted_for == none{guard}:
    voted_for := self
    votes := {{self}}
    broadcast ask()

on ask() from candidate if voted_for in {{none, candidate}}:
    voted_for := candidate
    send vote() to candidate

on vote() from voter if voted_for == self:
    votes := votes + {{voter}}
    leads := quorum(votes)

leader if leads with token 1

check small: 3 nodes
"""


def derive(counts, name="zone", type="east | west | north", guard="", stated=None, spans=None):
    spans = spans or f"(exists a, b in s: a.{name} != b.{name})"
    protocol = api.parse(SPEC.format(name=name, type=type, guard=guard, spans=spans))
    sizes = (sum(counts),)
    current = parse_given_lists(protocol, sizes, stated, {}) if stated else make_consecutive_values(protocol, sizes)
    return derive_zone_values(protocol, Layout(counts, 0.999, ()), stated or {}, current, {})


def test_interchangeable_values_follow_the_placement():
    assert derive((2, 1)) == {"zone": "east,east,west"}
    assert derive((2, 2, 1), type="int 1..5") == {"zone": "1,1,2,2,3"}


def test_values_that_already_match_are_kept():
    assert derive((1, 1, 1)) == {}
    assert derive((2, 1), stated={"zone": "north,north,east"}) == {}


def test_other_constants_are_left_alone():
    assert derive((2, 1), name="region", spans="true") == {}
    assert derive((1, 1, 1), name="region", stated={"region": "east,east,west"}) == {}


@pytest.mark.parametrize(
    ("counts", "options"),
    [
        ((2, 1), {"guard": " and zone != north"}),
        ((2, 1), {"type": "int 1..3", "guard": " and zone > 1"}),
        ((1, 1, 1), {"guard": " and zone != north"}),
        ((2, 1), {"name": "region"}),
        ((2, 1), {"name": "hall"}),
        ((1, 1, 1, 1), {}),
        ((2, 1), {"stated": {"zone": "east,west,west"}}),
    ],
)
def test_ambiguous_or_contradictory_values_are_refused(counts, options):
    with pytest.raises(GivenValuesError, match="--zones"):
        derive(counts, **options)


@pytest.mark.parametrize("counts", [(1, 1), (1, 1, 1), (2, 2, 1)])
@pytest.mark.parametrize(("name", "type", "test"), [("in_primary_zone", "bool", ""), ("rank", "int 1..3", " > 1")])
def test_no_constant_that_a_handler_reads_is_guessed(counts, name, type, test):
    options = {"name": name, "type": type, "guard": f" and {name}{test}", "spans": "true"}
    with pytest.raises(GivenValuesError, match=f"--given {name}=") as raised:
        derive(counts, **options)
    assert derive(counts, stated={name: str(raised.value).rpartition("=")[2]}, **options) == {}


@needs_compiler
def test_each_placement_gets_the_tolerance_of_its_own_values():
    spec = (ROOT / "spec" / "protocols" / "raft.elect").read_text()
    spec = spec.replace("process node:\n", "process node:\n    given zone: east | west | north\n")
    spec += "define quorum(s: set of node): 2 * size(s) > size(node) and (exists a, b in s: a.zone != b.zone)\n"
    compared = api.compare(
        api.parse(spec), zones=[(2, 1), (1, 1, 1)], bounds="term <= 1", prove=False, trials=2, samples=10, jobs=1
    )
    lopsided, even = compared.to_json()["placements"]
    assert "do not apply to zones 2,1" in " ".join(compared.to_text(verbose=True).split())
    assert list(lopsided["given"]["zone"].values()) == ["east", "east", "west"]
    assert [placement["size"]["crashes"]["survived"] for placement in (lopsided, even)] == [0, 1]
    assert [placement["tolerates_any_zone"] for placement in (lopsided, even)] == [False, True]
