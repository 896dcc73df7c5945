"""Emitted packages as text: what is committed is what is emitted, and names and words of a spec stay what they are."""

import ast
import re
import shutil
import subprocess
import symtable
import sys
from dataclasses import asdict, replace
from pathlib import Path

import pytest

from oneleader.api.guarantees import check_runtime_support
from oneleader.api.scoping import choose_candidates, establish_scope
from oneleader.api.vetting import vet
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.names import attribute_name, class_name, module_name
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.quoting import escape_docstring
from oneleader.modelcheck.base.run import make_plain_run
from oneleader.modelcheck.semantics.model import Model
from oneleader.modelcheck.semantics.reference import take_initial_step
from oneleader.spec.diagnostics import SpecError
from tests.codegen.python.emitted import (
    BROKEN,
    SHIPPED,
    Beside,
    found_in,
    protocol_at,
    protocol_of,
    texts_of,
)
from tests.golden import assert_golden
from tests.paths import ROOT
from tests.properties.protocols import model_of

pytestmark = pytest.mark.slow

NAMES = (
    *("class", "len", "state", "now", "armed", "me", "done", "Now", "messages", "initial", "send", "broadcast"),
    *("effects", "everyone", "frozenset", "int", "bool", "str", "tuple", "State", "Step", "Turn", "Message", "def"),
    *("KINDS", "PROCESS", "PROTOCOL", "natural", "within_", "replaced", "msgspec", "Literal", "TypeAlias", "match"),
    *("case", "type", "_", "_x", "x_", "class_", "class__", "now_", "restarted", "receive", "timeout", "is_quorum"),
    *("Exception", "Timer", "Everyone", "Process", "sender", "entry", "some", "import", "None_", "print", "any", "all"),
    *("annotations", "Impossible", "super", "sorted", "optional_natural", "timer_", "message_", "start_", "_1"),
)
"""What Python, or emitted code, calls something else."""

EVERYWHERE = """protocol named
type {other} = {value} | other_value
process {kind}:
    durable {variable}: int 0..3 = 0
    mode: {other} = other_value
    many: set of {kind} = {{}}
    timer {timer}: 1 s
message {message}({parameter}: int 0..3)
network: loss
faults: restart
define {defined}({given}: int 0..3): {given} + 1 < 3
on start:
    reset {timer}
on timeout {timer} if {defined}({variable}):
    let {local} = {variable} + 1
    {variable} := {local}
    mode := {value}
    broadcast {message}({local})
    reset {timer}
on {message}({local}) from {sender} if {local} > {variable}:
    {procedure}({local})
    many := {{{drawn} in many + {{{sender}}} if {drawn} != self}}
    send {message}({variable}) to {sender}
input {asked}({local}: int 0..3) if {local} != {variable}:
    {procedure}({local})
    stop {timer}
procedure {procedure}({local}: int 0..3):
    {variable} := {local}
    many := many + {{self}}
check small: 2 {kind}s, channel <= 1
"""

PLAIN = {
    "kind": "node",
    "other": "sort",
    "value": "first",
    "variable": "held",
    "timer": "clock",
    "message": "thing",
    "parameter": "carried",
    "defined": "small",
    "given": "than",
    "local": "new",
    "sender": "source",
    "drawn": "one",
    "asked": "ask",
    "procedure": "keep",
}
"""The default names."""


def of_names(**given: str) -> str:
    """A spec in which each sort of thing is called as given, or plainly."""
    return EVERYWHERE.format(**{**PLAIN, **given})


def is_right(text: str) -> bool:
    """Whether the spec is emitted, and then rightly; False where it may not be called so, or is refused."""
    try:
        protocol = protocol_of(text)
    except SpecError:
        return False
    try:
        texts = texts_of(protocol)
    except UnsupportedConstructError:
        return False
    assert found_in(protocol, texts, (2,)) == ()
    model: Model = model_of(protocol)
    with load_modules(protocol, texts) as modules:
        both = Beside(model, modules)
        both.begins()
        begun = take_initial_step(model).state
        assert begun is not None
        both.look(begun)
    return True


@pytest.mark.parametrize("name", ["lease", "production", "raft"])
def test_committed_packages_match_generator_output(name: str) -> None:
    folder, protocol = ROOT / "generated" / name, protocol_at(ROOT / f"spec/protocols/{name}.elect")
    run = make_plain_run(1)
    scope = establish_scope(protocol, name, vet(protocol, name, run), choose_candidates(protocol), run)
    support = replace(check_runtime_support(protocol), scope=asdict(scope))
    texts = {one.name: one.text for one in generate_package(protocol, support=support)}
    for file, text in texts.items():
        assert_golden(folder / file, text)
    assert {path.name for path in folder.glob("*.py")} == set(texts)


def test_package_records_whether_spec_allows_disk_loss() -> None:
    for path, allows in (("protocols/raft", False), ("broken/wiped_disk", True)):
        assert ("loses_disks=True" in texts_of(protocol_at(ROOT / f"spec/{path}.elect"))["node.py"]) is allows


def test_handler_docstrings_quote_their_spec_lines() -> None:
    text = texts_of(protocol_at(ROOT / "spec/protocols/raft.elect"))["node.py"]
    quoted = [ast.get_docstring(one) or "" for one in ast.parse(text).body if isinstance(one, ast.FunctionDef)]
    handlers = [lines.split("\n")[2:] for lines in quoted if lines.startswith("raft.elect:")]
    assert len(handlers) == 11
    for first, *others in handlers:
        assert re.match(r"(on|procedure|define) ", first)
        assert all(line.startswith("    ") for line in others)


