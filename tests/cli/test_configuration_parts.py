"""Every command uses each part of a `Configuration`, or names what it leaves out."""

import json
from dataclasses import fields

import pytest

from oneleader import api
from oneleader.cli.nodes.simulate import build_world
from oneleader.cli.options.nodes import SimulateOptions
from oneleader.cli.shared.simulation_options import parse_cluster_sizes
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.advice.minimal_faults import find_minimal_faults
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import EngineKind, EngineOptions, Options
from oneleader.modelcheck.search.schedule.checks import run_check
from oneleader.sizing.compare.check_results import find_answer, find_safety
from oneleader.sizing.compare.sizes import check_after
from oneleader.spec.analysis.founders import founders_among
from oneleader.spec.configuration import Configuration, configure_row, format_restrictions
from oneleader.spec.protocol import Row
from oneleader.spec.typechecking.overrides import check_from
from oneleader.tools.explorer.settings import Settings, build_setup, format_sizes_field
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

PYTHON = Options(choice=EngineOptions(EngineKind.PYTHON))
CASES = {
    "sizes": ("safety claim: size(node) < 3\ncheck small: {} nodes", "2", "3"),
    # Only the last node can act, which a search that takes all nodes for interchangeable would miss.
    "founders": (
        (
            "    durable members: set of node = founders\naction join: done := self not in members\n"
            "safety claim: not done\ncheck small: 2 nodes{}"
        ),
        "",
        ", 1 founders",
    ),
    "constants": ("    given rank: int 0..{}\nsafety claim: rank < 2\ncheck small: 1 node", "1", "2"),
    "network": (
        (
            "    twice: bool = false\nmessage ping()\non start: send ping() to self\n"
            "on ping() from sender:\n    twice := done\n    done := true\n"
            "safety claim: not twice\ncheck small: 1 node{}"
        ),
        ", without duplication",
        "",
    ),
    "faults": ("faults: crash\nsafety claim: up(self)\ncheck small: 1 node{}", ", without crash", ""),
    "fairness": (
        "action finish: done := true\nfairness: {}\nleads_to claim: not done ~> done\ncheck small: 1 node",
        "weak action",
        "none",
    ),
    "timing": (
        (
            "    timer early: 1 s\n    timer late: 3 s\non start:\n    reset early\n    reset late\n"
            "on timeout early: done := true\non timeout late: pass\ntimed: tick 1 s{}\n"
            "safety claim: done or armed(late)\ncheck small: 1 node"
        ),
        "",
        ", free late",
    ),
    "bounds": (
        "    term: nat = 0\naction grow: term := term + 1\nsafety claim: term < 2\ncheck small: 1 node, term <= {}",
        "1",
        "2",
    ),
    "channel": (
        (
            "network: reliable\nmessage ping()\naction call: send ping() to self\non ping() from sender: pass\n"
            "safety claim: forall ping() from a to b before ping(): false\ncheck small: 1 node, channel <= {}"
        ),
        "1",
        "2",
    ),
}
"""For each part, a spec with a gap, a filling with which `claim` holds, and one with which it is violated."""

every_part = pytest.mark.parametrize("part", Configuration._fields)


def write_specs(part):
    body, *fillings = CASES[part]
    return [f"protocol parts\nprocess node:\n    done: bool = false\n{body.format(filling)}\n" for filling in fillings]


def run_on_both(part, directory, command, *options):
    results = []
    for text in write_specs(part):
        (directory / "parts.elect").write_text(text)
        results.append(run_cli(command, "parts.elect", *options, cwd=directory))
    return results


@every_part
def test_check_uses_part(part, tmp_path):
    assert [result.returncode for result in run_on_both(part, tmp_path, "check", "--engine", "python")] == [0, 1]


@every_part
def test_bmc_uses_or_refuses_part(part, tmp_path):
    # bmc searches beyond every bound of the spec.
    expected = {"constants": [3, 3], "fairness": [2, 2], "bounds": [1, 1], "channel": [1, 1]}.get(part, [0, 1])
    results = run_on_both(part, tmp_path, "bmc", "--depth", "3", "--property", "claim")
    assert [result.returncode for result in results] == expected


@every_part
def test_explorer_uses_part(part):
    setups = [build_setup(Settings(name="parts.elect", text=text)) for text in write_specs(part)]
    assert [run_check(setup.protocol, setup.check, PYTHON).answer for setup in setups] == [
        Answer.HOLDS,
        Answer.VIOLATED,
    ]
    for setup in setups:
        shown = Settings(
            name="parts.elect",
            text=setup.protocol.source.text,
            within=format_sizes_field(setup.model, setup.protocol.faults),
        )
        assert build_setup(shown).model == setup.model


