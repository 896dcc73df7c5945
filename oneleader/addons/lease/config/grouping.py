"""Group the entries of a block by the election that they configure."""

from collections.abc import Iterator
from dataclasses import dataclass, field

from oneleader.addons.lease.config.entries import Block, Entry, Origin, join_labels
from oneleader.addons.lease.config.names import (
    TIMING_ROLES,
    Candidate,
    Role,
    classify,
    describe_unread_source,
    get_scope,
    is_neutral,
)


@dataclass
class Group:
    """The entries of one possible election.

    Attributes:
        lookalikes: Neighboring entries that may or may not belong to it.
        unread: Entries that refer to settings outside the file.
    """

    label: str
    members: list[Candidate] = field(default_factory=list)
    lookalikes: list[Candidate] = field(default_factory=list)
    unread: list[Entry] = field(default_factory=list)
    images: list[str] = field(default_factory=list)

    def select(self, *roles: Role) -> list[Candidate]:
        return [member for member in self.members if member.role in roles]

    @property
    def is_election(self) -> bool:
        return any(member.is_evidence for member in self.members)

    @property
    def has_timing(self) -> bool:
        return bool(self.select(*TIMING_ROLES, Role.UNKNOWN_TIMING))

    @property
    def origins(self) -> set[Origin]:
        return {member.entry.origin for member in self.members}


def group_entries(block: Block) -> Iterator[Group]:
    """Yield one group for each command, enclosing key and name prefix in the block."""
    unread = [entry for entry in block.entries if describe_unread_source(entry)]
    images: dict[str, list[str]] = {}
    for entry in block.entries:
        if entry.value and entry.name in ("image", "repository"):
            images.setdefault(get_scope(entry).removesuffix("image").strip(), []).append(entry.value)
    for group in _group_by_command(block):
        group.images = images.get("" if block.is_container else group.members[0].scope, [])
        group.unread = [entry for entry in unread if _may_configure(entry, group)]
        yield group


def _may_configure(source: Entry, group: Group) -> bool:
    """Return whether a source belongs to the group's command, and to its key or an enclosing one."""
    commands = {member.entry.command for member in group.members if member.is_evidence} - {None}
    if commands and source.command not in (None, *commands):
        return False
    scope = get_scope(source).split()
    return any(member.scope.split()[: len(scope)] == scope for member in group.members)


def _group_by_command(block: Block) -> Iterator[Group]:
    candidates = [candidate for entry in block.entries if (candidate := classify(entry))]
    commands = dict.fromkeys(item.entry.command for item in candidates if item.entry.command and item.is_evidence)
    if len(commands) <= 1:
        own = [item for item in candidates if not commands or item.entry.command in (None, *commands)]
        yield from _group_by_scope(block, block.label, own)
        return
    for command in commands:
        label = join_labels(block.label, command.partition("#")[0])
        yield from _group_by_scope(block, label, [item for item in candidates if item.entry.command in (None, command)])


def _group_by_scope(block: Block, label: str, candidates: list[Candidate]) -> Iterator[Group]:
    scopes: dict[str, dict[str, Group]] = {}
    for candidate in candidates:
        scope, prefix = candidate.scope, candidate.prefix
        if block.is_container:  # one program, so an enclosing key is only a prefix
            scope, prefix = "", f"{scope} {prefix}".strip()
        path = ".".join(key for key in candidate.entry.path if not is_neutral(key))
        group_label = label if block.is_container else join_labels(label, path)
        scopes.setdefault(scope, {}).setdefault(prefix, Group(group_label)).members.append(candidate)
    for groups in scopes.values():
        _merge_unprefixed(groups)
        elections = {prefix: group for prefix, group in groups.items() if group.is_election}
        others = [group for group in groups.values() if not group.is_election]
        for prefix, group in elections.items():
            group.lookalikes = [member for other in others for member in other.members]
            if len(elections) > 1 and prefix:
                group.label = join_labels(group.label, f"{prefix} settings")
        yield from groups.values()


def _merge_unprefixed(groups: dict[str, Group]) -> None:
    """Merge the entries without a prefix into the prefixed election that they clearly belong to."""
    plain = groups.get("")
    if plain is None:
        return
    prefixed = [group for prefix, group in groups.items() if prefix and group.is_election]
    timed = [group for group in prefixed if group.has_timing]
    if timed and not plain.has_timing:
        # `--leader-elect` applies to `APP_RENEW_DEADLINE`, unless that election has its own switch.
        for group in timed:
            has_switch = bool(group.select(Role.SWITCH))
            group.members += [member for member in plain.members if not (has_switch and member.role is Role.SWITCH)]
        del groups[""]
    elif len(prefixed) == 1 and not plain.origins & prefixed[0].origins:
        # Programs prefix their variables but not their flags.
        prefixed[0].members += groups.pop("").members
