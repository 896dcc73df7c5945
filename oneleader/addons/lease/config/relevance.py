"""Decide whether an unused mention could belong to an election. In doubt, it could."""

import re
from collections.abc import Sequence

from oneleader.addons.lease.config.entries import Block, Entry, Origin
from oneleader.addons.lease.config.grouping import Group
from oneleader.addons.lease.config.mentions import Mention
from oneleader.addons.lease.config.names import Candidate, Role, classify, split_words

# These patterns apply to names that `split_words` has normalized.
_OTHER_PURPOSE = re.compile(
    r"\b(?:db|database|sql|mysql|postgres(?:ql)?|redis|kafka|s3|dns\d*|https?|grpc|smtp|e?mail|webhooks?|cache|queue"
    r"|backups?|upload|download|metrics|check|probe|connect(?:ion)?)(?: client)?$"
)
_COMPONENT = re.compile(r"\b(?:webhooks?|backups?|metrics|dns)$")
"""Purposes that a chart often deploys as a controller with its own election."""
_COORDINATION = re.compile(r"\b(?:lead|elect(?!r)|lease|lock|acquir|coordinat|failover|standby|(?:le|ha)\b)")
_WHOLE_PROGRAM = re.compile(
    r"\b(?:app|controller|manager|operator|k8s|kube|kubernetes|global|common|defaults?|overrides?|values"
    r"|deployment|pod|container|prod(?:uction)?|staging|dev(?:elopment)?|(?:environments|profiles) \w+)$"
)
_CONFIGURING_COMMAND = re.compile(
    r"\$|^-|\b(?:helm\w*|kubectl|kustomize|oc|set|echo|printf|cat|tee|sed|yq|jq"
    r"|docker|podman|nerdctl|ssh|nohup|timeout|nice|gosu|su|runuser|tini|dumb-init|systemd-run)\b"
)
"""Commands that write settings, or pass their arguments to another program."""
_STORE = re.compile(r"(?i)(?:lock|backend|store|type|provider)$")
_FORWARDED_ARGUMENTS = re.compile(r"\$\{?[@*1-9]")


def may_belong(mention: Mention, election: Group, home: Block, blocks: Sequence[Block]) -> bool:
    """Return whether a mention could override a value of `election`, which is in `home`, or configure another one."""
    if mention.setting is None:
        return not mention.is_separate
    if not mention.readings:  # Only its name and its place are known.
        guess = classify(Entry(mention.text, None, mention.line, Origin.KEY))
        if guess is None or mention.text.startswith("."):  # The start of the name is missing.
            return True
        return not _has_other_purpose(guess, election) and not any(
            mention.line in block.lines
            and _are_unconnected(block, home, blocks)
            and _is_other_retry(guess, block, election, home, blocks)
            for block in blocks
        )
    return not all(
        _has_other_purpose(candidate, election) or _is_other_retry(candidate, block, election, home, blocks)
        for block, candidate in mention.readings
    )


def _has_other_purpose(candidate: Candidate, election: Group) -> bool:
    """Return whether the name says what else it is for, as `DB_RETRY_PERIOD` does."""
    if candidate.role is not Role.RETRY and _COMPONENT.search(_get_qualifier(candidate)):
        return False
    return (
        not _suggests_election(candidate)
        and not _names_program(candidate, election)
        and _OTHER_PURPOSE.search(_get_qualifier(candidate)) is not None
    )


def _is_other_retry(candidate: Candidate, block: Block, election: Group, home: Block, blocks: Sequence[Block]) -> bool:
    """Return whether a retry period is another option, or goes to another program. Alone, it implies no election."""
    if candidate.role is not Role.RETRY or _suggests_election(candidate):
        return False
    own_labels = home.label.split(", ")
    if any(_COORDINATION.search(split_words(label)) for label in block.label.split(", ") if label not in own_labels):
        return False  # A program can read a ConfigMap through the API, as Knative does with `config-leader-election`.
    if block is not home and election.unread and block.mounts & home.mounts:
        return False  # One container may write the configuration of the other.
    if block is home and _is_other_service(candidate, election, home):
        return True
    if _are_unconnected(block, home, blocks) or _is_other_command(candidate, election):
        return True
    is_in_own_secret = block.label.startswith("Secret ") and re.split("[ /]", block.label)[-1] in home.references
    if _names_program(candidate, election) or (is_in_own_secret and not candidate.prefix):
        return False
    # `ACME_RETRY_PERIOD` can stand for the option `retryPeriod`, but not for `leaderElection.retryPeriod`.
    is_named_flag = candidate.entry.origin is Origin.FLAG and bool(candidate.prefix)
    return all(
        own.is_evidence or (is_named_flag and own.entry.origin is Origin.FLAG) for own in election.select(Role.RETRY)
    )


def _get_qualifier(candidate: Candidate) -> str:
    return f"{candidate.scope} {candidate.prefix}".strip()


def _suggests_election(candidate: Candidate) -> bool:
    name = split_words(" ".join((*candidate.entry.path, candidate.entry.name))).replace("lease duration", "")
    return candidate.is_evidence or _COORDINATION.search(name) is not None


def _names_program(candidate: Candidate, election: Group) -> bool:
    """Return whether the last word before the setting's name, if there is one, may stand for the electing program."""
    qualifier = _get_qualifier(candidate)
    stores = (item.entry.value or "" for item in election.select(Role.OTHER) if _STORE.search(item.entry.name))
    own_names = [election.label, *election.images, *stores, *map(_get_qualifier, election.members)]
    own_words = split_words(" ".join(own_names))
    return not qualifier or qualifier.split()[-1] in own_words.split() or _WHOLE_PROGRAM.search(qualifier) is not None


def _are_unconnected(first: Block, second: Block, blocks: Sequence[Block]) -> bool:
    """Return whether two blocks are different containers or ConfigMaps, and no container involves both."""
    if first.owner is None or second.owner is None:
        return False
    if not second.is_container and first.owner.startswith(second.owner):
        return False  # Spring, for example, lays the ConfigMap `app-prod` over `app`.
    return not any({first.owner, second.owner} <= {block.owner, *block.references} for block in (first, *blocks))


def _is_other_service(candidate: Candidate, election: Group, home: Block) -> bool:
    """Return whether a setting goes to a Compose service with another image, and the election reads no other source."""
    images = {
        entry.path: entry.value.rpartition("/")[2].partition(":")[0]
        for entry in home.entries
        if entry.name == "image" and entry.value and entry.path[:1] == ("services",)
    }
    own, other = (images.get(item.entry.path[:2]) for item in (election.members[0], candidate))
    return bool(own and other) and own != other and not election.unread


def _is_other_command(candidate: Candidate, election: Group) -> bool:
    """Return whether a flag goes to a command that neither runs nor configures the electing program."""
    own = {_get_executable(member.entry) for member in election.members} - {None}
    other = _get_executable(candidate.entry)
    if candidate.entry.origin is not Origin.FLAG or not own or not other:
        return False
    if any(_FORWARDED_ARGUMENTS.search(entry.name) for entry in election.unread):
        return False  # The command may be a shell function that runs the program.
    return other not in own and _CONFIGURING_COMMAND.search(other) is None


def _get_executable(entry: Entry) -> str | None:
    return entry.command and entry.command.split(" ")[1]
