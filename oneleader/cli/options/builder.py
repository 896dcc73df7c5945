"""Build a click command from a frozen dataclass whose annotated fields are its options.

The class defines the parser, `--help`, shell completion, and the value that the command receives.
"""

from collections.abc import Callable, Iterable, Sequence
from contextlib import suppress
from dataclasses import MISSING, Field, fields
from inspect import cleandoc
from pathlib import Path
from types import NoneType, UnionType
from typing import Any, Union, get_args, get_origin, get_type_hints

import click
from click.shell_completion import CompletionItem

from oneleader.cli.options.groups import COMMON, COMMON_FLAGS, TITLES, choose_section
from oneleader.outputs.kinds import Kind
from oneleader.spec.immutable import immutable

Completer = Callable[[Sequence[str], str], Iterable[CompletionItem]]
"""Returns the completions of an incomplete word, given the preceding arguments and that word."""

TYPES: dict[type, click.ParamType[Any]] = {
    str: click.STRING,
    int: click.INT,
    float: click.FLOAT,
    bool: click.BOOL,
    Path: click.Path(path_type=Path),
}

MAX_FLAG_COLUMNS = 22

SYNONYMS = {
    "--within": ("--nodes", "To set the cluster size, pass --nodes 3."),
    "--sizes": ("--nodes", "To set the cluster size, pass --nodes 3."),
    "--threads": ("--jobs", "To set the number of cores, pass --jobs N."),
    "--pauses": ("--round-trips", "To test the timers against pauses, pass it to `oneleader compare`."),
    "--zones": ("--round-trips", "Pass the round trip between zones as --round-trips, or use `oneleader compare`."),
}
"""For a flag that only some commands have, the flag with the same purpose in others, and the advice to use that."""


def parse_seconds(value: str | float) -> float:
    """Convert the value of a SECONDS option, which is a plain number or a duration such as `2m`."""
    with suppress(ValueError):
        return float(value)
    # Importing the runtime here keeps `--help` fast.
    from oneleader.runtime.configuration.durations import DurationError, parse_duration

    try:
        return parse_duration(str(value))
    except DurationError as problem:
        raise click.BadParameter(str(problem)) from None


@immutable
class Option:
    """A named command-line option.

    Attributes:
        names: The flags, if they differ from the field's name.
        shown: The default as `--help` describes it, if the value is not self-explanatory.
        choices: The allowed values.
        writes: The kind of output, if the value is a path that the command writes to.
        extends: The field of an input that may be the same file, because the output keeps its text.
    """

    help: str
    names: tuple[str, ...] = ()
    metavar: str | None = None
    shown: str | None = None
    choices: Iterable[str] | None = None
    complete: Completer | None = None
    writes: Kind | None = None
    extends: str | None = None


@immutable
class Output:
    """An option that names an output."""

    field: str
    flag: str
    kind: Kind
    extends: str | None


@immutable
class Argument:
    """A positional command-line argument."""

    help: str
    metavar: str
    shown: str | None = None
    choices: Iterable[str] | None = None
    complete: Completer | None = None


class _Positional(click.Argument):
    """A positional argument with a line in `--help`."""

    def __init__(self, name: str, about: Argument, **given: Any) -> None:
        super().__init__([name], metavar=about.metavar if given["required"] else f"[{about.metavar}]", **given)
        self.line = (about.metavar, about.help + (f"  [default: {about.shown}]" if about.shown else ""))


