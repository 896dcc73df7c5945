"""The hypotheses with which the invariant of a built-in spec holds for any number of processes.

They spare the first proof of an edit its unsat cores. Like every hint, they are guesses that can only cost time.
"""

from collections import defaultdict
from collections.abc import Mapping
from contextlib import suppress

from oneleader.modelcheck.proof.trusted.encode.errors import UnprovableError
from oneleader.modelcheck.proof.trusted.encode.obligations import Uses
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.solving.size_problem import build_size_obligations
from oneleader.spec.builtin import PROTOCOLS, list_builtin_specs

SUFFIX = ".hints"


def format_hints(uses: Mapping[str, Uses]) -> str:
    """Return a line for each goal, with the hypotheses that it has used in any step. An edit may renumber the steps."""
    needs: defaultdict[str, set[str]] = defaultdict(set)
    for goals in uses.values():
        for goal, hypotheses in goals.items():
            needs[goal].update(hypotheses)
    return "".join(f"{' '.join((f'{goal}:', *sorted(needs[goal])))}\n" for goal in sorted(needs))


def load_built_in_uses(name: str, setting: Setting, clauses: tuple[str, ...]) -> dict[str, Uses]:
    """Return, by obligation of a setting, the hypotheses of the goals that it shares with a built-in spec."""
    with suppress(FileNotFoundError, UnprovableError):
        text = list_builtin_specs(PROTOCOLS)[name].with_suffix(SUFFIX).read_text(encoding="utf-8")
        needs = {goal.removesuffix(":"): tuple(used) for goal, *used in map(str.split, text.splitlines())}
        return {
            obligation.name: {goal.name: needs[goal.name] for goal in obligation.goals if goal.name in needs}
            for obligation in build_size_obligations(setting, clauses)
        }
    return {}
