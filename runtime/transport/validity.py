"""Read certificate expiry dates with a minimal DER parser.

The `ssl` module reports expiry only for the other side's certificate, and only while it is valid.
"""

import re
import ssl
from datetime import UTC, datetime
from pathlib import Path
from typing import NamedTuple

_PEM = re.compile(r"-----BEGIN CERTIFICATE-----.+?-----END CERTIFICATE-----", re.DOTALL)
_LONGEST_CHAIN = 10
_VERSION_TAG = 0xA0
"""The DER tag of a certificate's optional version field."""
_UTC_TIME_TAG = 0x17
"""The DER tag of UTCTime, which has a two-digit year."""


class _Certificate(NamedTuple):
    issuer: bytes
    subject: bytes
    ends: float


def end_of(certificate: Path, authority: Path) -> float | None:
    """Return the Unix time at which the first certificate in a file, or any issuer in its chain, first expires.

    Return None if the file has no valid certificate. May raise `OSError`.
    """
    chain, trusted = _read_certificates(certificate), _read_certificates(authority)
    if not chain:
        return None
    current, ends = chain[0], chain[0].ends
    for _ in range(_LONGEST_CHAIN):
        issuers = [other for other in (*chain[1:], *trusted) if other.subject == current.issuer]
        if current.issuer == current.subject or not issuers:
            break
        current = max(issuers, key=lambda other: other.ends)
        ends = min(ends, current.ends)
    return ends


def _read_certificates(path: Path) -> list[_Certificate]:
    text = path.read_text(encoding="utf-8", errors="replace")
    try:
        return [_parse_certificate(ssl.PEM_cert_to_DER_cert(pem)) for pem in _PEM.findall(text)]
    except ValueError, IndexError:
        return []


def _parse_certificate(der: bytes) -> _Certificate:
    """Parse a DER certificate. Its first element is the signed TBSCertificate (RFC 5280, section 4.1)."""
    (_, body), *_ = _split_der(der)
    (_, signed), *_ = _split_der(body)
    fields = _split_der(signed)
    if fields[0][0] == _VERSION_TAG:
        del fields[0]
    _, _, (_, issuer), (_, validity), (_, subject), *_ = fields
    _, (time_tag, text) = _split_der(validity)
    ends = datetime.strptime(text.decode("ascii"), "%y%m%d%H%M%SZ" if time_tag == _UTC_TIME_TAG else "%Y%m%d%H%M%SZ")
    return _Certificate(issuer, subject, ends.replace(tzinfo=UTC).timestamp())


def _split_der(data: bytes) -> list[tuple[int, bytes]]:
    """Split the contents of a DER sequence into (tag, value) pairs."""
    elements, offset = [], 0
    while offset < len(data):
        tag, length, offset = data[offset], data[offset + 1], offset + 2
        if length & 0x80:
            size = length & 0x7F
            length = int.from_bytes(data[offset : offset + size], "big")
            offset = offset + size
        elements.append((tag, data[offset : offset + length]))
        offset += length
    return elements
