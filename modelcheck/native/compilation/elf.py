"""Mark a shared library as needing no executable stack.

TinyCC has no option for that, and a library without the mark asks for one. glibc 2.41 refuses to load such a library,
and earlier versions make the stacks of the whole process executable.
"""

import mmap
import struct

ELF64_MAGIC = b"\x7fELF\x02\x01"
"""The start of a little-endian 64-bit file."""
TABLE_OFFSET_AT, TABLE_LENGTH_AT = 32, 56
PROGRAM_HEADER = struct.Struct("<IIQQQQQQ")
PT_GNU_STACK, READ_WRITE, STACK_ALIGNMENT = 0x6474E551, 6, 16


def forbid_executable_stack(library: bytes) -> bytes:
    """Return a library whose program headers ask for a stack that is only readable and writable.

    A file in another format, such as that of macOS, is returned unchanged.
    """
    if not library.startswith(ELF64_MAGIC):
        return library
    (offset,) = struct.unpack_from("<Q", library, TABLE_OFFSET_AT)
    (length,) = struct.unpack_from("<H", library, TABLE_LENGTH_AT)
    table = library[offset : offset + length * PROGRAM_HEADER.size]
    headers = [header for header in PROGRAM_HEADER.iter_unpack(table) if header[0] != PT_GNU_STACK]
    headers.append((PT_GNU_STACK, READ_WRITE, 0, 0, 0, 0, 0, STACK_ALIGNMENT))
    # The longer table gets a page of its own, because the loader clears the rest of the last page with data.
    result = bytearray(library + bytes(-len(library) % mmap.PAGESIZE))
    struct.pack_into("<Q", result, TABLE_OFFSET_AT, len(result))
    struct.pack_into("<H", result, TABLE_LENGTH_AT, len(headers))
    return bytes(result) + b"".join(PROGRAM_HEADER.pack(*header) for header in headers)
