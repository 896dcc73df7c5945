"""`oneleader new`: create a spec from a template."""

from pathlib import Path

from oneleader.cli.options.specs import NewOptions
from oneleader.cli.output.console import fail, print_prose, require_output, write
from oneleader.outputs import kinds
from oneleader.spec.shell import quote_path
from oneleader.spec.template import new_spec


def run(request: NewOptions) -> None:
    """Write a starter spec. An existing file is never overwritten."""
    path = request.out or Path(f"{request.name}.elect")
    try:
        text = new_spec(request.name)
    except ValueError as problem:
        fail(str(problem))
    require_output(path, kinds.NEW_SPEC)
    write(path, text, kinds.NEW_SPEC)
    print_prose(f"Created {path}. Next, run: oneleader check {quote_path(path)}")
