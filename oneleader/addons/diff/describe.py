"""Explain a run that only one protocol has by describing what the other does instead."""

from collections.abc import Iterator
from dataclasses import replace

from oneleader.addons.diff.result import DivergentRun
from oneleader.addons.diff.trace_inclusion import build_initial_event
from oneleader.modelcheck.semantics.properties import iter_leaders
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import describe_sends
from oneleader.modelcheck.traces.trace import Explanation, Trace


def explain_divergence(run: DivergentRun, subject: str, other: str) -> Trace | None:
    """Return the run's trace with an explanation, or None if it was not reconstructed.

    `subject` and `other` are the names to use for the two protocols.
    """
    trace = run.trace
    if trace is None or run.events is None:
        return None
    if not run.events:
        begins = f"{other} starts differently: it sends other messages, or has another leader"
        return replace(trace, shows=Explanation(f"only {subject} has this initial state", begins))
    text = f"{other} behaves the same until step {len(trace)}, where the same event has this effect instead:"
    return replace(trace, shows=Explanation(f"only {subject} has this run", text, tuple(_describe_alternative(run))))


def _describe_alternative(run: DivergentRun) -> Iterator[str]:
    assert run.events
    model, successor = run.problem.other, run.events[-1].other
    if successor is None:
        yield "time cannot advance, because a timer must fire first"
        return
    if successor.failure is not None:
        yield f"runtime error: {successor.failure.reason}"
        return
    both = run.events[-2].both if len(run.events) > 1 else build_initial_event(run.problem).both
    assert both is not None and successor.state is not None
    yield (
        ", ".join((*describe_changes(model, both.other, successor.state), *describe_sends(model, successor.sent)))
        or "no change of state, and no message sent"
    )
    was, now = dict(iter_leaders(model, both.other)), dict(iter_leaders(model, successor.state))
    yield from (f"{name} leads with token {token}" for name, token in now.items() if was.get(name) != token)
