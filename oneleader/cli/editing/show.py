"""`oneleader show`: print a spec."""

import sys

from oneleader.cli.options.specs import ShowOptions
from oneleader.cli.output.console import exit_on_error, print_styled, resolve_spec
from oneleader.spec.control_characters import replace_controls
from oneleader.spec.formatting.highlight import highlight
from oneleader.spec.parsing.parser import read_spec_text


def run(request: ShowOptions) -> None:
    """Print the source of a spec, with syntax highlighting on a terminal."""
    with exit_on_error(str(request.spec)):
        text = read_spec_text(resolve_spec(request.spec))
    print_styled(highlight(replace_controls(text)), sys.stdout)
