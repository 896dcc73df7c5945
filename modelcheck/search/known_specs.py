"""Decide when a command may skip the search for a violation, because Oneleader's own tests have already run it."""

from oneleader.modelcheck.search.options import Options
from oneleader.spec.builtin import is_correct_built_in
from oneleader.spec.protocol import Protocol


def is_known_to_pass(spec: Protocol, asked: Protocol | None = None, options: Options = Options()) -> bool:
    """Return whether the question is about a correct built-in spec, exactly as the tests check it.

    `asked` is the spec with the network, the faults and the checks of the question, if those may be others.
    """
    return asked in (None, spec) and options == Options() and is_correct_built_in(spec.name, spec.source.text)
