"""Create and renew a cluster's TLS certificates. Like `runtime.cli.signing`, this module needs `cryptography`.

All files are in one directory: `authority.pem` for the CA, and a pair such as `node1.pem` and `node1.key` for each
node. Renewal keeps the key, which may exist only on its node, so just one file, which is not secret, has to be
replaced.
"""

import os
import re
import sys
import tempfile
from collections.abc import Callable, Iterator
from contextlib import suppress
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from getpass import getpass
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes
from cryptography.hazmat.primitives.serialization import load_pem_private_key

from oneleader.runtime.base.durability import sync_to_disk
from oneleader.runtime.cli.signing import (
    Authority,
    Key,
    create_authority,
    has_name,
    is_signed_by,
    issue_certificate,
    may_sign,
    names_in,
    new_key,
    pem_of,
    pem_of_key,
    reissue_authority,
)
from oneleader.runtime.protocol.process import Name
from oneleader.runtime.transport.renewal import EXPIRY_WARNING_SECONDS
from oneleader.runtime.transport.tls import TlsFiles, TlsFilesError, certificate_names, contexts, explain_rejected_files

FOR_ALL, FOR_OWNER = 0o644, 0o600
CERTIFICATE_BLOCK = re.compile(rb"-----BEGIN (?:X509 )?CERTIFICATE-----[^-]*-----END (?:X509 )?CERTIFICATE-----")


class CertificateError(Exception):
    """A certificate cannot be created or renewed. The message gives the cause and the remedy."""


@dataclass(frozen=True)
class CertificateRequest:
    """A request for certificates for some nodes of a cluster. With `renew`, those that expire soon are replaced."""

    cluster: str
    nodes: tuple[Name, ...]
    folder: Path
    authority_key: Path
    lasts: timedelta
    renew: bool


def make(request: CertificateRequest, wrong: Callable[[str], None], now: datetime | None = None) -> Iterator[str]:
    """Create the missing certificates, and yield a status line for each certificate.

    An unusable node file is reported through `wrong` and left untouched.

    Raises:
        CertificateError: The cluster name or the CA is unusable.
        OSError: A file cannot be read or written.
    """
    if not request.cluster.isascii():
        raise CertificateError(f"{request.cluster}: certificates need an ASCII cluster name; rename the cluster")
    request.folder.mkdir(parents=True, exist_ok=True)
    issuer = _Issuer(request, now or datetime.now(UTC))
    yield from issuer.open()
    reported = set()
    for node, name in certificate_names(request.nodes, request.cluster).items():
        try:
            yield issuer.serve(str(node), name)
        except CertificateError as problem:
            if str(problem) not in reported:  # a problem with the CA recurs for every node
                reported.add(str(problem))
                wrong(str(problem))


