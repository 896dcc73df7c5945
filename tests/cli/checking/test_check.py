"""`oneleader check` as people and scripts run it: what it prints, and the status that it ends with."""

import json
import shutil
import signal
import subprocess
import time
from functools import partial
from pathlib import Path

import pytest

from tests.cli.checking.check_support import LARGE, RAFT
from tests.compiler import needs_compiler
from tests.paths import ROOT
from tests.support.commands import BAD_INPUT, HOLDS, UNKNOWN, VIOLATED, cli_command, cli_environment, run_cli

pytestmark = pytest.mark.slow

run = partial(run_cli, "check", cwd=ROOT)


@pytest.fixture
def forgetful(tmp_path: Path) -> str:
    """Raft whose nodes forget their votes when they restart."""
    text = (ROOT / RAFT).read_text(encoding="utf-8")
    assert text.count("durable voted_for") == 1
    broken = tmp_path / "forgetful.elect"
    broken.write_text(text.replace("durable voted_for", "voted_for"), encoding="utf-8")
    return str(broken)


# Verdicts -------------------------------------------------------------------------------------------------------------


def test_check_reports_holds_within_bounds() -> None:
    done = run(RAFT, "--check", "quick", "--verbose")
    assert done.returncode == HOLDS
    assert done.stdout.startswith("raft: holds within bounds (check quick; spec ")
    assert "the bound term <= 2 was reached" in done.stdout
    assert done.stderr.startswith("Stage ") and "oneleader:" not in done.stderr


def test_random_walks_report_unknown_or_violation(forgetful: str) -> None:
    asked = "--within", "3 nodes, term <= 2", "--sample"
    done = run(RAFT, *asked, "--walks", "70", "--verbose")
    assert done.returncode == UNKNOWN
    assert "no violation found in 70 random walks" in done.stdout
    assert "holds within bounds\n    every" not in done.stdout
    done = run(forgetful, *asked, "--json")
    assert done.returncode == VIOLATED
    verdict = json.loads(done.stdout)
    assert verdict["explorations"][0]["search"]["sampled"]["seed"] == 1
    assert verdict["explorations"][0]["trace"]["shows"]["property"] == "leader_holds_quorum"


def test_search_resumes_from_checkpoint(tmp_path: Path) -> None:
    asked = "--within", "3 nodes, term <= 2", "--property", "one_leader_per_token", "--resume", str(tmp_path / "kept")
    assert run(RAFT, *asked, "--depth", "6").returncode == UNKNOWN
    done = run("prevote", *asked)
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")
    assert "belongs to another spec" in done.stderr
    done = run(RAFT, *asked, "--verbose")
    assert done.returncode == HOLDS
    assert "resumed from depth 6" in done.stdout
    assert "552 states" in done.stdout
    assert not (tmp_path / "kept").exists()


@needs_compiler
def test_reduced_search_resumes_from_checkpoint(tmp_path: Path) -> None:
    asked = RAFT, "--within", "4 nodes, term <= 3", "-p", "one_leader_per_token", "--reduce-after", "5", "--json"
    kept = (*asked, "--resume", str(tmp_path / "kept"))
    assert run(*kept, "--memory", "4M", "--threads", "1").returncode == UNKNOWN
    done, whole = (json.loads(run(*one).stdout)["explorations"][0] for one in (kept, asked))
    assert any("resumed from depth" in remark for remark in done["remarks"])
    assert (done["answer"], done["search"]["levels"]) == (whole["answer"], whole["search"]["levels"])
    assert "partial order" in done["reductions"]


def test_check_with_other_options_preserves_checkpoint(tmp_path: Path) -> None:
    asked = RAFT, "-p", "one_leader_per_token", "--resume", str(tmp_path / "kept"), "--within"
    assert run(*asked, "3 nodes, term <= 2", "--depth", "6").returncode == UNKNOWN
    assert "kept was not deleted" in run(*asked, "2 nodes, term <= 2").stderr
    assert "resumed from depth 6" in run(*asked, "3 nodes, term <= 2").stdout
    assert not (tmp_path / "kept").exists()


