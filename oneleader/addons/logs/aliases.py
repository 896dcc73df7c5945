"""Give each node one name, if its logs use several, such as an identifier and an address."""

from collections.abc import Collection, Mapping, Sequence

import networkx as nx

from oneleader.addons.logs.log_map import LogMap
from oneleader.addons.logs.scan import LOST_LINES, ScannedFile


def unify_names(files: Sequence[ScannedFile]) -> tuple[dict[str, str], list[str]]:
    """Return the chosen name for each name in a pair, and the reasons to doubt that the pairs identify the nodes.

    The chosen name is the first of a pair.
    """
    pairs = list(dict.fromkeys((first, second) for scanned in files for first, second in scanned["aliases"]))
    firsts = {first for first, _ in pairs}
    names: dict[str, str] = {}
    doubts = []
    for component in nx.connected_components(nx.Graph(pairs)):
        chosen, *others = sorted(component & firsts)
        names.update(dict.fromkeys(component, chosen))
        if others:
            doubts.append(f"{chosen} and {others[0]} share another name, so a node may have been replaced")
    return names, doubts


def rename_nodes(scanned: ScannedFile, names: Mapping[str, str], node_groups: Sequence[set[str]]) -> ScannedFile:
    """Replace the names in a scanned file. `node_groups` has, for each rule, the groups that may name a node."""
    identities: dict[str, int] = {}
    for identity, number in scanned["identities"].items():
        identities.setdefault(names.get(identity, identity), number)
    matches = [
        (
            number,
            rule,
            {
                group: names.get(text, text) if text and group in node_groups[rule] else text
                for group, text in groups.items()
            },
            quoted,
            writer and names.get(writer, writer),
        )
        for number, rule, groups, quoted, writer in scanned["matches"]
    ]
    peers = sorted({names.get(peer, peer) for peer in scanned["peers"]})
    listed = sorted({names.get(member, member) for member in scanned["listed"]})
    return {**scanned, "matches": matches, "identities": identities, "peers": peers, "listed": listed}


def skip_unknown_names(scanned: ScannedFile, known: Collection[str], log_map: LogMap, notes: list[str]) -> ScannedFile:
    """Skip the lines with a name that may be another name of any node, and add a note for each such name.

    A skipped line becomes a gap if `always_logged` relies on it.
    """
    matches = []
    for number, index, groups, text, writer in scanned["matches"]:
        rule = None if index == LOST_LINES else log_map.rules[index]
        named = (groups.get(term.text[1:]) for term in (rule.terms if rule else ()) if term.group and term.names_node)
        unknown = next((name for name in named if name and name.lower() != "none" and name not in known), None)
        if rule is None or unknown is None:
            matches.append((number, index, groups, text, writer))
            continue
        if (note := f"no line says which node {unknown} is, so the lines that name it were skipped") not in notes:
            notes.append(note)
        if any(entry.is_met_by(rule) for entry in log_map.always_logged):
            matches.append((number, LOST_LINES, {}, "", None))
    return {**scanned, "matches": matches}
