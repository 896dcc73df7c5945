"""The table of settings and specs is true, also for pairs of settings."""

import itertools
import re

import pytest

from oneleader.codegen.python.in_memory import load_modules
from oneleader.runtime.configuration.reading import ConfigError, load_settings
from oneleader.runtime.configuration.schema import KEYS
from tests.paths import ROOT
from tests.runtime.cluster.runbook_support import HOST_NAMES, NUMBERED, follow, generate_files
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

PAGE = (ROOT / "docs" / "maintainers" / "nodes.md").read_text(encoding="utf-8")
HEADER, _, *ROWS = (
    [cell.strip() for cell in line.strip("|").split("|")]
    for line in PAGE.partition("### Settings by spec")[2].partition("\n#")[0].splitlines()
    if line.startswith("|")
)
TABLE = {
    spec: {key: row[column] for row in ROWS if " with " not in row[0] for key in re.findall("`(.+?)`", row[0])}
    for column, title in enumerate(HEADER)
    for spec in re.findall("`(.+?)`", title)
}


def list_examples(names):
    return {
        "cluster": "test",
        "node": names[0],
        "state": "state",
        "bootstrap": "disposable",
        "actions": [],
        "timers": {},
        "members": {name: f"127.0.0.1:{port}" for port, name in enumerate(names, 1)},
        "given": {"priority": {name: rank for rank, name in enumerate(names, 1)}},
        "listen": "127.0.0.1:4",
        "http": "127.0.0.1:5",
        "locks": "127.0.0.1:6",
        "longest-lease": "5 s",
        "tls": {"certificate": "a", "key": "b", "authority": "c"},
        "insecure": True,
        "trace": "trace",
        "exclusive": False,
        "cleanup": "1 s",
        "clock-drift": "2 %",
        "hints": False,
        "handover": "2 s",
        "tokens-above": 1000,
        "previous-spec": "0123456789ab",
        "founders": names,
        "wanted-members": names[:2],
        "coordination": "etcd://127.0.0.1:7",
        "lock": "orders",
    }


@pytest.mark.parametrize("spec", TABLE)
def test_pairs_of_settings_are_accepted_or_refused_as_listed(spec):
    cells = TABLE[spec]
    assert sorted(cells) == sorted(KEYS)
    refused = {key for key in cells if cells[key] == "Refused"}
    with load_modules(*generate_files(spec, None)) as modules:
        kinds = {kind: module.PROCESS for kind, module in modules.items()}

        def find_error(config):
            try:
                load_settings(config, kinds)
            except ConfigError as problem:
                return str(problem)
            return None

        for names in [("client1", "client2")] if spec == "lease" else [NUMBERED[:3], HOST_NAMES[:3]]:
            examples = list_examples(list(names))
            required = {key: examples[key] for key in cells if cells[key] == "Required" or key == "node"}
            errors = [find_error({other: required[other] for other in required.keys() - {key}}) for key in required]
            for pair in itertools.combinations(KEYS, 2):
                errors.append(find_error(required | {key: examples[key] for key in pair}))
                assert (errors[-1] is None) == refused.isdisjoint(pair), (pair, errors[-1])
            advised = {key for error in filter(None, errors) for key in re.findall(r"\b[Ss]et [`\[]?([a-z-]+)", error)}
            assert not advised & refused
            assert find_error(required | {"locks": examples["locks"], "tokens-above": 2**62})


def test_traces_of_changing_members_with_host_names_and_skipped_terms_are_valid(tmp_path_factory):
    traces = []

    async def procedure(hosts):
        hosts.config |= {"tokens-above": 1000, "trace": f"{hosts.directory}/{{node}}.ndjson"}
        leader, *_ = await hosts.found(HOST_NAMES[:3])
        assert await hosts.run("members", leader, "add", "spare", await hosts.prepare("spare")) == 0
        await hosts.settle()
        assert await hosts.run("move-leader", leader, "spare") == 0
        traces.extend(hosts.directory.glob("*.ndjson"))

    follow(procedure, tmp_path_factory, "production_members")
    done = run_cli("validate-trace", "production_members", *traces)
    assert done.returncode == 0, done.stdout + done.stderr
