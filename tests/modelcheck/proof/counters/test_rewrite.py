"""A rewritten spec takes the same steps as the spec with its counters."""

import random

import pytest

from oneleader import api
from oneleader.modelcheck.proof.counters.analysis import can_be_ignored, find_counters
from oneleader.modelcheck.proof.counters.rewrite import Rewriting, rewrite_counters
from oneleader.modelcheck.proof.scope import make_untimed_setting
from oneleader.modelcheck.semantics.reference import iter_candidate_steps, take_initial_step
from tests.modelcheck.proof.counters import specs
from tests.modelcheck.proof.counters.specs import edit


def describe(model, state):
    """Return a state with each set of counted senders replaced by its size."""
    names = [variable.name for variable in model.protocol.kinds[0].variables]
    processes = [
        [len(value) if name == "votes" and isinstance(value, frozenset) else value for name, value in pairs]
        for pairs in (zip(names, process.values, strict=True) for process in state.processes[0])
    ]
    return processes, state.packets, state.links, state.led


def list_steps(model, state):
    return {candidate.step: candidate.taken() for candidate in iter_candidate_steps(model, state)}


def walk_together(text, size, *, is_lemma):
    """Compare random runs of both specs. Return the number of leaders seen, and of senders counted twice."""
    original = api.parse(text)
    rewritten = rewrite_counters(original, Rewriting(find_counters(original), ()), is_lemma=is_lemma)
    models = [make_untimed_setting(protocol, size).model for protocol in (original, rewritten)]
    rng, leaders, failures = random.Random(size), 0, 0
    for _ in range(12):
        states = [take_initial_step(model).state for model in models]
        for _ in range(25):
            steps = [list_steps(model, state) for model, state in zip(models, states, strict=True)]
            assert steps[0].keys() == steps[1].keys()
            deliveries = [step for step in steps[0] if step.kind.value.startswith("deliver")]
            step = rng.choice(deliveries if deliveries and rng.random() < 0.8 else list(steps[0]))
            successors = [successors[step].state for successors in steps]
            if successors[1] is None:
                failures += successors[0] is not None
                continue
            states = successors
            before, after = (describe(model, state) for model, state in zip(models, states, strict=True))
            assert before[:3] == after[:3]
            assert is_lemma or before == after
        leaders += len(states[0].led)
    return leaders, failures


@pytest.mark.parametrize("size", [2, 4])
@pytest.mark.parametrize("name", ["ONE_REQUEST", "ONE_VOTE", "REMEMBERED", "WITHOUT_OWN_VOTE", "SMALL_RANGE"])
def test_a_set_of_senders_has_the_size_of_its_counter(name, size):
    leaders, failures = walk_together(getattr(specs, name), size, is_lemma=False)
    assert leaders > 0
    assert failures == 0


def test_the_lemma_fails_before_a_set_and_its_counter_differ():
    assert walk_together(specs.DUPLICATED, 4, is_lemma=True)[1] > 0


@pytest.mark.parametrize(
    "change",
    [("votes := 0", "votes := 2"), ("votes + 1", "votes + 2"), ("votes: nat = 0", "votes: nat = 1")],
)
def test_a_counter_that_does_not_count_senders_does_not_become_a_set(change):
    protocol = api.parse(edit(specs.ONE_REQUEST, change))
    assert rewrite_counters(protocol, Rewriting(find_counters(protocol), ())) is None


@pytest.mark.parametrize(
    ("change", "expected"),
    [
        (("protocol", "protocol"), True),
        (("    votes := 0\n", "    votes := 0\n    count_vote()\n"), False),
        (("leader if", "on start: count_vote()\nleader if"), False),
        (("and granted:", "and granted and votes < size(node):"), False),
    ],
)
def test_a_counter_is_ignored_only_if_an_input_can_decide_each_of_its_tests(change, expected):
    protocol = api.parse(edit(specs.ONE_REQUEST, change))
    assert can_be_ignored(protocol, *find_counters(protocol)) == expected


def test_a_term_is_not_a_counter():
    assert [counter.name for counter in find_counters(api.parse(specs.PRE_VOTE))] == ["node.willing", "node.votes"]


def test_check_of_three_nodes_advises_a_fourth_although_the_spec_never_calls_quorum():
    text = edit(specs.DUPLICATED, ("faults: restart\n", ""))
    assert "at least 4 nodes" in api.check(api.parse(text)).to_text()
