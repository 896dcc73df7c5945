"""The public Python API returns what the commands print, raises instead of exiting, and is documented."""

import inspect
import json
import multiprocessing
import pickle
import re
import shutil
import subprocess
import sys
from annotationlib import Format

import pytest

from oneleader import api
from oneleader.spec.builtin import list_builtin_specs
from tests.paths import ROOT
from tests.released.places import DEBF372C
from tests.released.today import answer

pytestmark = pytest.mark.slow

ELDEST = DEBF372C / "eldest.elect"
REFERENCE = (ROOT / "docs" / "reference" / "python-api.md").read_text(encoding="utf-8")
MEASURED = re.compile(r'"(\w*seconds|\w*bytes)": [0-9.e-]+')


@pytest.fixture(autouse=True)
def nothing_is_printed(capsys):
    yield
    assert capsys.readouterr() == ("", "")


def without_measurements(value):
    return MEASURED.sub("", json.dumps(value))


def python_example(page):
    return re.search(r"```python\n(.*?)```", (ROOT / "docs" / page).read_text(encoding="utf-8"), re.DOTALL)[1]


@pytest.mark.parametrize("name", api.__all__)
def test_public_name_is_documented(name):
    value = getattr(api, name)
    assert inspect.getdoc(value)
    assert f"`{name}" in REFERENCE
    if inspect.isfunction(value):
        parameters = list(inspect.signature(value, annotation_format=Format.STRING).parameters)
        assert all(f"    {parameter}: " in inspect.getdoc(value) for parameter in parameters)
        internal = re.findall(r"(\w+): .* Only the command line uses this", inspect.getdoc(value))
        public = [parameter for parameter in parameters if parameter not in internal]
        assert re.search(rf"`{name}\((.*?)\)`", REFERENCE)[1].replace("*, ", "").split(", ") == public


def test_reference_example_runs():
    exec(python_example("reference/python-api.md"), {})


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_pytest_example_passes(tmp_path):
    (tmp_path / "specs").mkdir()
    shutil.copy(list_builtin_specs()["raft"], tmp_path / "specs" / "election.elect")
    (tmp_path / "specs" / "bugs").mkdir()
    shutil.copy(DEBF372C / "safety.json", tmp_path / "specs" / "bugs")
    examples = re.findall(r"```python\n(.*?)```", (ROOT / "docs/how-to/ci.md").read_text(encoding="utf-8"), re.DOTALL)
    (tmp_path / "test_specs.py").write_text("\n".join(examples), encoding="utf-8")
    run = subprocess.run([sys.executable, "-m", "pytest"], cwd=tmp_path, capture_output=True, text=True, check=False)
    assert "4 passed" in run.stdout, run.stdout


@pytest.mark.exhaustive_cases("prove")
@pytest.mark.parametrize(
    ("call", "command"),
    [
        (lambda spec: api.check(spec), "check {}"),
        (lambda spec: api.prove(spec, sizes=[2, "any"]), "prove {} --sizes 2,any"),
    ],
    ids=["check", "prove"],
)
def test_api_json_matches_cli_json(call, command):
    result = call(api.load(ELDEST))
    status, output = answer(f"{command.format(ELDEST)} --json")
    assert (result.exit_status, bool(result)) == (status, True)
    assert without_measurements(result.to_json()) == without_measurements(json.loads(output))
    assert result.answer in result.to_text().splitlines()[-1]


def test_violation_is_false_and_has_a_replayable_counterexample(tmp_path):
    result = api.check(api.load("vote_forgotten"))
    assert (bool(result), result.exit_status) == (False, 1)
    assert result.counterexample.to_text() in result.to_text()
    (tmp_path / "trace.json").write_text(json.dumps(result.counterexample.to_json()))
    assert answer("replay", "vote_forgotten", str(tmp_path / "trace.json"))[0] == 0


def test_unknown_result_is_falsy():
    result = api.check(api.load("raft"), within="9 nodes, term <= 9", seconds=0.05)
    assert (bool(result), result.answer, result.counterexample) == (False, "unknown", None)
    assert "one_leader_per_token" in result.not_decided


