"""Load the C source files that are bundled with this package, and declare their functions to ctypes."""

import ctypes
import re
from collections.abc import Mapping
from functools import cache
from pathlib import Path
from typing import Any

C_DIRECTORY = Path(__file__).with_name("c")
_EXPORTED_FUNCTION = re.compile(r"^API (?:const )?(?:struct )?(\w+) (\*?)(\w+)\((.*?)\)", re.MULTILINE)
_SCALAR_TYPES: dict[str, Any] = {
    "int": ctypes.c_int,
    "double": ctypes.c_double,
    "int64_t": ctypes.c_int64,
    **{f"uint{bits}_t": getattr(ctypes, f"c_uint{bits}") for bits in (8, 32, 64)},
}


def declare_functions(library: ctypes.CDLL, name: str) -> None:
    """Give ctypes the signature of each `API` function in a C file that is part of `library`.

    A pointer parameter takes an array, `byref(...)` or an address. A pointer to a struct is returned as an address.
    """
    for result, star, function_name, parameters in _EXPORTED_FUNCTION.findall(_read(name)):
        function = getattr(library, function_name)
        scalar = _SCALAR_TYPES.get(result)
        function.restype = (ctypes.POINTER(scalar) if scalar else ctypes.c_void_p) if star else scalar
        function.argtypes = [
            ctypes.c_void_p if "*" in parameter else _SCALAR_TYPES[parameter.split()[0]]
            for parameter in parameters.split(",")
            if parameter != "void"
        ]


def read_c_source(name: str, words: Mapping[str, object] | None = None) -> str:
    """Return the text of a C file, with each key of `words` replaced by its value."""
    text = _read(name)
    if not words:
        return text
    # A single pass leaves the values intact, which contain names from the spec.
    return re.sub("|".join(map(re.escape, words)), lambda match: str(words[match[0]]), text)


@cache
def _read(name: str) -> str:
    return (C_DIRECTORY / name).read_text(encoding="utf-8")
