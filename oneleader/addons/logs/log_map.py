"""Parse a log map: the TOML file that says what each kind of log line means in terms of a spec."""

import re
import tomllib
from collections.abc import Collection, Mapping
from functools import cache
from pathlib import Path
from string import Template
from typing import Any, NamedTuple, NoReturn, assert_never

from oneleader.addons.logs.errors import LogInputError
from oneleader.spec import types
from oneleader.spec.diagnostics import suggest_name
from oneleader.spec.environment import (
    StateLoss,
    find_state_losses,
)
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol

BUILT_IN_MAPS = Path(__file__).with_name("maps")
LEADS = "leads"
"""A pseudo-variable that is true while the spec's `leader` condition holds."""
ANY = "_"
SELF = "self"
MAP_KEYS = (
    "identity",
    "peers",
    "members",
    "aliases",
    "groups",
    "counter",
    "always_logged",
    "crash_loses_lines",
    "line",
)
MEANINGS = ("state", "sends", "receives", "restart", "gap", "ignore", "outside_spec", "remember", "reason")
MESSAGE = re.compile(r"\s*(\w+)\((.*)\)(?:\s+from\s+(\S+))?(?:\s+to\s+(\S+))?\s*")
CAPTURE = re.compile(r"(?P<base>0x)?\$(?P<group>\w+)(?:\s*(?P<sign>[-+])\s*(?P<offset>[0-9]))?")
NUMBER = re.compile(r"-?[0-9]{1,20}|0x[0-9a-f]{1,16}")
PROCESS = types.ProcessType("")


_parse_capture = cache(CAPTURE.fullmatch)


class Term(NamedTuple):
    """A value in a rule: `$group`, `_`, `self` or a literal. A number may be written as `0x$group` or `$group - 1`."""

    text: str
    type: types.Type

    @property
    def group(self) -> str | None:
        return None if (capture := _parse_capture(self.text)) is None else capture["group"]

    def parse_captured(self, text: str) -> types.Value:
        """Convert the text of the group, or the literal, to a value that is not a node. Raises ValueError."""
        capture = _parse_capture(self.text)
        if capture is None or not (capture["base"] or capture["sign"]):
            return parse_literal(text, self.type)
        number = parse_literal(f"{capture['base'] or ''}{text}", types.NatType())
        return parse_literal(str(number + int(f"{capture['sign'] or ''}{capture['offset'] or 0}")), self.type)

    @property
    def names_node(self) -> bool:
        inner = self.type.of if isinstance(self.type, types.OptionType) else self.type
        return isinstance(inner, types.ProcessType)


@immutable
class MessageTemplate:
    name: str
    arguments: tuple[Term, ...]
    sender: Term
    receiver: Term


class Rule(NamedTuple):
    """One `[[line]]` table. `line` is its position in the map."""

    line: int
    pattern: str
    state: Mapping[str, Term]
    sends: MessageTemplate | None
    receives: MessageTemplate | None
    restart: bool
    before_sync: bool
    gap: bool
    ignore: bool
    outside_spec: str
    remember: bool
    reason: str
    tally: Term | None

    @property
    def describes_step(self) -> bool:
        return bool(self.state or self.sends or self.receives or self.restart) and not (
            self.ignore or self.outside_spec
        )

    @property
    def terms(self) -> list[Term]:
        messages = [message for message in (self.sends, self.receives) if message is not None]
        in_messages = (term for message in messages for term in (*message.arguments, message.sender, message.receiver))
        return [*self.state.values(), *in_messages]


@immutable
class Obligation:
    """An entry of `always_logged`: a kind of step that cannot happen without a line.

    `action` is `send`, `receive` or `change`. For a change, `value` may restrict the variable's new value, and
    `condition` may give the value that another variable has after the step. The line must then describe that variable.
    """

    text: str
    action: str
    name: str
    value: Term | None = None
    condition: tuple[str, Term] | None = None

    def is_met_by(self, rule: Rule) -> bool:
        if self.action == "change":
            return (self.name if self.condition is None else self.condition[0]) in rule.state
        message = rule.sends if self.action == "send" else rule.receives
        return message is not None and message.name == self.name