def test_ctrl_c_propagates(monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr("oneleader.modelcheck.search.safety.exploration.prepare_engine", interrupt)
    with pytest.raises(KeyboardInterrupt):
        api.check(api.load(ELDEST))


def test_certificate_round_trip(tmp_path):
    eldest = api.load(ELDEST)
    proof = api.prove(eldest, sizes=[2])
    assert api.parse(eldest.source.text + "\n" + proof.invariant).name == "eldest"
    proof.write_certificate(tmp_path / "certificate")
    assert api.recheck(tmp_path / "certificate", eldest).answer == "holds"
    other = api.recheck(tmp_path / "certificate", api.load("raft"))
    assert (bool(other), bool(other.problems), other.to_json()["exit_status"]) == (False, True, 1)


def test_violated_spec_has_no_certificate(tmp_path):
    result = api.prove(api.load("vote_forgotten"), sizes=[3])
    assert result.counterexample.violated_property == "one_leader_per_token"
    with pytest.raises(api.InputError):
        result.write_certificate(tmp_path / "certificate")


def test_compare_returns_each_size():
    result = api.compare(api.load("raft"), nodes=[2], bounds="term <= 1", trials=2, samples=2, jobs=1)
    assert result.answer == "complete"
    assert len(result.to_json()["sizes"]) == 1


def test_generate_writes_a_package(tmp_path):
    result = api.generate(api.load(ELDEST), tmp_path / "elector", runtime_from="oneleader.runtime")
    assert sorted(result.to_json()["files"]) == sorted(path.name for path in result.directory.iterdir())


def test_export_returns_files():
    assert list(api.export(api.load("raft"), "tla").to_json()["files"]) == ["raft.tla", "raft.cfg"]


def test_parse_reports_errors_and_warnings():
    with pytest.raises(api.SpecError) as raised:
        api.parse("protocol p\nprocess node:\n    x: bool = maybe\n")
    assert [(diagnostic.is_error, diagnostic.span.line) for diagnostic in raised.value.diagnostics] == [(True, 3)]
    warnings = []
    api.parse(ELDEST.read_text(encoding="utf-8") + "\nmessage unused()\n", on_warning=warnings.append)
    assert [warning.code for warning in warnings] == ["W0602"]


@pytest.mark.parametrize(
    ("call", "argument"),
    [
        (lambda spec: api.load("no_such_spec"), None),
        (lambda spec: api.check(spec, checks=["nowhere"]), "checks"),
        (lambda spec: api.check("raft"), "protocol"),
        (lambda spec: api.check(spec, faults=["crash"]), "faults"),
        (lambda spec: api.check(spec, seconds="2m"), "seconds"),
        (lambda spec: api.prove(spec, sizes=["3"]), "sizes"),
        (lambda spec: api.generate(spec, "elector", runtime_from="not a module"), "runtime_from"),
        (lambda spec: api.check(spec, properties=["nothing"]), "properties"),
        (lambda spec: api.check(spec, seconds=0), "seconds"),
        (lambda spec: api.prove(spec, sizes=3), "sizes"),
        (lambda spec: api.prove(spec, sizes=[0]), "sizes"),
        (lambda spec: api.prove(spec, sizes=[]), "sizes"),
        (lambda spec: api.recheck(ROOT / "docs"), None),
        (lambda spec: api.compare(spec, nodes=[1]), "nodes"),
        (lambda spec: api.compare(spec, delay="soon"), "delay"),
        (lambda spec: api.generate(spec, ROOT / "docs"), "out"),
        (lambda spec: api.export(spec, "cobol"), "to"),
    ],
)
def test_invalid_argument_raises_input_error(call, argument):
    with pytest.raises(api.InputError) as raised:
        call(api.load("raft"))
    assert raised.value.argument == argument


@pytest.mark.parametrize("sizes", [3, "3,5"])
@pytest.mark.parametrize(("function", "argument"), [(api.prove, "sizes"), (api.compare, "nodes")])
def test_sizes_that_are_not_a_list_are_rejected_with_an_example(function, argument, sizes):
    with pytest.raises(api.InputError, match=re.escape("[3, 5]")) as raised:
        function(api.load("raft"), **{argument: sizes})
    assert raised.value.argument == argument


def test_load_refers_the_text_of_a_spec_to_parse():
    with pytest.raises(api.InputError, match="`parse`"):
        api.load(ELDEST.read_text(encoding="utf-8"))


def test_spec_error_includes_the_suggested_fix():
    with pytest.raises(api.SpecError) as raised:
        api.check(api.load("raft"), within="3 nodes")
    (diagnostic,) = raised.value.diagnostics
    assert diagnostic.help
    assert diagnostic.help in str(raised.value)


def test_spec_error_names_its_location_and_survives_pickling():
    with pytest.raises(api.SpecError, match=r"^my\.elect:2:1: E0101 ") as raised:
        api.parse("protocol x\nfoo bar\n", "my.elect")
    assert pickle.loads(pickle.dumps(raised.value)).diagnostics == raised.value.diagnostics


def test_violation_without_a_counterexample_has_a_reason():
    result = api.check(api.parse("protocol p\nprocess node:\n    x: bool = false\nreachable r: x\ncheck c: 1 node\n"))
    assert (result.answer, result.counterexample) == ("violated", None)
    assert result.reason == result.to_json()["reason"]


def test_prove_in_a_daemonic_process_raises_a_clear_error(monkeypatch):
    monkeypatch.setattr(multiprocessing.current_process(), "daemon", True)
    with pytest.raises(api.OneleaderError, match="ProcessPoolExecutor"):
        api.prove(api.load("raft"))
