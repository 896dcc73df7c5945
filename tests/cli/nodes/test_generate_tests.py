"""`--with-tests` as a person uses it, and the tests as whoever receives them runs them."""

import ast
import os
import shutil
import subprocess
import sys
from functools import partial
from pathlib import Path

import pytest
from click.exceptions import Exit

from oneleader.api.scoping import make_unchecked_scope
from oneleader.api.vetting import Vetting
from oneleader.cli.nodes import preflight
from oneleader.cli.output import file_sets
from oneleader.cli.output.console import write
from oneleader.outputs import kinds
from tests.paths import ROOT
from tests.support.commands import Result, run_cli, run_cli_process

pytestmark = pytest.mark.slow

RAFT = "spec/protocols/raft.elect"
OTHERS = sorted(path.stem for path in ROOT.glob("spec/protocols/*.elect") if path.stem != "raft")
REQUESTS = {
    "etcd_raft": {"win_pre_vote", "win"},
    "hashicorp_raft": {"win"},
    "hosted_lock": {"run"},
    "job_claim": {"finish", "expire", "remove_claim", "remove_later_claim", "claim_other_slot"},
    "lock_service": {"want_lock"},
    "members": {"stand"},
    "nats_raft": {"win"},
    "ring": {"call_election"},
}
"""The actions and inputs about which `generate` warns, because a node does not run them by itself."""
VOTE_BY_DATA = {"raft_log"}
"""The specs whose votes depend on data that an operator must restore after a lost disk."""
FILES = {"conftest.py", "steps.ndjson", *(f"test_elected_{of}.py" for of in ("steps", "values", "runs"))}
DONE, BAD_INPUT = 0, 2
PASSED, FAILED, MISUSED = 0, 1, 4
"""What pytest says."""


def generate(*arguments: str, spec: str = RAFT, seed: str | None = None) -> Result:
    """Run `generate`, in a new interpreter if `seed` sets the hash seed."""
    run = run_cli if seed is None else partial(run_cli_process, env={"PYTHONHASHSEED": seed})
    return run("generate", spec, "--quiet", *arguments, cwd=ROOT)


def pytest_on(folder: Path, *arguments: str) -> subprocess.CompletedProcess[str]:
    """The tests of a folder, run as by somebody who knows nothing of this project; what is in `site` is installed."""
    environment = {name: value for name, value in os.environ.items() if not name.startswith(("PYTHONPATH", "PYTEST"))}
    command = [sys.executable, "-m", "pytest", "-q", "-x", "-p", "no:cacheprovider", "--hypothesis-seed=1", *arguments]
    return subprocess.run(
        [*command, str(folder)],
        cwd=folder.parent,
        env={**environment, "PYTHONPATH": str(folder.parent / "site")},
        capture_output=True,
        text=True,
        timeout=240,
        check=False,
    )


def names(folder: Path) -> set[str]:
    return {path.name for path in folder.iterdir()}


@pytest.fixture(scope="module")
def raft(tmp_path_factory: pytest.TempPathFactory) -> Path:
    """A folder with a package of Raft's election, and its tests. It is not to be changed."""
    folder = tmp_path_factory.mktemp("raft")
    done = generate("--out", str(folder / "elected"), "--with-tests", str(folder / "tests"))
    assert (done.returncode, done.stdout, done.stderr) == (DONE, "", "")
    return folder


@pytest.fixture
def copy(raft: Path, tmp_path: Path) -> Path:
    """As `raft`, to be changed."""
    return Path(shutil.copytree(raft, tmp_path / "copy", ignore=shutil.ignore_patterns("__pycache__", ".hypothesis")))


