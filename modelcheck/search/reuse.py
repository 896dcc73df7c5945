"""Reuse an exploration that held in an earlier run with the same code, tools, model and options.

Violations and unknown results are never stored, so they always come from a new search.
"""

from __future__ import annotations

import json
import sys
from contextlib import suppress
from dataclasses import replace
from functools import cache

from oneleader import IMPORT_TIME, __version__
from oneleader.build_id import build_id, list_sources
from oneleader.modelcheck.base.earlier_runs import RESULTS, REUSE_VARIABLE
from oneleader.modelcheck.checkpoint.serialization import digest, read, serialize
from oneleader.modelcheck.native.compilation.build import identify_compilers
from oneleader.modelcheck.search.options import Options
from oneleader.modelcheck.search.verdict import Answer, Exploration
from oneleader.modelcheck.semantics.model import Model

REUSE_REMARK = f"reusing the results of an identical earlier check; to search again, set {REUSE_VARIABLE}=0"
TRUSTED_PACKAGES = ("networkx", "numpy", "z3-solver")
"""The dependencies that take part in deciding a property, so that fixing a bug in one could change a verdict."""


def is_reusable(options: Options) -> bool:
    """Return whether a check is an exhaustive search in memory that has no checkpoints."""
    is_in_memory = options.checkpoint_directory is None and options.distribution is None
    return is_in_memory and options.sampling is None and not options.run.cache.is_active


class EarlierRun:
    """The entry of one exploration in the cache directory.

    A search with a time limit also accepts the result of one without a limit. The reverse is not true, because a time
    limit changes how liveness is checked. The budget of `recovers` is part of the key only if a property was tested.
    """

    def __init__(self, model: Model, options: Options) -> None:
        # The installation is not part of the key, so that a check that finds a violation need not identify it.
        subject = digest(("exploration", identify_compilers(), model))
        # The model already includes the overrides of the spec.
        search = replace(options, network=None, faults=None, fairness=None, timing=None, recovery_budget=0)
        self._key = digest((subject, search))
        self._unlimited_key = digest((subject, search.with_limits(seconds=0.0)))
        self._tested_key = digest((self._key, options.recovery_budget))
        self._shared = (model, model.protocol, *model.protocol.properties)
        self._is_loaded = False

    def load(self) -> Exploration | None:
        for key in dict.fromkeys((self._unlimited_key, self._key, self._tested_key)):
            installation, _, text = (RESULTS.load(key) or "").partition("\n")
            if text and installation == _identify_installation():
                self._is_loaded = True
                exploration: Exploration = read(json.loads(text), self._shared)
                return exploration
        return None

    def save(self, exploration: Exploration) -> None:
        is_final = exploration.answer is Answer.HOLDS and not any(
            result.reached_limit for result in exploration.liveness
        )
        if is_final and not self._is_loaded and (installation := _identify_installation()):
            with suppress(TypeError, RecursionError):
                text = json.dumps(serialize(exploration, self._shared), separators=(",", ":"))
                RESULTS.save(self._tested_key if exploration.tested else self._key, f"{installation}\n{text}")


def _identify_installation() -> str | None:
    """Return a digest of the code and its dependencies, or None if the code has changed since it was imported."""
    with suppress(OSError):
        installation = digest((build_id(), _list_versions()))
        if list_sources() and all(path.stat().st_ctime < IMPORT_TIME for path in list_sources().values()):
            return installation
    return None


@cache
def _list_versions() -> tuple[str, ...]:
    from importlib import metadata  # It is slow to import, and a violation does not need it.

    versions = [__version__, sys.version]
    for package in TRUSTED_PACKAGES:
        with suppress(metadata.PackageNotFoundError):
            versions.append(f"{package} {metadata.version(package)}")
    return tuple(versions)
