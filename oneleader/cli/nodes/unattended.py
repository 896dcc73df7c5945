"""Warn about the actions and inputs without which a generated cluster does not recover.

The checker takes every action whose guard is true, and tries every input. A node takes neither kind of step unless its
configuration or its application asks for it.
"""

from contextlib import suppress
from dataclasses import replace
from pathlib import Path

from oneleader.api.checking import recall_explorations
from oneleader.modelcheck.base.budgets import CHECK_THRESHOLD_STATES, NEEDS_PROOF_SECONDS, NEEDS_SEARCH_SECONDS
from oneleader.modelcheck.base.run import OutOfTimeError, make_plain_run
from oneleader.modelcheck.base.store.earlier_runs import is_reuse_enabled
from oneleader.modelcheck.decide.single_models import check_variant
from oneleader.modelcheck.evidence.outcome import Limits, raise_if_interrupted
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.needs import Need, merge_needs
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.options import EngineOptions, Options
from oneleader.modelcheck.search.safety.engines import EngineUnavailableError
from oneleader.modelcheck.search.verdict import Exploration, collect_needs
from oneleader.runtime.cluster.membership import ADD, REMOVE
from oneleader.runtime.protocol.register.layout import BUILT_IN_IDENTITY
from oneleader.runtime.replica.actions import advise_on_actions, describe_requests
from oneleader.runtime.replica.step_down import GIVE_UP, TRANSFER
from oneleader.spec.analysis.identity import identity
from oneleader.spec.diagnostics import SpecError
from oneleader.spec.protocol import Check, OnAction, OnInput, Property, PropertyKind, Protocol
from oneleader.spec.shell import quote_path

LEADER_INPUTS = frozenset({TRANSFER, GIVE_UP, ADD, REMOVE})
"""The inputs that the runtime itself calls on a leader. Only a leader takes them, so no election waits for them."""


def warn_about_requests(
    protocol: Protocol, spec: Path | str, check: Check | None, *, is_safe: bool = False, jobs: int | None = None
) -> list[str]:
    """Return a warning for each group of actions and inputs of which a recovery in `check` needs at least one.

    If the search cannot tell, one warning names all actions, and another says that inputs may be needed.
    `is_safe` tells that the safety properties hold in `check`, so that a proof may assume them.
    """
    actions, inputs = _list_requests(protocol, OnAction), _list_requests(protocol, OnInput)
    if not actions and LEADER_INPUTS.issuperset(inputs):
        return []
    if identity(protocol) == BUILT_IN_IDENTITY:
        return []  # Its recovery without inputs is proved, which takes longer than the budgets here allow.
    claims = tuple(claim for claim in protocol.properties if claim.kind is PropertyKind.RECOVERS and not claim.within)
    needs = _find_needs(protocol, claims, check, is_safe, jobs) if claims and check is not None else None
    if needs is None:
        warnings = [f"{spec}: a node does not run {_describe_actions(actions)}"] if actions else []
        if claims and check is not None and (others := [name for name in inputs if name not in LEADER_INPUTS]):
            warnings.append(
                f"{spec}: a brief search could not show that the cluster recovers without "
                f"{describe_requests('input', others)}; run `oneleader check {quote_path(spec)}`"
            )
        return warnings
    return [f"{spec}: {_describe_need(need, actions)}" for need in needs if need.inputs]


def _list_requests(protocol: Protocol, sort: type[OnAction | OnInput]) -> list[str]:
    events = (handler.event for handler in protocol.handlers)
    return list(dict.fromkeys(event.name for event in events if isinstance(event, sort)))


def _find_needs(
    protocol: Protocol, claims: tuple[Property, ...], check: Check, is_safe: bool, jobs: int | None
) -> tuple[Need, ...] | None:
    """Return what the `recovers` properties need if actions are requests like inputs, or None if that is unknown."""
    handlers = tuple(
        replace(handler, event=OnInput(handler.event.name, ())) if isinstance(handler.event, OnAction) else handler
        for handler in protocol.handlers
    )
    unattended = replace(protocol, handlers=handlers, fairness=None)
    try:
        earlier = recall_explorations(protocol, check, jobs) if handlers == protocol.handlers else None
        if earlier and not any(exploration.tested for exploration in earlier):
            return _merge_needs_of(claims, earlier)
        if is_safe and _is_recovery_proved(unattended, claims, check, jobs):
            return ()
        limits = Limits(run=make_plain_run(jobs).within_cpu(NEEDS_SEARCH_SECONDS))
        options = Options(limits, EngineOptions(reduced_after=CHECK_THRESHOLD_STATES))
        unattended = replace(unattended, properties=claims)
        explorations = check_variant(unattended, check, options, reuse=is_reuse_enabled()).explorations
    except SpecError, EngineUnavailableError:
        return None
    raise_if_interrupted(*explorations)
    if any(exploration.answer is not Answer.HOLDS for exploration in explorations):
        return None
    return _merge_needs_of(claims, explorations)


def _merge_needs_of(claims: tuple[Property, ...], explorations: tuple[Exploration, ...]) -> tuple[Need, ...]:
    needs = collect_needs(explorations)
    return merge_needs(need for claim in claims for need in needs.get(claim.name, ()))


def _is_recovery_proved(protocol: Protocol, claims: tuple[Property, ...], check: Check, jobs: int | None) -> bool:
    """Return whether schedules without inputs recover if the safety properties hold. This needs no compilation."""
    prover, run = ScheduleProver(), make_plain_run(jobs).within_cpu(NEEDS_PROOF_SECONDS)
    names = {claim.name for claim in claims}
    with suppress(OutOfTimeError):
        return all(
            prover(model, claim, run)
            for model in build_models(protocol, check, Options(), merges_orders=True)
            for claim in model.protocol.properties
            if claim.name in names
        )
    return False


def _describe_need(need: Need, actions: list[str]) -> str:
    needed = [name for name in need.inputs if name in actions]
    outcome = "the cluster cannot always recover" if need.is_certain else "the cluster may not recover"
    if not needed:
        names = " or ".join(f"`{name}`" for name in need.inputs)
        return f"{outcome} unless the application calls the input {names} with `ask`"
    return f"{outcome}, because a node does not run {_describe_actions(needed)}"


def _describe_actions(names: list[str]) -> str:
    return f"{describe_requests('action', names)} by itself; {advise_on_actions(names)}"
