"""With `--sample`, the sizes of all checks take turns."""

from dataclasses import replace

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import Options, Sampling
from oneleader.modelcheck.search.random_runs import sampling_turns
from oneleader.modelcheck.search.random_runs.sampling_turns import sample_in_turns
from oneleader.modelcheck.search.safety import sampling
from tests.compiler import needs_compiler

pytestmark = [needs_compiler, pytest.mark.slow, pytest.mark.usefixtures("quickly_compiled")]

SPEC = """\
protocol flags
process node:
    raised: bool = false
action hoist: raised := true
check quick: 1 node
check full: 2 nodes
"""


@pytest.fixture
def sample(monkeypatch):
    def run(text, walks, interrupted_turn=None):
        walk, turns = sampling.walk, []

        def record(explorer, limits, seed, count, watch):
            if len(turns) == interrupted_turn:
                raise KeyboardInterrupt
            turns.append((*explorer.model.sizes, count))
            return walk(explorer, limits, seed, count, watch)

        monkeypatch.setattr(sampling, "walk", record)
        monkeypatch.setattr(sampling_turns, "FIRST_TURN_WALKS", 2)
        protocol = api.parse(text)
        verdicts = sample_in_turns(protocol, protocol.checks, Options(), Sampling(walks=walks), print)
        return list(verdicts), turns

    return run


@pytest.mark.parametrize(("walks", "counts"), [(20, [2, 8, 20]), (0, [2, 8])], ids=["limit", "no new states"])
def test_sizes_alternate_until_they_are_finished(sample, walks, counts):
    verdicts, turns = sample(SPEC, walks)
    assert turns == [(size, count) for count in counts for size in (1, 2)]
    assert [verdict.explorations[0].outcome.sampled.walks for verdict in verdicts] == [counts[-1]] * 2


def test_violation_in_the_last_size_ends_the_first_round(sample):
    verdicts, turns = sample(SPEC + "safety few: size({n in node if n.raised}) < 2\n", 1000)
    assert [verdict.answer for verdict in verdicts] == [Answer.UNKNOWN, Answer.VIOLATED] and len(turns) == 2


@pytest.mark.parametrize("walks_per_second", [3, 30, 3000])
def test_last_turn_gets_most_of_the_time_limit(monkeypatch, walks_per_second):
    walk, durations = sampling.walk, []

    def simulate(explorer, limits, seed, count, watch):
        result = walk(explorer, replace(limits, seconds=0.0), seed, 1, watch)
        is_complete = 0 < count <= limits.seconds * walks_per_second
        durations.append(count / walks_per_second if is_complete else limits.seconds)
        status, steps = Status.WALKS if is_complete else Status.TIME, int(durations[-1] * walks_per_second)
        outcome = replace(result.outcome, status=status, seconds=durations[-1], steps=steps, states=steps)
        return replace(result, outcome=outcome)

    monkeypatch.setattr(sampling, "walk", simulate)
    protocol, options = api.parse(SPEC), Options(sampling=Sampling()).with_limits(seconds=1000.0)
    (verdict,) = sample_in_turns(protocol, protocol.checks[:1], options, options.sampling, print)
    outcome = verdict.explorations[0].outcome
    assert outcome.status is Status.TIME and outcome.seconds >= 875
    assert sum(durations) == pytest.approx(1000)


def test_ctrl_c_keeps_the_earlier_turns(sample):
    verdicts, _ = sample(SPEC, 20, interrupted_turn=3)
    assert all(verdict.is_interrupted for verdict in verdicts)
    assert [verdict.explorations[0].outcome.sampled.walks for verdict in verdicts] == [8, 2]
