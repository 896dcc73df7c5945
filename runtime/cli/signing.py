"""Build, in memory, the X.509 certificates that `runtime.transport.tls` expects and the CA that signs them.

This module needs `cryptography`. The rest of the runtime does not, and imports it only to create certificates.
"""

from datetime import UTC, datetime, timedelta
from typing import NamedTuple

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec, ed448, ed25519, rsa
from cryptography.hazmat.primitives.asymmetric.types import CertificatePublicKeyTypes
from cryptography.x509.oid import ExtendedKeyUsageOID, NameOID

Key = ec.EllipticCurvePrivateKey | rsa.RSAPrivateKey | ed25519.Ed25519PrivateKey | ed448.Ed448PrivateKey
"""A private key that can sign certificates."""
SLACK = timedelta(hours=1)
"""How far certificates are backdated, because other hosts' clocks may be behind."""
AUTHORITY_LASTS = timedelta(days=3650)
LONGEST_NAME = 64
"""The maximum length of a subject's common name. Truncation is harmless, because only the DNS name is checked."""


class Authority(NamedTuple):
    """A CA certificate and its private key."""

    certificate: x509.Certificate
    key: Key


def new_key() -> ec.EllipticCurvePrivateKey:
    """Generate a key on the P-256 curve, which every TLS library supports."""
    return ec.generate_private_key(ec.SECP256R1())


def create_authority(cluster: str, key: Key, now: datetime) -> x509.Certificate:
    """Create a self-signed CA certificate for one cluster. It cannot issue intermediate CAs."""
    name = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, f"{cluster} authority"[:LONGEST_NAME])])
    builder = _start_certificate(name, name, key.public_key(), now, now + AUTHORITY_LASTS)
    builder = builder.add_extension(x509.BasicConstraints(ca=True, path_length=0), critical=True)
    builder = builder.add_extension(_key_usage(signs_others=True), critical=True)
    builder = builder.add_extension(x509.SubjectKeyIdentifier.from_public_key(key.public_key()), critical=False)
    return builder.sign(key, _choose_hash(key))


def reissue_authority(authority: Authority, now: datetime) -> x509.Certificate:
    """Reissue a CA certificate with a later expiry. Certificates that the old one signed remain valid under it."""
    previous, key = authority
    builder = _start_certificate(previous.subject, previous.issuer, key.public_key(), now, now + AUTHORITY_LASTS)
    for extension in previous.extensions:
        builder = builder.add_extension(extension.value, extension.critical)
    return builder.sign(key, _choose_hash(key))


def issue_certificate(
    name: str, key: CertificatePublicKeyTypes, by: Authority, now: datetime, lasts: timedelta
) -> x509.Certificate:
    """Issue a certificate for the node with DNS name `name` and public key `key`. It expires no later than its CA."""
    subject = x509.Name([x509.NameAttribute(NameOID.COMMON_NAME, name[:LONGEST_NAME])])
    valid_until = min(now + lasts, by.certificate.not_valid_after_utc)
    builder = _start_certificate(subject, by.certificate.subject, key, now, valid_until)
    builder = builder.add_extension(x509.SubjectAlternativeName([x509.DNSName(name)]), critical=False)
    builder = builder.add_extension(x509.BasicConstraints(ca=False, path_length=None), critical=True)
    builder = builder.add_extension(_key_usage(signs_others=False), critical=True)
    server_and_client = x509.ExtendedKeyUsage([ExtendedKeyUsageOID.SERVER_AUTH, ExtendedKeyUsageOID.CLIENT_AUTH])
    builder = builder.add_extension(server_and_client, critical=False)
    builder = builder.add_extension(_authority_key_identifier(by), critical=False)
    return builder.sign(by.key, _choose_hash(by.key))


def has_name(certificate: x509.Certificate, name: str) -> bool:
    """Return whether `certificate` has the DNS name `name`, ignoring case."""
    return name.lower() in (dns_name.lower() for dns_name in names_in(certificate))


def names_in(certificate: x509.Certificate) -> list[str]:
    """Return the DNS names in `certificate`."""
    try:
        names = certificate.extensions.get_extension_for_class(x509.SubjectAlternativeName).value
    except x509.ExtensionNotFound:
        return []
    return names.get_values_for_type(x509.DNSName)


def may_sign(certificate: x509.Certificate) -> bool:
    """Return whether `certificate` belongs to a CA. Old ones without basic constraints are assumed to."""
    try:
        return certificate.extensions.get_extension_for_class(x509.BasicConstraints).value.ca
    except x509.ExtensionNotFound:
        return True


def is_signed_by(certificate: x509.Certificate, authority: x509.Certificate) -> bool:
    """Return whether `authority` directly issued `certificate`."""
    try:
        certificate.verify_directly_issued_by(authority)
    except ValueError, TypeError, InvalidSignature:
        return False
    return True


def pem_of(certificate: x509.Certificate) -> bytes:
    return certificate.public_bytes(serialization.Encoding.PEM)


def pem_of_key(key: Key) -> bytes:
    """Serialize `key` as PEM, without a passphrase."""
    key_format = serialization.PrivateFormat.PKCS8
    encryption = serialization.NoEncryption()
    return key.private_bytes(serialization.Encoding.PEM, key_format, encryption)


def _start_certificate(
    subject: x509.Name, issuer: x509.Name, key: CertificatePublicKeyTypes, now: datetime, valid_until: datetime
) -> x509.CertificateBuilder:
    valid_from = (now - SLACK).astimezone(UTC)
    builder = x509.CertificateBuilder().subject_name(subject).issuer_name(issuer).public_key(key)
    return builder.serial_number(x509.random_serial_number()).not_valid_before(valid_from).not_valid_after(valid_until)


def _authority_key_identifier(by: Authority) -> x509.AuthorityKeyIdentifier:
    try:
        identifier = by.certificate.extensions.get_extension_for_class(x509.SubjectKeyIdentifier).value
    except x509.ExtensionNotFound:
        return x509.AuthorityKeyIdentifier.from_issuer_public_key(by.key.public_key())
    return x509.AuthorityKeyIdentifier.from_issuer_subject_key_identifier(identifier)


def _key_usage(*, signs_others: bool) -> x509.KeyUsage:
    return x509.KeyUsage(
        digital_signature=not signs_others,
        content_commitment=False,
        key_encipherment=False,
        data_encipherment=False,
        key_agreement=False,
        key_cert_sign=signs_others,
        crl_sign=signs_others,
        encipher_only=False,
        decipher_only=False,
    )


def _choose_hash(key: Key) -> hashes.SHA256 | None:
    """Return the hash algorithm to sign with. Ed25519 and Ed448 have a built-in one and take None."""
    return None if isinstance(key, (ed25519.Ed25519PrivateKey, ed448.Ed448PrivateKey)) else hashes.SHA256()
