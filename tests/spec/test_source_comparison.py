"""A built-in spec that is named after a real system says whether it was compared with that system's source."""

import re

import pytest

from oneleader.spec.builtin import list_builtin_specs, read_description
from tests.paths import ROOT

SYSTEMS = re.compile(
    r"akka|chubby|client.go|consul|curator|etcd|hashicorp|kazoo|kubernetes|mongodb|nats|patroni|redis|redlock|sentinel"
    r"|shedlock|valkey|zookeeper",
    re.IGNORECASE,
)
STATEMENT = re.compile(r"^# (Compared|Not compared) with the source: (.+(?:\n# .+)*)", re.MULTILINE)
VERSION = re.compile(r"\d+\.\d+\.\d+|commits? [0-9a-f]{8}|as of \w+ \d{4}")
SPECS = list_builtin_specs()
TABLE = (ROOT / "spec" / "protocols" / "README.md").read_text(encoding="utf-8")
BASED_ON = dict(re.findall(r"^\| \[(\w+)\]\S+ \| (.+) \| .+ \|$", TABLE, re.MULTILINE))


@pytest.mark.parametrize("name", SPECS)
def test_spec_of_a_real_system_says_whether_it_was_compared(name: str) -> None:
    header = SPECS[name].read_text(encoding="utf-8").partition("\nprotocol ")[0]
    statements = STATEMENT.findall(header)
    if SYSTEMS.search(f"{name} {read_description(SPECS[name])} {BASED_ON.get(name, '')}"):
        assert len(statements) == 1
    for verdict, details in statements:
        assert verdict == "Not compared" or VERSION.search(details), "a comparison names the version"
