"""What small mistakes do to a spec's properties, as a report tells it."""

import pytest

from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.report.build import MISTAKES, report_of
from oneleader.report.collect import collect_inputs
from oneleader.report.mutations import run_mutation_testing
from oneleader.report.optional_sections import Extras
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

SPEC = """protocol keeper
process keeper:
    durable granted: nat = 0
    open: bool = false

action grant if not open:
    granted := granted + 1
    open := true

action close if open:
    open := false

leader if open with token granted
step tokens_grow: next(granted) >= granted
check small: 1 keeper, granted <= 2
faults: restart
"""


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.usefixtures("quickly_compiled")
def test_surviving_mutant_is_listed_first_with_trace() -> None:
    protocol = check(Source("keeper.elect", SPEC))[0]
    mutation_results = run_mutation_testing(protocol, DEFAULT_RUN)
    assert mutation_results is not None
    found = collect_inputs(protocol, lambda *_: None, lambda _: Extras(mistakes=mutation_results), DEFAULT_RUN)
    mistakes = report_of(found, frozenset({MISTAKES}), {}, "1")[0].mistakes
    answers = [one.answer for one in mistakes]
    assert len(answers) == len(mutation_results.survey.results) > 4
    assert answers == sorted(answers, key=["not noticed", "not known", "noticed", "no difference"].index)
    volatile = next(one for one in mistakes if one.says == "remove `durable` from `granted`")
    assert (volatile.line, volatile.answer, volatile.by) == (3, "noticed", "tokens_grow")
    first = mistakes[0]
    assert first.answer == "not noticed"
    assert first.shown is not None
    assert first.shown.played.ending is not None
    assert "only the mutant" in first.shown.played.ending.verdict


@pytest.mark.usefixtures("quickly_compiled")
def test_mutation_testing_is_skipped_for_violated_spec() -> None:
    protocol = check(Source("keeper.elect", f"{SPEC}safety none_is_granted: granted < 1\n"))[0]
    assert run_mutation_testing(protocol, DEFAULT_RUN) is None
