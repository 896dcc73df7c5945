"""A template means the same whether its parameters are constants or are supplied at run time."""

import ctypes
import errno
import os
import tempfile

import pytest

from oneleader.modelcheck.native.compilation.build import UNOPTIMISED, CompilationError, build, load
from oneleader.modelcheck.native.compilation.parameters import (
    emit_bits,
    emit_capacity,
    emit_each,
    emit_if,
    emit_number,
    emit_table,
    parameterize,
    specialize,
)
from oneleader.modelcheck.search.no_compiler import describe_fallback
from tests.compiler import needs_compiler


def emit_program(groups):
    """Return C code that appends the non-zero digits of each group to a number, and a 9 after each empty group."""

    def emit_digit(digit):
        return f"if (!{emit_number(digit)}) continue; total = total * 10 + {emit_table([7, 7, digit], 8)}[2];"

    def emit_group(digits):
        return emit_each(digits, emit_digit, 5) + emit_if(not digits, f"total = total * 10 + {emit_number(9)};")

    return f"""#include <stdint.h>
__attribute__((visibility("default"))) uint64_t compute(void)
{{
    uint64_t total = 0;
    {emit_each(groups, emit_group, [])}
    return total + ({emit_bits(2**64 - 1)} >> 63) - ({emit_table([2**63])}[0] >> 63);
}}"""


@needs_compiler
@pytest.mark.parametrize(("groups", "expected"), [([], 0), ([[]], 9), ([[1, 0, 2], [], [3]], 1293)])
def test_both_programs_compute_the_same_value(groups, expected):
    template = emit_program(groups)
    assert parameterize(template).text == parameterize(emit_program([[4]])).text
    for text, parameters in (parameterize(template), (specialize(template), b"")):
        library = load(build(text, UNOPTIMISED), parameters)
        library.compute.restype = ctypes.c_uint64
        assert library.compute() == expected


def fail_with_full_disk(*_, **__):
    raise OSError(errno.ENOSPC, os.strerror(errno.ENOSPC))


@needs_compiler
@pytest.mark.skipif(not hasattr(os, "memfd_create"), reason="needs Linux")
def test_cached_library_loads_on_a_full_disk_with_separate_parameters(monkeypatch):
    programs = [parameterize(emit_program([[digit]])) for digit in (6, 7, 8)]
    build(programs[0].text, UNOPTIMISED)
    monkeypatch.setattr(tempfile, "mkdtemp", fail_with_full_disk)
    libraries = [load(build(text, UNOPTIMISED), parameters) for text, parameters in programs]
    assert [library.compute() for library in libraries] == [6, 7, 8]


@needs_compiler
def test_full_disk_is_not_blamed_on_the_compiler(monkeypatch):
    monkeypatch.setattr(tempfile, "mkdtemp", fail_with_full_disk)
    with pytest.raises(CompilationError) as raised:
        build("int never_cached;")
    advice = describe_fallback(raised.value)
    assert "ONELEADER_CACHE" in advice
    assert "ziglang" not in advice


def test_unmarked_difference_between_iterations_is_an_error():
    with pytest.raises(ValueError, match="not marked"):
        parameterize(emit_each([1, 2], lambda value: f"total += {value};", 0))


@pytest.mark.parametrize(("length", "exact", "rounded"), [(0, 1, 64), (64, 64, 64), (65, 65, 128)])
def test_capacity_holds_the_length(length, exact, rounded):
    assert specialize(emit_capacity(length)) == str(exact)
    assert parameterize(emit_capacity(length)).text.endswith(f"\n{rounded}")
