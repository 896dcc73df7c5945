"""The answers about an elector, with durations that are quick to search."""

from __future__ import annotations

from dataclasses import replace

import pytest

from oneleader.leases import questions
from oneleader.leases.electors import CLIENT, ELECTORS, ETCD, JITTER, KUBERNETES, REDIS, RELEASING, ZOOKEEPER, Elector
from oneleader.leases.questions import (
    AGAIN,
    ALONE,
    STAYS,
    TWO_WORK,
    Answers,
    Asked,
    Case,
    Undecided,
    answers,
    asked,
    looked_for,
    protocol_asked,
)
from oneleader.leases.settings import Settings
from oneleader.leases.words import lines
from oneleader.modelcheck.search.checks import models_of
from oneleader.modelcheck.search.outcome import Status
from oneleader.modelcheck.search.verdict import Answer, Verdict
from tests.compiler import needs_compiler

SHORT = Settings(7_000, 3_000, 1_000, 1_000, 1_000)


def case_of(elector: Elector, settings: Settings) -> Case:
    return Case(elector, settings, protocol_asked(elector))


@pytest.mark.parametrize("elector", [*ELECTORS.values(), RELEASING], ids=lambda one: one.spec)
def test_each_question_can_be_asked_of_each_elector(elector: Elector) -> None:
    case = case_of(elector, elector.defaults)
    pauses = {TWO_WORK: f"pause of {CLIENT} up to 1", STAYS: f"pause of {elector.server} up to 1"}
    for name, fault in [(name, "none") for name in (TWO_WORK, ALONE, AGAIN)] + list(pauses.items()):
        check, options = looked_for(case, name, case.tick, fault, 0 if fault == "none" else 5 * case.tick)
        assert models_of(case.protocol, check, options)


@needs_compiler
@pytest.mark.parametrize(
    ("drain", "delay", "drift"),
    [(1_000, 1_000, None), (3_000, 1_000, None), (1_000, 2_000, None), (1_000, 1_000, (1, 10))],
)
def test_the_lease_that_is_long_enough_is_what_the_formula_says(
    drain: int, delay: int, drift: tuple[int, int] | None
) -> None:
    """RetryPeriod, RenewDeadline, the delay of an answer and the drain have to be over before the lease is."""
    r = drift[0] / drift[1] if drift is not None else 0.0
    for duration in range(5_000, 11_000, 1_000):
        settings = Settings(duration, 3_000, 1_000, drain, delay, drift)
        needed = (3_000 + 1_000 + drain) / (1 - r) + delay < duration / (1 + r)
        held = asked(case_of(KUBERNETES, settings), TWO_WORK).holds
        # Limits are rounded outwards to ticks: what holds is needed to, and not the other way round.
        assert needed or not held, duration
        if drift is None:
            assert held is needed, duration


def test_the_shortest_lease_is_found_to_the_finest_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    case = case_of(KUBERNETES, Settings(15_000, 10_000, 2_000, 300, 500))
    for needed in (15_300, 30_100, 30_700):
        monkeypatch.setattr(questions, "_is_long_enough", lambda _, unit, ticks, least=needed: unit * ticks >= least)
        assert questions._long_enough(case) == needed


@needs_compiler
def test_how_long_and_how_late() -> None:
    assert asked(case_of(KUBERNETES, SHORT), ALONE).latest == 0
    assert asked(case_of(KUBERNETES, replace(SHORT, drain=4_000)), ALONE).latest == 2_000


