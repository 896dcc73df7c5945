"""The explorer shows a spec's constants, and lets the user choose them."""

import pytest
from msgspec.structs import replace

from oneleader.tools.explorer.permalink import decode_permalink, encode_permalink
from oneleader.tools.explorer.server import RunRequest, run_of
from oneleader.tools.explorer.settings import Settings, build_setup
from oneleader.tools.explorer.verdict import check_spec
from tests.support.commands import run_cli

TEXT = """protocol zones

process node:
    given zone: east | west
    mood: calm | eager = calm
    role: follower | leader = follower

action lead if zone == west and mood == calm:
    role := leader
    mood := eager

leader if role == leader with token 1

check small: 3 nodes
"""
SETTINGS = Settings(name="zones.elect", text=TEXT)


def test_chosen_constants_set_the_size_and_appear_beside_the_role():
    settings = replace(SETTINGS, given="zone = west, east")
    processes = run_of(RunRequest(settings=settings)).run.frames[0].processes.values()
    shown = [(process.role, [value.text for value in process.values if not value.first]) for process in processes]
    assert shown == [("follower", ["west"]), ("follower", ["east"])]
    assert decode_permalink(encode_permalink(settings, "", (), 0)).given == settings.given


def test_counterexample_replays_with_its_constants_without_restricting_the_next_check():
    found = check_spec(SETTINGS, lambda _: None)
    settings = replace(SETTINGS, run_given=found.run_given)
    assert run_of(RunRequest(settings=settings, keys=found.keys)).stuck is None
    assert build_setup(settings).options.given == ()
    assert build_setup(replace(settings, within="4 nodes")).model.sizes == (4,)


@pytest.mark.parametrize(
    ("given", "status"), [("zone=west,east,west", 0), ("zone", 2), ("zone=north,east", 2), ("site=east,west", 2)]
)
def test_command_validates_the_constants(given, status, tmp_path):
    (tmp_path / "zones.elect").write_text(TEXT)
    result = run_cli("explore", "zones.elect", "--given", given, "--save", "run.html", cwd=tmp_path)
    assert (result.returncode, "--given" in result.stderr) == (status, status == 2)
