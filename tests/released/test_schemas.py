"""The published schemas accept the output of every release, and the keys that a later one may add."""

import json

import pytest
from jsonschema import Draft202012Validator
from referencing import Registry, Resource

from tests.compiler import needs_compiler
from tests.docs.schemas import DIRECTORY, build_exact_schema, iter_parts
from tests.released.outputs import read_outputs
from tests.released.places import RELEASES, V0_7_0
from tests.released.today import answer

pytestmark = pytest.mark.slow

SCHEMAS = {path.name: json.loads(path.read_text(encoding="utf-8")) for path in sorted(DIRECTORY.iterdir())}
REGISTRY = Registry().with_resources((name, Resource.from_contents(schema)) for name, schema in SCHEMAS.items())


@pytest.mark.parametrize(
    ("release", "name"),
    [
        pytest.param(release, name, id=f"{release.name} {name}")
        for release in RELEASES
        for name in read_outputs(release)
    ],
)
def test_schema_accepts_released_output(release, name):
    outputs = read_outputs(release)[name]["outputs"]
    if name == "trace":
        paths = (release / f"{kind}.json" for kind in ("safety", "lasso", "timed", "stays", "bounded-response"))
        outputs = [json.loads(path.read_text(encoding="utf-8")) for path in paths if path.exists()]
    validator = Draft202012Validator(SCHEMAS[f"{name}.schema.json"], registry=REGISTRY)
    assert outputs
    for output in outputs:
        validator.validate(output)
        assert not validator.is_valid(dict.fromkeys(output))


@pytest.mark.parametrize("name", SCHEMAS)
def test_schema_allows_unknown_keys_everywhere(name):
    assert [path for path, part in iter_parts(SCHEMAS[name]) if part.get("additionalProperties") is False] == []


@needs_compiler
@pytest.mark.parametrize(
    ("spec", "methods"),
    [
        pytest.param(str(V0_7_0 / "greetings.elect"), ["flooding"], id="greetings"),
        pytest.param("production", ["flooding", "clock abstraction"], marks=pytest.mark.exhaustive, id="production"),
    ],
)
def test_schema_accepts_the_verdict_of_a_large_model_and_further_methods(spec, methods):
    status, output = answer("check", spec, "--json", "--jobs", "1")
    assert status == 0
    exact = Draft202012Validator(build_exact_schema("verdict"), registry=REGISTRY)
    published = Draft202012Validator(SCHEMAS["verdict.schema.json"], registry=REGISTRY)
    text = output if output.startswith("[") else f"[{output}]"
    for verdict in json.loads(text):
        exact.validate(verdict)
        published.validate(verdict)
    for method in methods:
        later = json.loads(text.replace(f'"{method}"', '"a later method"'))
        assert all(map(published.is_valid, later)) and not all(map(exact.is_valid, later))
