"""Read the recipes from the guide, and apply them to `production`."""

import functools
import tomllib
from typing import Any

from oneleader import api
from tests.docs.markdown import Block, apply_diff, blocks
from tests.paths import ROOT

BLOCKS = [block for block in blocks(ROOT / "docs/how-to/change-the-default-election.md") if block.option("recipe")]
RECIPES = [str(block.option("recipe")) for block in BLOCKS if block.language == "diff"]
CONFLICTS = [{"weights", "zones"}, {"zones", "up_to_date"}, {"rejections", "up_to_date"}, {"witness", "full_disk"}]
"""The recipes that change the same line or message, and have to be merged by hand."""


def edit_production(*recipes: str) -> str:
    """Return the text of `production` with the changes of some recipes."""
    return functools.reduce(apply_diff, _select("diff", recipes), api.load("production").source.text)


def read_settings(*recipes: str) -> dict[str, Any]:
    """Return what some recipes add to the configuration of a cluster of three."""
    settings: dict[str, Any] = {"actions": [], "given": {}}
    for block in _select("toml", recipes):
        added = tomllib.loads(block.text)
        settings["actions"] += added.pop("actions", [])
        settings["given"] |= added.pop("given", {})
        assert not added
    return settings


def _select(language: str, recipes: tuple[str, ...]) -> list[Block]:
    return [block for block in BLOCKS if block.language == language and block.option("recipe") in recipes]