@immutable
class LogMap:
    name: str
    identity: tuple[str, ...]
    peers: tuple[str, ...]
    members: tuple[str, ...]
    aliases: tuple[str, ...]
    groups: tuple[str, ...]
    counter: str
    always_logged: tuple[Obligation, ...]
    crash_loses_lines: bool
    rules: tuple[Rule, ...]


def list_built_in_maps() -> list[str]:
    return sorted(path.stem for path in BUILT_IN_MAPS.glob("*.toml"))


def load_map(name: str, protocol: Protocol) -> LogMap:
    """Load a map from a file, or the built-in map of that name. Raises LogInputError."""
    is_built_in = name in list_built_in_maps() and not Path(name).is_file()
    try:
        text = (BUILT_IN_MAPS / f"{name}.toml" if is_built_in else Path(name)).read_text(encoding="utf-8-sig")
    except (OSError, UnicodeDecodeError) as error:
        reason = getattr(error, "strerror", "not UTF-8 text")
        known = ", ".join(list_built_in_maps())
        raise LogInputError(f"{name}: {reason}; pass a TOML file or a built-in map ({known})") from None
    try:
        return parse_map(name, text, protocol)
    except LogInputError as error:
        intended = re.search(r"`(\w+)`", text) if is_built_in else None
        if intended is None:
            raise
        raise LogInputError(f"{error}\n  The map `{name}` is written for the spec `{intended[1]}`.") from None


def parse_map(name: str, text: str, protocol: Protocol) -> LogMap:
    """Parse the text of a map and check it against the spec. Raises LogInputError."""
    try:
        document = tomllib.loads(text)
    except tomllib.TOMLDecodeError as error:
        line = re.search(r"at line (\d+)", str(error))
        hint = "write regular expressions in single quotes, and each rule under its own [[line]]"
        if not name.endswith(".toml"):
            hint = "the first name after --logs must be a map, such as `etcd` or a TOML file"
        raise LogInputError(f"{name}:{line[1] if line else len(text.splitlines())}: {error}; {hint}") from None
    lines = text.split("\n")
    top = _Table(name, lines, 0, document, protocol)
    top.require_known_keys(MAP_KEYS)
    tables = top.get("line", list, [])
    if not tables or not all(isinstance(table, dict) for table in tables):
        top.fail("line", "the map has no rules; add a [[line]] table with `match` and `state`")
    headers = [index for index, line in enumerate(lines) if re.match(r"\s*\[\[\s*line\s*\]\]", line)]
    starts = headers if len(headers) == len(tables) else [0] * len(tables)
    rule_tables = [_Table(name, lines, start, table, protocol) for start, table in zip(starts, tables, strict=True)]
    remembered = {group for table in rule_tables if table.get("remember", bool, False) for group in table.list_groups()}
    rules = tuple(table.parse_rule(remembered) for table in rule_tables)
    counters = [variable.name for variable in protocol.kinds[0].variables if isinstance(variable.type, types.NatType)]
    counter = top.get("counter", str, counters[0])
    top.require_known("counter", "counter", counter, counters)
    return LogMap(
        name=name,
        identity=top.parse_patterns("identity"),
        peers=top.parse_patterns("peers"),
        members=top.parse_patterns("members"),
        aliases=top.parse_aliases(),
        groups=top.parse_patterns("groups"),
        counter=counter,
        always_logged=tuple(top.parse_obligation(entry, rules) for entry in top.get_strings("always_logged")),
        crash_loses_lines=top.get("crash_loses_lines", bool, False),
        rules=rules,
    )


def parse_literal(text: str, of: types.Type) -> types.Value:
    """Convert text to a value that is not a node. Raises ValueError with the accepted values."""
    word = text.lower().replace("-", "_")
    match of:
        case types.OptionType(inner):
            return None if word == "none" else parse_literal(text, inner)
        case types.BoolType():
            if word in ("true", "false"):
                return word == "true"
            raise ValueError("expected true or false")
        case types.EnumType():
            for value in of.values:
                if value.lower() == word:
                    return value
            raise ValueError(f"expected one of {', '.join(of.values)}")
        case types.NatType() | types.IntType() | types.NumberType():
            is_hexadecimal = word.startswith("0x")
            if NUMBER.fullmatch(text.lower()) and types.in_range(number := int(text, 16 if is_hexadecimal else 10), of):
                return number
            raise ValueError(f"expected a number of type {of}")
        case types.ProcessType():
            raise ValueError("expected `self` or a group such as `$peer`")
        case types.SetType() | types.MapType():
            raise ValueError("a rule cannot describe a set or a map")
        case _:
            assert_never(of)


