"""Turn the election entries of a file into the settings of each program."""

import re
import shlex
from collections import Counter
from dataclasses import dataclass, field, replace

from oneleader.addons.lease.config.defaults import KnownDefaults, find_defaults
from oneleader.addons.lease.config.documents import read_blocks
from oneleader.addons.lease.config.entries import Origin, join_labels
from oneleader.addons.lease.config.grouping import Group, group_entries
from oneleader.addons.lease.config.limits import StructureError
from oneleader.addons.lease.config.mentions import Mention, find_references, find_unused_mentions
from oneleader.addons.lease.config.names import (
    MENTIONS_ELECTION,
    TIMING_ROLES,
    Candidate,
    Role,
    classify,
    describe_unread_source,
)
from oneleader.addons.lease.config.relevance import may_belong
from oneleader.addons.lease.settings import SettingsError, format_duration, parse_milliseconds
from oneleader.spec.immutable import immutable

_TRUE, _FALSE = ("true", "yes", "on", "1", "t", "y"), ("false", "no", "off", "0", "f", "n")
_ISO_DURATION = re.compile(r"(?i)PT((?:[0-9.]+[HMS])+)")
_TEMPLATE_ACTION = re.compile(r"\{\{-? */\*.*?\*/ *-?\}\}|\{\{.{0,2000}?\}\}|\{%.{0,2000}?%\}", re.DOTALL)
_HELM_TEMPLATE = re.compile(r"\{\{-?\s*(?:if|with|include|\(?\.Values)\b")
_PLACEHOLDER = re.compile("\ue000([0-9]+)\ue001")
"""Replaces a template action, so that the template parses as YAML."""
_OTHER_SYSTEMS = (
    (re.compile(r"(?m)^[ \t]*loop_wait:|\bPATRONI_[A-Z]"), "Patroni", "patroni"),
    (re.compile(r"(?mi)^[ \t]*sentinel\s+(?:monitor|down-after-milliseconds)\s"), "Redis Sentinel", "redis_sentinel"),
)


@immutable
class Value:
    """A setting from a file: milliseconds, or a boolean for `release_on_cancel`."""

    value: int
    key: str
    line: int


@immutable
class UnreadSource:
    """Something that the file refers to, and that may set or override election settings."""

    description: str
    line: int


@dataclass
class Program:
    """The election settings of one program.

    Attributes:
        values: By the name of the `Settings` field.
        problems: For each setting that cannot be determined, the reason with its location.
        notes: Remarks that do not prevent an answer.
        unread: The sources of further settings.
        defaults: The defaults of the program, if it was recognized.
        related: The unused mentions that could belong to its election.
    """

    name: str
    line: int
    values: dict[str, Value] = field(default_factory=dict)
    problems: dict[str, str] = field(default_factory=dict)
    notes: list[str] = field(default_factory=list)
    unread: list[UnreadSource] = field(default_factory=list)
    defaults: KnownDefaults | None = None
    related: list[Mention] = field(default_factory=list)


@immutable
class FileSettings:
    """The programs of a file in order. `notes` lists what was skipped; `hint` tells how to render a template."""

    programs: list[Program]
    notes: list[str]
    hint: str | None
    unused: list[Mention]
    """The settings and the files of values that the file names, and that no program has used."""


