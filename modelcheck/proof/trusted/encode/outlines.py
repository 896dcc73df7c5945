"""Describe obligations for the accounting, which does not read formulas."""

from collections.abc import Iterable

from oneleader.modelcheck.proof.trusted.accounting.outline import Environment, Formulas, Outline, Script, StepOutline
from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.obligations import Goal, Obligation, ObligationFile
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit


class Outliner:
    """Outlines the obligations of one setting, which share most of their formulas. `units` are all of its steps."""

    def __init__(self, setting: Setting, units: Iterable[Unit]) -> None:
        self._environment = Environment(setting.sizes, setting.network, setting.faults)
        self._steps = tuple(map(_outline_step, units))
        self._symbols: dict[logic.Term, frozenset[str]] = {}

    def outline(self, obligation: Obligation) -> Outline:
        """Return the outline of an obligation. A goal that the solver does not get counts only if it is `true`."""
        goals = (*obligation.goals, *(goal for goal in obligation.trivial if goal.formula is logic.TRUE))
        step = None if obligation.unit is None else _outline_step(obligation.unit)
        hypotheses = self._list_symbols(obligation.hypotheses)
        return Outline(self._environment, self._steps, step, hypotheses, self._list_symbols(goals))

    def _list_symbols(self, goals: tuple[Goal, ...]) -> Formulas:
        for goal in (goal for goal in goals if goal.formula not in self._symbols):
            parts = logic.subterms(goal.formula)
            self._symbols[goal.formula] = frozenset(part.name for part in parts if part.operator == "apply")
        return {goal.rule or goal.name: self._symbols[goal.formula] for goal in goals}


def _outline_step(unit: Unit) -> StepOutline:
    point = None if unit.handler is None else unit.handler.point
    may_fail = unit.fails is not logic.FALSE
    return StepOutline(unit.name, unit.step, unit.actor, point, frozenset(unit.changes), may_fail, bool(unit.sent))


def list_scripts(files: Iterable[ObligationFile]) -> list[Script]:
    """Return the files that have a query for each of their goals."""
    complete = (file for file in files if file.text.count("(check-sat)") >= len(file.goals))
    return [Script(file.name, file.title, file.text, file.outline) for file in complete]
