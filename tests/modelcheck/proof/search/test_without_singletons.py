"""A type of which every check has one process is proved for any number only if the invariant allows that."""

import pytest

from oneleader import api
from oneleader.modelcheck.evidence.table import Mark

pytestmark = pytest.mark.slow

LOCK = """protocol lock

process client:
    holds: bool = false

process server:
    granted: bool = false

message ask() from client to server
message grant() from server to client

network: loss, reordering, duplication

on start at client:
    broadcast ask()

on ask() from c if not granted:
    granted := true
    send grant() to c

on grant() from s:
    holds := true

safety claim: CLAIM

check quick: 2 clients, 1 server
"""


@pytest.mark.parametrize(
    ("claim", "servers"),
    [
        ("forall c in client: c.holds implies exists s in server: s.granted", "any number of servers"),
        ("forall c, d in client: c.holds and d.holds implies c == d", "1 server"),
    ],
)
def test_verdict_and_table_have_the_number_that_is_proved(claim, servers):
    result = api.prove(api.parse(LOCK.replace("CLAIM", claim)), sizes=(2, "any"), use_stored=False, jobs=1)
    assert result.summarize()[-1] == f"lock: proved the safety properties for any number of clients, {servers}"
    cell = result.table.get_cell("claim", (None, None))
    assert (cell is not None and cell.mark is Mark.PROVED) == (servers != "1 server")


def test_property_that_excludes_a_fault_counts_too():
    general = "forall c in client: c.holds implies exists s in server: s.granted"
    single = "safety single without restart: forall c, d in client: c.holds and d.holds implies c == d"
    text = LOCK.replace("CLAIM", f"{general}\n{single}\nfaults: restart").replace(
        "granted: bool", "durable granted: bool"
    )
    result = api.prove(api.parse(text), sizes=("any",), use_stored=False, jobs=1)
    assert result.proof.proved
    assert result.proof.wider is None
