"""Specs and helpers that `test_diff.py` shares with other test modules."""

import json

from jsonschema import Draft202012Validator
from referencing import Registry, Resource

from tests.docs.schemas import build_exact_schema


def valid(name: str, printed: str) -> dict[str, object]:
    """Parse a command's output, and validate it against its schema."""
    names = (f"{one}.schema.json" for one in (name, "trace", "verdict"))
    schemas = {one: build_exact_schema(one) for one in names}
    registry = Registry().with_resources((one, Resource.from_contents(text)) for one, text in schemas.items())
    found: dict[str, object] = json.loads(printed)
    Draft202012Validator(schemas[f"{name}.schema.json"], registry=registry).validate(found)
    return found
