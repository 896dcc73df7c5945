"""Field ownership (`metadata.managedFields`) and server-side apply for the simulated Kubernetes Lease API.

Some electors rely on apply conflicts for mutual exclusion, so every write records who set which field. A Lease is
flattened here into a mapping from field paths, in the notation of `fieldsV1`, to values.
"""

import json
from collections.abc import Iterator
from typing import Any

from oneleader.addons.fault_injection.lease_schema import VERSION, Object
from oneleader.addons.fault_injection.lease_status import ApiError

type _Path = tuple[str, ...]
type _Manager = tuple[str, str]
"""A name and an operation, `Apply` or `Update`."""
type _Owners = dict[_Manager, set[_Path]]
_MAPS, _LISTS = ("labels", "annotations"), ("finalizers", "ownerReferences")
_MISSING = object()


def record_update(current: Object | None, lease: Object, name: str, time: str) -> dict[str, Any]:
    """Return `lease` with the fields that differ from `current` owned by the manager `name`.

    `current` is the stored Lease, or None if it is being created. `time` is the timestamp of the write.
    """
    old = _flatten(current or {})
    new = _flatten(lease)
    manager = (name, "Update")
    changed = {path for path in old.keys() | new.keys() if old.get(path, _MISSING) != new.get(path, _MISSING)}
    owners = {owner: paths - changed for owner, paths in _read_owners(current).items()}
    owners[manager] = owners.get(manager, set()) | (changed & new.keys())
    return _write_owners(current, lease, owners, manager if changed else None, time)


def apply(current: Object | None, applied: Object, name: str, time: str, *, force: bool) -> dict[str, Any]:
    """Return the result of a server-side apply by the manager `name`. See `record_update` for `current` and `time`.

    Raises:
        ApiError: Another manager owns a field that would change, and `force` is not set.
    """
    old = _flatten(current or {})
    owners = _read_owners(current)
    manager = (name, "Apply")
    wanted = {path: value for path, value in _flatten(applied).items() if path[-1] != "."}
    previous = owners.pop(manager, set())
    changed = {path for path, value in wanted.items() if old.get(path, _MISSING) != value}
    conflicts = {
        "".join(f".{step.removeprefix('f:')}" for step in path): f'conflict with "{owner}"'
        for (owner, _), paths in owners.items()
        for path in sorted(paths & changed)
    }
    if conflicts and not force:
        raise ApiError(409, "Conflict", f"Apply failed with conflicts: {', '.join(conflicts)}", conflicts)
    dropped = previous.difference(wanted, *owners.values()) & old.keys()
    owners = {owner: paths - changed for owner, paths in owners.items()}
    owners[manager] = set(wanted) | ({("f:spec",)} if applied.get("spec") == {} else set())
    lease = _unflatten({path: value for path, value in (old | wanted).items() if path not in dropped})
    for source in (current or {}, applied):
        metadata = source.get("metadata", {})
        lease["metadata"] |= {key: metadata[key] for key in metadata if key not in (*_MAPS, *_LISTS)}
    return _write_owners(current, lease, owners, manager if changed or dropped else None, time)


def _flatten(lease: Object) -> dict[_Path, Any]:
    metadata = lease.get("metadata", {})
    fields: dict[_Path, Any] = {("f:spec", f"f:{name}"): value for name, value in lease.get("spec", {}).items()}
    if "generateName" in metadata:
        fields["f:metadata", "f:generateName"] = metadata["generateName"]
    for name in (*_MAPS, *_LISTS):
        if name in metadata:
            fields["f:metadata", f"f:{name}", "."] = None
            fields |= {("f:metadata", f"f:{name}", step): value for step, value in _name_items(metadata[name])}
    return fields


def _name_items(container: Any) -> Iterator[tuple[str, Any]]:
    if isinstance(container, dict):
        yield from ((f"f:{key}", value) for key, value in container.items())
        return
    for item in container:
        yield f"v:{json.dumps(item)}" if isinstance(item, str) else f'k:{{"uid":{json.dumps(item.get("uid"))}}}', item


def _unflatten(fields: dict[_Path, Any]) -> dict[str, Any]:
    lease: dict[str, Any] = {"metadata": {}, "spec": {}}
    for path, value in fields.items():
        if value is None:
            continue
        section, name, *key = (step[2:] for step in path)
        if not key:
            lease[section][name] = value
        elif name in _MAPS:
            lease[section].setdefault(name, {})[key[0]] = value
        else:
            lease[section].setdefault(name, []).append(value)
    return lease


def _get_entries(lease: Object | None) -> dict[_Manager, Object]:
    entries = () if lease is None else lease["metadata"].get("managedFields", ())
    return {(entry["manager"], entry["operation"]): entry for entry in entries}


def _read_owners(lease: Object | None) -> _Owners:
    return {manager: set(_walk(entry["fieldsV1"])) for manager, entry in _get_entries(lease).items()}


def _walk(tree: Object) -> Iterator[_Path]:
    for step, subtree in tree.items():
        for rest in _walk(subtree) if subtree else [()]:
            yield (step, *rest)


def _write_owners(
    current: Object | None, lease: Object, owners: _Owners, writer: _Manager | None, time: str
) -> dict[str, Any]:
    """Return `lease` with `managedFields`. Only `writer` gets a new time, so an unchanged write stays a no-op."""
    previous = _get_entries(current)
    entries = []
    for manager, paths in sorted(owners.items()):
        tree: dict[str, Any] = {}
        for path in sorted(paths):
            node = tree
            for step in path:
                node = node.setdefault(step, {})
        since = time if manager == writer or manager not in previous else previous[manager]["time"]
        entry = {"manager": manager[0], "operation": manager[1], "apiVersion": VERSION, "time": since}
        if tree:
            entries.append(entry | {"fieldsType": "FieldsV1", "fieldsV1": tree})
    metadata = {name: value for name, value in lease["metadata"].items() if name != "managedFields"}
    return {**lease, "metadata": metadata | ({"managedFields": entries} if entries else {})}
