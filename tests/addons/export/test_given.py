"""The TLA+ and Murphi exports reject `given` constants by name."""

import pytest

from oneleader.addons.export.instance import InexpressibleError
from oneleader.addons.export.murphi.program import export_murphi
from oneleader.addons.export.tla.module import export_tla
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.spec.analysis.upgrade import compare_for_upgrade
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

TEXT = """protocol p
process node:
    given rank: distinct int 1..2
    leads: bool = false
action stand if rank == 1: leads := true
leader if leads with token 1
check small: 2 nodes
"""


def test_exporters_reject_given_constants() -> None:
    protocol = check(Source("p", TEXT))[0]
    model = build_models(protocol, protocol.checks[0], Options())[0]
    for export in (export_tla, export_murphi):
        with pytest.raises(InexpressibleError, match="`rank` cannot be exported"):
            export(model)


def test_generator_rejects_given_constants_in_an_upgrade_to_founders() -> None:
    members = TEXT.replace("given rank: distinct int 1..2", "durable members: set of node = founders")
    old, new = (check(Source("p", text))[0] for text in (TEXT, members.replace("rank == 1", "self in members")))
    with pytest.raises(UnsupportedConstructError, match="`rank`"):
        generate_package(new, follows=(compare_for_upgrade(old, new, talk=False), False))