class _Command(click.Command):
    """A command whose `--help` lists its arguments, its common options and examples, and then the other options."""

    def parse_args(self, ctx: click.Context, args: list[str]) -> list[str]:
        try:
            return super().parse_args(ctx, args)
        except click.NoSuchOption as error:
            # Click suggests options with a similar spelling, which does not help with these synonyms.
            synonym, advice = SYNONYMS.get(error.option_name, ("", ""))
            if any(synonym in option.opts for option in self.params):
                message = f"No such option '{error.option_name}'. {advice}"
                raise click.NoSuchOption(error.option_name, message, ctx=ctx) from None
            raise

    def format_options(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        rows = [parameter.line for parameter in self.params if isinstance(parameter, _Positional)]
        if rows:
            with formatter.section("Arguments"):
                formatter.write_dl(rows)
        sections: dict[str, list[tuple[str, str]]] = {title: [] for title in TITLES}
        for option in self.get_params(ctx):
            if isinstance(option, click.Option) and (record := option.get_help_record(ctx)):
                sections[choose_section(self.name or "", option.opts[0])].append(record)
        for title, records in sections.items():
            if records:
                with formatter.section(title if self.name in COMMON_FLAGS else "Options"):
                    formatter.write_dl(records, col_max=MAX_FLAG_COLUMNS)
            if title == COMMON:
                super().format_epilog(ctx, formatter)

    def format_epilog(self, ctx: click.Context, formatter: click.HelpFormatter) -> None:
        """Print nothing, because the examples follow the common options."""


def build_command(name: str, options: type, run: Callable[[Any], None]) -> click.Command:
    """Build a command that calls `run` with an instance of the dataclass `options`.

    The class's docstring is the help text. The part after `Examples:` is not rewrapped.
    """
    text, _, examples = cleandoc(options.__doc__ or "").partition("\n\nExamples:\n")
    hints = get_type_hints(options, include_extras=True)
    return _Command(
        name,
        callback=lambda **attributes: run(options(**attributes)),
        params=[_build_parameter(field, hints[field.name]) for field in fields(options)],
        help=text,
        short_help=text.partition("\n")[0].removesuffix("."),
        epilog=f"\b\nExamples:\n{examples}" if examples else None,
    )


def list_outputs(options: type) -> list[Output]:
    """Return the options of a command that name an output."""
    hints = get_type_hints(options, include_extras=True)
    declared = {field.name: get_args(hints[field.name])[1] for field in fields(options)}
    return [
        Output(name, _list_flags(name, option)[0], option.writes, option.extends)
        for name, option in declared.items()
        if isinstance(option, Option) and option.writes is not None
    ]


def _list_flags(name: str, option: Option) -> tuple[str, ...]:
    return option.names or (f"--{name.replace('_', '-')}",)


def _build_parameter(field: Field[Any], hint: Any) -> click.Parameter:
    annotated, declaration = get_args(hint)
    kind, is_multiple = _unwrap_type(annotated)
    required = field.default is MISSING
    attributes: dict[str, Any] = {"type": TYPES[kind], "required": required}
    if not required and not is_multiple:
        attributes["default"] = field.default
    if declaration.complete is not None:
        attributes["shell_complete"] = _adapt_completer(declaration.complete)
    if declaration.metavar == "SECONDS":
        attributes["type"] = parse_seconds
    if declaration.choices is not None:
        attributes["type"] = click.Choice(list(declaration.choices))
    if isinstance(declaration, Argument):
        return _Positional(field.name, declaration, nargs=-1 if is_multiple else 1, **attributes)
    names = _list_flags(field.name, declaration)
    if kind is bool:
        attributes |= {"is_flag": True} if "/" not in names[0] else {}
    default = "none" if required else _describe_default(field.default, declaration)
    return click.Option(
        [field.name, *names],
        help=declaration.help + ("" if default in ("off", "none") else f"  [default: {default}]"),
        metavar=declaration.metavar,
        multiple=is_multiple,
        show_default=False,
        **attributes,
    )


def _describe_default(default: object, option: Option) -> str:
    if option.shown is not None:
        return option.shown
    if isinstance(default, bool):
        switches = option.names[0].split("/") if option.names else []
        return switches[0 if default else 1] if len(switches) == 2 else "off"
    if default in (None, (), ""):
        return "none"
    return f"{default:g}" if isinstance(default, float) else str(default)


def _unwrap_type(annotated: Any) -> tuple[type, bool]:
    """Return the type of a single value, and whether the parameter takes several."""
    if get_origin(annotated) in (Union, UnionType):
        (annotated,) = (member for member in get_args(annotated) if member is not NoneType)
    if get_origin(annotated) is tuple:
        return get_args(annotated)[0], True
    return annotated, False


def _adapt_completer(complete: Completer) -> Callable[[click.Context, click.Parameter, str], list[CompletionItem]]:
    def complete_word(context: click.Context, _: click.Parameter, incomplete: str) -> list[CompletionItem]:
        # Use the raw arguments: parsing an incomplete line drops words before an option that has no value yet.
        words = context.parent.args if context.parent is not None else ()
        return [item for item in complete(words, incomplete) if item.value.startswith(incomplete)]

    return complete_word
