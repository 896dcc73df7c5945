"""Warnings about valid specs. The diagnostics reference has an example of each."""

import pytest

from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

SPEC = """protocol p
process node:
    leads: bool = false
    timer election: 300 ms
message beat()
message ack()
on start:
    reset election
on timeout election:
    leads := true
    broadcast beat()
    reset election
on beat() from sender:
    send ack() to sender
leader if leads with token 1"""


@pytest.mark.parametrize(("clause", "warns"), [("", True), (", confirmed by ack from a quorum within election", False)])
def test_message_needs_no_handler_if_it_confirms_the_leader(clause, warns):
    _, warnings = check(Source("p.elect", f"{SPEC}{clause}\n"))
    assert ("W0602" in [warning.code for warning in warnings]) == warns
