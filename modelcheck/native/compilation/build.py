"""Compile C into shared libraries, in the foreground or the background, and cache the results."""

import ctypes
import errno
import hashlib
import importlib.util
import os
import platform
import shlex
import shutil
import sys
from collections.abc import Generator, Hashable, Iterator
from contextlib import suppress
from functools import cache
from pathlib import Path
from threading import get_ident
from typing import Self

from oneleader.modelcheck.base.run import DEFAULT_RUN, POLL_INTERVAL_SECONDS, RunContext
from oneleader.modelcheck.native.compilation import library_cache
from oneleader.modelcheck.native.compilation.compiler_process import (
    Process,
    has_exited,
    run_compiler,
    scratch_directory,
)
from oneleader.modelcheck.native.compilation.elf import forbid_executable_stack
from oneleader.modelcheck.native.errors import BuildError
from oneleader.spec.cache import writable_cache
from oneleader.spec.immutable import immutable

OPTIMISED, QUICKLY_COMPILED, UNOPTIMISED = "-O3", "-O1", "-O0"
"""Optimization levels. A lower level compares as less."""
MAX_LEVEL = OPTIMISED
FLAGS = (
    "-std=gnu11",
    "-fPIC",
    "-shared",
    "-fvisibility=hidden",
    "-fno-strict-aliasing",
    "-w",
    "-pthread",
    "-fno-asynchronous-unwind-tables",
)
QUICK_FLAGS = ("-shared", "-w")
QUICK_PROBE = "".join(f"#include <{name}.h>\n" for name in ("stddef", "stdint", "stdlib", "string")) + "int probe;"
"""It has the headers of a model, which TinyCC may lack."""
DISK_FULL_ERRORS = (errno.ENOSPC, errno.EDQUOT)

_owner_threads: dict[Path, int] = {}
"""The thread that first loaded each library."""


def clamp_level(level: str) -> str:
    """Return `level`, lowered to `MAX_LEVEL`."""
    return min(level, MAX_LEVEL)


class CompilerNotFoundError(BuildError):
    """No C compiler was found."""


class CompilationError(BuildError):
    """The C compiler did not produce a loadable library. The message gives the reason in one line."""

    @property
    def is_disk_full(self) -> bool:
        """Whether the reason is a lack of disk space. A compiler reports that only as text."""
        return any(os.strerror(number) in str(self) for number in DISK_FULL_ERRORS)


def get_requested_compiler() -> tuple[str, tuple[str, ...]] | None:
    """Return the environment variable that specifies a compiler and its command, or None if none is set."""
    for variable in ("ONELEADER_CC", "CC"):
        setting = os.environ.get(variable, "")
        try:
            command = shlex.split(setting)
        except ValueError:  # With an unbalanced quote, the setting can only be the name of a program.
            command = [setting]
        if command:
            return variable, tuple(command)
    return None


def iter_compilers() -> Iterator[tuple[str, ...]]:
    """Yield candidate compiler commands in order of preference, or only the one that the user specified."""
    if named := get_requested_compiler():
        yield named[1]
        return
    for name in ("cc", "gcc", "clang"):
        yield (name,)
    if importlib.util.find_spec("ziglang") is not None:
        # Zig sanitizes unoptimized code by default, and takes about 20 seconds to build the runtime for that.
        yield (sys.executable, "-m", "ziglang", "cc", "-fno-sanitize=undefined")


def find_compilers() -> list[tuple[str, ...]]:
    """Return the candidate compilers that are installed. Raises CompilerNotFoundError if there are none."""
    available = {
        path: (path, *command[1:]) for command in iter_compilers() if (path := shutil.which(command[0])) is not None
    }
    if not available and (named := get_requested_compiler()):
        variable, command = named
        raise CompilerNotFoundError(f"{variable} is set to `{command[0]}`, but that program was not found")
    if not available:
        raise CompilerNotFoundError("no C compiler was found")
    return list(available.values())


@cache
def native_flags() -> tuple[str, ...]:
    """Return the flags that target this CPU, on architectures where all compilers use the same flag."""
    return ("-march=native",) if platform.machine() in ("x86_64", "AMD64") else ()