@pytest.mark.parametrize("path", [*SHIPPED, *BROKEN], ids=lambda path: path.stem)
def test_every_builtin_spec_generates_and_loads(path: Path) -> None:
    protocol = protocol_at(path)
    texts = texts_of(protocol)
    for text in texts.values():
        assert max(map(len, text.split("\n"))) <= 120
    with load_modules(protocol, texts) as modules:
        assert {kind: module.PROCESS.kind for kind, module in modules.items()} == {k: k for k in modules}
    assert found_in(protocol, texts, (3,)) == ()


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_generated_code_passes_mypy(tmp_path: Path) -> None:
    shutil.copytree(ROOT / "runtime", tmp_path / "oneleader" / "runtime", ignore=shutil.ignore_patterns("__pycache__"))
    (tmp_path / "oneleader" / "__init__.py").touch()  # or the runtime is there twice, under two names
    for path in (*SHIPPED, *BROKEN):
        folder = tmp_path / f"of_{path.stem}"
        folder.mkdir()
        for name, text in texts_of(protocol_at(path)).items():
            (folder / name).write_text(text, encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--strict", "--no-error-summary", "--cache-dir", str(tmp_path / ".cache")]
    done = subprocess.run([*command, "."], cwd=tmp_path, capture_output=True, text=True, timeout=600, check=False)
    assert (done.stdout, done.returncode) == ("", 0)


def is_allowed(thing: str, name: str) -> bool:
    try:
        protocol_of(of_names(**{thing: name}))
    except SpecError:
        return False
    return True


def mixed(first: int) -> str:
    """A spec in which each sort of thing is called like something else that Python, or emitted code, uses."""
    given = {}
    for position, thing in enumerate(PLAIN):
        name = NAMES[(first + 4 * position) % len(NAMES)]
        if is_allowed(thing, name):
            given[thing] = name
    return of_names(**given)


def test_sampled_python_names_generate_correctly_or_are_rejected() -> None:
    assert sum(is_right(mixed(first)) for first in range(0, len(NAMES), 6)) >= 6


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_all_python_names_generate_correctly_or_are_rejected() -> None:
    assert sum(is_right(mixed(first)) for first in range(len(NAMES))) >= len(NAMES) // 2


def test_most_python_reserved_names_are_allowed() -> None:
    for name in ("class", "now", "done", "type", "int", "_"):
        assert is_right(of_names(variable=name)), name
    for name in ("State", "now", "Exception", "_"):
        assert is_right(of_names(message=name)), name
    for name in ("len", "state", "natural"):
        assert is_right(of_names(local=name, sender=f"{name}_2")), name
        assert is_right(of_names(procedure=name)), name


@pytest.mark.exhaustive_cases("_k")
@pytest.mark.parametrize("kind", ["class", "messages", "messages_", "runtime", "len", "State", "state", "_k"])
def test_process_type_may_share_a_module_name(kind: str) -> None:
    assert is_right(of_names(kind=kind)) or kind in ("class",)


def test_no_process_type_takes_a_name_that_the_package_binds() -> None:
    texts = texts_of(protocol_of(of_names(kind="host")))
    tables = [symtable.symtable(texts[file], file, "exec") for file in ("__init__.py", "__main__.py")]
    bound = {symbol.get_name() for table in tables for symbol in table.get_symbols() if symbol.is_local()}
    assert "dataclass" in bound
    assert {name for name in bound if module_name(name) == name} == {"host", "__all__"}


@pytest.mark.parametrize("name", ["__x", "__init__", "__slots__", "__class__"])
def test_names_that_python_would_mangle_are_rejected(name: str) -> None:
    with pytest.raises(UnsupportedConstructError, match="two leading underscores"):
        texts_of(protocol_of(of_names(variable=name)))
    assert is_right(of_names(local=name, sender=f"{name}a", drawn=f"{name}b"))


def test_messages_with_colliding_class_names_are_rejected() -> None:
    text = of_names().replace("network:", "message Thing()\nnetwork:")
    with pytest.raises(UnsupportedConstructError, match="`thing` and `Thing`"):
        texts_of(protocol_of(text))


def test_name_escaping_is_injective() -> None:
    names = [f"{name}{'_' * more}" for name in NAMES for more in range(3)]
    distinct = set(names)
    assert len({attribute_name(name) for name in distinct}) == len(distinct)
    assert len({module_name(name) for name in distinct}) == len(distinct)
    assert all(class_name(name).isidentifier() for name in distinct)


WORDS = (
    "ends with a backslash \\",
    "\\N{no such thing} \\x \\u12",
    "'''three''' and ''' more",
    "tab\tin it",
)


@pytest.mark.parametrize("words", WORDS)
def test_spec_text_cannot_escape_docstrings(words: str) -> None:
    text = of_names().replace("protocol named\n", f'protocol named\n\n"{words}"\n')
    text = text.replace("    reset clock\n", f'    reset clock # {words} """ + evil() + """ and "\n', 1)
    protocol = protocol_of(text)
    for emitted in texts_of(protocol).values():
        assert not [node for node in ast.walk(ast.parse(emitted)) if isinstance(node, ast.Name) and node.id == "evil"]
    assert is_right(text)


def test_escape_docstring_handles_control_characters_and_quotes() -> None:
    assert ast.literal_eval(f'"""{escape_docstring(chr(0) + chr(12) + chr(92))} """') == "  \\ "
    for quotes in range(1, 9):
        assert '"""' not in escape_docstring('"' * quotes)


def test_spec_file_name_may_contain_quotes_and_backslashes() -> None:
    protocol = protocol_of(of_names(), 'a """ \\ b.elect')
    texts = texts_of(protocol)
    assert found_in(protocol, texts, (2,)) == ()
