"""Admit only the user who started the explorer. Other users of the machine can reach its port too.

The page keeps the secret in the storage of its own origin, and sends it in a header. A cookie would not do, because
the browser sends it to every port of the host.
"""

import secrets
from collections.abc import Collection

from starlette.requests import Request
from starlette.responses import JSONResponse, PlainTextResponse
from starlette.types import ASGIApp, Receive, Scope, Send

PARAMETER = "secret"
EXCHANGE_PATH = "/secret"
"""Where the page exchanges the text in its address for the secret."""
REFUSAL = (
    "This explorer needs its secret. Paste the address that `oneleader explore` has printed into the address bar. "
    "A shared link works in this browser from then on."
)


class Access:
    """The secrets of one server.

    Attributes:
        secret: The one in the printed address, and in each request of the page.
        ticket: One that works only once, for the command that opens the browser, whose arguments everyone can read.
    """

    def __init__(self) -> None:
        self.secret = secrets.token_hex(16)
        self.ticket = secrets.token_hex(16)
        self._has_ticket = True

    def is_secret(self, text: str) -> bool:
        return secrets.compare_digest(text.encode(), self.secret.encode())

    def redeem(self, text: str) -> bool:
        """Return whether the text in an address admits its sender."""
        if self._has_ticket and secrets.compare_digest(text.encode(), self.ticket.encode()):
            self._has_ticket = False
            return True
        return self.is_secret(text)


class SecretMiddleware:
    """Middleware that requires the secret as a bearer token, except for the paths that hold nothing of the user's."""

    def __init__(self, app: ASGIApp, access: Access, public_paths: Collection[str]) -> None:
        self.app = app
        self.access = access
        self.public_paths = public_paths

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http" or scope["path"] in self.public_paths:
            await self.app(scope, receive, send)
            return
        token = Request(scope).headers.get("authorization", "").removeprefix("Bearer ")
        if scope["path"] == EXCHANGE_PATH and self.access.redeem(token):
            await JSONResponse(self.access.secret)(scope, receive, send)
        elif self.access.is_secret(token):
            await self.app(scope, receive, send)
        else:
            await PlainTextResponse(REFUSAL, 403)(scope, receive, send)
