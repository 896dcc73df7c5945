"""Define what a stage returns, and decide which of the model checker's questions it answers.

`answers` is trusted code. It accepts a search only for the very same model, and leaves a proof to `evidence.scopes`.
"""

from typing import assert_never

from oneleader.modelcheck.evidence.facts import Proved
from oneleader.modelcheck.evidence.scopes import proves_model
from oneleader.modelcheck.liveness.results import LivenessResult
from oneleader.modelcheck.search.questions import Question
from oneleader.modelcheck.search.verdict import Exploration
from oneleader.modelcheck.semantics.model import Model
from oneleader.spec.immutable import immutable
from oneleader.spec.protocol import Protocol


@immutable
class FinishedSearch:
    """A safety search that has ended, with any liveness results. At a limit of the user's, its answer is unknown."""

    exploration: Exploration


@immutable
class PartialSearch:
    """A safety search that has spent the budget of its stage. Its figures are shown if the command ends early."""

    exploration: Exploration


@immutable
class LivenessCheck:
    """The result of one liveness property. Unless it is a violation, it assumes that the model is safe."""

    model: Model
    result: LivenessResult
    remarks: tuple[str, ...] = ()


@immutable
class SafetyProof:
    """Some facts that the prover has established about a spec."""

    protocol: Protocol
    facts: tuple[Proved, ...]


type Evidence = FinishedSearch | PartialSearch | LivenessCheck | SafetyProof


def answers(evidence: Evidence, question: Question) -> bool:
    """Return whether the evidence is about all runs of the question's model, and about all that the question claims."""
    model, claim = question
    match evidence:
        case FinishedSearch(exploration=exploration):
            has_claim = claim is None or any(result.claim == claim for result in exploration.liveness)
            return has_claim and is_same_model(exploration.model, model)
        case PartialSearch():
            return False
        case LivenessCheck():
            return is_same_model(evidence.model, model) and evidence.result.claim == claim
        case SafetyProof():
            return claim is None and proves_model(evidence.protocol, evidence.facts, model)
        case _:
            assert_never(evidence)


def is_same_model(first: Model, second: Model) -> bool:
    """Compare two models, starting with the fields that are cheap to compare."""
    return first is second or ((first.sizes, first.given) == (second.sizes, second.given) and first == second)
