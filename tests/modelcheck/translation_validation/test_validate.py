"""How the solver is asked whether emitted text is the spec."""

import z3

from oneleader.codegen.python.module import map_python_names
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.proof.trusted.solvers import z3_answers
from oneleader.modelcheck.translation_validation.validate import find_differences
from oneleader.modelcheck.translation_validation.wiring import Names
from tests.codegen.python.emitted import protocol_of, texts_of
from tests.modelcheck.translation_validation.since_support import SMALL


def test_validation_disables_z3_ctrl_c_handler() -> None:
    small, takes = protocol_of(SMALL), set()

    def ask(text: str, seconds: float):
        takes.add(z3.get_param("ctrl_c"))
        return z3_answers(text, seconds)

    names = {kind: Names(**given) for kind, given in map_python_names(small).items()}
    assert (
        find_differences(small, texts_of(small), names, {1: make_untimed_setting(small, 1, small.network, ())}, ask=ask)
        == ()
    )
    assert takes == {"false"}
