"""`specs --with` writes an ordinary spec, and the guide shows the same recipes."""

import re
import tomllib
from itertools import combinations

import pytest

from oneleader.spec.recipe import CONFLICTS, RecipeError, apply_diff, apply_recipes, list_recipes
from tests.docs.markdown import blocks
from tests.paths import ROOT
from tests.recipes.recipes_support import RECIPES
from tests.support.commands import run_cli

GUIDE = ROOT / "docs/how-to/change-the-default-election.md"


def copy_with(directory, recipes, spec="production"):
    return run_cli("specs", spec, "--with", recipes, "--copy", "my.elect", cwd=directory)


def test_specs_lists_every_recipe():
    listed = run_cli("specs").stdout
    assert RECIPES
    assert all(re.search(rf"^  {name} +\S", listed, re.MULTILINE) for name in RECIPES)


def test_copy_has_the_recipes_and_is_never_overwritten(tmp_path):
    done = copy_with(tmp_path, "witness,tenure")
    assert (done.returncode, done.stderr) == (0, "")
    text = (tmp_path / "my.elect").read_text()
    assert "given witness: bool" in text and "timer tenure" in text
    assert copy_with(tmp_path, "zones").returncode == 2
    assert (tmp_path / "my.elect").read_text() == text


def test_order_and_repetition_make_no_difference():
    printed = run_cli("specs", "production", "--with", "witness, weights", "--with", "witness").stdout
    assert printed == apply_recipes(["weights", "witness"])


def test_printed_settings_are_valid_together(tmp_path):
    lines = copy_with(tmp_path, "witness,zones,action").stdout.splitlines()
    settings = tomllib.loads("\n".join(line for line in lines if line.startswith("  ")))
    assert (settings["actions"], set(settings["given"])) == (["campaign"], {"witness", "zone"})


@pytest.mark.parametrize(("first", "second"), CONFLICTS)
def test_conflict_is_refused_by_name(tmp_path, first, second):
    done = copy_with(tmp_path, f"{second},tenure,{first}")
    assert done.returncode == 2
    assert first in done.stderr and second in done.stderr and "tenure" not in done.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize(("spec", "recipes"), [("production", "witnes"), ("production", ""), ("raft", "witness")])
def test_bad_input_names_a_valid_recipe(tmp_path, spec, recipes):
    done = copy_with(tmp_path, recipes, spec)
    assert done.returncode == 2
    assert "witness" in done.stderr
    assert not list(tmp_path.iterdir())


@pytest.mark.parametrize("recipe", ["witness", "full_disk"])
def test_voter_that_cannot_lead_gets_a_warning_with_data(tmp_path, recipe):
    done = copy_with(tmp_path, f"{recipe},up_to_date")
    assert done.returncode == 0
    assert "warning" in done.stderr


def test_every_combination_without_a_conflict_applies():
    allowed = [
        names
        for count in range(len(RECIPES) + 1)
        for names in combinations(RECIPES, count)
        if CONFLICTS.keys().isdisjoint(combinations(names, 2))
    ]
    assert len({apply_recipes(names) for names in allowed}) == len(allowed)


@pytest.mark.parametrize("text", ["b\n", "a\na\n"])
def test_change_must_fit_exactly_one_place(text):
    with pytest.raises(RecipeError):
        apply_diff(text, "-a\n+c\n")


def test_guide_shows_the_recipes_unchanged():
    shown = [block for block in blocks(GUIDE) if block.option("recipe")]
    assert shown
    for block in shown:
        recipe = list_recipes()[block.option("recipe")]
        assert block.text == {"diff": recipe.diff, "toml": recipe.settings}[block.language], block.name


def test_guide_lists_every_recipe_with_its_conflicts():
    rows = re.findall(r"^\| \[`(\w+)`\]\S+ \|.*\|(.*)\|$", GUIDE.read_text(encoding="utf-8"), re.MULTILINE)
    assert sorted(name for name, _ in rows) == RECIPES
    listed = {(name, other) for name, cell in rows for other in re.findall(r"`(\w+)`", cell)}
    assert listed == {*CONFLICTS, *(pair[::-1] for pair in CONFLICTS)}
