"""Settings of shipped specs, as the page has them."""

from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.source import read_text
from oneleader.tools.explorer.settings import Settings


def settings(name: str, **words: str) -> Settings:
    return Settings(name=name, text=read_text(list_builtin_specs()[name]), **words)
