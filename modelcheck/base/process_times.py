"""Read the CPU time of another process from the C library, which needs no /proc."""

import ctypes
import time
from functools import cache

RUSAGE_INFO_V0 = 0


class _Usage(ctypes.Structure):
    """The `rusage_info_v0` of macOS. Its times are in the ticks of `mach_timebase_info`."""

    _fields_ = (
        ("uuid", ctypes.c_uint8 * 16),
        ("user_time", ctypes.c_uint64),
        ("system_time", ctypes.c_uint64),
        ("other_fields", ctypes.c_uint64 * 8),
    )


@cache
def _load_c_library() -> ctypes.CDLL:
    return ctypes.CDLL(None)


def read_cpu_seconds(process_id: int) -> float:
    """Return the CPU time of all threads of a process, or 0 if it has ended or the system does not tell."""
    library = _load_c_library()
    if hasattr(library, "proc_pid_rusage"):
        return _read_usage(library, process_id)
    if hasattr(library, "clock_getcpuclockid"):
        return _read_clock(library, process_id)
    return 0.0


def _read_clock(library: ctypes.CDLL, process_id: int) -> float:
    clock = ctypes.c_int()
    try:
        return 0.0 if library.clock_getcpuclockid(process_id, ctypes.byref(clock)) else time.clock_gettime(clock.value)
    except OSError:
        return 0.0


def _read_usage(library: ctypes.CDLL, process_id: int) -> float:
    usage, timebase = _Usage(), (ctypes.c_uint32 * 2)()
    if library.proc_pid_rusage(process_id, RUSAGE_INFO_V0, ctypes.byref(usage)) or library.mach_timebase_info(timebase):
        return 0.0
    numerator, denominator = timebase
    return float((usage.user_time + usage.system_time) * numerator / denominator / 1e9)
