"""What `generate`, `bundle` and `upgrade` say about a spec whose nodes would not start or not elect."""

import json
import math

import pytest

from oneleader import api
from oneleader.api.buildable import require_buildable
from oneleader.cli.nodes import generate, unattended, upgrade
from oneleader.cli.nodes.preflight import shrink_check
from oneleader.spec.analysis.renewal import find_other_timers
from tests.recipes import recipes_support
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

HEARTBEAT = "    timer heartbeat: 60 ms\n"
SMALL = """protocol small
process node:
    ready: bool = false
    leads: bool = false
{prepare} if not ready: ready := true
{stand} if ready and not leads: leads := true
action relax if leads and ready: ready := false
leader if leads with token 1
recovers somebody_leads: exists n in node: n.leads
check quick: 1 node
"""
SPOILED = """protocol spoiled
process node:
    ready: bool = true
input spoil(): ready := false
input repair(): ready := true
leader if ready and node == {self} with token 1
invariant lemma: ready
recovers comes_back: forall n in node: n.ready
check quick: 1 node
"""


def edit_production(old, new):
    text = api.load("production").source.text
    assert text.count(old) == 1
    return text.replace(old, new)


def add_timer(body):
    text = edit_production(HEARTBEAT, f"{HEARTBEAT}    timer extra: 5 s\n")
    return api.parse(f"{text}\non timeout extra if role == leader:\n    {body}\n    reset extra\n")


@pytest.mark.parametrize(
    ("body", "others"),
    [("content := false", ("extra",)), ("broadcast newer(term)", ("extra",)), ("broadcast heartbeat(term)", ())],
)
def test_long_timer_beside_the_heartbeat_is_accepted(body, others):
    spec = add_timer(body)
    assert find_other_timers(spec, "node") == others
    assert require_buildable(spec) == []


def test_short_timer_does_not_excuse_a_slow_heartbeat():
    text = add_timer("content := false").source.text.replace("extra: 5 s", "extra: 5 ms")
    with pytest.raises(api.InputError, match="heartbeat"):
        require_buildable(api.parse(text.replace(HEARTBEAT, "    timer heartbeat: 1 s\n")))


@pytest.mark.parametrize("command", ["generate", "bundle"])
@pytest.mark.parametrize(
    ("old", "new", "location"),
    [
        (HEARTBEAT, "    timer heartbeat: 1 s\n", "my.elect:29:"),
        ("300 ms .. 500 ms", "90000 s .. 99000 s", "my.elect:"),
        ("    send newer(term) to stale_leader\n", "    choose n in node\n    send newer(term) to n\n", "my.elect:"),
    ],
    ids=["heartbeat", "promise", "choice"],
)
def test_refusal_precedes_every_search(tmp_path, monkeypatch, command, old, new, location):
    monkeypatch.delattr(generate, "vet_or_exit")
    (tmp_path / "my.elect").write_text(edit_production(old, new))
    done = run_cli(command, str(tmp_path / "my.elect"), "--out", str(tmp_path / "elector"))
    assert done.returncode == 2
    assert f"{location} " in done.stderr
    assert not (tmp_path / "elector").exists()


@pytest.mark.parametrize(
    ("prepare", "stand", "named"),
    [
        ("action prepare", "action stand", [["prepare"], ["stand"]]),
        ("input prepare()", "action stand", [["prepare"], ["stand"]]),
    ],
)
def test_warnings_name_only_what_recovery_needs(monkeypatch, prepare, stand, named):
    monkeypatch.setattr(unattended, "NEEDS_SEARCH_SECONDS", math.inf)
    spec = api.parse(SMALL.format(prepare=prepare, stand=stand))
    warnings = unattended.warn_about_requests(spec, "small.elect", spec.checks[0])
    assert [[name for name in ("prepare", "stand", "relax") if name in text] for text in warnings] == named


def test_search_that_runs_out_of_time_is_not_silent_about_inputs(monkeypatch):
    monkeypatch.setattr(unattended, "_find_needs", lambda *_: None)
    spec = api.parse(SMALL.format(prepare="input prepare()", stand="action stand"))
    warnings = unattended.warn_about_requests(spec, "small.elect", spec.checks[0])
    assert ["prepare" in text for text in warnings] == [False, True]


def test_recovery_that_is_proved_without_inputs_needs_no_search(monkeypatch):
    monkeypatch.setattr(unattended, "NEEDS_PROOF_SECONDS", math.inf)
    monkeypatch.delattr(unattended, "check_variant")
    spec = api.parse(api.load("production").source.text + "\ninput forget():\n    content := false\n")
    assert unattended.warn_about_requests(spec, "my.elect", shrink_check(spec.checks[0]), is_safe=True) == []


def test_false_invariant_does_not_hide_a_needed_input(tmp_path):
    (tmp_path / "my.elect").write_text(SPOILED)
    done = run_cli("generate", "my.elect", "--out", "elector", "--allow-unsafe", cwd=tmp_path)
    assert "`repair`" in done.stderr


def test_warning_names_all_actions_without_a_check():
    spec = api.parse(SMALL.format(prepare="input prepare()", stand="action stand"))
    (warning,) = unattended.warn_about_requests(spec, "small.elect", None)
    assert 'actions = ["stand", "relax"]' in warning


def test_upgrade_says_that_generate_would_refuse(tmp_path):
    old = SMALL.format(prepare="action prepare", stand="action stand").replace("relax if leads", "relax if false")
    (tmp_path / "old.elect").write_text(old)
    (tmp_path / "new.elect").write_text(
        old.replace(": ready := true", ":\n    choose n in node\n    ready := n == self")
    )
    paths = str(tmp_path / "old.elect"), str(tmp_path / "new.elect")
    obstacle = json.loads(run_cli("upgrade", *paths, "--json").stdout)["not_generated"]
    done = run_cli("generate", paths[1], "--upgrades", paths[0], "--out", str(tmp_path / "elector"))
    assert done.returncode == 2
    assert obstacle and obstacle in done.stderr


def test_unsupported_rollback_is_refused_before_any_search(tmp_path, monkeypatch):
    monkeypatch.delattr(upgrade, "check_upgrade")
    (tmp_path / "weights.elect").write_text(recipes_support.edit_production("weights"))
    done = run_cli("upgrade", "production", tmp_path / "weights.elect")
    assert done.returncode == 2
    assert "--no-back" in done.stderr


def test_built_in_register_gets_no_warning_about_its_input(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(unattended, "_find_needs", lambda *_: None)  # The brief searches run out of time.
    register = api.load("production_register")
    edited = api.parse(
        register.source.text.replace("value: nat) if role == leader", "value: nat) if role == leader and term > 1")
    )
    warnings = [unattended.warn_about_requests(spec, "spec", spec.checks[0]) for spec in (register, edited)]
    assert list(map(len, warnings)) == [0, 1]
