"""Specs and helpers that `test_deployment.py` shares with other test modules."""

from functools import cache
from typing import Any

import yaml

from oneleader.api.guarantees import check_runtime_support
from oneleader.cli.nodes.deployment import find_node_rules
from oneleader.codegen.deployment.files import NodeRules, render_deployment
from oneleader.codegen.python.wheel import Wheel, wheel_name
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT


@cache
def files(name: str, rules: NodeRules | None = None) -> dict[str, str]:
    protocol, _ = load(ROOT / "spec" / "protocols" / f"{name}.elect")
    rules = rules or find_node_rules(protocol, check_runtime_support(protocol, jobs=1))
    return {one.name: one.text for one in render_deployment(protocol, Wheel(wheel_name(protocol), "1.0"), rules)}


RAFT = files("raft", NodeRules("all", ""))  # No solver may run while the tests are collected.


def documents(text: str) -> list[dict[str, Any]]:
    return list(yaml.safe_load_all(text))
