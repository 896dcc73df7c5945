"""Find the strongly connected components of a graph given as arrays. This is the binding of `components.c`."""

import ctypes
from functools import cache

import numpy as np
from numpy.ctypeslib import ndpointer
from numpy.typing import NDArray

from oneleader.modelcheck.native.compilation.build import QUICKLY_COMPILED, build, load
from oneleader.modelcheck.native.source import read_c_source


def find_strong_components(
    origin: NDArray[np.uint32], target: NDArray[np.uint32], included: NDArray[np.bool_]
) -> tuple[int, NDArray[np.int32]]:
    """Find the strongly connected components of the subgraph of the `included` vertices.

    Args:
        origin: The first vertex of each edge.
        target: The second vertex of each edge. An edge is ignored if this is not an index into `included`.
        included: A flag for each vertex.

    Returns:
        The number of components, and the component of each vertex (-1 if it is not included).

    Raises:
        MemoryError, CompilerNotFoundError, CompilationError.
    """
    component = np.empty(len(included), np.int32)
    arrays = map(np.ascontiguousarray, (origin, target, included))
    count = int(_library().find_components(len(included), len(origin), *arrays, component))
    if count < 0:
        raise MemoryError
    return count, component


@cache
def _library() -> ctypes.CDLL:
    library = load(build(read_c_source("components.c"), QUICKLY_COMPILED))
    arrays = [ndpointer(dtype) for dtype in ("uint32", "uint32", "bool", "int32")]
    library.find_components.argtypes = [ctypes.c_uint64, ctypes.c_uint64, *arrays]
    library.find_components.restype = ctypes.c_int64
    return library
