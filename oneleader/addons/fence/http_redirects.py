"""Rewrite the URLs in a service's response headers, so that a client that follows them stays behind the fence."""

from collections.abc import Collection
from urllib.parse import SplitResult, urljoin, urlsplit

from oneleader.spec.immutable import immutable

URL_HEADERS = frozenset((b"location", b"content-location"))
DEFAULT_PORTS = {"http": 80, "https": 443}


@immutable
class Route:
    """How one request reached the service. Origins have the form `scheme://host[:port]`."""

    proxy_origin: str
    """The origin that the client used."""
    service_origins: Collection[str]
    """The origins by which the service may refer to itself."""
    token_prefix: str
    """The `/fencing-token/N` that was removed from the path, or an empty string."""
    target: str
    """The path and query that the service received."""


def rewrite_location(location: str, route: Route) -> str:
    """Return `location` with the proxy's origin and the token prefix. URLs of other origins are left unchanged."""
    try:
        url = urlsplit(location)
        if not url.scheme and not url.netloc:
            if not route.token_prefix:
                return location
            # Resolve the reference here, because the client would let `..` remove the prefix.
            base = "http://service"
            return route.token_prefix + urljoin(base + route.target, location).removeprefix(base)
        proxy = urlsplit(route.proxy_origin)
        origin = _normalize_origin(url._replace(scheme=url.scheme or proxy.scheme))
        if origin not in {_normalize_origin(urlsplit(own)) for own in (route.proxy_origin, *route.service_origins)}:
            return location
    except ValueError:  # not a valid URL
        return location
    return url._replace(scheme=proxy.scheme, netloc=proxy.netloc, path=route.token_prefix + url.path).geturl()


def _normalize_origin(url: SplitResult) -> tuple[str, str | None, int | None]:
    return url.scheme, url.hostname, url.port or DEFAULT_PORTS.get(url.scheme)
