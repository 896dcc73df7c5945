"""Look up the declarations of a spec, and give its types their meaning."""

from collections.abc import Iterator, Mapping, Sequence
from typing import assert_never

from oneleader.modelcheck.source_check.text.values import (
    List,
    Map,
    Process,
    Record,
    SpecRuntimeError,
    Value,
    name_timer,
)
from oneleader.spec import syntax
from oneleader.spec.source import NOWHERE

Type = syntax.TypeExpression


def name_type(name: str) -> Type:
    return syntax.NamedType(syntax.Word(name, NOWHERE), NOWHERE)


def iter_nodes(root: object) -> Iterator[object]:
    """Yield all nodes of a syntax tree."""
    pending = [root]
    while pending:
        if isinstance(node := pending.pop(), tuple):
            pending += node
        elif type(node).__module__ == syntax.__name__:
            yield node
            pending += vars(node).values()


class Declarations:
    """The declarations of a spec, by name."""

    def __init__(self, file: syntax.File) -> None:
        self.items = file.items
        self.nodes = list(iter_nodes(file.items))
        self.kinds = {item.name.text: item for item in self.select(syntax.ProcessItem)}
        self.enumerations = {item.name.text: item.values for item in self.select(syntax.TypeItem)}
        inline = [node.values for node in self.nodes if isinstance(node, syntax.Enumeration)]
        self.values = {word.text for words in (*inline, *self.enumerations.values()) for word in words}
        self.records = {item.name.text: item.fields for item in self.select(syntax.RecordItem)}
        self.messages = {item.name.text: item for item in self.select(syntax.MessageItem)}
        self.definitions = {item.name.text: item for item in self.select(syntax.DefinitionItem)}
        self.procedures = {item.name.text: item for item in self.select(syntax.ProcedureItem)}
        self.variables = {
            kind: {member.name.text: member for member in item.members if not isinstance(member, syntax.TimerMember)}
            for kind, item in self.kinds.items()
        }
        self.timers = {
            kind: {member.name.text: member for member in item.members if isinstance(member, syntax.TimerMember)}
            for kind, item in self.kinds.items()
        }
        has_constants = any(isinstance(node, syntax.GivenMember) for node in self.nodes)
        self.may_read_peers = has_constants and "quorum" in self.definitions
        """Whether a handler may depend on the constants of other processes."""

    def select[ItemT](self, item_class: type[ItemT]) -> list[ItemT]:
        return [item for item in self.items if isinstance(item, item_class)]

    def resolve_kind(self, written: syntax.Word | None) -> str | None:
        """Return the process type that a declaration names, or else the only one. Return None if it is inferred."""
        return written.text if written else next(iter(self.kinds)) if len(self.kinds) == 1 else None

    def list_parts(self, type_: Type) -> list[tuple[str, Type]]:
        """Return the suffix and the type of each variable that a saved run has for a value of a type."""
        if isinstance(type_, syntax.NamedType) and type_.word.text in self.records:
            return [(f"_{field.name}", field.type) for field in self.records[type_.word.text]]
        if isinstance(type_, syntax.ListOf):
            entries = [(f"_{position}", type_.of) for position in range(1, type_.high + 1)]
            return [("_size", syntax.RangeType(0, type_.high, NOWHERE)), *entries]
        if isinstance(type_, syntax.TableOf):
            return [(f"_{key}", type_.value) for key in range(type_.low, type_.high + 1)]
        if isinstance(type_, syntax.MapFrom):
            return [(suffix, syntax.MapFrom(type_.key, part, NOWHERE)) for suffix, part in self.list_parts(type_.value)]
        return [("", type_)]

    def split(self, value: Value) -> list[Value]:
        """Return the parts of a value, in the order of `list_parts`."""
        if isinstance(value, List):
            return [len(value), *value, *[0] * (value.type.high - len(value))]
        if isinstance(value, Record) or type(value) is tuple:
            return list(value)
        if isinstance(value, Map) and isinstance(value.type, syntax.TableOf):
            return list(value.values())
        if isinstance(value, Map):
            columns = zip(*map(self.split, value.values()), strict=True)
            types = (part for _, part in self.list_parts(value.type) if isinstance(part, syntax.MapFrom))
            return [Map(zip(value, column, strict=True), part) for column, part in zip(columns, types, strict=True)]
        return [value]

    def replace_part(self, value: Value, position: int, part: Value) -> Value:
        """Return a record or a map with another value for one of its parts."""
        if isinstance(value, Record):
            return Record((*value[:position], part, *value[position + 1 :]), value.type)
        if isinstance(value.type, syntax.TableOf):
            return Map({**value, value.type.low + position: part}.items(), value.type)
        return Map(((key, self.replace_part(entry, position, part[key])) for key, entry in value.items()), value.type)

    def find_part(self, name: str, types: Mapping[str, Type]) -> tuple[str, int] | None:
        """Return the whole and the position of a part such as `promised_round`, which a spec may also use."""
        for whole, type_ in types.items():
            for position, (suffix, _) in enumerate(self.list_parts(type_)):
                if whole + suffix == name:
                    return whole, position
        return None


