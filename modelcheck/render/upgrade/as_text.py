"""Format the result of an upgrade check as text."""

from collections.abc import Iterator, Sequence
from typing import assert_never

from oneleader.modelcheck.base.words import join_words
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.models.needs import Need, describe_needs
from oneleader.modelcheck.liveness.results import LivenessResult
from oneleader.modelcheck.proof.trusted.certificate.phrases import describe_network
from oneleader.modelcheck.render.columns import merge_sizes
from oneleader.modelcheck.render.environment import state_faults
from oneleader.modelcheck.render.facts import Fact
from oneleader.modelcheck.render.labels import name_property
from oneleader.modelcheck.search.models import describe_bounds, describe_sizes
from oneleader.modelcheck.search.verdict import Exploration, collect_needs
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.properties import ONE_LEADER_PER_TOKEN
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.upgrades.check import ScenarioResult, Upgrade, get_violated_property
from oneleader.modelcheck.upgrades.mixed_cluster import SOMEBODY_CAN_LEAD, Sizes
from oneleader.modelcheck.upgrades.shared_properties import list_shared_names
from oneleader.modelcheck.upgrades.timing import describe_timing
from oneleader.spec.analysis.constants import describe_assumptions
from oneleader.spec.analysis.identity import identity
from oneleader.spec.analysis.upgrade import (
    SpecChange,
    find_confirmation_change,
    find_constants,
    find_missing_confirmation,
    is_founded_anew,
    list_rollback_losses,
    list_upgrade_losses,
)
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.protocol import Protocol
from oneleader.spec.shell import quote_path

ROLLING, ROLLBACK, REPEATED, RESTART = (
    "rolling upgrade",
    "rollback",
    "repeated upgrades and rollbacks",
    "full-cluster restart",
)
TOKEN_SAFETY = "at most one leader per token, tokens never decrease"
RESTART_ANSWERS = {
    Answer.HOLDS: "safe with a full-cluster restart, within the bounds",
    Answer.VIOLATED: "unsafe, even with a full-cluster restart",
    Answer.UNKNOWN: "unknown",
}


def report(upgrade: Upgrade, old: str, new: str) -> Iterator[str | Trace]:
    """Yield the counterexample trace, if there is one, followed by the answer and its assumptions in full."""
    wrong = upgrade.violated_scenario
    if wrong is not None and wrong.trace is not None:
        yield wrong.trace
        yield ""
    yield state_answer(upgrade, old, new)
    directions = {ROLLING: f" from {old} to {new}", ROLLBACK: f" from {new} to {old}"}
    details = (
        *filter(None, [upgrade.obstacle]),
        *explain_answer(upgrade, old, new),
        *list_changes(upgrade, old, new),
        *(fact.long for fact in list_assumptions(upgrade, old, new)),
        *(
            line
            for name, result in list_scenarios(upgrade)
            for line in _describe_scenario(name + directions.get(name, ""), result)
        ),
        *describe_proof_attempt(upgrade),
        *(f"warning: {text}" for text in list_warnings(upgrade)),
        *(fact.long for fact in list_gaps(upgrade)),
    )
    yield from (f"  {line}" for line in details)


def state_answer(upgrade: Upgrade, old: str, new: str) -> str:
    """Return the verdict line."""
    answer, needs = _describe_answer(upgrade, old, new), upgrade.needs
    if (smaller := upgrade.smaller) is not None and smaller.answer is Answer.HOLDS:
        lowest, real = (describe_bounds(own.rolling.decisive.model) for own in (smaller, upgrade))
        evidence = describe_evidence(smaller.scenarios[-1])
        known = f"{_describe_answer(smaller, old, new)} {lowest} ({evidence}){format_condition(smaller.needs)}"
        answer, needs = f"{known}; the time was up, so the answer for {real} is unknown", ()
    elif upgrade.has_lowest_bounds:
        answer += f"; there was time to check only {describe_bounds(upgrade.rolling.decisive.model)}"
    elif upgrade.answer is Answer.HOLDS:
        answer += f" ({describe_evidence(upgrade.scenarios[-1])})"
    is_limited = upgrade.obstacle and not upgrade.is_new_undecided
    limit = "; this is about the specs only, because no package can be generated" if is_limited else ""
    losses = describe_discarded(upgrade.rolling.mixed.succession, has_rollback=upgrade.back is not None)
    return f"{old} -> {new}: {answer}{format_condition(needs)}{limit}{losses and '; '}{losses}"


