"""Use a saved counterexample as a regression test, or play a written scenario."""

from os import PathLike
from pathlib import Path
from typing import Any, assert_never

from oneleader.api.errors import InputError, public
from oneleader.api.results import CHART_COLUMNS, Counterexample, Result
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.base.words import format_heading, format_section, join_words
from oneleader.modelcheck.decide.inquiry import decide, plan_method
from oneleader.modelcheck.decide.request import Request
from oneleader.modelcheck.evidence.facts import Fact, Method, Open, Refuted, Scope, Tested, choose_method
from oneleader.modelcheck.evidence.ledger import Ledger
from oneleader.modelcheck.evidence.table import Mark
from oneleader.modelcheck.render.environment import state_model
from oneleader.modelcheck.render.facts import Summary, format_briefly
from oneleader.modelcheck.render.last_state import format_last_state
from oneleader.modelcheck.replay import regression
from oneleader.modelcheck.replay.regression import Regression, ReplayAnswer
from oneleader.modelcheck.replay.run import ReplayError, find_differing_assumptions
from oneleader.modelcheck.replay.trace_writer import TraceError
from oneleader.modelcheck.scenario.parsing import is_scenario, parse_scenario
from oneleader.modelcheck.scenario.play import play_scenario
from oneleader.modelcheck.source_check.background import check_source
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, TextDecodeError, read_text


class ReplayResult(Result):
    """The result of `replay_events`. Its `answer` is `"this run no longer fails"`, `"still fails"` or `"unknown"`.

    For a scenario, or a saved run without a violation, it is `"no violation in this run"`, `"violated"` or `"unknown"`.
    """

    def __init__(self, protocol: Protocol, file: Path, ledger: Ledger) -> None:
        (fact,) = ledger.facts
        assert isinstance(fact.detail, Regression)
        self._protocol = protocol
        self._file = file
        self.outcome = fact.detail
        self.table = ledger.tabulate({Method.REPLAY: Mark.TESTED})

    @property
    def answer(self) -> str:
        return self.outcome.answer.value

    @property
    def exit_status(self) -> int:
        return self.table.exit_status

    @property
    def reason(self) -> str:
        """One sentence that explains the answer."""
        return self.outcome.reason

    @property
    def counterexample(self) -> Counterexample | None:
        """The failing run of the current spec, if the events still fail."""
        return Counterexample(self.outcome.trace) if self.exit_status == 1 else None

    def to_json(self) -> dict[str, Any]:
        """Return the `answer`, the `reason` and the `counterexample`."""
        counterexample = self.counterexample.to_json() if self.counterexample else None
        return {"answer": self.answer, "reason": self.reason, "counterexample": counterexample}

    def to_text(self) -> str:
        summary = self.summarize(CHART_COLUMNS)
        chart = ["", self.counterexample.to_text()] if self.counterexample else []
        return "\n".join((*summary.context, *chart, *summary.conclusion, ""))

    def summarize(self, width: int) -> Summary:
        """Return the lines before and after the chart of the run."""
        model, notes = self.outcome.trace.model, list(self.outcome.notes)
        if differences := join_words(find_differing_assumptions(model, self._protocol)):
            notes.append(f"The assumptions are those of the trace, and differ from the spec's in {differences}.")
        gaps = [] if self.counterexample else ["all other runs (use `oneleader check`)"]
        blocked = []
        if (enabled := self.outcome.enabled) is not None:
            state = format_last_state(self.outcome.trace, width)
            blocked = [*state, *format_section("Can happen", enabled or ["nothing"], width)]
        return Summary(
            (format_heading(self._protocol), *format_briefly("Assumptions", state_model(model), width)),
            (
                *blocked,
                *format_section("Notes", notes, width),
                *format_section("Not covered", gaps, width),
                f"{self._file}: {self.answer} ({self.reason})",
            ),
        )


@public
def replay_events(protocol: Protocol, trace: str | PathLike[str]) -> ReplayResult:
    """Replay the events of a saved counterexample, without its states, and report whether they still fail.

    The result is true only if this run no longer fails. That says nothing about other runs.

    Args:
        protocol: The spec, which may have changed since the counterexample was saved.
        trace: The path of a file that `check --trace` saved, that holds `Run.to_json()`, or that is a scenario:
            the sizes, and then one step or one condition on each line.

    Raises:
        InputError: The file is missing, is no run, or names an event or a property that the spec lacks.
        SpecError: A line of a scenario is mistyped.
        OSError: The file cannot be read.
    """
    if not isinstance(trace, str | PathLike):
        raise InputError(f"expected a path, not {type(trace).__name__}", "trace")
    file = Path(trace)
    check_source(protocol)
    plan = plan_method(lambda _: [_state_outcome(_play(protocol, file))])
    return ReplayResult(protocol, file, decide(Request(protocol), plan, DEFAULT_RUN).ledger)


def _play(protocol: Protocol, file: Path) -> Regression:
    try:
        text = read_text(file)
        if is_scenario(text):
            outcome = play_scenario(parse_scenario(Source(str(file), text), protocol))
        elif text.lstrip().startswith(("{", "[")):
            outcome = regression.replay_events(text, protocol)
        else:
            sizes = ", ".join(f"3 {kind.name}s" for kind in protocol.kinds)
            raise TraceError(f"expected a saved trace, or a scenario that starts with its sizes, such as `{sizes}`")
    except (TraceError, ReplayError) as problem:
        raise InputError(f"{file}: {problem}") from None
    except FileNotFoundError as problem:
        raise InputError(f"{file}: {problem.strerror}") from None
    except TextDecodeError as problem:
        raise InputError(str(problem)) from None
    return outcome


def _state_outcome(outcome: Regression) -> Fact:
    """Return the fact of a replay. A run that passes is only a test."""
    trace, scope = outcome.trace, Scope.of_model(outcome.trace.model)
    match outcome.answer:
        case ReplayAnswer.FAILS | ReplayAnswer.VIOLATED:
            name = "" if trace.violation is None else trace.violation.property
            return Refuted(name, scope, choose_method(trace, Method.REPLAY), outcome.reason, trace, detail=outcome)
        case ReplayAnswer.UNKNOWN:
            return Open("", scope, Method.REPLAY, outcome.reason, detail=outcome)
        case ReplayAnswer.PASSES | ReplayAnswer.NO_VIOLATION:
            return Tested("", scope, Method.REPLAY, detail=outcome)
        case _:
            assert_never(outcome.answer)