@every_part
@pytest.mark.parametrize("language", ["tla", "murphi"])
def test_export_uses_or_refuses_part(part, language):
    protocols = [api.parse(text) for text in write_specs(part)]
    if part == "constants" or (part, language) == ("founders", "murphi"):
        with pytest.raises(api.SpecError) as refused:
            api.export(protocols[0], language)
        assert refused.value.diagnostics[0].code == "E0701"
        return
    texts = ["\n".join(api.export(protocol, language).files.values()) for protocol in protocols]
    first, second = (
        [
            line
            for line in text.splitlines()
            if not line.startswith(("--", "\\*", "(*")) and protocol.source.sha256[:12] not in line
        ]
        for text, protocol in zip(texts, protocols, strict=True)
    )
    if part == "fairness":
        assert "claim" in texts[0] and not any("claim" in line for line in first)  # A comment says that it is left out.
    else:
        assert first != second


@pytest.mark.parametrize("options", [("--induction",), ("--nodes", "2"), ("--within", "3 nodes, 2 founders")])
def test_bmc_uses_founders_with_options(options, tmp_path):
    assert run_on_both("founders", tmp_path, "bmc", "--depth", "1", "--trace", "run.json", *options)[1].returncode == 1
    assert run_cli("replay", "parts.elect", "run.json", cwd=tmp_path).returncode == 0


def test_bmc_tries_every_choice_of_ordered_founders(tmp_path):
    (tmp_path / "ring.elect").write_text(
        "protocol ring\nprocess node ordered:\n    durable members: set of node = founders\n"
        "safety first_founds: forall m in members: m <= self\ncheck small: 2 nodes, 1 founders\n"
    )
    assert run_cli("bmc", "ring.elect", "--induction", cwd=tmp_path).returncode == 1


@pytest.mark.parametrize("name", [field.name for field in fields(Row) if field.compare])
def test_every_field_of_a_row_is_configured_and_formatted(name):
    texts = {
        "sizes": "4 nodes",
        "bounds": "3 nodes, term <= 1",
        "channel": "3 nodes, channel <= 1",
        "without": "3 nodes, without restart",
        "kept": "3 nodes, without loss",
        "founders": "3 nodes, 2 founders",
    }
    protocol = api.load("members")
    plain, row = (check_from(text, protocol, "row").rows[0] for text in ("3 nodes", texts[name]))
    assert configure_row(protocol, row, row.sizes[0]) != configure_row(protocol, plain, plain.sizes[0])
    assert format_restrictions(protocol, row) == texts[name].split(", ")[1:]


@pytest.mark.parametrize("command", ["graph", "export --to tla"])
def test_further_sizes_are_ignored_with_a_warning(command):
    first, both = (
        run_cli(*command.split(), "raft", "--within", f"{sizes} nodes, term <= 1") for sizes in ("1", "1, 2")
    )
    assert (both.returncode, both.stdout) == (0, first.stdout)
    assert both.stderr and not first.stderr


@pytest.mark.parametrize("part", ["3 founders", "without loss"])
def test_tune_names_the_part_of_within_that_it_ignores(part, capsys):
    assert parse_cluster_sizes(None, api.load("members"), f"5 nodes, {part}") == (5,)
    assert part in capsys.readouterr().err


@pytest.mark.parametrize(
    ("within", "options", "status"),
    [("", "", 1), (", without restart", "", 0), (", without restart", "--faults kill", 1)],
)
def test_simulate_injects_an_excluded_fault_only_on_request(within, options, status, tmp_path):
    (tmp_path / "boots.elect").write_text(
        "protocol boots\nprocess node:\n    durable starts: nat = 0\nfaults: restart\n"
        "on start: starts := starts + 1\nsafety once: starts < 2\n"
    )
    arguments = "--within", f"2 nodes{within}", "--runs", "3", "--jobs", "1", *options.split()
    result = run_cli("simulate", "boots.elect", *arguments, cwd=tmp_path)
    assert (result.returncode, "--within" in result.stderr) == (status, bool(options)), result.output


def test_simulate_uses_the_network_of_within():
    request = SimulateOptions("raft", within="3 nodes, without loss, without duplication, without reordering")
    world = build_world(api.load("raft"), request)
    assert (world.link.loss, world.link.duplication, world.link.in_order) == (0, 0, True)
    assert "partition" not in world.faults


def test_smaller_cluster_has_no_more_founders_than_nodes():
    protocol = api.parse(write_specs("founders")[0])
    (row,) = check_from("4 nodes, 3 founders", protocol, "row").rows
    assert founders_among(build_model(protocol, row, (2,), PYTHON).protocol, "node") == {0, 1}


def test_causes_leave_out_the_network_faults_that_the_check_excludes():
    protocol = api.parse(write_specs("network")[0])
    causes = find_minimal_faults(protocol, protocol.checks[0], PYTHON, "claim")
    assert (causes.possible, causes.smallest) == (("loss", "reordering"), ())


def test_bmc_names_the_founders_in_json(tmp_path):
    results = run_on_both("founders", tmp_path, "bmc", "--depth", "1", "--json")
    assert [json.loads(result.stdout)["founders"] for result in results] == [["node1", "node2"], ["node1"]]


def test_compare_tries_the_founders_of_every_row():
    protocol = api.parse(write_specs("founders")[0] + "check grown: 2 nodes, 1 founders\n")
    facts = check_after(None, protocol, protocol.checks[0].rows[0], 3, PYTHON)
    assert (find_answer(facts), find_safety(facts)) == (Answer.VIOLATED, None)
