"""The encoding check accepts unusual specs, and does not skip them."""

import pytest

from oneleader.modelcheck.proof.trusted import rewrite_checks
from oneleader.modelcheck.proof.trusted.encode.quorums import build_quorum_obligations
from oneleader.modelcheck.proof.trusted.encode.transitions import world
from oneleader.modelcheck.proof.trusted.encoding_check.check import THOROUGH
from oneleader.modelcheck.proof.trusted.encoding_check.compare import compare_with_reference
from oneleader.modelcheck.proof.trusted.runtime_models.confirmation import check_guarantee_encoding
from oneleader.modelcheck.proof.trusted.scope import make_untimed_setting
from oneleader.modelcheck.source_check import background
from oneleader.modelcheck.source_check.result import SourceMismatchError
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

pytestmark = pytest.mark.slow

COUNTER = """protocol counter
process node ordered:
    given is_voter: bool
    count: nat = 0
    timer retry: 2 s
message report(value: nat)
on start: reset retry
on timeout retry: broadcast report(count + 1)
on report(value) from sender: count := value
"""


def make_setting(*lines, size=None):
    return make_untimed_setting(check(Source("counter", COUNTER + "\n".join(lines) + "\n"))[0], size)


@pytest.mark.parametrize("value", ["count - 1", "max(count - 12, 0)", "600000"])
def test_difference_or_large_number_in_a_message_raises_no_alarm(value):
    compare_with_reference(make_setting(f"action tell if count > 10: broadcast report({value})"), THOROUGH)


def test_guarantee_is_checked_without_the_properties_about_time(monkeypatch):
    monkeypatch.setattr(background, "_passed", {})
    setting = make_setting("timed: tick 1 s", "safety is_punctual: elapsed(retry) <= 2")
    check_guarantee_encoding(setting.protocol, None)
    assert len(background._passed) == 1


def test_faults_are_compared_if_the_assumptions_exclude_small_clusters(monkeypatch):
    setting = make_setting(
        "faults: partition",
        "define voters(s: set of node): size({n in s if n.is_voter})",
        "define quorum(s: set of node): 2 * voters(s) > voters(node)",
        "assume enough_voters: voters(node) >= 4",
    )
    compare_with_reference(setting, 1)
    monkeypatch.setattr(world, "steps_of_faults", lambda *_, **__: ())
    with pytest.raises(SourceMismatchError, match="partition"):
        compare_with_reference(setting, 1)


@pytest.mark.parametrize(("fields", "is_expanded"), [(2, True), (8, False)])
def test_message_with_many_fields_is_not_expanded(monkeypatch, fields, is_expanded):
    flags = ", ".join(f"flag{index}: bool" for index in range(fields))
    setting, checked = make_setting("network: reliable", f"message flags({flags})", size=3), []
    monkeypatch.setattr(
        rewrite_checks, "check_encoding", lambda setting, *_: checked.append(setting.quantified) or set()
    )
    rewrite_checks.check_size_encoding(setting, setting.protocol, setting.protocol, is_main=True)
    assert checked == [True] + [False] * is_expanded


def test_groups_of_two_quorum_systems_are_kept_apart():
    setting = make_setting(
        "define has_first(s: set of node): size(s & {n in node if forall m in node: n <= m}) >= 1",
        "define has_last(s: set of node): size(s & {n in node if forall m in node: n >= m}) >= 1",
    )
    compare_with_reference(setting, 1)
    assert len({item.name for item in build_quorum_obligations(setting) if "group" in item.name}) == 2
