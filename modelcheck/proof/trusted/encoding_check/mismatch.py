"""Report a difference between the formulas and the reference semantics."""

from oneleader.modelcheck.proof.trusted.encoding_check.interpretation import Interpretation
from oneleader.modelcheck.semantics.initial_states import describe_cluster
from oneleader.modelcheck.semantics.model import Model, State
from oneleader.modelcheck.source_check.result import SourceMismatchError, report_mismatch
from oneleader.modelcheck.source_check.state_text import describe_state, iter_facts

ENCODED_FORM = "the prover's encoding"


def report_difference(
    cluster: Interpretation, line: int, expected: str, encoded: str, state: State
) -> SourceMismatchError:
    """Return the error for a declaration on `line`, or for one that is built in if that is 0."""
    model = cluster.model
    sizes = describe_cluster(model.protocol, model.sizes)
    lines = [sizes + ", in the formulas for any number" * cluster.setting.any_number]
    lines += describe_state(model, state)
    line = line or model.protocol.kinds[0].span.line
    return report_mismatch(model.protocol.source, line, expected, encoded, lines, ENCODED_FORM)


def describe_change(model: Model, before: State, after: State | None) -> str:
    if after is None:
        return "a runtime error"
    old = set(iter_facts(model, before))
    return ", ".join(": ".join(fact) for fact in iter_facts(model, after) if fact not in old) or "no change"
