"""Check the paths of all options that name an output, before a command starts its work."""

from collections.abc import Iterable, Iterator
from dataclasses import fields
from itertools import permutations
from pathlib import Path
from typing import Any

from oneleader.cli.options.builder import Output
from oneleader.cli.output.console import exit_on_error, fail
from oneleader.outputs.guard import ForeignFileError, is_stream, require_replaceable
from oneleader.outputs.kinds import Shape
from oneleader.spec.builtin import locate_spec


def validate_outputs(request: Any, outputs: dict[Output, Path]) -> None:
    """Exit with status 2 if one of the given outputs would destroy a file of the user's, or another output."""
    for (output, path), (other, other_path) in permutations(outputs.items(), 2):
        if output.kind.shape is Shape.SHARED_DIRECTORY or is_stream(path):
            continue
        if other_path.resolve().is_relative_to(path.resolve()):
            fail(f"{other.flag}: choose a path outside {path}, which {output.flag} replaces")
    inputs = dict(_iter_inputs(request, {output.field for output in outputs}))
    for output, path in outputs.items():
        protected = [given for name, paths in inputs.items() if name != output.extends for given in paths]
        with exit_on_error(str(path)):
            try:
                if output.kind.shape is Shape.SHARED_DIRECTORY:
                    if path.exists() and not path.is_dir():
                        fail(f"{output.flag}: {path} is not a directory")
                elif output.kind.shape is Shape.PREDICTABLE_FILE or _is_among(path, inputs.get(output.extends, ())):
                    # The command deals with the content itself.
                    require_replaceable(path, output.kind, inputs=protected, predict=path.read_bytes)
                else:
                    require_replaceable(path, output.kind, inputs=protected)
            except ForeignFileError as error:
                fail(f"{output.flag}: {error}")


def _iter_inputs(request: Any, outputs: set[str]) -> Iterator[tuple[str | None, list[Path]]]:
    for field in fields(request):
        if field.name not in outputs:
            value = getattr(request, field.name)
            values = value if isinstance(value, tuple) else (value,)
            # The name of a built-in spec does not stand for a directory that has the same name.
            yield field.name, [locate_spec(path) for path in values if isinstance(path, Path)]


def _is_among(path: Path, others: Iterable[Path]) -> bool:
    return any(path.resolve() == other.resolve() for other in others)
