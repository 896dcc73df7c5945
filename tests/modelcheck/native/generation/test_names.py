"""The names in a spec cannot collide in the generated C code."""

import pytest

from oneleader.modelcheck.native.bindings.engine import build_explorer
from tests.compiler import needs_compiler
from tests.properties.engines_support import everything, lengths, referred
from tests.properties.protocols import in_full

pytestmark = [needs_compiler, pytest.mark.usefixtures("quickly_compiled")]

TEXT = """protocol names
process code:
    _up: bool = false
process set_code:
    _up: bool = false
process FULL
message ask() from FULL to code
network: loss
action tell at FULL:
    choose other in code
    send ask() to other
action tell___0 at FULL: pass
on ask() from sender: _up := true
safety claim at code: not _up
check small: 2 code, 1 set_code, 1 FULL, channel <= 1
"""


def test_spec_with_awkward_names_is_compiled():
    found = in_full(TEXT, 100)
    assert lengths(everything(build_explorer(found.model))) == lengths(referred(found)) == {"claim": 2}
