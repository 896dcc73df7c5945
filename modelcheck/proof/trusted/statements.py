"""State the properties that a proof covers, and those that it leaves unproved."""

from collections.abc import Iterable, Mapping, Sequence

from oneleader.modelcheck.proof.trusted.encode.obligations import list_state_goals, list_step_goals
from oneleader.modelcheck.proof.trusted.scope import ANY, Assumptions, expand_size, make_proof_setting
from oneleader.modelcheck.semantics.properties import FAILURE, QUORUMS_INTERSECT, STANDARD_TEXTS, quorum_definitions
from oneleader.modelcheck.semantics.timed import group_by_excluded_faults
from oneleader.spec.formatting.show import show
from oneleader.spec.protocol import Fault, FaultKind, Network, Protocol

STEP_SUFFIX = ", in every step that changes a variable that it reads"


def describe_claims_under(protocol: Protocol, assumptions: Assumptions) -> tuple[str, ...]:
    """Return `name: definition` for each property that a proof under `assumptions` covers."""
    setting = make_proof_setting(protocol, expand_size(protocol, None), assumptions)
    texts = {p.name: show(p.expression) for p in protocol.properties}
    statements = [f"{claim.name}: {texts.get(claim.name, claim.text)}" for claim in list_state_goals(setting)]
    statements += [f"{claim.name}: {texts[claim.name]}{STEP_SUFFIX}" for claim in list_step_goals(setting)]
    if assumptions.without:
        return tuple(statements)
    statements.insert(0, f"{FAILURE}: {STANDARD_TEXTS[FAILURE]}")
    if any(True for _ in quorum_definitions(setting.model)):
        statements.append(f"{QUORUMS_INTERSECT}: {STANDARD_TEXTS[QUORUMS_INTERSECT]}")
    return tuple(statements)


def extract_claim_names(statements: Iterable[str]) -> list[str]:
    """Return the property names from `name: definition` lines."""
    return [line.partition(":")[0] for line in statements]


def list_unproved_claims(
    protocol: Protocol,
    network: Network,
    faults: tuple[Fault, ...],
    proved: Mapping[frozenset[FaultKind], Sequence[str]],
) -> tuple[str, ...]:
    """Describe the properties that are unproved at sizes for which other properties are proved.

    `proved` maps each set of excluded faults to the sizes at which its properties are proved.
    """
    sizes = dict.fromkeys(size for descriptions in proved.values() for size in descriptions)
    descriptions = []
    for without in group_by_excluded_faults(protocol, faults):
        missing = [size for size in sizes if size not in proved.get(without, ())]
        names = extract_claim_names(describe_claims_under(protocol, Assumptions(network, faults, without)))
        if missing and names:
            stated = f" (stated without {format_fault_kinds(without)})" if without else ""
            descriptions.append(f"{', '.join(names)}{stated}, for {' or '.join(map(_describe_size, missing))}")
    return tuple(descriptions)


def format_fault_kinds(without: frozenset[FaultKind]) -> str:
    """Format fault kinds as a sorted list, such as `drift, pause`."""
    return ", ".join(sorted(kind.value for kind in without))


def _describe_size(size: str) -> str:
    return "any number" if size == ANY else size
