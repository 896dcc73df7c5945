"""Point libpq to the system's certificate authorities.

The OpenSSL inside `psycopg[binary]` looks for them in a directory that exists only on the machine that built it.
"""

import os
import ssl
from collections.abc import Mapping
from pathlib import Path
from typing import Any

from psycopg import pq

BUNDLES = (
    "/etc/ssl/certs/ca-certificates.crt",  # Debian and Alpine
    "/etc/pki/tls/certs/ca-bundle.crt",  # Red Hat
    "/etc/ssl/ca-bundle.pem",  # SUSE
    "/etc/ssl/cert.pem",  # macOS and BSD
)


def locate_authorities(parameters: Mapping[str, Any]) -> dict[str, Any]:
    """Replace `sslrootcert=system` with the system's file, unless libpq can find the authorities itself."""
    is_system = parameters.get("sslrootcert", os.environ.get("PGSSLROOTCERT")) == "system"
    # A service file takes precedence over the environment, and may name a private authority.
    may_be_overridden = "sslrootcert" not in parameters and ("service" in parameters or "PGSERVICE" in os.environ)
    # libpq refuses a weaker mode with `system`, because anyone can get a certificate from a public authority.
    is_verified = parameters.get("sslmode", os.environ.get("PGSSLMODE", "verify-full")) == "verify-full"
    is_located = pq.__impl__ != "binary" or os.environ.get("SSL_CERT_FILE") or os.environ.get("SSL_CERT_DIR")
    if is_system and is_verified and not may_be_overridden and not is_located:
        for path in (*BUNDLES, ssl.get_default_verify_paths().cafile):
            if path and Path(path).is_file():
                return {**parameters, "sslmode": "verify-full", "sslrootcert": path}
    return dict(parameters)
