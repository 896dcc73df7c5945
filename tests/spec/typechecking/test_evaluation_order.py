"""A statement that writes several places must not observe the order in which it writes them."""

import pytest

from oneleader import api
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

LOOP = """protocol loop
process node:
    seen: map from node to bool = true
    blank: map from node to bool = false
    is_on: bool = true
define current(): if seen[self] then blank else seen
define pick(is_blank: bool): if is_blank then blank else seen
action clear:
    for n in node:
        seen[n] := {table}[n]
"""


@pytest.mark.parametrize("table", ["(if seen[self] then blank else seen)", "current()", "pick(seen[self])"])
def test_loop_cannot_select_a_map_by_an_entry_that_it_writes(table):
    with pytest.raises(SpecError) as error:
        check(Source("loop.elect", LOOP.format(table=table)))
    assert [diagnostic.code for diagnostic in error.value.diagnostics] == ["E0408"]


@pytest.mark.parametrize(
    "table", ["(if is_on then blank else seen)", "(if seen[n] then blank else seen)", "pick(is_on)"]
)
def test_loop_can_select_a_map_by_other_values(table):
    assert check(Source("loop.elect", LOOP.format(table=table)))[0].handlers


def test_record_is_stored_under_one_key_although_the_key_reads_the_map():
    text = """protocol key
type pair = (low: nat, high: nat)
process node:
    heard: map from node to pair = (0, 0)
input store(other: node): heard[if heard[self].high == 0 then self else other] := (1, 1)
safety whole: forall n in node: heard[n].low == heard[n].high
check small: 2 nodes
"""
    assert api.check(api.parse(text)).exit_status == 0
