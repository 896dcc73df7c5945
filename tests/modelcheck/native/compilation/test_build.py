"""The emitted C on other processors and systems, under sanitizers, and where there is no compiler or a bad one."""

import json
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from dataclasses import replace
from pathlib import Path
from threading import Thread, main_thread

import pytest

from oneleader.cli.output.status_line import LOGGED_STATUS
from oneleader.modelcheck.analysis.dead_messages import observes_network
from oneleader.modelcheck.analysis.reductions import ALL, compute_reductions
from oneleader.modelcheck.liveness.models.model_preparation import prepare_election_model
from oneleader.modelcheck.native.bindings.shard import add_sharding
from oneleader.modelcheck.native.compilation.build import FLAGS, OPTIMISED, iter_compilers
from oneleader.modelcheck.native.compilation.build import build as build_library
from oneleader.modelcheck.native.compilation.build import load as load_library
from oneleader.modelcheck.native.generation.emit import ModelSource, emit
from oneleader.modelcheck.native.generation.emit_context import Goals
from oneleader.modelcheck.search.models import build_models
from oneleader.modelcheck.search.safety.engines import prepare_engine
from oneleader.modelcheck.search.schedule.checks import Options
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.typechecking.overrides import check_from, parse_faults, parse_network
from oneleader.spec.typechecking.typecheck import load
from tests.modelcheck.native.compilation.build_support import with_goals
from tests.modelcheck.native.generation.emit_support import CASES
from tests.paths import PYTHONPATH, ROOT
from tests.support.c_programs import run_program
from tests.support.commands import cli_environment

pytestmark = pytest.mark.slow

RAFT = ROOT / "spec" / "protocols" / "raft.elect"
ORACLE = ROOT / "tests" / "oracles" / "raft_election.elect"
DRIVER = Path(__file__).with_name("driver.c")
SMALL_LIBRARY = '__attribute__((visibility("default"))) int answer(void) { return 42; }'

needs_compiler = pytest.mark.skipif(shutil.which("cc") is None, reason="there is no C compiler")


def model(spec: Path, within: str, faults: str | None = None, network: str | None = None) -> Model:
    protocol, _ = load(spec)
    options = Options(
        network=parse_network(network, protocol, "--network") if network is not None else None,
        faults=parse_faults(faults, protocol, "--faults") if faults is not None else None,
    )
    return build_models(protocol, check_from(within, protocol, "--within"), options)[0]


def text_of(of: Model) -> str:
    return emit(of, compute_reductions(of, ALL)).text


def text_with_goals(of: Model) -> str:
    return with_goals(of).text


def text_about_elections(of: Model) -> str:
    whole = prepare_election_model(of, 1)
    return emit(whole, compute_reductions(whole, ALL), Goals(elects=True)).text


def with_partial_order(spec: Path) -> ModelSource:
    of = model(spec, "3 nodes, term <= 2")
    seen = tuple(one for one in of.protocol.properties if not observes_network((one,)))
    of = replace(of, protocol=replace(of.protocol, properties=seen))
    return emit(of, replace(compute_reductions(of, ALL), partial_order=True))


def every_text() -> Iterator[tuple[str, str]]:
    yield "reduced, in parts", add_sharding(with_partial_order(RAFT)).text
    for name, of in every_feature():
        yield name, text_of(of)
        yield f"{name}, with goals", text_with_goals(of)
        if of.protocol.leader is not None:
            yield f"{name}, elections", text_about_elections(of)


def every_feature() -> Iterator[tuple[str, Model]]:
    yield "raft", model(RAFT, "3 nodes, term <= 1", "crash, disk loss up to 1, partition up to 1")
    yield "raft over bags", model(RAFT, "3 nodes, term <= 1, channel <= 1", "restart", "loss, reordering")
    yield from ((name, CASES[name]) for name in ("lock", "maps", "ordered link", "failing", "ring"))


# Other processors and systems -----------------------------------------------------------------------------------------


