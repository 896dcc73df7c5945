"""Only the question that the tests have answered for a built-in spec is skipped."""

from dataclasses import replace

from oneleader import api
from oneleader.modelcheck.search.known_specs import is_known_to_pass
from oneleader.modelcheck.search.options import Options
from oneleader.spec.builtin import list_builtin_specs


def test_any_change_of_the_question_needs_a_search():
    text = list_builtin_specs()["raft"].read_text(encoding="utf-8")
    spec = api.parse(text)
    assert is_known_to_pass(spec, replace(spec))
    assert not is_known_to_pass(spec, replace(spec, faults=()))
    assert not is_known_to_pass(spec, replace(spec, checks=()))
    assert not is_known_to_pass(spec, options=Options(faults=()))
    assert not is_known_to_pass(api.parse(f"{text}\nsafety added: true\n"))
