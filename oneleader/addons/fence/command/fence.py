"""`oneleader fence`: reject writes from a deposed leader, with SQL triggers or a proxy."""

import sys

from oneleader.addons.fence.options import FenceOptions
from oneleader.addons.fence.postgresql import InvalidTableNameError, build_fence_sql
from oneleader.cli.output.console import fail, handle_output_errors, print_prose

COVERAGE_NOTE = (
    "oneleader: schema changes are not fenced. Partitions and child tables added later are fully fenced only if a "
    "superuser applies this SQL; the server warns about anything it cannot cover."
)


def run(request: FenceOptions) -> None:
    _reject_inapplicable_options(request)
    match request.kind:
        case "postgres":
            _print_sql(request)
        case "postgres-proxy":
            from oneleader.addons.fence.command.postgresql_proxy import run_proxy

            run_proxy(request)
        case _:
            from oneleader.addons.fence.command.http_proxy import run_proxy

            run_proxy(request)


def _reject_inapplicable_options(request: FenceOptions) -> None:
    """Exit with status 2 if an option does not apply to the requested kind of fencing."""
    options = {
        "--optional": (request.optional, ("postgres", "http")),
        "--election": (request.election, ("postgres",)),
        "--state": (request.state, ("http",)),
        "--listen": (request.listen, ("http", "postgres-proxy")),
        "--reads-too": (request.reads_too, ("http",)),
        "--timeout": (request.timeout, ("http",)),
        "--host-header": (request.host_header is not None, ("http",)),
        "--leader": (request.leader, ("postgres-proxy",)),
        "--insecure": (request.insecure, ("postgres-proxy",)),
        "--sslmode": (request.sslmode, ("postgres-proxy",)),
        "--sslrootcert": (request.sslrootcert, ("postgres-proxy",)),
        "--sslcert": (request.sslcert, ("postgres-proxy",)),
        "--sslkey": (request.sslkey, ("postgres-proxy",)),
    }
    for name, (value, kinds) in options.items():
        if value and request.kind not in kinds:
            fail(f"{name} applies only to {' and '.join(f'`oneleader fence {kind}`' for kind in kinds)}")


def _print_sql(request: FenceOptions) -> None:
    if not request.guarded:
        fail("missing table: name the tables that the leader writes to, for example: oneleader fence postgres orders")
    try:
        text = build_fence_sql(request.guarded, request.election or "leader", optional=request.optional)
    except InvalidTableNameError as error:
        fail(str(error))
    with handle_output_errors():
        print(text, end="")
    print_prose(COVERAGE_NOTE, file=sys.stderr)
