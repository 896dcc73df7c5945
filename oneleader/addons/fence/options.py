"""The options of `fence`, which rejects writes from deposed leaders."""

from pathlib import Path
from typing import Annotated

from oneleader.cli.options.builder import Argument, Option
from oneleader.outputs import kinds
from oneleader.spec.immutable import immutable

HTTP_LISTENS = "127.0.0.1:8200"
POSTGRES_LISTENS = "127.0.0.1:6432"


@immutable
class FenceOptions:
    """Reject writes from a deposed leader.

    `postgres` prints SQL that adds fencing triggers to tables. A connection passes its fencing token as a setting, for
    example with PGOPTIONS='-c oneleader.token=41'.

    `postgres-proxy` runs on an application's host, and adds that host's fencing token to the application's database
    connections.

    `http` runs a proxy in front of a service. A request passes its token in the Fencing-Token header, or in a path
    prefix such as /fencing-token/41/.

    Examples:
      oneleader fence postgres orders shop.payments
      oneleader fence postgres-proxy 10.0.0.9:5432 --leader http://127.0.0.1:8101
      oneleader fence http http://127.0.0.1:8000 --state /var/lib/orders/fence.db
    """

    kind: Annotated[
        str,
        Argument(
            "The kind of fence: postgres, postgres-proxy or http.",
            "KIND",
            choices=("postgres", "postgres-proxy", "http"),
        ),
    ]
    guarded: Annotated[
        tuple[str, ...],
        Argument("The tables to protect, or the address of the server or service behind the proxy.", "TARGET..."),
    ] = ()
    optional: Annotated[
        bool, Option("Also allow writes that carry no fencing token, for example from web servers that never lead.")
    ] = False
    election: Annotated[
        str | None,
        Option(
            "postgres: use the tokens of this election. After a write to one of its tables, all of them reject older "
            "tokens.",
            metavar="NAME",
            shown="leader",
        ),
    ] = None
    state: Annotated[
        Path | None,
        Option(
            "http (required): store the highest token in this file.",
            metavar="FILE",
            writes=kinds.FENCE_STATE,
            shown="none",
        ),
    ] = None
    listen: Annotated[
        str | None,
        Option(
            "http, postgres-proxy: listen on this address.",
            metavar="ADDRESS",
            shown="127.0.0.1:8200 for http, 127.0.0.1:6432 for postgres-proxy",
        ),
    ] = None
    reads_too: Annotated[bool, Option("http: also require a token for GET, HEAD, OPTIONS and TRACE requests.")] = False
    timeout: Annotated[
        str | None,
        Option(
            "http: time out if the service or a client is silent for this long. This also limits the wait for an "
            "older leader's requests to finish.",
            metavar="TIME",
            shown="60 s",
        ),
    ] = None
    leader: Annotated[
        str | None,
        Option(
            "postgres-proxy (required): get the token from this address, which answers GET /leader.",
            metavar="ADDRESS",
            shown="none",
        ),
    ] = None
    sslmode: Annotated[
        str | None,
        Option(
            "postgres-proxy: set the TLS mode for the connection to the server, as in libpq.",
            shown="require; prefer for a local server or with --insecure",
            choices=("disable", "prefer", "require", "verify-ca", "verify-full"),
        ),
    ] = None
    sslrootcert: Annotated[
        Path | None,
        Option(
            "postgres-proxy: verify the server's certificate with this CA.",
            metavar="FILE",
            shown="verify-full: the system's CAs; verify-ca: $PGSSLROOTCERT or ~/.postgresql/root.crt",
        ),
    ] = None
    sslcert: Annotated[
        Path | None,
        Option("postgres-proxy: present this client certificate to the server.", metavar="FILE", shown="none"),
    ] = None
    sslkey: Annotated[
        Path | None, Option("postgres-proxy: use this unencrypted key for --sslcert.", metavar="FILE", shown="none")
    ] = None
    insecure: Annotated[
        bool, Option("postgres-proxy: trust the network. Allow any --listen address, and a remote server without TLS.")
    ] = False
    host_header: Annotated[
        str | None, Option("http: send this Host header to the service.", metavar="HOST", shown="the client's")
    ] = None
