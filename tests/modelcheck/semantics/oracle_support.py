"""Specs and helpers that `test_oracle.py` shares with other test modules."""

from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from
from oneleader.spec.typechecking.typecheck import check
from tests.paths import ROOT

ORACLE = ROOT / "tests" / "oracles" / "raft_election.elect"


def protocol(*changes: tuple[str, str]) -> Protocol:
    text = ORACLE.read_text(encoding="utf-8")
    for old, new in changes:
        assert text.count(old) == 1
        text = text.replace(old, new)
    return check(Source("raft_election.elect", text))[0]


def model(nodes: int, terms: int, *changes: tuple[str, str]) -> Model:
    spec = protocol(*changes)
    return build_models(spec, check_from(f"{nodes} nodes, term <= {terms}", spec, "test"), Options())[0]
