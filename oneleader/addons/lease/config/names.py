"""Decide from its name what a flag, variable or key means for leader election."""

import re
from enum import Enum

from oneleader.addons.lease.config.entries import Entry, Origin
from oneleader.spec.immutable import immutable

MENTIONS_ELECTION = re.compile(r"(?i)leader|(?<!s)elect|lease[-_.]?duration|renew[-_.]?deadline|retry[-_.]?period")
"""A quick test of whether a text is worth parsing."""

# These patterns apply to names that `split_words` has normalized.
_TIMING = re.compile(
    r"\b(?:leader ?)?(?:elect(?:ion)? ?)?(?:lease ?)?"
    r"(?:(?P<duration>lease ?duration)|(?P<renew>renew ?deadline)|(?P<retry>retry ?period))"
    r" ?(?:in )?(?:(?P<seconds>s|secs?|seconds)|(?P<milliseconds>ms|millis|milliseconds))?$"
)
_SWITCH = re.compile(
    r"\b(?:(?:no|disable|enable) ?)?leader ?"
    r"(?:elect(?:ion)?(?: ?config)?(?: ?(?:en|dis)abled?)?|(?:en|dis)abled?)$"
)
_ELECTION = re.compile(r"\b(?:leader|elect)")
_LEADER_ELECTION = re.compile(r"(?<!unclean )\bleader ?elect")  # Kafka has `unclean.leader.election.enable`
_PREFIX_END = re.compile(r"\b(?:(?:no|disable|enable) ?leader|leader|elect|lease|renew|retry|release)")
_TIME_WORD = re.compile(r"duration|deadline|period|timeout|interval|\bttl|\brenew|\bretry|seconds|millis")
_DURATION_VALUE = re.compile(r"[0-9.]+ ?(?:ms|s|m|h)|PT[0-9]")
_OTHER_LEASE = re.compile(r"\b(?:node|dhcp|vault|token|secret|heartbeat|ip)\b")
_CONFIG_OPTION = re.compile(r"\b(?:conf(?:ig|iguration)?(?: ?(?:file|path|dir|map))?|flag ?file)$")
_OTHER_CONFIG = re.compile(r"\b(?:kube config|cloud|tls|auth|web|log|metric|trac|migration)")
_NEUTRAL_WORDS = frozenset(
    """additional arg args arguments cmd command config configuration data deadline duration elect election entrypoint
    env environment extended extra flags java jvm leader leaderelect leaderelection lease options opts params period
    renew retry settings vars variables""".split()  # noqa: SIM905
)
"""Words in enclosing keys that do not tell one program from another."""


class Role(Enum):
    DURATION = "duration"
    RENEW = "renew"
    RETRY = "retry"
    SWITCH = "switch"
    RELEASE = "release"
    UNKNOWN_TIMING = "unknown timing"
    OTHER = "other"
    """An election option that does not affect timing, such as the namespace."""


TIMING_ROLES = (Role.DURATION, Role.RENEW, Role.RETRY)


@immutable
class Candidate:
    """An entry that may belong to a leader election.

    Attributes:
        scope: The distinguishing words of the enclosing keys: `scheduler` for `scheduler.extraArgs`.
        prefix: The words that start the name: `vip` for `vip_leaseduration`.
        is_evidence: The name alone shows that there is an election. `retryPeriod`, for example, does not.
        unit: The unit of a plain number, if the name implies one.
        is_inverted: A switch that turns the election off.
    """

    entry: Entry
    role: Role
    scope: str
    prefix: str
    is_evidence: bool
    unit: str | None = None
    is_inverted: bool = False

    @property
    def names_other_lease(self) -> bool:
        return _OTHER_LEASE.search(f"{self.scope} {self.prefix}") is not None


def split_words(name: str) -> str:
    """Return `leaseDuration`, `--lease-duration` and `LEASE_DURATION` alike as `lease duration`."""
    return " ".join(re.findall(r"[a-z0-9]+", re.sub(r"(?<=[a-z0-9])(?=[A-Z])", " ", name).lower()))


def is_neutral(key: str) -> bool:
    """Return whether a key only groups settings, as `extraArgs` and `leaderElection` do."""
    return _NEUTRAL_WORDS.issuperset(split_words(key).split())


def get_scope(entry: Entry) -> str:
    """Return the words of the enclosing keys that tell one program from another."""
    return " ".join(word for word in split_words(" ".join(entry.path)).split() if word not in _NEUTRAL_WORDS)


def is_config_option(entry: Entry) -> bool:
    """Return whether the name is that of an option such as `--config`, whose file could configure the election."""
    name = split_words(" ".join((*entry.path[-1:], entry.name)) if entry.name in ("file", "path") else entry.name)
    return _CONFIG_OPTION.search(name) is not None and _OTHER_CONFIG.search(name) is None


def describe_unread_source(entry: Entry) -> str | None:
    """Return a description of the entry if it refers to settings outside the file."""
    if entry.origin is Origin.UNREAD:
        return entry.name
    if entry.origin is Origin.DISCARDED or not entry.value or not is_config_option(entry):
        return None
    if entry.origin is Origin.FLAG or re.fullmatch(r"\S*[/.]\S+", entry.value):
        return f"`{entry.value}` (from `{entry.name}`)"
    return None


def classify(entry: Entry) -> Candidate | None:
    """Return the role of an entry, or None if it has nothing to do with an election."""
    if entry.origin in (Origin.UNREAD, Origin.DISCARDED):
        return None
    name, path = split_words(entry.name), split_words(" ".join(entry.path))
    full_name = f"{path} {name}"
    scope = get_scope(entry)
    prefix_end = _PREFIX_END.search(name)
    prefix = name[: prefix_end.start()].strip() if prefix_end else ""
    in_election = _ELECTION.search(full_name) is not None
    in_leader_election = _LEADER_ELECTION.search(full_name) is not None

    if timing := _TIMING.search(full_name):
        role = next(role for role in TIMING_ROLES if timing[role.value])
        # kube-vip takes plain seconds.
        if timing["milliseconds"]:
            unit = "ms"
        elif timing["seconds"] or prefix in ("vip", "kube vip"):
            unit = "s"
        else:
            unit = None
        is_key = entry.origin is Origin.KEY
        # A top-level `lease_duration` is how Vault describes a secret.
        is_bare = not prefix and not (is_key and (scope or entry.name == "lease_duration"))
        is_evidence = in_election or role is Role.RENEW or (role is Role.DURATION and is_bare)
        return Candidate(entry, role, scope, prefix, is_evidence, unit)
    if (switch := _SWITCH.search(full_name)) and "unclean" not in full_name:
        is_inverted = "disable" in switch[0] or switch[0].startswith("no")
        return Candidate(entry, Role.SWITCH, scope, prefix, True, is_inverted=is_inverted)
    if re.search(r"release ?on ?cancel$", name):
        return Candidate(entry, Role.RELEASE, scope, prefix, in_election)
    parent = split_words(entry.path[-1]) if entry.path else ""
    looks_timed = _TIME_WORD.search(f"{parent} {name}") or _DURATION_VALUE.match(entry.value or "")
    if looks_timed and (in_election or re.search(r"\b(?:lease|renew)", name)):
        return Candidate(entry, Role.UNKNOWN_TIMING, scope, prefix, in_leader_election)
    if in_leader_election and (not scope or _LEADER_ELECTION.search(f"{parent} {name}")):
        return Candidate(entry, Role.OTHER, scope, prefix, True)
    return None