def _describe_answer(upgrade: Upgrade, old: str, new: str) -> str:
    if upgrade.problem_of_new and upgrade.violated_scenario is None:
        return f"unsafe: {new} is violated even without an upgrade"
    if upgrade.unaccepted and upgrade.violated_scenario is not upgrade.rolling and not upgrade.disjoint_quorums:
        return "unsafe, because stored data would be lost"
    if upgrade.is_cause_open and upgrade.violated_scenario is not None:
        name = name_property(get_violated_property(upgrade.violated_scenario))
        cause = f"{name} is violated, but the search of {old} alone did not finish, so the upgrade may not be the cause"
        return f"unknown ({cause})" if upgrade.answer is Answer.UNKNOWN else cause
    do_scenarios_hold = all(scenario.answer is Answer.HOLDS for scenario in upgrade.scenarios)
    if upgrade.is_new_undecided and upgrade.answer is Answer.UNKNOWN and do_scenarios_hold:
        return f"unknown (the safety of {new} alone is not decided)"
    return RESTART_ANSWERS[upgrade.answer] if upgrade.is_restart_only else format_answer(upgrade, old, new)


def describe_discarded(change: SpecChange, *, has_rollback: bool) -> str:
    """Name the durable variables whose stored values are lost, or return an empty string."""
    losses = {
        "an upgraded node": list_upgrade_losses(change),
        "a rollback": list_rollback_losses(change) if has_rollback else [],
    }
    return ", and ".join(f"{who} discards the stored {_quote_names(names)}" for who, names in losses.items() if names)


def describe_unaccepted(names: Sequence[str]) -> str:
    """Say how to keep stored values that an upgrade would discard, or how to accept their loss."""
    options = " ".join(f"--discard {name}" for name in names)
    return (
        f"to keep the stored {_quote_names(names)}, pass --begin 'NEW_NAME = {names[0]}'; "
        f"to accept the loss, pass {options}"
    )


def _quote_names(names: Sequence[str]) -> str:
    return join_words(f"`{name}`" for name in names)


def describe_evidence(result: ScenarioResult) -> str:
    """Name the sizes for which a scenario was checked, and those for which it was only tested."""

    def name(clusters: Sequence[Sizes]) -> str:
        return " and with ".join(merge_sizes(describe_cluster(result.mixed.protocol, sizes) for sizes in clusters))

    tested = f"; only tested with {name(result.tested)}" if result.tested else ""
    return f"checked with {name(result.checked)}{tested}"


def describe_safety(result: ScenarioResult, search: Exploration) -> str:
    """Name the safety properties that one search of a scenario checks in every state, if there are any."""
    checked = {entry.name: entry for entry in search.properties}
    names = [item.name for item in result.mixed.shared if not item.is_partial and item.name in checked]
    own = [f"{len(names)} properties of both specs"] if len(names) > 2 else names
    if ONE_LEADER_PER_TOKEN in checked:
        return ", ".join([TOKEN_SAFETY, *own])
    excluded = sorted({fault for name in names for fault in checked[name].without})
    return join_words(own) + (f" without {join_words(excluded)}" if excluded else "")


def explain_answer(upgrade: Upgrade, old: str, new: str) -> Iterator[str]:
    """Yield what is violated and what may help, or the steps of a full-cluster restart."""
    if upgrade.problem_of_new:
        yield upgrade.problem_of_new
    if upgrade.unaccepted and upgrade.violated_scenario is not upgrade.rolling:
        yield describe_unaccepted(upgrade.unaccepted)
    if (upgrade.problem_of_new or upgrade.unaccepted) and upgrade.violated_scenario is None:
        yield from filter(None, [upgrade.disjoint_quorums])
    elif upgrade.disjoint_quorums:
        yield upgrade.disjoint_quorums
        yield "if your cluster has another size, pass it with --nodes; otherwise exclude this case with `assume`"
    elif upgrade.is_restart_only and not upgrade.is_cause_open:
        yield from _describe_restart_result(upgrade.rolling, old, new, upgrade.unaccepted)
        if get_violated_property(upgrade.rolling) not in ("", SOMEBODY_CAN_LEAD):
            yield from map(_suggest_begin, _find_reset_variables(upgrade, upgrade.rolling)[:1])
    elif upgrade.violated_scenario is not None:
        yield from _describe_violation(upgrade, upgrade.violated_scenario, old, new)


