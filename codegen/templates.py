"""The Jinja environment and the filters for generated files."""

from collections.abc import Iterable, Mapping

from jinja2 import Environment, PackageLoader, StrictUndefined

STEP = "    "


def create_environment(package: str) -> Environment:
    """Return a Jinja environment for the templates in `package`. Using an undefined variable is an error."""
    jinja = Environment(
        loader=PackageLoader(package),
        undefined=StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
        keep_trailing_newline=True,
    )
    jinja.filters |= {"tuple": format_tuple, "dict": format_dict}
    jinja.globals["stacked"] = format_stacked
    return jinja


def format_tuple(items: Iterable[str], indent: int = 0) -> str:
    """Format strings as a Python tuple, one per line if there are several. `indent` counts indentation levels."""
    listed = [f'"{item}"' for item in items]
    return f"({listed[0]},)" if len(listed) == 1 else format_stacked("(", listed, ")", indent)


def format_dict(entries: Mapping[str, str], indent: int = 0) -> str:
    """Format string keys and the source text of their values as a Python dictionary, one entry per line."""
    return format_stacked("{", [f'"{key}": {value}' for key, value in entries.items()], "}", indent)


def format_stacked(opening: str, items: Iterable[str], closing: str, indent: int = 0) -> str:
    """Format items between brackets, one per line."""
    lines = "".join(f"{STEP * (indent + 1)}{item},\n" for item in items)
    return f"{opening}\n{lines}{STEP * indent}{closing}" if lines else opening + closing
