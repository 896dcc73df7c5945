"""A TLS context that reloads its certificate, key and CA files when they change."""

import hashlib
import logging
import ssl
from collections.abc import Iterable
from typing import Any

from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError, load

log = logging.getLogger("oneleader")


class ReloadingContext(ssl.SSLContext):
    """A context that uses the current contents of its files for each new connection.

    OpenSSL can add a CA to a context but cannot remove one, so changed files are loaded into a new context with the
    same settings. If they cannot be loaded, a warning is logged and the last valid files stay in use.
    """

    _files: TlsFiles | None = None
    _loaded: tuple[bytes, ssl.SSLContext | None] = (b"", None)
    """The digest of the files in use, and their context (None for this one). Threads replace both at once."""
    _rejected_digest = b""
    _alpn_protocols: tuple[str, ...] = ()

    def follow(self, files: TlsFiles) -> None:
        """Load `files` now, and again whenever they have changed.

        Raises:
            TlsFilesError: The files cannot be loaded now.
        """
        digest = digest_files(files)
        load(self, files)
        self._files, self._loaded = files, (digest, None)

    def set_alpn_protocols(self, alpn_protocols: Iterable[str]) -> None:
        self._alpn_protocols = tuple(alpn_protocols)
        super().set_alpn_protocols(self._alpn_protocols)
        if (replacement := self._loaded[1]) is not None:
            replacement.set_alpn_protocols(self._alpn_protocols)

    def wrap_bio(self, *arguments: Any, **named: Any) -> ssl.SSLObject:
        return ssl.SSLContext.wrap_bio(self._refresh(), *arguments, **named)

    def wrap_socket(self, *arguments: Any, **named: Any) -> ssl.SSLSocket:
        return ssl.SSLContext.wrap_socket(self._refresh(), *arguments, **named)

    def _refresh(self) -> ssl.SSLContext:
        """Return the context for a new connection, reloading the files first if they have changed."""
        if self._files is not None and (digest := digest_files(self._files)) != self._loaded[0]:
            replacement = self._copy_settings()
            try:
                load(replacement, self._files)
            except (TlsFilesError, OSError) as problem:
                if digest != self._rejected_digest:
                    self._rejected_digest = digest
                    log.warning("cannot reload the TLS files, so the previous ones stay in use: %s", problem)
            else:
                self._loaded, self._rejected_digest = (digest, replacement), b""
        return self._loaded[1] or self

    def _copy_settings(self) -> ssl.SSLContext:
        context = ssl.SSLContext(self.protocol)
        context.check_hostname = self.check_hostname
        context.verify_mode = self.verify_mode
        context.verify_flags = self.verify_flags
        context.minimum_version = self.minimum_version
        if self.protocol == ssl.PROTOCOL_TLS_SERVER:
            context.num_tickets = self.num_tickets
        if self._alpn_protocols:
            context.set_alpn_protocols(self._alpn_protocols)
        return context


def digest_files(files: TlsFiles) -> bytes:
    """Return a digest of the files' contents. For an unreadable file, the error message is hashed instead."""
    digest = hashlib.sha256()
    for file in (files.certificate, files.key, files.authority):
        try:
            content = b"" if file is None else file.read_bytes()
        except OSError as problem:
            content = str(problem).encode(errors="replace")
        digest.update(hashlib.sha256(content).digest())
    return digest.digest()