def find_programs(text: str, file: str) -> FileSettings:
    """Return the settings of each program in `text` that elects a leader.

    Raises:
        SettingsError: The file cannot be parsed, or has no enabled election.
    """
    masked, actions = _mask_template(text)
    hint = _explain_rendering(file) if _HELM_TEMPLATE.search(text) else None
    is_template = hint is not None or "{% if" in text
    try:
        blocks = read_blocks(masked)
    except StructureError as error:
        raise SettingsError(f"{file}:{error.line}: {error}; {hint or 'fix the file'}") from None
    groups = [(group, block) for block in blocks for group in group_entries(block)]
    for group, _ in groups:
        group.label = _unmask(group.label, actions)
        for index, member in enumerate(group.members):
            entry = replace(member.entry, value=member.entry.value and _unmask(member.entry.value, actions))
            group.members[index] = replace(member, entry=entry)

    programs, disabled = [], []
    references = [replace(item, text=_unmask(item.text, actions)) for item in find_references(masked)]
    described = {line for block in blocks for lines in block.descriptions for line in lines}
    sources = [item for item in references if not (item.is_separate and item.line in described)]
    unused = list(dict.fromkeys(find_unused_mentions(masked, blocks)))
    ignored = [
        f"{file}:{entry.line}: ignored `{entry.name}`: it follows the script of `sh -c`, which does not pass it on"
        for block in blocks
        for entry in block.entries
        if entry.origin is Origin.DISCARDED and classify(replace(entry, origin=Origin.FLAG))
    ]
    for group, home in sorted(groups, key=lambda pair: _find_first_line(pair[0])):
        if not group.is_election:
            ignored += [
                f"{_locate(file, member)}: ignored `{member.entry.name}`: nothing ties it to a leader election"
                for member in group.members
                if member.role in TIMING_ROLES or MENTIONS_ELECTION.search(member.entry.name)
            ]
        elif (switch := _find_off_switch(group, is_template)) is not None:
            place = _locate(file, switch)
            owner = f" for {group.label}" if group.label else ""
            disabled.append(f"{place}: leader election is turned off{owner}, so all replicas are active")
        else:
            programs.append(_make_program(group, file, is_template))
            programs[-1].unread = _list_unread(group, text, actions)
            programs[-1].unread += (UnreadSource(f"`{item.text}`", item.line) for item in sources)
            programs[-1].related = [item for item in unused + sources if may_belong(item, group, home, blocks)]
    if not programs:
        ignored = ignored or [f"{file}:{item.line}: cannot read `{item.text}`" for item in unused]
        raise SettingsError(disabled[0] if disabled else _explain_no_election(text, file, ignored, hint))
    counts = Counter(program.name for program in programs)
    for program in programs:
        if counts[program.name] > 1 or (len(programs) > 1 and not program.name):
            program.name = join_labels(program.name, f"settings at line {program.line}")
    if any("{{" in problem for program in programs for problem in program.problems.values()):
        hint = _explain_rendering(file)
    return FileSettings(programs, list(dict.fromkeys(disabled + ignored)), hint, unused + references)


def _make_program(group: Group, file: str, is_template: bool) -> Program:
    program = Program(group.label, _find_first_line(group), defaults=find_defaults(group))
    for role in (*TIMING_ROLES, Role.RELEASE):
        name = "release_on_cancel" if role is Role.RELEASE else role.value
        # A chart's values leave a setting empty to get the program's default.
        members = [item for item in _apply_overrides(group.select(role), is_template) if not _is_unset(item)]
        try:
            if members:
                program.values[name] = _read_setting(members, file)
        except SettingsError as error:
            program.problems[name] = str(error)

    unknown = group.select(Role.UNKNOWN_TIMING)
    unknown += [item for item in group.lookalikes if item.role is Role.DURATION and not item.names_other_lease]
    for member in (member for member in unknown if not _is_unset(member)):
        message = f"{_locate(file, member)}: `{member.entry.name}` may be an election setting, but is not understood"
        affected = TIMING_ROLES if member.role is Role.UNKNOWN_TIMING else (member.role,)
        unset = [role.value for role in affected if role.value not in program.values]
        program.problems = dict.fromkeys(unset, message) | program.problems
        program.notes.append(message)
    if any("spring" in f"{member.scope} {member.prefix}".split() for member in group.members):
        program.notes.append(f"{file}:{program.line}: Spring has its own elector in Java; assuming client-go's rules")
    return program


def _list_unread(group: Group, text: str, actions: list[str]) -> list[UnreadSource]:
    sources = {
        UnreadSource(_unmask(describe_unread_source(entry) or "", actions), entry.line) for entry in group.unread
    }
    if action := _HELM_TEMPLATE.search(text):
        sources.add(UnreadSource("the values of this template", text.count("\n", 0, action.start()) + 1))
    return sorted(sources, key=lambda source: (source.line, source.description))


def _apply_overrides(members: list[Candidate], is_template: bool) -> list[Candidate]:
    """Keep only the last use of a repeated flag. In a template, the uses may be alternatives, so all are kept."""
    if is_template:
        return members
    flags = {(item.entry.name, item.entry.command): item for item in members if item.entry.origin is Origin.FLAG}
    return [item for item in members if item.entry.origin is not Origin.FLAG] + list(flags.values())


def _is_unset(member: Candidate) -> bool:
    return member.entry.value == "" and member.entry.problem is None and member.entry.origin is not Origin.FLAG


