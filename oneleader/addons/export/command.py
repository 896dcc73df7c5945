"""`oneleader export`: translate a spec to TLA+, Murphi or Lean."""

from oneleader.addons.export.exporting import export
from oneleader.addons.export.options import ExportOptions
from oneleader.cli.output.console import exit_on_error, print_note, read, require_output, write
from oneleader.cli.shared.nodes_option import resolve_sizes
from oneleader.outputs import kinds


def run(request: ExportOptions) -> None:
    """Write the exported files to the `--out` directory, or print them."""
    protocol = read(request.spec)
    with exit_on_error():
        result = export(
            protocol,
            request.to,  # type: ignore[arg-type]  # the parser has checked the choice
            within=resolve_sizes(protocol, request.nodes, request.within),
            faults=request.faults,
            timed=request.timed,
            symmetry=request.symmetry,
            inductive=request.inductive,
        )
    for warning in result.warnings:
        print_note(warning)
    files = result.files
    if request.out is None:
        print("\n".join(files.values()), end="")
        return
    for name, text in files.items():
        require_output(request.out / name, kinds.EXPORT, text.encode)
    with exit_on_error():
        request.out.mkdir(parents=True, exist_ok=True)
    for name, text in files.items():
        write(request.out / name, text, kinds.EXPORT)
        print(request.out / name)