def test_check_reports_violation(forgetful: str) -> None:
    done = run(forgetful, "--check", "quick", "--verbose")
    assert done.returncode == VIOLATED
    assert f"raft ({Path(forgetful).name}): violated (check quick; spec " in done.stdout
    assert "violated after " in done.stdout


def test_unreached_reachable_property_fails_check(tmp_path: Path) -> None:
    text = (ROOT / RAFT).read_text(encoding="utf-8")
    (spec := tmp_path / "never.elect").write_text(text.replace("and n.term >= 2", "and n.term == 0"), encoding="utf-8")
    done = run(str(spec), "--within", "3 nodes, term <= 1")
    assert done.returncode == VIOLATED
    assert "a_second_term_is_led is never reached" in done.stdout


def test_output_to_a_file_has_no_colour_and_no_progress(forgetful: str) -> None:
    for spec in (RAFT, forgetful):
        done = run(spec, "--check", "quick")
        assert "\x1b" not in done.stdout + done.stderr
        assert "\r" not in done.stdout + done.stderr


def test_json_verdict_matches_exit_status(forgetful: str) -> None:
    for spec, status, answer in ((RAFT, HOLDS, "holds within bounds"), (forgetful, VIOLATED, "violated")):
        done = run(spec, "--check", "quick", "--json")
        assert done.returncode == status
        verdict = json.loads(done.stdout)
        assert (verdict["answer"], verdict["exit_status"]) == (answer, status)


def test_engines_agree(forgetful: str) -> None:
    found = []
    for engine in ("native", "python") if shutil.which("cc") else ("python",):
        done = run(forgetful, "--within", "3 nodes, term <= 2", "--engine", engine, "--json")
        exploration = json.loads(done.stdout)["explorations"][0]
        assert exploration["engine"] == engine
        found.append((done.returncode, exploration["answer"], exploration["reason"]))
    assert len(set(found)) == 1
    assert found[0][0] == VIOLATED


def test_trace_is_saved_with_json_output(forgetful: str, tmp_path: Path) -> None:
    trace = tmp_path / "trace.json"
    done = run(forgetful, "--check", "quick", "--json", "--trace", str(trace))
    assert json.loads(done.stdout)["answer"] == "violated"
    assert json.loads(trace.read_text(encoding="utf-8"))["format"] == "oneleader-trace"


def test_trace_in_missing_directory_is_rejected(forgetful: str, tmp_path: Path) -> None:
    trace = tmp_path / "nowhere" / "trace.json"
    done = run(forgetful, "--check", "quick", "--trace", str(trace))
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")  # told before the search, and not after it
    assert f"oneleader: --trace: cannot write to {trace}; expected a file in an existing directory" in done.stderr


# Bad input ------------------------------------------------------------------------------------------------------------


def test_spec_error_is_reported_with_location(tmp_path: Path) -> None:
    spec = tmp_path / "wrong.elect"
    spec.write_text("protocol wrong\nprocess node:\n    term: nat = tru\n", encoding="utf-8")
    done = run(str(spec))
    assert done.returncode == BAD_INPUT
    assert done.stdout == ""
    assert f"--> {spec}:3:17" in done.stderr
    assert "^^^" in done.stderr


def test_check_rejects_non_spec_files(tmp_path: Path) -> None:
    binary = tmp_path / "binary.elect"
    binary.write_bytes(b"protocol \xff\xfe\x00")
    empty = tmp_path / "empty.elect"
    empty.write_text("", encoding="utf-8")
    (tmp_path / "no_specs").mkdir()
    no_specs = run(str(tmp_path / "no_specs"))
    assert no_specs.returncode == BAD_INPUT
    assert str(tmp_path / "no_specs") in no_specs.stderr
    for file, complaint in (
        (tmp_path / "missing.elect", "No such file or directory"),
        (binary, "the file is not valid UTF-8"),
        (empty, "error"),
    ):
        done = run(str(file))
        assert (done.returncode, done.stdout) == (BAD_INPUT, "")
        assert complaint in done.stderr
        assert str(file) in done.stderr


