"""Put a report's statements into words.

A report holds its claims as data. Their words and the page's templates form a *wording*, which every page embeds, so
rewording a sentence changes nothing for the reports that exist.
"""

import string
import tomllib
from collections.abc import Iterator, Mapping
from functools import cache
from importlib.resources import files
from typing import Any

import msgspec

from oneleader.report.model import Part, Statement, Text

CONJUNCTIONS = ("and", "or")
SEPARATORS = {"commas": ", ", "semicolons": "; ", "sentences": ". "}


class WordingError(Exception):
    """A statement does not fit its phrase."""


class Wording(Part, frozen=True):
    """A phrase for each kind of statement, and the Jinja templates of the page and of its timings.

    A phrase is a format string. A list takes the format spec `and`, `or`, `commas`, `semicolons` or `sentences`.
    """

    phrases: dict[str, str]
    page: str
    times: str

    def format(self, text: Text) -> str:
        """Return the words for a statement. Raises WordingError."""
        if isinstance(text, str):
            return text
        try:
            return _PhraseFormatter(self).vformat(self.phrases[text.kind], (), text.values)
        except (LookupError, ValueError, TypeError) as problem:
            raise WordingError(f"the statement `{text.kind}` is unknown or incomplete: {problem}") from None

    def label(self, table: str, key: str) -> str:
        """Return the word that a reader sees for a value. By default, that is the value itself."""
        return self.phrases.get(f"{table}.{key}", key)

    def apply[T](self, value: T) -> T:
        """Return a report, or a part of one, with each statement replaced by its words. Raises WordingError."""
        result: Any = value
        if isinstance(value, Statement):
            result = self.format(value)
        elif isinstance(value, tuple):
            result = tuple(map(self.apply, value))
        elif isinstance(value, Part):
            result = type(value)(**{name: self.apply(part) for name, part in msgspec.structs.asdict(value).items()})
        return result  # type: ignore[no-any-return]


class _PhraseFormatter(string.Formatter):
    def __init__(self, wording: Wording) -> None:
        self._wording = wording

    def format_field(self, value: Any, format_spec: str) -> str:
        if isinstance(value, Statement):
            return self._wording.format(value)
        if not isinstance(value, tuple):
            return "" if value is None else format(value, format_spec)
        words = [self.format_field(part, "") for part in value]
        if format_spec in CONJUNCTIONS:
            return f"{', '.join(words[:-1])} {format_spec} {words[-1]}" if words[1:] else "".join(words)
        return SEPARATORS[format_spec].join(words)


@cache
def load_wording(*subdirectory: str) -> Wording:
    """Return this release's wording, or the one in a subdirectory of its templates."""
    directory = files("oneleader.report").joinpath("templates", *subdirectory)
    phrases, page, times = (
        (directory / name).read_text(encoding="utf-8") for name in ("phrases.toml", "report.html.j2", "times.html.j2")
    )
    return Wording(phrases=dict(_flatten(tomllib.loads(phrases))), page=page, times=times)


@cache
def load_brief_wording() -> Wording:
    """Return this release's wording with the short phrases for the terminal in place of the full ones."""
    text = (files("oneleader.report") / "templates" / "brief.toml").read_text(encoding="utf-8")
    full = load_wording()
    return msgspec.structs.replace(full, phrases=full.phrases | dict(_flatten(tomllib.loads(text))))


def _flatten(table: Mapping[str, Any], prefix: str = "") -> Iterator[tuple[str, str]]:
    for key, value in table.items():
        if isinstance(value, str):
            yield f"{prefix}{key}", value
        else:
            yield from _flatten(value, f"{prefix}{key}.")
