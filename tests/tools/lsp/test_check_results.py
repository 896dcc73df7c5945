"""What a check found stands where it belongs."""

import msgspec
import pytest

from oneleader import api
from oneleader.modelcheck.render.verdict_schema import VerdictFile
from oneleader.tools.lsp.check_results import extract_findings
from oneleader.tools.lsp.document import read

pytestmark = pytest.mark.slow

SPEC = """\
protocol switch

process node:
    on_now: bool = false
    level: int 0..2 = 0

action press if not on_now:
    on_now := true

leader if on_now with token 1, elected by {n in node if n.on_now}

reachable somebody_presses: exists n in node: n.on_now
check quick: 1 node
"""


def list_marked_diagnostics(text: str) -> list[tuple[str, str]]:
    """Return the marked parts of the text, each with the first line of its diagnostic."""
    document = api.check(api.parse(text, "/somewhere/else.elect"), jobs=1).to_json()
    reading = read(text)
    told = extract_findings([msgspec.convert(document, VerdictFile)], reading)
    return [(reading.names.text(one.span), one.message) for one in told]


def test_passing_check_gives_no_diagnostics() -> None:
    assert list_marked_diagnostics(SPEC) == []


@pytest.mark.parametrize(
    ("old", "new", "place", "said"),
    [
        ("reachable", "safety never: not on_now\nreachable", "never", "1 node: `never` is violated after 1 step"),
        ("on_now := true", "level := level + 3", "level := level + 3", "`failure` is violated after 1 step"),
        ("if not on_now:", "if on_now:", "action press if on_now:", "this code never runs within the bounds"),
        ("n.on_now\ncheck", "n.level == 2\ncheck", "somebody_presses", "is never reached within the bounds"),
        ("reachable", "define quorum(s: set of node): size(s) >= 0\nreachable", "quorum", "`quorums_intersect`"),
        (
            "{n in node if n.on_now}",
            "{n in node if n.level > 0}",
            "{n in node if n.level > 0}",
            "`leader_holds_quorum`",
        ),
        ("check", "recovers off: not on_now\ncheck", "off", "`off` is violated"),
    ],
)
def test_violation_is_reported_at_its_location(old: str, new: str, place: str, said: str) -> None:
    told = list_marked_diagnostics(SPEC.replace(old, new, 1))
    assert told
    assert told[0][0].startswith(place)
    assert said in told[0][1]
    assert "/somewhere" not in told[0][1]


def test_split_brain_is_reported_at_leader_declaration() -> None:
    told = list_marked_diagnostics(
        SPEC.replace(", elected by {n in node if n.on_now}", "").replace("1 node", "2 nodes")
    )
    assert told[0][0] == "leader if on_now with token 1"
    assert told[0][1].startswith("2 nodes: `one_leader_per_token` is violated after 2 steps\n")
