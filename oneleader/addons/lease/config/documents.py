"""Split a file into blocks of entries, following the structure of YAML, JSON and Kubernetes objects."""

import re
from collections.abc import Iterator
from dataclasses import dataclass, field, replace
from itertools import pairwise

import yaml

from oneleader.addons.lease.config.commands import (
    ASSIGNMENT,
    CONTAINS_FLAG,
    read_arguments,
    read_script,
    read_value,
    read_variables,
)
from oneleader.addons.lease.config.entries import Block, Entry, Origin, join_labels
from oneleader.addons.lease.config.limits import LOADER, TOO_DEEP, StructureError, count_aliased_values
from oneleader.addons.lease.config.names import MENTIONS_ELECTION, classify, is_config_option
from oneleader.addons.lease.config.nodes import get_fields, get_items, get_node, get_text, list_fields
from oneleader.addons.lease.config.plain_text import read_plain_text
from oneleader.addons.lease.config.shell import (
    CommandScanner,
    Word,
    find_here_documents,
    find_inline_script,
    split_arguments,
)
from oneleader.addons.lease.config.variables import Environment
from oneleader.spec.immutable import immutable

_INSPECTED_CHARACTERS = 1_000_000
"""How much of a file without any election is checked against the limits, to explain why nothing was read."""
_INACTIVE_KEY = re.compile(r"_.*|x-.*|examples?|description|metadata|status|openAPIV3Schema|.*\.(?:example|sample|md)")
_DESCRIPTIVE_KEY = re.compile(r"_?examples?|description|status|openAPIV3Schema|.*\.(?:example|sample|md)")
_ENVIRONMENT_KEY = re.compile(r"(?i)(?:extra|additional)?[-_]?env(?:ironment|s|[-_]?vars)?")
_ENVIRONMENT_SOURCE_KEY = re.compile(r"(?i)(?:extra|additional)?[-_]?env[-_]?(?:from|files?)")
_COMMAND_KEYS = ("entrypoint", "command", "args")
"""In the order in which Compose and Kubernetes join them."""
_LOOKS_LIKE_YAML = re.compile(r"(?m)\A\s*\{|^ *- |^ *[\w.-]+: *$")
_LOOKS_LIKE_TEXT = re.compile(r"(?m)\A#!|^\[+[\w.-]+\]+$|^[\w.-]+ ?=")
_MANIFEST = re.compile(r"(?m)^kind: ")
_NAME = re.compile(r"[\w.-]+")
_HELM_SOURCE = re.compile(r"(?m)^# Source: (\S+)")


@immutable
class _Source:
    """The text of a document, and the line of the file at which it starts."""

    lines: list[str]
    first_line: int

    def get_word(self, node: yaml.Node) -> Word:
        is_block = isinstance(node, yaml.ScalarNode) and node.style in ("|", ">")
        return Word(get_text(node), self.first_line + node.start_mark.line + is_block)

    def relocate(self, entry: Entry, node: yaml.Node) -> Entry:
        """Correct the line of an entry from a folded or quoted scalar, whose line breaks differ from the file's."""
        start = self.get_word(node).line
        if not start <= entry.line <= start + node.value.count("\n"):
            return entry  # from a variable that is defined elsewhere
        span = range(node.start_mark.line, min(node.end_mark.line + 1, len(self.lines)))
        named = [index for index in span if entry.name.strip("`") in self.lines[index]]
        exact = [index for index in named if (entry.value or "") in self.lines[index]]
        return replace(entry, line=self.first_line + (exact or named or span)[0])


