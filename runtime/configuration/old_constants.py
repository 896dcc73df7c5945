"""Keep track of the `given` constants of the spec that a package replaces.

Its nodes and state files identify the cluster by those constants, and the migration of their state may read them. One
`[given]` table serves both specs, because a constant cannot change in an upgrade.
"""

from collections.abc import Mapping
from dataclasses import replace
from typing import Any

import msgspec

from oneleader.runtime.configuration.given import GivenValue, GivenValues
from oneleader.runtime.protocol.process import Name, Process

type Tables = Mapping[str, Mapping[str, GivenValue]]


def split_old_constants(
    tables: Tables, members: Mapping[str, Name], kinds: Mapping[str, Process[Any, Any]]
) -> tuple[Tables, GivenValues]:
    """Return the `[given]` tables without those that only the predecessor has, and the predecessor's values.

    The old values may be omitted once all nodes are upgraded. They need no validation: a node with wrong values opens
    no state file of the predecessor, and none of its nodes accepts it.
    """
    old_values: GivenValues = {}
    for text, member in sorted(members.items(), key=lambda entry: entry[1]):
        predecessor = kinds[member.kind].predecessor
        if predecessor is not None:
            for constant in predecessor.constants:
                if text in tables.get(constant, {}):
                    old_values.setdefault(constant, {})[member] = tables[constant][text]
    dropped = old_values.keys() - {constant for process in kinds.values() for constant in process.given}
    return {name: table for name, table in tables.items() if name not in dropped}, dict(sorted(old_values.items()))


def bind_old_constants(process: Process[Any, Any], values: GivenValues, me: Name) -> Process[Any, Any]:
    """Return `process` with the constants of `me` in the state from which its predecessor's is migrated."""
    predecessor = process.predecessor
    if predecessor is None or not predecessor.constants:
        return process
    own = {constant: values[constant][me] for constant in predecessor.constants if me in values.get(constant, {})}
    bound = replace(
        predecessor,
        at_first=lambda number, everyone: msgspec.structs.replace(predecessor.at_first(number, everyone), **own),
    )
    return replace(process, predecessor=bound)
