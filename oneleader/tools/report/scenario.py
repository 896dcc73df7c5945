"""Find a short run with an election and a failover, and lay it out as a sequence chart.

The search is breadth-first over rounds of the reference semantics. In a round, one process acts or time passes, and
then all messages arrive in the order in which they were sent. Its budget counts steps, so the result is reproducible.
"""

from __future__ import annotations

from collections import deque
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import groupby, pairwise
from typing import NamedTuple

from msgspec.structs import replace as replace_fields

from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model, Name, Packet, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    CandidateStep,
    get_leader_token,
    iter_candidate_steps,
    iter_deliveries,
    process_state,
    take_initial_step,
)
from oneleader.modelcheck.traces.step_text import describe_packet
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Fault, FaultKind, OnAction, ProcessKind, Protocol
from oneleader.tools.explorer.frames import find_role_variable
from oneleader.tools.given import format_given
from oneleader.tools.report.model import ChartRow, ScenarioSection, Statement, state
from oneleader.tools.report.phrases import describe_sizes, is_token_a_term, quote_names
from oneleader.tools.report.subject import Subject

NODE_COUNT = 3
MAX_STEPS = 6_000
"""The number of steps that the search for a leader may evaluate."""
MAX_STEPS_PER_ROUND = 60
MAX_ROWS, MAX_COLUMNS = 40, 5
"""A larger chart would not fit on a page."""
LOCAL_STEPS = (StepKind.TIMEOUT, StepKind.ACTION, StepKind.INPUT)
RoleFinder = Callable[[Protocol, ProcessKind], str | None]


class _Run(NamedTuple):
    """The steps so far, the state after them, and the messages that have not arrived, oldest first."""

    steps: tuple[Successor, ...]
    state: State
    pending: tuple[Packet, ...]

    def extend(self, successor: Successor, pending: tuple[Packet, ...] | None = None) -> _Run:
        assert successor.state is not None
        pending = self.pending if pending is None else pending
        return _Run((*self.steps, successor), successor.state, (*pending, *successor.sent))


def build_scenario_section(subject: Subject) -> ScenarioSection | None:
    """Return the chart, or None if the spec has no leader. It has the subject's constants, and only its actions."""
    if subject.protocol.leader is None:
        return None
    idle = subject.idle_actions
    handlers = (h for h in subject.protocol.handlers if not (isinstance(h.event, OnAction) and h.event.name in idle))
    protocol = replace(subject.protocol, handlers=tuple(handlers))
    model = _build_own_model(protocol, subject)
    section = draw_chart(protocol, model)
    caption = section.caption
    if model is not None and model.given:
        kind = "chart.own_constants" if subject.given else "chart.example_constants"
        caption = state(kind, caption=caption, values=format_given(model.given))
    if idle:
        caption = state("chart.idle_actions", caption=caption, names=quote_names(idle))
    return replace_fields(section, caption=caption)


def _build_own_model(protocol: Protocol, subject: Subject) -> Model | None:
    """Return a model of the author's cluster. A smaller one stands in for it only if it has no constants."""
    cluster = subject.cluster
    if cluster is None or not (cluster.given or 2 <= sum(cluster.counts) <= MAX_COLUMNS):
        small = build_small_model(protocol)
        cluster = next((other for other in subject.list_clusters() if small and other.sizes == small.sizes), None)
        if cluster is None or not cluster.given:
            return small
    with suppress(SpecError):
        options = Options(faults=(Fault(FaultKind.CRASH),), given=cluster.given)
        model = build_model(protocol, replace(subject.row, founders=None), cluster.counts, options)
        return replace(model, given=cluster.given)
    return None


def draw_chart(protocol: Protocol, model: Model | None, find_role: RoleFinder = find_role_variable) -> ScenarioSection:
    """Return the chart for a model. It shows only as much as a short run can."""
    runs = [] if model is None else list(_find_runs(model))
    for kind, run in reversed([*zip(("chart.election", "chart.failover"), runs, strict=False)]):
        assert model is not None
        if 0 < len(rows := _lay_out(model, run, find_role)) <= MAX_ROWS:
            return ScenarioSection(
                caption=state(kind, sizes=describe_sizes(protocol, [model.sizes])),
                processes=tuple(map(str, _list_names(model))),
                rows=rows,
            )
    return ScenarioSection(caption=state("chart.missing"), processes=(), rows=())


def build_small_model(protocol: Protocol) -> Model | None:
    """Return a model in which a leader can crash, with three nodes or else the smallest checked size that has two."""
    assert protocol.leader is not None
    index = [kind.name for kind in protocol.kinds].index(protocol.leader.kind)
    rows = [row for check in protocol.checks for row in check.rows]
    choices = sorted(((row, sizes) for row in rows for sizes in row.sizes), key=lambda choice: choice[1])
    choices.sort(key=lambda choice: choice[1][index] < 2)
    if len(protocol.kinds) == 1:
        choices.insert(0, (rows[0], (NODE_COUNT,)))
    for row, sizes in choices:
        try:
            return build_model(protocol, replace(row, founders=None), sizes, Options(faults=(Fault(FaultKind.CRASH),)))
        except SpecError:
            continue
    return None


def _list_names(model: Model) -> list[Name]:
    return [name for names in model.names for name in names]


def _list_leaders(model: Model, current: State) -> list[Name]:
    return [name for name in _list_names(model) if get_leader_token(model, current, name) is not None]


# The search ----------------------------------------------------------------------------------------------------------


