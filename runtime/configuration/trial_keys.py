"""Choose the settings with which a test cluster or a demo of any spec starts by itself, with small tokens."""

from collections import Counter
from collections.abc import Collection, Mapping
from typing import Any

from oneleader.runtime.configuration.exclusion import explain_overlap
from oneleader.runtime.configuration.first_start import keeps_state
from oneleader.runtime.configuration.member_names import number_members
from oneleader.runtime.protocol.process import Process


def choose_required_keys(kinds: Mapping[str, Process[Any, Any]], names: Collection[str]) -> dict[str, Any]:
    """Return the keys without which a deployed node of this spec would refuse to start."""
    counts = Counter(name.kind for name in number_members(tuple(names), kinds).values())
    may_overlap = explain_overlap(kinds, {kind: counts[kind] or 1 for kind in kinds})
    founders = {"founders": list(names)} if any(process.founders for process in kinds.values()) else {}
    return {"actions": []} | founders | ({"exclusive": False} if may_overlap else {})


def choose_founding_keys(kinds: Mapping[str, Process[Any, Any]]) -> dict[str, Any]:
    """Return the keys with which a new cluster needs no `init`, and starts at the first term."""
    return {"bootstrap": "disposable", "tokens-above": 0} if keeps_state(kinds) else {}
