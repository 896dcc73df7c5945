"""At a fixed size, let the first process take each step, and let its peer be the first or the second.

No formula of an obligation names a process, and the constants and the founders are symbols. Renaming the processes
therefore turns any counterexample into one with that actor and that peer. This holds only for a whole obligation about
one step. It does not hold for one ground instance of a goal, for a second step, or if another process is already fixed,
as in a recovery proof.
"""

from collections.abc import Iterable, Iterator
from dataclasses import replace

from oneleader.modelcheck.proof.trusted.encode import logic
from oneleader.modelcheck.proof.trusted.encode.obligations import Obligation
from oneleader.modelcheck.proof.trusted.encode.setting import Setting
from oneleader.modelcheck.proof.trusted.encode.transitions.units import Unit, actor_term


def fix_actors(setting: Setting, obligations: Iterable[Obligation]) -> Iterator[Obligation]:
    fixed: dict[int, Unit] = {}  # Several obligations share a step.
    for obligation in list(obligations):
        if (unit := obligation.unit) is None or not is_symmetric(setting):
            yield obligation
            continue
        if id(unit) not in fixed:
            fixed[id(unit)] = fix_actor(setting, unit)
        yield replace(obligation, unit=fixed[id(unit)])


def is_symmetric(setting: Setting) -> bool:
    """Return False if an order distinguishes the processes, or a partition, which keeps the first on one side."""
    return not setting.any_number and not setting.splits and not any(kind.ordered for kind in setting.protocol.kinds)


def fix_actor(setting: Setting, unit: Unit) -> Unit:
    if not unit.has_actor:
        return unit
    actor = actor_term(unit.actor)
    everyone = setting.processes[unit.actor]
    renaming = {actor: everyone[0]}
    parts = [logic.equal(actor, everyone[0]), logic.substitute(unit.enabled, renaming)]
    peers = (peer for peer in unit.constants[1:2] if peer.sort == actor.sort)
    parts += (logic.disjunction(logic.equal(peer, process) for process in everyone[:2]) for peer in peers)
    changes = {name: replace(item, body=logic.substitute(item.body, renaming)) for name, item in unit.changes.items()}
    return replace(unit, enabled=logic.conjunction(parts), changes=changes)
