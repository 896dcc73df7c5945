"""Apply the recipes to `production`, and read their settings."""

import tomllib
from itertools import combinations
from typing import Any

from oneleader.spec.recipe import CONFLICTS, apply_recipes, list_recipes

RECIPES = list(list_recipes())
COMPATIBLE_PAIRS = [pair for pair in combinations(RECIPES, 2) if pair not in CONFLICTS]


def edit_production(*recipes: str) -> str:
    """Return the text of `production` with the changes of some recipes."""
    return apply_recipes(recipes)


def read_settings(*recipes: str) -> dict[str, Any]:
    """Return what some recipes add to the configuration of a cluster of three."""
    text = "".join(list_recipes()[name].settings for name in sorted(recipes))
    return {"actions": [], "given": {}, **tomllib.loads(text)}
