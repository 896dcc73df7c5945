"""For random definitions of quorums, the formulas and the reference semantics accept the same sets."""

from itertools import product

from hypothesis import event, given, reject
from hypothesis import strategies as st

from oneleader.modelcheck.proof.trusted.encode.logic import truth
from oneleader.modelcheck.proof.trusted.encode.quorums import encode_set_predicate
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.semantics.properties import is_quorum
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import ProcessType, SetType
from tests.properties.declarations import Tape
from tests.properties.expressions import Around, Expressions, Spot
from tests.properties.relation_support import drawn

AROUND = """protocol quorums

process node ordered:
    x: bool = false

define rank(n: node): size({{m in node if m < n}})
define quorum(s: set of node): {body}

action a if quorum(node) or rank(self) == 0: x := true
"""


def defined(tape: bytes) -> Protocol | None:
    """A protocol with a definition of a quorum; None where what is drawn is none."""
    around = Around({"node": {}}, frozenset({"node"}), {"node": ()}, quorum_of="nothing")
    spot = Spot(around, None, (("s", SetType(ProcessType("node"))),), reads_self=False)
    body = Expressions(Tape(tape)).condition(spot, 3).text
    try:
        return check(Source("quorums.elect", AROUND.format(body=body)))[0]
    except SpecError:
        return None


@drawn
@given(st.binary(min_size=20, max_size=200))
def test_encoded_quorum_definition_matches_reference(tape: bytes) -> None:
    protocol = defined(tape)
    event(f"a definition: {protocol is not None}")
    if protocol is None:
        reject()
    definition = protocol.definition("quorum")
    for size in (1, 2, 3):
        setting = make_untimed_setting(protocol, size)
        for inside in product((False, True), repeat=size):
            members = frozenset(number for number, within in enumerate(inside) if within)
            assert encode_set_predicate(setting, definition, tuple(map(truth, inside))) is truth(
                is_quorum(setting.model, "node", members)
            )
