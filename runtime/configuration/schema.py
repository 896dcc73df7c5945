"""Define the keys of a node's configuration, and convert a document with those keys to a `Config`."""

import re
from collections.abc import Mapping
from difflib import get_close_matches
from typing import Annotated, Any, Literal

import msgspec

from oneleader.runtime.configuration.durations import DurationError, parse_duration
from oneleader.runtime.configuration.errors import ConfigError
from oneleader.runtime.configuration.given import GivenValue
from oneleader.runtime.configuration.member_names import find_own_name, name_addresses

DEFAULT_HANDOVER_SECONDS = 5.0
MAX_FLOOR = 2**62


class TlsConfig(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """Paths of PEM files.

    Cluster members need all three. A lock service client needs a certificate and key only if the service requires them.
    """

    certificate: str | None = None
    key: str | None = None
    authority: str = ""

    def __post_init__(self) -> None:
        if not self.authority:
            raise ValueError("`authority` is required: it names the file with the trusted CA certificates")


class Config(msgspec.Struct, frozen=True, forbid_unknown_fields=True, rename="kebab"):
    """A node's configuration as written in the file.

    Durations are written as `150 ms` or `1.5 s`, and ranges as `150 ms .. 300 ms`. Bare numbers are parsed only so that
    they can be rejected with a helpful message.
    """

    cluster: str
    node: str
    """This node's name, such as `node1` or `web-0`.

    `{node}` in the paths below expands to it, so all nodes can share one file and get their name on the command line.
    """
    state: str
    """The path of the durable state file."""
    members: dict[str, str] = {}
    """The `host:port` address of every cluster member, including this one.

    A process type that sends no messages, such as a storage, may be omitted. The application writes to it directly,
    with the fencing token.
    """
    founders: tuple[str, ...] = ()
    """The initial members, if membership is dynamic. Must be the same on all nodes and must never change."""
    coordination: str | None = None
    """The URL of an external lock service, which a lease client uses instead of `members`. Without `lock`, its path
    names the lock: `etcd://127.0.0.1:2379/orders`."""
    timers: Mapping[str, str | int | float] = {}
    """Overrides of the spec's durations, by timer name, for any process type."""
    listen: str | None = None
    """The address to listen on, if it differs from the one that the other members connect to."""
    tls: TlsConfig | None = None
    insecure: bool = False
    """Whether to allow listening on non-local addresses, and sending credentials to a remote service, without TLS."""
    http: str | None = None
    """An address for /healthz, /readyz, /leader, /status and /metrics (which needs prometheus-client)."""
    trace: str | None = None
    """The file to which each step is written, for `oneleader validate-trace`."""
    locks: str | None = None
    """The address at which the leader grants expiring locks (see `runtime.hosting.services.lock_hosting`)."""
    longest_lease: str | int | float | None = None
    """The maximum time to live of such a lock, 10 s by default.

    It must be the same on all members. A new leader waits this long before it grants any lock.
    """
    hints: bool = True
    """Whether to fail over fast, by expiring a timer early when the process that it waits for has died."""
    wanted_members: tuple[str, ...] = ()
    """The members to change to when the node reloads this file, if membership is dynamic."""
    lock: str | None = None
    """The name of the lock to hold. With it, `coordination` is an ordinary URL of the service: `redis://cache/0`."""
    given: dict[str, dict[str, GivenValue]] = {}
    """The value of each `given` constant of the spec, for every member."""
    exclusive: bool | None = None
    """Whether the node must guarantee one leader at a time. None means true."""
    cleanup: str | int | float | None = None
    """The time that a leadership block may take to end once it is cancelled: by default 100 ms, or 5 s in a thread."""
    clock_drift: str | int | float | None = None
    """How much any node's clock may run fast or slow, `1 %` by default."""
    tokens_above: Annotated[int, msgspec.Meta(ge=0, le=MAX_FLOOR)] | Literal["clock"] | None = None
    """A number that every later fencing token exceeds, for starting over after too many disks were lost.

    With `clock`, that is the time at which the cluster is founded or resumes (see `runtime.cluster.token_clock`).
    `first_start` chooses the default.
    """
    previous_spec: str | None = None
    """The hash of the spec text that wrote the state file, for a file from a release that did not record it."""
    actions: tuple[str, ...] | None = None
    """The actions of the spec that the node runs whenever their guards are true. The application may run the others."""
    bootstrap: Literal["all", "command", "disposable"] | None = None
    """Whether a cluster is founded once `all` members are present and empty, or also needs the `command` `init`.

    `first_start` chooses the default. A cluster with data needs the command unless it is `disposable`.
    """
    handover: str | int | float | None = None
    """The time that a hand-over of several steps may take before the leader steps down without it, 5 s by default."""

    def parse_handover(self) -> float:
        """Return `handover` in seconds, or raise `ConfigError`."""
        try:
            return DEFAULT_HANDOVER_SECONDS if self.handover is None else parse_duration(str(self.handover))
        except DurationError as problem:
            raise ConfigError(f"handover: {problem}") from None


KEYS = tuple(field.encode_name for field in msgspec.structs.fields(Config))
TEST_CLUSTER_KEY = "belongs to a test cluster"
CHOICES = {"bootstrap": '"all", "command" or "disposable"', "tokens-above": 'a number from 0 to 2^62, or "clock"'}


def convert_document(document: dict[str, Any], node: str | None) -> Config:
    """Convert the keys of any source to a `Config`, finding the node's name if necessary. May raise `ConfigError`."""
    if TEST_CLUSTER_KEY in document:
        raise ConfigError(
            "this configuration belongs to a test cluster, and was copied or is from another package; pass the result "
            "of `cluster.config(name)` unchanged to an election of the same package, and give settings to the cluster"
        )
    _refuse_misplaced_keys(document)
    if isinstance(document.get("members"), list | tuple):
        document = {**document, "members": name_addresses(document["members"])}
    try:
        config = msgspec.convert({**document, "node": document.get("node", "") if node is None else node}, Config)
    except msgspec.ValidationError as problem:
        unused_keys = [key for key in KEYS if key not in document]
        matches = [
            match
            for name in document
            if f"`{name}`" in str(problem)
            for match in get_close_matches(name, unused_keys, 1)
        ]
        message = re.sub(r"^Object (?:contains (unknown)|(missing required)) field", r"\1\2 key", str(problem))
        if key := next((key for key in CHOICES if message.endswith(f"`$.{key}`")), None):
            message = f"{key}: invalid value `{document[key]}`; expected {CHOICES[key]}"
        message = re.sub(r"(.*) - at `\$\.(.*)`$", r"\2: \1", message)
        raise ConfigError(f"{message}{f'; did you mean `{matches[0]}`?' if matches else ''}") from None
    if node is None and "node" not in document:
        config = msgspec.structs.replace(config, node=find_own_name(config.members))
    return expand_node_name(config)


def _refuse_misplaced_keys(document: Mapping[str, Any]) -> None:
    """Raise `ConfigError` for a top-level key that was appended to a file, and so became a part of its last table.

    A member or a timer may have the name of a key, so an entry counts only if it cannot belong to its table.
    """
    members, given = document.get("members"), document.get("given")
    tables = {name: document.get(name) for name in ("members", "timers", "tls", "given")}
    if isinstance(given, Mapping) and isinstance(members, Mapping):
        tables |= {f"given.{name}": table for name, table in given.items()}

    def can_belong(table: str, key: str, value: object) -> bool:
        match table:
            case "members":
                return isinstance(value, str) and ":" in value
            case "timers":
                return "-" not in key and bool(re.fullmatch(r"[\d.][^:]*", str(value).strip()))
            case "given":
                return isinstance(value, Mapping)
            case _:
                return table != "tls" and key in (members or ())

    for name, table in tables.items():
        if isinstance(table, Mapping):
            for key, value in table.items():
                if key in KEYS and key not in document and key != "node" and not can_belong(name, key, value):
                    raise ConfigError(f"{name}.{key}: `{key}` is a top-level key; move it above the first [table]")


def expand_node_name(config: Config) -> Config:
    """Return `config` with `{node}` expanded in its paths."""

    def expand(path: str) -> str:
        return path.replace("{node}", config.node)

    tls = config.tls
    if tls is not None:
        tls = TlsConfig(tls.certificate and expand(tls.certificate), tls.key and expand(tls.key), expand(tls.authority))
    trace = config.trace and expand(config.trace)
    return msgspec.structs.replace(config, state=expand(config.state), trace=trace, tls=tls)
