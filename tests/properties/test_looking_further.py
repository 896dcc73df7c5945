"""The results of `check --for` and `mutate` agree with the reference semantics on random protocols."""

import re
from dataclasses import replace
from itertools import count
from random import Random
from types import SimpleNamespace
from unittest.mock import patch

import pytest
from hypothesis import assume, event, given
from hypothesis import strategies as st

from oneleader.addons.diff.alignment import align_models
from oneleader.addons.mutate.classify import (
    Classifier,
    EquivalentMutant,
    KilledMutant,
    MutantResult,
    Stage,
    SurvivingMutant,
    UnclassifiedMutant,
)
from oneleader.addons.mutate.mutants import Mutation, generate_mutants
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.advice import iterative_bounds
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.modelcheck.traces.trace import is_behaviour
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from oneleader.spec.types import NatType
from tests.compiler import needs_compiler
from tests.properties.differences_support import drawn, searched
from tests.properties.protocols import Explored, in_full, models

pytestmark = [pytest.mark.slow, needs_compiler, pytest.mark.usefixtures("quickly_compiled")]
TIGHT = "tight"
ONLY = frozenset({TIGHT})
LITTLE = Limits(memory_bytes=2**21, threads=1)


def protocol_of(text: str) -> Protocol:
    return check(Source("drawn.elect", text))[0]


def by_the_reference(protocol: Protocol, only: frozenset[str] = ONLY) -> Verdict:
    return run_check(protocol, protocol.checks[0], Options(choice=EngineOptions(engine=EngineKind.PYTHON), only=only))


def fails(verdict: Verdict) -> bool:
    """Whether a run does, whatever is never taken."""
    return any(one.answer is Answer.VIOLATED for one in verdict.explorations)


def with_a_tight_claim(found: Explored, chance: Random) -> Protocol:
    """It claims what only its bounds may make true."""
    model = found.model
    claims = [": true"]
    for kind in model.protocol.kinds:
        claims.append(f": size({kind.name}) <= {model.size(kind.name)}")
        numbers = (one.name for one in kind.variables if isinstance(one.type, NatType))
        claims += [f" at {kind.name}: {name} <= {model.caps.variables[kind.name, name]}" for name in numbers]
    return protocol_of(f"{model.protocol.source.text}\nsafety {TIGHT}{chance.choice(claims)}\n")


def written_with(text: str, before: str, after: str) -> str:
    """The text as somebody would change it who raises a bound by hand."""
    if before.startswith("channel") and before not in text:
        return re.sub(r"^(check .*)$", rf"\1, {after}", text, flags=re.MULTILINE)
    pattern = re.compile(rf"^((?:check|faults)\b.*)\b{re.escape(before)}\b", re.MULTILINE)
    assert pattern.search(text)
    return pattern.sub(rf"\g<1>{after}", text)


@drawn
@given(models(100), st.randoms(use_true_random=False))
def test_raised_bound_matches_explicitly_written_bound(found: Explored, chance: Random) -> None:
    protocol = with_a_tight_claim(found, chance)
    base = by_the_reference(protocol)
    assume(not fails(base))
    # By this clock there is time for four searches, on any machine.
    with patch.object(iterative_bounds, "time", SimpleNamespace(monotonic=count(0, 50).__next__)):
        beyond = iterative_bounds.raise_bounds(protocol, base, protocol.checks[0], Options(LITTLE, only=ONLY), 600)
    said = [(one.name, one.reached, False) for one in beyond.dimensions if one.reached != one.name]
    if beyond.violated is not None:
        trace = beyond.violated.explorations[-1].trace
        assert trace is not None and is_behaviour(trace)
        (one,) = (one for one in beyond.dimensions if one.higher(len(one.seconds) - 1)[0] == beyond.at)
        said.append((one.name, beyond.at, True))
    for before, after, is_violated in said:
        text = written_with(protocol.source.text, before, after)
        if in_full(text, 1500) is not None:
            event(f"it fails beyond its bounds: {is_violated}")
            assert fails(by_the_reference(protocol_of(text))) == is_violated


def but_for(lines: set[int], mistake: Mutation) -> Mutation:
    """What begins on these lines need not be taken."""
    points = (replace(one, unreachable=True) if one.span.line in lines else one for one in mistake.protocol.points)
    return replace(mistake, protocol=replace(mistake.protocol, points=tuple(points)))


@drawn
@given(models(300), st.randoms(use_true_random=False))
def test_mutant_classification_matches_reference(found: Explored, chance: Random) -> None:
    """Code that never runs in the original spec is not mutated."""
    protocol = with_a_tight_claim(found, chance)
    base = by_the_reference(protocol)
    assume(not fails(base))
    never = {line for _, line in base.coverage.missing}
    lines = [point.span.line for point in protocol.points]
    mistakes = [
        one for one in generate_mutants(protocol) if max((n for n in lines if n <= one.line), default=0) not in never
    ]
    some = [but_for(never, one) for one in chance.sample(mistakes, min(6, len(mistakes)))]
    some = [one for one in some if in_full(one.protocol.source.text, 1000) is not None]
    assume(some)
    # Few of them are noticed, so those are preferred.
    mistake = next((one for one in some if by_the_reference(one.protocol).answer is Answer.VIOLATED), some[0])
    judge = Classifier(protocol, protocol.checks[0], Options(Limits(threads=1), only=ONLY))
    fate = judge(MutantResult(mistake, UnclassifiedMutant(""), ()), Stage.FATE).classification
    event(type(fate).__name__)
    assert isinstance(fate, KilledMutant) == (by_the_reference(mistake.protocol).answer is Answer.VIOLATED)
    if isinstance(fate, KilledMutant):
        return
    (row,) = protocol.checks[0].rows
    two = align_models(mistake.protocol, protocol, row, row.sizes[0], Options())
    gained, lost = searched(two), searched(two.reversed)
    if gained.run is None and not gained.is_complete:
        assert isinstance(fate, UnclassifiedMutant)
    elif (run := gained.run or lost.run) is not None:
        assert isinstance(fate, SurvivingMutant) and (fate.lost, fate.length) == (gained.run is None, run.length)
    else:
        assert isinstance(fate, EquivalentMutant if lost.is_complete else UnclassifiedMutant)
