"""The mark `output`, and the typed classes that a package gets from the marks and the inputs."""

import importlib
import re
import subprocess
import sys
import venv
from pathlib import Path

import msgspec
import pytest

from oneleader.codegen.python.module import map_python_names
from oneleader.codegen.python.package import generate_package
from oneleader.codegen.python.vendored import vendor_runtime
from oneleader.modelcheck.translation_validation.package import check_package
from oneleader.modelcheck.translation_validation.wiring import Names
from oneleader.spec.analysis.identity import spec_names
from oneleader.spec.typechecking.typecheck import load
from tests.paths import ROOT
from tests.runtime.node.application.package_support import write_package, write_spec
from tests.support.commands import run_cli

pytestmark = pytest.mark.slow

PROGRAM = """from service_elector import AsyncElection, Election
async def use(election: AsyncElection, threaded: Election) -> int:
    await election.inputs.report({"node1"}, 1, None, "busy")
    await election.inputs.flushed("1")  # wrong
    threaded.inputs.transfer(0)  # wrong
    threaded.inputs.flush(1)  # wrong
    threaded.snapshot().outputs.position = 1  # wrong
    await election.wait_for(lambda now: now.outputs.role)  # wrong
    return next(threaded.watch()).outputs.marks["node1"]
"""


def test_mark_changes_no_identity_and_silences_the_warning(tmp_path):
    marked, warnings = load(path := write_spec(tmp_path))
    path.write_text(path.read_text().replace("output ", ""))
    plain, plain_warnings = load(path)
    assert spec_names(marked)[0] == spec_names(plain)[0]
    assert len(warnings) < len(plain_warnings)


@pytest.mark.parametrize("marks", ["", "durable ", "output ", "durable output ", "output durable "])
def test_output_is_still_a_name_and_the_formatter_keeps_the_mark(tmp_path, marks):
    (path := tmp_path / "p.elect").write_text(
        f"protocol output\nprocess node:\n    {marks}output : bool = false\n"
        "input output() if output or not output:\n    output := output and true\n"
    )
    run_cli("fmt", str(path))
    assert "output : " not in path.read_text()
    (variable,) = load(path)[0].kinds[0].variables
    assert (variable.name, variable.durable, variable.output) == ("output", "durable" in marks, "output" in marks)


def test_validation_rejects_classes_that_differ_from_the_spec(tmp_path):
    protocol = load(write_spec(tmp_path))[0]
    texts = {module.name: module.text for module in generate_package(protocol)}
    names = {kind: Names(**found) for kind, found in map_python_names(protocol).items()}
    assert not list(check_package(protocol, texts, names, "oneleader.runtime"))
    for old, new in (
        ("in_term, offset)", "offset, in_term)"),
        ('self("flushed"', 'self("advance"'),
        ("def flushed", "def advance"),
        ("p: int", "p: print()"),
        ("p: int", "p: int = 1"),
        ("return await", "return"),
        ("    warm: bool\n", ""),
        ("frozen=True", "frozen=False"),
    ):
        changed = texts | {"__init__.py": texts["__init__.py"].replace(old, new, 1)}
        assert list(check_package(protocol, changed, names, "oneleader.runtime")), new


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_type_checker_knows_the_inputs_and_outputs_with_only_msgspec(tmp_path):
    modules = generate_package(load(write_spec(tmp_path))[0], ".runtime")
    for module in (*modules, *vendor_runtime(ROOT / "runtime", "service_elector")):
        (path := tmp_path / "service_elector" / module.name).parent.mkdir(parents=True, exist_ok=True)
        path.write_text(module.text)
    (tmp_path / "use.py").write_text(PROGRAM)
    venv.create(tmp_path / "env", symlinks=True)
    (next(tmp_path.glob("env/lib/*/site-packages")) / "msgspec").symlink_to(Path(msgspec.__file__).parent)
    command = [sys.executable, "-m", "mypy", "--strict", "--python-executable", tmp_path / "env/bin/python", "use.py"]
    output = subprocess.run(command, cwd=tmp_path, capture_output=True, text=True).stdout
    wrong = [f"use.py:{number}" for number, line in enumerate(PROGRAM.splitlines(), 1) if "wrong" in line]
    assert re.findall(r"(\w+\.py:\d+): error", output) == wrong, output


@pytest.mark.parametrize("kind", ["str", "testing"])
def test_process_type_keeps_its_module_whatever_its_name(kind, tmp_path, monkeypatch):
    (spec := tmp_path / "p.elect").write_text(
        f"protocol p\nprocess {kind}:\n    output last: {kind}? = none\ninput f(a: {kind}?):\n    last := a\n"
    )
    write_package(spec, tmp_path / f"named_{kind}")
    monkeypatch.syspath_prepend(tmp_path)
    assert importlib.import_module(f"named_{kind}.{kind}").PROCESS.kind == kind
