"""Call the functions of libpq that psycopg does not wrap, or that it calls while holding the GIL."""

import ctypes
import functools
import sys
from collections.abc import Callable
from typing import Any

from psycopg import pq


@functools.cache
def load_function(name: str, result: Any, *parameters: Any) -> Callable[..., Any] | None:
    """Return a function of the copy of libpq that psycopg uses, or None if it cannot be found. It releases the GIL."""
    module = sys.modules[pq.PGconn.__module__]
    try:
        library = module.impl.pq if pq.__impl__ == "python" else ctypes.CDLL(module.__file__)
        return ctypes.CFUNCTYPE(result, *parameters)((name, library))
    except OSError, AttributeError:
        return None