@needs_compiler
@pytest.mark.parametrize(("retry", "delay"), [(1_000, 1_000), (1_000, 2_000), (2_000, 1_000)])
def test_who_waits_takes_the_lease_when_it_has_seen_no_change_for_so_long(retry: int, delay: int) -> None:
    """The last write of who is gone is under way for a `delay`; a look and its answer, and a write and its, for two
    each. Before it looks, and before it sees that the lease is over, a candidate waits for up to 2.2 periods after an
    answer, in whole ticks."""
    settings = replace(SHORT, renew=4_000, retry=retry, delay=delay)
    again = asked(case_of(KUBERNETES, settings), AGAIN)
    waits = -(-((1 + JITTER) * retry + 2 * delay) // settings.tick) * settings.tick
    assert (again.latest, again.or_more) == (settings.duration + 2 * waits + 5 * delay, False)


@needs_compiler
def test_the_answers_in_words() -> None:
    found: Answers = answers(KUBERNETES, replace(SHORT, drain=4_000))
    said = "\n".join(lines(found))
    assert said.startswith("kubernetes, by client-go; other libraries differ")
    assert "TWO CAN BE AT WORK" in said
    assert found.safe is not None
    assert f"--duration {found.safe // 1000}s" in said


@needs_compiler
@pytest.mark.parametrize(("drain", "delay"), [(1_000, 1_000), (3_000, 1_000), (1_000, 2_000)])
def test_with_etcd_two_work_for_as_long_as_its_client_is_late(drain: int, delay: int) -> None:
    """It counts the TTL from an answer that was under way, and looks once a second."""
    case = case_of(ETCD, Settings(6_000, 0, 0, drain, delay))
    assert asked(case, TWO_WORK).holds is False
    assert asked(case, ALONE).latest == delay + 1_000 + drain


@needs_compiler
@pytest.mark.parametrize("drain", range(1_000, 5_000, 1_000))
def test_with_zookeeper_a_third_of_the_timeout_is_left(drain: int) -> None:
    """For the work to end, and for the answer that was heard last."""
    case = case_of(ZOOKEEPER, Settings(9_000, 0, 0, drain, 1_000))
    assert asked(case, TWO_WORK).holds is (drain + 1_000 < 3_000)


@needs_compiler
@pytest.mark.parametrize("drain", [1_000, 5_000])
def test_with_redis_a_third_of_the_ttl_is_left(drain: int) -> None:
    """For the work to end, and for a renewal and two answers that were late."""
    case = case_of(REDIS, Settings(18_000, 0, 0, drain, 1_000))
    assert asked(case, TWO_WORK).holds is (drain + 3_000 < 6_000)


@needs_compiler
@pytest.mark.parametrize("timeout", [9_000, 18_000])
def test_the_shortest_silence_that_costs_the_lead(timeout: int) -> None:
    """A ping after a third of the timeout, and its answer, have to be there when two thirds are over."""
    case = case_of(ZOOKEEPER, Settings(timeout, 0, 0, 1_000, 1_000))
    assert questions._shortest_pause(case, STAYS, "pause of server up to 1") == timeout // 3_000 - 2


def test_the_shortest_pause_is_found_with_few_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    """Whatever it is, and however much too soon longer ticks make it false."""
    case = case_of(KUBERNETES, Settings(60_000, 40_000, 5_000, 1_000, 1_000))
    monkeypatch.setattr(questions, "_paused", lambda paused: paused)

    def found(shortest: int, sooner: int) -> int | None:
        searches = []

        def searched(case: Case, name: str, tick: int, fault: str, pause: int) -> Asked:
            searches.append(pause)
            is_false = pause >= shortest - (sooner if tick > case.tick else 0)
            return Asked(not is_false, (pause + shortest) // 2 // tick if is_false else None)

        monkeypatch.setattr(questions, "_searched", searched)
        answer = questions._shortest_pause(case, TWO_WORK, "pause of client up to 1")
        assert len(searches) < 20
        return answer

    for seconds in range(1, 125, 3):
        for sooner in range(3):
            assert found(1000 * seconds, 1000 * sooner) == (seconds if seconds <= 120 else None)


@pytest.mark.parametrize(("stays", "said"), [(True, "may be silent for 0 ms"), (False, "is never silent")])
def test_the_lead_may_be_lost_though_nobody_is_silent(stays: bool, said: str, monkeypatch: pytest.MonkeyPatch) -> None:
    """Where a message takes as long as the lease, the shortest of all silences costs the lead, and so does none."""
    monkeypatch.setattr(questions, "_shortest_pause", lambda *_: 1)
    monkeypatch.setattr(questions, "_searched", lambda *_: Asked(stays, None))
    case, well = case_of(REDIS, Settings(1_000, 0, 0, 1_000, 1_000)), Asked(True, None, 0)
    found = Answers(case.elector, case.settings, well, None, None, well, questions._outage(case), None)
    assert any(said in line for line in lines(found))


@needs_compiler
def test_a_candidate_that_looks_seldom_comes_later() -> None:
    """By what it may be late to see the last renewal, and by as much again to see that it is long ago."""
    again = asked(case_of(KUBERNETES, SHORT), AGAIN).latest
    punctual = asked(case_of(replace(KUBERNETES, waiting=lambda _: {}), SHORT), AGAIN).latest
    assert again is not None
    assert punctual is not None
    assert again >= punctual + 2 * JITTER * SHORT.retry


@needs_compiler
def test_who_gives_the_lease_back_at_once_has_not_ended_its_work() -> None:
    assert asked(case_of(KUBERNETES, SHORT), TWO_WORK).holds
    assert not asked(case_of(RELEASING, SHORT), TWO_WORK).holds


@needs_compiler
@pytest.mark.parametrize(("status", "raised"), [(Status.CANCELLED, KeyboardInterrupt), (Status.MEMORY, Undecided)])
def test_a_search_that_ended_early_is_no_answer(
    status: Status, raised: type[BaseException], monkeypatch: pytest.MonkeyPatch
) -> None:
    """What was not found until then is not there: that would be said otherwise."""
    run = questions.kept_check

    def cut_short(*given: object, **named: object) -> Verdict:
        verdict = run(*given, **named)
        (one, *_) = verdict.explorations
        ended = replace(one, answer=Answer.UNKNOWN, outcome=replace(one.outcome, status=status), liveness=())
        return replace(verdict, explorations=(ended,))

    monkeypatch.setattr(questions, "kept_check", cut_short)
    with pytest.raises(raised):
        asked(case_of(KUBERNETES, SHORT), TWO_WORK)
