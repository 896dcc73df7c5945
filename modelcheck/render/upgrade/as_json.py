"""Convert the result of an upgrade check to JSON. `docs/schemas/upgrade.schema.json` describes the format."""

from typing import Annotated, Any, Literal

from msgspec import UNSET, UnsetType

from oneleader.modelcheck.evidence.table import Answer
from oneleader.modelcheck.render.json_parts import (
    NeedPart,
    NotDecided,
    Part,
    SpecPart,
    convert_needs,
    one_of,
    spec_part,
    to_builtins,
    with_description,
    with_schema,
)
from oneleader.modelcheck.render.verdict_json import verdict_to_json
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.upgrades.check import ScenarioResult, Upgrade, get_violated_property
from oneleader.modelcheck.upgrades.proof import ProofAttempt
from oneleader.modelcheck.upgrades.timing import list_differing_limits
from oneleader.spec.analysis.upgrade import SpecChange, find_missing_confirmation
from oneleader.spec.protocol import Protocol

VerdictFile = Annotated[dict[str, Any], with_schema("verdict.schema.json")]
Needs = Annotated[list[NeedPart], with_description("The conditions on which the election of a leader relies.")]


class CarriedPart(Part):
    """What carries over from the old spec to the new one. Variables are written `TYPE.NAME`."""

    kept: Annotated[list[str], with_description("Durable variables that both specs have.")]
    begun: Annotated[
        list[str],
        with_description("Durable variables of the new spec only. They are initialized when a node is upgraded."),
    ]
    forgotten: Annotated[list[str], with_description("Durable variables of the old spec only.")]
    only_old: Annotated[list[str], with_description("Messages that only the old spec knows.")]
    only_new: Annotated[list[str], with_description("Messages that only the new spec knows.")]
    unconfirmed: Annotated[
        list[Literal["old", "new"]],
        with_description("The specs whose leaders cannot confirm their leadership until a quorum runs the same spec."),
    ]


class TimingPart(Part):
    """The limits on drift, offset, delay and pause, which come from the spec that the nodes switch to."""

    taken_from: Literal["old", "new"]
    assumed: Annotated[list[str], with_description("The limits of that spec that differ from the other's, as text.")]
    not_checked: Annotated[list[str], with_description("The limits that the other spec has instead, as text.")]


class ClusterPart(Part):
    """The result of checking one upgrade scenario."""

    answer: Annotated[str, one_of(*(answer.value for answer in Answer))]
    violated: Annotated[str, with_description("The violated property; otherwise empty.")]
    spec: Annotated[str, with_description("The combined spec of the mixed cluster.")]
    verdict: VerdictFile
    needs: Needs
    timing: Annotated[TimingPart | None, with_description("null unless both specs are timed.")]
    tested: Annotated[
        list[str] | UnsetType, with_description("The sizes that only random walks have covered, such as `5 nodes`.")
    ] = UNSET


class ProofPart(Part):
    """The proof that tokens are safe for any number of processes that upgrade and roll back freely."""

    proved: bool
    reason: Annotated[str, with_description("Why the proof failed; otherwise empty.")]
    spec: Annotated[str, with_description("The combined spec of the mixed cluster, with the invariant.")]


class UpgradeFile(Part):
    """Whether a running cluster can be upgraded from one spec to another."""

    old: SpecPart
    new: SpecPart
    exit_status: Annotated[int, one_of(0, 1, 3)]
    carried: CarriedPart
    wrong_alone: Annotated[
        Literal["old", "new"] | None,
        with_description("The spec that violates the property even without an upgrade; null if neither is known to."),
    ]
    out: Annotated[
        ClusterPart,
        with_description(
            "The rolling upgrade: each node switches to the new spec once. With `--stop`, the same as `stopped`."
        ),
    ]
    back: Annotated[
        ClusterPart | None, with_description("The rollback: each node switches from the new spec to the old one once.")
    ]
    freely: Annotated[ClusterPart | None, with_description("Each node switches between the specs any number of times.")]
    stopped: Annotated[
        ClusterPart | None,
        with_description("A full-cluster restart. Checked with `--stop`, or if the rolling upgrade is unsafe."),
    ]
    proof: Annotated[ProofPart | None, with_description("null unless `--prove` was passed.")]
    not_decided: NotDecided
    needs: Needs
    not_generated: Annotated[
        str, with_description("Why `generate --upgrades` cannot build a package for this upgrade; otherwise empty.")
    ]
    disjoint_quorums: Annotated[
        str | UnsetType, with_description("A cluster in which the specs have disjoint quorums, which is a violation.")
    ] = UNSET
    unaccepted: Annotated[
        list[str] | UnsetType,
        with_description("The variables that an upgraded node discards without `--discard`, which is a violation."),
    ] = UNSET
    problem_of_new: Annotated[
        str | UnsetType, with_description("A violation that the checks of the new spec alone have found.")
    ] = UNSET


def upgrade_to_json(upgrade: Upgrade) -> dict[str, Any]:
    """Convert the result to values that `json.dumps` accepts."""
    alone: Literal["old", "new"] | None = None
    if upgrade.violated_alone is not None:
        alone = "old" if upgrade.violated_alone is upgrade.old else "new"
    elif upgrade.problem_of_new:
        alone = "new"
    back, freely, stopped = (
        None if scenario is None else _convert_scenario(scenario, is_rollback=scenario is upgrade.back)
        for scenario in (upgrade.back, upgrade.freely, upgrade.stopped)
    )
    return to_builtins(
        UpgradeFile(
            old=spec_part(upgrade.old),
            new=spec_part(upgrade.new),
            exit_status=upgrade.table.exit_status,
            carried=_convert_succession(upgrade.rolling.mixed.succession),
            wrong_alone=alone,
            out=_convert_scenario(upgrade.rolling),
            back=back,
            freely=freely,
            stopped=stopped,
            proof=None if upgrade.proof is None else _convert_proof(upgrade.proof),
            not_decided=upgrade.not_decided,
            needs=convert_needs(upgrade.needs),
            not_generated=upgrade.obstacle,
            disjoint_quorums=upgrade.disjoint_quorums or UNSET,
            unaccepted=list(upgrade.unaccepted) or UNSET,
            problem_of_new=upgrade.problem_of_new or UNSET,
        )
    )


def _convert_proof(shown: ProofAttempt) -> ProofPart:
    return ProofPart(not shown.reason, shown.reason, shown.protocol.source.text)


def _convert_succession(succession: SpecChange) -> CarriedPart:
    kept, begun, forgotten = (
        [f"{kind}.{name}" for kind, name in of] for of in (succession.kept, succession.begun, succession.forgotten)
    )
    specs: dict[Literal["old", "new"], Protocol] = {"old": succession.old, "new": succession.new}
    alone = [name for name, spec in specs.items() if find_missing_confirmation(succession, spec) is not None]
    return CarriedPart(kept, begun, forgotten, list(succession.of_old), list(succession.of_new), alone)


def _convert_scenario(scenario: ScenarioResult, *, is_rollback: bool = False) -> ClusterPart:
    change, timing = scenario.mixed.succession, None
    if change.old.timed and change.new.timed:
        timing = TimingPart("old" if is_rollback else "new", *list_differing_limits(change))
    return ClusterPart(
        scenario.answer.value,
        get_violated_property(scenario),
        scenario.mixed.protocol.source.text,
        verdict_to_json(scenario.verdict),
        convert_needs(scenario.needs),
        timing,
        tested=[describe_cluster(scenario.mixed.protocol, sizes) for sizes in scenario.tested],
    )
