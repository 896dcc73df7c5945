"""The listed steps find what is wrong with a handler: mistakes are put into emitted modules one by one."""

from collections.abc import Mapping
from pathlib import Path

import pytest

from oneleader.cli.nodes.sampled_steps import sample_reference_steps, select_models
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.module import map_python_names
from oneleader.codegen.testing.files import PackageLocation, render_suite
from tests.codegen.python.emitted import protocol_at, texts_of
from tests.codegen.testing.mutants import mutants_of
from tests.codegen.testing.mutants_support import is_found, of_modules
from tests.paths import ROOT

DISARMED = "timeout: without `now.armed -= {timer}`"
"""No handler asks what is armed, and in these modules every one that takes a timeout resets the timer or stops it."""
OWN_VOTE = "without `now.send('node', sole_node(now), Vote(term=now.term))`"
"""Only a cluster of one sends this, and the listed steps are from larger clusters. `test_sole_member.py` covers it."""
SAME: Mapping[str, set[str]] = {
    "raft": {f"node.py: {DISARMED}", f"node.py: on_timeout_election_1: {OWN_VOTE}"},
    "ring": {"node.py: on_election: `largest >= now.me` for `largest > now.me`"},
    "prevote": {
        f"node.py: {DISARMED}",
        f"node.py: on_prevote: {OWN_VOTE}",
        # These two change the pre-vote that a sole node sends to itself.
        "node.py: on_timeout_election: `now.term - 1` for `now.term + 1`",
        "node.py: on_timeout_election: without `now.send('node', sole_node(now), Prevote(next_term=now.term + 1))`",
        # Of the same term, the handler before has taken it.
        "node.py: on_heartbeat_2: `t > now.term` for `t >= now.term`",
    },
    "lock_service": {
        f"client.py: {DISARMED}",
        "storage.py: on_write: `with_token <= now.written` for `with_token < now.written`",
    },
}
"""Mistakes that make no difference to any step that is listed."""


def write_step_tests(name: str, folder: Path) -> str:
    """The text of the test of steps; the steps are in the folder."""
    protocol = protocol_at(ROOT / f"spec/protocols/{name}.elect")
    steps = sample_reference_steps(select_models(protocol))
    files = {
        one.name: one.text for one in render_suite(protocol, PackageLocation("p", ".", "oneleader.runtime", "."), steps)
    }
    (folder / "steps.ndjson").write_text(files["steps.ndjson"], encoding="utf-8")
    return files["test_p_steps.py"]


@pytest.mark.exhaustive_cases("lock_service", "prevote", "raft")
@pytest.mark.parametrize("name", SAME)
def test_generated_tests_kill_all_non_equivalent_mutants(name: str, tmp_path: Path) -> None:
    protocol = protocol_at(ROOT / f"spec/protocols/{name}.elect")
    text, texts = write_step_tests(name, tmp_path), texts_of(protocol)
    with load_modules(protocol, texts) as modules:
        assert not is_found(of_modules(text, tmp_path, modules))
    missed, count = set(), 0
    for file in sorted({given["module"] for given in map_python_names(protocol).values()}):
        for what, mutant in mutants_of(texts[file]):
            count += 1
            with load_modules(protocol, {**texts, file: mutant}) as modules:
                if not is_found(of_modules(text, tmp_path, modules)):
                    missed.add(f"{file}: {what}")
    assert missed == SAME[name]
    assert count >= 20
