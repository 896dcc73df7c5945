"""Reuse a result of an earlier run with the same code, tools, model and options.

Only what holds is stored. A result survives a change to the comments or the layout of a spec, unless it contains a
location.
"""

import json
import re
import sys
from collections.abc import Callable, Sequence
from contextlib import suppress
from dataclasses import replace
from functools import cache
from typing import Any

from oneleader import IMPORT_TIME, __version__
from oneleader.build_id import build_id, list_sources
from oneleader.modelcheck.base.run import RunContext
from oneleader.modelcheck.base.store.earlier_runs import RESULTS, REUSE_VARIABLE, Store, may_reuse
from oneleader.modelcheck.base.store.serialization import digest, read, serialize
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.liveness.check import liveness_properties
from oneleader.modelcheck.native.compilation.build import identify_compilers
from oneleader.modelcheck.search.options import Options, RecoveryProver
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Property, PropertyKind

REUSE_REMARK = f"reusing the results of an identical earlier check; to search again, set {REUSE_VARIABLE}=0"
TRUSTED_PACKAGES = ("networkx", "numpy", "z3-solver")
"""The dependencies that take part in deciding a property, so that fixing a bug in one could change a verdict."""
LOCATION = re.compile(r"oneleader\.spec\.source:|\blines? \d|\.elect\b")
"""Matches a serialized result that has a span, a source text, or a sentence that names a line or a file."""


@immutable
class _Key:
    """The digests of some inputs without and with the layout of their specs."""

    meaning: str
    layout: str

    @staticmethod
    def build(inputs: object) -> _Key:
        # The installation is not part of the key, so that a check that finds a violation need not identify it.
        return _Key(digest((identify_compilers(), inputs), ignores_layout=True), digest(inputs))

    def extend(self, inputs: object) -> _Key:
        return replace(self, meaning=digest((self.meaning, inputs)))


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
        subject = _Key.build(("exploration", model))
        # The model already includes the overrides of the spec.
        search = replace(options, network=None, faults=None, fairness=None, timing=None, recovery_budget=0)
        self._key = subject.extend(search)
        self._unlimited_key = subject.extend(search.with_limits(seconds=0.0))
        self._tested_key = self._key.extend(options.recovery_budget)
        self._proved_key = self._tested_key.extend("proved")
        self._safety_key = self._key.extend("only safety")
        self._unfinished_key = self._tested_key.extend("unfinished")
        self._shared = (model, model.protocol, *model.protocol.properties)
        self._is_loaded = False

    def load(self, *, accepts_proof: bool = False) -> Exploration | None:
        """Return the stored result. Only a caller that completes the coverage `accepts_proof` instead of a search."""
        proved = [self._proved_key] if accepts_proof else []
        for key in dict.fromkeys((self._unlimited_key, self._key, self._tested_key, *proved)):
            exploration: Exploration | None = _load(RESULTS, key, self._shared)
            if exploration is not None:
                self._is_loaded = True
                return exploration
        return None

    def load_safety(self) -> Exploration | None:
        """Return the search of a command that has not asked about the liveness properties."""
        exploration: Exploration | None = _load(RESULTS, self._safety_key, self._shared)
        return exploration

    def load_unfinished(self, *, accepts_proof: bool) -> Exploration | None:
        """Return a safety search with some of its liveness results, from a command whose time ran out."""
        exploration: Exploration | None = _load(RESULTS, self._unfinished_key, self._shared)
        return exploration if exploration is not None and (accepts_proof or not exploration.is_proved) else None

    def save_unfinished(self, exploration: Exploration) -> None:
        """Store a search whose safety holds, with those of its liveness results that more time would not change."""
        passed = (item for item in exploration.liveness if item.holds or item.is_tested or item.is_untried)
        kept = tuple(item for item in passed if not item.reached_limit)
        if len(kept) < len(liveness_properties(exploration.model)):
            deferred = replace(exploration, liveness=kept, is_deferred=True)
            _save(RESULTS, self._unfinished_key, deferred, self._shared)

    def save(self, exploration: Exploration) -> None:
        is_final = exploration.answer is Answer.HOLDS and not any(
            result.reached_limit for result in exploration.liveness
        )
        if not is_final or self._is_loaded:
            return
        if len(exploration.liveness) == len(liveness_properties(exploration.model)):
            key = self._tested_key if exploration.tested else self._key
            _save(RESULTS, self._proved_key if exploration.is_proved else key, exploration, self._shared)
        elif not exploration.is_proved:
            _save(RESULTS, self._safety_key, exploration, self._shared)


def recall(inputs: object, run: RunContext, shared: Sequence[object] = (), store: Store = RESULTS) -> Any:
    """Return the result that `remember` has stored for `inputs`, or None."""
    return _load(store, _Key.build(inputs), shared) if may_reuse(run) else None


def remember(
    inputs: object, result: object, run: RunContext, shared: Sequence[object] = (), store: Store = RESULTS
) -> None:
    """Store a result. It may refer to the `shared` objects, whose current versions the reader supplies."""
    if may_reuse(run):
        _save(store, _Key.build(inputs), result, shared)


def recall_or_compute[T](
    inputs: object, compute: Callable[[], T], is_final: Callable[[T], bool], run: RunContext, store: Store = RESULTS
) -> T:
    """Return the stored result for `inputs`, or else that of `compute`, which is stored if it `is_final`.

    `inputs` must include everything that a final result depends on, other than the installation and the compilers.
    """
    if not may_reuse(run):
        return compute()
    key = _Key.build(inputs)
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
    subject = replace(model, protocol=replace(model.protocol, properties=properties), only=selected)
    key = "recovery proof", prover, subject, claim, inputs
    return recall_or_compute(key, lambda: prover(model, claim, run, inputs), bool, run)


def _load(store: Store, key: _Key, shared: Sequence[object] = ()) -> Any:
    header, _, text = (store.load(key.meaning) or "").partition("\n")
    installation, _, layout = header.partition(" ")
    is_current = text and layout in ("", key.layout) and installation == _identify_installation()
    return read(json.loads(text), shared) if is_current else None


def _save(store: Store, key: _Key, result: object, shared: Sequence[object] = ()) -> None:
    if installation := _identify_installation():
        with suppress(TypeError, RecursionError):
            text = json.dumps(serialize(result, shared), separators=(",", ":"))
            layout = key.layout if LOCATION.search(text) else ""
            store.save(key.meaning, f"{installation} {layout}\n{text}")


def _identify_installation() -> str | None:
    """Return a digest of the code and its dependencies, or None if the code has changed since it was imported."""
    with suppress(OSError):
        installation = digest((build_id(), _list_versions()))
        if list_sources() and all(path.stat().st_ctime < IMPORT_TIME for path in list_sources().values()):
            return installation
    return None


@cache
def _list_versions() -> tuple[str, ...]:
    from importlib import metadata  # It is slow to import.

    versions = [__version__, sys.version]
    for package in TRUSTED_PACKAGES:
        with suppress(metadata.PackageNotFoundError):
            versions.append(f"{package} {metadata.version(package)}")
    return tuple(versions)
