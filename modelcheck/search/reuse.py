"""Reuse a result of an earlier run with the same code, tools, model and options.

Violated properties and unknown results are never stored, so they always come from a new search.
"""

from __future__ import annotations

import json
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from typing import Any, TypeVar

from oneleader import IMPORT_TIME, __version__
from oneleader.build_id import build_id, list_sources
from oneleader.modelcheck.base.earlier_runs import RESULTS, REUSE_VARIABLE, Store, is_reuse_enabled
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.checkpoint.serialization import digest, read, serialize
from oneleader.modelcheck.native.compilation.build import identify_compilers
from oneleader.modelcheck.search.options import Options, RecoveryProver
from oneleader.modelcheck.search.verdict import Answer, Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.protocol import Property, PropertyKind, Protocol

T = TypeVar("T")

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
            exploration: Exploration | None = _load(RESULTS, key, self._shared)
            if exploration is not None:
                self._is_loaded = True
                return exploration
        return None

    def save(self, exploration: Exploration) -> None:
        is_final = exploration.answer is Answer.HOLDS and not any(
            result.reached_limit for result in exploration.liveness
        )
        if is_final and not self._is_loaded:
            _save(RESULTS, self._tested_key if exploration.tested else self._key, exploration, self._shared)


def recall_or_compute(
    inputs: object, compute: Callable[[], T], is_final: Callable[[T], bool], run: RunContext, store: Store = RESULTS
) -> T:
    """Return the stored result for `inputs`, or else that of `compute`, which is stored if it `is_final`.

    `inputs` must include everything that a final result depends on, other than the installation and the compilers.
    """
    if not is_reuse_enabled() or run.cache.is_active:
        return compute()
    key = digest((identify_compilers(), inputs))
    result: T | None = _load(store, key)
    if result is None:
        result = compute()
        if is_final(result) and not run.is_expired:
            _save(store, key, result)
    return result


def recall_or_prove(
    prover: RecoveryProver, run: RunContext, model: Model, claim: Property, inputs: frozenset[str] = frozenset()
) -> bool:
    """Call the prover, unless it has succeeded before. No proof assumes a `reachable` property, so they may differ."""
    properties = tuple(other for other in model.protocol.properties if other.kind is not PropertyKind.REACHABLE)
    selected = frozenset(other.name for other in properties if model.only is None or other.name in model.only)
    subject = replace(model, protocol=omit_path(replace(model.protocol, properties=properties)), only=selected)
    key = "recovery proof", prover, subject, claim, inputs
    return recall_or_compute(key, lambda: prover(model, claim, run, inputs), bool, run)


def omit_path(protocol: Protocol) -> Protocol:
    """Return a spec for the key of a result that does not mention its file, which commands name in different ways."""
    return replace(protocol, source=replace(protocol.source, name=""))


def _load(store: Store, key: str, shared: Sequence[object] = ()) -> Any:
    installation, _, text = (store.load(key) or "").partition("\n")
    return read(json.loads(text), shared) if text and installation == _identify_installation() else None


def _save(store: Store, key: str, result: object, shared: Sequence[object] = ()) -> None:
    if installation := _identify_installation():
        with suppress(TypeError, RecursionError):
            text = json.dumps(serialize(result, shared), separators=(",", ":"))
            store.save(key, f"{installation}\n{text}")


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
