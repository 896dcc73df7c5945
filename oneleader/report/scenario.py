"""Lay out an example run as a sequence chart."""

from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import replace
from itertools import groupby, pairwise

from msgspec.structs import replace as replace_fields

from oneleader.given_values import format_given
from oneleader.modelcheck.render.claims import is_token_a_term
from oneleader.modelcheck.search.models import build_model
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.semantics.model import Model, Name, State, StepKind, Successor
from oneleader.modelcheck.semantics.reference import (
    get_leader_token,
    process_state,
)
from oneleader.modelcheck.traces.step_text import describe_packet, describe_step
from oneleader.report.example_runs import Purpose, Run, find_goal, find_runs, list_leaders, list_names
from oneleader.report.model import ChartRow, ScenarioSection, Statement, state
from oneleader.report.phrases import describe_sizes, quote_names
from oneleader.report.subject import Subject
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.formatting.show import show_duration
from oneleader.spec.protocol import Fault, FaultKind, OnAction, ProcessKind, Protocol
from oneleader.spec.traversal import find_reads
from oneleader.spec.types import BoolType, EnumType, IntType, NatType
from oneleader.tools.explorer.frames import find_role_variable

NODE_COUNT = 3
MAX_ROWS, MAX_ROWS_WITH_DATA, MAX_COLUMNS = 40, 60, 5
"""A larger chart would not fit on a page."""
type RoleFinder = Callable[[Protocol, ProcessKind], str | None]


def build_scenario_section(subject: Subject, purpose: Purpose | None = None) -> ScenarioSection | None:
    """Return the chart, or None if the spec has no leader. It has the subject's constants, and only its actions."""
    if subject.protocol.leader is None:
        return None
    idle = subject.idle_actions
    handlers = (h for h in subject.protocol.handlers if not (isinstance(h.event, OnAction) and h.event.name in idle))
    protocol = replace(subject.protocol, handlers=tuple(handlers))
    model = _build_own_model(protocol, subject)
    has_purpose = purpose is not None and (purpose.goal is not None or bool(purpose.inputs))
    section = (
        _draw_purpose(protocol, model, purpose) if model and purpose and has_purpose else draw_chart(protocol, model)
    )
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
    runs = [] if model is None else list(find_runs(model))
    for kind, run in reversed([*zip(("chart.election", "chart.failover"), runs, strict=False)]):
        assert model is not None
        if 0 < len(rows := _lay_out(model, run, find_role)) <= MAX_ROWS:
            return ScenarioSection(
                caption=state(kind, sizes=describe_sizes(protocol, [model.sizes])),
                processes=tuple(map(str, list_names(model))),
                rows=rows,
            )
    return ScenarioSection(caption=state("chart.missing"), processes=(), rows=())


def _draw_purpose(protocol: Protocol, model: Model, purpose: Purpose) -> ScenarioSection:
    """Return a chart that reaches the author's goal, or else a failover after the author's inputs."""
    goal, sizes = purpose.goal, describe_sizes(protocol, [model.sizes])

    def draw(run: Run | None, caption: Statement) -> ScenarioSection | None:
        rows = () if run is None else _lay_out(model, run, find_role_variable, has_data=True)
        section = ScenarioSection(caption=caption, processes=tuple(map(str, list_names(model))), rows=rows)
        return section if 0 < len(rows) <= MAX_ROWS_WITH_DATA else None

    if goal is not None and (chart := draw(find_goal(model, goal), state("chart.goal", sizes=sizes, name=goal.name))):
        return chart
    runs = reversed([*zip(("chart.election", "chart.failover"), find_runs(model, purpose.inputs), strict=False)])
    charts = (draw(run, state(kind, sizes=sizes)) for kind, run in runs)
    chart = next(filter(None, charts), None) or draw_chart(protocol, model)
    if goal is None:
        return chart
    return replace_fields(chart, caption=state("chart.missed_goal", caption=chart.caption, name=goal.name))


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


def _lay_out(model: Model, run: Run, find_role: RoleFinder, *, has_data: bool = False) -> tuple[ChartRow, ...]:
    """Return a row for each step, but only one for a whole broadcast or for consecutive ticks."""
    rows: list[ChartRow] = []
    for is_time, group in groupby(pairwise(run.steps), lambda pair: pair[1].step.kind is StepKind.TICK):
        pairs = list(group)
        steps = [_describe_step(model, *pair, find_role) for pair in pairs]
        if has_data:
            steps = [_add_data(model, *pair, row) for pair, row in zip(pairs, steps, strict=True)]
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
    names, step, actor = list_names(model), successor.step, successor.step.process
    leaders = tuple(map(names.index, list_leaders(model, successor.state)))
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


def _add_data(model: Model, previous: Successor, successor: Successor, row: ChartRow) -> ChartRow:
    """Add the arguments of an input, and the new values of the outputs that are single plain values."""
    actor, step = successor.step.process, successor.step
    if actor is None or previous.state is None or successor.state is None or step.kind is StepKind.CRASH:
        return row
    if step.kind is StepKind.INPUT:
        row = replace_fields(row, label=describe_step(model, step).partition(": ")[2])
    before, after = (process_state(model, item, actor).values for item in (previous.state, successor.state))
    election = find_reads(model.protocol, model.protocol.leader)
    notes = (
        state(
            "chart.output",
            name=str(actor),
            variable=variable.name,
            value=str(new).lower() if isinstance(new, bool) else str(new),
        )
        for variable, old, new in zip(model.kinds[actor.kind].variables, before, after, strict=True)
        if variable.output and old != new and isinstance(variable.type, BoolType | EnumType | IntType | NatType)
        if (actor.kind, variable.name) not in election
    )
    return replace_fields(row, notes=(*row.notes, *notes))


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