class _Issuer:
    """Issues node certificates. The CA's key is read only when it is needed."""

    def __init__(self, asked: CertificateRequest, now: datetime) -> None:
        self._request, self._now = asked, now
        self._file = asked.folder / "authority.pem"
        self._authorities: list[x509.Certificate] = []
        self._signing: Authority | CertificateError | None = None

    def open(self) -> Iterator[str]:
        """Load the CA, or create one if there is none, and yield status lines about it."""
        key_file, cluster = self._request.authority_key, self._request.cluster
        if self._file.exists():
            self._authorities = _read_certificates(self._file)
            yield from self._renew_authority()
            return
        if key_file.exists():
            raise CertificateError(
                f"{key_file} exists, but the CA certificate is missing: copy it from a node to {self._file}"
            )
        for node in self._request.nodes:
            if (other := self._request.folder / f"{node}.pem").exists():
                raise CertificateError(
                    f"{other} exists, but {self._file} is missing: copy it from a node, or start with an empty "
                    "directory"
                )
        key = new_key()
        ca_cert = create_authority(cluster, key, self._now)
        self._signing, self._authorities = Authority(ca_cert, key), [ca_cert]
        _write_new(key_file, pem_of_key(key), FOR_OWNER)
        _write_new(self._file, pem_of(ca_cert), FOR_ALL)
        yield (
            f"created {self._file}, valid until {_expiry(ca_cert)}; keep {key_file} off the nodes, because anyone who "
            "has it can impersonate any node"
        )

    def serve(self, node: str, name: str) -> str:
        """Create, check or renew one node's certificate, and return a status line. May raise `CertificateError`."""
        file, key_file = (self._request.folder / f"{node}.{suffix}" for suffix in ("pem", "key"))
        if not file.exists():
            self._get_signer()  # fail before creating a key that cannot be certified
            issued = self._sign(name, _ensure_key(key_file))
            _write_new(file, pem_of(issued), FOR_ALL)
            self._verify(TlsFiles(file, key_file, self._file), name)
            return f"created {file} for {name}, valid until {_expiry(issued)}"
        existing, *chain = _read_certificates(file)
        if not has_name(existing, name):
            names = ", ".join(names_in(existing)) or "no name"
            raise CertificateError(
                f"{file} was issued for {names}, not for {name}: move it, or choose another directory"
            )
        if not any(is_signed_by(existing, issuer) for issuer in (*chain, *self._authorities)):
            raise CertificateError(
                f"{file} was not signed by the CA in {self._file}: move it, or choose another directory"
            )
        if key_file.exists() and _read_private_key(key_file).public_key() != existing.public_key():
            raise CertificateError(f"{key_file} does not match {file}: move the wrong file out of the directory")
        if not _expires_soon(existing, self._now):
            if key_file.exists():
                self._verify(TlsFiles(file, key_file, self._file), name)
            return f"{file} is valid for {name} until {_expiry(existing)}"
        if not self._request.renew:
            return f"{file} expires on {_expiry(existing)}: pass --renew to renew it"
        issued = self._sign(name, existing.public_key())
        _replace_certificate(file, existing, issued)
        return f"renewed {file} with the same key, valid until {_expiry(issued)}"

    def _verify(self, files: TlsFiles, name: str) -> None:
        """Raise `CertificateError` if the node could not load `files`, or if its peers would reject them."""
        try:
            reason = explain_rejected_files(contexts(files), name, files)
        except TlsFilesError as problem:
            raise CertificateError(str(problem)) from None
        if reason is not None:
            raise CertificateError(f"nodes would reject {files.certificate}: {reason}")

    def _renew_authority(self) -> Iterator[str]:
        """Extend the CA's validity if that was requested and is possible."""
        expiring = [certificate for certificate in self._authorities if _expires_soon(certificate, self._now)]
        if not expiring:
            return
        if not self._request.renew:
            yield f"{self._file} expires on {_expiry(expiring[0])}: pass --renew to renew it"
            return
        authority = self._get_signer()
        if authority.certificate not in expiring:
            return
        if authority.certificate.issuer != authority.certificate.subject:
            raise CertificateError(
                f"{self._file} expires on {_expiry(expiring[0])}: it is an intermediate CA, so its issuer must renew it"
            )
        renewed = reissue_authority(authority, self._now)
        self._authorities = [
            renewed if certificate == authority.certificate else certificate for certificate in self._authorities
        ]
        self._signing = Authority(renewed, authority.key)
        _replace_certificate(self._file, authority.certificate, renewed)
        yield f"renewed {self._file}, valid until {_expiry(renewed)}: copy it to every node"

    def _sign(self, name: str, key: CertificatePublicKeyTypes) -> x509.Certificate:
        signer = self._get_signer()
        if signer.certificate.not_valid_after_utc <= self._now:
            raise CertificateError(f"{self._file} has expired: pass --renew to renew it")
        return issue_certificate(name, key, signer, self._now, self._request.lasts)

    def _get_signer(self) -> Authority:
        """Return the signing CA, asking for its passphrase at most once. May raise `CertificateError`."""
        if self._signing is None:
            try:
                self._signing = self._load_authority(self._request.authority_key)
            except CertificateError as problem:
                self._signing = problem
        if isinstance(self._signing, CertificateError):
            raise self._signing
        return self._signing

    def _load_authority(self, file: Path) -> Authority:
        if not file.exists():
            raise CertificateError(f"the CA's key {file} was not found: pass its path with --authority-key")
        key = _read_private_key(file)
        for certificate in self._authorities:
            if certificate.public_key() == key.public_key():
                if not may_sign(certificate):
                    raise CertificateError(f"{self._file} is a node's certificate, not a CA certificate")
                return Authority(certificate, key)
        raise CertificateError(f"{file} does not match {self._file}")


