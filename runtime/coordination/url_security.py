"""Translate the TLS options of other drivers. Each is applied as its driver would apply it, or is rejected.

Functions raise `ValueError` with a message that quotes no value, because any of them may be a part of a password.
"""

from collections.abc import Mapping, Sequence

type Pairs = Sequence[tuple[str, str]]

TRUE_WORDS, FALSE_WORDS = ("true", "1", "yes", "on"), ("false", "0", "no", "off")
LIBPQ_MODES = ("disable", "allow", "prefer", "require", "verify-ca", "verify-full")
SSL_MODES = {**{mode: mode for mode in LIBPQ_MODES}, "no-verify": "require"}
"""The mode of libpq for each `sslmode`. node-postgres adds `no-verify`."""
JDBC_SSL_MODES = {"": "verify-full", "true": "verify-full", "false": "prefer"}
MODE_OPTIONS = ("ssl", "sslmode", "sslaccept", "uselibpqcompat")
CHOOSE_MODE = "write only sslmode=verify-full, or sslmode=require to encrypt without verifying the server"


def asks_for_redis_tls(pairs: Pairs) -> bool:
    return any(name == "ssl" and value.lower() in TRUE_WORDS for name, value in pairs)


def check_redis_tls(scheme: str, pairs: Pairs) -> None:
    """Reject an `ssl` option that `scheme` does not satisfy."""
    for value in (value.lower() for name, value in pairs if name == "ssl"):
        if value not in (*TRUE_WORDS, *FALSE_WORDS):
            raise ValueError("invalid ?ssl=; remove it, and start the URL with rediss:// to use TLS")
        if (value in TRUE_WORDS) != (scheme == "rediss"):
            raise ValueError(f"?ssl= contradicts {scheme}://; remove it, and start the URL with rediss:// to use TLS")


def translate_postgresql_tls(pairs: Pairs, *, is_jdbc: bool) -> Pairs:
    """Replace the TLS options of JDBC, asyncpg, node-postgres and Prisma with those of libpq, and keep the others."""
    options = dict(pairs)
    if sum(name in MODE_OPTIONS for name, _ in pairs) > len(options.keys() & MODE_OPTIONS):
        raise ValueError("an option appears twice in the URL")
    if "sslidentity" in options:
        raise ValueError("libpq cannot read the PKCS #12 file in ?sslidentity=; use ?sslcert= and ?sslkey= with PEM")
    if is_jdbc and "" in (options.get("sslcert"), options.get("sslkey")):
        raise ValueError("libpq reads a default file if ?sslcert= or ?sslkey= is empty; write sslcertmode=disable")
    if options.get("uselibpqcompat", "true") != "true":  # node-postgres then verifies the server in every mode
        raise ValueError(f"?uselibpqcompat= must be true; {CHOOSE_MODE}")
    mode = _apply_sslaccept(_choose_mode(options, is_jdbc=is_jdbc), options.get("sslaccept"))
    if mode is not None and "requiressl" in options:
        raise ValueError(f"?requiressl= overrides the other TLS options; {CHOOSE_MODE}")
    is_prisma_ca = "sslkey" not in options and not options.keys().isdisjoint(("sslaccept", "schema"))
    renamed = {"sslcert": "sslrootcert"} if is_prisma_ca else {}
    translated = [(renamed.get(name, name), value) for name, value in pairs if name not in MODE_OPTIONS]
    if options.get("sslaccept") == "strict" and "sslrootcert" not in dict(translated):
        translated.append(("sslrootcert", "system"))
    return translated if mode is None else [*translated, ("sslmode", mode)]


def _choose_mode(options: Mapping[str, str], *, is_jdbc: bool) -> str | None:
    """Return the mode of libpq that `sslmode` and `ssl` ask for, if any."""
    mode = None
    if "sslmode" in options and (mode := SSL_MODES.get(options["sslmode"].lower())) is None:
        raise ValueError("invalid sslmode; expected disable, allow, prefer, require, verify-ca or verify-full")
    if "ssl" not in options:
        return mode
    value = options["ssl"].lower()
    if is_jdbc:
        if mode is None and value not in JDBC_SSL_MODES:
            raise ValueError(f"invalid ?ssl= in a JDBC URL; {CHOOSE_MODE}")
        return mode or JDBC_SSL_MODES[value]
    if value in TRUE_WORDS:
        if mode not in ("require", "verify-ca", "verify-full"):
            raise ValueError(f"drivers disagree on whether ?ssl=true verifies the server; {CHOOSE_MODE}")
        return mode
    if (named := "disable" if value in FALSE_WORDS else SSL_MODES.get(value)) is None:
        raise ValueError(f"invalid ?ssl=; {CHOOSE_MODE}")
    if mode not in (None, named):
        raise ValueError(f"?ssl= contradicts ?sslmode=; {CHOOSE_MODE}")
    return named


def _apply_sslaccept(mode: str | None, sslaccept: str | None) -> str | None:
    """Return the mode of libpq that also checks certificates as Prisma's `sslaccept` says."""
    if sslaccept not in (None, "strict", "accept_invalid_certs"):
        raise ValueError("invalid sslaccept; expected strict or accept_invalid_certs")
    if sslaccept is not None and mode in (("disable",) if sslaccept == "strict" else ("verify-ca", "verify-full")):
        raise ValueError(f"?sslaccept= contradicts ?sslmode=; {CHOOSE_MODE}")
    return "verify-full" if sslaccept == "strict" else mode
