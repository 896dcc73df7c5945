"""`oneleader specs`: browse the built-in specs."""

import sys
from pathlib import Path
from textwrap import indent

from oneleader.cli.editing import show
from oneleader.cli.options.specs import ShowOptions, SpecsOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_terminal,
    print_note,
    print_prose,
    print_styled,
    resolve_spec,
    write,
)
from oneleader.modelcheck.base.words import fit_line
from oneleader.outputs import kinds
from oneleader.spec.builtin import BROKEN, PROTOCOLS, list_builtin_specs, read_description
from oneleader.spec.formatting.highlight import highlight
from oneleader.spec.recipe import BASE_SPEC, RecipeError, apply_recipes, list_recipes, list_warnings
from oneleader.spec.shell import quote_path

HEADS = {
    PROTOCOLS: "Correct specs, which you can use as a starting point:",
    BROKEN: "Specs with one common bug each (`oneleader check NAME` shows the counterexample):",
}
RECIPES_HEADING = f"Recipes, which edit the default election (`oneleader specs {BASE_SPEC} --with NAME,NAME`):"


def run(request: SpecsOptions) -> None:
    """List the built-in specs, print one or copy one. An existing file is never overwritten."""
    if request.recipes:
        _write_edit(request)
    elif request.name is None:
        if request.copy is not None:
            fail("--copy: name the spec to copy, for example: oneleader specs raft --copy my.elect")
        _list_specs()
    elif request.copy is None:
        show.run(ShowOptions(Path(request.name)))
    else:
        with exit_on_error(request.name):
            content = resolve_spec(Path(request.name)).read_bytes()
        _create_file(request.copy, content)


def _list_specs() -> None:
    sections = {
        heading: {name: read_description(path) for name, path in list_builtin_specs(folder).items()}
        for folder, heading in HEADS.items()
    }
    sections[RECIPES_HEADING] = {name: recipe.description for name, recipe in list_recipes().items()}
    width, columns = max(map(len, list_builtin_specs())), measure_terminal(sys.stdout)
    with handle_output_errors():
        for heading, descriptions in sections.items():
            print_prose(heading)
            for name, description in descriptions.items():
                print(*fit_line(f"  {name:<{width}}  {description}", columns, width + 4), sep="\n")
            print()
        print_prose("To print a spec, run `oneleader specs NAME`. To copy it, add --copy FILE.")


def _write_edit(request: SpecsOptions) -> None:
    """Print or copy `production` with recipes, and name the settings that its nodes need."""
    if request.name != BASE_SPEC:
        fail(f"--with: recipes apply only to {BASE_SPEC}, for example: oneleader specs {BASE_SPEC} --with witness")
    names = [name.strip() for value in request.recipes for name in value.split(",")]
    try:
        text = apply_recipes(names)
    except RecipeError as error:
        fail(f"--with: {error}")
    if request.copy is None:
        print_styled(highlight(text), sys.stdout)
    else:
        _create_file(request.copy, text.encode())
        # In alphabetical order, the top-level key of `action` precedes the tables, as TOML requires.
        if settings := "".join(recipe.settings for name, recipe in list_recipes().items() if name in names):
            print_prose("To deploy it, add settings such as these to the configuration of every node:")
            print(indent(settings, "  "), end="")
    for warning in list_warnings(names):
        print_note(f"warning: {warning}")


def _create_file(file: Path, content: bytes) -> None:
    write(file, content, kinds.NEW_SPEC)
    print_prose(f"Created {file}. Next, run: oneleader check {quote_path(file)}")
