"""Admit only the user who started the explorer. Other users of the machine can reach its port too."""

import secrets

from starlette.requests import Request
from starlette.responses import PlainTextResponse
from starlette.types import ASGIApp, Message, Receive, Scope, Send

PARAMETER = "secret"
REFUSAL = (
    "This explorer needs its secret. Open the address that `oneleader explore` has printed. "
    "A shared link works in this browser from then on."
)


class Access:
    """The secrets of one server.

    Attributes:
        secret: The one in the printed address, and in the cookie.
        ticket: One that works only once, for the command that opens the browser, whose arguments everyone can read.
    """

    def __init__(self) -> None:
        self.secret, self.ticket = secrets.token_hex(16), secrets.token_hex(16)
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
    """Middleware that requires the secret in the address or in a cookie, and sets the cookie from the address."""

    def __init__(self, app: ASGIApp, access: Access, port: int) -> None:
        self.app, self.access = app, access
        self.cookie = f"oneleader-{port}"  # All ports of a host share its cookies.

    async def __call__(self, scope: Scope, receive: Receive, send: Send) -> None:
        if scope["type"] != "http":
            await self.app(scope, receive, send)
            return
        request = Request(scope)

        async def set_cookie(message: Message) -> None:
            if message["type"] == "http.response.start":
                cookie = f"{self.cookie}={self.access.secret}; Path=/; HttpOnly; SameSite=Strict"
                message = {**message, "headers": [*message.get("headers", ()), (b"set-cookie", cookie.encode())]}
            await send(message)

        if self.access.redeem(request.query_params.get(PARAMETER, "")):
            await self.app(scope, receive, set_cookie)
        elif self.access.is_secret(request.cookies.get(self.cookie, "")):
            await self.app(scope, receive, send)
        else:
            await PlainTextResponse(REFUSAL, 403)(scope, receive, send)