@cache
def _describe_cpu() -> str:
    """Identify the CPU features that `-march=native` depends on, because machines may share a cache."""
    try:
        with Path("/proc/cpuinfo").open(encoding="ascii", errors="replace") as file:
            flags = next((line for line in file if line.startswith("flags")), "")
    except OSError:
        flags = ""
    return platform.machine() + flags


def find_quick_compiler() -> tuple[str, ...] | None:
    """Return the command of TinyCC if it is installed and works, unless the user has specified a compiler."""
    command = _locate_quick_compiler()
    return None if command is None or _try_quick_compiler(command) else command


def diagnose_quick_compiler() -> str | None:
    """Return why TinyCC is left unused although it is installed, or None if it is used or not wanted."""
    command = _locate_quick_compiler()
    return None if command is None else _try_quick_compiler(command)


def _locate_quick_compiler() -> tuple[str, ...] | None:
    path = None if get_requested_compiler() else shutil.which("tcc")
    return None if path is None else (path,)


@cache
def _try_quick_compiler(_command: tuple[str, ...]) -> str | None:
    """Return why TinyCC cannot build a library that this process loads, or None if it can."""
    try:
        load(build_target(Target(QUICK_PROBE, UNOPTIMISED, is_quick=True)))
    except BuildError as problem:
        return str(problem)
    return None


def identify_compilers() -> tuple[str, ...]:
    """Return a value that changes when a candidate compiler or its options change. It is empty if there is none."""
    try:
        return tuple(map(_identify_compiler, filter(None, (*find_compilers(), find_quick_compiler()))))
    except CompilerNotFoundError, OSError:
        return ()


def _identify_compiler(command: tuple[str, ...]) -> str:
    """Return a string that changes when the compiler is replaced."""
    status = Path(command[0]).resolve().stat()
    return f"{command} {status.st_size} {status.st_mtime_ns}"


@immutable
class Target:
    """A shared library: its source and its optimization level. One that `is_quick` is compiled by TinyCC."""

    text: str
    level: str
    is_quick: bool = False


def make_engine_target(text: str) -> Target:
    return Target(text, clamp_level(QUICKLY_COMPILED))


Steps = Generator[Process, None, Path]
"""A compilation. It yields each process that it starts, and must be resumed only after that process has exited."""


class Build:
    """The compilation of a target. It uses no threads: it advances when `poll` or `wait` is called.

    Leaving its `with` block stops the compiler."""

    def __init__(self, target: Target) -> None:
        self._steps = _try_compilers(target)
        self._process: Process | None = None
        self._result: Path | BuildError | None = None

    def __enter__(self) -> Self:
        return self

    def __exit__(self, *_: object) -> None:
        self._steps.close()

    def poll(self) -> bool:
        """Start or continue the compilation, and return whether it has ended."""
        while self._result is None and (self._process is None or has_exited(self._process)):
            try:
                self._process = next(self._steps)
            except StopIteration as stop:
                self._result = stop.value or CompilationError("the compilation was interrupted")
            except BuildError as error:
                self._result = error
        return self._result is not None

    def wait(self, run: RunContext = DEFAULT_RUN) -> Path:
        """Return the path of the library. Raises BuildError."""
        while not self.poll():
            assert self._process is not None
            _wait_for(self._process, run)
        if isinstance(self._result, Exception):
            raise self._result
        assert self._result is not None
        return self._result


def _wait_for(process: Process, run: RunContext) -> None:
    run.check()
    while not has_exited(process, POLL_INTERVAL_SECONDS):
        run.check()


def build(text: str, level: str = OPTIMISED, run: RunContext = DEFAULT_RUN) -> Path:
    """Return the shared library of one translation unit. Raises BuildError."""
    return build_target(Target(text, clamp_level(min(level, run.max_optimization))), run)


def build_target(target: Target, run: RunContext = DEFAULT_RUN) -> Path:
    """Return the shared library of a target. Raises BuildError."""
    with Build(target) as compilation:
        return compilation.wait(run)


def find_built(target: Target) -> Path | None:
    """Return the library of a target if it is cached. Raises CompilerNotFoundError."""
    for command in _list_commands(target):
        with suppress(OSError):
            if path := library_cache.find(writable_cache(), _cache_key(target, command)):
                return path
    return None


