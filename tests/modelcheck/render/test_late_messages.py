"""The output of a check of a spec whose messages take time."""

from oneleader.modelcheck.render.report import report
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.traces.describe import describe_trace
from oneleader.spec.source import Source
from oneleader.spec.typechecking.typecheck import check

TEXT = """protocol p
process node:
    ready: bool = false
    done: bool = false
    timer warm: 2 s
message hello()
timed: tick 1 s, delay 3 s
network: loss
faults: restart
on start:
    broadcast hello()
    reset warm
on timeout warm: ready := true
on hello() from n if ready: done := true
leader if false with token 1
safety nobody: not done
safety nobody_else without restart: not done
check a: 2 nodes
"""


def verdict():
    protocol = check(Source("p.elect", TEXT))[0]
    return run_check(protocol, protocol.checks[0], Options())


def test_delivery_is_matched_to_send_by_message_age() -> None:
    (found,) = verdict().explorations
    assert found.trace is not None
    (arrives,) = (
        scene for scene in describe_trace(found.trace).scenes if scene.title.startswith("node") and scene.arrow
    )
    assert arrives.sent_in == 0


def test_skipped_property_is_reported_as_undecided() -> None:
    """It would have been explored apart, without the fault."""
    said = " ".join(report(verdict()).split())
    assert "safety nobody_else not decided, assuming no restart" in said


def test_counting_from_unarmed_timer_is_explained() -> None:
    text = TEXT.replace("    timer warm: 2 s\n", "    timer warm: 2 s\n    timer other: 2 s\n")
    protocol = check(Source("p.elect", text.replace("ready := true", "reset warm since other")))[0]
    (found, *_) = run_check(protocol, protocol.checks[0], Options()).explorations
    assert found.trace is not None and found.trace.violation is not None
    assert "cannot count from `other`, because it is not armed" in found.trace.violation.clauses
