"""Specs and helpers that `test_reference.py` shares with other test modules."""

from oneleader.spec.protocol import Protocol, Row
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT

SPECS = ROOT / "spec"


def spec(name: str, row: str) -> tuple[Protocol, Row]:
    protocol, _ = load(SPECS / f"{name}.elect")
    return protocol, check_from(row, protocol, "test").rows[0]
