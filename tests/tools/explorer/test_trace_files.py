import json

import pytest

from oneleader.modelcheck.replay.trace_writer import write_trace
from oneleader.runtime.simulation.world import Link
from oneleader.tools.explorer.saved_page import render_saved_page, strip_module_syntax
from oneleader.tools.explorer.settings import build_setup
from oneleader.tools.explorer.steps import Replayer
from oneleader.tools.explorer.trace_files import load_trace_files
from tests.modelcheck.trace_validation.runs import RAFT, simulated
from tests.tools.explorer.specs import settings

pytestmark = pytest.mark.slow


def test_saved_trace_loads_with_replayable_steps() -> None:
    one = build_setup(settings("raft"))
    run = Replayer(one.model).replay(("node1: timeout election", "node2: timeout election")).trace
    found = load_trace_files(one.protocol, [("run.json", write_trace(run).encode())])
    assert found.keys == ("node1: timeout election", "node2: timeout election")
    assert Replayer(build_setup(found.settings).model).replay(found.keys).stuck is None
    assert [frame.title for frame in found.run.frames[1:]] == list(found.keys)


def test_recorded_node_traces_load_as_run() -> None:
    files = simulated(1, times=2, link=Link())
    run = load_trace_files(RAFT, list(files.items())).run
    count = sum(b'"step"' in line for text in files.values() for line in text.splitlines())
    assert run.ending is not None and not run.ending.violation and f"all {count} recorded steps" in run.ending.verdict
    assert run.frames[-1].number == min(count, 500)
    last = {name: json.loads(text.splitlines()[-1])["state"] for name, text in files.items()}
    seen = {(one.role, one.number) for one in run.frames[-1].processes.values()}
    assert seen == {(state["role"], str(state["term"])) for state in last.values()}
    for before, frame in zip(run.frames, run.frames[1:], strict=False):
        if frame.arrow is not None and before.number > 50:
            there = {(one.sender, one.receiver, one.text) for one in before.messages}
            assert (frame.arrow.sender, frame.arrow.receiver, frame.arrow.text) in there


def test_nonconforming_step_ends_run_and_shows_expected_step() -> None:
    files = simulated(1, times=2)
    name, text = next((name, text) for name, text in files.items() if b'"role":"leader"' in text)
    wrong = text.replace(b'"role":"leader"', b'"role":"candidate"')
    run = load_trace_files(RAFT, list({**files, name: wrong}.items())).run
    assert run.ending is not None and run.ending.violation
    assert "the spec does not allow this step" in run.ending.verdict and run.ending.reasons[1].startswith("expected: ")


def test_saved_page_escapes_spec_text() -> None:
    one = build_setup(settings("raft"))
    text = one.protocol.source.text + "# </script><script>alert(1)</script><!--\n"
    run = load_trace_files(RAFT, list(simulated(1, times=1).items())).run
    page = render_saved_page(
        type(run)(**{**{name: getattr(run, name) for name in run.__struct_fields__}, "text": text})
    )
    assert "<script>alert" not in page and page.count("</script>") == 2
    assert "alert(1)" in page


def test_strip_module_syntax_removes_imports_and_exports() -> None:
    assert strip_module_syntax(
        'import { a } from "./a.js";\n\nexport function b() {}\nconst imported = "import x";\n'
    ) == ('\nfunction b() {}\nconst imported = "import x";\n')
