"""Support upgrades from a predecessor spec: migrate its stored state, and talk to nodes that still run it."""

import logging
from collections.abc import Callable, Mapping
from typing import Any

import msgspec

from oneleader.runtime.configuration.settings import FOUNDERS
from oneleader.runtime.persistence.errors import ForeignStateError
from oneleader.runtime.persistence.identity import FOUNDED_BY, Identity, PredecessorState
from oneleader.runtime.protocol.process import Everyone, Name, Predecessor, Process
from oneleader.runtime.protocol.wire import fields_of, name_in
from oneleader.runtime.transport.handshake import ProtocolIdentity

log = logging.getLogger("oneleader")


def describe_predecessor_state(
    process: Process[Any, Any], identity: Identity, me: Name, everyone: Everyone, *, log_takeover: bool = True
) -> PredecessorState | None:
    """Describe the predecessor's state that `process` may find on disk. Return None if it has no predecessor."""
    predecessor = process.predecessor
    if predecessor is None:
        return None
    cluster = identity.cluster.partition(FOUNDED_BY)[0] if predecessor.founded_anew else identity.cluster
    old_identity = Identity(predecessor.protocol, predecessor.spec_names, cluster, identity.sizes, identity.process)
    advice = "Set `founders` to exactly the previous members, and change the members once the cluster is running"
    migrate = make_migration(process, predecessor, me, everyone, log_takeover=log_takeover)
    return PredecessorState(old_identity, migrate, advice if predecessor.founded_anew else "")


def make_migration(
    process: Process[Any, Any], before: Predecessor, me: Name, everyone: Everyone, *, log_takeover: bool = True
) -> Callable[[Mapping[str, bytes]], dict[str, bytes]]:
    """Return a function that converts the predecessor's stored fields to those of `process`."""
    types = {field.name: field.type for field in msgspec.structs.fields(before.kept_type)}
    encode = fields_of(process).encode

    def migrate(stored: Mapping[str, bytes]) -> dict[str, bytes]:
        """Convert the fields, omitting those that have their initial value.

        The runtime's own fields have a space in their name, and are kept unchanged.
        """
        if before.founded_anew and everyone[FOUNDERS] != frozenset(range(len(everyone[FOUNDERS]))):
            # A node that was never a member has promised nothing, and would vote in place of one that has.
            old_members = ", ".join(f'"{Name(me.kind, number)}"' for number in range(len(everyone[FOUNDERS])))
            raise ForeignStateError(
                f"{me} has the state of a {me.kind} of {before.protocol}, which had fixed membership. Set "
                f"founders = [{old_members}] on all nodes, and change the members once the cluster is running."
            )
        runtime_fields = {name: value for name, value in stored.items() if " " in name}
        old_values = {
            name: msgspec.msgpack.decode(stored[name], type=types[name])
            for name in stored.keys() - runtime_fields.keys()
        }
        old_state = msgspec.structs.replace(before.at_first(me.number, everyone), **old_values)
        initial_state = process.initial(everyone)
        new_values = before.taken(old_state)
        if log_takeover:
            log.info("%s is migrating the state of a %s of %s", me, me.kind, before.protocol)
        return runtime_fields | {
            name: encode(value) for name, value in new_values.items() if value != getattr(initial_state, name)
        }

    return migrate


def find_concurrent_predecessor(process: Process[Any, Any]) -> tuple[ProtocolIdentity | None, Callable[[bytes], bool]]:
    """Return the predecessor spec if its nodes may run alongside, and a test for whether they know a message."""
    predecessor = process.predecessor
    if predecessor is None or not predecessor.side_by_side:
        return None, lambda _: True
    return ProtocolIdentity(
        predecessor.protocol, predecessor.spec_names
    ), lambda payload: name_in(payload) in predecessor.messages
