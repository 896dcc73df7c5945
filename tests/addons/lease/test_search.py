"""The model-checked analysis of etcd, ZooKeeper, Consul and Redis, with durations that are quick to search."""

import re
from dataclasses import replace
from itertools import pairwise

import pytest

from oneleader.addons.lease import checks, search
from oneleader.addons.lease import command as lease
from oneleader.addons.lease.checks import CheckResult, UndecidedError
from oneleader.addons.lease.electors import CONSUL, ELECTORS, ETCD, REDIS, ZOOKEEPER, TtlElector
from oneleader.addons.lease.search import (
    CLIENT,
    FAILS_OVER,
    LEADER_STAYS,
    NO_SPLIT_BRAIN,
    OVERLAP_ENDS,
    Case,
    check_property,
    load_protocol,
)
from oneleader.addons.lease.settings import Settings
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.search.verdict import Verdict
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Check, Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check as check_spec
from tests.compiler import needs_compiler
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow


def make_case(elector: TtlElector, settings: Settings) -> Case:
    return Case(elector, settings, load_protocol(elector))


@pytest.mark.parametrize("name", ELECTORS)
def test_every_timer_of_the_spec_is_set(name: str) -> None:
    elector = ELECTORS[name]
    timers = {timer.name for kind in load_protocol(elector).kinds for timer in kind.timers}
    assert timers == set(elector.timers(elector.defaults))


@pytest.mark.parametrize("name", ELECTORS)
def test_every_query_yields_a_model(name: str, monkeypatch: pytest.MonkeyPatch) -> None:
    def record_models(protocol: Protocol, check: Check, options: Options, **_: object) -> None:
        assert build_models(protocol, check, options)
        raise UndecidedError

    monkeypatch.setattr(checks, "run_check", record_models)
    case = make_case(ELECTORS[name], ELECTORS[name].defaults)
    queries = [(NO_SPLIT_BRAIN, None), (OVERLAP_ENDS, None), (FAILS_OVER, None)]
    for property_name, paused in [*queries, (NO_SPLIT_BRAIN, CLIENT), (LEADER_STAYS, case.elector.server)]:
        with pytest.raises(UndecidedError):
            search._search(case, property_name, case.tick, paused, 5 * case.tick)


def test_safe_ttl_is_exact_to_the_finest_tick(monkeypatch: pytest.MonkeyPatch) -> None:
    case = make_case(REDIS, Settings(15_000, 0, 0, 300, 500))
    for needed in (15_300, 30_100, 30_700):
        monkeypatch.setattr(search, "_is_safe_ttl", lambda _, unit, ticks, least=needed: unit * ticks >= least)
        assert search._find_safe_ttl(case) == needed


@pytest.mark.exhaustive_cases("1000-1000", "1000-2000")
@needs_compiler
@pytest.mark.parametrize(("drain", "delay"), [(1_000, 1_000), (3_000, 1_000), (1_000, 2_000)])
def test_etcd_overlap_is_the_lateness_of_its_client(drain: int, delay: int) -> None:
    """The client counts the TTL from a delayed reply, and checks it once a second."""
    case = make_case(ETCD, Settings(6_000, 0, 0, drain, delay))
    assert check_property(case, NO_SPLIT_BRAIN).holds is False
    assert check_property(case, OVERLAP_ENDS).latest == delay + 1_000 + drain


@pytest.mark.exhaustive_cases("elector0-2000-0", "elector1-6000-1000", "elector2-9000-4000")
@needs_compiler
@pytest.mark.parametrize(
    ("elector", "ttl", "drain"),
    [(ETCD, 2_000, 0), (ETCD, 6_000, 1_000), (ZOOKEEPER, 9_000, 4_000), (REDIS, 6_000, 3_000)],
)
def test_overlap_is_no_longer_if_the_leader_stays_cut_off(elector: TtlElector, ttl: int, drain: int) -> None:
    """`recovers` counts from the last lost message, so here an action makes the leader ignore all messages instead."""
    text = list_builtin_specs()[elector.spec].read_text()
    received = "|".join(re.findall(r"(?m)^message (\w+)\(.* to client$", text))
    text, count = re.subn(
        rf"(?m)^(on (?:{received})\(.*\) from \w+)(?: if (.*))?:$",
        lambda handler: f"{handler[1]} if not cut_off and ({handler[2] or 'true'}):",
        text,
    )
    assert count == len(received.split("|"))
    text = text.replace("process client:\n", "process client:\n    cut_off: bool = false\n")
    text += "action lose_connection at client if leading and not cut_off:\n    cut_off := true\n" + search.PROPERTIES
    protocol = check_spec(Source("changed", text))[0]
    protocol = replace(protocol, properties=tuple(item for item in protocol.properties if item.name == OVERLAP_ENDS))
    case = make_case(elector, Settings(ttl, 0, 0, drain, 1_000))
    overlap = check_property(case, OVERLAP_ENDS).latest
    assert overlap
    assert check_property(replace(case, protocol=protocol), OVERLAP_ENDS).latest == overlap


@needs_compiler
@pytest.mark.parametrize("drain", range(1_000, 5_000, 1_000))
def test_zookeeper_leaves_a_third_of_the_timeout(drain: int) -> None:
    """The drain and the delay of the last reply must fit into it."""
    case = make_case(ZOOKEEPER, Settings(9_000, 0, 0, drain, 1_000))
    assert check_property(case, NO_SPLIT_BRAIN).holds is (drain + 1_000 < 3_000)


