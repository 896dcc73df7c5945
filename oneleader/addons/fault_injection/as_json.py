"""Export the results as JSON. The structs define `docs/schemas/try.schema.json`."""

from collections.abc import Sequence
from typing import Annotated, Any

from oneleader.addons.fault_injection.activity import Period
from oneleader.addons.fault_injection.as_text import format_rerun_command, name_server
from oneleader.addons.fault_injection.faults import FaultKind
from oneleader.addons.fault_injection.monitor import Program
from oneleader.addons.fault_injection.trial import TrialResult
from oneleader.modelcheck.render.json_parts import Count, Part, Positive, one_of, to_builtins, with_description


class PeriodPart(Part):
    begin: Count
    end: Count


class WorkPart(Part):
    """A period in which a process was active, from its first report of work to its last."""

    copy: Positive
    start: Annotated[
        Positive, with_description("Which start of this copy: 1 for the first process, 2 after one restart, and so on.")
    ]
    begin: Count
    end: Count


class StruckPart(Part):
    what: Annotated[str, one_of(*(deed.value for deed in FaultKind))]
    copy: Annotated[Positive | None, with_description("The affected copy; null for all copies.")]
    begin: Count
    end: Count


class TriedPart(Part):
    schedule: Annotated[
        str, with_description("The name or the definition of the scenario, as `--schedule` accepts it.")
    ]
    about: str
    allowed: Annotated[
        str,
        with_description(
            "A quotation from upstream documentation that shows the fault can occur; empty if there is no fault."
        ),
    ]
    source: Annotated[str, with_description("The source of that quotation.")]
    played: Annotated[bool, with_description("False if the scenario was skipped; `note` gives the reason.")]
    pauses: Annotated[bool, with_description("Whether a process was paused.")]
    lease: Annotated[Positive, with_description("The program's lease duration.")]
    went_wrong: Annotated[
        PeriodPart | None, with_description("The period from the start of the first fault to the end of the last.")
    ]
    struck: Annotated[Positive | None, with_description("The copy that the faults affected; null for none or several.")]
    strikes: Annotated[list[StruckPart], with_description("All injected faults.")]
    two_at_once: Annotated[list[PeriodPart], with_description("The periods in which split brain is certain.")]
    ended_by_itself: Annotated[
        bool | None,
        with_description("Whether the split brain had ended when the test stopped; null if there was none."),
    ]
    nobody: Annotated[
        list[PeriodPart], with_description("The periods without an active copy, after the first one became active.")
    ]
    nobody_at_the_end: Annotated[bool, with_description("Whether no copy resumed work within the time limit.")]
    work: list[WorkPart]
    again: Annotated[list[str], with_description("The command that repeats this scenario.")]
    not_served: Annotated[
        list[str], with_description("The paths that the program requested and the mock API does not serve.")
    ]
    note: Annotated[str, with_description("Further information about this run; usually empty.")]


class TriedFile(Part):
    """The output of `oneleader try --json`. Times are in milliseconds since the program first started."""

    server: Annotated[
        str, with_description("`kubernetes`, or the address of the user's own server as `tcp://HOST:PORT`.")
    ]
    command: list[str]
    copies: Positive
    exit_status: Annotated[int, one_of(0, 1, 3)]
    tried: list[TriedPart]
    shrunk: Annotated[
        TriedPart | None, with_description("The smallest version of a failing random scenario that still fails.")
    ]


def trials_to_json(
    program: Program, all_tried: Sequence[TrialResult], shrunk: TrialResult | None, status: int
) -> dict[str, Any]:
    """Convert the results to plain values for `json.dumps`."""
    parts = [_convert_result(program, result) for result in all_tried]
    least = None if shrunk is None else _convert_result(program, shrunk)
    return to_builtins(TriedFile(name_server(program), list(program.command), program.copies, status, parts, least))


def _convert_result(program: Program, result: TrialResult) -> TriedPart:
    schedule, judgement = result.schedule, result.judgement
    return TriedPart(
        schedule.name,
        schedule.about,
        "; ".join(reason.sentence for reason in schedule.reasons),
        "; ".join(reason.source for reason in schedule.reasons),
        result.skip_reason is None,
        schedule.pauses,
        _ms(result.lease),
        _covering_period([struck.period for struck in result.injected]),
        result.injected[0].copy if len({struck.copy for struck in result.injected}) == 1 else None,
        [
            StruckPart(fault.kind.value, fault.copy, _ms(fault.period.begin), _ms(fault.period.end))
            for fault in result.injected
        ],
        [_convert_period(period) for period in judgement.split_brain],
        not judgement.is_split_at_end if judgement.split_brain else None,
        [_convert_period(period) for period in judgement.idle],
        judgement.is_idle_at_end,
        [WorkPart(span.copy, span.start, _ms(span.first.by), _ms(span.last.by)) for span in judgement.spans],
        list(format_rerun_command(program, schedule)),
        list(result.others),
        result.note,
    )


def _covering_period(periods: Sequence[Period]) -> PeriodPart | None:
    if not periods:
        return None
    return PeriodPart(_ms(min(period.begin for period in periods)), _ms(max(period.end for period in periods)))


def _convert_period(period: Period) -> PeriodPart:
    return PeriodPart(_ms(period.begin), _ms(period.end))


def _ms(seconds: float) -> int:
    return round(seconds * 1000)
