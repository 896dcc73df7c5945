"""Faults to plant in the model checker, each with a command that it misleads."""

from contextlib import contextmanager
from pathlib import Path
from typing import NamedTuple
from unittest.mock import patch

from bench.soundness.mutation import Edit, mutate
from oneleader.modelcheck.native import source

SPECS = Path(__file__).with_name("specs")
GENERATOR, PYTHON = "native/generation/", "--engine python"
SMALL = "--within '3 nodes, term <= 1'"


class Fault(NamedTuple):
    """An edit, the arguments of `check`, and a part of the report. `reduction` is the broken one, if any."""

    module: str
    old: str
    new: str
    arguments: str
    reported: str = PYTHON
    reduction: str = ""


FAULTS = {
    "inferred-bound-too-low": Fault(
        "analysis/number_bounds",
        "{place: high for place, (_, high) in ranges",
        "{place: high - 1 for place, (_, high) in ranges",
        "narrow.elect",
        "the bounded model",
    ),
    "restart-keeps-options": Fault(
        GENERATOR + "world", "StateLoss.DISK)]", "StateLoss.DISK) and v.initial is not None]", "vote_forgotten"
    ),
    "filter-off-by-one": Fault(
        GENERATOR + "enabled_messages",
        'GREATER_EQUAL: f"~{less}"',
        'GREATER_EQUAL: f"~{less_equal}"',
        "heartbeat_clears_the_vote",
    ),
    "timer-fires-late": Fault(GENERATOR + "time", ">= {clock.shortest}", ">= {clock.longest}", "kubernetes_lease_skew"),
    "property-forgets-a-row": Fault(
        GENERATOR + "checks", "seen |= {row}[{word}];", "seen &= {row}[{word}];", "stale_vote_counted"
    ),
    "property-not-evaluated": Fault(GENERATOR + "checks", "if read[0] == kind]", "if read[0] != kind]", "chain.elect"),
    "initial-state": Fault(
        GENERATOR + "emit",
        "pack(layout, start)",
        "pack(layout, start._replace(processes=(start.processes[0][:1] * 2,)))",
        "ranked.elect",
    ),
    "dead-variable-in-definition": Fault(
        "analysis/dead_variables",
        "if isinstance(expression, ir.Apply):",
        "if False:",
        "votes_kept.elect",
        "--without dead-variables",
        "variables",
    ),
    "dead-message-after-restart": Fault(
        "analysis/dead_messages",
        "in self.restart_kinds:",
        "in self.restart_kinds[1:]:",
        "revived.elect",
        "--without dead-messages",
        "messages",
    ),
    "stopped-timer-always-armed": Fault(
        "analysis/dead_variables",
        "if timer.name not in stopped and _is",
        "if _is",
        "stopped.elect",
        "--without always-armed",
        "armed",
    ),
    "symmetry-keeps-a-name": Fault(
        GENERATOR + "symmetry",
        "if type_ == kind and block.width:",
        "if type_ == kind and not first:",
        f"raft {SMALL} --property no_runtime_errors",
        "--without symmetry",
        "symmetry",
    ),
    "abstraction-ignores-clocks": Fault(
        "analysis/abstraction",
        "not find_reads(protocol, claims) &",
        "not find_watched(protocol, claims) &",
        "late.elect",
        "--without partial-order",
        "time abstraction",
    ),
    "slice-is-read": Fault(
        "analysis/abstraction",
        "return not is_read and _is",
        "return _is",
        "sliced.elect --reduce-after 1",
        "--without partial-order",
        "slicing",
    ),
    "cycle-without-return": Fault(
        "partial_order/cycles.c",
        "if (!back[m->to])",
        "if (!back[m->from])",
        "vote_forgotten --reduce-after 1",
        "--without partial-order",
        "partial_order",
    ),
    "represented-state-overwritten": Fault(
        "partial_order/check_properties.c",
        "if (g->locals[i].is_visible)\n                continue;",
        "if (g->locals[i].is_visible) { copy_words(rows + ROW_OF(p), g->locals[i].row, WORDS_OF(p)); continue; }",
        "unasked.elect",
        "--without partial-order",
        "partial_order",
    ),
    "sum-of-constants": Fault(
        "analysis/compared_constants",
        "_locate(node) if is_choice else COMPUTED, node, left, right",
        "_locate(node), node, left",
        "ranked.elect",
        "--given",
    ),
    "messages-not-shifted": Fault(
        GENERATOR + "shift_numbers", "    {shift_messages}\n", "", "raft --check quick", PYTHON, "epochs"
    ),
    "crashed-node-recovers": Fault(
        GENERATOR + "world", "model_phase < LEFT", "model_phase <= CUT_OFF", f"raft {SMALL}"
    ),
    "goal-always-true": Fault(GENERATOR + "goals", "return !!({test});", "return 1;", "selflink.elect"),
    "wrong-label": Fault(
        GENERATOR + "handler_calls", 'TIMEOUT, subject, kind)} + me"', 'TIMEOUT, subject, kind)}"', "selflink.elect"
    ),
    "survivors-left-out": Fault(
        "liveness/models/survivors",
        "for group in quorums)",
        "for group in quorums[1:])",
        f"raft {SMALL}",
        "the prepared model",
    ),
    "protected-process-left-out": Fault(
        "liveness/models/stays_model",
        "if begin_alike(model, claim.about):",
        "if True:",
        "selflink.elect",
        "the prepared model",
    ),
    "faults-left-out": Fault(
        "liveness/models/model_preparation",
        "(*model.faults, Fault(FaultKind.CRASH, 0))",
        "(Fault(FaultKind.CRASH, 0),)",
        f"raft {SMALL}",
        "the prepared model",
    ),
}


@contextmanager
def plant(fault: Fault):
    """Apply a fault in this process."""
    if not fault.module.endswith(".c"):
        with mutate("modelcheck", [Edit(fault.module, fault.old, fault.new)]):
            yield
        return
    read = source._read
    assert read(fault.module).count(fault.old) == 1
    faulty = read(fault.module).replace(fault.old, fault.new)
    with patch.object(source, "_read", lambda name: faulty if name == fault.module else read(name)):
        yield
