"""Values come back as they were, and nothing else is made of a file."""

import json
import math
from dataclasses import replace

import pytest

from oneleader.modelcheck.base.store.serialization import digest, read, serialize
from oneleader.modelcheck.evidence.outcome import Limits, Status
from oneleader.modelcheck.semantics.model import Name
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.typecheck import load

SHARED = (1, 2)
DIFFERENT = [
    *(None, 0, False, 0.0, "0", "", b"0", 0.1 + 0.2, math.inf, 2**200, range(3), Status.TIME),
    *((), [], {}, set(), frozenset(), ("a", "b"), ("a,b",), ("a", ("b",)), {("a", 1): [None]}),
    *(Name("node", 1), ("node", 1), Limits(), Limits(max_depth=0), [SHARED, SHARED, (), SHARED]),
]


def again(value, among=()):
    return read(json.loads(json.dumps(serialize(value, among))), among)


def test_values_round_trip_and_have_distinct_digests():
    assert repr(again(DIFFERENT)) == repr(DIFFERENT)
    assert len(set(map(digest, DIFFERENT))) == len(DIFFERENT)


def test_digest_ignores_set_order():
    assert list({0, 8}) != list({8, 0})
    assert digest({0, 8}) == digest({8, 0})


def test_protocol_round_trips_and_digest_covers_properties():
    protocol = load(list_builtin_specs()["ring"])[0]
    assert again(protocol) == protocol
    assert digest(again(protocol)) == digest(protocol) != digest(replace(protocol, properties=()))


def test_shared_objects_are_serialized_by_reference():
    assert again([print, SHARED], [print])[0] is print
    with pytest.raises(TypeError):
        digest([print])


@pytest.mark.parametrize("name", ["builtins:print", "pathlib:Path", "oneleader.spec.cache:Path"])
def test_deserialization_rejects_foreign_types(name):
    with pytest.raises(TypeError, match="not a Oneleader data type"):
        read([name, "x"])
