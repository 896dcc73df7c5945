"""How much memory is free, by what the system says of it."""

from pathlib import Path

import pytest

from oneleader.modelcheck.base.memory import FREE_MEMORY_FRACTION, get_default_memory_limit, is_in_memory

GIB = 2**30


def system(root: Path, files: dict[str, str]) -> Path:
    for name, text in {"proc/meminfo": f"MemTotal: 1 kB\nMemAvailable: {8 * GIB // 1024} kB\n", **files}.items():
        (root / name).parent.mkdir(parents=True, exist_ok=True)
        (root / name).write_text(text, encoding="ascii")
    return root


def test_default_memory_limit_uses_free_host_memory(tmp_path: Path) -> None:
    assert get_default_memory_limit(system(tmp_path, {})) == int(8 * GIB * FREE_MEMORY_FRACTION)


@pytest.mark.parametrize("inside", ["", "a/"])
def test_default_memory_limit_respects_cgroup_v2(tmp_path: Path, inside: str) -> None:
    group = f"sys/fs/cgroup/{inside}memory"
    files = {
        "proc/self/cgroup": "0::/a/b\n",
        "sys/fs/cgroup/a/b/memory.max": "max\n",
        f"{group}.max": f"{3 * GIB}\n",
        f"{group}.current": f"{2 * GIB}\n",
        f"{group}.stat": f"anon 5\ninactive_file {GIB}\n",
    }
    assert get_default_memory_limit(system(tmp_path, files)) == int(2 * GIB * FREE_MEMORY_FRACTION)


def test_default_memory_limit_respects_cgroup_v1(tmp_path: Path) -> None:
    group = "sys/fs/cgroup/memory/memory"
    files = {
        "proc/self/cgroup": "4:cpu,memory:/not/seen/inside\n0::/\n",
        f"{group}.limit_in_bytes": f"{2 * GIB}\n",
        f"{group}.usage_in_bytes": f"{GIB}\n",
        f"{group}.stat": "total_inactive_file 0\n",
    }
    assert get_default_memory_limit(system(tmp_path, files)) == int(GIB * FREE_MEMORY_FRACTION)


def test_is_in_memory_detects_tmpfs_mounts(tmp_path: Path) -> None:
    mounts = "/dev/vda / ext4 rw 0 0\ntmpfs /in\\040memory tmpfs rw 0 0\n/dev/vdb /in\\040memory/disk xfs rw 0 0\n"
    root = system(tmp_path, {"proc/self/mounts": mounts})
    assert is_in_memory(Path("/in memory/states"), root)
    assert not is_in_memory(Path("/in memory/disk"), root)
    assert not is_in_memory(Path("/elsewhere"), root)
    assert not is_in_memory(Path("/in memory"), tmp_path / "no system")
