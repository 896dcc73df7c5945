"""`oneleader fmt`: format specs."""

from pathlib import Path

from click.exceptions import Exit

from oneleader.api.loading import reject_missing_suffix
from oneleader.cli.options.specs import FmtOptions
from oneleader.cli.output.annotations import annotate_unformatted
from oneleader.cli.output.atomic_write import encode_like
from oneleader.cli.output.console import exit_on_error, overwrite
from oneleader.cli.shared.batch import expand_specs, most_severe, print_summary
from oneleader.spec.formatting.format import format_source
from oneleader.spec.parsing.parser import read_spec_bytes
from oneleader.spec.source import Source, decode_text

UNCHANGED, REWRITTEN, UNFORMATTED, ERROR = "unchanged", "rewritten", "needs formatting", "error"
EXIT_STATUS = {UNCHANGED: 0, REWRITTEN: 0, UNFORMATTED: 1, ERROR: 2}


def run(request: FmtOptions) -> None:
    """Format each spec, or with `--check` only report it. A spec with errors is left alone and stops no other."""
    # Built-in specs are never formatted, so a directory with the name of one is just a directory.
    paths = expand_specs(request.specs, built_ins=False)
    outcomes = {path: _format(path, request.check) for path in paths}
    if len(request.specs) > 1 or request.specs[0].is_dir():
        print_summary(outcomes)
    elif outcomes[paths[0]] in (REWRITTEN, UNFORMATTED):
        print(f"{paths[0]} {outcomes[paths[0]]}")
    if status := most_severe(EXIT_STATUS[outcome] for outcome in outcomes.values()):
        raise Exit(status)


def _format(path: Path, check_only: bool) -> str:
    try:
        with exit_on_error(str(path)):
            reject_missing_suffix(path)
            content = read_spec_bytes(path)
            formatted = encode_like(content, format_source(Source(str(path), decode_text(content, str(path)))))
        if formatted == content:
            return UNCHANGED
        if check_only:
            annotate_unformatted(path)
            return UNFORMATTED
        overwrite(path, formatted)
    except Exit:
        return ERROR
    return REWRITTEN
