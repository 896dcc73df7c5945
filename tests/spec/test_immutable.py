"""Classes from `immutable` behave like frozen dataclasses."""

import inspect
import pickle
from dataclasses import FrozenInstanceError, dataclass, field, replace
from itertools import product
from typing import Any

import pytest

from oneleader.spec.immutable import immutable


@immutable
class Point:
    x: int
    y: int = 2


def make_class(names: str) -> Any:
    annotations = dict.fromkeys((*names, "line"), "int")
    return type("Node", (), {"__annotations__": annotations, "line": field(default=0, compare=False, repr=False)})


@pytest.mark.parametrize("names", ["", "a", "ab"])
def test_equality_hash_and_repr_match_frozen_dataclass(names: str) -> None:
    actual: Any = immutable(make_class(names))
    expected: Any = dataclass(frozen=True)(make_class(names))
    assert actual.__match_args__ == expected.__match_args__
    for left, right in product(product((0, 1), repeat=len(names) + 1), repeat=2):
        assert (actual(*left) == actual(*right)) == (expected(*left) == expected(*right))
        assert hash(actual(*left)) == hash(expected(*left))
        assert repr(actual(*left)) == repr(expected(*left))
        assert actual(*left) != expected(*left)


def test_instances_support_defaults_replace_and_pickle() -> None:
    assert Point(1) == Point(y=2, x=1)
    assert replace(Point(1), y=3) == Point(1, 3)
    assert pickle.loads(pickle.dumps(Point(1, 3))) == Point(1, 3)


def test_fields_cannot_be_changed() -> None:
    point = Point(1)
    with pytest.raises(FrozenInstanceError):
        point.x = 2
    with pytest.raises(FrozenInstanceError):
        del point.x


def test_explicit_methods_are_preserved() -> None:
    cls: Any = immutable(type("Node", (), {"__repr__": lambda _: "custom"}))
    assert repr(cls()) == "custom"


@pytest.mark.parametrize("option", [{"default_factory": int}, {"kw_only": True}, {"init": False}, {"hash": False}])
def test_field_options_match_frozen_dataclass(option: dict[str, Any]) -> None:
    actual, expected = (
        decorate(type("Node", (), {"__annotations__": {"x": "int"}, "x": field(**option)}))
        for decorate in (immutable, dataclass(frozen=True))
    )
    assert inspect.signature(actual) == inspect.signature(expected)
    assert repr(actual.__dataclass_params__) == repr(expected.__dataclass_params__)


def test_post_init_runs() -> None:
    calls = []
    immutable(type("Node", (), {"__post_init__": lambda _: calls.append(1)}))()
    assert calls == [1]


@pytest.mark.parametrize("decorate", [immutable, dataclass(frozen=True)])
def test_subclass_is_frozen(decorate: Any) -> None:
    point = decorate(type("Point3", (Point,), {"__annotations__": {"z": "int"}, "z": 3}))(1)
    assert (point.x, point.y, point.z) == (1, 2, 3)
    with pytest.raises(FrozenInstanceError):
        point.z = 4
