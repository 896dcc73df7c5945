"""`oneleader recheck`: verify a proof certificate."""

from click.exceptions import Exit

from oneleader.api.rechecking import run_recheck
from oneleader.cli.options.proving import RecheckOptions
from oneleader.cli.output.console import (
    exit_on_error,
    fail,
    handle_output_errors,
    measure_width,
    print_json,
    print_prose,
    read,
)
from oneleader.cli.shared.resume import open_run, refuse_inside
from oneleader.modelcheck.proof.trusted.certificate.manifest import InvalidCertificateError, read_manifest


def run(request: RecheckOptions) -> None:
    """Verify a certificate, and exit with the status of the verdict."""
    protocol = read(request.spec) if request.spec is not None else None
    refuse_inside(request.resume, request.folder)
    with open_run(request, "recheck", "" if request.resume is None else _read_spec_hash(request)) as context:
        with exit_on_error(str(request.folder)):
            result = run_recheck(request.folder, protocol, request.seconds, request.with_proofs, context)
        if request.as_json:
            print_json(result.to_json())
        else:
            with handle_output_errors():
                print_prose(result.to_text(columns=measure_width()), end="")
        raise Exit(result.exit_status)


def _read_spec_hash(request: RecheckOptions) -> str:
    with exit_on_error(str(request.folder)):
        try:
            return read_manifest(request.folder).manifest.spec_sha256
        except InvalidCertificateError as problem:
            fail(str(problem))