@immutable
class _Position:
    """Where a node is.

    Attributes:
        volumes: The definition of each volume of the enclosing pod, by name.
        patch_target: The line of the document, and the description of the object that a Kustomize patch applies to.
    """

    source: _Source
    block: Block
    path: tuple[str, ...] = ()
    namespace: str = ""
    environment: Environment = field(default_factory=Environment)
    volumes: dict[str, yaml.Node] = field(default_factory=dict)
    patch_target: tuple[int, str] | None = None

    def skip_description(self, node: yaml.Node) -> None:
        """Record the lines that only `node` occupies."""
        lines, start, end = self.source.lines, node.start_mark, node.end_mark
        if end.line < len(lines):
            shares_first = lines[start.line][: start.column].count(":") > 1
            shares_last = bool(lines[end.line][end.column :].strip(" ,\r"))
            first, last = start.line + shares_first, end.line - shares_last
        else:
            first, last = start.line, len(lines) - 1
        self.block.descriptions.append(range(self.source.first_line + first, self.source.first_line + last + 1))

    def below(self, key: str) -> _Position:
        return replace(self, path=(*self.path, *key.split(".")))


@dataclass
class _ConfigMap:
    """The single-line values of a ConfigMap, and the blocks of its embedded files."""

    block: Block
    values: dict[str, Word] = field(default_factory=dict)
    files: dict[str, list[Block]] = field(default_factory=dict)


def read_blocks(text: str) -> list[Block]:
    """Return the blocks of a file. Raise StructureError if a part that mentions an election cannot be parsed."""
    reader = _Reader()
    try:
        reader.read_file(text, 1, None)
        reader.read_containers()
        for block, arguments in reader.patched.values():
            block.entries += read_arguments(arguments, Environment(), ())
    except RecursionError:
        raise StructureError(1, TOO_DEEP) from None  # through aliases
    if not reader.blocks:
        count_aliased_values(text[:_INSPECTED_CHARACTERS], 1, 0)
    return reader.blocks


