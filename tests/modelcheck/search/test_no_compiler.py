"""Without a C compiler, a check does what the Python engine can finish and reports the rest as left out."""

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.native.compilation import build
from oneleader.modelcheck.search import no_compiler
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.search.verdict import PythonLimit, Result
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

# A model with N nodes has 2^N states.
SPEC = """protocol flags

process node:
    ready: bool = false

action go:
    ready := true

safety few_are_ready: size({{n in node if n.ready}}) <= {most}
recovers all_get_ready: forall n in node: n.ready

check sizes:
    6 nodes
    5 nodes
    1, 3 nodes
"""


@pytest.fixture(autouse=True)
def _small_limits_and_no_compiler(monkeypatch):
    monkeypatch.setattr(build, "iter_compilers", lambda: iter(()))
    monkeypatch.setattr(build, "get_requested_compiler", lambda: None)
    monkeypatch.setattr(no_compiler, "MAX_STATES", 20)
    monkeypatch.setattr(no_compiler, "MAX_STATES_FOR_LIVENESS", 4)


def run(options=None, on_remark=lambda _: None):
    protocol, _ = check(Source("flags.elect", SPEC.format(most=6)))
    return run_check(protocol, protocol.checks[0], options or Options(), on_remark=on_remark)


def test_small_sizes_are_checked_first_and_large_ones_skipped():
    verdict = run()
    assert [(found.model.sizes, found.answer) for found in verdict.explorations] == [
        ((1,), Answer.HOLDS),
        ((3,), Answer.UNKNOWN),
        ((5,), Answer.UNKNOWN),
    ]
    assert verdict.explorations[2].python_limit is PythonLimit.STATES
    assert (verdict.answer, verdict.skipped) == (Answer.UNKNOWN, ("6 nodes",))


def test_next_step_is_a_compiler_and_not_a_greater_depth(tmp_path):
    (tmp_path / "flags.elect").write_text(SPEC.format(most=6))
    text = run_cli("check", "flags.elect", cwd=tmp_path).stdout
    assert "Install a C compiler" in text
    assert "--depth" not in text


def test_all_checks_of_a_command_share_the_limit():
    head = SPEC.format(most=6).partition("check sizes")[0]
    result = api.check(api.parse(f"{head}check first: 4 nodes\ncheck second: 3 nodes\ncheck third: 2 nodes\n"))
    limits = [verdict.explorations[0].python_limit for verdict in result.verdicts]
    assert limits[:2] == [PythonLimit.LIVENESS_STATES, PythonLimit.STATES]
    assert result.verdicts[2].answer is Answer.HOLDS


def test_safety_is_decided_where_liveness_is_left_out():
    exploration = run().explorations[1]
    results = {result.name: result.result for result in exploration.properties}
    assert (results["few_are_ready"], results["all_get_ready"]) == (Result.HOLDS, Result.UNDECIDED)
    assert exploration.python_limit is PythonLimit.LIVENESS_STATES


def test_violation_in_the_last_partial_level_is_reported():
    protocol, _ = check(Source("flags.elect", SPEC.format(most=2).replace("    1, 3 nodes\n", "")))
    (exploration,) = run_check(protocol, protocol.checks[0], Options()).explorations
    assert (exploration.answer, len(exploration.trace)) == (Answer.VIOLATED, 3)


def test_limits_and_compiler_hint_are_announced_before_search():
    def stop(remark):
        raise LookupError(remark)

    with pytest.raises(LookupError, match=r"skips sizes .* liveness .* pip install ziglang"):
        run(on_remark=stop)


@pytest.mark.parametrize(
    "options", [Options(choice=EngineOptions(EngineKind.PYTHON)), Options(limits=Limits(seconds=1e6))]
)
def test_explicit_engine_or_time_limit_lifts_the_limits(options):
    verdict = run(options)
    assert (verdict.answer, len(verdict.explorations)) == (Answer.HOLDS, 4)


def test_missing_compiler_warning_is_printed_once(tmp_path):
    spec = tmp_path / "flags.elect"
    spec.write_text(SPEC.format(most=6), encoding="utf-8")
    warning = "using the slower Python engine"
    result = run_cli("check", spec)
    assert (result.stderr.count(warning), result.stdout.count(warning)) == (1, 0)
    assert warning in api.check(api.load(spec)).to_text()
