"""Count the cores that this process may use. In a container, `os.cpu_count` is the host's count."""

import math
import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

from oneleader.modelcheck.base.memory import get_default_memory_limit

JOB_BYTES = 320 * 2**20
"""The memory to allow for one job: a solver or a compiler, and its share of the processes that start them."""


def count_default_jobs(root: Path = Path("/")) -> int:
    """Return the number of usable cores, or fewer if the free memory would not hold a worker on each."""
    cores, memory_bytes = count_usable_cores(root), get_default_memory_limit(root)
    return min(cores, max(memory_bytes // JOB_BYTES, 1)) if memory_bytes else cores


def count_usable_cores(root: Path = Path("/")) -> int:
    """Return the number of cores that the CPU affinity and all cgroup quotas allow."""
    return min([os.process_cpu_count() or 1, *_read_quotas(root)])


def _read_quotas(root: Path) -> Iterator[int]:
    """Yield the quota of each cgroup (v1 or v2) that contains this process, rounded up to whole cores."""
    groups = []
    with suppress(OSError, ValueError):
        for line in (root / "proc/self/cgroup").read_text(encoding="utf-8").splitlines():
            _, controllers, path = line.split(":", 2)
            if not controllers:
                groups.append((root / "sys/fs/cgroup", path, ["cpu.max"]))
            elif "cpu" in controllers.split(","):
                groups.append((root / "sys/fs/cgroup/cpu", path, ["cpu.cfs_quota_us", "cpu.cfs_period_us"]))
    for top, path, names in groups:
        group = Path(path.strip("/"))
        for directory in (group, *group.parents):
            with suppress(OSError, ValueError):  # The values `max` and -1 mean that there is no quota.
                text = " ".join((top / directory / name).read_text(encoding="ascii") for name in names)
                quota, period = map(int, text.split())
                if quota > 0 and period > 0:
                    yield math.ceil(quota / period)
