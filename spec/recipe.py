"""Apply recipes, which are ready-made edits of the `production` spec.

A recipe is the file `recipes/NAME.diff`. Its first line describes it, and each change follows a line with `@@`.
`recipes/NAME.toml`, if it exists, has the settings that the recipe needs in a cluster of three.
"""

from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path

from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.immutable import immutable

BASE_SPEC = "production"
HUNK_SEPARATOR = "@@\n"
CONFLICTS = {
    ("full_disk", "preferred"): "both change the guard of `on take_over`",
    ("full_disk", "witness"): "both change the guard of `on take_over`",
    ("preferred", "up_to_date"): "a preferred node whose data is behind would keep deposing the leader in vain",
    ("preferred", "witness"): "both change the guard of `on take_over`",
    ("rejections", "up_to_date"): "both change how a node answers `request_vote`",
    ("up_to_date", "zones"): "both change the sizes in `check quick`",
    ("weights", "zones"): "both define `quorum`",
}
WARNINGS = {
    pair: (
        f"{voter} together with application data can leave a majority without a leader: if it has newer data than "
        "the other survivor, it refuses its vote and cannot lead itself"
    )
    for pair, voter in ((("up_to_date", "witness"), "a witness"), (("full_disk", "up_to_date"), "a benched node"))
}


class RecipeError(ValueError):
    """A recipe is unknown, conflicts with another, or does not fit the text."""


@immutable
class Recipe:
    """An edit of `production`, with the TOML settings that its nodes need, which may be empty."""

    description: str
    diff: str
    settings: str


@cache
def list_recipes() -> Mapping[str, Recipe]:
    """Return the recipes by name, in alphabetical order."""
    return {path.stem: _read_recipe(path) for path in sorted(Path(__file__).with_name("recipes").glob("*.diff"))}


def _read_recipe(path: Path) -> Recipe:
    description, _, diff = path.read_text(encoding="utf-8").partition(HUNK_SEPARATOR)
    settings = path.with_suffix(".toml")
    return Recipe(description.strip(), diff, settings.read_text(encoding="utf-8") if settings.exists() else "")


def apply_recipes(names: Collection[str]) -> str:
    """Return the text of `production` with some recipes. The order of the names makes no difference.

    Raises:
        RecipeError: A name is unknown, or two of the recipes conflict.
    """
    recipes = list_recipes()
    for name in names:
        if name not in recipes:
            raise RecipeError(f"unknown recipe {name!r} (recipes: {', '.join(recipes)})")
    for (first, second), reason in CONFLICTS.items():
        if first in names and second in names:
            raise RecipeError(
                f"the recipes {first} and {second} cannot be combined, because {reason}; "
                "choose one, and add the other to your copy by hand"
            )
    text = list_builtin_specs()[BASE_SPEC].read_text(encoding="utf-8")
    for name in sorted(set(names)):
        text = apply_diff(text, recipes[name].diff)
    return text


def list_warnings(names: Collection[str]) -> list[str]:
    """Return the warnings about a combination of recipes."""
    return [warning for pair, warning in WARNINGS.items() if set(pair) <= set(names)]


def apply_diff(text: str, diff: str) -> str:
    """Return `text` with the changes of a diff that has no line numbers.

    Raises:
        RecipeError: The old lines of a change do not occur exactly once in the text.
    """
    for hunk in diff.split(HUNK_SEPARATOR):
        old = "".join(f"{line[1:]}\n" for line in hunk.splitlines() if not line.startswith("+"))
        new = "".join(f"{line[1:]}\n" for line in hunk.splitlines() if not line.startswith("-"))
        if text.count(old) != 1:
            raise RecipeError(f"this change fits {text.count(old)} places of the file:\n{old}")
        text = text.replace(old, new)
    return text
