"""Explorations that have their answer are not made again."""

from dataclasses import replace

from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.result_cache import open_result_cache
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.schedule.stages import safety as safety_stages
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

TEXT = """protocol lamps
process node:
    lit: bool = false
action light if not lit: lit := true
safety one_is_lit: forall a, b in node: a.lit and b.lit implies a == b
reachable some: lit
check small:
    1 node
    2 nodes
"""


def test_decided_explorations_are_cached_per_options(tmp_path, monkeypatch):
    protocol, explore, made = check(Source("lamps.elect", TEXT))[0], safety_stages.choose_engine, []
    monkeypatch.setattr(safety_stages, "choose_engine", lambda *given: made.append(given) or explore(*given))

    def checked(**changes):
        made.clear()
        with open_result_cache(tmp_path / "pieces", b"") as cache:
            return run_check(
                protocol,
                protocol.checks[0],
                replace(Options(choice=EngineOptions(EngineKind.PYTHON)), **changes).with_run(RunContext(cache=cache)),
            )

    for _ in range(2):
        assert checked(limits=Limits(max_depth=0)).answer is Answer.UNKNOWN
        assert len(made) == 2
    first = checked()
    assert (first.answer, len(made)) == (Answer.VIOLATED, 2)
    assert (checked(limits=Limits(threads=2, seconds=99.0)), made) == (first, [])
    assert checked(only=frozenset({"some"})).answer is Answer.HOLDS