def load(path: Path, parameters: bytes = b"", owner: Hashable = None) -> ctypes.CDLL:
    """Load a library for use by the current thread, and pass it any run-time parameters. Raises CompilationError.

    A library stores its parameters and the modes of its search in global variables, so each set of parameters, each
    `owner` and each further thread gets its own copy."""
    thread_id = get_ident()
    try:
        if not parameters and owner is None and _owner_threads.setdefault(path, thread_id) == thread_id:
            return ctypes.CDLL(str(path))
        return _load_copy(path, thread_id, parameters, owner)[0]
    except OSError as problem:  # a cross-compiler, or a file system that is mounted noexec
        raise CompilationError(f"the compiled model cannot be loaded: {problem}") from problem


@cache
def _load_copy(path: Path, thread_id: int, parameters: bytes, _owner: Hashable) -> tuple[ctypes.CDLL, object]:
    """Return a copy of a library and the memory of its parameters, which must live as long as the library."""
    try:
        with scratch_directory(writable_cache()) as scratch:
            library = ctypes.CDLL(str(shutil.copy(path, scratch / f"{thread_id}-{path.name}")))
    except OSError as problem:
        if problem.errno not in DISK_FULL_ERRORS or not hasattr(os, "memfd_create"):
            raise
        library = _load_from_memory(path)
    memory = (ctypes.c_int64 * (len(parameters) // ctypes.sizeof(ctypes.c_int64))).from_buffer_copy(parameters)
    if parameters:
        library.model_configure(memory)
    return library, memory


def _load_from_memory(path: Path) -> ctypes.CDLL:
    """Load a copy of a library without using disk space. This needs Linux, and uses up a file descriptor."""
    # The descriptor stays open, because the loader would mistake a later file with the same number for this one.
    copy = Path(f"/proc/self/fd/{os.memfd_create(path.name)}")
    copy.write_bytes(path.read_bytes())
    return ctypes.CDLL(str(copy))


def _list_commands(target: Target) -> list[tuple[str, ...]]:
    return [quick] if target.is_quick and (quick := _locate_quick_compiler()) else find_compilers()


def _try_compilers(target: Target) -> Steps:
    failures: list[CompilationError] = []
    for command in _list_commands(target):
        try:
            return (yield from _compile(target, command))
        except CompilationError as problem:
            failures.append(problem)
        except OSError as problem:
            failures.append(CompilationError(f"the model cannot be compiled: {problem}"))
    raise failures[0]


def _compile(target: Target, command: tuple[str, ...]) -> Steps:
    """Compile a library with one compiler, unless it is cached."""
    directory, key = writable_cache(), _cache_key(target, command)
    if cached := library_cache.find(directory, key):
        return cached
    # An unusual compiler may not know the processor.
    choices = [QUICK_FLAGS] if target.is_quick else [(target.level, *FLAGS, *tuning) for tuning in (native_flags(), ())]
    with scratch_directory(directory) as scratch:
        source, built, log = scratch / "model.c", scratch / "model.so", scratch / "errors.txt"
        source.write_text(target.text, encoding="utf-8")
        reason = ""
        for flags in choices:
            arguments = [*command, *flags, "-o", str(built), str(source)]
            with run_compiler(arguments, log) as process:
                yield process
            if process.returncode == 0 and built.exists():
                if target.is_quick:
                    built.write_bytes(forbid_executable_stack(built.read_bytes()))
                return library_cache.store(directory, key, built)
            errors = log.read_text(encoding="utf-8", errors="replace")
            reason = (
                _extract_error_line(errors) or f"it exited with status {process.returncode} without producing a library"
            )
    raise CompilationError(f"the C compiler {shlex.join(command)} failed: {reason}")


def _cache_key(target: Target, command: tuple[str, ...]) -> str:
    flags = QUICK_FLAGS if target.is_quick else FLAGS
    settings = (_identify_compiler(command), target.level, MAX_LEVEL, *flags, *native_flags(), _describe_cpu())
    return hashlib.sha256("\0".join((target.text, *settings)).encode()).hexdigest()[:32]


def _extract_error_line(output: str) -> str:
    """Return the first line of compiler output that mentions a full disk or an error, or else the last line."""
    lines = [line.strip() for line in output.splitlines() if line.strip()]
    phrases = (*map(os.strerror, DISK_FULL_ERRORS), "error")
    return next((line for phrase in phrases for line in lines if phrase in line), lines[-1] if lines else "")