def _expires_soon(certificate: x509.Certificate, now: datetime) -> bool:
    return (certificate.not_valid_after_utc - now).total_seconds() < EXPIRY_WARNING_SECONDS


def _expiry(certificate: x509.Certificate) -> str:
    return certificate.not_valid_after_utc.date().isoformat()


# Files


def _read_certificates(file: Path) -> list[x509.Certificate]:
    try:
        return x509.load_pem_x509_certificates(file.read_bytes())
    except ValueError:
        raise CertificateError(f"{file} does not contain a PEM certificate") from None


def _ensure_key(file: Path) -> CertificatePublicKeyTypes:
    """Return the public key of the private key in `file`, creating the file if it is missing."""
    if file.exists():
        return _read_private_key(file).public_key()
    key = new_key()
    _write_new(file, pem_of_key(key), FOR_OWNER)
    return key.public_key()


def _read_private_key(file: Path) -> Key:
    content = file.read_bytes()
    try:
        try:
            key = load_pem_private_key(content, None)
        except TypeError:  # the key is encrypted
            if not sys.stdin.isatty():
                raise CertificateError(f"{file} needs a passphrase, but there is no terminal to ask for it") from None
            key = load_pem_private_key(content, getpass(f"Passphrase for {file}: ").encode())
    except ValueError:
        raise CertificateError(f"{file} does not contain a PEM key, or the passphrase is wrong") from None
    if not isinstance(key, Key):
        raise CertificateError(f"{file} contains a type of key that cannot sign certificates")
    return key


def _write_new(file: Path, content: bytes, mode: int) -> None:
    """Create a file that must not exist yet. A key is never readable by others, even briefly."""
    handle = os.open(file, os.O_WRONLY | os.O_CREAT | os.O_EXCL, FOR_OWNER)
    try:
        with os.fdopen(handle, "wb") as opened:
            opened.write(content)
            os.fchmod(opened.fileno(), mode)
    except BaseException:
        with suppress(OSError):
            file.unlink()
        raise


def _replace_certificate(file: Path, old: x509.Certificate, new: x509.Certificate) -> None:
    """Replace one certificate, and keep the rest of its file, which may hold a key, a chain or notes.

    The file changes atomically, because a node may read it at any moment. Symlinks are followed.
    """
    target = file.resolve()
    content = CERTIFICATE_BLOCK.sub(
        lambda block: pem_of(new).rstrip() if x509.load_pem_x509_certificate(block[0]) == old else block[0],
        target.read_bytes(),
    )
    handle, temporary = tempfile.mkstemp(dir=target.parent, prefix=f".{target.name}-")
    try:
        with os.fdopen(handle, "wb") as opened:
            opened.write(content)
            opened.flush()
            sync_to_disk(opened.fileno())
            os.fchmod(opened.fileno(), target.stat().st_mode & 0o777 if b"PRIVATE KEY" in content else FOR_ALL)
        Path(temporary).replace(target)
    except BaseException:
        with suppress(OSError):
            Path(temporary).unlink()
        raise


def make_and_report(request: CertificateRequest, say: Callable[[str], None], wrong: Callable[[str], None]) -> bool:
    """Run `make`, reporting status through `say` and problems through `wrong`.

    Return True if there were no problems.
    """
    problems: list[str] = []

    def report(problem: str) -> None:
        problems.append(problem)
        wrong(problem)

    try:
        for line in make(request, report):
            say(line)
    except CertificateError as problem:
        report(str(problem))
    return not problems
