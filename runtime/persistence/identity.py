"""Decide whether a state file belongs to a process, or to its predecessor.

A file belongs to one process of one cluster that runs one spec. Any other file is reported as an error and left
untouched, because a node that forgot its vote, or adopted another node's, could elect a second leader.

A file records every identifier of its spec, including the hash of the text. It therefore still opens when a fix in
Oneleader gives the same text another identity. An old file records only the identity, and then the
operator supplies the hash, in the setting `previous-spec`.
"""

from collections.abc import Callable, Mapping, Sequence
from dataclasses import dataclass, replace
from pathlib import Path
from typing import Final

from oneleader.runtime.persistence.errors import ForeignStateError
from oneleader.runtime.persistence.recovery_advice import (
    CHANGE_MEMBERS,
    KEEP_FILE,
    UNUSED_FILE,
    advise_on_cluster_name,
    advise_on_previous_spec,
)
from oneleader.runtime.persistence.rows import IDENTITY, Row, row
from oneleader.runtime.protocol.process import Name

TEXT_HASH: Final = "spec_sha256"
"""The row that identifies the spec in format version 1."""
ALIASES: Final = "spec_aliases"
"""The row with the spec's further identifiers. An old file lacks it."""
FOUNDED_BY: Final = ", founded by "
"""The separator between a cluster's name and its initial members."""
CONFIGURED_WITH: Final = ", with "
"""The separator between a cluster's name and its members' host names or `given` constants."""


@dataclass(frozen=True)
class Identity:
    """The owner of a state file: the process, its cluster, the size of that cluster, and the spec.

    The size matters because quorums of different cluster sizes need not intersect. If members were added one by one,
    two disjoint quorums could each elect a leader with the same token.
    """

    protocol: str
    spec: tuple[str, ...]
    """The identifiers of the spec. See `Process.spec`."""
    cluster: str
    sizes: Mapping[str, int]
    """The number of processes of each type."""
    process: Name


@dataclass(frozen=True)
class PredecessorState:
    """A predecessor spec's state that this process may migrate.

    `taken` converts the old fields to the new ones. `other_size`, if set, replaces the usual advice for a state that
    belongs to a cluster of another size.
    """

    identity: Identity
    taken: Callable[[Mapping[str, bytes]], Mapping[str, bytes]]
    other_size: str = ""


def describe_identity(identity: Identity) -> dict[str, str]:
    """Return `identity` as it is stored and shown in messages. Processes are numbered from 1."""
    return {
        "protocol": identity.protocol,
        "spec": identity.spec[0],
        "cluster": identity.cluster,
        "size": ", ".join(f"{size} {kind}" for kind, size in sorted(identity.sizes.items())),
        "process": f"{identity.process.kind} {identity.process.number + 1}",
    }


def identity_rows(identity: Identity) -> list[Row]:
    stored = {**describe_identity(identity), ALIASES: " ".join(identity.spec[1:])}
    return [row(IDENTITY, name, text.encode()) for name, text in stored.items()]


def adopt_state(
    path: Path,
    stored_identity: Mapping[str, str],
    fields: dict[str, bytes],
    identity: Identity,
    inherited: PredecessorState | None,
    previous_spec: str | None,
    *,
    is_unused: bool = False,
) -> tuple[Identity, dict[str, bytes]]:
    """Return the identity and the fields to store in a file from now on, or raise `ForeignStateError`."""
    accepted = (identity,) if inherited is None else (identity, inherited.identity)
    stored_identity = _add_text_hash(path, stored_identity, accepted, previous_spec)
    if inherited is not None and not _find_mismatches(inherited.identity, stored_identity):
        fields = dict(inherited.taken(fields))
    elif inherited is not None and _find_mismatches(inherited.identity, stored_identity) == ["size"]:
        check_identity(path, inherited.identity, stored_identity, inherited.other_size, is_unused=is_unused)
    elif inherited is not None and _has_other_constants(inherited.identity, identity, stored_identity):
        check_identity(path, inherited.identity, stored_identity, is_unused=is_unused)
    else:
        check_identity(path, identity, stored_identity, is_unused=is_unused)
    if not _find_mismatches(identity, stored_identity) and stored_identity["spec"] not in identity.spec:
        # The release that wrote the file knows only this identity, and needs it for a rollback.
        identity = replace(identity, spec=(stored_identity["spec"], *identity.spec))
    return identity, fields