@pytest.mark.external("zig")
@pytest.mark.parametrize(
    "target",
    ["x86_64-linux-gnu", "aarch64-linux-gnu", "aarch64-linux-musl", "aarch64-macos", "x86_64-macos"],
)
def test_model_cross_compiles_without_warnings(target: str, tmp_path: Path) -> None:
    warnings = ("-Wall", "-Wextra", "-Werror", "-Wno-unused-function", "-Wno-parentheses-equality")
    flags = [OPTIMISED, *(flag for flag in FLAGS if flag != "-w")]
    for number, (name, text) in enumerate(every_text()):
        source = tmp_path / f"{number}.c"
        source.write_text(text, encoding="utf-8")
        done = subprocess.run(
            [
                sys.executable,
                "-m",
                "ziglang",
                "cc",
                "-target",
                target,
                *flags,
                *warnings,
                "-o",
                "model.so",
                source.name,
            ],
            cwd=tmp_path,
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == 0, f"{name}: {done.stderr}"
    magic = (tmp_path / "model.so").read_bytes()[:4]
    assert magic == (b"\xcf\xfa\xed\xfe" if target.endswith("macos") else b"\x7fELF")


ATTACH = """
void engine_attach(const struct model_code *code);
const struct engine_code *engine_code(void);
__attribute__((constructor)) static void attach(void)
{
    model_code_bind(engine_code());
    engine_attach(model_code_init());
}
"""


# Sanitizers -----------------------------------------------------------------------------------------------------------


@needs_compiler
@pytest.mark.parametrize("sanitizer", ["address,undefined", "thread"])
def test_safety_search_passes_sanitizers(sanitizer: str) -> None:
    reduced = with_partial_order(RAFT.with_name("raft_log.elect"))
    for name, text in (("reduced", reduced.text), *((name, text_of(of)) for name, of in every_feature())):
        result = run_program([text + DRIVER.read_text(encoding="utf-8")], sanitizer, [["1"], ["2"], ["4"]])
        assert len(set(result.digests)) == 1, f"{name}: what is found depends on the threads"


@needs_compiler
def test_liveness_and_election_searches_pass_sanitizers() -> None:
    main = DRIVER.with_name("driver_future.c").read_text(encoding="utf-8")
    for name, of in every_feature():
        if name == "failing":
            continue
        for text in (text_with_goals(of), *([text_about_elections(of)] if of.protocol.leader is not None else [])):
            assert run_program([text + main], "address,undefined", [[]]).searches == 4, name


@needs_compiler
@pytest.mark.parametrize(
    ("sanitizer", "driver"),
    [("address,undefined", "driver.c"), ("thread", "driver.c"), ("address,undefined", "driver_future.c")],
)
def test_separate_engine_passes_sanitizers_and_matches_single_unit(sanitizer: str, driver: str) -> None:
    main = DRIVER.with_name(driver).read_text(encoding="utf-8")
    for of in (model(RAFT, "3 nodes, term <= 2"), CASES["lock"]):
        program = (emit(of, compute_reductions(of, ALL)) if driver == "driver.c" else with_goals(of)).program
        expected = run_program([program.text + main], None, [["2"]])
        assert run_program([program.model_unit + ATTACH, program.engine_unit + main], sanitizer, [["2"]]) == expected


# No compiler, and bad ones --------------------------------------------------------------------------------------------


STAGE_TABLE = re.compile(r"^Stage +Model +Result +CPU s\n(.+ \d+\.\d\n)+\n", re.MULTILINE)


def run(cache: Path, *arguments: str, zig: bool = False, **changes: str) -> subprocess.CompletedProcess[str]:
    """`oneleader check` of the oracle with a cache of its own, and without ziglang unless it is wanted."""
    hidden = "" if zig else "sys.modules['ziglang'] = None; "
    program = f"import sys; {hidden}from oneleader.__main__ import main; main()"
    environment = {name: value for name, value in os.environ.items() if name not in {"CC", "ONELEADER_CC"}}
    done = subprocess.run(
        [
            sys.executable,
            "-c",
            program,
            "check",
            str(ORACLE),
            "--within",
            "3 nodes, term <= 1",
            "--verbose",
            *arguments,
        ],
        env={**environment, "PYTHONPATH": PYTHONPATH, "ONELEADER_CACHE": str(cache), **changes},
        cwd=ROOT,
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert "Traceback" not in done.stderr
    done.stderr = STAGE_TABLE.sub("", LOGGED_STATUS.sub("", done.stderr))
    return done


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_missing_compiler_falls_back_to_python_engine(tmp_path: Path) -> None:
    done = run(tmp_path / "cache", "--json", PATH=str(tmp_path))
    assert done.stderr.startswith("oneleader: using the slower Python engine: no C compiler was found. ")
    assert done.stderr.endswith("pip install ziglang\n")
    found = json.loads(done.stdout)["explorations"][0]
    assert found["engine"] == "python"
    if shutil.which("cc") is not None:
        native = json.loads(run(tmp_path / "cache", "--json", "--without", "symmetry").stdout)["explorations"][0]
        assert native["engine"] == "native"
        assert (native["answer"], native["search"]["depth"]) == (found["answer"], found["search"]["depth"])


@pytest.mark.exhaustive(reason="the gate has a smaller test of the same behavior")
def test_python_fallback_finds_equally_short_trace(tmp_path: Path) -> None:
    broken = tmp_path / "broken.elect"
    text = ORACLE.read_text(encoding="utf-8")
    broken.write_text(text.replace("durable voted_for", "voted_for"), encoding="utf-8")
    lengths = set()
    for path in {str(tmp_path), os.environ["PATH"]}:
        program = "import sys; sys.modules['ziglang'] = None; from oneleader.__main__ import main; main()"
        done = subprocess.run(
            [sys.executable, "-c", program, "check", str(broken), "--check", "quick", "--json"],
            env={**os.environ, "PYTHONPATH": PYTHONPATH, "ONELEADER_CACHE": str(tmp_path / "cache"), "PATH": path},
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=120,
            check=False,
        )
        assert done.returncode == 1
        verdict = json.loads(done.stdout)
        lengths.add((verdict["answer"], verdict["reason"]))
    assert len(lengths) == 1


def test_the_native_engine_cannot_be_forced_without_a_compiler(tmp_path: Path) -> None:
    done = run(tmp_path / "cache", "--engine", "native", PATH=str(tmp_path))
    assert (done.returncode, done.stdout) == (2, "")
    assert done.stderr == "oneleader: no C compiler was found\n"


def test_bundled_compiler_runs_without_its_sanitizer(monkeypatch):
    for variable in ("CC", "ONELEADER_CC"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setattr("importlib.util.find_spec", lambda _: object())
    (zig,) = (command for command in iter_compilers() if "ziglang" in command)
    assert "-fno-sanitize=undefined" in zig


@pytest.mark.parametrize(("setting", "program"), [("nocc -m64", "nocc"), ('gcc "', 'gcc "')])
def test_missing_configured_compiler_is_reported(setting, program, monkeypatch):
    monkeypatch.setenv("ONELEADER_CC", setting)
    said = f"ONELEADER_CC is set to `{program}`, but that program was not found"
    (remark,) = prepare_engine(model(ORACLE, "3 nodes, term <= 1"), Options()).remarks
    assert remark.startswith(f"using the slower Python engine: {said}. By default it skips ")
    assert "set ONELEADER_CC to a working C compiler" in remark
    assert "pip install ziglang" in remark


@pytest.mark.skipif(shutil.which("false") is None, reason="there is no `false`")
def test_failing_compiler_falls_back_to_python_engine(tmp_path: Path) -> None:
    done = run(tmp_path / "cache", CC="false")
    assert done.stderr.startswith("oneleader: using the slower Python engine: the C compiler ")
    assert "; set CC to a working C compiler" in done.stderr
    assert done.stderr.count("\n") == 1
    assert "engine: python" in done.stdout


def test_unloadable_library_falls_back_to_python_engine(tmp_path: Path) -> None:
    compiler = tmp_path / "cc"
    compiler.write_text('#!/bin/sh\nwhile [ "$1" != -o ]; do shift; done\necho rubbish > "$2"\n', encoding="utf-8")
    compiler.chmod(0o755)
    done = run(tmp_path / "cache", CC=str(compiler))
    assert "the compiled model cannot be loaded" in done.stderr
    assert "engine: python" in done.stdout


@needs_compiler
def test_next_compiler_is_tried_after_failure(tmp_path: Path, monkeypatch) -> None:
    tools = tmp_path / "tools"
    tools.mkdir()
    (tools / "cc").write_text("#!/bin/sh\necho 'fatal error: stdint.h' >&2; exit 1\n", encoding="utf-8")
    (tools / "cc").chmod(0o755)
    (tools / "gcc").symlink_to(str(shutil.which("cc")))
    for variable in ("CC", "ONELEADER_CC"):
        monkeypatch.delenv(variable, raising=False)
    monkeypatch.setenv("PATH", str(tools), prepend=os.pathsep)
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))
    assert load_library(build_library(SMALL_LIBRARY)).answer() == 42


@pytest.mark.exhaustive(reason="a failure only loses or delays a verdict")
@needs_compiler
def test_unwritable_cache_falls_back_to_temp_directory(tmp_path: Path) -> None:
    occupied = tmp_path / "occupied"
    occupied.write_text("a file where a folder should be", encoding="utf-8")
    scratch = tmp_path / "scratch"
    scratch.mkdir()
    done = run(occupied, TMPDIR=str(scratch))
    assert done.stderr == ""
    assert "engine: native" in done.stdout
    assert list(scratch.iterdir()) == []


@needs_compiler
@pytest.mark.parametrize("damage", ["cut short", "empty", "changed"])
def test_a_damaged_library_is_built_again(damage: str, tmp_path: Path, monkeypatch) -> None:
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path))
    library = build_library(SMALL_LIBRARY)
    whole = library.read_bytes()
    changed = {"cut short": whole[: len(whole) // 3], "empty": b"", "changed": whole[:-1] + bytes([whole[-1] ^ 1])}
    library.write_bytes(changed[damage])
    repaired = build_library(SMALL_LIBRARY)
    assert list(tmp_path.iterdir()) == [repaired]
    assert repaired.read_bytes() != changed[damage]
    assert load_library(repaired).answer() == 42


@needs_compiler
def test_concurrent_builds_of_same_library_succeed(tmp_path: Path) -> None:
    program = (
        "from oneleader.modelcheck.native.compilation.build import Target, build_target, load\n"
        "input('ready\\n')\n"
        f"print(load(build_target(Target({SMALL_LIBRARY!r}, '-O0'))).answer())"
    )
    environment = cli_environment(ONELEADER_CACHE=str(tmp_path))
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE, "bufsize": 0}
    running = [subprocess.Popen([sys.executable, "-c", program], env=environment, **pipes) for _ in range(4)]
    assert [process.stdout.readline() for process in running] == [b"ready\n"] * 4
    for process in running:
        process.stdin.write(b"\n")
    assert [process.communicate()[0] for process in running] == [b"42\n"] * 4
    assert {path.suffix for path in tmp_path.iterdir()} == {".so"}


def test_interrupt_kills_the_compilers_subprocesses(tmp_path, monkeypatch):
    compiler = tmp_path / "cc"
    compiler.write_text(f"#!/bin/sh\nsleep 1000 > {tmp_path}/pipe &\nwait\n")
    compiler.chmod(0o755)
    os.mkfifo(tmp_path / "pipe")
    monkeypatch.setenv("ONELEADER_CC", str(compiler))
    monkeypatch.setenv("ONELEADER_CACHE", str(tmp_path / "cache"))

    def interrupt_once_started():
        with (tmp_path / "pipe").open() as pipe:
            signal.pthread_kill(main_thread().ident, signal.SIGINT)
            pipe.read()  # this returns when the subprocess has exited

    watcher = Thread(target=interrupt_once_started, daemon=True)
    watcher.start()
    with pytest.raises(KeyboardInterrupt):
        build_library("int unused;")
    watcher.join(120)
    assert not watcher.is_alive()
