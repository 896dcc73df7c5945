"""The line about random walks names the faults that they lacked."""

import pytest

from oneleader import api
from oneleader.modelcheck.render.interim import describe_walks
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import Options

SPEC = """protocol p
network: loss
faults: restart
process node:
    ok: bool = true
safety always: ok
safety while_up without restart: ok
check c: 2 nodes{}
"""


@pytest.mark.parametrize("restriction", ["", ", without restart", ", without loss"])
def test_walks_name_the_faults_that_their_check_excludes(restriction):
    protocol = api.parse(SPEC.format(restriction))
    (line,) = describe_walks(build_models(protocol, protocol.checks[0], Options()), ())
    assert line.partition(":")[0] == f"2 nodes, channel <= 2{restriction}"