def change(folder: Path, before: str, after: str) -> None:
    """Changes one place of the emitted steps."""
    path = folder / "elected/node.py"
    text = path.read_text(encoding="utf-8")
    assert text.count(before) == 1
    path.write_text(text.replace(before, after), encoding="utf-8")


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_generated_tests_pass_for_raft(raft: Path) -> None:
    assert names(raft / "tests") >= FILES
    ran = pytest_on(raft / "tests")
    assert ran.returncode == PASSED, ran.stdout
    assert "passed" in ran.stdout


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
@pytest.mark.parametrize("name", OTHERS)
def test_generated_tests_pass_for_each_protocol(name: str, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    # `test_known_specs.py` says which specs are refused. The search for a violation does not affect these files.
    monkeypatch.setattr(preflight, "vet", lambda protocol, *_, **__: Vetting(is_safe=True))
    monkeypatch.setattr(preflight, "establish_scope", lambda protocol, *_: make_unchecked_scope(protocol))
    spec = f"spec/protocols/{name}.elect"
    done = generate("--out", str(tmp_path / "elected"), "--with-tests", str(tmp_path / "tests"), spec=spec)
    assert done.returncode == DONE
    warnings = [line for line in done.stderr.splitlines() if "may keep acting as leader" not in line]
    requests = [line for line in warnings if "`ask`" in line]
    confirmations = [line for line in warnings if "`confirm-restored`" in line]
    # A search that times out also names the requests that it could not rule out.
    undecided = [line for line in warnings if name in REQUESTS and f"`oneleader check {spec}`" in line]
    assert set(warnings) == {*requests, *confirmations, *undecided}, done.stderr
    assert (bool(requests), bool(confirmations)) == (name in REQUESTS, name in VOTE_BY_DATA), done.stderr
    assert all(f"`{request}`" in done.stderr for request in REQUESTS.get(name, ())), done.stderr
    assert (names(tmp_path), names(tmp_path / "tests")) == ({"elected", "tests"}, FILES)
    ran = pytest_on(tmp_path / "tests")
    assert ran.returncode == PASSED, ran.stdout


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_generated_tests_import_only_allowed_modules(raft: Path) -> None:
    allowed = {"msgspec", "pytest", "hypothesis", "elected", *sys.stdlib_module_names}
    for path in (raft / "tests").glob("*.py"):
        for node in ast.walk(ast.parse(path.read_text(encoding="utf-8"))):
            if isinstance(node, ast.Import):
                assert {alias.name.split(".")[0] for alias in node.names} <= allowed
            elif isinstance(node, ast.ImportFrom):
                assert (node.module or "").split(".")[0] in allowed


@pytest.mark.exhaustive_cases(
    "runs-return 2 * len(s) > len(now.everyone-return 9 * len(s) > len(now.everyone-TwoLeaders",
    "steps-if t < now.term:-if t <= now.term:-steps.ndjson:",
    "values-        voted_for=state.voted_for,\\n    )-    )-voted_for",
    'values-    durable=(\\n        "term",\\n-    durable=(\\n-DURABLE',
)
@pytest.mark.parametrize(
    ("file", "before", "after", "said"),
    [
        ("steps", "if t < now.term:", "if t <= now.term:", "steps.ndjson:"),
        ("steps", "now.voted_for = candidate\n", "pass\n", "steps.ndjson:"),
        ("values", '    durable=(\n        "term",\n', "    durable=(\n", "DURABLE"),
        ("values", "        voted_for=state.voted_for,\n    )", "    )", "voted_for"),
        ("runs", "return 2 * len(s) > len(now.everyone", "return 9 * len(s) > len(now.everyone", "TwoLeaders"),
    ],
)
def test_generated_tests_detect_mutated_package(copy: Path, file: str, before: str, after: str, said: str) -> None:
    change(copy, before, after)
    for path in (copy / "tests").glob("test_*.py"):  # no smaller example is waited for, and luck is not needed
        text = path.read_text(encoding="utf-8").replace("deadline=None", "deadline=None, phases=[Phase.generate]")
        text = text.replace("max_examples=100)", "max_examples=2000)")
        path.write_text(text.replace("import HealthCheck", "import HealthCheck, Phase"), encoding="utf-8")
    ran = pytest_on(copy / "tests", "-k", f"test_elected_{file}")
    assert ran.returncode == FAILED
    assert said in ran.stdout


def test_generated_tests_report_missing_package(copy: Path) -> None:
    (copy / "elected").rename(copy / "elsewhere")
    ran = pytest_on(copy / "tests")
    assert ran.returncode == MISUSED
    assert "No module named 'elected'" in ran.stderr
    assert f"was expected in {copy}" in ran.stderr
    assert "Traceback" not in ran.stderr


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_generated_tests_fall_back_to_installed_package(copy: Path) -> None:
    (copy / "site").mkdir()
    (copy / "elected").rename(copy / "site/elected")
    assert pytest_on(copy / "tests", "-k", "steps").returncode == PASSED


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_generated_tests_detect_spec_hash_mismatch(copy: Path) -> None:
    path = copy / "elected/messages.py"
    path.write_text(path.read_text(encoding="utf-8").replace('SPEC_SHA256 = "', 'SPEC_SHA256 = "0'), encoding="utf-8")
    ran = pytest_on(copy / "tests", "-k", "steps")
    assert ran.returncode == FAILED
    assert "generate the package and its tests again together" in ran.stdout


@pytest.mark.exhaustive(reason="it tests packaging, an example or a tool for testing")
def test_generated_tests_work_with_external_runtime_and_other_directory(tmp_path: Path) -> None:
    out, folder = tmp_path / "lib/elected", tmp_path / "a/tests"
    out.parent.mkdir()
    folder.parent.mkdir()
    done = generate("--out", str(out), "--with-tests", str(folder), "--runtime-from", "common.runtime")
    assert (done.returncode, done.stderr) == (DONE, "")
    for path in (ROOT / "runtime").rglob("*.py"):
        target = tmp_path / "lib/common/runtime" / path.relative_to(ROOT / "runtime")
        target.parent.mkdir(parents=True, exist_ok=True)
        text = path.read_text(encoding="utf-8").replace("from runtime", "from common.runtime")
        target.write_text(text, encoding="utf-8")
    ran = pytest_on(folder, "-k", "steps or messages_survive")
    assert ran.returncode == PASSED, ran.stdout + ran.stderr


def test_with_tests_does_not_overwrite_user_files(tmp_path: Path) -> None:
    mine = tmp_path / "tests/conftest.py"
    mine.parent.mkdir()
    mine.write_text("mine = True\n", encoding="utf-8")
    done = generate("--out", str(tmp_path / "elected"), "--with-tests", str(mine.parent))
    assert done.returncode == BAD_INPUT
    assert "conftest.py already exists" in done.stderr
    assert names(tmp_path) == {"tests"}
    assert (names(mine.parent), mine.read_text(encoding="utf-8")) == ({"conftest.py"}, "mine = True\n")


def test_regenerating_replaces_generated_tests_and_keeps_user_files(raft: Path, copy: Path) -> None:
    folder = copy / "tests"
    (folder / "test_mine.py").write_text("", encoding="utf-8")
    for name in FILES:
        write(folder / name, (folder / name).read_bytes()[:600], kinds.TESTS)
    done = generate("--out", str(copy / "elected"), "--with-tests", str(folder), seed="7")
    assert (done.returncode, done.stderr) == (DONE, "")
    assert names(folder) == FILES | {"test_mine.py"}
    for name in FILES:
        assert (folder / name).read_bytes() == (raft / "tests" / name).read_bytes()


@pytest.mark.parametrize(
    ("out", "folder", "said"),
    [
        ("elected", "elected", "choose a path outside"),
        ("elected", "elected/tests", "choose a path outside"),
        ("elected", "no/folder", "cannot be created"),
        ("pytest", "tests", "package name `pytest` clashes"),
    ],
)
def test_with_tests_rejects_invalid_directory(out: str, folder: str, said: str, tmp_path: Path) -> None:
    done = generate("--out", str(tmp_path / out), "--with-tests", str(tmp_path / folder))
    assert done.returncode == BAD_INPUT
    assert "--with-tests: " in done.stderr
    assert said in done.stderr
    assert names(tmp_path) == set()


def test_with_tests_rejects_spec_without_check(tmp_path: Path) -> None:
    spec = tmp_path / "p.elect"
    spec.write_text("protocol p\nprocess node:\n    b: bool = false\non start:\n    b := true\n", encoding="utf-8")
    done = generate("--out", str(tmp_path / "elected"), "--with-tests", str(tmp_path / "tests"), spec=str(spec))
    assert done.returncode == BAD_INPUT
    assert "no `check`" in done.stderr
    assert names(tmp_path) == {"p.elect"}


def test_failed_write_rolls_back_all_files(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    old, new, last = tmp_path / "old.py", tmp_path / "new.py", tmp_path / "last.py"
    write(old, "before", kinds.TESTS)
    before = old.read_bytes()

    def failing(path: Path, text: str, kind: kinds.Kind) -> None:
        if path == last:
            raise Exit(BAD_INPUT)
        write(path, text, kind)

    monkeypatch.setattr(file_sets, "write", failing)
    with pytest.raises(Exit):
        file_sets.write_all({old: "after", new: "after", last: "after"}, kinds.TESTS)
    assert names(tmp_path) == {"old.py"}
    assert old.read_bytes() == before
