"""A variable that the prover creates has an identity of its own, which is the same in every process."""

import ast
import json
import os
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from itertools import product
from pathlib import Path

import pytest

from oneleader import api
from oneleader.modelcheck import proof
from oneleader.modelcheck.proof.trusted.fresh_variables import Purpose, make_variable
from oneleader.spec.lowering.clocks import MAX_NAMES
from oneleader.spec.lowering.pairs import FRESH_LOCAL_OFFSET
from oneleader.spec.protocol import Local
from oneleader.spec.traversal import find_nodes
from oneleader.spec.types import BOOL, NAT

NUMBERS = (*range(12), 50, 100, 1000, FRESH_LOCAL_OFFSET)
ARGUMENTS = tuple(product(Purpose, NUMBERS, NUMBERS))


def make_identity(arguments):
    purpose, group, index = arguments
    return make_variable(purpose, "x", NAT, index, group=group).identity


def test_different_purposes_groups_and_indices_never_share_an_identity():
    assert len(Purpose) == len(Purpose.__members__)  # An alias would be another name for the same identities.
    assert len(set(map(make_identity, ARGUMENTS))) == len(ARGUMENTS)


def test_identities_differ_from_those_of_a_spec_and_from_derived_ones():
    declared = {local.identity for local in find_nodes(api.load("ring"), Local)}
    assert 0 <= min(declared) <= max(declared) < MAX_NAMES
    fresh = set(map(make_identity, ARGUMENTS))
    paired = {identity + FRESH_LOCAL_OFFSET for identity in fresh}
    assert fresh.isdisjoint(paired)
    # The refinement check maps a spec's identity to `-1 - identity`.
    assert max(fresh | paired) < -1 - 2 * FRESH_LOCAL_OFFSET


def test_identity_does_not_depend_on_name_type_order_or_thread():
    arguments = tuple(product(Purpose, range(2), range(2)))
    expected = [make_variable(purpose, "y", BOOL, index, group=group).identity for purpose, group, index in arguments]
    with ThreadPoolExecutor(2) as threads:
        assert list(threads.map(make_identity, reversed(arguments))) == expected[::-1]


def test_identities_are_the_same_in_another_process():
    program = (
        f"from {make_variable.__module__} import Purpose, make_variable\n"
        "print([make_variable(purpose, 'x', None, 2, group=1).identity for purpose in Purpose])"
    )
    environment = os.environ | {"PYTHONHASHSEED": "random"}
    result = subprocess.run([sys.executable, "-c", program], env=environment, capture_output=True, check=True)
    assert json.loads(result.stdout) == [make_identity((purpose, 1, 2)) for purpose in Purpose]


@pytest.mark.parametrize(("group", "index"), [(-1, 0), (0, -1)])
def test_make_variable_rejects_negative_numbers(group, index):
    with pytest.raises(ValueError, match="negative"):
        make_identity((Purpose.FACT_VARIABLE, group, index))


def test_no_other_module_of_the_prover_creates_a_variable():
    texts = {path: path.read_text(encoding="utf-8") for path in Path(proof.__file__).parent.rglob("*.py")}
    creators = {
        path.name
        for path, text in texts.items()
        if "Local(" in text
        for node in ast.walk(ast.parse(text))
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("Local", "ir.Local")
    }
    assert creators == {"fresh_variables.py"}