@immutable
class _Table:
    """A TOML table that starts at index `start` of the map's lines."""

    file: str
    lines: list[str]
    start: int
    entries: dict[str, Any]
    protocol: Protocol

    def fail(self, key: str, message: str) -> NoReturn:
        following = range(self.start, len(self.lines))
        index = next((i for i in following if re.match(rf"\s*{re.escape(key)}\s*[=.]", self.lines[i])), self.start)
        raise LogInputError(f"{self.file}:{(index if key in self.entries else self.start) + 1}: {message}")

    def require_known(self, key: str, noun: str, name: str, known: Collection[str]) -> None:
        if name not in known:
            hint = suggest_name(name, known) or (f"expected one of {', '.join(known)}" if known else "remove it")
            self.fail(key, f"unknown {noun} `{name}`; {hint}")

    def require_known_keys(self, known: Collection[str]) -> None:
        for key in self.entries:
            if key in MAP_KEYS and key not in known:
                self.fail(key, f"`{key}` applies to the whole map; move it above the first [[line]]")
            self.require_known(key, "key", key, known)

    def get(self, key: str, expected: type, default: Any) -> Any:
        value = self.entries.get(key, default)
        if not isinstance(value, expected):
            examples = {str: "text in quotes", bool: "true or false", list: "a list", dict: '{ variable = "value" }'}
            self.fail(key, f"`{key}` must be {'written as [[line]]' if key == 'line' else examples[expected]}")
        return value

    def get_strings(self, key: str) -> list[str]:
        value = self.entries.get(key, [])
        values = value if isinstance(value, list) else [value]
        if not all(isinstance(entry, str) for entry in values):
            self.fail(key, f"`{key}` must be text in quotes, or a list of texts")
        return values

    def compile(self, key: str, pattern: str) -> re.Pattern[str]:
        try:
            return re.compile(pattern)
        except (re.error, OverflowError, RecursionError) as error:
            self.fail(key, f"invalid regular expression: {error}; escape a literal ( [ + or * with a backslash")

    def parse_patterns(self, key: str) -> tuple[str, ...]:
        for pattern in self.get_strings(key):
            if self.compile(key, pattern).groups != 1:
                self.fail(key, f"`{key}` needs exactly one group, around the name, as in 'node (\\w+)'")
        return tuple(self.get_strings(key))

    def parse_aliases(self) -> tuple[str, ...]:
        for pattern in self.get_strings("aliases"):
            if self.compile("aliases", pattern).groups != 2:
                self.fail(
                    "aliases", "`aliases` needs two groups, around two names of one node, as in 'id=(\\w+) at (\\S+)'"
                )
        return tuple(self.get_strings("aliases"))

    def list_groups(self) -> list[str]:
        return list(self.compile("match", self.get("match", str, "")).groupindex)

    def list_variables(self) -> dict[str, types.Type]:
        variables = {variable.name: variable.type for variable in self.protocol.kinds[0].variables}
        return variables if self.protocol.leader is None else {LEADS: types.BoolType(), **variables}

    def parse_term(self, key: str, value: object, of: types.Type, groups: Collection[str]) -> Term:
        term = Term(str(value).strip(), of)
        if term.group is not None and not isinstance(of, types.SetType | types.MapType):
            if term.group not in groups:
                self.fail(key, f"`{term.text}` is not captured; add (?P<{term.group}>...) to `match`")
            if term.text != f"${term.group}" and not isinstance(of, types.NatType | types.IntType):
                self.fail(key, f"`{term.text}` is a number, but the value has the type {of}; write `${term.group}`")
        elif not (term.text == ANY and key in ("sends", "receives")) and not (term.text == SELF and term.names_node):
            try:
                parse_literal(term.text, of)
            except ValueError as error:
                self.fail(key, f"invalid value `{term.text}`; {error}")
        return term

    def parse_message(self, key: str, groups: Collection[str]) -> MessageTemplate | None:
        if key not in self.entries:
            return None
        match = MESSAGE.fullmatch(self.get(key, str, ""))
        if match is None:
            self.fail(key, f'write the message as in "vote($term) {"to" if key == "sends" else "from"} $peer"')
        name, written, sender, receiver = match.groups()
        self.require_known(key, "message", name, [message.name for message in self.protocol.messages])
        parameters = self.protocol.message(name).parameters
        arguments = written.split(",") if written.strip() else []
        if len(arguments) != len(parameters):
            expected = ", ".join(parameter for parameter, _ in parameters)
            self.fail(key, f"the message is {name}({expected}); write `_` for a value that the line does not show")
        return MessageTemplate(
            name=name,
            arguments=tuple(
                self.parse_term(key, argument, of, groups)
                for argument, (_, of) in zip(arguments, parameters, strict=True)
            ),
            sender=self.parse_term(key, sender or (SELF if key == "sends" else ANY), PROCESS, groups),
            receiver=self.parse_term(key, receiver or (ANY if key == "sends" else SELF), PROCESS, groups),
        )

    def parse_rule(self, remembered: Collection[str]) -> Rule:
        """Parse a rule, which may also use the groups that other rules have `remembered`."""
        self.require_known_keys(("match", "before_sync", "tally", *MEANINGS))
        if not self.get("match", str, ""):
            self.fail("match", "the rule needs `match`, a regular expression in single quotes")
        if not any(self.entries.get(key) for key in MEANINGS):
            self.fail("", f"the rule says nothing about its lines; add one of {', '.join(MEANINGS)}")
        groups = {*self.list_groups(), *remembered}
        variables = self.list_variables()
        state = {}
        for variable, value in self.get("state", dict, {}).items():
            self.require_known("state", "variable", variable, variables)
            state[variable] = self.parse_term("state", value, variables[variable], groups)
        rule = Rule(
            line=self.start + 1,
            pattern=self.entries["match"],
            state=state,
            sends=self.parse_message("sends", groups),
            receives=self.parse_message("receives", groups),
            restart=self.get("restart", bool, False),
            before_sync=self.get("before_sync", bool, False),
            gap=self.get("gap", bool, False),
            ignore=self.get("ignore", bool, False),
            outside_spec=self.get("outside_spec", str, ""),
            remember=self.get("remember", bool, False),
            reason=self.get("reason", str, ""),
            tally=self.parse_term("tally", self.entries["tally"], types.NatType(), groups)
            if "tally" in self.entries
            else None,
        )
        for group in Template(rule.reason).get_identifiers():
            self.require_known("reason", "group", group, self.list_groups())
        if rule.restart and not allows_restarts(self.protocol):
            self.fail("restart", "the spec does not allow restarts; add `faults: restart` to it")
        if rule.restart and (rule.sends or rule.receives or rule.before_sync):
            self.fail("restart", "a restart cannot have `sends`, `receives` or `before_sync`; remove them")
        return rule

    def parse_assignment(self, key: str, text: str) -> tuple[str, Term | None]:
        """Parse `VARIABLE` or `VARIABLE=VALUE`."""
        variable, _, value = (part.strip() for part in text.partition("="))
        variables = self.list_variables()
        self.require_known(key, "variable", variable, variables)
        return variable, self.parse_term(key, value, variables[variable], ()) if value else None

    def parse_obligation(self, text: str, rules: tuple[Rule, ...]) -> Obligation:
        key = "always_logged"
        if match := re.fullmatch(r"(send|receive) +(\w+)", text):
            self.require_known(key, "message", match[2], [message.name for message in self.protocol.messages])
            obligation = Obligation(text, match[1], match[2])
        else:
            change, has_condition, rest = text.partition(" with ")
            condition = None
            if has_condition:
                variable, value = self.parse_assignment(key, rest)
                if value is None:
                    self.fail(key, f'`with {variable}` needs a value, as in "term with voted_for=self"')
                if isinstance(value.type, types.NatType):
                    self.fail(key, f"`with` cannot test the counter `{variable}`; name another variable")
                condition = variable, value
            obligation = Obligation(text, "change", *self.parse_assignment(key, change), condition)
        if not any(obligation.is_met_by(rule) for rule in rules):
            self.fail(key, f"no rule describes `{text}`; add one, or remove the entry")
        return obligation


def allows_restarts(protocol: Protocol) -> bool:
    return StateLoss.MEMORY in find_state_losses(protocol.faults)