@needs_compiler
@pytest.mark.parametrize("drain", [1_000, 5_000])
def test_redis_leaves_a_third_of_the_ttl(drain: int) -> None:
    """The drain and the delays of one renewal and two replies must fit into it."""
    case = make_case(REDIS, Settings(18_000, 0, 0, drain, 1_000))
    assert check_property(case, NO_SPLIT_BRAIN).holds is (drain + 3_000 < 6_000)


@pytest.mark.exhaustive_cases("18000")
@needs_compiler
@pytest.mark.parametrize("timeout", [9_000, 18_000])
def test_zookeeper_fatal_stall(timeout: int) -> None:
    """The ping sent after a third of the timeout must be answered within two thirds."""
    case = make_case(ZOOKEEPER, Settings(timeout, 0, 0, 1_000, 1_000))
    assert search._find_shortest_pause(case, LEADER_STAYS, "server") == timeout // 3_000 - 2


def test_shortest_pause_takes_few_searches(monkeypatch: pytest.MonkeyPatch) -> None:
    """The result is exact, however much earlier the coarse ticks report a violation."""
    case = make_case(REDIS, Settings(60_000, 0, 0, 1_000, 1_000))
    monkeypatch.setattr(search, "_count_paused_ticks", lambda ticks: ticks)

    def find(shortest: int, rounding_error: int) -> int | None:
        pauses = []

        def fake_search(case: Case, name: str, tick: int, paused: str, pause: int) -> CheckResult:
            pauses.append(pause)
            is_violated = pause >= shortest - (rounding_error if tick > case.tick else 0)
            return CheckResult(not is_violated, (pause + shortest) // 2 // tick if is_violated else None)

        monkeypatch.setattr(search, "_search", fake_search)
        result = search._find_shortest_pause(case, NO_SPLIT_BRAIN, CLIENT)
        assert len(pauses) < 20
        return result

    for seconds in range(1, 125, 3):
        for error in range(3):
            assert find(1000 * seconds, 1000 * error) == (seconds if seconds <= 120 else None)


@pytest.mark.parametrize(("stays", "tolerated"), [(True, 0), (False, None)])
def test_tolerated_stall_distinguishes_zero_from_none(
    stays: bool, tolerated: int | None, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(search, "_find_shortest_pause", lambda *_: 1)
    monkeypatch.setattr(search, "_search", lambda *_: CheckResult(stays, None))
    assert search._find_tolerated_stall(make_case(REDIS, Settings(1_000, 0, 0, 1_000, 1_000))) == tolerated


@pytest.mark.parametrize(
    ("elector", "ttl", "exact_ttl", "effective"),
    [
        (ETCD, 1_000, False, 2_000),
        (ETCD, 1_000, True, 1_000),
        (ZOOKEEPER, 1_000, False, 4_000),
        (ZOOKEEPER, 60_000, False, 40_000),
        (ZOOKEEPER, 60_000, True, 60_000),
        (CONSUL, 5_000, False, 5_000),
        (REDIS, 1_500, False, 1_500),
    ],
)
def test_every_search_uses_the_granted_ttl(
    elector: TtlElector, ttl: int, exact_ttl: bool, effective: int, monkeypatch: pytest.MonkeyPatch
) -> None:
    searched = set()

    def fake_search(case: Case, *_: object) -> CheckResult:
        searched.add(case.settings.duration)
        return CheckResult(True, None, 0)

    monkeypatch.setattr(search, "_search", fake_search)
    analysis = search.analyze_ttl(elector, replace(elector.defaults, duration=ttl), exact_ttl)
    assert (analysis.settings.duration, analysis.effective_duration, searched) == (ttl, effective, {effective})


@needs_compiler
@pytest.mark.parametrize(("status", "raised"), [(Status.CANCELLED, KeyboardInterrupt), (Status.MEMORY, UndecidedError)])
def test_incomplete_search_gives_no_result(
    status: Status, raised: type[BaseException], monkeypatch: pytest.MonkeyPatch
) -> None:
    run = checks.run_check

    def stop_early(*arguments: object, **keywords: object) -> Verdict:
        verdict = run(*arguments, **keywords)
        first = verdict.explorations[0]
        stopped = replace(first, answer=Answer.UNKNOWN, outcome=replace(first.outcome, status=status), liveness=())
        return replace(verdict, explorations=(stopped,))

    monkeypatch.setattr(checks, "run_check", stop_early)
    with pytest.raises(raised):
        check_property(make_case(ZOOKEEPER, Settings(9_000, 0, 0, 1_000, 1_000)), NO_SPLIT_BRAIN)


@pytest.mark.parametrize("is_safe", [True, False])
def test_each_answer_is_printed_before_the_next_question_is_asked(monkeypatch, is_safe):
    printed = {}

    def stub(question, answer):
        def ask(*_):
            printed[question] = "".join(output)
            return answer

        return ask

    def check_property(_, name):
        return stub(name, CheckResult(is_safe, None, 3000))()

    output = []
    monkeypatch.setattr(lease, "print_prose", lambda line, **_: output.append(f"{line}\n"))
    monkeypatch.setattr(search, "check_property", check_property)
    monkeypatch.setattr(search, "_find_shortest_pause", stub("margin", 4))
    monkeypatch.setattr(search, "_find_safe_ttl", stub("margin", 90_000))
    monkeypatch.setattr(search, "_find_tolerated_stall", stub("stall", 5000))
    assert run_cli("lease", "etcd").returncode == (0 if is_safe else 1)
    texts = [*printed.values(), "".join(output)]
    assert next(iter(printed)) == search.NO_SPLIT_BRAIN
    assert "split brain" in texts[1].lower()
    assert all(later.startswith(earlier) and later != earlier for earlier, later in pairwise(texts))
    assert len(set(output)) == len(output)