def _find_runs(model: Model) -> Iterator[_Run]:
    """Yield a run that elects a leader, and then its extension in which that leader crashes and another takes over."""
    start = take_initial_step(model)
    if start.state is None or (elected := _find_leader(model, _Run((start,), start.state, start.sent))) is None:
        return
    yield elected
    leader = _list_leaders(model, elected.state)[0]
    crash = next(offer for offer in _list_offers(model, elected, StepKind.CRASH) if offer.step.process == leader)
    if (replaced := _find_leader(model, elected.extend(crash.taken()))) is not None:
        yield replaced


def _find_leader(model: Model, start: _Run) -> _Run | None:
    """Extend a run by as few rounds as possible until a process leads."""
    first = _deliver_all(model, start)
    if _list_leaders(model, first.state):
        return first
    queue, seen, budget = deque([first]), {first.state.processes}, MAX_STEPS
    while queue and budget > 0:
        run = queue.popleft()
        for extended in _iter_rounds(model, run):
            if _list_leaders(model, extended.state):
                return extended
            budget -= len(extended.steps) - len(run.steps)
            if extended.state.processes not in seen:
                seen.add(extended.state.processes)
                queue.append(extended)
    return None


def _iter_rounds(model: Model, run: _Run) -> Iterator[_Run]:
    for kind in LOCAL_STEPS:
        for offer in _list_offers(model, run, kind):
            if (successor := offer.taken()).state not in (None, run.state):
                yield _deliver_all(model, run.extend(successor))
    if (later := _wait_for_timer(model, run)) is not run:
        yield later


def _list_offers(model: Model, run: _Run, kind: StepKind) -> list[CandidateStep]:
    return [offer for offer in iter_candidate_steps(model, run.state) if offer.step.kind is kind]


def _wait_for_timer(model: Model, run: _Run) -> _Run:
    """Let time pass until another timer can fire, or one has to."""
    ready = len(_list_offers(model, run, StepKind.TIMEOUT))
    for _ in range(MAX_STEPS_PER_ROUND):
        ticks = _list_offers(model, run, StepKind.TICK)
        if not ticks or len(_list_offers(model, run, StepKind.TIMEOUT)) > ready:
            break
        if (successor := ticks[0].taken()).state == run.state:
            break
        run = run.extend(successor)
    return run


def _deliver_all(model: Model, run: _Run) -> _Run:
    def identify(packet: Packet) -> tuple[Name, Name, str]:
        return packet.sender, packet.receiver, describe_packet(model, packet)  # This ignores the age of a message.

    for _ in range(MAX_STEPS_PER_ROUND):
        pending = [*map(identify, run.pending)]
        offers = [
            (pending.index(key), offer)
            for offer in iter_deliveries(model, run.state)
            if offer.step.kind is StepKind.DELIVER and offer.step.packet is not None
            if (key := identify(offer.step.packet)) in pending
        ]
        if not offers:
            break
        index, offer = min(offers, key=lambda entry: entry[0])
        if (successor := offer.taken()).state is None:
            break
        run = run.extend(successor, (*run.pending[:index], *run.pending[index + 1 :]))
    return run


# The chart -----------------------------------------------------------------------------------------------------------


def _lay_out(model: Model, run: _Run, find_role: RoleFinder) -> tuple[ChartRow, ...]:
    """Return a row for each step, but only one for a whole broadcast or for consecutive ticks."""
    rows: list[ChartRow] = []
    for is_time, group in groupby(pairwise(run.steps), lambda pair: pair[1].step.kind is StepKind.TICK):
        steps = [_describe_step(model, previous, successor, find_role) for previous, successor in group]
        if is_time:
            assert model.protocol.timing is not None
            rows.append(replace_fields(steps[-1], label=show_duration(model.protocol.timing.tick * len(steps))))
            continue
        for row in steps:
            if rows and (rows[-1].kind, rows[-1].label, rows[-1].source) == ("message", row.label, row.source):
                last = rows.pop()
                row = replace_fields(
                    row,
                    targets=last.targets + row.targets,
                    notes=last.notes + row.notes,
                    ignoring=last.ignoring + row.ignoring,
                )
            rows.append(row)
    return tuple(rows)


def _describe_step(model: Model, previous: Successor, successor: Successor, find_role: RoleFinder) -> ChartRow:
    assert previous.state is not None
    assert successor.state is not None
    names, step, actor = _list_names(model), successor.step, successor.step.process
    leaders = tuple(map(names.index, _list_leaders(model, successor.state)))
    row = ChartRow(kind="time", label="", source=0, targets=(), notes=(), leaders=leaders)
    if actor is None:
        return row
    column = names.index(actor)
    if step.kind is StepKind.CRASH:
        return replace_fields(row, kind="crash", source=column, notes=(state("chart.crashes", name=str(actor)),))
    row = replace_fields(row, notes=tuple(_describe_change(model, actor, previous.state, successor.state, find_role)))
    if step.packet is None:
        return replace_fields(row, kind="local", label=f"{step.kind.value} {step.name}", source=column)
    return replace_fields(
        row,
        kind="message",
        label=describe_packet(model, step.packet),
        source=names.index(step.packet.sender),
        targets=(column,),
        ignoring=() if successor.taken else (column,),
    )


def _describe_change(
    model: Model, name: Name, before: State, after: State, find_role: RoleFinder
) -> Iterator[Statement]:
    """Yield that a process has become leader, or else its new role."""
    token = get_leader_token(model, after, name)
    if token is not None and get_leader_token(model, before, name) is None:
        kind = "chart.leads_term" if is_token_a_term(model.protocol) else "chart.leads"
        yield state(kind, name=str(name), token=token)
        return
    values = zip(process_state(model, before, name).values, process_state(model, after, name).values, strict=True)
    for variable, (old, new) in zip(model.kinds[name.kind].variables, values, strict=True):
        if old != new and variable.name == find_role(model.protocol, model.kinds[name.kind]):
            yield state("chart.becomes", name=str(name), value=str(new))
