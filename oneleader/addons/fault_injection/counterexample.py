"""Model check the client-go spec with a program's durations, and turn its split-brain trace into a write order."""

from collections.abc import Sequence

from oneleader.addons.fault_injection.activity import Judgement
from oneleader.addons.fault_injection.write_order import Turn
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.modelcheck.semantics.model import StepKind
from oneleader.modelcheck.traces.trace import Trace
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import Source
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_timing
from oneleader.spec.typechecking.typecheck import check

SPEC = "client_go"
BEGINS_LATE = "begins_with_the_newest"
CLAIM = f"""
step {BEGINS_LATE} at client:
    next(working) implies working or forall d in client: d.working implies d.token <= next(token)
"""
"""The property that a client never starts working with an older token than an active one.

A violation lasts until the older leader notices. That excludes momentary overlaps, which no real program could be made
to show.
"""
BOUNDS = "2 clients, 1 api_server, version <= 2, channel <= 1"
MAX_RENEWALS_PER_LEASE = 10
"""The maximum number of renewal attempts per lease. More would slow the search without changing the result."""
SEARCH_SECONDS = 60.0


def find_split_brain_order(lease: float, between: float, latest: float) -> tuple[Turn, ...] | None:
    """Return the write order of a split-brain run: empty if there is none, and None if the search timed out.

    `between` is the renewal interval and `latest` the maximum request duration, in seconds. As with client-go's
    defaults, a leader that cannot renew steps down after two thirds of its lease.
    """
    protocol, _ = check(Source(SPEC, list_builtin_specs()[SPEC].read_text(encoding="utf-8") + CLAIM))
    tick = round(1000 * max(between, lease / MAX_RENEWALS_PER_LEASE))
    length = round(1000 * lease)
    words = [f"tick {tick} ms", f"delay {min(length + 3 * tick, round(1000 * latest))} ms", f"lease {length} ms"]
    words += [f"deadline {length * 2 // 3} ms", f"shutdown {tick} ms", f"between {tick} ms", f"again {tick} ms"]
    options = Options(
        limits=Limits(seconds=SEARCH_SECONDS),
        faults=parse_faults("none", protocol, "try"),
        only=frozenset({BEGINS_LATE}),
        timing=parse_timing(", ".join(words), protocol, "try"),
    )
    (exploration, *_) = run_check(protocol, check_from(BOUNDS, protocol, "try"), options).explorations
    raise_if_interrupted(exploration)
    if exploration.trace is not None:
        return extract_turns(exploration.trace)
    return () if exploration.answer is Answer.HOLDS else None


def extract_turns(trace: Trace) -> tuple[Turn, ...]:
    """Extract the successful writes and their replies. Reads and lost or rejected writes get no turn."""
    order: list[Turn] = []
    version = 0
    for step in (successor.step for successor in trace.steps):
        if step.kind is not StepKind.DELIVER or step.packet is None:
            continue
        if step.packet.message == "update" and step.packet.arguments[0] == version:
            version += 1
            order.append(Turn(step.packet.sender.number + 1, answered=False))
        elif step.packet.message == "updated":
            order.append(Turn(step.packet.receiver.number + 1, answered=True))
    return tuple(order)


def explain_cause(turns: Sequence[Turn], judgement: Judgement, answered: float) -> str:
    """Explain the replayed run. The copy that receives the last reply is deposed and should not start working."""
    late = turns[-1].copy
    newer = next(turn.copy for turn in reversed(turns) if turn.copy != late)
    explanation = f"copy-{late} received its reply only after copy-{newer} had taken over the lease"
    works = any(span.copy == late and span.last.after >= answered for span in judgement.spans)
    return f"{explanation}, but it started working anyway" if judgement.split_brain and works else explanation
