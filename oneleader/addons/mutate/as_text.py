"""Format mutation testing results as text."""

from collections.abc import Iterator

from oneleader.addons.mutate.classify import (
    EquivalentMutant,
    KilledMutant,
    MutantResult,
    SurvivingMutant,
    UnclassifiedMutant,
)
from oneleader.addons.mutate.survey import Survey
from oneleader.modelcheck.render.labels import quote_description
from oneleader.modelcheck.traces.trace import Trace
from oneleader.modelcheck.traces.wrapping import wrap_list

LINE_COLUMNS = 100


def report(survey: Survey) -> Iterator[str | Trace]:
    """Yield the report as lines of text and traces to render.

    Surviving mutants come first, each with a distinguishing run, followed by equivalent, unknown and killed mutants.
    """
    fates = [result.classification for result in survey.results]
    counts = [
        f"{sum(isinstance(classification, fate_type) for classification in fates)} {label}"
        for fate_type, label in (
            (KilledMutant, "killed"),
            (SurvivingMutant, "survived"),
            (EquivalentMutant, "equivalent"),
        )
    ]
    if unknown := sum(isinstance(classification, UnclassifiedMutant) for classification in fates):
        counts.append(f"{unknown} unknown")
    if survey.untried:
        counts.append(f"{len(survey.untried)} not tested")
    total = len(survey.results) + len(survey.untried)
    protocol = survey.protocol
    yield f"{protocol.title}: {total} mutants: {', '.join(counts)}"
    yield "  a mutant is killed if it violates a property, and survives if it changes the behaviour but violates none"
    yield f"  spec {protocol.source.sha256[:12]}; {survey.seconds:.0f} s"
    for asked in survey.candidate_checks:
        origin = "the bounds of --within" if asked.check.name == "command_line" else f"check {asked.check.name}"
        yield f"  {origin}" + (f": not used, {asked.why_not}" if asked.why_not else "")
        if asked.left_out and not asked.why_not:
            yield (
                f"    skipped, because they are not known to hold for the original spec: {', '.join(asked.left_out)}"
            )
    if not total:
        yield (
            "  time ran out before any mutant was generated"
            if not survey.is_over
            else "  the spec has nothing to mutate"
        )
    elif not survey.is_over and not survey.untried:
        yield "  time ran out before the last check was run on all remaining mutants"
    for result in survey.results:
        if isinstance(result.classification, SurvivingMutant):
            yield ""
            yield from _format_survivor(result, result.classification)
    yield from _format_equivalent(survey)
    yield from _format_unknown(survey)
    yield from _format_killed(survey)


def _format_mutation(result: MutantResult) -> Iterator[str]:
    mutation = result.mutation
    yield f"{mutation}"
    if mutation.after not in ("", "pass"):
        yield f"    {mutation.after}"


def _format_survivor(result: MutantResult, classification: SurvivingMutant) -> Iterator[str | Trace]:
    first, *rest = _format_mutation(result)
    yield f"SURVIVED: {first}"
    yield from rest
    yield from (f"    triggers a warning: {warning.message} ({warning.code})" for warning in result.mutation.warnings)
    steps = "1 step" if classification.length == 1 else f"{classification.length} steps"
    if classification.lost:
        yield f"    within the bounds, the mutant only removes runs; the shortest has {steps}"
    if classification.trace is None:
        yield f"    a run of {steps} exposes it, but could not be reconstructed within the limits"
    else:
        yield ""
        yield classification.trace


def _format_equivalent(survey: Survey) -> Iterator[str]:
    alike = [
        (result, result.classification)
        for result in survey.results
        if isinstance(result.classification, EquivalentMutant)
    ]
    if not alike:
        return
    yield ""
    yield "Equivalent mutants (no observable difference within the bounds):"
    for within in dict.fromkeys(classification.within for _, classification in alike):
        yield f"  at {'; '.join(within)}:"
        for result, classification in alike:
            if classification.within == within:
                yield from (f"    {line}" for line in _format_mutation(result))
    reached = sorted({bound for _, classification in alike for bound in classification.reached})
    if reached:
        yield f"  (they may differ in runs that exceed {', '.join(reached)})"


def _format_unknown(survey: Survey) -> Iterator[str]:
    unknown = [
        (result, result.classification)
        for result in survey.results
        if isinstance(result.classification, UnclassifiedMutant)
    ]
    if unknown:
        yield ""
        yield "Unknown:"
    for result, classification in unknown:
        yield f"  {result.mutation}"
        yield f"    {classification.explanation}"
    if survey.untried:
        yield ""
        yield "Not tested (interrupted):" if survey.interrupted else "Not tested (out of time):"
        yield from (f"  {result}" for result in survey.untried)


def _format_killed(survey: Survey) -> Iterator[str]:
    """Yield a table of the killed mutants' line numbers, grouped by the property that killed them."""
    lines_by_property: dict[str, list[int]] = {}
    for result in survey.results:
        if isinstance(result.classification, KilledMutant):
            lines_by_property.setdefault(result.classification.by, []).append(result.mutation.line)
    if not lines_by_property:
        return
    yield ""
    yield "Killed mutants, by the first property that fails:"
    width = max(map(len, lines_by_property))
    for name, lines in sorted(lines_by_property.items(), key=lambda item: -len(item[1])):
        line_numbers = [str(line) for line in dict.fromkeys(sorted(lines))]
        first, *more = wrap_list(line_numbers, LINE_COLUMNS - width - 20)
        yield f"  {name:<{width}} {len(lines):>4}  {'lines' if len(line_numbers) > 1 else 'line'} {first}"
        yield from (" " * (width + 15) + line for line in more)
        if description := quote_description(survey.protocol, name):
            yield f"    {description}"