def _find_mismatches(identity: Identity, stored: Mapping[str, str]) -> list[str]:
    """Return the names of the identity attributes that differ from the stored ones."""
    expected = describe_identity(identity)
    names = [name for name in expected if stored.get(name) != expected[name]]
    stored_specs = {stored.get("spec"), *stored.get(ALIASES, "").split()}
    return [name for name in names if name != "spec" or stored_specs.isdisjoint(identity.spec)]


def _has_other_constants(old: Identity, new: Identity, stored: Mapping[str, str]) -> bool:
    """Return whether a file is the predecessor's, but was written with other host names or `given` constants."""
    has_constants = CONFIGURED_WITH in old.cluster + stored.get("cluster", "")
    return has_constants and _find_mismatches(old, stored) == ["cluster"] and bool(_find_mismatches(new, stored))


def _add_text_hash(
    path: Path, stored: Mapping[str, str], accepted: Sequence[Identity], previous_spec: str | None
) -> Mapping[str, str]:
    """Complete the identity of a file that lacks the hash of its spec's text, and would be refused without it.

    Raises:
        ForeignStateError: Only the spec differs, and `previous_spec` is not the text hash of an accepted spec.
    """
    mismatches = [_find_mismatches(identity, stored) for identity in accepted]
    if ALIASES in stored or TEXT_HASH in stored or [] in mismatches or ["spec"] not in mismatches:
        return stored
    candidates = [identity for identity, names in zip(accepted, mismatches, strict=True) if names == ["spec"]]
    for name in (name for identity in candidates for name in identity.spec):
        if previous_spec and name.startswith(previous_spec):
            return {**stored, ALIASES: name}
    raise ForeignStateError(
        f"{path} holds the state of another spec: expected spec `{candidates[0].spec[0]}`, found "
        f"`{stored.get('spec', '')}`.\n{advise_on_previous_spec(previous_spec)}\n{KEEP_FILE}"
    )


def check_identity(
    path: Path, identity: Identity, stored: Mapping[str, str], other_size: str = "", *, is_unused: bool = False
) -> None:
    expected = describe_identity(identity)
    names = _find_mismatches(identity, stored)
    if not names:
        return
    if "protocol" in names and "spec" in names:
        names.remove("spec")  # implied, and its hashes are long
    differences = "; ".join(f"expected {name} `{expected[name]}`, found `{stored.get(name, '')}`" for name in names)
    # The founders are stored with the cluster's name, so a change of spec can change `cluster` too.
    own_cluster, stored_cluster = (
        text.partition(FOUNDED_BY)[0].partition(CONFIGURED_WITH)[0]
        for text in (identity.cluster, stored.get("cluster", ""))
    )
    if is_unused and "process" not in names:
        raise ForeignStateError(f"{path} was created for another {names[0]}: {differences}.\n{UNUSED_FILE}")
    if own_cluster != stored_cluster and "process" not in names and "protocol" not in names:
        advice = advise_on_cluster_name(own_cluster, stored_cluster)
        raise ForeignStateError(f"{path} holds the state of another cluster: {differences}.\n{advice}")
    if "process" in names or own_cluster != stored_cluster:
        advice = "Give each node its own `state` path."
    elif "protocol" in names or "spec" in names:
        advice = (
            f"Another wheel, built from `{stored.get('protocol', '')}`, last used this file. "
            "After an upgrade, run the new wheel's command.\n"
            "To change the spec, build the wheel with `oneleader bundle NEW_SPEC --upgrades OLD_SPEC`."
        )
    elif "cluster" in names and CONFIGURED_WITH in identity.cluster + stored.get("cluster", ""):
        advice = (
            "Restore the previous names in [members] and the previous [given] values. They cannot be changed.\n"
            "If the spec has `founders`, list exactly those names there."
        )
    elif "cluster" in names:
        advice = (
            "Restore the `founders` that the node was started with.\nIf those were wrong and the node was "
            "never a member, let it join under the next unused name with a new file."
        )
    else:
        advice = f"{other_size}." if other_size else CHANGE_MEMBERS
    raise ForeignStateError(f"{path} holds the state of another {names[0]}: {differences}.\n{advice}\n{KEEP_FILE}")
