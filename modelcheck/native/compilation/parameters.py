"""Mark the parts of generated C code that depend on the bounds, the selected properties or the reductions.

The generators produce a *template*, which is C code with markers from the `emit_` functions below. A template can be
turned into two equivalent programs:

- `specialize` replaces the markers with constants and unrolled code, which runs fastest.
- `parameterize` moves the marked values into an array that is supplied at run time. Templates that differ only in
  those values give the same code, so they share a compiled library.

A value that is not marked remains part of the code. That can cost a compilation, but it cannot change a result.
"""

from __future__ import annotations

import re
from array import array
from collections.abc import Callable, Iterable, Iterator
from typing import Literal, NamedTuple, TypeVar

T = TypeVar("T")

MIN_CAPACITY = 64
"""The smallest length of an array in parameterized code. A larger array has a power of 2 as its length."""

_MARKER = re.compile(r"@(\w+)\(([^()]*)\)")
_TYPE_CODES = {"8": "B", "16": "H", "64": "Q"}
_WORD_BYTES = 8


def emit_number(value: int) -> str:
    """Return a signed C expression for a value in the range from 0 to 2**63 - 1."""
    return f"@number({value:d})"


def emit_bits(value: int) -> str:
    """Return a C expression of type `uint64_t`."""
    return f"@bits({value:d})"


def emit_table(values: Iterable[int], width: Literal[8, 16, 64] = 64) -> str:
    """Return a C expression that points to an array of unsigned integers. It is valid only inside a function."""
    return f"@table({width}:{','.join(map(str, values)) or 0})"


def emit_capacity(length: int) -> str:
    """Return a positive C constant that is at least `length`, for the declaration of an array."""
    return f"@capacity({length})"


def emit_if(is_enabled: bool, body: str) -> str:
    """Return C code that runs the statements in `body` if `is_enabled`. They must compile in either case."""
    return f"@if({is_enabled:d}){body}@end()"


def emit_each(items: Iterable[T], emit_body: Callable[[T], str], placeholder: T) -> str:
    """Return C code that runs statements for each item in turn. In them, `continue` skips to the next item.

    Args:
        items: The items, whose number is a parameter too.
        emit_body: Returns the statements for an item. They may differ only in marked values, and may not `break`.
        placeholder: An item from which to generate the loop if there are none. Its statements never run.
    """
    bodies = [emit_body(item) for item in items]
    return f"@each({len(bodies)}){'@end()'.join(bodies or [emit_body(placeholder)])}@end()"


class ParameterizedCode(NamedTuple):
    """C code, and the argument for its function `model_configure`, which must be called before any other."""

    text: str
    parameters: bytes


def specialize(template: str) -> str:
    """Return the C code in which every parameter is a constant."""
    return _specialize_body(iter(_MARKER.split(template)))


def parameterize(template: str) -> ParameterizedCode:
    """Return the C code that reads every parameter at run time, and the values of the parameters."""
    data = array("Q", [0])
    text, values = _parameterize_body(iter(_MARKER.split(template)), data, depth=0)
    data[0] = len(data)
    data.extend(values)
    header = f"""#include <stdint.h>
#include <string.h>

#define MODEL_PARAMETERIZED
static int64_t record0[{len(values)}]; /* the parameters outside of loops */
static const int64_t *parameter_data; /* the tables, and one record of parameters for each iteration of a loop */

__attribute__((visibility("default"))) void model_configure(const int64_t *data)
{{
    parameter_data = data;
    memcpy(record0, data + data[0], sizeof record0);
}}
"""
    return ParameterizedCode(header + text, data.tobytes())


def round_up_capacity(length: int, minimum: int) -> int:
    """Return the smallest power of 2 that is at least `length`, or `minimum` if that is larger."""
    return max(minimum, 1 << (length - 1).bit_length())


def _iter_markers(tokens: Iterator[str], output: list[str]) -> Iterator[tuple[str, str]]:
    """Yield the name and argument of each marker of one body, and append the code between them to `output`."""
    for code in tokens:
        output.append(code)
        name, argument = next(tokens, "end"), next(tokens, "")
        if name == "end":
            return
        yield name, argument


def _specialize_body(tokens: Iterator[str]) -> str:
    output: list[str] = []
    for name, argument in _iter_markers(tokens, output):
        if name == "number":
            output.append(argument)
        elif name == "bits":
            output.append(f"UINT64_C({int(argument):#x})")
        elif name == "capacity":
            output.append(str(max(int(argument), 1)))
        elif name == "table":
            width, _, entries = argument.partition(":")
            output.append(f"({{ static const uint{width}_t table[] = {{{entries.replace(',', 'u,')}u}}; table; }})")
        elif name == "if":
            body = _specialize_body(tokens)
            output.append(f"{{ {body} }}" if int(argument) else "")
        else:
            assert name == "each"
            bodies = [_specialize_body(tokens) for _ in range(int(argument) or 1)]
            output += [f"do {{ {body} }} while (0);\n" for body in bodies[: int(argument)]]
    return "".join(output)


def _parameterize_body(tokens: Iterator[str], data: array[int], depth: int, first: int = 0) -> tuple[str, list[int]]:
    """Return the code of one body and its parameters, which start at index `first` of the record at `depth`.

    Tables and the records of nested loops are appended to `data`.
    """
    output: list[str] = []
    values: list[int] = []

    def add_parameter(value: int) -> str:
        values.append(value)
        return f"record{depth}[{first + len(values) - 1}]"

    for name, argument in _iter_markers(tokens, output):
        if name == "number":
            output.append(add_parameter(int(argument)))
        elif name == "bits":
            output.append(f"((uint64_t){add_parameter(int(argument))})")
        elif name == "capacity":
            output.append(str(round_up_capacity(int(argument), MIN_CAPACITY)))
        elif name == "table":
            width, _, entries = argument.partition(":")
            output.append(f"((const uint{width}_t *)(parameter_data + {add_parameter(len(data))}))")
            content = array(_TYPE_CODES[width], map(int, entries.split(","))).tobytes()
            data.frombytes(content + bytes(-len(content) % _WORD_BYTES))
        elif name == "if":
            condition = add_parameter(int(argument))
            body, body_values = _parameterize_body(tokens, data, depth, first + len(values))
            values += body_values
            output.append(f"if ({condition}) {{ {body} }}")
        else:
            assert name == "each"
            output.append(_parameterize_loop(tokens, data, depth + 1, int(argument), add_parameter))
    return "".join(output), values


def _parameterize_loop(
    tokens: Iterator[str], data: array[int], depth: int, count: int, add_parameter: Callable[[int], str]
) -> str:
    iterations = [_parameterize_body(tokens, data, depth) for _ in range(count or 1)]
    body, first_values = iterations[0]
    start = add_parameter(len(data))
    for text, values in iterations[:count]:
        if text != body:
            raise ValueError("the iterations of a loop differ in code that is not marked as a parameter")
        data.extend(values or [0])
    record, end = f"record{depth}", f"end{depth}"
    # Without `register`, an unoptimized build would load the pointer again for every parameter.
    return (
        f"for (register const int64_t *{record} = parameter_data + {start}, "
        f"*{end} = parameter_data + {add_parameter(len(data))}; {record} < {end}; "
        f"{record} += {len(first_values) or 1}) {{ {body} }}\n"
    )