def list_scenarios(upgrade: Upgrade) -> list[tuple[str, ScenarioResult]]:
    """Return the name and the result of each scenario that was checked."""
    if upgrade.is_restart_only:
        return [(RESTART, upgrade.rolling)]
    scenarios = (
        (ROLLING, upgrade.rolling),
        (ROLLBACK, upgrade.back),
        (REPEATED, upgrade.freely),
        (RESTART, upgrade.stopped),
    )
    return [(name, result) for name, result in scenarios if result is not None]


def list_changes(upgrade: Upgrade, old: str, new: str) -> Iterator[str]:
    """Yield how the upgrade affects durable state, constants, messages and timers."""
    change = upgrade.rolling.mixed.succession
    if _are_equivalent(upgrade) and not upgrade.is_restart_only:
        yield "the specs are equivalent: their nodes interoperate without --upgrades"
    yield _describe_durable_state(change)
    yield from describe_constants(change)
    if not upgrade.is_restart_only:
        yield from _describe_compatibility(change, old, new)


def _are_equivalent(upgrade: Upgrade) -> bool:
    return (upgrade.old.name, identity(upgrade.old)) == (upgrade.new.name, identity(upgrade.new))


def list_assumptions(upgrade: Upgrade, old: str, new: str) -> Iterator[Fact]:
    """Yield the assumptions. They include the `assume` declarations of both specs."""
    # The searches for properties with `without` have fewer faults.
    model = max((search.model for search in upgrade.rolling.verdict.explorations), key=lambda own: len(own.faults))
    network = f"network: {describe_network(model.network)}"
    faults = state_faults(model.faults, timed=model.protocol.clocks is not None)
    yield Fact(f"{network}; {faults.long}", f"{network}; {faults.summary}")
    if not upgrade.is_restart_only and not _are_equivalent(upgrade):
        yield Fact(
            "a node switches specs when it restarts; messages sent before that may still arrive",
            "a node switches specs when it restarts, and older messages may still arrive",
        )
    yield from map(
        Fact, dict.fromkeys(line for spec in (upgrade.old, upgrade.new) for line in describe_assumptions(spec))
    )
    timing = describe_timing(upgrade.rolling.mixed.succession, old, new, checks_rollback=upgrade.back is not None)
    yield from (Fact(line, line.removeprefix("timing: "), "timing") for line in map(str.strip, timing))


def list_gaps(upgrade: Upgrade) -> Iterator[Fact]:
    """Yield the properties that were not checked."""
    if upgrade.not_decided:
        declared = {claim.name for spec in (upgrade.old, upgrade.new) for claim in spec.properties}
        standard = [name_property(name) for name in upgrade.not_decided if name not in declared]
        others = f"the {'other ' if upgrade.rolling.mixed.shared else ''}properties that the two specs declare"
        names = ", ".join([*standard, *([others] if declared.intersection(upgrade.not_decided) else [])])
        yield Fact(f"not checked during the upgrade: {names}", names)
    if partial := [item.name for item in upgrade.rolling.mixed.shared if item.is_partial]:
        short = f"{join_words(partial)} while both specs are running"
        yield Fact(f"not checked, because the specs state it differently: {short}", short)
    stated = {SOMEBODY_CAN_LEAD, *upgrade.left_out, *(item.name for item in upgrade.rolling.mixed.shared)}
    if (leader := upgrade.rolling.mixed.protocol.leader) is not None and leader.exclusion is not None:
        stated.add(leader.exclusion)
    if omitted := join_words(sorted(list_shared_names(upgrade.old, upgrade.new) - stated)):
        yield Fact(f"not checked, because the specs state it differently: {omitted}", f"{omitted} (stated differently)")


def warn_about_left_out(upgrade: Upgrade) -> Iterator[str]:
    for name in upgrade.left_out:
        yield f"{name} was not checked during the upgrade, because one of the specs violates it on its own"


