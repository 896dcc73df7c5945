"""Monitor a node's certificate for expiry, and load a renewed one while the node runs."""

import asyncio
import ssl
import time
from dataclasses import dataclass
from logging import Logger
from typing import Any

from oneleader.runtime.base.daemon_thread import run_in_daemon_thread
from oneleader.runtime.base.time_format import format_timestamp
from oneleader.runtime.transport.notices import quote_value
from oneleader.runtime.transport.reloading import ReloadingContext, digest_files
from oneleader.runtime.transport.tls import (
    Contexts,
    TlsFiles,
    TlsFilesError,
    contexts,
    explain_rejected_files,
    reload_contexts,
    require_mutual_tls,
)

SECONDS_PER_DAY = 24 * 3600.0
EXPIRY_WARNING_SECONDS = 30 * SECONDS_PER_DAY
"""A certificate that expires within this many seconds causes a warning."""
CHECK_INTERVAL_SECONDS = 5.0
"""Seconds between two checks of the files.

New files are loaded only once two checks have seen the same contents, because they are written one after another.
"""


@dataclass(frozen=True)
class Certificate:
    """The reported status of a certificate."""

    ends: str | None
    """When the certificate or its CA expires, whichever is earlier."""
    warnings: tuple[str, ...] = ()


class OwnCertificate:
    """A node's own certificate, which must be issued for `name`.

    Use it only from the node's event loop. The constructor may raise `TlsFilesError`.
    """

    def __init__(self, files: TlsFiles, name: str, logger: Logger) -> None:
        self.files = files
        self._name, self._logger = name, logger
        self._tried_digest = digest_files(files)
        """The digest of the files when they were last loaded or rejected."""
        self._load_error: str | None = None
        """Why the current files are not in use, if they are not."""
        self._rejection_reason: str | None = None
        self._warned_at = float("-inf")
        """When the expiry warning was last logged. It is logged once a day, even if certificates last only hours."""
        self.contexts = contexts(files)

    def get_status(self) -> Certificate:
        """Return the certificate's status, as shown by `/status`."""
        ends = self.contexts.ends
        warnings = []
        if ends is not None and ends - time.time() < EXPIRY_WARNING_SECONDS:
            seconds_left = ends - time.time()
            warnings.append(
                f"the certificate expires in {seconds_left // SECONDS_PER_DAY:.0f} days: renew it"
                if seconds_left > 0
                else "the certificate has expired: renew it"
            )
        if self._rejection_reason is not None:
            warnings.append(f"other nodes reject the certificate: {self._rejection_reason}")
        if self._load_error is not None:
            warnings.append(f"the new files were not loaded: {self._load_error}")
        return Certificate(None if ends is None else format_timestamp(ends), tuple(warnings))

    def log_problems(self) -> None:
        """Log any problem with the certificate, including an approaching expiry.

        Only the side that rejects a certificate learns why. The side that presents it merely sees the connection close.
        """
        self._rejection_reason = explain_rejected_files(self.contexts, self._name, self.files)
        ends = self.contexts.ends
        if self._rejection_reason is not None:
            self._logger.warning(
                "own_certificate_unfit detail=%s (open connections keep working, but new ones fail: replace "
                "the certificate before any node restarts)",
                quote_value(self._rejection_reason),
            )
        elif (
            ends is not None
            and (seconds_left := ends - time.time()) < EXPIRY_WARNING_SECONDS
            and time.monotonic() - self._warned_at > 0.9 * SECONDS_PER_DAY
        ):
            self._warned_at = time.monotonic()
            self._logger.warning(
                "own_certificate_ends_soon days=%d at=%s", seconds_left // SECONDS_PER_DAY, format_timestamp(ends)
            )

    def reload(self) -> None:
        """Load the files on request. If they are unusable, keep the old ones and raise `TlsFilesError`."""
        self._tried_digest = digest_files(self.files)
        try:
            self._install(reload_contexts(self.contexts, self._name, self.files))
        except TlsFilesError as problem:
            self._load_error = str(problem)
            raise

    async def watch(self, every: float = CHECK_INTERVAL_SECONDS) -> None:
        """Poll the files forever, and load them whenever they have changed and are usable.

        Rejected files are tried again, because their validity may not have started yet.
        """
        previous_digest = self._tried_digest
        while True:
            await asyncio.sleep(every)
            digest = await run_in_daemon_thread(lambda: digest_files(self.files), "certificates")
            if digest == previous_digest and (digest != self._tried_digest or self._load_error is not None):
                await self._renew(digest)
            previous_digest = digest
            if self._rejection_reason is not None:
                self._rejection_reason = explain_rejected_files(self.contexts, self._name, self.files)

    async def _renew(self, digest: bytes) -> None:
        current = self.contexts

        def read() -> Contexts | TlsFilesError:
            try:
                return reload_contexts(current, self._name, self.files, alone=True)
            except TlsFilesError as problem:
                return problem

        result = await run_in_daemon_thread(read, "certificates")
        if self.contexts is not current:  # an explicit reload happened in the meantime
            return
        is_new, self._tried_digest = digest != self._tried_digest, digest
        if isinstance(result, TlsFilesError):
            if is_new or str(result) != self._load_error:
                self._logger.error("cannot reload the certificates, so the previous ones stay in use: %s", result)
            self._load_error = str(result)
        else:
            self._logger.info("reloaded the certificates")
            self._install(result)

    def _install(self, new_contexts: Contexts) -> None:
        self.contexts, self._load_error = new_contexts, None
        self.log_problems()


class RenewingContext(ssl.SSLContext):
    """A server context that accepts each connection with the node's current certificate."""

    own: OwnCertificate

    def wrap_bio(self, *arguments: Any, **named: Any) -> ssl.SSLObject:
        return self.own.contexts.accepting.wrap_bio(*arguments, **named)


def create_server_context(files: TlsFiles, own: OwnCertificate | None) -> ssl.SSLContext:
    """Return a context for an additional server of a node. It picks up renewed files without a restart.

    If `files` are those of the node's certificate `own`, both switch to new files together.

    Raises:
        TlsFilesError: The files cannot be loaded.
    """
    if own is not None and own.files == files:
        following = RenewingContext(ssl.PROTOCOL_TLS_SERVER)
        following.own = own
        return following
    reloading = ReloadingContext(ssl.PROTOCOL_TLS_SERVER)
    require_mutual_tls(reloading, files)
    reloading.follow(files)
    return reloading