@dataclass
class _Reader:
    blocks: list[Block] = field(default_factory=list)
    config_maps: dict[tuple[str, str], _ConfigMap] = field(default_factory=dict)
    containers: list[tuple[yaml.Node, _Position]] = field(default_factory=list)
    """Read last, because they can refer to a ConfigMap further down."""
    used_values: list[tuple[_ConfigMap, str]] = field(default_factory=list)
    used_files: list[Block] = field(default_factory=list)
    patched: dict[tuple[object, str], tuple[Block, list[Word]]] = field(default_factory=dict)
    """The arguments that JSON patches add, by the patched object and the path of the container."""
    aliased_values: int = 0

    def add_block(self, label: str, is_container: bool = False) -> Block:
        self.blocks.append(Block(label, is_container))
        return self.blocks[-1]

    def read_file(self, text: str, first_line: int, outer: _Position | None) -> None:
        """Read a whole file, or one that is embedded in a scalar at `outer`."""
        lines = text.split("\n")
        for body in find_here_documents(lines):
            manifest = "\n".join(lines[body])
            if _MANIFEST.search(manifest):
                self.read_file(manifest, first_line + body.start, outer)
                lines[body] = [""] * (body.stop - body.start)
        separators = [index for index, line in enumerate(lines) if re.match(r"---(\s|$)", line)]
        for start, end in pairwise((0, *separators, len(lines))):
            document = "\n".join(lines[start:end])
            if not MENTIONS_ELECTION.search(document) and not re.search("[cC]onfigMap", document):
                continue
            source = _Source(lines[start:end], first_line + start)
            if outer is None:
                template = _HELM_SOURCE.search(document)
                position = _Position(source, self.add_block(template[1] if template else ""))
            else:
                block = self.add_block(outer.block.label) if separators else outer.block
                position = replace(outer, source=source, block=block)
            self.aliased_values = count_aliased_values(document, source.first_line, self.aliased_values)
            if (root := _parse_yaml(document, source.first_line)) is not None:
                self.read_node(root, position)
            else:
                self.blocks += read_plain_text(document, source.first_line, position.block, position.path)

    def read_node(self, node: yaml.Node, position: _Position) -> None:
        if isinstance(node, yaml.MappingNode):
            self.read_mapping(node, position)
        elif isinstance(node, yaml.SequenceNode):
            self.read_sequence(node, position)

    def read_mapping(self, node: yaml.Node, position: _Position) -> None:
        fields = get_fields(node)
        if "$ref" in fields or get_text(node, "type") in ("string", "integer", "boolean", "object"):
            if not fields.keys() & {"value", *_COMMAND_KEYS}:
                position.skip_description(node)
            return  # a schema describes settings without setting them
        if (kind := get_text(node, "kind")) and "metadata" in fields:
            name, namespace = get_text(node, "metadata", "name"), get_text(node, "metadata", "namespace")
            label = f"{kind} {namespace}/{name}" if namespace else f"{kind} {name}".strip()
            position = _Position(position.source, self.add_block(label), namespace=namespace)
            position.skip_description(node if kind == "Lease" else fields["metadata"])
            if kind == "ConfigMap":
                first = len(self.blocks) - 1
                self.config_maps[namespace, name] = self.read_config_map(fields.get("data"), position)
                for block in self.blocks[first:]:
                    block.owner = name if _NAME.fullmatch(name) else None
                start, end = node.start_mark.line, node.end_mark.line
                if not re.search(r"(?i)leader|(?<!s)elect", "\n".join(position.source.lines[start:end])):
                    position.block.lines = range(position.source.first_line + start, position.source.first_line + end)
                return
        if claims := get_items(fields.get("volumeClaimTemplates")):
            position = replace(position, volumes={get_text(claim, "metadata", "name"): claim for claim in claims})
        if "containers" in fields:
            volumes = {get_text(volume, "name"): volume for volume in get_items(fields.get("volumes"))}
            position = replace(position, volumes={**position.volumes, **volumes})
        if "patch" in fields and (target := get_fields(fields.get("target"))):
            description = " ".join(get_text(target[key]) for key in sorted(target))
            position = replace(position, patch_target=(position.source.first_line, description))
        self.read_fields(node, position, Environment())

    def read_fields(self, node: yaml.Node, position: _Position, environment: Environment) -> None:
        """Read the fields of a mapping, whose variables are added to `environment`."""
        _skip_descriptions(node, position)
        fields = [(key, value) for key, value in list_fields(node) if not _INACTIVE_KEY.fullmatch(key)]
        for key, value in fields:
            if _ENVIRONMENT_KEY.fullmatch(key):
                for name, word in self.list_variables(value, position):
                    environment.define(name, word)
        # Compose substitutes the variables of the host, not those of the service.
        is_compose = position.path[:1] == ("services",) and any(key == "environment" for key, _ in fields)
        position = replace(position, environment=Environment() if is_compose else environment)
        command = [(key, value) for name in _COMMAND_KEYS for key, value in fields if key == name]
        if self.read_command_line([value for _, value in command], position):
            command = []
        for key, value in [*command, *(item for item in fields if item[0] not in _COMMAND_KEYS)]:
            items = get_items(value)
            if _ENVIRONMENT_SOURCE_KEY.fullmatch(key):
                if (items or get_text(value)) and not (position.block.is_container and key == "envFrom"):
                    line = position.source.get_word(value).line
                    position.block.entries.append(Entry(f"`{key}`", None, line, Origin.UNREAD, position.path))
            elif isinstance(value, yaml.ScalarNode):
                self.read_scalar(key, value, position)
            elif key in ("containers", "initContainers") and items:
                self.containers += [(item, position) for item in items]
            elif len(items) == 1 and re.fullmatch(r"[0-9][\w.]*|true|false", get_text(items[0])):
                self.read_scalar(key, items[0], position)  # OpenShift writes each argument as a list
            elif not _ENVIRONMENT_KEY.fullmatch(key):
                self.read_node(value, position.below(key))
        position.block.entries += read_variables(environment, position.path)

    def read_command_line(self, nodes: list[yaml.Node], position: _Position) -> bool:
        """Read nodes as one command if they run `sh -c` or are several strings. Return whether they were read."""
        words: list[Word] = []
        scalars: list[yaml.Node] = []
        for node in nodes:
            if isinstance(node, yaml.ScalarNode):
                word = position.source.get_word(node)
                if len(list(CommandScanner().scan(word.text, word.line))) > 1:
                    return False
                words += split_arguments(word.text, word.line)
                scalars.append(node)
            elif isinstance(node, yaml.SequenceNode) and all(isinstance(item, yaml.ScalarNode) for item in node.value):
                words += map(position.source.get_word, node.value)
                scalars += (item for item in node.value if re.search(r"\s", item.value))
            else:
                return False
        if find_inline_script(words) is None and sum(node in nodes for node in scalars) < 2:
            return False
        entries = list(read_arguments(words, position.environment, position.path))
        for node in scalars:
            entries = entries if _keeps_lines(node) else [position.source.relocate(entry, node) for entry in entries]
        position.block.entries += entries
        return True

    def read_scalar(self, key: str, node: yaml.Node, position: _Position) -> None:
        word = position.source.get_word(node)
        if not _is_embedded_file(word.text):
            if CONTAINS_FLAG.search(word.text) or (key in _COMMAND_KEYS and "$" in word.text):
                self.read_command(node, position.below(key))
            else:
                position.block.entries += read_value(key, word, Origin.KEY, position.path)
        elif key in _COMMAND_KEYS:
            self.read_command(node, position.below(key))
        else:
            self.read_embedded_file(node, replace(position, path=(*position.path, key)))

    def read_embedded_file(self, node: yaml.Node, position: _Position) -> None:
        word = position.source.get_word(node)
        known_blocks, known_entries = len(self.blocks), len(position.block.entries)
        self.read_file(word.text, word.line, position)
        if not _keeps_lines(node):
            for block, skip in [(position.block, known_entries), *((new, 0) for new in self.blocks[known_blocks:])]:
                block.entries[skip:] = [position.source.relocate(entry, node) for entry in block.entries[skip:]]

    def read_command(self, node: yaml.Node, position: _Position) -> None:
        word = position.source.get_word(node)
        if re.match(r"\s*-", word.text):  # only flags, even if on several lines
            entries = read_arguments(split_arguments(word.text, word.line), position.environment, position.path)
        else:
            entries = read_script(word.text, word.line, position.environment, position.path)
        position.block.entries += (e if _keeps_lines(node) else position.source.relocate(e, node) for e in entries)

    def read_sequence(self, node: yaml.Node, position: _Position) -> None:
        if self.read_command_line([node], position):
            return
        words: list[Word] = []
        for index, item in enumerate(get_items(node)):
            fields = get_fields(item)
            if isinstance(item, yaml.ScalarNode):
                word = position.source.get_word(item)
                if re.search(r"\S\s+\S", word.text) and not re.match(r"-|[\w.-]+=", word.text):
                    self.read_command(item, position)
                else:
                    words.append(word)
            elif fields.keys() == {"name", "value"} and isinstance(fields["value"], yaml.ScalarNode):
                value = position.source.get_word(fields["value"])
                position.block.entries += read_value(get_text(item, "name"), value, Origin.FLAG, position.path)
            elif fields.keys() == {"op", "path", "value"} and "/args" in get_text(item, "path"):
                self.read_patch_operation(item, node, position)
            else:
                label = f"{'.'.join(position.path)}[{get_text(item, 'name') or index}]"
                self.read_node(item, replace(position, block=self.add_block(join_labels(position.block.label, label))))
        position.block.entries += read_arguments(words, position.environment, position.path)

    def read_patch_operation(self, operation: yaml.Node, patch: yaml.Node, position: _Position) -> None:
        """Collect the arguments of one container, which separate operations and patches can add."""
        container, _, index = get_text(operation, "path").partition("/args")
        key = (position.patch_target or patch, container)
        if key not in self.patched:
            target = position.patch_target[1] if position.patch_target else position.block.label
            block = self.add_block(join_labels(target, f"patch of {container}"), is_container=True)
            line = position.source.get_word(operation).line
            block.entries.append(Entry("the manifest that is patched", None, line, Origin.UNREAD))
            self.patched[key] = block, []
        if get_text(operation, "op") != "test":
            arguments, value = self.patched[key][1], get_fields(operation)["value"]
            arguments[len(arguments) if index else 0 :] = map(position.source.get_word, get_items(value) or [value])

    def list_variables(self, node: yaml.Node, position: _Position) -> Iterator[tuple[str, Word]]:
        """Yield the variables of a mapping, a list of `NAME=value`, or a Kubernetes `env` list."""
        for name, value in list_fields(node):
            yield name, position.source.get_word(value)
        for item in get_items(node):
            word = position.source.get_word(item)
            fields = get_fields(item)
            if assignment := ASSIGNMENT.fullmatch(word.text):
                yield assignment[1], Word(assignment[2], word.line)
            elif "value" in fields:
                yield get_text(item, "name"), position.source.get_word(fields["value"])
            elif "valueFrom" in fields:
                reference = get_node(item, "valueFrom", "configMapKeyRef")
                config_map = self.find_config_map(reference, position)
                key = get_text(reference, "key")
                if config_map is not None and key in config_map.values:
                    self.used_values.append((config_map, key))
                    yield get_text(item, "name"), config_map.values[key]
                else:
                    origin = (
                        f"key `{key}` of ConfigMap `{get_text(reference, 'name')}`" if reference else "another object"
                    )
                    problem = f"gets its value from {origin}, which was not read (see `valueFrom`, line {word.line})"
                    yield get_text(item, "name"), Word(f"$({get_text(item, 'name')})", word.line, problem)

    def read_config_map(self, data: yaml.Node | None, position: _Position) -> _ConfigMap:
        config_map = _ConfigMap(position.block)
        _skip_descriptions(data, position)
        for key, node in list_fields(data):
            word = position.source.get_word(node)
            if _INACTIVE_KEY.fullmatch(key):
                continue
            if _is_embedded_file(word.text):
                first = len(self.blocks)
                block = self.add_block(join_labels(position.block.label, key))
                self.read_embedded_file(node, replace(position, block=block))
                config_map.files[key] = self.blocks[first:]
            else:
                config_map.values[key] = word
        return config_map

    def find_config_map(self, reference: yaml.Node | None, position: _Position) -> _ConfigMap | None:
        name = get_text(reference, "name")
        return self.config_maps.get((position.namespace, name)) or self.config_maps.get(("", name))

    def read_containers(self) -> None:
        """Read the containers, and move the ConfigMap data that they use into them."""
        while self.containers:
            node, position = self.containers.pop(0)
            pod = position.block.label
            label = join_labels(pod, f"container {get_text(node, 'name')}".strip())
            position = replace(position, block=self.add_block(label, is_container=True), path=())
            mounts = get_items(get_node(node, "volumeMounts"))
            volumes = [position.volumes.get(get_text(mount, "name")) for mount in mounts]
            position.block.mounts = frozenset((pod, get_text(mount, "name")) for mount in mounts)
            position.block.references = frozenset(word for part in (node, *volumes) for word in _iter_names(part))
            if get_text(node, "image") and None not in volumes:  # Otherwise it is a patch, or lacks one.
                position.block.owner = label
            environment = Environment()
            for source in get_items(get_node(node, "envFrom")):
                if config_map := self.find_config_map(get_node(source, "configMapRef"), position):
                    for key, word in config_map.values.items():
                        environment.define(get_text(source, "prefix") + key, word)
                        self.used_values.append((config_map, key))
                else:
                    kind, key = (
                        ("Secret", "secretRef") if "secretRef" in get_fields(source) else ("ConfigMap", "configMapRef")
                    )
                    name = get_text(source, key, "name")
                    line = position.source.get_word(source).line
                    position.block.entries.append(Entry(f"{kind} `{name}` (from `envFrom`)", None, line, Origin.UNREAD))
            self.read_fields(node, position, environment)
            self.attach_mounted_files(node, position)
        used = {(config_map.block, key) for config_map, key in self.used_values}
        for config_map in self.config_maps.values():
            for key, word in config_map.values.items():
                if (config_map.block, key) not in used:
                    config_map.block.entries += read_value(key, word, Origin.KEY, ())
        self.blocks = [block for block in self.blocks if block not in self.used_files]

    def attach_mounted_files(self, container: yaml.Node, position: _Position) -> None:
        """Add the mounted configuration file that the container reads, if it is clear which one that is."""
        files: dict[str, list[Block]] = {}
        keys_by_path: dict[str, str] = {}
        for mount in get_items(get_node(container, "volumeMounts")):
            volume = get_node(position.volumes.get(get_text(mount, "name")), "configMap")
            if config_map := self.find_config_map(volume, position):
                items = get_items(get_node(volume, "items"))
                names = {get_text(item, "key"): get_text(item, "path") for item in items} or {
                    key: key for key in config_map.files
                }
                for key in names.keys() & config_map.files.keys():
                    files[key] = [block for block in config_map.files[key] if _has_election(block)]
                    if get_text(mount, "subPath") in ("", names[key]):
                        name = "" if get_text(mount, "subPath") else names[key]
                        keys_by_path[f"{get_text(mount, 'mountPath').rstrip('/')}/{name}".rstrip("/")] = key
        options = [entry for entry in position.block.entries if is_config_option(entry) and entry.value in keys_by_path]
        arguments = [*get_items(get_node(container, "command")), *get_items(get_node(container, "args"))]
        mentioned = {keys_by_path[entry.value or ""] for entry in options}
        mentioned |= {key for key in files for word in arguments if re.search(rf"/{re.escape(key)}\b", get_text(word))}
        blocks = [block for key in mentioned for block in files[key]]
        if not blocks and not options and _has_election(position.block):
            blocks = [block for own in files.values() for block in own]
        if len(blocks) <= 1:  # otherwise the options remain, as sources that were not read
            position.block.entries = [entry for entry in position.block.entries if entry not in options]
            position.block.entries += (entry for block in blocks for entry in block.entries)
            self.used_files += blocks