def list_warnings(upgrade: Upgrade) -> Iterator[str]:
    yield from warn_about_left_out(upgrade)
    if reason := next(iter(upgrade.excluded_quorums.values()), None):
        yield f"this result is only for the chosen sizes: {reason}"


def describe_proof_attempt(upgrade: Upgrade) -> Iterator[str]:
    """Yield the result of `--prove`, if it was requested."""
    if upgrade.proof is not None:
        yield f"{REPEATED}, for any number of processes and without bounds: " + (
            f"not proved: {upgrade.proof.reason}"
            if upgrade.proof.reason
            else "proved: at most one leader per token, and tokens never decrease"
        )


def describe_election(result: LivenessResult) -> str:
    return f"a leader can be elected {'with only a quorum up' if result.claim.quorum_of else 'with all nodes up'}"


def format_condition(needs: Sequence[Need]) -> str:
    """Return the text to append to a positive answer, which is empty if an election needs nothing."""
    return f" (a leader can be elected {describe_needs(needs)})" if needs else ""


def format_answer(upgrade: Upgrade, old: str, new: str) -> str:
    match upgrade.answer:
        case Answer.HOLDS:
            proved = "" if upgrade.proof is None else "; token safety is proved for any number of processes"
            is_lossless = not describe_discarded(upgrade.rolling.mixed.succession, has_rollback=True)
            rollback = " and rollback" if upgrade.back is not None and is_lossless else ""
            return f"safe for a rolling upgrade{rollback}, within the bounds{proved}"
        case Answer.UNKNOWN:
            return "unknown" if upgrade.proof is None else "safe within the bounds, but not proved"
        case Answer.VIOLATED:
            if upgrade.violated_alone is not None:
                return (
                    f"cannot be assessed: {_name_violated_spec(upgrade, old, new)} is violated even without an upgrade"
                )
            if upgrade.disjoint_quorums:
                return "unsafe, because the specs have disjoint quorums"
            if upgrade.violated_scenario is upgrade.rolling:
                return "unsafe for a rolling upgrade"
            return "safe for a rolling upgrade, but " + (
                "not for a rollback"
                if upgrade.violated_scenario is upgrade.back
                else "roll back only after all nodes are upgraded"
            )
        case _:
            assert_never(upgrade.answer)


def _describe_violation(upgrade: Upgrade, failing: ScenarioResult, old: str, new: str) -> Iterator[str]:
    name = get_violated_property(failing)
    if failing.trace is None:
        yield failing.decisive.reason
    elif name == SOMEBODY_CAN_LEAD:
        yield "after the run above, no leader can be elected"
    else:
        yield f"{name} is violated in the run above"
    if failing.checked and failing.decisive.model.sizes not in failing.checked:
        yield f"that run has {describe_sizes(failing.decisive.model)}; if your cluster has another size, pass --nodes"
    if upgrade.violated_alone is not None:
        yield f"fix {_name_violated_spec(upgrade, old, new)} first; `oneleader check` shows the violation"
        return
    if upgrade.is_cause_open:
        yield f"it is unknown whether {old} has this violation even without an upgrade"
        return
    if upgrade.stopped is not None:
        yield from _describe_restart_result(upgrade.stopped, old, new, upgrade.unaccepted)
    elif failing is upgrade.rolling:
        yield "a full-cluster restart can be checked only for specs with one process type"
    if name != SOMEBODY_CAN_LEAD and (names := _find_reset_variables(upgrade, failing)):
        yield _suggest_begin(names[0])


def _suggest_begin(name: str) -> str:
    return f"initialize {name} from the other spec's durable state: --begin '{name} = ...'"


def _name_file(name: str, protocol: Protocol) -> str:
    """Return the argument for a spec. Its display name lacks the directory and the suffix of its file."""
    return quote_path(name if name in list_builtin_specs() else protocol.source.name)