class Cluster:
    """A spec with a number of processes of each type.

    Attributes:
        endpoints: The process types of each message's sender and receiver, which a spec may leave to inference.
        token_kind: The process type in the leader's token, if that is a pair.
    """

    def __init__(
        self,
        spec: Declarations,
        sizes: Sequence[int],
        endpoints: Mapping[str, tuple[str, str]],
        token_kind: str | None,
    ) -> None:
        self.spec = spec
        self.endpoints = endpoints
        self.token_kind = token_kind
        self.processes = {
            kind: tuple(Process(kind, number) for number in range(size))
            for kind, size in zip(spec.kinds, sizes, strict=True)
        }

    def list_elements(self, kind: str, timer: str) -> list[str]:
        """Return the name of each element of a timer. A timer without an index is its own only element."""
        index = self.spec.timers[kind][timer].index
        return [timer] if index is None else [name_timer(timer, key) for key in self.processes[index.text]]

    def list_timers(self, kind: str) -> dict[str, str]:
        """Return the declared timer for each element of the timers of a process type."""
        return {element: timer for timer in self.spec.timers[kind] for element in self.list_elements(kind, timer)}

    def list_keys(self, type_: syntax.MapFrom | syntax.TableOf) -> Sequence[Value]:
        return self.processes[type_.key.text] if isinstance(type_, syntax.MapFrom) else range(type_.low, type_.high + 1)

    def fit(self, value: Value, type_: Type) -> Value:
        """Return a value as it is assigned, sent or passed. Raise SpecRuntimeError if a number is outside its range."""
        match type_:
            case syntax.NamedType(word):
                if word.text == "nat" and value < 0:
                    raise SpecRuntimeError
                if (fields := self.spec.records.get(word.text)) is not None:
                    return Record((self.fit(part, of.type) for part, of in zip(value, fields, strict=True)), type_)
                return value
            case syntax.RangeType(low, high):
                if not low <= value <= high:
                    raise SpecRuntimeError
                return value
            case syntax.OptionOf(inner):
                return None if value is None else self.fit(value, inner)
            case syntax.Enumeration() | syntax.SetOfType():
                return value
            case syntax.ListOf(_, capacity, entry_type):
                if len(value) > capacity:
                    raise SpecRuntimeError
                return List((self.fit(entry, entry_type) for entry in value), type_)
            case syntax.MapFrom() | syntax.TableOf():
                is_whole = isinstance(value, Map) and type(value.type) is type(type_)  # Or it is for every key.
                keys = self.list_keys(type_)
                return Map(((key, self.fit(value[key] if is_whole else value, type_.value)) for key in keys), type_)
            case _:
                assert_never(type_)

    def encode_token(self, token: Value) -> int:
        """Return a fencing token as one number. A pair counts its number in units of the cluster's size."""
        if isinstance(token, tuple):
            number, process = token
            return int(number * len(self.processes[process.kind]) + process.number)
        return int(token)

    def decode_token(self, token: int) -> tuple[int, Process]:
        """Return the pair that `encode_token` turns into `token`."""
        processes = self.processes[self.token_kind or ""]
        return token // len(processes), processes[token % len(processes)]