def _read_setting(members: list[Candidate], file: str) -> Value:
    """Return the value on which all members agree. Raise SettingsError otherwise."""
    first, *others = (Value(_parse_value(item, file), item.entry.name, item.entry.line) for item in members)
    for other in others:
        if other.value != first.value:
            show = (lambda value: str(bool(value)).lower()) if members[0].role is Role.RELEASE else format_duration
            raise SettingsError(
                f"{file}:{other.line}: `{other.key}` is {show(other.value)}, "
                f"but `{first.key}` on line {first.line} is {show(first.value)}"
            )
    return first


def _parse_value(member: Candidate, file: str) -> int:
    subject = f"{_locate(file, member)}: `{member.entry.name}`"
    text = (member.entry.value or "").strip()
    if member.entry.problem is not None:
        raise SettingsError(f"{subject} {member.entry.problem}")
    if member.role is Role.RELEASE:
        if (is_on := _parse_boolean(member)) is None:
            raise SettingsError(f"{subject} is `{text}`, which is not true or false")
        return is_on
    if not text:
        raise SettingsError(f"{subject} has no value")
    if "$" in text or "`" in text or "{{" in text:
        raise SettingsError(f"{subject} is `{text}`, whose value this file does not determine")
    if re.fullmatch(r"[0-9.]+", text) and member.unit is None:
        raise SettingsError(f"{subject} is `{text}`, which has no unit")
    iso = _ISO_DURATION.fullmatch(text)
    try:
        if iso:
            return parse_milliseconds(iso[1].lower())
        return parse_milliseconds(text + member.unit if text[-1].isdigit() and member.unit else text)
    except SettingsError as error:
        raise SettingsError(f"{subject}: {error}") from None


def _parse_boolean(member: Candidate) -> bool | None:
    if member.entry.problem is not None:
        return None
    text = "true" if member.entry.value is None else member.entry.value.strip().lower()
    if text in _TRUE:
        return True
    return False if text in _FALSE else None


def _find_off_switch(group: Group, is_template: bool) -> Candidate | None:
    """Return a switch that turns the election off, unless another one may turn it on."""
    switches = _apply_overrides(group.select(Role.SWITCH), is_template)
    is_off = switches and all(_parse_boolean(switch) is switch.is_inverted for switch in switches)
    return switches[0] if is_off else None


def _find_first_line(group: Group) -> int:
    return min(member.entry.line for member in group.members)


def _locate(file: str, member: Candidate) -> str:
    return f"{file}:{member.entry.line}"


def _mask_template(text: str) -> tuple[str, list[str]]:
    """Replace each Helm or Jinja action with a placeholder, keeping line numbers. Also return the replaced actions."""
    actions: list[str] = []

    def mask(action: re.Match[str]) -> str:
        actions.append(action[0])
        return f"\ue000{len(actions) - 1}\ue001" + "\n" * action[0].count("\n")

    masked = _TEMPLATE_ACTION.sub(mask, text.replace("\ue000", ""))
    # A line with only actions is an `if`, `end` or `include`.
    return re.sub(f"(?m)^[ \t]*(?:{_PLACEHOLDER.pattern}[ \t]*)+$", "", masked), actions


def _unmask(text: str, actions: list[str]) -> str:
    originals = {str(index): action for index, action in enumerate(actions)}
    return _PLACEHOLDER.sub(lambda match: originals.get(match[1], ""), text)


def _explain_no_election(text: str, file: str, ignored: list[str], hint: str | None) -> str:
    for pattern, system, spec in _OTHER_SYSTEMS:
        if pattern.search(text):
            return (
                f"{file}: this configures {system}, which has its own election rules and is not supported by --from; "
                f"see the built-in spec `{spec}` (oneleader check {spec})"
            )
    expected = hint or "expected `--leader-elect`, `--leader-elect-lease-duration` or `leaderElection.leaseDuration`"
    return "\n  ".join([f"{file}: no leader election settings found; {expected}", *ignored])


def _explain_rendering(file: str) -> str:
    chart, marker, template = file.rpartition("templates/")
    is_manifest = marker and template.endswith((".yaml", ".yml"))
    only = f" --show-only {shlex.quote(marker + template)}" if is_manifest else ""
    directory = shlex.quote(chart.rstrip("/") or ".") if marker else "CHART"
    return f"render the template first: helm template {directory}{only} | oneleader lease kubernetes --from -"
