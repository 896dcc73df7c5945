"""Keep a full link from deciding the safety of a timed spec.

Time waits for a due step, and that step waits while its link is full. The link's messages then arrive earlier than
they must. If they can neither arrive nor be lost, as during a partition of a reliable network, time stops.

A check that states no `channel` is therefore searched again with the longest links. If the network loses no messages
and a link is still full, the result has that capacity as a condition. It is unknown if the link can also stop time and
the user has not chosen the bound.
"""

from contextlib import suppress
from dataclasses import replace

from oneleader.modelcheck.base import budgets
from oneleader.modelcheck.base.run import STOP_ERRORS
from oneleader.modelcheck.evidence.outcome import Status
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.model_preparation import is_channel_bound
from oneleader.modelcheck.search.answers import describe_stop
from oneleader.modelcheck.search.combine import build_verdict
from oneleader.modelcheck.search.models import DEFAULT_CHANNEL, describe_sizes
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.safety.exploration import search_safety
from oneleader.modelcheck.search.verdict import Exploration, Result, Verdict
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.properties import list_checked_properties
from oneleader.spec.protocol import Broadcast, Check, FaultKind, OnMessage, OnTimeout, Send
from oneleader.spec.traversal import walk_with_callees
from oneleader.spec.typechecking.settings import MAX_CHANNEL

STATES_FACTOR = 4
"""If the result would otherwise be unknown, the search may take this many times the states of the first one."""


def account_for_full_links(
    verdict: Verdict, check: Check, options: Options, *, is_interrupted: bool = False
) -> Verdict:
    """Return the verdict of a finished check, corrected for the safety searches in which a link has filled up.

    After Ctrl-C, no further search starts, and a result that needs one is withdrawn.
    """
    searches = list(verdict.explorations)
    for index, search in enumerate(searches):
        searches[index] = corrected = correct_for_full_link(search, check, options, is_interrupted=is_interrupted)
        if corrected is not search and corrected.answer is Answer.VIOLATED:
            break
        is_interrupted |= corrected.is_interrupted
    if all(new is old for new, old in zip(searches, verdict.explorations, strict=True)):
        return verdict
    return build_verdict(verdict.protocol, verdict.check, searches, verdict.skipped_models)


def correct_for_full_link(
    search: Exploration, check: Check, options: Options, *, is_interrupted: bool = False
) -> Exploration:
    """Return one result of a check, corrected in the same way."""
    model = search.model
    if not _may_depend_on_links(search):
        return search
    is_stated = model.channel != DEFAULT_CHANNEL or all(row.channel for row in check.rows if model.sizes in row.sizes)
    if is_stated:
        return _add_condition(search, model.channel)
    if is_interrupted:
        return _report_stop(search, Status.CANCELLED, options)
    try:
        options.run.check()
        longer = _search_longest_links(search, options)
    except STOP_ERRORS as error:
        return _report_stop(search, Status.from_error(error), options)
    status = longer.outcome.status if longer is not None and longer.outcome is not None else None
    if longer is not None and longer.answer is Answer.VIOLATED:
        return longer
    if status in (Status.TIME, Status.CANCELLED):
        return _report_stop(search, status, options)
    if longer is not None and status is Status.EXHAUSTED and not _fills_link(longer):
        return search
    capacity = MAX_CHANNEL if status is Status.EXHAUSTED else model.channel
    if not _can_stop_time(model):
        return _add_condition(search, capacity)
    undecided = _withdraw(search, f"a full link can stop time at channel <= {capacity}")
    return replace(undecided, full_link=capacity, has_stopped_time=True)


def state_full_links(verdict: Verdict) -> Verdict:
    """Return a verdict that a violation has ended before any longer links, with its own links as a condition."""
    searches = (
        _add_condition(search, search.model.channel) if _may_depend_on_links(search) else search
        for search in verdict.explorations
    )
    return replace(verdict, explorations=tuple(searches))


def _may_depend_on_links(search: Exploration) -> bool:
    return bool(search.model.protocol.timed) and search.is_safe and not search.is_proved and _fills_link(search)


def _search_longest_links(search: Exploration, options: Options) -> Exploration | None:
    """Search the model with the longest links within a budget, or return None if the chosen engine cannot."""
    assert search.outcome is not None
    model = replace(search.model, channel=MAX_CHANNEL)
    budget = budgets.LONGER_LINKS_STATES if search.engine == "native" else budgets.REFERENCE_LONGER_LINKS_STATES
    if _can_stop_time(model):
        budget = max(budget, STATES_FACTOR * search.outcome.states)
    choice = replace(options.choice, reduced_after=None)
    plain = replace(options, choice=choice, checkpoint_directory=None, distribution=None)
    run = options.run.labelled(f"{describe_sizes(model)}, with longer links")
    with suppress(EngineUnavailableError):
        return search_safety(model, plain.with_limits(max_states=budget, run=run), lambda _: None)
    return None


def _fills_link(search: Exploration) -> bool:
    return search.outcome is not None and any(map(is_channel_bound, search.outcome.reached))


def _can_stop_time(model: Model) -> bool:
    """Return whether a due step may have to wait for a link whose messages can neither arrive nor be lost."""
    protocol = model.protocol
    due = tuple(handler for handler in protocol.handlers if isinstance(handler.event, OnMessage | OnTimeout))
    sent = {node.message for node in walk_with_callees(protocol, due) if isinstance(node, Send | Broadcast)}
    receivers = {model.messages[name].receiver for name in sent}
    obstacles = (FaultKind.PARTITION, FaultKind.CRASH, FaultKind.PAUSE)
    faults = [fault for fault in model.faults if fault.kind in obstacles and fault.up_to != 0]
    defers = any(handler.waits for handler in protocol.handlers)
    return not model.network.loss and any(
        defers or any(fault.kind is FaultKind.PARTITION or fault.happens_to(kind) for fault in faults)
        for kind in receivers
    )


def _add_condition(search: Exploration, capacity: int) -> Exploration:
    """State the capacity, unless the network can make room on a link without distorting time."""
    return search if search.model.network.loss else replace(search, full_link=capacity)


def _report_stop(search: Exploration, status: Status, options: Options) -> Exploration:
    reason = f"{describe_stop(status, options.run)} during the search with longer links"
    return replace(_withdraw(search, reason), stopped_after=status)


def _withdraw(search: Exploration, reason: str) -> Exploration:
    """Return the search with its safety properties undecided."""
    names = {checked.name for checked in list_checked_properties(search.model)}
    properties = (
        replace(entry, result=Result.UNDECIDED) if entry.name in names and entry.result is Result.HOLDS else entry
        for entry in search.properties
    )
    return replace(search, answer=Answer.UNKNOWN, reason=reason, properties=tuple(properties))
