"""Name the clause that probably keeps the solver from deciding a goal."""

from collections.abc import Iterator

from oneleader.modelcheck.proof.trusted.result import Proof
from oneleader.modelcheck.proof.trusted.solvers import UNDECIDED
from oneleader.spec import protocol as ir
from oneleader.spec.analysis.own_quorum import QUORUM
from oneleader.spec.traversal import walk_with_callees


def iter_rewriting_advice(part: Proof) -> Iterator[str]:
    """Yield advice on the user's clauses, unless a false goal explains the failure."""
    results = [(size, result) for size in part.sizes for result in size.answers]
    if any(result.answer == "sat" for _, result in results):
        return
    inferred = {clause.name for clause in part.inferred}
    own = (claim for claim in part.protocol.properties if claim.name in part.clauses and claim.name not in inferred)
    counts = {claim.name: count for claim in own if (count := _count_witnesses(part.protocol, claim))}
    goals: dict[str, str] = {}
    for size, result in results:
        for goal in (goal for goal, answer in result.iter_answers() if answer in UNDECIDED):
            # A size that has proved the goal shows which clauses matter.
            cores = (other.uses.get(result.file.name, {}).get(goal, ()) for other in part.sizes if other.proved)
            candidates = [name for name in next(cores, counts) if name in counts]
            observed = size.suspects.get((result.file.name, goal), "")
            if suspect := observed if observed in counts else max(candidates, key=counts.__getitem__, default=""):
                goals.setdefault(suspect, goal)
    for suspect, goal in goals.items():
        yield (
            f"The clause {suspect} probably keeps the solver from deciding {goal}, because each of its instances "
            "brings a new message, process or quorum. Split it at each `and`, and replace each `exists` with what "
            "it implies about the variables of a process."
        )


def _count_witnesses(protocol: ir.Protocol, claim: ir.Property) -> int:
    """Count the existential quantifiers and the quorums of a property."""
    return sum(
        node.definition.partition(":")[0] == QUORUM
        if isinstance(node, ir.Apply)
        else node.quantifier is ir.Quantifier.EXISTS
        for node in walk_with_callees(protocol, claim)
        if isinstance(node, ir.Apply | ir.Quantification | ir.MessageQuantification | ir.LeaderQuantification)
    )
