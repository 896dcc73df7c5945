"""Combine the command line with the settings of a program, and hold the outcome for each program."""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import replace
from typing import Any

from oneleader.addons.lease.analysis import Analysis
from oneleader.addons.lease.config.mentions import Mention
from oneleader.addons.lease.config.programs import Program, UnreadSource
from oneleader.addons.lease.settings import Settings, SettingsError
from oneleader.modelcheck.evidence.table import BAD_INPUT
from oneleader.spec.immutable import immutable

EXIT_UNDECIDED = 3
_STATUS_BY_SEVERITY = (0, EXIT_UNDECIDED, 1, BAD_INPUT)
FILE_SETTINGS = ("duration", "renew", "retry", "release_on_cancel")
"""The fields of `Settings` that a file can set."""


@immutable
class Source:
    """Where a setting came from: `file`, `option` or `default`. A file source has a key and a line."""

    kind: str
    key: str | None = None
    line: int | None = None
    owner: str | None = None
    """The known program whose default this is. Any other default is a guess."""


@immutable
class ProgramReport:
    """The analysis of one program in a file, or the reason why there is none.

    The analysis holds only if the `unread` sources change no election setting.
    """

    name: str
    file: str
    line: int
    sources: Mapping[str, Source]
    exit_status: int
    analysis: Analysis | None = None
    error: str | None = None
    unread: Sequence[UnreadSource] = ()
    unused: Sequence[Mention] = ()
    related: Sequence[Mention] = ()

    @property
    def doubts(self) -> list[Mention]:
        """The unused mentions that could belong to the election, or supply a value that the file omits."""
        omitted = {name for name, source in self.sources.items() if source.kind == "default"}
        related = set(self.related)
        return [item for item in self.unused if item in related or item.setting in omitted]

    @property
    def guesses(self) -> list[str]:
        """The settings that have the Kubernetes default, although the program may have another."""
        return [name for name, source in self.sources.items() if source.kind == "default" and source.owner is None]

    @property
    def uncertain_defaults(self) -> list[str]:
        """The durations that have their default, although an unread source may set them."""
        defaults = [name for name, source in self.sources.items() if source.kind == "default"]
        return [name for name in defaults if name != "release_on_cancel"] if self.unread else []

    @property
    def guessed_durations(self) -> list[str]:
        return [name for name in self.guesses if name != "release_on_cancel"]

    def with_analysis(self, analysis: Analysis) -> ProgramReport:
        """Add the analysis. A good result that rests on guessed or uncertain defaults, or has doubts, is undecided."""
        is_uncertain = self.guessed_durations or self.uncertain_defaults or self.doubts
        status = analysis.exit_status or (EXIT_UNDECIDED if is_uncertain else 0)
        return replace(self, exit_status=status, analysis=analysis)


def find_worst_status(statuses: Iterable[int]) -> int:
    return max(statuses, key=_STATUS_BY_SEVERITY.index)


def list_sources(program: Program, overrides: Mapping[str, int]) -> dict[str, Source]:
    """Return the source of each setting that could be determined."""
    sources = {}
    for name in FILE_SETTINGS:
        if name in overrides:
            sources[name] = Source("option")
        elif name in program.values:
            sources[name] = Source("file", program.values[name].key, program.values[name].line)
        elif name not in program.problems:
            known = program.defaults
            sources[name] = Source("default", owner=known.owner if known and name in known.values else None)
    return sources


def select_relevant(unused: Iterable[Mention], overrides: Mapping[str, int]) -> list[Mention]:
    """Leave out the mentions of settings that the command line overrides for all programs."""
    has_all_durations = overrides.keys() >= {"duration", "renew", "retry"}
    return [item for item in unused if not (item.setting in overrides if item.setting else has_all_durations)]


def resolve_settings(program: Program, base: Settings, overrides: Mapping[str, int], hint: str | None) -> Settings:
    """Fill in the program's values. `base` has the defaults, with the command-line `overrides` already applied.

    Raises:
        SettingsError: A setting that is not overridden cannot be determined. The message lists all such settings.
    """
    problems = {name: program.problems[name] for name in FILE_SETTINGS if name in program.problems.keys() - overrides}
    if problems:
        options = " ".join(
            "--release-on-cancel (if it is true)" if name == "release_on_cancel" else f"--{name} TIME"
            for name in problems
        )
        fix = f"pass {options}" + (f", or {hint}" if hint else "")
        raise SettingsError("\n  ".join([*dict.fromkeys(problems.values()), fix]))
    values: dict[str, Any] = dict(program.defaults.values if program.defaults else {})
    values |= {name: item.value for name, item in program.values.items()}
    return replace(base, **{name: value for name, value in values.items() if name not in overrides})
