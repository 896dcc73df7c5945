"""Determine how much memory a search can use without being killed by the operating system."""

import os
from collections.abc import Iterator
from contextlib import suppress
from pathlib import Path

FREE_MEMORY_FRACTION = 0.8
"""The fraction of the free memory that a search uses by default."""


def get_default_memory_limit(root: Path = Path("/")) -> int:
    """Return the default memory limit in bytes, or 0 (no limit) if the system does not report its memory.

    The limit is `FREE_MEMORY_FRACTION` of the available memory, taking container limits into account.
    """
    available = [*_read_machine_memory(root), *_read_cgroup_memory(root)]
    return int(max(min(available), 1) * FREE_MEMORY_FRACTION) if available else 0


def _read_machine_memory(root: Path) -> Iterator[int]:
    with suppress(OSError), (root / "proc/meminfo").open(encoding="ascii") as lines:
        for line in lines:
            if line.startswith("MemAvailable:"):
                yield int(line.split()[1]) * 1024
                return
    with suppress(ValueError, OSError, AttributeError):
        yield os.sysconf("SC_PHYS_PAGES") * os.sysconf("SC_PAGE_SIZE")


def _read_cgroup_memory(root: Path) -> Iterator[int]:
    """Yield the remaining memory of each cgroup (v1 or v2) that contains this process."""
    groups = []
    with suppress(OSError, ValueError):
        for line in (root / "proc/self/cgroup").read_text(encoding="utf-8").splitlines():
            _, controllers, path = line.split(":", 2)
            if not controllers:
                groups.append((root / "sys/fs/cgroup", path, "memory.max", "memory.current", "inactive_file"))
            elif "memory" in controllers.split(","):
                names = "memory.limit_in_bytes", "memory.usage_in_bytes", "total_inactive_file"
                groups.append((root / "sys/fs/cgroup/memory", path, *names))
    for top, path, limit, used, cached in groups:
        group_directory = top / path.strip("/")
        for folder in (group_directory, *group_directory.parents):
            with suppress(OSError, ValueError):  # The value `max` means that there is no limit.
                limit_bytes = int((folder / limit).read_text(encoding="ascii"))
                stat = (folder / "memory.stat").read_text(encoding="ascii").splitlines()
                reclaimable = sum(int(line.split()[1]) for line in stat if line.split()[0] == cached)
                yield limit_bytes - int((folder / used).read_text(encoding="ascii")) + reclaimable
            if folder == top:
                break


def is_in_memory(folder: Path, root: Path = Path("/")) -> bool:
    """Return whether a directory is on a memory-backed file system, as /tmp often is."""
    types_by_mount = {}
    with suppress(OSError, ValueError):
        for line in (root / "proc/self/mounts").read_text(encoding="utf-8").splitlines():
            _, mount_point, fs_type, *_ = line.split()
            types_by_mount[Path(mount_point.replace(r"\040", " "))] = fs_type
    resolved = folder.resolve()
    return next(
        (types_by_mount[mount_point] for mount_point in (resolved, *resolved.parents) if mount_point in types_by_mount),
        "",
    ) in ("tmpfs", "ramfs")
