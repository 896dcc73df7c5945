"""Generate the JSON Schemas in docs/ from the types of the commands' output."""

import json
from collections import defaultdict
from collections.abc import Iterator
from dataclasses import dataclass
from functools import reduce
from operator import getitem
from typing import Any

import msgspec

from oneleader.addons.diff.as_json import DifferenceFile
from oneleader.addons.fault_injection.as_json import TriedFile
from oneleader.addons.lease.as_json import LeaseFile
from oneleader.addons.logs.verdict import LogVerdict
from oneleader.addons.mutate.as_json import MutatedFile
from oneleader.addons.refines.as_json import RefinesFile
from oneleader.modelcheck.render import verdict_schema
from oneleader.modelcheck.render.goal import FindFile
from oneleader.modelcheck.render.proof.bmc import BoundedFile
from oneleader.modelcheck.render.proof.recheck_json import RecheckFile
from oneleader.modelcheck.render.proof.verdict_json import ProofFile
from oneleader.modelcheck.render.upgrade.as_json import UpgradeFile
from oneleader.modelcheck.render.validation_json import ValidatedFile
from oneleader.sizing.compare.as_json import ComparisonFile
from oneleader.sizing.tune.export import TunedFile
from oneleader.tools.simulate.as_json import SimulatedFile
from tests.paths import ROOT
from tests.released.outputs import list_released_schemas

DIRECTORY = ROOT / "docs/schemas"
CLOSED, OPEN = '"additionalProperties": false', '"additionalProperties": true'
OPEN_LISTS = (".method", ".reductions[]")
"""The ends of the paths at which a later release may add values."""


@dataclass(frozen=True)
class Document:
    """The title and root type of a schema. `beside` lists further types that are referenced only by name."""

    title: str
    whole: type[msgspec.Struct]
    beside: tuple[type[msgspec.Struct], ...] = ()


DOCUMENTS = {
    "bmc": Document("Oneleader bounded model checking result", BoundedFile),
    "find": Document("Oneleader search for a state", FindFile),
    "proof": Document("Oneleader proof result", ProofFile),
    "recheck": Document("Oneleader certificate recheck result", RecheckFile),
    "validate-trace": Document("Oneleader trace validation result", ValidatedFile),
    "validate-logs": Document("Oneleader log validation result", LogVerdict),
    "simulate": Document("Oneleader simulation result", SimulatedFile),
    "compare": Document("Oneleader cluster size comparison", ComparisonFile),
    "mutate": Document("Oneleader mutation testing result", MutatedFile),
    "diff": Document("Oneleader spec comparison", DifferenceFile),
    "upgrade": Document("Oneleader upgrade check result", UpgradeFile),
    "refines": Document("Oneleader refinement result", RefinesFile),
    "lease": Document("Oneleader lease settings analysis", LeaseFile),
    "try": Document("Oneleader fault injection result", TriedFile),
    "tune": Document("Oneleader timeout tuning result", TunedFile),
    "verdict": Document(
        "Oneleader model checking result",
        verdict_schema.VerdictFile,
        (verdict_schema.Recovers, verdict_schema.LeadsTo, verdict_schema.Stays),
    ),
}


def schema_text(name: str) -> str:
    """Return the contents of `docs/schemas/NAME.schema.json`, which must accept the output of other releases too."""
    schema = build_exact_schema(name)
    for released in list_released_schemas(name):
        required = defaultdict(set)
        for path, part in iter_parts(released):
            if "properties" in part:
                required[path].update(part.get("required", ()))
        for path, part in iter_parts(schema):
            if "required" in part and path in required:
                part["required"] = [key for key in part["required"] if key in required[path]]
    for path, part in iter_parts(schema):
        if path.endswith(OPEN_LISTS) and "enum" in part:
            part.update(type="string", examples=part.pop("enum"))
    return json.dumps(schema, indent=2, ensure_ascii=False).replace(CLOSED, OPEN) + "\n"


def iter_parts(schema: dict[str, Any]) -> Iterator[tuple[str, dict[str, Any]]]:
    """Yield each subschema with the path of the values that it describes."""

    def walk(part, path, ancestors):
        if not isinstance(part, dict):
            return
        yield path, part
        reference = part.get("$ref", "")
        if reference.startswith("#/") and reference not in ancestors:
            yield from walk(reduce(getitem, reference.split("/")[1:], schema), path, ancestors | {reference})
        for key, child in part.get("properties", {}).items():
            yield from walk(child, f"{path}.{key}", ancestors)
        for keyword, suffix in (("items", "[]"), ("additionalProperties", ".*"), ("then", ""), ("else", "")):
            yield from walk(part.get(keyword), path + suffix, ancestors)
        for child in (*part.get("anyOf", ()), *part.get("oneOf", ()), *part.get("allOf", ())):
            yield from walk(child, path, ancestors)

    return walk(schema, "", frozenset())


def build_exact_schema(name: str) -> dict[str, Any]:
    """Return a schema for this version's output alone, which rejects a missing or undocumented key."""
    name = name.removesuffix(".schema.json")
    if name == "trace":
        return json.loads((DIRECTORY / "trace.schema.json").read_text(encoding="utf-8").replace(OPEN, CLOSED))
    document = DOCUMENTS[name]
    (whole, *_), parts = msgspec.json.schema_components(
        (document.whole, *document.beside), ref_template="#/$defs/{name}"
    )
    described = _tidy_schema(parts.pop(whole["$ref"].rpartition("/")[2]))
    assert not isinstance(described, list)
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "$id": f"{name}.schema.json",
        "title": document.title,
        **described,
        "$defs": _tidy_schema(dict(sorted(parts.items()))),
    }


def _tidy_schema(schema: Any) -> Any:
    """Remove the Python type names, and put each description on one line."""
    if isinstance(schema, list):
        return [_tidy_schema(one) for one in schema]
    if not isinstance(schema, dict):
        return schema
    found = {key: _tidy_schema(value) for key, value in schema.items() if key != "title" or isinstance(value, dict)}
    if isinstance(found.get("description"), str):
        found["description"] = " ".join(found["description"].split())
    return found
