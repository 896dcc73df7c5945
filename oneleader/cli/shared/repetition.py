"""Derive a command that repeats the current one from its parsed options, so that it can lack none of them."""

from collections.abc import Collection, Iterator
from dataclasses import fields
from typing import Any

from click import get_current_context


def iter_option_words(request: Any, omitted: Collection[str]) -> Iterator[str]:
    """Yield the flag and the value of each option that has been changed. The `omitted` fields include all switches."""
    flags = {parameter.name: parameter.opts[0] for parameter in get_current_context().command.params}
    for option in fields(request):
        value = getattr(request, option.name)
        if option.name not in omitted and value != option.default:
            for each in value if isinstance(value, tuple) else (value,):
                yield from (flags[option.name], str(each))