def _describe_restart_result(stopped: ScenarioResult, old: str, new: str, unaccepted: tuple[str, ...]) -> Iterator[str]:
    succession = stopped.mixed.succession
    match stopped.answer:
        case Answer.HOLDS if unaccepted:
            yield f"a full-cluster restart preserves the order of tokens, but also discards {_quote_names(unaccepted)}"
        case Answer.HOLDS:
            yield f"a full-cluster restart is safe and preserves the order of tokens{format_condition(stopped.needs)}:"
            yield (
                f"  1. run `oneleader generate {_name_file(new, succession.new)} --upgrades "
                f"{_name_file(old, succession.old)}` (or `bundle`), and install the result on all hosts"
            )
            yield "  2. stop all nodes, and verify that none is still running"
            if is_founded_anew(succession):
                yield "     list all nodes as `founders` in every configuration"
            yield "  3. start all nodes; each resumes from its stored state"
        case Answer.VIOLATED:
            yield f"a full-cluster restart does not help: {get_violated_property(stopped)} is still violated"
        case Answer.UNKNOWN:
            yield "it is unknown whether a full-cluster restart is safe"
        case _:
            assert_never(stopped.answer)


def _find_reset_variables(upgrade: Upgrade, failing: ScenarioResult) -> list[str]:
    """Return the durable variables that a switch resets and that have no `--begin` value. They may lose state."""
    succession = failing.mixed.succession
    reset = (*succession.begun, *(succession.forgotten if failing is upgrade.freely else ()))
    return [name for _, name in reset if name not in {value.name for value in succession.values}]


def _describe_durable_state(succession: SpecChange) -> str:
    initialized = {value.name for value in succession.values}
    parts = [f"keeps {', '.join(name for _, name in succession.kept) or 'nothing'}"]
    fresh = [name for _, name in succession.begun if name not in initialized]
    derived = [name for _, name in succession.begun if name in initialized]
    parts += [f"derives {', '.join(derived)} from its old state"] if derived else []
    parts += [f"sets {', '.join(fresh)} to the initial value"] if fresh else []
    discarded = list_upgrade_losses(succession)
    parts += [f"discards {', '.join(discarded)}"] if discarded else []
    return f"durable state: an upgraded node {'; '.join(parts)}"


def describe_constants(change: SpecChange) -> Iterator[str]:
    """Yield what an operator has to do about the `given` constants that only one of the specs has."""
    old, new = ({name for _, name in find_constants(spec)} for spec in (change.old, change.new))
    for name in sorted(new - old):
        yield f"add [given.{name}] to the configuration of each node when you upgrade it"
    for name in sorted(old - new):
        yield f"keep [given.{name}] in the configuration until all nodes are upgraded"


def _describe_compatibility(succession: SpecChange, old: str, new: str) -> Iterator[str]:
    """Describe how the messages and timers of the two specs differ."""
    for names, own, other in ((succession.of_new, new, old), (succession.of_old, old, new)):
        if names:
            yield f"messages that only {own} sends ({other} nodes ignore them): {', '.join(names)}"
    if (timer := find_confirmation_change(succession)) is not None:
        name, before, after = timer
        yield (
            f"{name} is {before} in {old} but {after} in {new}; set one value in [timers] until all nodes are upgraded"
        )
    directions = ((succession.old, old, new), (succession.new, new, old))
    for spec, own, other in directions:
        if (message := find_missing_confirmation(succession, spec)) is not None:
            yield (
                f"a {own} leader cannot confirm its leadership until a quorum runs {own}, because {other} "
                f"does not send {message}"
            )


def _describe_scenario(label: str, result: ScenarioResult) -> Iterator[str]:
    for search in result.verdict.explorations:
        condition = format_condition(result.needs) if collect_needs([search]) else ""
        yield f"{label}: {search.answer.value}{condition}"
        yield f"  {describe_sizes(search.model)}, {describe_bounds(search.model)}: {search.reason}"
        if search.outcome is not None:
            orbits = " up to symmetry" if search.symmetric else ""
            orbits += "" if search.outcome.reduced_after is None else " after partial-order reduction"
            safety = describe_safety(result, search) or "properties that the specs state differently"
            claims = ", ".join((safety, *map(describe_election, search.liveness)))
            yield f"  checked: {claims}; {search.outcome.states:,} states{orbits}; {search.outcome.seconds:.1f} s"
            for bound in sorted(search.outcome.reached):
                yield f"  the bound {bound} was reached; runs that exceed it are not covered"


def _name_violated_spec(upgrade: Upgrade, old: str, new: str) -> str:
    return old if upgrade.violated_alone is upgrade.old else new
