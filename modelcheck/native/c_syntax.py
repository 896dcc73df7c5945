"""Generate the small pieces of C syntax that the other generators share."""

from collections.abc import Iterable
from typing import Literal


def emit_bits(value: int) -> str:
    """Return a C expression of type `uint64_t`."""
    return f"UINT64_C({value:#x})"


def emit_table(values: Iterable[int], width: Literal[8, 16, 64] = 64) -> str:
    """Return a C expression that points to an array of unsigned integers. It is valid only inside a function."""
    entries = ",".join(f"{value}u" for value in values) or "0u"
    return f"({{ static const uint{width}_t table[] = {{{entries}}}; table; }})"


def emit_if(is_enabled: bool, body: str) -> str:
    """Return a C block with the statements in `body`, or nothing unless `is_enabled`."""
    return f"{{ {body} }}" if is_enabled else ""


def emit_each(bodies: Iterable[str]) -> str:
    """Return C code that runs each block of statements in turn. In them, `continue` skips to the next block."""
    return "".join(f"do {{ {body} }} while (0);\n" for body in bodies)
