"""Certificates for tests, with the extensions that `openssl req` and `openssl x509` add by default."""

import contextlib
import ssl
from dataclasses import dataclass
from datetime import UTC, datetime, timedelta
from pathlib import Path

from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec

from oneleader.runtime.transport.tls import TlsFiles


@dataclass(frozen=True)
class Authority:
    """Signs certificates. Its files are in the folder, by its name."""

    folder: Path
    name: str

    @property
    def certificate(self) -> Path:
        return self.folder / f"{self.name}.pem"

    @property
    def key(self) -> Path:
        return self.folder / f"{self.name}.key"

    def sign(self, file: str, *names: str, days: int = 2) -> TlsFiles:
        """A certificate with these DNS names."""
        key, certificate = (self.folder / f"{self.name}-{file}.{ending}" for ending in ("key", "pem"))
        _issue(certificate, key, file, days, self, x509.SubjectAlternativeName(map(x509.DNSName, names)))
        return TlsFiles(certificate, key, self.certificate)


def authority(folder: Path, name: str, days: int = 2) -> Authority:
    """A new one."""
    made = Authority(folder, name)
    _issue(made.certificate, made.key, name, days, made, x509.BasicConstraints(ca=True, path_length=None))
    return made


def encrypted(files: TlsFiles) -> TlsFiles:
    """The same with a passphrase on its key."""
    key = files.key.with_suffix(".locked")
    _write_key(key, _read_key(files.key), serialization.BestAvailableEncryption(b"secret"))
    return TlsFiles(files.certificate, key, files.authority)


def handshake_succeeds(client: ssl.SSLContext, server: ssl.SSLContext) -> bool:
    """Run a handshake in memory, with the server name `localhost`."""
    to_client, to_server = ssl.MemoryBIO(), ssl.MemoryBIO()
    sides = (
        client.wrap_bio(to_client, to_server, server_hostname="localhost"),
        server.wrap_bio(to_server, to_client, server_side=True),
    )
    try:
        for side in sides * 2:
            with contextlib.suppress(ssl.SSLWantReadError):
                side.do_handshake()
    except ssl.SSLError:
        return False
    return all(side.version() for side in sides)


def _issue(
    certificate: Path, key: Path, subject: str, days: int, issuer: Authority, extension: x509.ExtensionType
) -> None:
    """Write a new key and its certificate, which has expired already if `days` is negative."""
    private_key = ec.generate_private_key(ec.SECP256R1())
    _write_key(key, private_key, serialization.NoEncryption())
    issuer_key, now = _read_key(issuer.key), datetime.now(UTC)
    builder = (
        x509.CertificateBuilder()
        .subject_name(_common_name(subject))
        .issuer_name(_common_name(issuer.name))
        .public_key(private_key.public_key())
        .serial_number(x509.random_serial_number())
        .not_valid_before(now + timedelta(days=min(0, days - 1)))
        .not_valid_after(now + timedelta(days=days))
        .add_extension(extension, critical=isinstance(extension, x509.BasicConstraints))
        .add_extension(x509.SubjectKeyIdentifier.from_public_key(private_key.public_key()), critical=False)
        .add_extension(x509.AuthorityKeyIdentifier.from_issuer_public_key(issuer_key.public_key()), critical=False)
    )
    certificate.write_bytes(builder.sign(issuer_key, hashes.SHA256()).public_bytes(serialization.Encoding.PEM))


def _common_name(name: str) -> x509.Name:
    return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, name)])


def _read_key(path: Path) -> ec.EllipticCurvePrivateKey:
    return serialization.load_pem_private_key(path.read_bytes(), None)


def _write_key(
    path: Path, key: ec.EllipticCurvePrivateKey, encryption: serialization.KeySerializationEncryption
) -> None:
    path.touch(0o600)
    path.write_bytes(key.private_bytes(serialization.Encoding.PEM, serialization.PrivateFormat.PKCS8, encryption))