@pytest.mark.parametrize(
    ("arguments", "complaint"),
    [
        (("--check", "fulll"), "has no check `fulll`; it has: quick, full"),
        (("--check", "quick", "--memory", "8X"), "--memory: invalid size `8X`"),
        (("--check", "quick", "--memory", "-1G"), "--memory: expected at least 1 byte"),
        (("--check", "quick", "--memory", "nan"), "--memory: invalid size `nan`"),
        (("--check", "quick", "--threads", "0"), "--jobs: expected 1 or more"),
        (("--check", "quick", "--threads", "two"), "--threads"),
        (("--check", "quick", "--depth", "-1"), "--depth: expected 0 or more"),
        (("--check", "quick", "--time", "0"), "--time: expected more than 0 seconds"),
        (("--check", "quick", "--time", "nan"), "--time: expected more than 0 seconds"),
        (("--check", "quick", "--engine", "quantum"), "--engine"),
        (("--check", "quick", "--without", "luck"), "--without"),
        (("--check", "quick", "--within", "3 nodes, term <= 2"), "--within cannot be combined with --check"),
        (("--sample", "--for", "1 min"), "--for cannot be combined with --sample"),
        (("--sample", "-p", "there_is_a_leader"), "--sample cannot check the liveness property"),
        (("--reduce-after", "0"), "--reduce-after: expected 1 or more"),
        (("--reduce-after", "5", "--without", "symmetry"), "cannot be combined with --without"),
        (("--hash-compaction", "--disk", "."), "--hash-compaction cannot be combined with --disk"),
        (("--hash-compaction", "--for", "1 min"), "cannot be combined with --hash-compaction"),
        (("--resume", "spec"), "use a new directory"),
        (("--quick",), "--quick"),
    ],
)
def test_check_rejects_invalid_options(arguments: tuple[str, ...], complaint: str) -> None:
    done = run(RAFT, *arguments)
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")
    assert complaint in done.stderr


@pytest.mark.parametrize(
    ("option", "words", "place", "carets", "help_text"),
    [
        ("--within", "3 nodez, term <= 2", "--within:1:3", "^^^^^", "did you mean `nodes`?"),
        ("--within", "3 nodes, turm <= 2", "--within:1:10", "^^^^", "did you mean `term`?"),
        ("--network", "loss, duplicates", "--network:1:7", "^^^^^^^^^^", "did you mean `duplication`?"),
        ("--faults", "crush up to 1", "--faults:1:1", "^^^^^^^^^^^^^", "did you mean `crash`?"),
        ("--faults", "crash up to many", "--faults:1:13", "^^^^", "expected"),
    ],
)
def test_unknown_word_in_option_is_underlined(option: str, words: str, place: str, carets: str, help_text: str) -> None:
    done = run(RAFT, *(() if option == "--within" else ("--check", "quick")), option, words)
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")
    assert place in done.stderr
    assert any(set(line.strip(" |").split()[:1]) == {carets} for line in done.stderr.splitlines())
    assert help_text in done.stderr


def test_empty_option_error_shows_example() -> None:
    done = run(RAFT, "--within", "")
    assert (done.returncode, done.stdout) == (BAD_INPUT, "")
    assert "expected a value such as `3 nodes, term <= 3`" in done.stderr


def test_check_rejects_unbounded_variable() -> None:
    done = run(RAFT, "--within", "3 nodes")
    assert done.returncode == BAD_INPUT
    assert "`term` can grow without limit" in done.stderr


# Limits ---------------------------------------------------------------------------------------------------------------


@pytest.mark.parametrize(
    ("limit", "reason"),
    [
        (("--depth", "3"), "not explored beyond depth 3"),
        (("--time", "0.2"), "the time limit was reached"),
        (("--memory", "4M"), "the memory limit was reached"),
    ],
)
@needs_compiler
def test_reaching_a_limit_gives_unknown(limit: tuple[str, str], reason: str) -> None:
    done = run(RAFT, "--within", LARGE, *limit, "--verbose")
    assert done.returncode == UNKNOWN
    assert "raft: unknown" in done.stdout
    assert reason in done.stdout
    assert "not decided" in done.stdout


