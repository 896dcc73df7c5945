"""Format a refinement result as text."""

from collections.abc import Iterable, Iterator
from dataclasses import replace
from typing import assert_never

from oneleader.addons.refines.inheritance import find_inherited_properties
from oneleader.addons.refines.pair import Pair
from oneleader.addons.refines.reference import UnmatchedStep, embed_process
from oneleader.addons.refines.verdict import MAX_SEARCH_STATES, Refinement
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.trusted.recovery.claims import DISCLAIMER
from oneleader.modelcheck.render.labels import DISPUTED_QUORUMS, describe_property, list_property_names
from oneleader.modelcheck.semantics.handlers import EventEffect
from oneleader.modelcheck.semantics.model import Model, Name, ProcessState
from oneleader.modelcheck.semantics.reference import crash_process
from oneleader.modelcheck.traces.state_diff import describe_changes
from oneleader.modelcheck.traces.step_text import describe_sends, describe_step
from oneleader.modelcheck.traces.trace import Explanation, Trace
from oneleader.spec.formatting.show import show_value


def report(refinement: Refinement) -> Iterator[str | Trace]:
    """Yield the counterexample trace, if there is one, followed by the answer and its consequences."""
    pair, last = refinement.pair, refinement.sizes[-1]
    full, core = pair.full.title, pair.core.title
    if last.unmatched is not None and last.unmatched.run is not None:
        yield replace(last.unmatched.run, shows=Explanation(f"{core} cannot match the last step", ""))
        yield ""
    match refinement.answer:
        case Answer.HOLDS:
            yield f"{full} refines {core}: proved for {_format_sizes(pair, refinement.proved)}"
            yield from (f"  {line}" for line in _describe_coverage(refinement))
            return
        case Answer.VIOLATED:
            yield f"{full} does not refine {core}, with {_format_sizes(pair, (last.size,))}"
        case Answer.UNKNOWN:
            yield f"whether {full} refines {core} is unknown, with {_format_sizes(pair, (last.size,))}"
        case _:
            assert_never(refinement.answer)
    if last.unmatched is None:
        yield "  the solver timed out; allow more time with --time"
    else:
        yield from (f"  {line}" for line in describe_unmatched_step(last.unmatched))
        if not refinement.is_reached:
            yield (
                f"  no run within {MAX_SEARCH_STATES:,} states takes this step. If the state is "
                "unreachable, exclude it with"
            )
            yield "  an `invariant` over the process's own variables that each of its steps preserves"
    if refinement.proved:
        yield f"  refinement is proved for {_format_sizes(pair, refinement.proved)}"


def _format_sizes(pair: Pair, sizes: Iterable[int]) -> str:
    *leading, last = map(str, sizes)
    numbers = f"{', '.join(leading)} and {last}" if leading else last
    kinds = pair.full.kinds
    return (
        f"{numbers} {kinds[0].name}{'s' if numbers != '1' else ''}"
        if len(kinds) == 1
        else f"{numbers} of each process type"
    )


def _describe_coverage(refinement: Refinement) -> Iterator[str]:
    pair = refinement.pair
    full, core = pair.full.title, pair.core.title
    yield (
        f"every step of {full} is a step of {core} or leaves its state unchanged (no bound on terms, steps or messages)"
    )
    if invariants := dict.fromkeys(name for item in refinement.sizes for name in item.invariants):
        yield f"invariants proved and used: {list_property_names(invariants)}"
    if unknown := [item.name for item in pair.full.messages if not pair.declares_message(item.name)]:
        yield f"messages that {core} does not have: {', '.join(unknown)}"
    follow, left = find_inherited_properties(pair)
    yield f"{full} inherits each of these properties that is proved for {core} at the same size:"
    yield from (f"  {describe_property(pair.core, name)}" for name in follow)
    for why in dict.fromkeys(left.values()):
        names = list_property_names(name for name in left if left[name] == why)
        yield f"not inherited: {names} ({why})"
    for claim in refinement.recovery:
        yield (
            f"recovery proved for {_format_sizes(pair, claim.sizes)}, if the inherited properties hold: "
            f"{describe_property(pair.full, claim.name)}"
        )
        if missing := tuple(size for size in refinement.proved if size not in claim.sizes):
            yield f"  not proved for {_format_sizes(pair, missing)}; if the solver timed out, a larger --time helps"
    if refinement.recovery:
        yield f"  {DISCLAIMER}"
    recovering = {claim.name for claim in refinement.recovery}
    if any(claim.quorum_is_own and claim.name in recovering for claim in pair.full.properties):
        yield f"  not covered: {DISPUTED_QUORUMS}"
    if refinement.not_decided:
        yield f"not checked in {full}: {list_property_names(refinement.not_decided)}"


def describe_unmatched_step(unmatched: UnmatchedStep) -> Iterator[str]:
    """Describe an unmatched step, its image under the refinement mapping, and the steps that the core could take."""
    models, name, effect = unmatched.models, unmatched.name, unmatched.effect
    full, core = models.full, models.core
    before = unmatched.before
    if unmatched.step is None:
        before = crash_process(full, full.kinds[name.kind], before, disk=True, up=True)
    seen = models.apply_mapping(name, before)
    yield f"{name} has {_describe_process(full, name, before)}"
    step = f"{name} starts for the first time" if unmatched.step is None else describe_step(full, unmatched.step)
    yield f"{step}: {_format_effect(full, name, before, effect)}"
    after = None if effect.process is None else models.apply_mapping(name, effect.process)
    sent = tuple(item for item in effect.sent if models.pair.declares_message(item.message))
    mapped = effect._replace(process=after, sent=sent)
    yield f"mapped to {core.protocol.title}: {_format_effect(core, name, seen, mapped)}"
    options = models.list_core_matches(name, unmatched.before, unmatched.step)
    if effect.process is not None and any(item.process == after and set(sent) <= set(item.sent) for _, item in options):
        own, other = (
            "not lead" if item is None else f"lead with token {item}" for item in models.tokens(name, effect.process)
        )
        yield f"afterwards it would {own}, but in {core.protocol.title} it would {other}"
    elif unmatched.step is None:
        first = options[0][1].process
        yield f"in {core.protocol.title} it " + (
            "fails" if first is None else f"starts with {_describe_process(core, name, first)}"
        )
        yield from (f"  {line}" for line in describe_sends(core, options[0][1].sent))
    else:
        enabled = [(step, item) for step, item in options if step is not None and (item.process != seen or item.sent)]
        yield f"{core.protocol.title} can only stutter" + (", or take one of these steps:" if enabled else " here")
        yield from (
            f"  {describe_step(core, step)}: {_format_effect(core, name, seen, item)}" for step, item in enabled
        )


def _describe_process(model: Model, name: Name, process: ProcessState) -> str:
    kind = model.kinds[name.kind]
    values = zip(kind.variables, process.values, strict=True)
    armed = (f"{timer.name} armed" for timer, is_armed in zip(kind.timers, process.armed, strict=True) if is_armed)
    parts = [*(f"{variable.name} {show_value(value, variable.type)}" for variable, value in values), *armed]
    return (", ".join(parts) or "no variables") + ("" if process.up else ", and is down")


def _format_effect(model: Model, name: Name, before: ProcessState, effect: EventEffect) -> str:
    if effect.process is None:
        return "runtime error" + (f": {effect.failure.reason}" if effect.failure is not None else "")
    changes = describe_changes(model, embed_process(model, name, before), embed_process(model, name, effect.process))
    return ", ".join((*changes, *describe_sends(model, effect.sent))) or "no effect"