def _iter_names(node: yaml.Node | None) -> Iterator[str]:
    """Yield the words in all values below a node."""
    yield from _NAME.findall(get_text(node))
    for child in (*get_items(node), *get_fields(node).values()):
        yield from _iter_names(child)


def _skip_descriptions(node: yaml.Node | None, position: _Position) -> None:
    for key, value in list_fields(node):
        if _DESCRIPTIVE_KEY.fullmatch(key) and not get_fields(value).keys() & {"image", *_COMMAND_KEYS}:
            position.skip_description(value)


def _parse_yaml(document: str, first_line: int) -> yaml.Node | None:
    """Return the root of a YAML or JSON document, or None if the text has another format."""
    try:
        root: yaml.Node | None = yaml.compose(document, LOADER)
    except yaml.YAMLError as error:
        is_yaml = _LOOKS_LIKE_YAML.search(document) and not _LOOKS_LIKE_TEXT.search(document)
        is_script = any(find_here_documents(document.split("\n")))
        if not is_yaml or is_script or not MENTIONS_ELECTION.search(document):
            return None
        # Reading it line by line would mix the settings of different programs.
        mark, problem = getattr(error, "problem_mark", None), getattr(error, "problem", "unreadable character")
        raise StructureError(first_line + (mark.line if mark else 0), f"invalid YAML ({problem})") from None
    is_text = any("=" in key or CONTAINS_FLAG.search(key.lstrip("-")) for key in get_fields(root))
    return root if isinstance(root, yaml.CollectionNode) and not is_text else None


def _is_embedded_file(text: str) -> bool:
    return "\n" in text or text.startswith("{")


def _keeps_lines(node: yaml.Node) -> bool:
    return isinstance(node, yaml.ScalarNode) and node.style == "|"


def _has_election(block: Block) -> bool:
    return any(candidate.is_evidence for entry in block.entries if (candidate := classify(entry)))