@pytest.mark.parametrize(
    ("amount", "is_doubted"), [("500", True), ("500K", False), ("1.5GiB", False), ("500000000", False)]
)
def test_small_memory_limit_without_unit_warns(amount: str, is_doubted: bool) -> None:
    done = run(RAFT, "--within", "2 nodes, term <= 1", "--engine", "python", "--depth", "1", "--memory", amount)
    assert ("means bytes; did you mean 500M?" in done.stderr) == is_doubted
    assert done.returncode == UNKNOWN


@needs_compiler
def test_liveness_checkpoint_resumes_and_reports_its_size(tmp_path: Path) -> None:
    asked = RAFT, "--within", "5 nodes, term <= 2", "-p", "there_is_a_leader", "--resume", str(tmp_path / "kept")
    assert run(*asked, "--memory", "1M").returncode == UNKNOWN
    # This limit lets the safety search finish, and stops the liveness search.
    first = run(*asked, "--memory", "4M").stdout
    assert "there_is_a_leader: a checkpoint of" in first
    assert "resumed from depth" in first and "MiB is saved in" in first
    assert "resumed from depth" not in run(*asked, "--memory", "6M").stdout


# Interruptions --------------------------------------------------------------------------------------------------------


@pytest.mark.exhaustive_cases("native")
@pytest.mark.parametrize("engine", [pytest.param("native", marks=needs_compiler), "python"])
def test_ctrl_c_gives_the_partial_verdict(engine: str) -> None:
    asked = cli_command("check", RAFT, "--within", LARGE, "--engine", engine, "--progress")
    with subprocess.Popen(
        asked, cwd=ROOT, env=cli_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stderr is not None
        assert any(b" states, " in line for line in process.stderr)  # the search has begun
        process.send_signal(signal.SIGINT)
        shown, told = process.communicate(timeout=60)
    assert process.returncode == UNKNOWN
    assert b"raft: unknown" in shown
    assert b"interrupted at depth" in shown
    assert b"Traceback" not in told


@needs_compiler
def test_repeated_ctrl_c_prints_no_traceback() -> None:
    asked = cli_command("check", RAFT, "--within", LARGE, "--progress")
    with subprocess.Popen(
        asked, cwd=ROOT, env=cli_environment(), stdout=subprocess.PIPE, stderr=subprocess.PIPE
    ) as process:
        assert process.stderr is not None
        process.stderr.read(1)
        for _ in range(5):
            process.send_signal(signal.SIGINT)
            time.sleep(0.01)
        _, told = process.communicate(timeout=60)
    assert process.returncode in {UNKNOWN, 130, -signal.SIGINT}  # the verdict comes last
    assert b"Traceback" not in told


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.parametrize("form", [(), ("--json",)])
def test_broken_pipe_does_not_change_exit_status(form: tuple[str, ...]) -> None:
    with subprocess.Popen(
        cli_command("check", RAFT, "--within", "3 nodes, term <= 2", "--no-progress", *form),
        cwd=ROOT,
        env=cli_environment(),
        stdout=subprocess.PIPE,
        stderr=subprocess.PIPE,
    ) as process:
        assert process.stdout is not None
        assert process.stderr is not None
        process.stdout.close()
        told = process.stderr.read()
    assert process.returncode == HOLDS
    assert told == b""


@pytest.mark.exhaustive(reason="it tests wording, presentation or how a command stops")
@pytest.mark.skipif(not Path("/dev/full").exists(), reason="there is no /dev/full")
def test_full_stdout_device_exits_with_2() -> None:
    with Path("/dev/full").open("w") as full:
        done = subprocess.run(
            cli_command("check", RAFT, "--within", "3 nodes, term <= 2", "--no-progress"),
            cwd=ROOT,
            env=cli_environment(),
            stdout=full,
            stderr=subprocess.PIPE,
            text=True,
            timeout=60,
            check=False,
        )
    assert done.returncode == BAD_INPUT
    assert done.stderr == "oneleader: standard output: No space left on device\n"


def test_check_runs_in_any_directory_and_writes_nothing(tmp_path: Path) -> None:
    done = run(str(ROOT / RAFT), "--check", "quick", cwd=tmp_path)
    assert done.returncode == HOLDS
    assert list(tmp_path.iterdir()) == []


def test_property_option_rejects_inapplicable_property(tmp_path: Path) -> None:
    """Else the verdict would be that it holds."""
    spec = tmp_path / "spec.elect"
    spec.write_text(
        "protocol still\nprocess node:\n    led: bool = false\naction lead: led := true\n"
        "recovers a_leader_emerges: led\nsafety fine: led implies led\ncheck small: 1 node\n"
    )
    done = run(str(spec), "--property", "quorums_intersect")
    assert done.returncode == BAD_INPUT
    assert "unknown property `quorums_intersect`" in done.stderr
    done = run(str(spec), "--property", "a_leader_emerges", "--verbose")
    assert done.returncode == HOLDS
    assert "recovers a_leader_emerges  holds within bounds" in done.stdout


SPLIT = "eventually calm, weak delivery, weak timeout"


@needs_compiler
def test_liveness_counterexample_is_shown_saved_and_replayed(tmp_path: Path) -> None:
    saved = tmp_path / "split.json"
    done = run(RAFT, "--within", "3 nodes, term <= 2", "--fairness", SPLIT, "--trace", str(saved))
    assert done.returncode == VIOLATED
    assert "there_is_a_leader is violated: the goal can be postponed forever" in done.stdout
    assert "the following steps repeat forever:" in done.stdout
    assert "steps 4 to 6 can repeat forever, each time with `term` 1 higher" in done.stdout
    assert json.loads(saved.read_text(encoding="utf-8"))["loop_from"] == 3
    replayed = run_cli("replay", RAFT, saved, cwd=ROOT)
    assert replayed.returncode == 0
    assert "there_is_a_leader is violated: the goal can be postponed forever" in replayed.stdout


@needs_compiler
def test_raft_liveness_holds_with_timers_apart() -> None:
    done = run(RAFT, "--within", "3 nodes, term <= 2", "--fairness", f"{SPLIT} election, timers apart", "--json")
    assert done.returncode == HOLDS
    future = {one["property"]: one for one in json.loads(done.stdout)["explorations"][0]["future"]}
    recovers, leads_to = future["a_leader_emerges"], future["there_is_a_leader"]
    assert (recovers["holds"], recovers["gone"]) == (True, 1)
    assert (leads_to["holds"], leads_to["rebased"]) == (True, ["term"])


@needs_compiler
def test_liveness_is_violated_without_fairness() -> None:
    done = run(RAFT, "--within", "3 nodes, term <= 2", "--fairness", "none", "--property", "there_is_a_leader")
    assert done.returncode == VIOLATED
    assert "there_is_a_leader is violated: the goal can be postponed forever" in done.stdout
    assert "the run can stop in this state" in done.stdout
    assert "the spec has no fairness assumption, so no step is ever required to happen" in done.stdout


@pytest.mark.parametrize(
    ("words", "said"),
    [
        ("weak delivery, timers apart", "error[E0507]: `timers apart` requires `eventually calm`"),
        ("weak timeouts", "did you mean `weak timeout`?"),
        ("weak timeout of election", "use `weak timeout election`"),
        ("weak delivery of", "invalid message filter after `delivery`"),
        ("weak delivery of votes", "did you mean `vote`?"),
        ("", "expected a value such as `eventually calm, weak delivery, weak timeout`"),
    ],
)
def test_check_rejects_invalid_fairness(words: str, said: str) -> None:
    done = run(RAFT, "--fairness", words)
    assert done.returncode == BAD_INPUT
    assert said in done.stderr
    assert "--fairness" in done.stderr
