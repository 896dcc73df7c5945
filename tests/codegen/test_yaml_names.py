"""A name stays text in the generated YAML files."""

import pytest

from oneleader.codegen.deployment.files import NodeRules, render_deployment
from oneleader.codegen.python.wheel import Wheel
from oneleader.spec.typechecking.typecheck import load
from tests.codegen.deployment_support import documents
from tests.paths import ROOT


@pytest.mark.parametrize("name", ["no", "on", "null"])
def test_name_that_yaml_reserves_is_quoted(name: str) -> None:
    protocol, _ = load(ROOT / "spec/protocols/raft.elect")

    def parse(wheel_name: str) -> str:
        rendered = render_deployment(protocol, Wheel(wheel_name, "1.0"), NodeRules("command", "of a reason"))
        return repr([documents(file.text) for file in rendered if file.name.endswith(".yaml")])

    assert parse(name) == parse("ordinary").replace("ordinary", name)
