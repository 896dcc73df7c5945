"""Of violations of one length both engines show the one whose property comes first."""

import shutil

import pytest

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, explore
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

# The action that violates `second` is tried first.
SPEC = """\
protocol both
process node:
    one: bool = false
    two: bool = false
action make_two:
    two := true
action make_one:
    one := true
safety first: not one
safety second: not two
check c: 1 node
"""


@pytest.mark.parametrize("engine", [EngineKind.PYTHON, EngineKind.NATIVE])
def test_first_declared_violated_property_is_reported(engine: EngineKind) -> None:
    if engine is EngineKind.NATIVE and shutil.which("cc") is None:
        pytest.skip("there is no C compiler")
    protocol, _ = check(Source("both.elect", SPEC))
    (model,) = build_models(protocol, protocol.checks[0], Options())
    trace = explore(model, Options(choice=EngineOptions(engine))).trace
    assert trace is not None
    assert trace.violation is not None
    assert trace.violation.property == "first"
