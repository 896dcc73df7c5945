"""Recovery of `production_members`, and of versions of it that have a dead end."""

import pytest

from oneleader.addons.refines.pair import build_refinement_mapping
from oneleader.addons.refines.recovery import prove_recovery
from oneleader.addons.refines.verdict import Recovery
from oneleader.codegen.python.in_memory import load_modules
from oneleader.codegen.python.package import generate_package
from oneleader.modelcheck.base.run import DEFAULT_RUN
from oneleader.modelcheck.evidence.outcome import Limits
from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.proof.search.recovery.entry_point import ScheduleProver
from oneleader.modelcheck.search.schedule.checks import Options, run_check
from oneleader.runtime.protocol.steps import Send
from oneleader.spec.builtin import list_builtin_specs
from oneleader.spec.typechecking.overrides import check_from
from tests.modelcheck.proof.controls_support import expect_refutation
from tests.modelcheck.upgrades.specs import protocol

pytestmark = pytest.mark.slow

FULL, CORE = (list_builtin_specs()[name].read_text(encoding="utf-8") for name in ("production_members", "members"))
SILENT = FULL.replace("    send newer(term) to pre_candidate\n", "    pass\n")


def prove(full, sizes, core=CORE):
    return prove_recovery(build_refinement_mapping(protocol(full), protocol(core)), sizes, 600, DEFAULT_RUN)


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_every_quorum_can_elect():
    assert prove(FULL, [3, 4, 5]) == (Recovery("a_leader_is_followed", (3, 4, 5)),)


def test_dead_end_is_found_with_five_nodes():
    with expect_refutation():
        assert prove(SILENT, [5]) == ()


@pytest.mark.exhaustive_cases("invariant is not inherited", "silent denial")
@pytest.mark.parametrize(
    ("full", "core"),
    [
        (SILENT, CORE),
        (FULL.replace("(if quorum(backers) then node else members)", "node"), CORE),
        (FULL.replace("        and not content\n", "        and not content and self in members\n"), CORE),
        (FULL, CORE.replace("implies n.members == k.members", "implies n.version == k.version")),
    ],
    ids=["silent denial", "removed node learns first", "new member refuses", "invariant is not inherited"],
)
def test_recovery_is_not_proved_without_its_reasons(full, core):
    assert (full, core) != (FULL, CORE)
    with expect_refutation():
        assert prove(full, [3], core) == ()


@pytest.mark.exhaustive(reason="it tests a frozen feature, and not for a wrong verdict")
def test_check_proves_recovery_when_only_that_property_is_selected():
    spec = protocol(FULL)
    row = check_from("3 nodes, term <= 2, version <= 0", spec, "test")
    options = Options(
        Limits(memory_bytes=1 << 29), only=frozenset({"a_leader_is_followed"}), recovery_prover=ScheduleProver()
    )
    assert run_check(spec, row, options).explorations[0].answer is Answer.HOLDS


@pytest.mark.parametrize(("text", "elects"), [(FULL, True), (SILENT, False)], ids=["current", "silent denial"])
def test_survivors_with_higher_term_and_newer_configuration(text, elects):
    spec, everyone = protocol(text), dict.fromkeys(("node", "founders"), frozenset(range(3)))
    with load_modules(spec, {module.name: module.text for module in generate_package(spec)}) as modules:
        node = modules["node"]
    states = [node.start(number, everyone, node.initial(everyone)).state for number in range(3)]
    mail = []

    def apply(number, step):
        states[number] = step.state
        mail.extend((number, effect.to, effect.message) for effect in step.effects if isinstance(effect, Send))

    def time_out(number):
        apply(number, node.timeout(number, everyone, states[number], "election"))

    def deliver(entry):
        mail.remove(entry)
        sender, receiver, message = entry
        apply(receiver, node.receive(receiver, everyone, states[receiver], sender, message))

    def deliver_newest(*links):
        for link in links:
            deliver([entry for entry in mail if entry[:2] == link][-1])

    time_out(1)
    time_out(0)
    deliver_newest((0, 1), (1, 0), (0, 1), (1, 0), (0, 2))  # The first node wins, and only the third one hears of it.
    time_out(0)
    deliver_newest((0, 1), (1, 0), (0, 1))  # It starts another term, and crashes.
    assert [(state.term, state.config_term) for state in states[1:]] == [(2, 0), (1, 1)]
    mail.clear()
    for survivor in (1, 2) * 3:
        time_out(survivor)
        while waiting := [entry for entry in mail if 0 not in entry[:2]]:
            deliver(waiting[0])
        if any(state.role == "leader" for state in states[1:]):
            break
    assert any(state.role == "leader" for state in states[1:]) is elects
