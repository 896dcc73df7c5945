"""Emitted Python has the form that ruff gives it, though no ruff is needed to emit it."""

import random
import re
import subprocess
from collections.abc import Iterable
from pathlib import Path

import pytest
from ruff import find_ruff_bin

from oneleader.codegen.python.canonical import format_module
from oneleader.codegen.python.expressions import UnsupportedConstructError
from oneleader.codegen.python.layout import wrap_statement
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.testing.files import PackageLocation, Steps, render_suite
from oneleader.spec.protocol import Protocol
from tests.codegen.python.emitted import BROKEN, SHIPPED, protocol_at, protocol_of
from tests.properties.declarations import Tape
from tests.properties.protocols import text_of

OWN = ["elected", "oneleader"]
"""Packages whose modules are no other project's."""

FORMS = (
    (0, "{} if {} else {}", 1, 1, 0),
    (1, "{} or {}", 1, 1),
    (2, "{} and {}", 2, 2),
    (3, "not {}", 3),
    (4, "{} == {}", 5, 5),
    (4, "{} not in {}", 5, 5),
    (4, "{} is not None", 5),
    (4, "{} in ({}, {})", 5, 0, 0),
    (5, "{} | {}", 5, 6),
    (6, "{} & {}", 6, 7),
    (7, "{} - {}", 7, 8),
    (8, "{} * {}", 8, 9),
    (8, '({} + 1) % len(now.everyone["node"])', 7),
    (9, "quorum(now, {})", 0),
    (9, "min({}, {})", 0, 0),
    (9, "now.silent[{}]", 0),
    (9, "frozenset({{{}, {}, {}}})", 0, 0, 0),
    (9, "any({} for one in {})", 1, 1),
    (9, "frozenset(one for one in {} if {})", 1, 1),
)
"""What emitted code is made of: how tightly each binds, and how tightly what stands in it has to."""

NAMES = (
    "now.me",
    "now.term",
    "sender",
    '"follower"',
    "frozenset()",
    "now.who_was_heard_last",
    "7",
    f"now.{'long_' * 20}",
)
STATEMENTS = (
    "return {}",
    "if {}:",
    "now.term = {}",
    "for other in sorted({}):",
    "step_down(now, {}, {})",
    'now.send("node", {}, Vote(term={}, voter={}))',
    'now.silent = ({},) * len(now.everyone["node"])',
)


def drawn(chosen: random.Random, place: int, depth: int) -> str:
    """An expression that may stand where things have to bind so tightly."""
    if depth <= 0:
        return chosen.choice(NAMES)
    level, form, *places = chosen.choice(FORMS)
    text = form.format(*(drawn(chosen, inner, depth - chosen.randint(1, 2)) for inner in places))
    return text if level >= place else f"({text})"


def ruff(*command: str, text: str | None = None) -> str:
    """What ruff says."""
    settings = ["--isolated", "--no-cache", "--line-length", "120"]
    return subprocess.run([find_ruff_bin(), *command, *settings], input=text, capture_output=True, text=True).stdout


def assert_canonical(folder: Path, texts: Iterable[tuple[str, str]]) -> None:
    """That ruff changes nothing in texts, and misses nothing."""
    for name, text in texts:
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text, encoding="utf-8")
    assert ruff("format", "--diff", str(folder)) == ""
    own = f"lint.isort.known-first-party={OWN}"
    assert ruff("check", "--select", "F401,I001", "--config", own, str(folder)) == "All checks passed!\n"


def emitted(name: str, protocol: Protocol) -> Iterable[tuple[str, str]]:
    """The files of a protocol's package, and those of its tests."""
    for runtime in (".runtime", "oneleader.runtime"):
        for one in generate_package(protocol, runtime):
            yield f"{name}/package{runtime}/{one.name}", one.text
    if protocol.checks:
        for one in render_suite(
            protocol,
            PackageLocation("elected", "..", "elected.runtime", "tests"),
            Steps([], [{"node": 3}], 1, True, ()),
        ):
            if one.name.endswith(".py"):
                yield f"{name}/tests/{one.name}", one.text


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_code_for_builtin_specs_is_ruff_clean(tmp_path: Path) -> None:
    assert_canonical(tmp_path, (file for path in (*SHIPPED, *BROKEN) for file in emitted(path.stem, protocol_at(path))))


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_code_for_random_specs_is_ruff_clean(tmp_path: Path) -> None:
    chosen, texts = random.Random(3), []
    for number in range(60):
        try:
            texts += emitted(str(number), protocol_of(text_of(chosen.randbytes(Tape.LENGTH))))
        except UnsupportedConstructError:
            continue
    assert len(texts) > 300
    assert_canonical(tmp_path, texts)


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
def test_line_wrapping_matches_ruff() -> None:
    chosen = random.Random(11)
    before, after = ["if True:"], ["if True:"]
    for _ in range(2000):
        form = chosen.choice(STATEMENTS)
        statement = re.sub(r"{}", lambda _: drawn(chosen, 0, chosen.randint(0, 4)), form)
        before.append(f"    {statement}")
        after += wrap_statement(statement, 4)
        if statement.endswith(":"):
            before.append("        pass")
            after.append("        pass")
    assert sum(map(len, after)) > 200_000
    assert "\n".join(after) + "\n" == ruff("format", "-", text="\n".join(before))


def test_imports_are_pruned_and_sorted() -> None:
    text = """import sys
from .b import two, Three, ONE, four
from mine.x10 import a10, a9
from mine.x9 import PROCESS as NODE
import msgspec
import ast
from typing import Any

print(Three, ONE, two, a9, a10, NODE, msgspec, sys)
"""
    assert (
        format_module(text, ["mine"])
        == """import sys

import msgspec

from mine.x9 import PROCESS as NODE
from mine.x10 import a9, a10

from .b import ONE, Three, two

print(Three, ONE, two, a9, a10, NODE, msgspec, sys)
"""
    )
