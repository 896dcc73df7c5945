"""Read specs from files and strings."""

from collections.abc import Callable
from os import PathLike
from pathlib import Path

from oneleader.api.errors import InputError, public
from oneleader.api.results import ignore
from oneleader.spec.builtin import locate_spec, suggest_spec_names
from oneleader.spec.diagnostics import Diagnostic
from oneleader.spec.parsing.parser import read_spec_text
from oneleader.spec.protocol import Protocol
from oneleader.spec.source import Source, TextDecodeError
from oneleader.spec.typechecking import typecheck


def load(spec: str | PathLike[str], *, on_warning: Callable[[Diagnostic], None] = ignore) -> Protocol:
    """Read and type-check a spec.

    Args:
        spec: The path of a file, or the name of a built-in spec such as `"raft"`. An existing file takes precedence.
        on_warning: Called with each warning about the spec.

    Raises:
        SpecError: The spec has errors.
        InputError: The file does not exist or is not text, or `spec` is the text of a spec instead of its path.
        OSError: The file cannot be read.
    """
    if isinstance(spec, str) and "\n" in spec:
        raise InputError("expected a path or a name; use `parse` for the text of a spec", "spec")
    file = find_spec_file(Path(spec))
    try:
        text = read_spec_text(file)
    except TextDecodeError as problem:
        raise InputError(str(problem)) from None
    return parse(text, str(file), on_warning=on_warning)


@public
def parse(text: str, name: str = "<string>", *, on_warning: Callable[[Diagnostic], None] = ignore) -> Protocol:
    """Type-check the text of a spec.

    Args:
        text: The spec.
        name: The file name to show in diagnostics.
        on_warning: Called with each warning about the spec.

    Raises:
        SpecError: The spec has errors.
    """
    protocol, warnings = typecheck.check(Source(name, text))
    for warning in warnings:
        on_warning(warning)
    return protocol


def find_spec_file(spec: Path) -> Path:
    """Return the file that a path or the name of a built-in spec refers to, or raise InputError."""
    file = locate_spec(spec)
    if not file.exists() or file.is_dir():
        reject_missing_suffix(spec)
    if not file.exists():
        names = " or ".join(f"`{name}`" for name in suggest_spec_names(spec))
        hint = "" if spec.suffix or len(spec.parts) > 1 else "; `oneleader specs` lists the built-in specs"
        suggestion = f"; did you mean the built-in spec {names}?" if names else hint
        raise InputError(f"{spec}: No such file or directory{suggestion}")
    return file


def reject_missing_suffix(spec: Path) -> None:
    """Raise InputError if `spec` is not a file, but would be one with the suffix `.elect`."""
    with_suffix = Path(f"{spec}.elect")
    if with_suffix.is_file() and (not spec.exists() or spec.is_dir()):
        reason = "Is a directory" if spec.is_dir() else "No such file or directory"
        raise InputError(f"{spec}: {reason}; did you mean `{with_suffix}`?")
