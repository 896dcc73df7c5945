"""Each condition under which a search leaves out arguments has a false spec in `arguments/` that it alone rejects."""

import lzma
from pathlib import Path
from random import Random

import pytest

from oneleader import api
from oneleader.modelcheck.analysis import number_bounds
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.search.options import EngineKind, EngineOptions
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from tests.released.proofs_support import check_report

pytestmark = pytest.mark.slow

FOLDER = Path(__file__).with_name("arguments")


def list_specs(pattern):
    return [path.relative_to(FOLDER).as_posix() for path in sorted(FOLDER.glob(f"{pattern}.elect"))]


def check(text, engine=EngineKind.PYTHON):
    spec = api.parse(text)
    (search,) = run_check(spec, spec.checks[0], Options(choice=EngineOptions(engine))).explorations
    return search


def assert_expected(name, engine):
    text = (FOLDER / name).read_text()
    assert text.splitlines()[0] == f"# Expected: {check(text, engine).answer.name.lower()}"


@pytest.mark.parametrize("name", list_specs("*/*"))
def test_spec_has_its_verdict(name):
    assert_expected(name, EngineKind.PYTHON)


@pytest.mark.usefixtures("quickly_compiled")
@pytest.mark.parametrize("name", [*list_specs("dead_ends/*"), "bounds/unrelated_property.elect"])
def test_spec_has_its_verdict_when_compiled(name):
    assert_expected(name, EngineKind.AUTO)


# The run that violates `fair_send` needs infinitely many numbers.
@pytest.mark.parametrize("name", [name for name in list_specs("untried_calls/*") if "fair_send" not in name])
def test_untried_call_violates_the_property(name):
    assert check((FOLDER / name).read_text().replace("put.x <= 2", "put.x <= 6")).answer is Answer.VIOLATED


@pytest.mark.parametrize("name", list_specs("false_dead_ends/*"))
def test_untried_call_leaves_the_dead_end(name):
    text = (FOLDER / name).read_text()
    assert check(text).liveness[0].blocked_run is not None
    assert (
        check(text.replace("put.x <= 2", "put.x <= 6").replace("channel <= 1", "channel <= 2")).answer is Answer.HOLDS
    )


def test_released_report_is_verified_at_the_bound_that_it_states(tmp_path):
    # It states `put.x <= 4`, although a property compares the argument with 9.
    status, output = check_report(lzma.decompress((FOLDER / "report-0.7.0.html.xz").read_bytes()).decode(), tmp_path)
    assert status == 0, output


def draw_spec(seed):
    """Return a spec in which a node passes an argument to its peer, and a property compares the copy."""
    rng = Random(seed)

    def test(name):
        return f"{name} {rng.choice(['<', '<=', '==', '!=', '>', '>='])} {rng.randint(17, 27)}"

    claim = rng.choice(
        [
            f"safety fine: not (alarm and {test('heard')})",
            f"safety fine: forall note(n) from a to b: not (b.alarm and {test('n')})",
            f"recovers fine: not (alarm and {test('heard')})",
        ]
    )
    return f"""protocol drawn
process node:
    given id: distinct int 1..2
    sent: bool = false
    heard: nat = 0
    alarm: bool = false
message note(n: nat)
input put(x: nat) if id == 1 and not sent and {test("x")}:
    sent := true
    broadcast note({rng.choice(["x", "x", "min(x, 22)", "max(x, 22)"])})
on note(n) from peer:
    heard := n
    alarm := {test("n")}
{claim}
check quick: 2 nodes{rng.choice(["", ", put.x <= 30"])}
"""


@pytest.mark.parametrize("seed", range(25))
def test_representatives_change_no_verdict(seed, monkeypatch):
    few = check(draw_spec(seed))
    monkeypatch.setattr(number_bounds, "_choose_arguments", lambda *_: ())
    every = check(draw_spec(seed))
    assert few.model.caps.representatives
    assert not every.model.caps.representatives
    assert few.answer is every.answer
    assert [(item.name, item.result) for item in few.properties] == [(i.name, i.result) for i in every.properties]


def test_released_report_of_a_leads_to_with_an_unread_number_holds(tmp_path):
    html = lzma.decompress((FOLDER / "unread-number-0.7.0.html.xz").read_bytes()).decode()
    status, output = check_report(html, tmp_path)
    assert status == 0, output
