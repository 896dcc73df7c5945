"""A brief check of a spec that warns about problems before nodes are generated from it."""

from __future__ import annotations

import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path

from oneleader.modelcheck.base.outcome import Limits
from oneleader.modelcheck.render.violation import format_violation
from oneleader.modelcheck.search.checks import Options, describe_sizes, run_check
from oneleader.modelcheck.search.engines import EngineUnavailableError
from oneleader.modelcheck.search.verdict import Answer
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import CHECKED_BY_EXPLORATION, Protocol

SECONDS = 5.0
"""The time limit for model checking the smallest size of the spec's first check."""

HEARTBEATS = 'add heartbeats and confirm leadership by their replies (see "Heartbeats" in docs/reference/language.md)'
LEASE = "use `until` to end leadership when the lease expires (see docs/explanation/leases.md)"


def print_warnings(protocol: Protocol, spec: Path | str) -> None:
    """Print the warnings about a spec. They do not stop generation, because a user may want to run a broken spec."""
    for warning in iter_warnings(protocol, spec):
        print(f"oneleader: warning: {warning}", file=sys.stderr)


def iter_warnings(protocol: Protocol, spec: Path | str) -> Iterator[str]:
    """Yield warnings about a protocol. `spec` is the argument that named it on the command line."""
    if (violation := _find_quick_violation(protocol)) is not None:
        yield f"{protocol.name} is violated ({violation}); run `oneleader check {spec}` for details"
    leader = protocol.leader
    if leader is not None and leader.confirmed_by is None and leader.until is None:
        yield (
            f"a partitioned leader of {protocol.name} may keep acting as leader, because the `leader` "
            "declaration has neither `confirmed by` nor `until`; "
            f"{LEASE if len(protocol.kinds) > 1 else HEARTBEATS}"
        )


def _find_quick_violation(protocol: Protocol) -> str | None:
    """Describe a safety violation at the smallest size of the first check, or return None if none is found in time."""
    if not protocol.checks:
        return None
    first = protocol.checks[0]
    row = first.rows[0]
    properties = tuple(claim for claim in protocol.properties if claim.kind in CHECKED_BY_EXPLORATION)
    smallest = replace(first, rows=(replace(row, sizes=(min(row.sizes, key=sum),)),))
    try:
        verdict = run_check(replace(protocol, properties=properties), smallest, Options(limits=Limits(seconds=SECONDS)))
    except (SpecError, EngineUnavailableError):
        return None
    if any(exploration.is_interrupted for exploration in verdict.explorations):
        raise KeyboardInterrupt  # the search caught the original interrupt
    violated = [exploration for exploration in verdict.explorations if exploration.answer is Answer.VIOLATED]
    if not violated:
        return None
    return format_violation(f"{describe_sizes(violated[0].model)}: {violated[0].reason}")
